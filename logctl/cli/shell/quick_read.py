"""The short way to a read: `logctl topic list -b HOST:PORT` without Typer.

Loading Typer and building a command with it is a third of a short read's time. So a read of one of Kafka's own nouns
with nothing but names and common flags is parsed here. Anything else (an option of the read, `--help`, a mistake) is
left to Typer by answering None. Both parsers hand their values to `cli/shell/reads.py`.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Any, Final

from logctl.admin.catalogue.read_registry import RegisteredRead
from logctl.admin.changes.registry import KAFKA_NOUNS, entries_of
from logctl.cli.shell.common_flags import DEFAULT_TIMEOUT
from logctl.cli.shell.failures import exit_code_of
from logctl.cli.shell.output import Format
from logctl.cli.shell.reads import poll_of, show_listing

_FLAGS_WITH_VALUE: Final = {
    "-b": "bootstrap",
    "--bootstrap-server": "bootstrap",
    "-C": "context",
    "--context": "context",
    "--command-config": "command_config",
    "--timeout": "timeout",
    "-o": "form",
    "--output": "form",
    "--columns": "columns",
    "--sort": "sort",
}


def quick_read(words: Sequence[str]) -> int | None:
    """Run the read that the words name, and return its exit code; None if the words are for Typer to parse."""
    if len(words) < 2 or words[0] not in KAFKA_NOUNS or (parsed := _flags_and_names(words[2:])) is None:
        return None
    common, names = parsed
    read = entries_of(words[0], RegisteredRead).get(words[1])
    if read is None or " " in read.verb or (read.watch and read.watch.interval):
        return None
    if (arguments := _arguments(read, names)) is None:
        return None
    return exit_code_of(lambda: show_listing(common, lambda session: poll_of(read, arguments)))


def _flags_and_names(words: Sequence[str]) -> tuple[dict[str, Any], list[str]] | None:
    """Return the common flags with their defaults, and the positional words."""
    common: dict[str, Any] = dict.fromkeys(_FLAGS_WITH_VALUE.values()) | {
        "bootstrap": os.environ.get("LOGCTL_BOOTSTRAP_SERVER") or None,
        "context": os.environ.get("LOGCTL_CONTEXT") or None,
        "timeout": DEFAULT_TIMEOUT,
        "form": Format.TABLE,
        "no_headers": False,
        "properties": None,
        "broker_optional": False,
    }
    names, rest = [], iter(words)
    for word in rest:
        if not word.startswith("-"):
            names.append(word)
        elif word == "--no-headers":
            common["no_headers"] = True
        elif word in _FLAGS_WITH_VALUE and (value := next(rest, None)) is not None:
            common[_FLAGS_WITH_VALUE[word]] = value
        else:
            return None
    return (common | {"form": Format(common["form"])}, names) if common["form"] in list(Format) else None


def _arguments(read: RegisteredRead, names: list[str]) -> dict[str, Any] | None:
    """Return the names as the read's only positional argument."""
    if not names:
        return {}
    match [field for field in read.fields if field.positional]:
        case [field] if field.type is tuple and field.element is str:
            return {field.name: names}
        case [field] if field.type is str and len(names) == 1:
            return {field.name: names[0]}
    return None
