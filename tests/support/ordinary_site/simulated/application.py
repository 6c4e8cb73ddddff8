"""A topic and the group that reads it, played second by second."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag, ShareState
from logctl.admin.timeline.group_log import LoggedCommit, MemberChange
from logctl.client.admin.group_kinds import CONSUMER, NOWHERE, SHARE, Group, Member
from logctl.client.admin.share_windows import GivenUp

GROUP, TOPIC = "app", "orders"
BEGIN_MS = 1_800_000_000_000
FETCH_BYTES = 1 << 20


class Habits(NamedTuple):
    """`poll_records`: the client commits only between polls of this many records. `repeats_commits`: it also commits
    the offsets that have not changed."""

    poll_records: int
    repeats_commits: bool


JAVA, LIBRDKAFKA = Habits(500, True), Habits(1, False)


def wall_ms(at_s):
    return BEGIN_MS + int(at_s * 1000)


@dataclass
class Consumer:
    """`fetched`: [partition, records] in the order in which they are processed. `polled`: the rest of a poll."""

    name: str
    next_commit_s: float
    positions: dict = field(default_factory=dict)
    fetched: deque = field(default_factory=deque)
    polled: int = 0
    credit: float = 0.0
    throttled_until_s: float = 0.0


class Application:
    """Stories change the public attributes. `capacity`: the records a second that a consumer processes for each of its
    partitions. Positions count records; an offset is `stride` times a position. `shares`: factors on the rate of single
    partitions."""

    def __init__(self, chance):
        self.chance, self.now_s = chance, 0
        self.habits = chance.choice([JAVA, LIBRDKAFKA])
        self.interval_s = chance.choice([1, 5, 5, 5, 10, 30, 60])
        self.record_bytes = chance.choice([100, 1000, 10_000])
        self.arrivals = [[] for _ in range(chance.choice([2, 3, 6, 12]))]
        self.rate = 2 * 25 ** chance.random() / len(self.arrivals)
        self.capacity = max(20, self.rate * chance.uniform(3, 30))
        self.committed = dict.fromkeys(range(len(self.arrivals)), 0)
        self.consumers, self.commit_log, self.changes = [], {}, []
        self.kind, self.joins, self.stride, self.has_markers = CONSUMER, True, 1, False
        self.rebalancing_until_s, self.is_frozen, self.paused = 0, False, set()
        self.event_age_s, self.retention_s, self.deletes = 0, 7 * 86_400, False
        self.quota = self.stable = self.gave_up_s = None
        self.is_batch_job = self.is_disk_full = self.is_coordinator_down = self.begins_at_end = False
        self.leaderless, self.shares = set(), {}
        self.subscribed = (TOPIC,)
        self.delay_s, self.commit_batch, self.commit_error = 0, 1, 0

    def write(self, count, age_s=0):
        for arrivals in self.arrivals:
            arrivals += [self.now_s - age_s] * count

    def start(self, count=None, rebalance_s=3):
        """Replace all consumers."""
        count = self.chance.randint(1, min(3, len(self.arrivals))) if count is None else count
        self.consumers = [Consumer(f"{self.now_s}-{number}", 0) for number in range(count)]
        self.rebalance(rebalance_s)

    def rebalance(self, span_s):
        self.rebalancing_until_s = self.now_s + span_s
        if self.joins:
            self.changes.append(MemberChange(wall_ms(self.now_s), frozenset(one.name for one in self.consumers)))
        for number, consumer in enumerate(self.consumers):
            owned = range(number, len(self.arrivals), len(self.consumers))
            consumer.positions = {n: self.committed.get(n, self._end(n) if self.begins_at_end else 0) for n in owned}
            consumer.fetched, consumer.polled = deque(), 0
            consumer.next_commit_s = self.rebalancing_until_s + self.interval_s

    def commit_all(self):
        for consumer in self.consumers:
            self._commit(consumer)

    @property
    def last_interval_s(self):
        """The configured commit interval, or the time between the last two commits if long polls stretch that."""
        commits = self.commit_log.get((TOPIC, 0), [])
        is_stretched = self.capacity < self.rate and self.habits is JAVA and len(commits) > 1
        return (commits[-1].at_ms - commits[-2].at_ms) / 1000 if is_stretched else self.interval_s

    def tick(self):
        self.now_s += 1
        for number, arrivals in enumerate(self.arrivals):
            if not self.is_disk_full and number not in self.leaderless:
                arrivals += [self.now_s] * int(self.rate * self.shares.get(number, 1) + self.chance.random())
        if not (self.is_frozen or self.is_disk_full) and self.now_s > self.rebalancing_until_s:
            for consumer in self.consumers:
                self._consume(consumer)

    def _end(self, number):
        return self.stable[number] if self.stable else len(self.arrivals[number])

    def _consume(self, consumer):
        consumer.credit += self.capacity * len(consumer.positions)
        while True:
            if not consumer.polled:
                if self.now_s >= consumer.next_commit_s:
                    self._commit(consumer)
                if not (consumer.fetched or self._fetch(consumer)):
                    consumer.credit = 0.0
                    return
                at_once = self.habits.poll_records if self.habits.poll_records > 1 else max(1, int(consumer.credit))
                consumer.polled = min(at_once, sum(count for _, count in consumer.fetched))
            front = consumer.fetched[0]
            if not (count := min(int(consumer.credit), consumer.polled, front[1])):
                return
            consumer.credit, consumer.polled, front[1] = (
                consumer.credit - count,
                consumer.polled - count,
                front[1] - count,
            )
            consumer.positions[front[0]] += count
            if not front[1]:
                consumer.fetched.popleft()

    def _fetch(self, consumer):
        if self.now_s < consumer.throttled_until_s:
            return False
        for number, position in consumer.positions.items():
            end = bisect_left(self.arrivals[number], self.now_s - self.delay_s) if self.delay_s else self._end(number)
            if number not in self.paused and number not in self.leaderless and position < end:
                consumer.fetched.append([number, min(end - position, FETCH_BYTES // self.record_bytes)])
        if self.quota:
            size_bytes = sum(count for _, count in consumer.fetched) * self.record_bytes
            consumer.throttled_until_s = self.now_s + size_bytes * len(self.consumers) / self.quota
        return bool(consumer.fetched)

    def _commit(self, consumer):
        consumer.next_commit_s = self.now_s + self.interval_s
        for number, read in consumer.positions.items() if not self.is_coordinator_down else ():
            position = max(0, read - read % self.commit_batch + self.commit_error)
            initial = math.inf if self.begins_at_end else 0
            if self.habits.repeats_commits or position > self.committed.get(number, initial):
                self.committed[number] = position
                self.commit_log.setdefault((TOPIC, number), []).append(LoggedCommit(wall_ms(self.now_s), position))

    def sample(self):
        """Return the group as `lag_of_groups` would."""
        consumers = self.consumers if self.joins else []
        state = "Empty" if not consumers else "Stable" if self.now_s > self.rebalancing_until_s else "Reconciling"
        members, owners = [], {}
        for consumer in consumers:
            owned = tuple(consumer.positions) if state == "Stable" else ()
            members.append(
                Member(
                    consumer.name,
                    None,
                    "client",
                    "/h",
                    {self.subscribed[0]: owned},
                    None,
                    1,
                    self.kind,
                    self.subscribed,
                )
            )
            owners.update(dict.fromkeys(owned, members[-1]))
        numbers = [
            n for n, held in enumerate(self.arrivals) if n in owners or n in self.committed or (held and self.committed)
        ]
        rows = tuple(self._row(number, owners.get(number)) for number in numbers)
        return GroupLag(Group(GROUP, self.kind, state, "consumer", "", NOWHERE, tuple(members)), rows)

    def _row(self, number, member):
        arrivals, position, stride = self.arrivals[number], self.committed.get(number), self.stride
        first = bisect_left(arrivals, self.now_s - self.retention_s) if self.deletes else 0
        edges = first * stride, self._end(number) * stride + self.has_markers, len(arrivals) * stride + self.has_markers
        fields = {}
        if number in self.leaderless:
            edges = None, None, None
        elif position is not None and (oldest := max(position, first)) < self._end(number):
            oldest_ms = wall_ms(arrivals[oldest] - self.event_age_s)
            fields = {"oldest_ms": oldest_ms, "oldest_offset": oldest * stride, "record_bytes": self.record_bytes}
        elif position is not None and self.has_markers:
            fields = {"read_all": True}
        if self.kind == SHARE:
            given_up = self.gave_up_s and GivenUp(1, 0, (self.now_s - self.gave_up_s) * 1000)
            fields["share"] = ShareState((member,) if member else (), given_up=given_up)
        return PartitionLag(TOPIC, number, position and position * stride, -1, "", *edges, member, **fields)
