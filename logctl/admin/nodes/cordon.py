"""A broker with all log directories cordoned gets no new replicas (KIP-1066)."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.changes.operation import Operation, Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.moves.held import refuse_unknown
from logctl.admin.topics.changes import CombinedOperation
from logctl.client.admin.configs import Entity
from logctl.client.setting_releases import release_hint
from logctl.common.errors import OperationFailed

_SETTING: Final = "cordoned.log.dirs"
_ALL: Final = "*"


class CordonBroker(NamedTuple):
    """Set the cordon, or remove it. One of single directories stays: it is about a disk."""

    node_id: int
    cordoned: bool

    @property
    def _change(self) -> ChangeSettings:
        return ChangeSettings(Entity("broker", str(self.node_id)), {_SETTING: _ALL if self.cordoned else None})

    def check(self) -> None:
        """Its id is all there is to it."""

    def wants(self) -> SnapshotRequest:
        return self._change.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.node_id, snapshot)
        values = {one.name: one.value for one in snapshot.settings[self._change.entity]}
        if self.cordoned and _SETTING not in values:
            raise OperationFailed(
                f"broker {self.node_id} cannot be cordoned (closed to new replicas): it has no setting {_SETTING}",
                f"run the command without --cordon: {release_hint(_SETTING)}",
            )
        return Plan("") if (values.get(_SETTING) == _ALL) == self.cordoned else self._change.plan(snapshot)


def with_cordon(title: str, node_id: int, cordoned: bool, moves: Operation) -> Operation:
    return CombinedOperation(title, (CordonBroker(node_id, cordoned), moves))
