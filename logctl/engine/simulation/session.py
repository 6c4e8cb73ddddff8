"""A simulated client's connection: `ClientConversation` over the simulated network, with a callback per response."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from logctl.common.errors import OperationFailed
from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.wire.connection import ClientConversation
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.simulation.network import ClientEnd

_PATIENCE_S = 3.0
_SETTLING_S = 0.02
"""Longer than the longest delay: what a client sent before it disconnected cannot overtake what it sends afterwards."""


class SentRequest(NamedTuple):
    """What a session keeps of a request until its response arrives."""

    asked_s: float
    answered: Callable[[Any], None]


class SimulatedNodes(Protocol):
    """The simulated nodes, as clients reach them."""

    random: Random
    node_ids: list[int]

    def time(self) -> float: ...
    def connect(
        self, node_id: int, received: Callable[[bytes], None], ended: Callable[[], None]
    ) -> ClientEnd | None: ...


class ClusterSession(Protocol):
    """A client's connection to a node, or one to each node of a cluster (`routes.py`)."""

    @property
    def connected(self) -> bool: ...
    @property
    def pending(self) -> int: ...
    def open(self) -> bool: ...
    def ask(self, body: Message, version: int, answered: Callable[[Any], None]) -> None: ...
    def ask_leader(
        self, partition: tuple[bytes, int], body: Message, version: int, answered: Callable[[Any], None]
    ) -> None:
        """Send a request to the leader of a partition. Requires that `reaches_leader` has returned True."""

    def timed_out(self) -> bool: ...
    def close(self) -> None: ...

    def reaches_leader(self, partition: tuple[bytes, int], also: int | None = None) -> bool:
        """Whether requests about a partition reach its leader, and whether that also leads partition `also` of the
        topic."""

    @property
    def has_coordinator(self) -> bool: ...

    def connect_coordinator(self, node_id: int) -> bool:
        """Use this node as group coordinator; returns whether it can be reached."""

    def wrong_node(self, code: int) -> bool:
        """Whether a response with this error came from the wrong node; its leaders are then looked up again."""


class SimulatedSession:
    """`on_close` is called when the connection ends; pending requests then stay unanswered."""

    def __init__(
        self, world: SimulatedNodes, name: str, on_close: Callable[[], None], node_id: int = 0, *, abrupt: bool = False
    ) -> None:
        """Without `node_id`, each connection goes to a random node. `abrupt`: closing drops what has not arrived."""
        self._node_id = node_id
        self._abrupt = abrupt
        self._world = world
        self._name = name
        self._on_close = on_close
        self._end: ClientEnd | None = None
        self._conversation = self._new_conversation()
        self._not_before_s = 0.0

    def _new_conversation(self) -> ClientConversation:
        return ClientConversation(self._name, software=("logctl", "simulation"), peer="the node")

    @property
    def connected(self) -> bool:
        return self._end is not None and self._end.open

    @property
    def pending(self) -> int:
        return len(self._conversation.pending)

    def open(self) -> bool:
        """Connect; returns False when no process listens."""
        if self._world.time() < self._not_before_s:
            return False
        self._conversation = self._new_conversation()
        node_id = self._node_id or self._world.random.choice(self._world.node_ids)
        self._end = self._world.connect(node_id, self._received, self._ended)
        return self._end is not None

    def ask(self, body: Message, version: int, answered: Callable[[Any], None]) -> None:
        assert self._end is not None
        parts = self._conversation.send(body, version, SentRequest(self._world.time(), answered))
        self._end.send(b"".join(parts))

    def ask_leader(
        self, partition: tuple[bytes, int], body: Message, version: int, answered: Callable[[Any], None]
    ) -> None:
        self.ask(body, version, answered)

    def timed_out(self) -> bool:
        """Whether a response is overdue."""
        pending = self._conversation.pending
        return bool(pending) and self._world.time() - pending[0].context.asked_s > _PATIENCE_S

    def close(self) -> None:
        if self._end is not None and self._end.open:
            (self._end.abort if self._abrupt else self._end.close)()
            self._ended()

    def reaches_leader(self, partition: tuple[bytes, int], also: int | None = None) -> bool:
        return True

    @property
    def has_coordinator(self) -> bool:
        return True

    def connect_coordinator(self, node_id: int) -> bool:
        return True

    def wrong_node(self, code: int) -> bool:
        return False

    def _received(self, data: bytes) -> None:
        conversation = self._conversation
        while data:
            room = conversation.room()
            count = min(len(room), len(data))
            room[:count] = data[:count]
            data = data[count:]
            try:
                for answer in conversation.arrived(count):
                    answer.context.answered(answer.response)
            except OperationFailed as problem:
                raise InvariantViolation(f"order: {self._name}: {problem}") from problem

    def _ended(self) -> None:
        self._conversation = self._new_conversation()
        self._not_before_s = self._world.time() + _SETTLING_S
        self._on_close()
