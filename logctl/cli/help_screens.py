"""Lays out the help of commands: `--help` fits a screen or two, and `logctl help COMMAND` has everything.

`--help` leaves out a docstring's paragraphs from the line `Details:` up to the examples, and only names the common and
the rare options. If the other options have much text, each long text is cut after its first sentence.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from copy import copy
from functools import partial
from typing import Any, Final, NamedTuple, get_args

from logctl.admin.command_nesting import nested
from logctl.cli.option_groups import COMMON_GROUPS, OWN_GROUPS, OptionGroup
from logctl.cli.shell import options

_WHOLE_TEXTS_UP_TO: Final = 1000
"""The characters of all explained options together: about a screen."""
_SHORT_TEXT: Final = 105
"""The characters of two lines beside an option's name."""
_NAME_COLUMNS: Final = 22
_SENTENCE_END: Final = re.compile(r"(?<=\.) (?=[A-Za-z`-])")
_NO_BREAK: Final = {" ": "\N{NO-BREAK SPACE}", "-": "\N{NON-BREAKING HYPHEN}"}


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
    command.help = "\n\n".join(filter(None, (opening, examples, details if with_details else "")))
    if path and (command.params or details):
        command.format_options = partial(_write_options, command, path, with_details, bool(details))
    for word, subcommand in getattr(command, "commands", {}).items():
        arrange_help(subcommand, (*path, word), with_details=with_details)


def grouped_options(command: Any, path: Sequence[str]) -> dict[OptionGroup, list[Any]]:
    """Return the visible arguments and options of a Click command by their groups, in the order of the help."""
    own, arguments, others = (
        OWN_GROUPS.get(" ".join(path), ()),
        OptionGroup("Arguments", ""),
        OptionGroup("Options", ""),
    )
    grouped: dict[OptionGroup, list[Any]] = {group: [] for group in (arguments, others, *own, *COMMON_GROUPS)}
    common_texts = {info.help for flag in vars(options).values() for info in get_args(flag)[1:]}
    for parameter in (parameter for parameter in command.params if not parameter.hidden):
        name = _spellings(parameter)[-1].removeprefix("--")
        is_common = parameter.help in common_texts or parameter.name == f"{name}_url"
        named = (group for group in (*own, *COMMON_GROUPS * is_common) if name in group.names.split())
        grouped[arguments if parameter.param_type_name == "argument" else next(named, others)].append(parameter)
    return {group: parameters for group, parameters in grouped.items() if parameters}


def _write_options(
    command: Any, path: Sequence[str], is_whole: bool, has_details: bool, context: Any, formatter: Any
) -> None:
    grouped = grouped_options(command, path)
    explained = {group: members for group, members in grouped.items() if is_whole or not group.is_rare}
    length = sum(len(member.help or "") for members in explained.values() for member in members)
    is_brief = not is_whole and length > _WHOLE_TEXTS_UP_TO
    for group, members in explained.items():
        with formatter.section(group.heading):
            formatter.write_dl([_record(member, context, is_brief) for member in members], col_max=_NAME_COLUMNS)
    if named := [(group.heading, _names(members)) for group, members in grouped.items() if group not in explained]:
        with formatter.section("Other options"):
            formatter.write_dl(named)
        plain = str.maketrans({unbreakable: usual for usual, unbreakable in _NO_BREAK.items()})
        formatter.buffer = [text.translate(plain) for text in formatter.buffer]
    if hasattr(command, "commands"):
        command.format_commands(context, formatter)
    if named or is_brief or (has_details and not is_whole):
        formatter.write_paragraph()
        formatter.write_text(f"`logctl help {' '.join(nested(path))}` has the whole help.")


def _spellings(parameter: Any) -> list[str]:
    """Return an option's letter, if any, and its preferred long name."""
    long_names = [name for name in parameter.opts if name.startswith("--")]
    return [*(name for name in parameter.opts if name not in long_names), *long_names[:1]]


def _record(parameter: Any, context: Any, is_brief: bool) -> Any:
    shown = copy(parameter)
    shown.opts = _spellings(parameter)
    if is_brief and len(parameter.help or "") > _SHORT_TEXT:
        shown.help = _SENTENCE_END.split(parameter.help)[0]
    return shown.get_help_record(context)


def _names(parameters: Sequence[Any]) -> str:
    """Return the names of options, with the formats of --output, such that no line breaks within an option."""
    texts = (
        "/".join(_spellings(option)) + (f" {'|'.join(option.type.choices)}" if "--output" in option.opts else "")
        for option in parameters
    )
    return ", ".join(text.translate(str.maketrans(_NO_BREAK)) for text in texts)
