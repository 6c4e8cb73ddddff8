"""A pytest plugin that closes the sockets which kafka-python drops. Any other unclosed socket fails a test.

kafka-python 3.0.12 does not close a socket whose connection was refused, nor one that is still connecting or has unsent
bytes when its client is closed. The ResourceWarning would fail whichever test runs at the next garbage collection.

The plugin also stops the producers that a test leaves open. With unsent records, `close` and `__del__` raise before
they stop the producer's thread, so one failed test would fail later tests too.
"""

from __future__ import annotations

import socket
from collections.abc import Iterator
from typing import Any

import pytest

_producers: list[Any] = []


class SelfClosingSocket(socket.socket):
    def __del__(self) -> None:
        self.close()


@pytest.fixture(scope="session", autouse=True)
def kafka_python_sockets() -> Iterator[None]:
    from kafka import KafkaProducer
    from kafka.net.inet import KafkaNetSocket

    initialise = KafkaProducer.__init__

    def initialise_and_record(producer: KafkaProducer, **settings: object) -> None:
        initialise(producer, **settings)
        _producers.append(producer)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(KafkaNetSocket, "socket", lambda self, *kind: SelfClosingSocket(*kind))
        patch.setattr(KafkaProducer, "__init__", initialise_and_record)
        yield


@pytest.fixture(autouse=True)
def kafka_python_producers() -> Iterator[None]:
    """Stop the test's producers, but not those of fixtures with a wider scope. Unsent records fail the test."""
    _producers.clear()
    yield
    left_open = [producer for producer in _producers if not producer._closed]
    with_unsent = [str(producer) for producer in left_open if producer._accumulator.has_incomplete]
    for producer in left_open:
        producer._sender.force_close()
        producer._sender.join()
        producer._closed = True
    assert not with_unsent, "the test left producers with unsent records"
