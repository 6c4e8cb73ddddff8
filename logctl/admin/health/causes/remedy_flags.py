"""Adds the flags that selected the cluster to the commands of causes, so that a pasted command reaches it too."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.contexts.target_flags import command_for
from logctl.admin.health.causes.model import Cause

OF_THIS_MACHINE: Final = tuple(
    f"logctl {words}" for words in ("service ", "tls ", "node logs", "context ", "up", "down")
)
"""Commands that work on local files and processes."""
_QUOTED_COMMAND: Final = re.compile(r"(?<=`)logctl (?!mirror |playbook list|cluster quorum-recover)[a-z][^`|]+(?=`)")
"""A command in a hint, except the commands that select their clusters in another way or need no cluster."""


def with_target_flags(causes: Iterable[Cause], target: ClusterTarget) -> list[Cause]:
    """Return the causes with the target's flags in the commands of their hints and remedies."""
    return [
        {
            **cause,
            "hint": _QUOTED_COMMAND.sub(lambda command: _with_flags(command[0], target), cause["hint"]),
            "remedies": [{**remedy, "command": _with_flags(remedy["command"], target)} for remedy in cause["remedies"]],
        }
        for cause in causes
    ]


def _with_flags(command: str, target: ClusterTarget) -> str:
    try:
        return command if command.startswith(OF_THIS_MACHINE) else command_for(target, command)
    except ValueError:  # a backtick in a quoted name has cut the command of a hint short
        return command
