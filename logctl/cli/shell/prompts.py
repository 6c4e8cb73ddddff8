"""Prompts at the terminal: for a line of text, and for passwords without echo."""

from __future__ import annotations

import sys
from functools import cache
from typing import Final

from logctl.cli.shell.signals import interruptible_reads, termination_as_interrupt
from logctl.common.errors import UsageError
from logctl.common.files.input_clock import waiting_for_input
from logctl.common.system import console

_NOT_TEXT: Final = "is not valid text in the terminal's encoding"


def ask_line(prompt: str) -> str:
    """Write the prompt to stderr, and return the next line of stdin, stripped. Raises UsageError."""
    with interruptible_reads(), waiting_for_input():
        sys.stderr.write(prompt)
        sys.stderr.flush()
        try:
            line = sys.stdin.readline()
        except UnicodeDecodeError:
            raise UsageError(f"the answer to the prompt {_NOT_TEXT}") from None
    if not line.endswith("\n"):  # Ctrl-D
        print(file=sys.stderr)
    return line.strip()


@cache
def ask_unseen(purpose: str) -> str:
    """Prompt for a secret without echo, once in a process. Reads the terminal even if stdin is redirected. Raises
    UsageError without a terminal."""
    if not (sys.stderr.isatty() and console.has_terminal()):
        raise UsageError("there is no terminal in which to ask for this secret", where=purpose)
    return _read_unseen(f"{purpose} (not shown): ", purpose)


def choose_unseen(purpose: str) -> str:
    """Prompt twice for a new password, and return the password. Raises UsageError."""
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        raise UsageError(
            f"the {purpose} is needed, and there is no terminal for the prompt",
            "give the password's source: --password env:NAME, file:PATH, or '-' for stdin",
        )
    first = _read_unseen(f"{purpose}: ", purpose)
    if _read_unseen(f"{purpose} again: ", purpose) != first:
        raise UsageError("the passwords do not match; nothing was changed")
    return first


def _read_unseen(prompt: str, purpose: str) -> str:
    """Read a line from the terminal without echo. The terminal's echo is restored also after SIGTERM. The commands
    of a pipeline ask in turn. Raises UsageError."""
    from getpass import getpass

    from logctl.common.system.locks import locked_terminal

    try:
        with termination_as_interrupt(), interruptible_reads(), waiting_for_input(), locked_terminal():
            return getpass(prompt, sys.stderr)
    except (EOFError, UnicodeDecodeError, KeyboardInterrupt) as error:
        print(file=sys.stderr)  # getpass ends the prompt's line only after an answer
        if isinstance(error, KeyboardInterrupt):
            raise
        problem = "was not given" if isinstance(error, EOFError) else _NOT_TEXT
        raise UsageError(f"the secret {problem} at the prompt '{purpose}'") from None
