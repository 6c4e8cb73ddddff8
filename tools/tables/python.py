"""The reference of the Python API, from its signatures and docstrings."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable
from functools import cache

from logctl import api
from logctl.admin.changes.registry import is_noun
from logctl.admin.command_nesting import nested
from logctl.api.values import python_name
from tools.api_methods import entries

_GENERATED_PART = re.compile(r"\n\nReturns the (?:rows|plan) of")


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
    return " ".join(_GENERATED_PART.split(inspect.getdoc(member))[0].split())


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
        api.Record,
        api.Records,
        api.Produced,
    ):
        members = {} if issubclass(owner, Exception) else _members(owner)
        blocks += [f"### {owner.__name__}", _description(owner), "\n".join(members.values())]
    return "\n\n".join(filter(None, blocks)) + "\n"


@cache
def _command_methods() -> dict[str, dict[str, Callable]]:
    """Return the public methods of a connection's attributes, by noun and by name."""
    return {
        noun: {name: getattr(type(commands), name) for name in _members(type(commands))}
        for noun, commands in vars(api.Connection(None)).items()
        if not noun.startswith("_")
    }


def _anchor(noun: str, method: str) -> str:
    return "-".join(["logctl", *nested(noun.split("_")), *method.rstrip("_").split("_")])


@cache
def method_paragraphs() -> dict[str, str]:
    """Return each method's paragraph for the page of its command, by the command's anchor."""
    paragraphs = {}
    for noun, members in _command_methods().items():
        keys = {
            python_name(entry.verb): ", ".join(f"`{key}`" for key in entry.listing.item.__annotations__)
            for entry in (entries(noun) if is_noun(noun) else ())
            if hasattr(entry, "listing")
        }
        for name, method in members.items():
            text = f"[Python](../python.md): {_signature(f'kafka.{noun}.{name}', method)}."
            if name in keys:
                text += f" Keys: {keys[name]}."
            elif not _GENERATED_PART.search(inspect.getdoc(method)):
                text += f" {_description(method)}"
            paragraphs[_anchor(noun, name)] = text
    return paragraphs


def methods() -> str:
    rows = []
    for noun, members in _command_methods().items():
        links = (f"[`{name}`](cli/{noun.split('_')[0]}.md#{_anchor(noun, name)})" for name in members)
        rows.append(f"| `kafka.{noun}` | {', '.join(links)} |\n")
    return "| Attribute | Methods |\n| --- | --- |\n" + "".join(rows)
