"""The calls of Windows that Python does not offer: shared locks, and files that only their creator may open."""

from __future__ import annotations

import ctypes
import msvcrt
import sys
from ctypes import wintypes
from functools import cache
from typing import Final

assert sys.platform == "win32"

_LOCKFILE_FAIL_IMMEDIATELY: Final = 1
_LOCKFILE_EXCLUSIVE_LOCK: Final = 2
_ERROR_LOCK_VIOLATION: Final = 33
_FILE_SHARE_ALL: Final = 7
_CREATE_NEW: Final = 1
_FILE_ATTRIBUTE_NORMAL: Final = 0x80
_INVALID_HANDLE: Final = wintypes.HANDLE(-1)
_CURRENT_PROCESS_TOKEN: Final = wintypes.HANDLE(-4)
_TOKEN_USER: Final = 1
_SDDL_REVISION: Final = 1

_kernel32: Final = ctypes.WinDLL("kernel32", use_last_error=True)
_advapi32: Final = ctypes.WinDLL("advapi32", use_last_error=True)
_kernel32.CreateFileW.restype = wintypes.HANDLE


class _Overlapped(ctypes.Structure):
    _fields_ = (("internal", wintypes.LPVOID * 2), ("offset", ctypes.c_uint64), ("event", wintypes.HANDLE))


class _SecurityAttributes(ctypes.Structure):
    _fields_ = (("length", wintypes.DWORD), ("descriptor", wintypes.LPVOID), ("inherit_handle", wintypes.BOOL))


def try_lock_byte(descriptor: int, position: int, *, shared: bool) -> bool:
    """Lock one byte of a file without waiting, and return whether that was possible. Raises OSError."""
    flags = _LOCKFILE_FAIL_IMMEDIATELY | (0 if shared else _LOCKFILE_EXCLUSIVE_LOCK)
    handle = wintypes.HANDLE(msvcrt.get_osfhandle(descriptor))
    if _kernel32.LockFileEx(handle, flags, 0, 1, 0, ctypes.byref(_Overlapped(offset=position))):
        return True
    if ctypes.get_last_error() == _ERROR_LOCK_VIOLATION:
        return False
    raise _last_error()


def create_private_file(path: str) -> None:
    """Create an empty file that other users cannot open. Raises FileExistsError and OSError."""
    security = ctypes.byref(_private())
    handle = _kernel32.CreateFileW(path, 0, _FILE_SHARE_ALL, security, _CREATE_NEW, _FILE_ATTRIBUTE_NORMAL, None)
    if handle == _INVALID_HANDLE.value:
        raise _last_error(path)
    _kernel32.CloseHandle(wintypes.HANDLE(handle))


def create_private_folder(path: str) -> None:
    """Create a folder whose content other users cannot open. Raises FileExistsError and OSError."""
    if not _kernel32.CreateDirectoryW(path, ctypes.byref(_private())):
        raise _last_error(path)


@cache
def _private() -> _SecurityAttributes:
    """Return the access list of a user's profile: the user, the system and the administrators. The list names the user
    and not the owner, because the administrators own what an elevated shell creates."""
    text = "D:P" + "".join(f"(A;OICI;FA;;;{trustee})" for trustee in (_user_sid(), "SY", "BA"))
    descriptor = wintypes.LPVOID()
    convert = _advapi32.ConvertStringSecurityDescriptorToSecurityDescriptorW
    if not convert(text, _SDDL_REVISION, ctypes.byref(descriptor), None):
        raise _last_error()
    return _SecurityAttributes(ctypes.sizeof(_SecurityAttributes), descriptor, False)


def _user_sid() -> str:
    user = (wintypes.LPVOID * 32)()  # a pointer to the SID, and room for the SID
    size, text = wintypes.DWORD(ctypes.sizeof(user)), wintypes.LPWSTR()
    if not _advapi32.GetTokenInformation(_CURRENT_PROCESS_TOKEN, _TOKEN_USER, user, size, ctypes.byref(size)):
        raise _last_error()
    if not _advapi32.ConvertSidToStringSidW(wintypes.LPVOID(user[0]), ctypes.byref(text)):
        raise _last_error()
    return str(text.value)


def _last_error(path: str | None = None) -> OSError:
    code = ctypes.get_last_error()
    return OSError(None, ctypes.FormatError(code).rstrip(". "), path, code)
