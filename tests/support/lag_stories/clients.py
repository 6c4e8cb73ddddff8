"""Runs the applications with librdkafka, each client in a thread, and notes what they really do."""

from __future__ import annotations

import itertools
import math
import random
import time
from collections import deque
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Final

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.admin import NewPartitions, NewTopic
from support.lag_stories.applications import APPLICATIONS, NEIGHBOUR, TOPIC_OF, Fault, Site
from support.lag_stories.observer import TIMEOUT_S, Run

_COMPACTED: Final = {"cleanup.policy": "compact", "segment.ms": "60000", "min.cleanable.dirty.ratio": "0.01"}
_COMPACTED_KEYS: Final = 20
_NEIGHBOUR_PARTITIONS: Final = 32
_POISONED_PARTITION: Final = 2
_CRASH_AFTER_S: Final = 12
_CRON_RUN_S: Final = 15


def create_topics(run: Run, site: Site) -> None:
    """Create the topics of the applications, and make the broker create the offsets topic."""
    topics = [NewTopic("ledger-out", 1, 1), NewTopic("wide", _NEIGHBOUR_PARTITIONS, 1)]
    for name, app in site.applications.items():
        topics.append(NewTopic(name, app.partitions, 1, config=_COMPACTED if app.is_compacted else {}))
    for creation in run.admin.create_topics(topics, request_timeout=TIMEOUT_S).values():
        creation.result()
    with closing(run.consumer(NEIGHBOUR)) as consumer:
        for _ in run.every(1):
            with suppress(KafkaException):  # the coordinator is still loading
                consumer.committed([TopicPartition("wide", 0)], TIMEOUT_S)
                return


def clients(run: Run, site: Site) -> list[Callable[[], None]]:
    """Return a function for each client, which returns at the end of the run."""
    shared = Producer({**run.settings, "linger.ms": 100})
    writers = [_Writer(run, name, shared).write for name in site.applications]
    members = (
        (group, number) for group, name in site.topic_of.items() for number in range(len(APPLICATIONS[name].joins_s))
    )
    readers = [_Reader(run, group, number).read for group, number in members]
    return [*writers, *readers, *[lambda: _commit_busily(run)] * site.has_twins]


def _commit_busily(run: Run) -> None:
    with closing(run.consumer(NEIGHBOUR)) as consumer:
        for _ in run.every(0.1):
            consumer.commit(offsets=[TopicPartition("wide", number, 0) for number in range(_NEIGHBOUR_PARTITIONS)])
            consumer.poll(0)


def _transactional(run: Run, transactional_id: str) -> Producer:
    producer = Producer({**run.settings, "transactional.id": transactional_id, "transaction.timeout.ms": 900_000})
    producer.init_transactions(TIMEOUT_S)
    return producer


class _Writer:
    def __init__(self, run: Run, topic: str, shared: Producer) -> None:
        self._run, self._topic, self._app = run, topic, APPLICATIONS[topic]
        self._producer = _transactional(run, f"{topic}-writer") if self._app.is_transactional else shared
        self._partitions, self._numbers = self._app.partitions, itertools.count(1)

    def write(self) -> None:
        app = self._app
        faults = {"added-partitions": self._add_partitions, "open-transaction": self._leave_transaction_open}
        for round_number, at_s in enumerate(self._run.every(app.write_s), 1):
            if at_s >= app.fault_s and app.fault in faults:
                faults.pop(app.fault)()
                self._run.note("fault", topic=self._topic)
            elif at_s >= app.fault_s and app.fault == "silence":
                continue
            elif app.open_s:
                self._transact(
                    app.records,
                    self._producer.commit_transaction if round_number % 3 else self._producer.abort_transaction,
                )
            elif app.is_transactional:
                self._transact(app.records, self._producer.commit_transaction)
                if round_number * app.write_s % 40 == 0:
                    self._transact(3, self._producer.abort_transaction)
            else:
                self._send(app.records)

    def _transact(self, count: int, end: Callable[[float], None]) -> None:
        self._producer.begin_transaction()
        self._send(count)
        self._producer.flush(TIMEOUT_S)
        self._run.sleep(self._app.open_s)
        end(TIMEOUT_S)

    def _send(self, count: int) -> None:
        is_hot = self._app.fault == "hot-key" and self._run.now_s >= self._app.fault_s
        hot_share = 0.85 if is_hot else self._app.hot_share
        for number in itertools.islice(self._numbers, count):
            partition = self._partitions - 1 if random.random() < hot_share else number % self._partitions
            key = str(number % _COMPACTED_KEYS if self._app.is_compacted else number)
            at_ms = int((time.time() - self._app.event_age_s(self._run.now_s)) * 1000)
            self._producer.produce(self._topic, b"x" * 100, key, partition, timestamp=at_ms)
        self._producer.poll(0)

    def _add_partitions(self) -> None:
        self._partitions *= 2
        self._run.admin.create_partitions([NewPartitions(self._topic, self._partitions)])[self._topic].result()
        self._run.sleep(3)
        self._producer = Producer(self._run.settings)

    def _leave_transaction_open(self) -> None:
        self._frozen = _transactional(self._run, "frozen")
        self._frozen.begin_transaction()
        self._frozen.produce(self._topic, b"x", partition=0)
        self._frozen.flush(TIMEOUT_S)


