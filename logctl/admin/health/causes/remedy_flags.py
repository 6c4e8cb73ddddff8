"""Adds the flags that selected the cluster to the commands of remedies, so that a pasted command reaches it too."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.contexts.target_flags import command_for
from logctl.admin.health.causes.model import Cause, Remedy

OF_THIS_MACHINE: Final = tuple(
    f"logctl {words}" for words in ("service ", "tls ", "node logs", "context ", "up", "down")
)
"""Commands that work on local files and processes."""


def with_target_flags(causes: Iterable[Cause], target: ClusterTarget) -> list[Cause]:
    return [{**cause, "remedies": [_with_flags(remedy, target) for remedy in cause["remedies"]]} for cause in causes]


def _with_flags(remedy: Remedy, target: ClusterTarget) -> Remedy:
    if remedy["command"].startswith(OF_THIS_MACHINE):
        return remedy
    return {**remedy, "command": command_for(target, remedy["command"])}
