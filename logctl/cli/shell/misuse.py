"""What a command line that the parser refuses probably meant."""

from __future__ import annotations

import re
from typing import Any, Final

from logctl.cli.completion.complete import tree
from logctl.common.errors import UsageError

_BROKERS: Final = "--bootstrap-server HOST:PORT"
_REPLACED: Final = {
    "--zookeeper": f"use {_BROKERS} instead",
    "--broker-list": f"use {_BROKERS} instead",
    "--bootstrap-controller": f"use {_BROKERS} instead: brokers forward requests to the controller",
}
"""Options of Apache's tools that many scripts still have -> what to write instead."""
_UNKNOWN: Final = re.compile(r"(No such command '(.*?)'\.)")
_SYNONYMS: Final = {
    "delete": ("rm", "remove", "del", "drop", "destroy"),
    "describe": ("show", "get", "info", "inspect", "view"),
    "create": ("new", "add", "make"),
    "alter": ("edit", "update", "modify", "change", "set"),
    "list": ("all",),
    "consume": ("read", "tail", "cat", "consumer"),
    "produce": ("write", "send", "producer"),
}
"""Verb -> other words for it in other tools."""
_FEW: Final = 4


def complaint(error: Any) -> UsageError:
    """The parser's complaint with a hint at what to write instead."""
    context = getattr(error, "ctx", None)
    path = context.command_path if context is not None else "logctl"
    sentence = error.format_message()
    unknown = _UNKNOWN.match(sentence)
    if unknown is not None:
        meant = _meant(path.split()[1:], unknown[2])
        if meant:
            return UsageError(unknown[1], f"did you mean {meant}?")
    usage = f"see `{path} --help` for the usage"
    return UsageError(sentence, _REPLACED.get(getattr(error, "option_name", ""), usage))


def _meant(nouns: list[str], word: str) -> str:
    """The commands that have this verb, or another word for it; empty when there is none."""
    verbs = {word, *(verb for verb, others in _SYNONYMS.items() if word in others)}
    commands = tree()["commands"]
    if nouns:
        there_are = commands.get(nouns[0], {}).get("commands", {}) if len(nouns) == 1 else {}
        found = [f"`logctl {nouns[0]} {verb}`" for verb in there_are if verb in verbs]
    else:
        every = [(noun, verb) for noun, one in commands.items() for verb in one.get("commands", {})]
        found = [f"`logctl {noun} {verb}`" for noun, verb in every if verb in verbs]
    few = found[:_FEW]
    return f"{', '.join(few[:-1])} or {few[-1]}" if len(few) > 1 else "".join(few)
