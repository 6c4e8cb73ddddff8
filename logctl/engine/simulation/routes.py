"""A client's session with a cluster: one connection to each node it needs, and the partition leaders from Metadata.

As real clients do, it asks any node for metadata, sends to the leader, and refreshes the metadata after an error that
says that another node leads. When one connection ends, all are closed and the client starts again.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any, Final

from logctl.engine.simulation.session import SimulatedNodes, SimulatedSession
from logctl.wire import errors
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.offset_commit import OffsetCommitRequest
from logctl.wire.messages.offset_fetch import OffsetFetchRequest
from logctl.wire.schema import Message

_WRONG_NODE: Final = frozenset(
    {
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.FENCED_LEADER_EPOCH,
        errors.UNKNOWN_TOPIC_ID,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
        errors.KAFKA_STORAGE_ERROR,
        errors.NOT_COORDINATOR,
        errors.COORDINATOR_NOT_AVAILABLE,
    }
)
_OF_GROUPS: Final = (OffsetCommitRequest, OffsetFetchRequest, ConsumerGroupHeartbeatRequest)
_RETRY_S: Final = 0.2
_METADATA_VERSION: Final = 12


class RoutedSession:
    """A `ClusterSession`. `on_close` is called once when the connections end."""

    def __init__(self, nodes: SimulatedNodes, name: str, on_close: Callable[[], None]) -> None:
        self._nodes = nodes
        self._on_close = on_close
        self._random = Random(nodes.random.random())
        self._sessions = {
            node_id: SimulatedSession(nodes, name, self._session_closed, node_id, abrupt=True)
            for node_id in nodes.node_ids
        }
        self._bootstrap: SimulatedSession | None = None
        self._coordinator: SimulatedSession | None = None
        self._leaders: dict[tuple[bytes, int], int] = {}
        self._metadata_pending = False
        self._not_before_s = 0.0
        self._ending = False

    @property
    def connected(self) -> bool:
        return self._bootstrap is not None and self._bootstrap.connected

    @property
    def pending(self) -> int:
        return sum(session.pending for session in self._sessions.values()) - self._metadata_pending

    def open(self) -> bool:
        bootstrap = self._sessions[self._random.choice(list(self._sessions))]
        if not bootstrap.open():
            return False
        self._bootstrap, self._coordinator = bootstrap, None
        self._leaders.clear()
        self._not_before_s = 0.0
        self._request_metadata()
        return True

    def ask(self, body: Message, version: int, answered: Callable[[Any], None]) -> None:
        """Send a request of a group to its coordinator, and any other to the first node."""
        session = self._coordinator if isinstance(body, _OF_GROUPS) else self._bootstrap
        assert session is not None
        session.ask(body, version, answered)

    def ask_leader(
        self, partition: tuple[bytes, int], body: Message, version: int, answered: Callable[[Any], None]
    ) -> None:
        """Requires that `reaches_leader` has returned True."""
        self._sessions[self._leaders[partition]].ask(body, version, answered)

    def reaches(self, node_id: int) -> bool:
        """Whether there is a connection to the node, which is opened if necessary."""
        session = self._sessions[node_id]
        return session.connected or session.open()

    def ask_node(self, node_id: int, body: Message, version: int, answered: Callable[[Any], None]) -> None:
        """Requires that `reaches` has returned True."""
        self._sessions[node_id].ask(body, version, answered)

    def timed_out(self) -> bool:
        return any(session.timed_out() for session in self._sessions.values())

    def close(self) -> None:
        if self.connected:
            self._session_closed()

    def _session_closed(self) -> None:
        if self._ending:
            return
        self._ending = True
        for session in self._sessions.values():
            session.close()
        self._ending = self._metadata_pending = False
        self._bootstrap = self._coordinator = None
        self._on_close()

    # Leaders.

    def reaches_leader(self, partition: tuple[bytes, int], also: int | None = None) -> bool:
        leader = self._leaders.get(partition)
        if leader is None:
            self._request_metadata()
            return False
        if also is not None and self._leaders.get((partition[0], also)) != leader:
            return False
        if self.reaches(leader):
            return True
        self._leaders = {known: node_id for known, node_id in self._leaders.items() if node_id != leader}
        self._request_metadata()
        return False

    def leader_of(self, partition: tuple[bytes, int]) -> int:
        """The node that leads the partition, or -1 while none is known and reached."""
        return self._leaders[partition] if self.reaches_leader(partition) else -1

    @property
    def has_coordinator(self) -> bool:
        return self._coordinator is not None and self._coordinator.connected

    def connect_coordinator(self, node_id: int) -> bool:
        if not self.reaches(node_id):
            return False
        self._coordinator = self._sessions[node_id]
        return True

    def wrong_node(self, code: int) -> bool:
        if code not in _WRONG_NODE:
            return False
        self._leaders.clear()
        return True

    def _request_metadata(self) -> None:
        """Request metadata from any node, unless a request is pending."""
        if self._metadata_pending or self._nodes.time() < self._not_before_s:
            return
        self._not_before_s = self._nodes.time() + _RETRY_S
        if self.reaches(node_id := self._random.choice(list(self._sessions))):
            self._metadata_pending = True
            self.ask_node(node_id, MetadataRequest(topics=None), _METADATA_VERSION, self._metadata_received)

    def _metadata_received(self, response: Any) -> None:
        self._metadata_pending = False
        self._leaders = {
            (topic.topic_id, one.partition_index): one.leader_id
            for topic in response.topics
            for one in topic.partitions
            if one.leader_id in self._sessions
        }
