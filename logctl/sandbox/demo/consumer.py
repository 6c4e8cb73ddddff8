"""The consumers of `logctl dash --demo`: real group members that process records at a given rate."""

from __future__ import annotations

import math
import random
import threading
import time
from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Final, NamedTuple

from logctl.admin.groups.changes import group_states
from logctl.admin.groups.operations import positions
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.group_member import ConsumerMembership, GroupMember
from logctl.client.consuming.share_consumer import ShareConsumer
from logctl.client.consuming.share_session import ShareOutcome
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.sandbox.demo.records import POISON_HEADER

_TIMEOUT_S: Final = 10.0
_COMMIT_EVERY_S: Final = 2.0
_JOBS_AT_ONCE: Final = 8
_JOB_S: Final = 0.08
_FAILING_JOBS: Final = 0.05


class DemoGroup(NamedTuple):
    """`rate`: records a second that a member processes at most. `is_strict`: the member cannot process a poison
    record, and stays at that offset."""

    name: str
    topics: tuple[str, ...]
    members: int = 1
    rate: float = math.inf
    is_strict: bool = False

    @property
    def client_ids(self) -> list[str]:
        return [f"{self.name}-{number}" for number in range(1, self.members + 1)]


class DemoConsumer:
    """Fetches ahead, and advances the committed offsets of all its partitions evenly."""

    def __init__(self, cluster: Cluster, group: DemoGroup) -> None:
        self._cluster, self._group = cluster, group
        self._consumer = Consumer(cluster, group.topics, ConsumeOptions(stop=None, timeout_s=_TIMEOUT_S))
        self._consumer.waits_for_partitions = True
        membership = ConsumerMembership(lambda: group.topics, self._take, self._drop, self._drop)
        self._member = GroupMember(Coordinators(cluster), group.name, membership)
        self._processed: dict[TopicPartition, float] = {}
        self._poison: dict[TopicPartition, int] = {}
        self._processed_s = time.monotonic()
        self._stopped = threading.Event()

    def join(self) -> None:
        self._consumer.partitions(Deadline(_TIMEOUT_S))
        self._consumer.assign([], {}, Deadline(_TIMEOUT_S))
        self._member.join(Deadline(_TIMEOUT_S))

    def heartbeat(self) -> None:
        self._member.heartbeat(Deadline(_TIMEOUT_S))

    def leave(self) -> None:
        self._drop(set(self._processed))
        self._member.leave(Deadline(_TIMEOUT_S))

    def process(self, records: float, ends: Mapping[TopicPartition, int]) -> None:
        """Process and commit at most so many records before `ends`."""
        self._member.poll(_TIMEOUT_S)
        self._processed_s = time.monotonic()
        before = dict(self._processed)
        for partition, offset in before.items():
            limit = self._poison.get(partition, ends.get(partition, offset))
            self._processed[partition] = min(limit, offset + records / len(before))
        if self._processed != before:
            offsets = {partition: int(offset) for partition, offset in self._processed.items()}
            self._member.commit(offsets, Deadline(_TIMEOUT_S))

    def run(self, stopped: threading.Event) -> None:
        """Consume from the committed offsets until `stopped` is set. A member that has joined already keeps its
        partitions. Raises LogctlError."""
        self._stopped = stopped
        self._consumer.on_turn = self._turn
        try:
            if self._member.metadata.member_id:
                self._drop(self._member.assignment)
                self._take(self._member.assignment, Deadline(_TIMEOUT_S))
            else:
                self.join()
            for event in self._consumer.read():
                if isinstance(event, Delivered) and self._group.is_strict:
                    for offset in (record.offset for record in event.records if POISON_HEADER in record.headers):
                        self._poison.setdefault((event.topic, event.partition), offset)
        finally:
            with suppress(LogctlError):
                self.leave()

    def _take(self, partitions: set[TopicPartition], deadline: Deadline) -> None:
        seen = group_states(self._cluster, (self._group.name,), deadline)
        for failure in seen.failures.values():
            raise failure
        committed = positions(seen.states.get(self._group.name))
        self._consumer.assign(sorted(partitions), committed, deadline)
        self._processed |= {partition: committed.get(partition, 0) for partition in partitions}

    def _drop(self, partitions: set[TopicPartition]) -> None:
        self._consumer.drop(partitions)
        for partition in partitions:
            self._processed.pop(partition, None)
            self._poison.pop(partition, None)

    def _turn(self) -> None:
        self._member.poll(_TIMEOUT_S)
        elapsed_s = time.monotonic() - self._processed_s
        if elapsed_s < _COMMIT_EVERY_S or not self._processed:
            return
        self.process(self._group.rate * elapsed_s, self._consumer.done)
        if self._stopped.is_set():
            self._consumer.waits_for_partitions = False
            self._drop(set(self._processed))


def work_off(cluster: Cluster, group: str, topic: str, stopped: threading.Event) -> None:
    """Process records as a member of a share group until `stopped` is set. A few jobs fail, and are released. Raises
    LogctlError."""
    with closing(ShareConsumer(cluster, group, [topic], _TIMEOUT_S, is_endless=True)) as consumer:
        consumer.check(Deadline(_TIMEOUT_S))
        while not stopped.is_set():
            jobs = consumer.poll(_JOBS_AT_ONCE)
            stopped.wait(len(jobs) * _JOB_S)
            consumer.acknowledge(
                (job, ShareOutcome.RELEASE if random.random() < _FAILING_JOBS else ShareOutcome.ACCEPT) for job in jobs
            )
