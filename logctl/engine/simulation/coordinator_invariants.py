"""The invariant of coordinators, *replay*: a coordinator loaded from the log has the state of the live one.

Compared when a partition of `__consumer_offsets`, `__transaction_state` or `__share_group_state` was loaded,
periodically while it is served, and at the end.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.names import SHARE_STATE_TOPIC, TRANSACTION_TOPIC
from logctl.engine.simulation.client_ledger import ensure

if TYPE_CHECKING:
    from logctl.engine.simulation.node import SimulatedNode

_EVERY_S: Final = 2.0
_STORED: Final = ("producer_id", "epoch", "state", "partitions", "timeout_ms", "started_ms", "updated_ms")
_TAGGED: Final = ("version", "previous_producer_id", "next_producer_id")


class CoordinatorInvariants:
    """Checks the coordinators of all nodes."""

    def __init__(self) -> None:
        self._compared: dict[Any, tuple[int, float]] = {}

    def check_tick(self, node: SimulatedNode, now_s: float) -> None:
        """Check a node at the end of its tick."""
        for coordinator in self._coordinators(node):
            if coordinator.loading:
                self._compared.pop(coordinator, None)
                continue
            end, at_s = self._compared.get(coordinator, (-1, -_EVERY_S))
            if coordinator.end_offset != end and now_s - at_s >= _EVERY_S and coordinator.is_durable:
                self._compare(coordinator)
                self._compared[coordinator] = coordinator.end_offset, now_s

    def node_ended(self, node: SimulatedNode) -> None:
        """The process of a node has ended, and its coordinators with it."""
        for coordinator in self._coordinators(node):
            self._compared.pop(coordinator, None)

    def finish(self, node: SimulatedNode) -> None:
        """Compare all loaded coordinators once more."""
        for coordinator in self._coordinators(node):
            if not coordinator.loading and coordinator.is_durable:
                self._compare(coordinator)

    def _coordinators(self, node: SimulatedNode) -> list[Any]:
        runtimes = filter(None, (node.broker.groups, node.broker.transactions, node.broker.share_coordinator))
        return [
            coordinator
            for runtime in runtimes
            for coordinator in runtime._coordinators.values()
            if not coordinator.replica.refusal and not coordinator.has_lost_writes
        ]

    def _compare(self, coordinator: Any) -> None:
        from logctl.engine.broker.coordinators.partition import CoordinatorPartition
        from logctl.engine.broker.groups.shard import difference
        from logctl.engine.simulation.cluster_invariants import batches_of

        fresh = CoordinatorPartition(
            coordinator.replica,
            coordinator._topic,
            coordinator._new_shard,
            coordinator._waiting,
            coordinator._wall,
            lambda message: None,
        )
        log = coordinator.replica.log
        for _, data in batches_of(log, log.start_offset, log.end_offset):
            fresh._replay_batch(memoryview(data), 0)
        compare = _DIFFERENCES.get(coordinator.replica.topic, difference)
        found = "; ".join(compare(coordinator.shard, fresh.shard))[:600]
        ensure(not found, f"replay: the state of {coordinator.name} differs from a replay of its log: {found}")


def _transactions_difference(live: Any, replayed: Any) -> list[str]:
    was, now = _states(live), _states(replayed)
    names = [name for name in sorted(was.keys() | now.keys()) if was.get(name) != now.get(name)]
    return [
        f"transactional id {name} is {was.get(name, 'absent')} in memory, but {now.get(name, 'absent')} after replay"
        for name in names
    ]


def _states(shard: Any) -> dict[str, dict[str, Any]]:
    """Records have the fields about versions and rotated producer ids from transaction.version 1 on."""
    fields = _STORED + (_TAGGED if shard._feature_level() else ())
    return {
        name: {field: getattr(transaction, field) for field in fields} | {"unfinished": name in shard.unfinished}
        for name, transaction in shard.transactions.items()
    }


def _shares_difference(live: Any, replayed: Any) -> list[str]:
    was, now = live.states, replayed.states
    keys = [key for key in sorted(was.keys() | now.keys()) if was.get(key) != now.get(key)]
    return [f"{key} is {was.get(key, 'absent')} in memory, but {now.get(key, 'absent')} after replay" for key in keys]


_DIFFERENCES: Final = {TRANSACTION_TOPIC: _transactions_difference, SHARE_STATE_TOPIC: _shares_difference}
