"""Finds the highest rate of one-record batches that a broker acknowledges with a p99 below 100 ms (see ordinary.py).

The requests are built beforehand, and responses are only counted by their size and checked for an error code, so the
generator costs much less than a broker. Each request has one batch with one record of 600 bytes, with acks=all.
"""

from __future__ import annotations

import select
import socket
import time
from collections import deque
from contextlib import ExitStack, closing, suppress
from itertools import cycle, islice

from logctl.wire.frames import request_frame
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

VERSION = 9
CONNECTIONS = 16
LIMIT_S = 0.1
STEP_S = 0.001
TRIAL_S = 2.0
ERROR_FROM_END = 35
"""The position of the error code in a response, counted from its end."""


class Sender:
    """One connection. `due` has the time and the size of each burst that is not answered yet."""

    def __init__(self, address: str, frames: list[bytes]) -> None:
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host, int(port)))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        self.frames = cycle(frames)
        self.due: deque[tuple[float, int]] = deque()
        self.unsent, self.received = bytearray(), bytearray()

    def send(self, due_s: float, count: int) -> None:
        self.due.append((due_s, count))
        self.unsent += b"".join(islice(self.frames, count))
        self.push()

    def push(self) -> None:
        if self.unsent:
            with suppress(BlockingIOError):
                del self.unsent[: self.socket.send(self.unsent)]

    def receive(self) -> list[float]:
        """Return the delays of the bursts that are now answered in full."""
        data = self.socket.recv(1 << 16)
        assert data, "the broker has closed the connection"
        self.received += data
        size, delays_s = 4 + int.from_bytes(self.received[:4]), []
        while self.due and len(self.received) >= (end := size * self.due[0][1]):
            assert not any(self.received[size - ERROR_FROM_END + 1 : end : size]), "a batch was refused"
            del self.received[:end]
            delays_s.append(time.monotonic() - self.due.popleft()[0])
        self.push()
        return delays_s

    def close(self) -> None:
        self.socket.close()


def frames_for(topic: str, partitions: int) -> list[bytes]:
    batch = bytes(build_batch([NewRecord(b"key", bytes(600), timestamp=int(time.time() * 1000))]))
    topics = (TopicProduceData(topic, partition_data=[PartitionProduceData(at, batch)]) for at in range(partitions))
    requests = (ProduceRequest(acks=-1, timeout_ms=30_000, topic_data=[data]) for data in topics)
    return [request_frame(0, VERSION, 1, "peak", request) for request in requests]


def p99_s(address: str, frames: list[bytes], rate: float, seconds: float = TRIAL_S, *, is_new: bool) -> float:
    """Send a burst each millisecond, on the connections in turn, and return the p99 of the bursts' delays.
    `is_new`: a connection's first request to each partition counts too."""
    with ExitStack() as stack:
        starts = (number * len(frames) // CONNECTIONS for number in range(CONNECTIONS))
        senders = [stack.enter_context(closing(Sender(address, frames[at:] + frames[:at]))) for at in starts]
        for sender in () if is_new else senders:
            sender.send(0, len(frames))
            while sender.due and select.select([sender.socket], (), ()):
                sender.receive()
        by_socket = {sender.socket: sender for sender in senders}
        began_s, step, steps, delays_s = time.monotonic(), 0, int(seconds / STEP_S), []
        while step < steps or any(sender.due for sender in senders):
            while step < steps and (due_s := began_s + step * STEP_S) <= time.monotonic():
                if count := int(rate * (step + 1) * STEP_S) - int(rate * step * STEP_S):
                    senders[step % CONNECTIONS].send(due_s, count)
                step += 1
            for ready in select.select(by_socket, (), (), 0)[0]:
                delays_s += by_socket[ready].receive()
            time.sleep(STEP_S)
    return sorted(delays_s)[len(delays_s) * 99 // 100]


def highest_rate(address: str, frames: list[bytes], guess: float, *, is_new: bool) -> float:
    """Return the highest rate that keeps the limit, to within a tenth."""
    passed, failed, rate = 0.0, 0.0, guess
    while not (passed and failed and failed <= 1.1 * passed):
        assert rate > 10, "the broker misses the limit at any rate"
        passed, failed = (rate, failed) if p99_s(address, frames, rate, is_new=is_new) < LIMIT_S else (passed, rate)
        rate = (passed * failed) ** 0.5 or passed * 1.4 or failed / 1.4
    return passed
