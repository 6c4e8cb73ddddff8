"""Prompts for passwords, without echo."""

from __future__ import annotations

import os
import sys
from functools import cache

from logctl.errors import UsageError


@cache
def ask_unseen(purpose: str) -> str:
    """What is typed at the terminal, which does not show it; asked once in a process. stdin may be something else: the
    terminal itself is read. Raises UsageError where there is none."""
    if not (sys.stderr.isatty() and _has_terminal()):
        raise UsageError(f"{purpose}: there is no terminal in which to ask for this secret")
    import getpass

    return getpass.getpass(f"{purpose} (not shown): ")


def choose_unseen(purpose: str) -> str:
    """A new password, typed twice at the terminal. Raises UsageError."""
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        raise UsageError(
            f"the {purpose} is needed, and there is no terminal for the prompt",
            "give the password's source: --password env:NAME, file:PATH, or '-' for stdin",
        )
    from getpass import getpass

    try:
        first = getpass(f"{purpose}: ", sys.stderr)
        if getpass(f"{purpose} again: ", sys.stderr) != first:
            raise UsageError("the passwords do not match; nothing was changed")
    except EOFError:
        raise UsageError(f"the {purpose} was not given; nothing was changed") from None
    return first


def _has_terminal() -> bool:
    try:
        os.close(os.open("/dev/tty", os.O_RDWR | os.O_NOCTTY))
    except OSError:
        return False
    return True
