"""Counts the round trips that follow one another in this process's Kafka clients, without a clock.

The clients run as if on a line that is far slower than any computer. Whenever a client waits, all its connection
attempts complete and all requests that it has sent are answered; that is one round trip. What the client writes
meanwhile is held back until the next round trip. Deadlines stand still, so the brokers must answer. Only direct
plaintext connections are supported.
"""

from __future__ import annotations

import select
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from unittest import mock

from logctl.client.connection import client as connections
from logctl.client.connection.link import Link, State
from logctl.client.deadline import Deadline
from logctl.wire.api import API

_TIMEOUT_S = 60
_MAX_TRIPS = 100


@contextmanager
def counted_round_trips() -> Iterator[list[Counter[str]]]:
    """Yield a list that gets an entry for each round trip: the number of requests by API, and of `connect`."""
    trips: list[Counter[str]] = []

    def advance(links: list[Link], timeout_s: float) -> bool:
        assert len(trips) < _MAX_TRIPS, trips[-1]
        with mock.patch.object(Link, "_flush"):
            trips.append(Counter(name for link in links for name in _complete(link)))
        for link in links:
            link.advance(readable=False, writable=True)
        return True

    standing = property(lambda deadline: deadline.timeout_s)
    with mock.patch.object(connections, "_advance", advance), mock.patch.object(Deadline, "left_s", standing):
        yield trips


def _complete(link: Link) -> list[str]:
    """Wait for the connection, or for the responses to the requests sent so far; return their names."""
    if link.state is State.CONNECTING:
        assert select.select([], [link], [], _TIMEOUT_S)[1]
        link.advance(readable=False, writable=True)
        return ["connect"]
    pending = link._conversation.pending
    sent = list(pending)
    while pending and pending[0].correlation_id <= sent[-1].correlation_id:
        assert select.select([link], [], [], _TIMEOUT_S)[0]
        link.advance(readable=True, writable=False)
    return [API[entry.request.api_key].name for entry in sent]
