"""The terminal and the standard streams, where a Windows console differs from a POSIX terminal.

Every command imports this module before any other, so the module imports next to nothing.
"""

from __future__ import annotations

import errno
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

if sys.platform == "win32":
    from logctl.common.system import windows_console

HAS_TERMIOS = sys.platform != "win32"


def prepare() -> None:
    """Make a Windows console obey escape sequences, and keep NUL as stdin from passing for a terminal."""
    if sys.platform == "win32":
        windows_console.enable_escape_sequences()
        if os.isatty(0) and not is_terminal(0):
            reading, writing = os.pipe()
            os.dup2(reading, 0)
            os.close(reading)
            os.close(writing)


def is_terminal(descriptor: int) -> bool:
    """Return whether the descriptor is a terminal. On Windows, `isatty` also holds for NUL."""
    if sys.platform == "win32":
        return windows_console.mode_of(descriptor) is not None
    return os.isatty(descriptor)


def has_terminal() -> bool:
    """Return whether the process has a terminal, even if stdin is redirected."""
    try:
        if sys.platform == "win32":
            os.close(os.open("CONIN$", os.O_RDWR))
        else:
            os.close(os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY))
    except OSError:
        return False
    return True


def is_dumb() -> bool:
    """Return whether TERM names no terminal that can move its cursor. Windows does not set TERM."""
    return os.environ.get("TERM", "console" if sys.platform == "win32" else "") in ("", "dumb")


def is_same_destination(first: int, second: int) -> bool:
    """Return whether two descriptors are known to lead to the same place. Raises OSError."""
    if sys.platform == "win32" and not os.fstat(first).st_ino:  # consoles and pipes have no file ids
        return is_terminal(first) and is_terminal(second)
    return os.path.sameopenfile(first, second)


def output_encoding(default: str) -> str:
    """Return the encoding of stdout and stderr. Python's default for a file or a pipe on Windows is a code page."""
    return "utf-8" if sys.platform == "win32" else default


def may_recode_stdout() -> bool:
    """Return whether the reader of stdout may decode the output with another encoding than UTF-8.

    PowerShell decodes a pipe with the console's code page. Before version 7.4, `>` is a pipe too.
    """
    if sys.platform == "win32":
        return windows_console.is_legacy_pipe(1)
    return False


def is_closed_pipe(error: OSError) -> bool:
    """Return whether a write failed because the pipe's reader has ended."""
    return isinstance(error, BrokenPipeError) or (sys.platform == "win32" and error.errno == errno.EINVAL)


def save_input_mode() -> Callable[[], None]:
    """Return a function that restores the present mode of the terminal on stdin."""
    if sys.platform == "win32":
        return lambda: None
    import termios

    mode = termios.tcgetattr(0)
    return lambda: termios.tcsetattr(0, termios.TCSADRAIN, mode)


def hold_typed_keys() -> None:
    """Keep typed keys for a later reader, without echo. A Windows console does so by itself."""
    if sys.platform != "win32":
        import tty

        tty.setcbreak(0)


def copy_to_local_clipboard(text: str) -> None:
    """Put the text on the clipboard of Windows, whose classic console ignores the escape sequence for the clipboard."""
    if sys.platform == "win32":
        windows_console.set_clipboard(text)
