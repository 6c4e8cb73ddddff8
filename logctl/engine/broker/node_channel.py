"""Requests to other brokers: one at a time for each broker, with all the work that has gathered.

A broker handles the requests of a connection one after the other, and each of these waits for replication. So many
items share a request. After a request without a response the timeout is doubled, because a slow broker must
still be able to answer.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory, Watcher

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.wire.schema import Message

FIRST_TIMEOUT_MS: Final = 2_000


class ChannelItem(Protocol):
    """The part of a request that is about one transaction or partition."""

    @property
    def key(self) -> Hashable:
        """What the response names the item by; a request has each key once."""

    @property
    def is_wanted(self) -> bool:
        """False once the item must not be sent any more."""


@dataclass(slots=True)
class _Queue[Item: ChannelItem]:
    items: list[Item] = field(default_factory=list)
    is_in_flight: bool = False
    timeout_ms: int = FIRST_TIMEOUT_MS


class NodeChannel[Item: ChannelItem](Watcher):
    """`build` makes the request for some items. `deliver` gets them with the response, or with None. Items share a
    request only if `kind_of` returns the same for them."""

    def __init__(
        self,
        broker: Broker,
        lane: str,
        build: Callable[[list[Item]], Message],
        deliver: Callable[[list[Item], Any], None],
        kind_of: Callable[[Item], Hashable] = lambda item: None,
    ) -> None:
        self._broker = broker
        self._lane = lane
        self._build = build
        self._deliver = deliver
        self._kind_of = kind_of
        self._queues: dict[int, _Queue[Item]] = {}

    def add(self, node_id: int, item: Item) -> None:
        """The item is sent at the end of this tick, or when the request in flight has ended."""
        self._queues.setdefault(node_id, _Queue()).items.append(item)
        self._broker.waiting.look_at(self)

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        for node_id, queue in self._queues.items():
            if queue.items and not queue.is_in_flight:
                self._send(node_id, queue, now_ms)

    def _send(self, node_id: int, queue: _Queue[Item], now_ms: int) -> None:
        waiting, queue.items = [item for item in queue.items if item.is_wanted], []
        if not waiting:
            return
        by_key: dict[Hashable, Item] = {}
        kind = self._kind_of(waiting[0])
        for item in waiting:
            if self._kind_of(item) != kind or by_key.setdefault(item.key, item) is not item:
                queue.items.append(item)
        queue.is_in_flight = True
        items = list(by_key.values())
        done = partial(self._on_response, queue, items, now_ms)
        self._broker.send_to_node(node_id, self._lane, self._build(items), done, queue.timeout_ms)

    def _on_response(self, queue: _Queue[Item], items: list[Item], sent_ms: int, response: Any) -> None:
        queue.is_in_flight = False
        took_ms = self._broker.clock() - sent_ms
        longest_ms = max(FIRST_TIMEOUT_MS, self._broker.settings.integer("request.timeout.ms"))
        queue.timeout_ms = min(max(FIRST_TIMEOUT_MS, 2 * took_ms), longest_ms)
        self._broker.waiting.look_at(self)
        self._deliver(items, response)
