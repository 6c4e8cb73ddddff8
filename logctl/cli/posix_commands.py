"""The commands that work only on this machine's nodes and services, and so not on Windows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.command_nesting import nested
from logctl.common.system.posix_only import require_posix

POSIX_COMMANDS: Final = (
    "up", "down", "engine install", "engine list", "apache link", "playbook rehearse",
    "node join", "node format", "node secure", "node status", "cluster quorum-recover",
    "service list", "service logs", "service start", "service restart", "service stop", "connect plugin",
    "connect run", "flink run", "metrics run", "mirror run", "registry run", "sql run",
)  # fmt: skip
"""Without their parents. A command of which only one form needs POSIX, such as `dash --demo`, checks that itself."""


def check_system(words: Sequence[str]) -> None:
    """Raise UsageError if the command that the words begin with does not run on this system."""
    for command in map(str.split, POSIX_COMMANDS):
        if list(words[: len(command)]) == command:
            require_posix(f"`logctl {' '.join(nested(command))}`")
