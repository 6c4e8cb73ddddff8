"""The clients of this node, with their recent bytes by topic and the time for which they were throttled.

Theory of operation
-------------------
Connections with the same user, client id, address and software are one client. A request only adds its bytes to
`Meter.pending`. Every two seconds, `ClientTable.sweep` turns the pending amounts into samples, and rates are computed
when an administrator asks for them.

Clients choose their ids and topics, so the length of names and the numbers of clients and meters are limited. A full
table first drops the clients that disconnected longest ago. After that, further clients are counted together as
`OTHER_CLIENTS`, and further topics as `OTHER_TOPICS`.

The fast path of Produce keeps references to meters. It must forget them when its connection changes the client id, and
when `sweep` returns its client.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.security.quotas import user_of
from logctl.wire.messages.describe_clients import NAME_CHARS_MAX, OTHER_TOPICS

if TYPE_CHECKING:
    from logctl.engine.broker.request import Peer

CLIENTS_MAX: Final = 5_000
METERS_MAX: Final = 20_000
TOPICS_OF_A_FLOW_MAX: Final = 2_000
KEPT_MS: Final = 300_000
"""How long a topic, and with it a disconnected client, stays listed after its last bytes."""
_WINDOW_MS: Final = 10_000
_SAMPLE_MS: Final = 2_000
_SAMPLES_MAX: Final = 8
_EXPIRY_INTERVAL_MS: Final = 30_000
_SOFTWARE_CHARS_MAX: Final = 80


class ClientIdentity(NamedTuple):
    user: str
    client_id: str
    host: str
    software: str


OTHER_CLIENTS: Final = ClientIdentity("", "", "", "")


class Meter:
    """Counts an amount. `samples` has the start time and the amount of the last samples that were not empty."""

    __slots__ = ("pending", "samples")

    def __init__(self) -> None:
        self.pending = 0
        self.samples: list[tuple[int, int]] = []

    def since(self, start_ms: int) -> int:
        return self.pending + sum([amount for begun_ms, amount in self.samples if begun_ms >= start_ms])


class Flow(dict[str, Meter]):
    """The bytes that a client produces, or those that it fetches, by topic. Looking a topic up creates its meter."""

    __slots__ = ("_table", "pause")

    def __init__(self, table: ClientTable) -> None:
        self._table = table
        self.pause = (0, 0)
        """The start and the end of the last pause that followed a request of this flow."""

    def __missing__(self, topic: str) -> Meter:
        if topic != OTHER_TOPICS and (len(self) >= TOPICS_OF_A_FLOW_MAX or not self._table.make_room_for_meter()):
            return self[OTHER_TOPICS]
        meter = self[topic] = Meter()
        self._table.meters.add(meter)
        return meter


class TrackedClient:
    """What is counted for the connections of one identity."""

    __slots__ = (
        "connections", "counted_ms", "fetched", "first_ms", "identity", "paused_until_ms", "pauses", "produced",
        "throttled_ms",
    )  # fmt: skip

    def __init__(self, table: ClientTable, identity: ClientIdentity, now_ms: int) -> None:
        self.identity = identity
        self.connections = self.throttled_ms = 0
        self.first_ms = self.counted_ms = self.paused_until_ms = now_ms
        self.produced, self.fetched = Flow(table), Flow(table)
        self.pauses = Meter()

    def count_pause(self, now_ms: int) -> None:
        """Count the part of the present pause that has passed. Overlapping pauses of connections count once."""
        passed_ms = max(0, min(now_ms, self.paused_until_ms) - self.counted_ms)
        self.pauses.pending += passed_ms
        self.throttled_ms += passed_ms
        self.counted_ms = now_ms


class ClientTable:
    """All clients that are connected, or had traffic in the last `KEPT_MS`."""

    def __init__(self, now_ms: int) -> None:
        self.clients: dict[ClientIdentity, TrackedClient] = {}
        self.meters: set[Meter] = set()
        self._disconnected: OrderedDict[TrackedClient, None] = OrderedDict()
        self._paused: set[TrackedClient] = set()
        self._sample_starts_ms = deque([now_ms], _SAMPLES_MAX)
        self._expired_ms = now_ms

    def attach(self, peer: Peer, client_id: str | None, now_ms: int) -> None:
        """Count the connection's further requests for the client with this id."""
        self.detach(peer, now_ms)
        name, version = peer.client_software_name, peer.client_software_version
        software = "" if name == "unknown" else f"{name} {version}"[:_SOFTWARE_CHARS_MAX]
        user = user_of(peer.principal)[:NAME_CHARS_MAX]
        identity = ClientIdentity(user, (client_id or "")[:NAME_CHARS_MAX], peer.host, software)
        if identity not in self.clients and len(self.clients) >= CLIENTS_MAX and not self._drop_oldest():
            identity = OTHER_CLIENTS
        client = self.clients.get(identity)
        if client is None:
            client = self.clients[identity] = TrackedClient(self, identity, now_ms)
        client.connections += 1
        self._disconnected.pop(client, None)
        peer.client, peer.client_id = client, client_id

    def detach(self, peer: Peer, now_ms: int, *, ends_pause: bool = False) -> None:
        """Take the connection from its client. `ends_pause`: the connection was paused, which a new one is not."""
        client, peer.client = peer.client, None
        if client is None:
            return
        if ends_pause:
            client.count_pause(now_ms)
            client.paused_until_ms = now_ms
        client.connections -= 1
        if not client.connections:
            self._disconnected[client] = None
            if not client.produced and not client.fetched:
                self._drop(client)

    def note_pause(self, client: TrackedClient, flow: Flow | None, pause_ms: int, now_ms: int) -> None:
        """Record that a connection is throttled from now on, after a request of `flow` or another request."""
        client.count_pause(now_ms)
        client.paused_until_ms = max(client.paused_until_ms, now_ms + pause_ms)
        self._paused.add(client)
        if flow is not None:
            flow.pause = now_ms, now_ms + pause_ms

    def make_room_for_meter(self) -> bool:
        """Drop a disconnected client if no meter is free. Returns whether a meter may be added."""
        return len(self.meters) < METERS_MAX or self._drop_oldest()

    def sweep(self, now_ms: int) -> set[TrackedClient]:
        """Take a sample and drop old meters, when these are due. Returns the clients that have lost a meter."""
        if now_ms - self._sample_starts_ms[-1] >= _SAMPLE_MS:
            self.begin_sample(now_ms)
        if now_ms - self._expired_ms < _EXPIRY_INTERVAL_MS:
            return set()
        self._expired_ms = now_ms
        return self._expire(now_ms - KEPT_MS)

    def begin_sample(self, now_ms: int) -> None:
        """End the present sample of every meter."""
        starts_ms = self._sample_starts_ms
        begun_ms = starts_ms[-1]
        for client in self._paused:
            client.count_pause(now_ms)
        for meter in (*self.meters, *(client.pauses for client in self._paused)):
            if meter.pending:
                meter.samples.append((begun_ms, meter.pending))
                del meter.samples[:-_SAMPLES_MAX]
                meter.pending = 0
        self._paused = {client for client in self._paused if client.paused_until_ms > now_ms}
        starts_ms.append(now_ms)
        while now_ms - starts_ms[1] >= _WINDOW_MS - _SAMPLE_MS:
            starts_ms.popleft()

    def rates(self, client: TrackedClient, flow: Flow, now_ms: int) -> dict[str, float]:
        """Return the bytes a second by topic.

        A throttled client with large batches pauses for longer than the window. Its last burst is then divided by the
        time up to the end of the pause, so that the rate does not alternate between zero and the burst's rate.
        """
        start_ms, length_ms = self._window(client, now_ms)
        paused_ms, resumed_ms = flow.pause
        if flow and now_ms < min(resumed_ms, client.paused_until_ms):
            burst_ms = max(map(self._last_active_ms, flow.values()))
            if burst_ms <= paused_ms and resumed_ms - burst_ms > length_ms:
                start_ms, length_ms = burst_ms, resumed_ms - burst_ms
        return {topic: meter.since(start_ms) * 1000 / length_ms for topic, meter in flow.items()}

    def throttled_share(self, client: TrackedClient, now_ms: int) -> float:
        """Return the part of the window in which a connection of the client was paused."""
        client.count_pause(now_ms)
        start_ms, length_ms = self._window(client, now_ms)
        return min(1.0, client.pauses.since(start_ms) / length_ms)

    def _window(self, client: TrackedClient, now_ms: int) -> tuple[int, int]:
        start_ms = self._sample_starts_ms[0]
        return start_ms, max(_SAMPLE_MS, now_ms - max(start_ms, client.first_ms))

    def _last_active_ms(self, meter: Meter) -> int:
        if meter.pending:
            return self._sample_starts_ms[-1]
        return meter.samples[-1][0] if meter.samples else -KEPT_MS

    def _expire(self, before_ms: int) -> set[TrackedClient]:
        expired = [
            (client, flow, topic)
            for client in self.clients.values()
            if client not in self._paused
            for flow in (client.produced, client.fetched)
            for topic, meter in flow.items()
            if self._last_active_ms(meter) < before_ms
        ]
        for client, flow, topic in expired:
            self.meters.remove(flow.pop(topic))
            if not (client.connections or client.produced or client.fetched):
                self._drop(client)
        return {client for client, _, _ in expired}

    def _drop_oldest(self) -> bool:
        oldest = next(iter(self._disconnected), None)
        if oldest is not None:
            self._drop(oldest)
        return oldest is not None

    def _drop(self, client: TrackedClient) -> None:
        del self.clients[client.identity], self._disconnected[client]
        self.meters.difference_update(client.produced.values(), client.fetched.values())
        self._paused.discard(client)
