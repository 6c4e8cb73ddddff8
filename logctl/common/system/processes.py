"""Finding another program, and waiting for its output."""

from __future__ import annotations

import errno
import os
import selectors
import sys
import time
from collections.abc import Collection, Sequence
from typing import Final

_BATCH_ENDINGS: Final = (".bat", ".cmd")
_PROGRAM_ENDINGS: Final = (".com", ".exe", *_BATCH_ENDINGS)
_CMD_SIGNS: Final = frozenset('"%!^&|<>\r\n')
_POLL_S: Final = 0.005


def located_command(command: Sequence[str], search_path: str) -> list[str]:
    """Return the words for a `subprocess.Popen` whose PATH is `search_path`. Raises OSError.

    Windows would ignore that PATH, prefer the current folder, and miss batch files such as az.cmd. It runs those with
    cmd.exe, so arguments that cmd.exe would interpret are refused.
    """
    if sys.platform != "win32":
        return list(command)
    name, *arguments = command
    folders = [""] if os.path.dirname(name) else [entry.strip('"') for entry in search_path.split(os.pathsep) if entry]
    endings = ("",) if name.lower().endswith(_PROGRAM_ENDINGS) else _PROGRAM_ENDINGS
    candidates = (os.path.abspath(os.path.join(folder, name + ending)) for folder in folders for ending in endings)
    if (program := next(filter(os.path.isfile, candidates), None)) is None:
        code = errno.ENOEXEC if os.path.dirname(name) and os.path.isfile(name) else errno.ENOENT
        raise OSError(code, os.strerror(code), name)
    if program.lower().endswith(_BATCH_ENDINGS) and (signs := _CMD_SIGNS.intersection("".join(arguments))):
        raise OSError(errno.EINVAL, f"an argument of a batch file cannot contain {min(signs)!r}")
    return [program, *arguments]


def readable_pipes(descriptors: Collection[int], timeout_s: float) -> list[int]:
    """Wait until pipes have data or are closed by their writers, and return those pipes."""
    if sys.platform == "win32":
        end_s = time.monotonic() + timeout_s
        while not (ready := list(filter(_is_readable, descriptors))) and time.monotonic() < end_s:
            time.sleep(_POLL_S)
        return ready
    with selectors.DefaultSelector() as selector:  # select() refuses a descriptor above 1023
        for descriptor in descriptors:
            selector.register(descriptor, selectors.EVENT_READ)
        return [key.fd for key, _ in selector.select(timeout_s)]


if sys.platform == "win32":
    import _winapi
    import msvcrt

    def _is_readable(descriptor: int) -> bool:
        try:
            return bool(_winapi.PeekNamedPipe(msvcrt.get_osfhandle(descriptor))[0])
        except BrokenPipeError:
            return True
