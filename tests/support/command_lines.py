"""The parameters of a type in the command tree, and a shortest command line for each."""

from __future__ import annotations

import re
from functools import cache
from typing import Any, NamedTuple

from tools.cli_page import commands

NEEDED: dict[str, str] = {
    "group reset": "g --topic t",
    "group reset --topic": "g --to-earliest",
    "group delete-offsets": "g",
    "group history": "g",
    "group peek": "g",
    "group delay set": "g",
    "record consume": "t",
    "record verify": "t",
    "record produce": "t --value v",
    "record produce topic": "--key k --value v",
    "record produce --transaction-timeout": "t --value v --transactional-id x",
    "record copy": "t u",
    "stream reset": "app --input-topic t",
    "topic history": "t",
    "topic stats": "t",
    "topic trim": "t",
    "topic list --for": "--idle 1d",
    "topic alter": "t --replication-factor 2",
    "topic alter topic": "--config retention.ms=1d",
    "topic alter --topic": "--config retention.ms=1d",
    "topic clone source": "{} u",
    "record copy source": "{} u --create",
    "group reset --input-topic": "g --to-earliest",
    "group clone-offsets": "g h",
    "group delay set delay": "g",
    "acl grant": "--principal User:a --operation read",
    "acl preset producer": "--principal User:a",
    "acl preset consumer": "--principal User:a --group g",
    "acl preset streams": "app --principal User:a --input-topic in",
    "reassign move partitions": "--to 1",
    "reassign show": "empty.json",
    "reassign rollback": "empty.json",
    "partition elect partitions": "--preferred",
    "partition transfer-leader partitions": "--to 1",
    "logdir move": "t --broker 1 --to /data",
    "logdir move partitions": "--broker 1 --to /data",
    "txn abort topic": "--partition 1 --start-offset 0",
    "txn abort --topic": "--partition 1 --start-offset 0",
    "tier verify topics": "--repair",
    "service logs": "connect",
    "dash observe": "--record states",
    "connector restart": "--watch --failed",
    "mirror run": "--from 127.0.0.1:1 --to 127.0.0.1:1",
    "backup verify": "--store .",
    "backup prune": "--store .",
    "backup restore": "--store .",
    "cluster health --remind": "--watch 30s --notify env:CHAT_URL",
    "cluster mute": "cause --reason r",
    "node switch-engine": "--to apache",
    **dict.fromkeys(("node drain", "node undrain", "node decommission", "node fill"), "1"),
    **dict.fromkeys(("state plan", "state apply"), "state.yaml"),
    "metrics setup": "monitoring",
    "token create": "token.properties",
    **dict.fromkeys(("token renew", "token expire"), "id"),
    "up": "--engine apache --data data",
    "topic trim topics": "--to-latest",
}
"""What a command, or one of its parameters, needs besides. {} is the place of the parameter; by default the end."""


class CommandParameter(NamedTuple):
    path: str
    command: Any
    click: Any

    @property
    def metavar(self) -> str:
        return self.click.metavar or ""

    def __str__(self) -> str:
        return f"{self.path} {self.click.opts[0]}"


@cache
def _parameters() -> list[CommandParameter]:
    return [
        CommandParameter(one.path.removeprefix("logctl "), one.click, parameter)
        for one in commands()
        for parameter in one.click.params
    ]


def parameters_of(metavar: str, *, once: tuple[str, ...] = ()) -> list[CommandParameter]:
    """Return the parameters whose placeholder matches. `once`: options that all commands get from one declaration."""
    found = [one for one in _parameters() if re.fullmatch(metavar, one.metavar)]
    shared = [next(one for one in found if str(one) == f"topic describe {option}") for option in once]
    return [one for one in found if one.click.opts[0] not in once] + shared


def line_with(parameter: CommandParameter, text: str) -> list[str]:
    """Return a command line that gives the text to the parameter."""
    is_option = parameter.click.opts[0].startswith("-")
    own = [parameter.click.opts[0], text] if is_option else [text]
    needed = NEEDED.get(str(parameter), NEEDED.get(parameter.path, "") if is_option else "").split()
    at = needed.index("{}") if "{}" in needed else len(needed)
    return [*parameter.path.split(), *needed[:at], *own, *needed[at + 1 :]]
