"""Parses a command line as logctl does, without running the command."""

from __future__ import annotations

import re
from functools import cache
from itertools import pairwise
from typing import Any

import typer

from logctl.admin.command_nesting import unnested
from logctl.cli.main import whole

UNKNOWN = "…"


@cache
def app() -> Any:
    return typer.main.get_command(whole())


def parse(words: list[str]) -> None:
    """Raises what Typer raises when the words are none of logctl's."""
    command, context, words = app(), None, unnested(words)
    if words in (["--version"], ["--help"]):
        return
    while True:
        asks_for_help = "--help" in words and not hasattr(command, "commands")
        context = command.make_context(
            command.name, [] if asks_for_help else list(words), parent=context, resilient_parsing=asks_for_help
        )
        if not hasattr(command, "commands"):
            return
        name, *words = words
        assert name in command.commands, f"{context.command_path} has no {name}"
        command = command.commands[name]


def command_of(words: list[str]) -> tuple[Any, list[str]]:
    """Return the command that the first words name, and the other words."""
    command, words = app(), unnested(words)
    while words and words[0] in getattr(command, "commands", {}):
        command = command.commands[words.pop(0)]
    return command, words


def takes_cluster(words: list[str]) -> bool:
    command, _ = command_of(words)
    return not hasattr(command, "commands") and any("--context" in option.opts for option in command.params)


def suggestion_fault(words: list[str]) -> str | None:
    """Return why the parser would refuse or misread a suggested line. Values may be placeholders, the last option may
    lack its value, and a word with UNKNOWN may stand for any words."""
    command, rest = command_of([word for word in words if word not in ("help", "--help")])
    is_open = any(UNKNOWN in word for word in rest)
    if hasattr(command, "commands") and rest and not rest[0].startswith("-"):
        is_accepted = is_open or rest[0].isupper() or command.invoke_without_command
        return None if is_accepted else f"no command {rest[0]}"
    rest = [word for word in rest if not re.match(rf"-[^=]*{UNKNOWN}", word)]
    is_flag = {name: getattr(option, "is_flag", False) for option in command.params for name in option.opts}
    arguments = " ".join(p.metavar or p.name.upper() for p in command.params if p.param_type_name == "argument")
    for word, following in pairwise(rest):
        if is_flag.get(word) and re.fullmatch("[A-Z]+", following) and following not in arguments:
            return f"{word} takes no {following}"
    value = ["VALUE"] * (bool(rest) and rest[-1].startswith("-") and not is_flag.get(rest[-1], True))
    context = command.context_class(command, **command.context_settings)
    try:
        _, extra, _ = command.make_parser(context).parse_args([*rest, *value])
    except Exception as error:
        return error.format_message()
    return f"unexpected {extra}" if extra and not (is_open or context.allow_extra_args) else None