class _Reader:
    def __init__(self, run: Run, group: str, member: int) -> None:
        self._run, self._group, self._topic = run, group, TOPIC_OF[group]
        app = self._app = APPLICATIONS[self._topic]
        self._join_s, self._run_s = app.joins_s[member], app.redeploy_s if member + 1 == len(app.joins_s) else math.inf
        self._fetched, self._credit = deque[Message](), 0.0
        self._output = _transactional(run, f"{group}-0") if self._app.is_exactly_once else None
        self._positions: dict[int, int] = {}
        self._committed: dict[int, int] = {}

    @property
    def _fault(self) -> Fault | None:
        return self._app.fault if self._run.now_s >= self._app.fault_s else None

    def read(self) -> None:
        run, app, pause_s = self._run, self._app, self._join_s
        settings = {"client.id": self._topic, "fetch.wait.max.ms": 2000, "group.protocol": app.protocol}
        while run.sleep(pause_s) and self._fault != "exit":
            with closing(run.consumer(self._group, settings)) as consumer:
                if app.assigns:
                    consumer.list_topics(self._topic, TIMEOUT_S)
                    consumer.assign([TopicPartition(self._topic, number) for number in range(app.partitions)])
                else:
                    consumer.subscribe([self._topic], on_revoke=self._forget)
                self._consume(consumer)
            run.note("closed", group=self._group)
            pause_s = app.cron_s - run.now_s % app.cron_s if app.cron_s else app.restart_s

    def _forget(self, *_: object) -> None:
        self._fetched.clear()
        self._positions = {}

    def _consume(self, consumer: Consumer) -> None:
        app, fetched = self._app, self._fetched
        self._forget()
        began_s = committed_s = self._run.now_s
        for at_s in self._run.every(1):
            if self._fault == "hang":
                continue
            fetched.extend(record for record in consumer.consume(1000, 0) if not record.error())
            self._process(fetched)
            if self._fault == "exit" or (self._fault == "crash" and at_s - began_s > _CRASH_AFTER_S):
                return
            is_done = self._positions and at_s - began_s > (_CRON_RUN_S if app.cron_s else self._run_s)
            if is_done or round(at_s - committed_s) >= app.commit_s:
                self._commit(consumer)
                committed_s = at_s
            if is_done:
                return

    def _process(self, fetched: deque[Message]) -> None:
        """Process the records of one second."""
        pace = {"slow": self._app.slow_pace, "deadlock": 0, "crash": 0}.get(self._fault, self._app.pace)
        count, self._credit = divmod(self._credit + pace, 1)
        for _ in range(min(int(count), len(fetched))):
            if fetched[0].timestamp()[1] / 1000 + self._app.delay_s > time.time():
                return
            record = fetched.popleft()
            if (self._fault, record.partition()) != ("poison", _POISONED_PARTITION):
                self._positions[record.partition()] = record.offset() + 1

    def _commit(self, consumer: Consumer) -> None:
        """Commit the positions if any has moved. An application that will deadlock also repeats its commits."""
        has_moved = not self._positions.items() <= self._committed.items()
        if not (has_moved or (self._positions and self._app.fault == "deadlock")):
            return
        offsets = [TopicPartition(self._topic, number, offset) for number, offset in self._positions.items()]
        if output := self._output:
            output.begin_transaction()
            output.produce("ledger-out", b"x")
            output.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
            output.commit_transaction(TIMEOUT_S)
        else:
            try:
                consumer.commit(offsets=offsets, asynchronous=False)
            except KafkaException:  # another member is joining or leaving
                return
        self._committed |= self._positions
        self._run.note("committed", group=self._group, positions=self._positions)
