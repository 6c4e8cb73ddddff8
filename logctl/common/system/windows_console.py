"""The calls of Windows' console and clipboard that the standard library lacks."""

from __future__ import annotations

import atexit
import ctypes
import msvcrt
import os
import stat
import sys
from ctypes.wintypes import DWORD, HANDLE, LPVOID
from typing import Final

assert sys.platform == "win32"

_ENABLE_PROCESSED_OUTPUT: Final = 0x1
_ENABLE_VIRTUAL_TERMINAL_PROCESSING: Final = 0x4
_NO_CONSOLE: Final = 0
_CP_UTF8: Final = 65001
_CF_UNICODETEXT: Final = 13
_GMEM_MOVEABLE: Final = 0x2

_kernel: Final = ctypes.WinDLL("kernel32")
_kernel.GetConsoleWindow.restype = _kernel.GlobalAlloc.restype = HANDLE
_kernel.GlobalLock.restype = LPVOID


def _handle(descriptor: int) -> HANDLE:
    return HANDLE(msvcrt.get_osfhandle(descriptor))


def mode_of(descriptor: int) -> int | None:
    """Return the console's mode, or None if the descriptor is not a console."""
    mode = DWORD()
    return mode.value if _kernel.GetConsoleMode(_handle(descriptor), ctypes.byref(mode)) else None


def enable_escape_sequences() -> None:
    """Make the console of stdout and stderr obey escape sequences until the process ends."""
    wanted = _ENABLE_PROCESSED_OUTPUT | _ENABLE_VIRTUAL_TERMINAL_PROCESSING
    for descriptor in (1, 2):
        if (mode := mode_of(descriptor)) is not None and mode & wanted != wanted:
            _kernel.SetConsoleMode(_handle(descriptor), mode | wanted)
            atexit.register(_kernel.SetConsoleMode, _handle(descriptor), mode)


def is_legacy_pipe(descriptor: int) -> bool:
    """Return whether the descriptor is a pipe, in a console whose code page is not UTF-8."""
    return _kernel.GetConsoleOutputCP() not in (_NO_CONSOLE, _CP_UTF8) and stat.S_ISFIFO(os.fstat(descriptor).st_mode)


def set_clipboard(text: str) -> None:
    """Put the text on the clipboard, unless another program has the clipboard open."""
    user = ctypes.WinDLL("user32")
    if not user.OpenClipboard(HANDLE(_kernel.GetConsoleWindow())):
        return
    try:
        data = f"{text}\0".encode("utf-16-le", "surrogatepass")
        if memory := HANDLE(_kernel.GlobalAlloc(_GMEM_MOVEABLE, ctypes.c_size_t(len(data)))):
            ctypes.memmove(_kernel.GlobalLock(memory), data, len(data))
            _kernel.GlobalUnlock(memory)
            user.EmptyClipboard()
            if not user.SetClipboardData(_CF_UNICODETEXT, memory):  # otherwise the clipboard owns the memory
                _kernel.GlobalFree(memory)
    finally:
        user.CloseClipboard()
