"""`logctl apache link DIR`: executables under Apache's names, so that the PATH is all that changes."""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Final

import typer

from logctl.cli.apache.start import SCRIPTS, run_script
from logctl.cli.shell import output
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, UsageError

_MARK: Final = "# Written by `logctl apache link`."
_HELP = """Run Apache Kafka's kafka-*.sh scripts without a JVM, with the same options, output and exit codes.

The name of a script comes first, with or without .sh, and then the script's arguments.

\b
Example:
  logctl apache kafka-topics.sh --bootstrap-server localhost:9092 --list
"""


def register(app: typer.Typer) -> None:
    """Add `logctl apache`. As a process of its own a script starts without Typer (`logctl/__main__.py`)."""
    group = typer.Typer(help=_HELP, no_args_is_help=True)
    group.command("link")(link_command)
    all_words = {"ignore_unknown_options": True, "allow_interspersed_args": False, "help_option_names": []}
    for name in SCRIPTS:
        for end in (".sh", ""):
            group.command(f"{name}{end}", hidden=True, context_settings=all_words)(_runner(name))
    app.add_typer(group, name="apache")


def _runner(name: str) -> Callable[..., int]:
    def run(words: Annotated[list[str] | None, typer.Argument()] = None) -> int:
        return run_script([name, *(words or ())])

    return run


def link_command(
    directory: Annotated[
        Path, typer.Argument(metavar="DIR", help="Directory for the kafka-*.sh executables; created if missing.")
    ],
) -> None:
    """Write executables that run logctl under the names of Apache Kafka's scripts, with and without .sh.

    Put the directory first in the PATH. Only files that this command has written are replaced.

    \b
    Example:
      logctl apache link ~/kafka/bin
    """
    target = directory.expanduser().absolute()
    names = [f"{name}{end}" for name in SCRIPTS for end in ("", ".sh")]
    for name in names:
        _refuse_others(target / name)
    try:
        target.mkdir(parents=True, exist_ok=True)
        for name in names:
            _write(target / name)
    except OSError as error:
        raise UsageError(f"cannot write to {target}: {error.strerror}") from None
    output.note(f"wrote {len(names)} executables; use them with: export PATH={shlex.quote(str(target))}:$PATH")


def _refuse_others(path: Path) -> None:
    """Raises Declined for a file that this command has not written."""
    if path.is_symlink() or (path.exists() and not _is_marked(path)):
        raise Declined(f"{path} exists already, and was not written by `logctl apache link`", "name another directory")


def _write(path: Path) -> None:
    """Write the script atomically, since another process may be starting it."""
    atomic_write(path, f'#!/bin/sh\n{_MARK}\nexec {_command()} apache {path.name} "$@"\n', 0o755)
    path.chmod(0o755)  # whatever the umask


def _command() -> str:
    """How this logctl is run: its executable, or the interpreter with the module."""
    own = Path(sys.argv[0]).absolute()
    if own.name == "logctl" and os.access(own, os.X_OK):
        return shlex.quote(str(own))
    return f"{shlex.quote(sys.executable)} -m logctl"


def _is_marked(path: Path) -> bool:
    with path.open("rb") as file:
        return _MARK.encode() in file.read(200)
