"""Changing and removing replication throttles: rates on brokers, and the replicas named on topics."""

from __future__ import annotations

from typing import NamedTuple

from logctl.admin.changes.automatic_rates import is_automatic
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.leftovers import (
    CLAIMS,
    UNCLAIMED,
    claims_in,
    foreign_throttle_warnings,
    minimum_restoration,
    open_claims,
    restoration,
)
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.throttles import replication_throttles, throttle_settings
from logctl.admin.topics.changes import CombinedOperation
from logctl.client.admin.configs import ALL_BROKERS, Entity
from logctl.client.admin.partitions import under_way
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed

_TITLE = "remove the replication throttles"


def was_cleared_since(cluster: Cluster, since: str) -> bool:
    """Return whether the journal has a removal of throttles after this `entry_time`."""
    return any(record.title == _TITLE and record.changed_at >= since for record in cluster_plans(cluster, whole=True))


class RemoveThrottles(NamedTuple):
    """Remove every throttle of the cluster; with `topics` only those of these and of single brokers."""

    topics: tuple[str, ...] | None = None

    def check(self) -> None:
        """Do nothing, because the operation has no arguments that can be wrong."""

    def resolve(self, session: Session) -> Operation:
        """Return the changes of settings on brokers and topics that have a throttle."""
        metadata = session.cluster.refresh(session.deadline, self.topics)
        topics = [topic.name for topic in metadata.topics if topic.name]
        found = replication_throttles(session.cluster, (), session.deadline)
        changes: list[ChangeSettings] = []
        if found.every_broker and self.topics is None:
            changes.append(ChangeSettings(ALL_BROKERS, dict.fromkeys(found.every_broker)))
        for entity, values in throttle_settings(session.cluster, metadata.brokers, topics, session.deadline).items():
            if present := [name for name, text in values.items() if text is not None]:
                changes.append(ChangeSettings(entity, dict.fromkeys(present)))
        nothing = ReadyPlan(Plan(_TITLE, notes=("no replication throttle is set",)))
        if not changes:
            return nothing
        return CombinedOperation(_TITLE, (*changes, *([_RestoreMinimums()] if self.topics is None else [])))


class _RestoreMinimums(NamedTuple):
    """Put back each min.insync.replicas that an ended move has left lowered, and name the running moves."""

    def check(self) -> None:
        """Do nothing, because the operation has no arguments that can be wrong."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None, resources=(MOVES, CLAIMS))

    def plan(self, snapshot: Snapshot) -> Plan:
        moving = sorted(snapshot.states.get(MOVES) or {})
        message = f"the running reassignment of {with_noun('partition', moving)} will copy without a throttle"
        advice = f"to remove only what no move needs, wait until {Command('reassign status')} reports the end"
        return minimum_restoration(snapshot).with_consequences([warning("unthrottled", message, advice)] * bool(moving))


class RemoveLeftovers(NamedTuple):
    """Put back what plans of the journal have set, where their moves have ended."""

    def check(self) -> None:
        """Do nothing, because the operation has no arguments that can be wrong."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None, resources=(MOVES, CLAIMS, UNCLAIMED))

    def plan(self, snapshot: Snapshot) -> Plan:
        claims = claims_in(snapshot)
        throttles = restoration(one for one in claims if one.is_left_over)
        plan = merge_plans(_TITLE, [minimum_restoration(snapshot), throttles])
        in_use = [
            warning("throttle-stays", f"reassignment {one.claim.plan_id} is still running, so its throttles are kept")
            for one in claims
            if not one.is_left_over
        ]
        none_left = "no throttle remains from the finished reassignments that the audit journal records"
        notes = () if plan.steps else (none_left,)
        return plan._replace(notes=notes).with_consequences((*in_use, *foreign_throttle_warnings(snapshot)))


class ChangeThrottleRate(NamedTuple):
    """Another rate for the throttles of the journal's plans; without such, for those of running reassignments."""

    bytes_per_s: int

    def check(self) -> None:
        """Do nothing, because the rate was checked when it was parsed."""

    def resolve(self, session: Session) -> Operation:
        cluster, deadline = session.cluster, session.deadline
        cluster.refresh(deadline)
        claims = [one.claim for one in open_claims(cluster, deadline) if not one.is_left_over]
        settings = {broker: tuple(rates) for claim in claims for broker, rates in claim.rates.items()}
        if not settings:
            moving = {broker for one in under_way(cluster, None, deadline).values() for broker in one.replicas}
            found = replication_throttles(cluster, (), deadline).brokers
            in_use = [rates for broker, rates in found.items() if broker in moving]
            settings = {  # the brokers of later waves have the same rates as those of the running wave
                str(broker): tuple(rates)
                for broker, rates in found.items()
                if rates in in_use or any(map(is_automatic, rates.values()))
            }
        if not settings:
            raise OperationFailed(
                "no throttled reassignment is running",
                f"to throttle a new reassignment, add --throttle RATE to {Command('reassign execute')}",
            )
        rate = str(self.bytes_per_s)
        changes = (ChangeSettings(Entity("broker", one), dict.fromkeys(names, rate)) for one, names in settings.items())
        return CombinedOperation(f"throttle replica moves to {rate_text(self.bytes_per_s)}", tuple(changes))
