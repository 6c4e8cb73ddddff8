"""Removing replication throttles that a reassignment has left: rates on brokers, and the replicas named on topics."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.changes.operation import Operation, Plan
from logctl.admin.changes.snapshot import Snapshot, Wants
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.configs.configs import ALL_BROKERS, Entity
from logctl.admin.moves.throttles import RATES, REPLICAS, replication_throttles
from logctl.admin.topics.changes import CombinedOperation

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_TITLE = "remove the throttles of replication"


class RemoveThrottles(NamedTuple):
    """Remove every replication throttle of the cluster."""

    def check(self) -> None:
        """There is nothing to be wrong."""

    def resolve(self, session: Session) -> Operation:
        """The changes of settings on brokers and topics that have a throttle."""
        metadata = session.cluster.refresh(session.deadline, None)
        topics = [topic.name for topic in metadata.topics if topic.name]
        found = replication_throttles(session.cluster, topics, session.deadline)
        changes: list[ChangeSettings] = []
        if found.every_broker:
            changes.append(ChangeSettings(ALL_BROKERS, dict.fromkeys(found.every_broker)))
        for broker, rates in found.brokers.items():
            changes.append(
                ChangeSettings(Entity("broker", str(broker)), dict.fromkeys(one for one in RATES if one in rates))
            )
        for topic, settings in found.topics.items():
            changes.append(
                ChangeSettings(Entity("topic", topic), dict.fromkeys(one for one in REPLICAS if one in settings))
            )
        return CombinedOperation(_TITLE, tuple(changes)) if changes else NothingThrottled()


class NothingThrottled(NamedTuple):
    """The operation of a cluster without throttles."""

    def check(self) -> None:
        """There is nothing to be wrong."""

    def wants(self) -> Wants:
        return Wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        return Plan(_TITLE, notes=("no throttle of replication is set",), cluster_id=snapshot.cluster_id)
