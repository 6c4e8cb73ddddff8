"""The result of one step of a coordinator: records to append, and responses to send.

The coordinator sends no response itself: a step collects the records to append and the responses, and its caller sends
the responses once everything appended so far is durable. That order is the whole durability rule of the coordinator; it
holds because the two lists are returned together.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple, Protocol

from logctl.wire.schema import Message


class PendingReply(Protocol):
    """A request that waits. It is called once with its response, or `fail` with the error that takes its place."""

    def __call__(self, response: Any) -> None: ...

    def fail(self, code: int) -> None: ...


class RecordToAppend(NamedTuple):
    """A record of the coordinator's topic: its key, and its value or None for a tombstone."""

    key: Message
    value: Message | None


class RequestContext(NamedTuple):
    """The client of a request. `host` is written as Apache writes it, with a leading slash; `version` is that of the
    request, and `shows_topic` answers whether the client may describe a topic."""

    client_id: str
    host: str
    version: int
    shows_topic: Callable[[str], bool] = lambda name: True


class CoordinatorResult:
    """`entries` to append, in order; `answers` to give once they are durable. With a `producer_id` the entries are
    part of that producer's transaction."""

    __slots__ = ("answers", "entries", "now_ms", "producer_epoch", "producer_id", "wall_ms")

    def __init__(self, now_ms: int, wall_ahead_ms: int = 0) -> None:
        self.now_ms = now_ms
        self.wall_ms = now_ms + wall_ahead_ms
        """For times that are stored; timers use `now_ms`."""
        self.entries: list[RecordToAppend] = []
        self.answers: list[tuple[PendingReply, Any]] = []
        self.producer_id = self.producer_epoch = -1

    @property
    def is_transactional(self) -> bool:
        return self.producer_id >= 0

    def append(self, key: Message, value: Message | None = None) -> None:
        self.entries.append(RecordToAppend(key, value))

    def answer(self, reply: PendingReply, response: Any) -> None:
        self.answers.append((reply, response))
