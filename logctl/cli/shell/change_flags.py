"""The flags of a change, apart from `change.py`, so that a command that only reads need not import the runner."""

from __future__ import annotations

from typing import NamedTuple

from logctl.cli.shell.output import Format


class ChangeFlags(NamedTuple):
    """How a change is to be made and reported. `confirmed`: the NAME of --confirm; `command`: the words of the command
    that asks for it."""

    yes: bool = False
    dry_run: bool = False
    exit_code: bool = False
    form: Format = Format.TABLE
    confirmed: str | None = None
    command: str = ""
    verbose: bool = False
    fails_on_drift: bool = False
    allowed: frozenset[str] = frozenset()
