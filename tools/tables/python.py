"""The reference of the Python API, from its signatures and docstrings."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable

from logctl import api
from logctl.admin.changes.registry import is_noun
from logctl.admin.command_nesting import nested
from logctl.api.values import python_name
from tools.api_methods import entries


def _signature(name: str, function: Callable) -> str:
    signature = inspect.signature(function)
    parameters = []
    for parameter in signature.parameters.values():
        if parameter.kind is parameter.KEYWORD_ONLY and "*" not in parameters:
            parameters.append("*")
        if parameter.name != "self":
            default = "" if parameter.default is parameter.empty else f" = {parameter.default!r}"
            parameters.append(f"{parameter.name}: {parameter.annotation}{default}")
    return f"**`{name}`**`({', '.join(parameters)}) -> {signature.return_annotation.replace('rows.', '')}`"


def _description(member: object) -> str:
    """Return the docstring on one line, without the part that repeats the command's reference."""
    return " ".join(re.split(r"\n\nReturns the (?:rows|plan) of", inspect.getdoc(member))[0].split())


def _members(owner: type) -> dict[str, str]:
    lines = {}
    for name, member in inspect.getmembers(owner):
        if isinstance(member, property):
            lines[name] = f"- **`{name}`**`: {member.fget.__annotations__['return']}`. {_description(member)}"
        elif inspect.isfunction(member) and not name.startswith("_"):
            lines[name] = f"- {_signature(name, member)}. {_description(member)}"
    return lines


def classes() -> str:
    blocks = ["### connect", _signature("api.connect", api.connect), _description(api.connect)]
    for owner in (
        api.Connection,
        api.Rows,
        api.IncompleteRead,
        api.Plan,
        api.Result,
        api.PlaybookPlan,
        api.PlaybookResult,
    ):
        members = {} if issubclass(owner, Exception) else _members(owner)
        blocks += [f"### {owner.__name__}", _description(owner), "\n".join(members.values())]
    return "\n\n".join(filter(None, blocks)) + "\n"


def methods() -> str:
    blocks = []
    for noun, commands in vars(api.Connection(None)).items():
        if noun.startswith("_"):
            continue
        lines = _members(type(commands))
        for entry in entries(noun) if is_noun(noun) else ():
            if hasattr(entry, "listing"):
                keys = ", ".join(f"`{key}`" for key in entry.listing.item.__annotations__)
                lines[python_name(entry.verb)] += f" [Keys](../schemas/{entry.name.replace(' ', '-')}.json): {keys}."
        words = noun.split("_")
        page = f"[`logctl {' '.join(nested(words))}`](cli/{words[0]}.md) explains the arguments."
        blocks += [f"### kafka.{noun}", page, "\n".join(lines.values())]
    return "\n\n".join(blocks) + "\n"
