"""Decides from its own entries that work is closed, so that the entries may expire.

Whatever these entries cannot show is decided by `admin/team`, which reads the other work and the cluster.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.action import action_facts
from logctl.admin.journal.history import DONE, FAILED, HANDED_OVER, OF_PLAYBOOKS, PARTLY, PARTLY_UNDONE, UNDONE

CLOSED_RUNS: Final = (DONE, UNDONE, PARTLY_UNDONE)


def closed_by(entries: Sequence[Mapping[str, Any]]) -> set[str]:
    """Return the ids of the work that is closed, from the entries that one process has written under one id. The plans
    of a playbook run are closed with their run, because a rollback needs them."""
    first, outcome = entries[0], entries[-1].get("outcome")
    if first["event"].startswith(OF_PLAYBOOKS):
        return {first["id"]} if outcome in CLOSED_RUNS else set()
    if first["event"] != "planned" or first.get("part_of"):
        return set()
    if any(action_facts(step["action"]).is_temporary for step in first["plan"]["steps"]):
        return set()
    return {first["id"]} if outcome in (DONE, PARTLY, FAILED, HANDED_OVER) else set()
