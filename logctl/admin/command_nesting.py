"""Commands that are listed below another command: `logctl service connect run`.

Such a command is registered under its own word, which playbooks, plans and existing scripts use. The shell accepts the
command with and without its parent; help, completion and hints show it with the parent.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.plugins import service_commands

PARENTS: Final = {"observe": "dash"} | {
    word: entry.parent for word, entry in service_commands().items() if entry.parent
}
"""The first word of a nested command -> the command below which it is listed."""


def unnested(words: Sequence[str]) -> list[str]:
    """Return the words of a command line without the parent of a nested command."""
    return list(words[1:] if len(words) > 1 and PARENTS.get(words[1]) == words[0] else words)


def nested(words: Sequence[str]) -> list[str]:
    """Return the words of a command line with the parent of a nested command."""
    return [PARENTS[words[0]], *words] if words and words[0] in PARENTS else list(words)


def run_command_of(kind: str) -> str:
    """Return the command that starts a service of this kind."""
    return " ".join(["logctl", *nested([kind, "run"])])
