"""More voters for a quorum that had a single one.

The voters are kept in the metadata log first (kraft.version 1), then each further node gets its vote. The quorum
commits one of these steps before the next begins, so it has a majority all the time while its nodes run. A step that is
done already is left out: the same operation finishes what was begun.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Change, Operation, Plan, SimpleOperation, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.nodes.features import ChangeFeatures
from logctl.admin.nodes.voters import KRAFT_VERSION, QUORUM, addition, voter

MOST_VOTERS: Final = 3


class Candidate(NamedTuple):
    """A node that follows the metadata log from that directory, and where it listens for other voters."""

    node_id: int
    directory_id: str
    listeners: tuple[str, ...]


def grow_quorum(candidates: Sequence[Candidate]) -> Operation:
    """Have three nodes vote, or one where there are only two: two voters would both have to run. The candidates that do
    not vote yet get a vote in their order."""
    wants = SnapshotRequest(resources=(QUORUM, KRAFT_VERSION, *(voter(one.node_id) for one in candidates)))

    def plan(snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        changes: list[Change] = []
        steps: list[Step] = []
        if (snapshot.states[KRAFT_VERSION] or {"level": 0})["level"] < 1:
            raised = ChangeFeatures({KRAFT_VERSION.name: 1}).plan(snapshot)
            changes += raised.changes
            steps += raised.steps
        voting = set((snapshot.states[QUORUM] or {"voters": {}})["voters"])
        known = voting | {str(one.node_id) for one in candidates}
        missing = (MOST_VOTERS if len(known) >= MOST_VOTERS else 1) - len(voting)
        without = [one for one in candidates if str(one.node_id) not in voting]
        for one in without[: max(0, missing)]:
            change, step = addition(one.node_id, one.directory_id, one.listeners)
            changes.append(change)
            steps.append(step)
        title = "add voters to the metadata quorum"
        notes = () if steps else ("no voter needs to be added to the metadata quorum",)
        return Plan(title, tuple(changes), tuple(steps), notes, wants=wants)

    return SimpleOperation(wants, plan)
