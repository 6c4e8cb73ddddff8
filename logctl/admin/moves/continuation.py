"""Repeating a command that moves replicas continues its interrupted plan, so that the journal has one reassignment.

Each wave of the plan carries a digest of the command's arguments, the brokers and the topics. After other changes to
the cluster the earlier plan is outdated, and the command makes a new plan.

A digest can be forged, so the steps of another machine's plan are never continued. The command plans anew, waits for
the wave that the cluster is still moving, and removes the earlier throttle.
"""

from __future__ import annotations

from hashlib import sha256
from typing import NamedTuple

from logctl.admin.changes.operation import Operation, Plan, Unresolved
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import INTERRUPTED, UNKNOWN, JournalledPlan
from logctl.admin.journal.lease_wait import wait_for_leases
from logctl.admin.moves.journalled import reassignments_of
from logctl.admin.moves.leftovers import claims_in
from logctl.admin.moves.schedule import taking_over, with_wave_arguments


class ContinuableMoves(NamedTuple):
    """`request`: the unresolved operation that `operation` was made from, if any."""

    operation: Operation
    request: Unresolved | None = None

    def check(self) -> None:
        self.operation.check()

    def wants(self) -> SnapshotRequest:
        return self.operation.wants()._replace(topics=None)

    def interrupted(self, session: Session) -> JournalledPlan | None:
        return _interrupted_plan(session, self.request or self.operation)

    def plan(self, snapshot: Snapshot) -> Plan:
        digest = _digest(self.request or self.operation, snapshot)
        repeated = [entry.claim for entry in claims_in(snapshot) if entry.foreign and _is_for(entry.foreign, digest)]
        plan = self.operation.plan(taking_over(repeated, snapshot))
        return plan._replace(steps=with_wave_arguments(plan.steps, request=digest))


class ContinuableRequest(NamedTuple):
    """The same for an operation that must be resolved first."""

    request: Unresolved

    def check(self) -> None:
        self.request.check()

    def interrupted(self, session: Session) -> JournalledPlan | None:
        return _interrupted_plan(session, self.request)

    def resolve(self, session: Session) -> Operation:
        return ContinuableMoves(self.request.resolve(session), self.request)


def _digest(request: Operation | Unresolved, snapshot: Snapshot) -> str:
    topics = sorted((name, len(topic.partitions)) for name, topic in snapshot.topics.items())
    # Plans of release 0.5 have the digest of a goal without this field.
    text = repr((request, sorted(snapshot.brokers), topics)).replace(", rates_ms=None", "")
    return sha256(text.encode()).hexdigest()[:16]


def _interrupted_plan(session: Session, request: Operation | Unresolved) -> JournalledPlan | None:
    """Return the cluster's last reassignment, if it was interrupted and was planned for the same request. First waits
    for the lease of another machine's plan for that request."""
    records = reassignments_of(session.cluster, session.deadline)
    if running := [record for record in records if record.is_foreign and record.running]:
        digest = _digest(request, observe(session, SnapshotRequest(None)))
        wait_for_leases(session, [record.plan_id for record in running if _is_for(record, digest)])
    for record in records[-1:]:
        if record.state in (INTERRUPTED, UNKNOWN) and not record.is_foreign:
            digest = _digest(request, observe(session, SnapshotRequest(None)))
            if _is_for(record, digest):
                return record
    return None


def _is_for(record: JournalledPlan, digest: str) -> bool:
    return any(step["arguments"].get("request") == digest for step in record.document["steps"])
