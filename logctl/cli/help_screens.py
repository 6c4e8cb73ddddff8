"""Shortens the help of commands to a few lines, the examples, and the preferred spelling of each option.

A docstring's paragraphs from the line `Details:` up to the examples are shown only by `logctl help COMMAND` and in the
generated reference.
"""

from __future__ import annotations

from copy import copy
from typing import Any, NamedTuple

from logctl.admin.command_nesting import nested


class HelpText(NamedTuple):
    opening: str
    examples: str
    details: str


def split_help(text: str) -> HelpText:
    """Split a command's docstring. The examples begin at Click's mark for a paragraph that is not wrapped."""
    prose, mark, examples = text.partition("\b")
    opening, _, details = prose.partition("\nDetails:\n")
    return HelpText(opening.strip(), mark + examples.rstrip(), details.strip())


def arrange_help(command: Any, path: tuple[str, ...] = (), *, with_details: bool) -> None:
    """Rewrite the help of a Click command and of the commands below it. Parsing does not change."""
    opening, examples, details = split_help(command.help or "")
    if details:
        pointer = f"`logctl help {' '.join(nested(path))}` adds the details."
        command.help = "\n\n".join([opening, examples, details if with_details else pointer])
    for parameter in command.params:
        if others := [name for name in parameter.opts if name.startswith("--")][1:]:
            shown = copy(parameter)
            shown.opts = [name for name in parameter.opts if name not in others]
            parameter.get_help_record = shown.get_help_record
    for word, subcommand in getattr(command, "commands", {}).items():
        arrange_help(subcommand, (*path, word), with_details=with_details)
