"""Looks for a sound in-sync replica before a damaged replica is given up (`partitions/damaged_replicas.py`).

Being in sync says nothing about old records, and an emptied replica cannot copy past a damaged batch of its leader. So
the broker asks each other in-sync replica for a scrub (CheckReplica), and gives up its own at the first that has ended
without damage. A broker that knows of damage in its replica never answers yes, so two replicas cannot be given up in
favour of each other. A broker without that API (Apache Kafka) counts as sound; a broker that does not respond does not.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.request import CLEANER_LANE

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

_INTERVAL_MS: Final = 500
_TIMEOUT_MS: Final = 5000


@dataclass(slots=True)
class _Check:
    """The check of broker `other` for a damaged replica of this node. `since_ms` is on that broker's clock."""

    replica: Replica
    other: int
    since_ms: int = -1
    is_asking: bool = False


class ReplicaChecks:
    """Asks the other in-sync replicas of this broker's damaged replicas, again and again."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._damages = broker.replicas.damages
        self._checks: dict[tuple[Replica, int], _Check] = {}
        self._due_ms = 0

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self._checks or self._damages.has_replicated else None

    def tick(self, now_ms: int) -> None:
        if now_ms < self._due_ms or self.next_deadline_ms() is None:
            return
        self._due_ms = now_ms + _INTERVAL_MS
        self._checks = {
            (replica, other): self._checks.get((replica, other)) or _Check(replica, other)
            for replica in self._damages.replicas_in_use()
            for other in replica.isr
            if other != self._broker.node_id
        }
        for check in self._checks.values():
            if not check.is_asking:
                self._ask(check)

    def _ask(self, check: _Check) -> None:
        from logctl.wire.messages.check_replica import CheckReplicaRequest

        check.is_asking = True
        request = CheckReplicaRequest(check.replica.topic_id, check.replica.partition, check.since_ms)
        self._broker.send_to_node(check.other, CLEANER_LANE, request, partial(self._on_response, check), _TIMEOUT_MS)

    def _on_response(self, check: _Check, response: Any) -> None:
        if response is None:  # either the request was lost, or the broker lacks the API
            from logctl.wire.messages.api_versions import ApiVersionsRequest

            request, done = ApiVersionsRequest("logctl", "unknown"), partial(self._on_versions, check)
            self._broker.send_to_node(check.other, CLEANER_LANE, request, done, _TIMEOUT_MS)
            return
        check.is_asking = False
        if not response.error_code:
            check.since_ms = response.since_ms
            if response.is_sound:
                self._damages.give_up(check.replica, check.other)

    def _on_versions(self, check: _Check, response: Any) -> None:
        from logctl.wire.messages.check_replica import CheckReplicaRequest

        check.is_asking = False
        if response is None or response.error_code:
            return
        if all(offered.api_key != CheckReplicaRequest.api_key for offered in response.api_keys):
            self._damages.give_up(check.replica, check.other)
