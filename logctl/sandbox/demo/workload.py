"""What goes on in the cluster of `logctl dash --demo`: producers, consumer groups, and now and then a reassignment.

shipping    reads orders and inventory with two members, and keeps up
analytics   reads clicks with two members, and keeps up
billing     reads payments, and works off the backlog that a quota has left (`past.py`)
fraud       reads payments, and stalls at a poison record
reports     has read the archive, and left
archive     one partition that moves from broker to broker, slowly enough to be seen
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import partial
from itertools import count
from typing import Any, Final

from logctl.admin.changes.executor import execute
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session, open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.nodes.cluster_view import look, partition_counts
from logctl.admin.runner import ChangeRun, Confirmation, Origin, plan_change, run_health_checks
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import Producer
from logctl.client.producing.transactions import TransactionalProducer
from logctl.common.errors import LogctlError
from logctl.sandbox.demo.consumer import DemoConsumer, DemoGroup, work_off
from logctl.sandbox.demo.records import ARCHIVE, CLICKS, PAYMENTS, TOPICS, DemoTopic, poison_payment
from logctl.sandbox.demo.traffic import PRODUCE_OPTIONS, TopicTraffic, flush, open_producer

_TIMEOUT_S: Final = 30.0
_TICK_S: Final = 1.0
_RETRY_S: Final = 2.0
_TRANSACTION_S: Final = 5.0
"""A transaction stays open long enough to be seen."""
_OVERDUE_MS: Final = 5000
"""Older records are not written after an outage, or after the machine was suspended."""
_FIRST_MOVE_S: Final = 45.0
_MOVE_EVERY_S: Final = 180.0
_MOVE_TIMEOUT_S: Final = 86_400.0
"""A move outlasts a stopped broker, so that it removes its throttle."""
_MOVE_BYTES_PER_S: Final = 100_000
_POISON_DELAY_MS: Final = 45_000
_PACKERS: Final = 3

SHIPPING: Final = DemoGroup("shipping", ("orders", "inventory"), members=2, rate=11)
BILLING: Final = DemoGroup("billing", (PAYMENTS.name,), rate=PAYMENTS.rate * 1.45)
GROUPS: Final = (
    SHIPPING,
    DemoGroup("analytics", (CLICKS.name,), members=2, rate=CLICKS.rate),
    BILLING,
    DemoGroup("fraud", (PAYMENTS.name,), is_strict=True),
)
REPORTS: Final = DemoGroup("reports", (ARCHIVE.name,))
"""Runs only in the past."""


class DemoWorkload:
    """Goes on until `stopped` is set. Each producer and consumer has its own thread and connections."""

    def __init__(self, addresses: Sequence[str], stopped: threading.Event) -> None:
        self.bootstrap = ",".join(addresses)
        self._stopped = stopped
        self._joined: dict[str, DemoConsumer] = {}

    def prepare(self) -> None:
        """Create the topics with some records, and a quota. Raises LogctlError."""
        self.create(TOPICS)
        with self.connect("logctl") as session:
            make_change(session, "quota", "set", limits={"producer_byte_rate": "1MiB"}, client="clicks-service")

    def create(self, topics: Sequence[DemoTopic]) -> None:
        """Create topics with their first records, and without entries in the journal. Raises LogctlError."""
        with self.connect("logctl") as session:
            for topic in topics:
                settings = {"min.insync.replicas": str(max(1, topic.replicas - 1)), **topic.settings}
                shape = {"partitions": topic.partitions, "replication_factor": topic.replicas}
                create = find("topic", "create").operation({"topics": [topic.name], "config": settings, **shape})
                for _ in execute(plan_change(session.renewed(), create).plan, session.renewed(), run_health_checks):
                    pass
            for topic in topics:
                _write_history(open_producer(session, topic), topic)

    def start(self, traffic: Iterable[TopicTraffic], members: Mapping[str, DemoConsumer]) -> None:
        """Continue the traffic and the members of the past. `members`: by client id."""
        for of_topic in traffic:
            self._spawn(of_topic.client_id, partial(self._produce, of_topic))
        self._joined |= members
        self.consume(GROUPS)
        self._spawn("logctl", self._move)

    def produce(self, topics: Sequence[DemoTopic]) -> None:
        for topic in topics:
            traffic = TopicTraffic(topic, now_ms())
            self._spawn(traffic.client_id, partial(self._produce, traffic))

    def produce_in_transactions(self, topic: DemoTopic) -> None:
        self._spawn(f"{topic.name}-service", partial(self._transact, topic, count(topic.history).__next__))

    def consume(self, groups: Sequence[DemoGroup]) -> None:
        for group in groups:
            for client_id in group.client_ids:
                self._spawn(client_id, partial(self._consume, group, client_id))

    def start_packing(self) -> None:
        """Start the members of the share group `packing`."""

        def pack(session: Session) -> None:
            work_off(session.cluster, "packing", "orders", self._stopped)

        for number in range(1, _PACKERS + 1):
            self._spawn(f"packing-{number}", pack)

    def poison(self) -> None:
        """Write the record at which the group `fraud` stalls."""
        self._spawn("legacy-checkout", _write_poison)

    def connect(self, client_id: str) -> AbstractContextManager[Session]:
        return open_session(ClusterTarget(self.bootstrap, properties=[f"client.id={client_id}"]), _TIMEOUT_S)

    def _spawn(self, client_id: str, work: Callable[[Session], None]) -> None:
        threading.Thread(target=self._repeat, args=(client_id, work), name=client_id, daemon=True).start()

    def _repeat(self, client_id: str, work: Callable[[Session], None]) -> None:
        """Begin anew after a failure: an operator may stop nodes and delete topics here."""
        while not self._stopped.is_set():
            try:
                with self.connect(client_id) as session:
                    work(session)
                return
            except LogctlError as error:
                print(f"{client_id}: {error.message}", file=sys.stderr)
                self._stopped.wait(_RETRY_S)

    def _produce(self, traffic: TopicTraffic, session: Session) -> None:
        producer = open_producer(session, traffic.topic)
        while not self._stopped.is_set():
            if abs(now_ms() - traffic.due_ms) > _OVERDUE_MS:
                traffic.due_ms = now_ms()
            traffic.write_until(producer, now_ms())
            self._stopped.wait(_TICK_S)

    def _transact(self, topic: DemoTopic, next_number: Callable[[], int], session: Session) -> None:
        transactions = TransactionalProducer(session.cluster, f"{topic.name}-writer", PRODUCE_OPTIONS, now_ms)
        transactions.init(session.renewed().deadline)
        producer = transactions.topic(topic.name, session.renewed().deadline)
        while not self._stopped.is_set():
            transactions.begin()
            for line in range(round(topic.rate * _TRANSACTION_S)):
                producer.add(topic.record(next_number(), now_ms()), line)
            transactions.flush()
            self._stopped.wait(_TRANSACTION_S)
            transactions.commit()

    def _consume(self, group: DemoGroup, client_id: str, session: Session) -> None:
        consumer = self._joined.pop(client_id, None) or DemoConsumer(session.cluster, group)
        consumer.run(self._stopped)

    def _move(self, session: Session) -> None:
        """Only while the cluster is sound and the operator moves nothing."""
        wait_s = _FIRST_MOVE_S
        while not self._stopped.wait(wait_s):
            wait_s, session = _MOVE_EVERY_S, session.renewed()
            view = look(session.cluster, session.deadline, ("topics", "moves"))
            before = view.topics[ARCHIVE.name].partitions[0].replicas if ARCHIVE.name in view.topics else ()
            spare = sorted(view.brokers.keys() - set(before))
            if before and spare and not view.moves and not any(partition_counts(view)):
                move = MovePartitions({ARCHIVE.name: (0,)}, (*before[1:], spare[0]), pace=MoveLimits(_MOVE_BYTES_PER_S))
                plan = plan_change(session, move).plan
                for _ in execute(plan, session.until(Deadline(_MOVE_TIMEOUT_S)), run_health_checks):
                    if self._stopped.is_set():
                        return


def make_change(session: Session, noun: str, verb: str, **arguments: Any) -> None:
    """Make a change as the shell would, with an entry in the journal."""
    change = find(noun, verb)
    run_confirmed(plan_change(session.renewed(), change.operation(arguments), Origin(change.command_line(arguments))))


def run_confirmed(run: ChangeRun) -> None:
    run.allow_all()
    for _ in run.events(Confirmation(yes=True)):
        pass


def _write_history(producer: Producer, topic: DemoTopic) -> None:
    """As if the topic had been written at its rate until now; the archive got a record an hour."""
    interval_ms, end_ms = 1000 / topic.rate if topic.rate else 3_600_000, now_ms()
    for number in range(topic.history):
        producer.add(topic.record(number, end_ms - int((topic.history - number) * interval_ms)), number)
    flush(producer)


def _write_poison(session: Session) -> None:
    producer = open_producer(session, PAYMENTS)
    producer.add(poison_payment(now_ms() - _POISON_DELAY_MS), 0)
    flush(producer)
