"""The producers of `logctl dash --demo`. Their rates depend only on the time, so the present continues the past."""

from __future__ import annotations

import math
import random
from itertools import count
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.client.deadline import now_ms
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.common.errors import OperationFailed
from logctl.sandbox.demo.records import DemoTopic

PRODUCE_OPTIONS: Final = ProduceOptions(timeout_s=10.0)
_WAVES: Final = ((610_000, 0.14), (170_000, 0.09), (53_000, 0.05))
"""The period in milliseconds, and the share by which the rate rises and falls."""
_BURST_FACTOR: Final = 8


class TopicTraffic:
    """`due_ms`: the time of the next record. `burst_ms`: the times at which the rate is several times as high."""

    def __init__(self, topic: DemoTopic, from_ms: int) -> None:
        self.topic = topic
        self.client_id = f"{topic.name}-service"
        self.due_ms: float = from_ms
        self.burst_ms = range(0)
        self._numbers = count(topic.history)
        self._phase = random.uniform(0, math.pi / 2)

    def write_until(self, producer: Producer, until_ms: int) -> None:
        """Write the records that are due, each with the time at which it was due. Raises LogctlError."""
        while self.due_ms <= until_ms:
            mean_gap_ms, second_end_ms = 1000 / self._rate(int(self.due_ms)), min(until_ms, self.due_ms + 1000)
            while self.due_ms <= second_end_ms:
                number = next(self._numbers)
                producer.add(self.topic.record(number, int(self.due_ms)), number)
                self.due_ms += mean_gap_ms * (0.5 + random.random())
        flush(producer)

    def _rate(self, at_ms: int) -> float:
        wave = sum(share * math.sin(math.tau * at_ms / period_ms + self._phase) for period_ms, share in _WAVES)
        burst = _BURST_FACTOR if at_ms in self.burst_ms else 1
        return self.topic.rate * (1 + wave) * burst * random.uniform(0.9, 1.1)


def open_producer(session: Session, topic: DemoTopic) -> Producer:
    producer = Producer(session.cluster, topic.name, PRODUCE_OPTIONS, now_ms)
    producer.open(session.renewed().deadline)
    return producer


def flush(producer: Producer) -> None:
    """Send all records. Raises OperationFailed when records failed, so that a new producer takes over."""
    producer.flush()
    if producer.tally.failed or producer.tally.unknown:
        raise OperationFailed(f"the demo's sample records for topic {producer.topic} were not acknowledged")
