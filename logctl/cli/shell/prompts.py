"""Prompts at the terminal: for a line of text, and for passwords without echo."""

from __future__ import annotations

import os
import sys
from functools import cache

from logctl.cli.shell.signals import interruptible_reads
from logctl.errors import UsageError


def ask_line(prompt: str) -> str:
    """Write the prompt to stderr, and return the next line of stdin without the blanks around it."""
    with interruptible_reads():
        sys.stderr.write(prompt)
        sys.stderr.flush()
        return sys.stdin.readline().strip()


@cache
def ask_unseen(purpose: str) -> str:
    """What is typed at the terminal, which does not show it; asked once in a process. stdin may be something else: the
    terminal itself is read. Raises UsageError where there is none."""
    if not (sys.stderr.isatty() and _has_terminal()):
        raise UsageError(f"{purpose}: there is no terminal in which to ask for this secret")
    import getpass

    with interruptible_reads():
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
        with interruptible_reads():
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
