"""A broker with all log directories cordoned gets no new replicas (KIP-1066)."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.contexts.session import Session
from logctl.admin.moves.cordons import CORDON_SETTING, skipped_cordon_warning
from logctl.admin.moves.held import refuse_unknown
from logctl.admin.topics.changes import CombinedOperation
from logctl.client.admin.configs import Entity
from logctl.client.setting_releases import release_hint
from logctl.common.errors import OperationFailed

_ALL: Final = "*"


class CordonBroker(NamedTuple):
    """Set the cordon, or remove it. One of single directories stays: it is about a disk."""

    node_id: int
    cordoned: bool

    @property
    def _change(self) -> ChangeSettings:
        return ChangeSettings(Entity("broker", str(self.node_id)), {CORDON_SETTING: _ALL if self.cordoned else None})

    def check(self) -> None:
        """Its id is all there is to it."""

    def wants(self) -> SnapshotRequest:
        return self._change.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.node_id, snapshot)
        values = {one.name: one.value for one in snapshot.settings[self._change.entity]}
        if self.cordoned and CORDON_SETTING not in values:
            raise OperationFailed(
                f"broker {self.node_id} cannot be cordoned (closed to new replicas): "
                f"it has no setting {CORDON_SETTING}",
                f"run the command without --cordon: {release_hint(CORDON_SETTING)}",
            )
        return Plan("") if (values.get(CORDON_SETTING) == _ALL) == self.cordoned else self._change.plan(snapshot)


def with_cordon(title: str, node_id: int, cordoned: bool, moves: Operation) -> Operation:
    return CombinedOperation(title, (CordonBroker(node_id, cordoned), moves))


class CordonedDrain(NamedTuple):
    """Cordon a broker and drain it. A broker that is down is only drained."""

    node_id: int
    drain: Operation

    def check(self) -> None:
        self.drain.check()

    def resolve(self, session: Session) -> Operation:
        title = f"move all replicas off node {self.node_id}"
        if self.node_id in session.cluster.refresh(session.deadline).brokers:
            return with_cordon(f"{title} and keep new replicas off it", self.node_id, True, self.drain)
        skipped = ReadyPlan(Plan("", consequences=(warning("cordon-skipped", skipped_cordon_warning(self.node_id)),)))
        return CombinedOperation(title, (skipped, self.drain))
