"""Dumps what a cluster shows of some groups and topics, as one JSON object a line. librdkafka is the observer."""

from __future__ import annotations

import json
import threading
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from typing import Any, Final, TextIO

from confluent_kafka import OFFSET_BEGINNING, Consumer, IsolationLevel, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec

OFFSETS_TOPIC: Final = "__consumer_offsets"
TIMEOUT_S: Final = 120


class Run:
    """The clock, the connection settings and the dump of one recording."""

    def __init__(self, bootstrap: str, dump: TextIO) -> None:
        self.settings = {"bootstrap.servers": bootstrap, "log_level": 0}
        self.admin = AdminClient(self.settings)
        self.start_s, self.ended = time.time(), threading.Event()
        self._dump, self._lock = dump, threading.Lock()

    @property
    def now_s(self) -> float:
        return time.time() - self.start_s

    def sleep(self, span_s: float) -> bool:
        """Sleep, and return whether the run continues."""
        return not self.ended.wait(max(0, span_s))

    def every(self, span_s: float) -> Iterator[float]:
        """Yield the time at even intervals, until the run ends."""
        due_s = self.now_s
        while self.sleep(due_s - self.now_s):
            yield self.now_s
            due_s += span_s

    def note(self, kind: str, **fields: object) -> None:
        with self._lock:
            print(json.dumps({"kind": kind, "t": round(self.now_s, 3), **fields}), file=self._dump, flush=True)

    def consumer(self, group: str, settings: Mapping[str, object] | None = None) -> Consumer:
        usual = {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        return Consumer({**self.settings, **usual, **(settings or {})})

    def partitions(self, topics: Sequence[str]) -> list[TopicPartition]:
        found = self.admin.list_topics(timeout=TIMEOUT_S).topics
        return [TopicPartition(name, number, OFFSET_BEGINNING) for name in topics for number in found[name].partitions]


def note_samples(run: Run, topics: Sequence[str], groups: Sequence[str]) -> None:
    """Note the ends, last stable offsets, states and assignments once a second."""
    for _ in run.every(1):
        request = dict.fromkeys(run.partitions(topics), OffsetSpec.latest())
        fields: dict[str, dict[str, Any]] = defaultdict(lambda: defaultdict(dict))
        for field, level in ("stable", IsolationLevel.READ_COMMITTED), ("end", IsolationLevel.READ_UNCOMMITTED):
            for place, answer in run.admin.list_offsets(request, isolation_level=level).items():
                if not answer.exception():  # a new partition has no leader at first
                    fields[field][place.topic][place.partition] = answer.result().offset
        for name, answer in run.admin.describe_consumer_groups(list(groups)).items():
            group = None if answer.exception() else answer.result()
            fields["state"][name] = group.state.name if group else "UNKNOWN"
            fields["members"][name] = {
                member.member_id: sorted(place.partition for place in member.assignment.topic_partitions)
                for member in (group.members if group else ())
            }
        run.note("sample", **fields)


def note_records(run: Run, topics: Sequence[str], ignored_group: str) -> None:
    """Note each record before compaction can remove the record. Only the offsets topic's keys and values are kept."""
    assigned: set[TopicPartition] = set()
    with closing(run.consumer("observer", {"isolation.level": "read_uncommitted"})) as consumer:
        for _ in run.every(1):
            if added := set(run.partitions(topics)) - assigned:
                consumer.incremental_assign(list(added))
                assigned |= added
            for record in consumer.consume(100_000, 0):
                if record.error() or ignored_group.encode() in (record.key() or b""):
                    continue
                fields = {"topic": record.topic(), "partition": record.partition(), "offset": record.offset()}
                if record.topic() == OFFSETS_TOPIC:
                    fields |= {"key": record.key().hex(), "value": (record.value() or b"").hex()}
                run.note("record", stamp_t=round(record.timestamp()[1] / 1000 - run.start_s, 3), **fields)


def note_remains(run: Run, topics: Sequence[str], every_s: float) -> None:
    """Note repeatedly the ranges of offsets that a reader of committed records gets."""
    for began_s in run.every(every_s):
        ranges: dict[str, dict[int, list[list[int]]]] = defaultdict(lambda: defaultdict(list))
        with closing(
            run.consumer("observer", {"enable.partition.eof": True, "fetch.queue.backoff.ms": 20})
        ) as consumer:
            consumer.assign(partitions := run.partitions(topics))
            unfinished = {(place.topic, place.partition) for place in partitions}
            while unfinished and not run.ended.is_set():
                for record in consumer.consume(5000, 0.1):
                    if error := record.error():
                        assert error.code() == KafkaError._PARTITION_EOF, error
                        unfinished.discard((record.topic(), record.partition()))
                    elif (found := ranges[record.topic()][record.partition()]) and found[-1][1] == record.offset():
                        found[-1][1] += 1
                    else:
                        found.append([record.offset(), record.offset() + 1])
        if not unfinished:
            run.note("remains", began_t=began_s, ranges=ranges)
