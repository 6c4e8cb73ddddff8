"""Reports replicas to the controller whose log directory differs from the image (AssignReplicasToDirs; KIP-858).

`ReplicaManager.unreported` has the changes. They are sent in one request at a time, and again after an error.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.directories import assignment

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

_AGAIN_MS: Final = 200
Chosen = dict[tuple[bytes, int], bytes]
"""(topic id, partition) -> directory id."""


class AssignmentsManager:
    """Sends the log directories of this broker's replicas to the controller."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._asking = False
        self._due_ms = 0

    def tick(self, now_ms: int) -> None:
        """Send new changes, unless a request is in flight."""
        if not self._broker.replicas.unreported or self._asking or now_ms < self._due_ms:
            return
        chosen, self._broker.replicas.unreported = self._broker.replicas.unreported, {}
        self._send(chosen)

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self._broker.replicas.unreported and not self._asking else None

    def _send(self, chosen: Chosen) -> None:
        self._asking = True

        def on_response(response: Any) -> None:
            self._asking = False
            if response is None or response.error_code:
                self._broker.replicas.unreported = chosen | self._broker.replicas.unreported
                self._due_ms = self._broker.metadata.clock() + _AGAIN_MS

        registered = self._broker.metadata.image.brokers.get(self._broker.node_id)
        epoch = registered.epoch if registered is not None else -1
        self._broker.ask_controller(assignment(self._broker.node_id, epoch, chosen), on_response)
