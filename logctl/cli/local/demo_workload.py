"""What goes on in the cluster of `logctl dash --demo`: producers, consumer groups, and now and then a reassignment.

orders     read by `shipping`, which keeps up, and by `reports`, which has stopped
payments   read by `billing`, which reads more slowly than is written
archive    one partition that moves from broker to broker, slowly enough to be seen
"""

from __future__ import annotations

import math
import random
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import Any, Final, NamedTuple

from logctl.admin.changes.executor import execute
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session, open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.groups.reader import GroupReader
from logctl.admin.moves.limits import GATES, MoveLimits
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.records.text import LineFormat
from logctl.admin.runner import Answer, Origin, plan_change, run_health_checks
from logctl.client.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.producer import ProduceOptions, Producer
from logctl.errors import LogctlError

_TIMEOUT_S: Final = 30.0
_TICK_S: Final = 1.0
_RETRY_S: Final = 5.0
_WAVE_S: Final = 90.0
"""Rates rise and fall in this time."""
_MOVE_EVERY_S: Final = 60.0
_MOVE_BYTES_PER_S: Final = 100_000
_ARCHIVE_RECORDS: Final = 1500
_ARCHIVE_RECORD_BYTES: Final = 1000
_VALUES: Final = LineFormat()


class DemoTopic(NamedTuple):
    """`rate`: records a second, about."""

    name: str
    partitions: int
    replicas: int
    rate: float


TOPICS: Final = (
    DemoTopic("orders", 3, 3, 20),
    DemoTopic("payments", 2, 3, 10),
    DemoTopic("clicks", 6, 3, 40),
    DemoTopic("archive", 1, 2, 0),
)


class DemoGroup(NamedTuple):
    """`rate`: records a second that it reads at most; `length_s`: how long it reads at all."""

    name: str
    topic: str
    rate: float = math.inf
    length_s: float = math.inf


GROUPS: Final = (
    DemoGroup("shipping", "orders"),
    DemoGroup("billing", "payments", rate=6),
    DemoGroup("reports", "orders", length_s=8),
)


class DemoWorkload:
    """Goes on until `stopped` is set."""

    def __init__(self, addresses: Sequence[str], stopped: threading.Event) -> None:
        self._target = ClusterTarget(",".join(addresses))
        self._stopped = stopped

    def prepare(self) -> None:
        """Create the topics. Raises LogctlError."""
        with self._connect() as session:
            for topic in TOPICS:
                settings = {"min.insync.replicas": str(max(1, topic.replicas - 1))}
                _change(session, "topic", "create", topics=[topic.name], partitions=topic.partitions,
                        replication_factor=topic.replicas, config=settings)  # fmt: skip
            _change(session, "config", "set", settings={"retention.ms": "1d"}, topic=["clicks"])

    def run(self) -> None:
        """Write, read and move until it is stopped."""
        works: list[Callable[[Session], None]] = [self._produce, self._move]
        works += [lambda session, group=group: self._consume(session, group) for group in GROUPS]
        for work in works:
            threading.Thread(target=self._repeat, args=(work,), daemon=True).start()
        self._stopped.wait()

    def _connect(self) -> AbstractContextManager[Session]:
        return open_session(self._target, _TIMEOUT_S)

    def _repeat(self, work: Callable[[Session], None]) -> None:
        """Begin anew after a failure: an operator may stop nodes and delete topics here."""
        while not self._stopped.is_set():
            try:
                with self._connect() as session:
                    work(session)
                return
            except LogctlError as error:
                print(error.message, file=sys.stderr)
                self._stopped.wait(_RETRY_S)

    # -- records -------------------------------------------------------------------------------------------------------

    def _produce(self, session: Session) -> None:
        producers = {topic: Producer(session.cluster, topic.name, ProduceOptions(), _now_ms) for topic in TOPICS}
        for producer in producers.values():
            producer.open(session.renewed().deadline)
        _fill(next(producer for topic, producer in producers.items() if not topic.rate))
        while not self._stopped.wait(_TICK_S):
            wave = 1 + 0.5 * math.sin(time.monotonic() * 2 * math.pi / _WAVE_S)
            for topic, producer in producers.items():
                for number in range(round(topic.rate * wave * random.uniform(0.8, 1.2))):
                    producer.add(_VALUES.whole(b'{"number": %d}' % number).record, number)
                producer.flush()

    def _consume(self, session: Session, group: DemoGroup) -> None:
        began_s = time.monotonic()
        consumer = Consumer(session.cluster, [group.topic], ConsumeOptions(stop=None))
        reader = GroupReader(session.cluster, group.name, consumer, _TIMEOUT_S)
        reader.open(session.renewed().deadline)
        for event in consumer.read():
            if self._stopped.is_set() or time.monotonic() - began_s > group.length_s:
                break
            if isinstance(event, Delivered) and group.rate < math.inf:
                self._stopped.wait(len(event.records) / group.rate)
                consumer.on_turn()  # a member that reads slowly still has to send heartbeats
        reader.close()

    # -- reassignments -------------------------------------------------------------------------------------------------

    def _move(self, session: Session) -> None:
        topic = next(topic for topic in TOPICS if not topic.rate)
        while not self._stopped.wait(_MOVE_EVERY_S / 3):
            session = session.renewed()
            found = session.cluster.refresh(session.deadline, [topic.name]).topics[0].partitions[0]
            before = tuple(found.replica_nodes)
            new = next(broker for broker in sorted(session.cluster.brokers) if broker not in before)
            pace = MoveLimits(_MOVE_BYTES_PER_S, allowed=GATES)
            plan = plan_change(session, MovePartitions({topic.name: (0,)}, (*before[1:], new), pace=pace)).plan
            for _ in execute(plan, session.cluster, session.deadline, run_health_checks):
                if self._stopped.is_set():
                    return
            self._stopped.wait(_MOVE_EVERY_S * 2 / 3)


def _change(session: Session, noun: str, verb: str, **arguments: Any) -> None:
    """Make a change as the shell would, with an entry in the journal."""
    change = find(noun, verb)
    run = plan_change(session.renewed(), change.operation(arguments), Origin(change.command_line(arguments)))
    for _ in run.events(Answer(yes=True)):
        pass


def _fill(producer: Producer) -> None:
    for number in range(_ARCHIVE_RECORDS):
        producer.add(_VALUES.whole(random.randbytes(_ARCHIVE_RECORD_BYTES)).record, number)
    producer.flush()


def _now_ms() -> int:
    return int(time.time() * 1000)
