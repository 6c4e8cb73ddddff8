"""Translates the steps that name a removed command.

A run stores the text of its playbook, and reads that text again to resume or roll back. A teammate's run needs the
unedited file.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.expressions.fields import PlaybookField


class PresentStep(NamedTuple):
    """`table`: the fields of `with`, by their present names. `defaults`: arguments that apply unless given."""

    command: str
    table: Mapping[str, PlaybookField]
    defaults: Mapping[str, Any]


_FORMER: Final[Mapping[str, tuple[str, Mapping[str, str], Mapping[str, Any]]]] = {
    "topic set-rf": ("topic alter", {"factor": "replication_factor"}, {}),
    "topic add-partitions": ("topic alter", {"total": "partitions"}, {}),
    "partition move": ("reassign move", {"reassignment_json_file": "file"}, {}),
    "partition balance": ("reassign execute", {"by": "balance", "exclude": "pin"}, {"balance": "bytes"}),
    "partition cancel-move": ("reassign cancel", {"everywhere": "all", "all": "all"}, {}),
    "partition unthrottle": ("reassign throttle clear", {}, {"everything": True}),
}
"""A removed command -> the present command, the arguments that it names differently, and the defaults."""


def present_step(command: str, table: Mapping[str, PlaybookField]) -> PresentStep:
    """Return the step with the same effect; a present command is returned as it is."""
    if command not in _FORMER:
        return PresentStep(command, table, {})
    command, names, defaults = _FORMER[command]
    table = {names.get(name.removeprefix("--").replace("-", "_"), name): field for name, field in table.items()}
    if command == "reassign move" and "file" in table:
        command = "reassign execute"
    elif command == "reassign cancel":
        everywhere = table.pop("all", None)
        if everywhere is None or everywhere.value() is not True:
            defaults = {"partitions": []}  # refused when the step is planned; without it, all moves would be cancelled
    return PresentStep(command, table, defaults)
