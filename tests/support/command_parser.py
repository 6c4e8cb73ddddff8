"""Parses a command line as logctl does, without running the command."""

from __future__ import annotations

from functools import cache
from typing import Any

import typer

from logctl.admin.command_nesting import unnested
from logctl.cli.main import whole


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
