"""The names of actions and of kinds of resources, which plans and journals store. `stored_names.txt` has those of all
releases."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from logctl.admin.changes.resource_kinds import kind_modules, resource_kind

FILE: Final = Path(__file__).with_name("stored_names.txt")


def present() -> set[str]:
    """Return each action that logctl can carry out, as `KIND.VERB`, and each kind whose state it can read."""
    kinds = [resource_kind(name) for name in kind_modules()]
    return {action.name for kind in kinds for action in kind.actions} | {kind.name for kind in kinds if kind.observe}


def recorded() -> set[str]:
    return set(FILE.read_text(encoding="utf-8").split())


def write(names: set[str]) -> None:
    FILE.write_text("".join(f"{name}\n" for name in sorted(names)), encoding="utf-8")
