"""Adds the flags that selected the cluster to the commands of remedies, so that a pasted command reaches it too."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.contexts.service_kinds import KINDS
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import Cause, Remedy
from logctl.common.system import shell_words

OF_THIS_MACHINE: Final = tuple(
    f"logctl {words}" for words in ("service ", "tls ", "node logs", "context ", "up", "down")
)
"""Commands that work on local files and processes."""


def with_target_flags(causes: Iterable[Cause], target: ClusterTarget) -> list[Cause]:
    return [{**cause, "remedies": [_with_flags(remedy, target) for remedy in cause["remedies"]]} for cause in causes]


def _with_flags(remedy: Remedy, target: ClusterTarget) -> Remedy:
    if remedy["command"].startswith(OF_THIS_MACHINE):
        return remedy
    words = shell_words.split(remedy["command"])
    given = [
        ("-C", target.context),
        ("-b", target.bootstrap),
        ("--command-config", target.command_config),
        *(("-X", pair) for pair in target.properties),
        *((f"--{name}", url) for name, url in target.services.items() if words[1] in KINDS[name].in_remedies_of),
    ]
    flags = [word for flag, value in given if value for word in (flag, value)]
    end = words.index("--") if "--" in words else len(words)
    return {**remedy, "command": shell_words.join([*words[:end], *flags, *words[end:]])} if flags else remedy
