"""Plays the past of `logctl dash --demo` in a few seconds, with the clients that then go on in the present.

Theory of operation
-------------------
Producers choose their timestamps, so the records of the whole past are written first, and each group fetches them
ahead. Commits and rebalances get their times from the broker. So the demo's clock then advances in steps, and at each
step the members commit what they could have processed by that time. Further rounds cover the time that the play took.

Brokers measure quotas on the monotonic clock, which is not advanced. So while the quota is set, `billing` limits
itself to the rate that the quota allows.
"""

from __future__ import annotations

import threading
from bisect import bisect_right
from collections import defaultdict, deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Final

from logctl.admin.journal.history import read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.runner import Origin, plan_undo
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.sandbox.demo.clock import PRESENT, DemoClock
from logctl.sandbox.demo.consumer import DemoConsumer, DemoGroup
from logctl.sandbox.demo.records import CLICKS, PAYMENTS, TOPICS
from logctl.sandbox.demo.traffic import TopicTraffic, open_producer
from logctl.sandbox.demo.workload import BILLING, GROUPS, REPORTS, SHIPPING, DemoWorkload, make_change, run_confirmed

_TIMEOUT_S: Final = 30.0
_MINUTE_MS: Final = 60_000
_STEP_MS: Final = 5000
"""The usual commit interval. A longer interval would become a habit, and delay the verdict on a stall."""
_ROUNDS: Final = 3
_REBALANCE_HEARTBEATS: Final = 3
"""A member learns of a revocation and confirms it; then the next owner gets the partition."""
_QUOTA_BYTES_PER_S: Final = 256
_PAYMENT_BYTES: Final = 190


class _PlayedGroup:
    """The members of a group, and the timestamps of the records that the group has fetched, by offset."""

    def __init__(self, group: DemoGroup, clusters: dict[str, Cluster]) -> None:
        self.members = {client_id: DemoConsumer(cluster, group) for client_id, cluster in clusters.items()}
        self.rate = group.rate
        self._topics, self._cluster = group.topics, clusters[group.client_ids[0]]
        self._timestamps: dict[TopicPartition, list[int]] = defaultdict(list)

    def join(self) -> None:
        for member in self.members.values():
            member.join()
        for member in [*self.members.values()] * _REBALANCE_HEARTBEATS:
            member.heartbeat()

    def leave(self) -> None:
        for member in self.members.values():
            member.leave()

    def fetch(self) -> None:
        consumer, deadline = Consumer(self._cluster, self._topics, ConsumeOptions()), Deadline(_TIMEOUT_S)
        offsets = {partition: len(timestamps) for partition, timestamps in self._timestamps.items()}
        consumer.take(consumer.partitions(deadline), offsets, deadline)
        for event in consumer.read():
            if isinstance(event, Delivered):
                self._timestamps[event.topic, event.partition] += (record.timestamp for record in event.records)

    def process(self, from_ms: int, until_ms: int) -> None:
        ends = {partition: bisect_right(timestamps, until_ms) for partition, timestamps in self._timestamps.items()}
        for member in self.members.values():
            member.process(self.rate * (until_ms - from_ms) / 1000, ends)


class DemoPast:
    """Begins at the time of `clock`. `connections` must stay open while the workload runs."""

    def __init__(self, workload: DemoWorkload, clock: DemoClock, connections: ExitStack) -> None:
        self._workload, self._clock = workload, clock
        self._traffic = {topic.name: TopicTraffic(topic, clock.at_ms) for topic in TOPICS if topic.rate}
        self._groups: dict[DemoGroup, _PlayedGroup] = {}
        for group in (*GROUPS, REPORTS):
            clusters = {name: connections.enter_context(workload.connect(name)).cluster for name in group.client_ids}
            self._groups[group] = _PlayedGroup(group, clusters)

    def play(self, report: Callable[[str], None], stopped: threading.Event) -> None:
        """Play up to the present and start the workload, unless `stopped` is set. Raises LogctlError."""
        events, groups = self._schedule(now_ms()), self._groups.values()
        reported_minutes = 0
        with ThreadPoolExecutor(len(groups)) as pool:
            for _ in range(_ROUNDS):
                until_ms = now_ms()
                for written in [pool.submit(self._write, traffic, until_ms) for traffic in self._traffic.values()]:
                    written.result()
                for group in groups:
                    group.fetch()
                while (from_ms := self._clock.at_ms) < until_ms:
                    if stopped.is_set():
                        return
                    while events and events[0][0] <= from_ms:
                        events.popleft()[1]()
                    if (minutes := (until_ms - from_ms) // _MINUTE_MS + 1) != reported_minutes:
                        report(f"running the consumers of {minutes} min ago")  # each report repaints the dashboard
                        reported_minutes = minutes
                    self._clock.set(min(until_ms, from_ms + _STEP_MS))
                    for processed in [pool.submit(group.process, from_ms, self._clock.at_ms) for group in groups]:
                        processed.result()
        self._clock.set(PRESENT)
        members = {client_id: member for group in groups for client_id, member in group.members.items()}
        self._workload.start(self._traffic.values(), members)

    def _schedule(self, present_ms: int) -> deque[tuple[int, Callable[[], None]]]:
        """Plan the burst, and return the other events with their times. A short past has no incidents."""

        def ago(minutes: float) -> int:
            return present_ms - int(minutes * _MINUTE_MS)

        self._traffic[CLICKS.name].burst_ms = range(ago(8), ago(7.5))
        start = [(self._clock.at_ms, group.join) for group in self._groups.values()]
        start.append((self._clock.at_ms + 1, self._groups[REPORTS].leave))
        incidents = [
            (ago(13), self._groups[SHIPPING].leave),
            (ago(12), self._groups[SHIPPING].join),
            (ago(10), self._set_quota),
            (ago(4), self._undo_quota),
        ]
        return deque(start + incidents if self._clock.at_ms < incidents[0][0] else start)

    def _write(self, traffic: TopicTraffic, until_ms: int) -> None:
        """Write a minute at a time: a search by time reads a whole batch."""
        with self._workload.connect(traffic.client_id) as session:
            producer = open_producer(session, traffic.topic)
            while traffic.due_ms <= until_ms:
                traffic.write_until(producer, min(until_ms, int(traffic.due_ms) + _MINUTE_MS))

    def _set_quota(self) -> None:
        """Limit `billing`. Each partition has another leader, and each broker grants the whole quota."""
        limits = {"consumer_byte_rate": str(_QUOTA_BYTES_PER_S)}
        with self._workload.connect("logctl") as session, self._clock.dating_changes():
            make_change(session, "quota", "set", limits=limits, client=BILLING.client_ids[0])
        self._groups[BILLING].rate = PAYMENTS.partitions * _QUOTA_BYTES_PER_S / _PAYMENT_BYTES

    def _undo_quota(self) -> None:
        with self._workload.connect("logctl") as session, self._clock.dating_changes():
            record = read_history(Journal()).to_undo("last")
            run_confirmed(plan_undo(session, record, Origin(f"logctl audit undo {record.plan_id}")))
        self._groups[BILLING].rate = BILLING.rate
