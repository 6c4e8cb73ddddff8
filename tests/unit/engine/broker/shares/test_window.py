"""The window of a share partition: Apache Kafka's rules by example, and random histories against single offsets."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from random import Random

import pytest

from logctl.engine.broker.shares.leader.spans import (
    ACCEPT,
    ACKNOWLEDGED,
    ACQUIRED,
    ARCHIVED,
    ARCHIVING,
    AVAILABLE,
    COMPLETE,
    GAP,
    REJECT,
    RELEASE,
    RENEW,
    DeliveryRules,
    Demand,
    WindowSnapshot,
)
from logctl.engine.broker.shares.leader.window import ShareWindow
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_acknowledge import AcknowledgementBatch

RULES = DeliveryRules(lock_ms=1000, max_locks=100)
TENS = [(first, first + 9) for first in range(0, 500, 10)]


def acquire(window, max_records, *, member="ann", batch_size=500, strict=False, log=TENS, rules=RULES, now_ms=0):
    """As the leader does: with the log's batches from the next offset up to the reach."""
    demand, offset = Demand(member, max_records, batch_size, strict), window.next_offset(rules.max_locks)
    if offset is None:
        return []
    reach = window.reach(demand, rules.max_locks)
    batches = [batch for batch in log if batch[1] >= offset and batch[0] <= reach]
    return window.acquire(demand, batches, rules, now_ms) if batches else []


def acknowledge(window, first, last, *kinds, member="ann", rules=RULES):
    window.commit(window.acknowledge(member, [AcknowledgementBatch(first, last, list(kinds))], rules, 0))


def test_batches_stay_whole_unless_the_limit_is_strict():
    window = ShareWindow(3)
    assert acquire(window, 8) == [(3, 19, 1)]
    assert acquire(window, 35, batch_size=15) == [(20, 39, 1), (40, 59, 1)]
    assert acquire(window, 4, strict=True) == [(60, 63, 1)]
    assert acquire(window, 8, strict=True) == [(64, 69, 1), (70, 71, 1)]


def test_a_full_window_delivers_only_what_is_released():
    window = ShareWindow(0)
    assert acquire(window, 500) == [(0, 99, 1)]
    acknowledge(window, 1, 99, ACCEPT)
    assert acquire(window, 500) == []
    acknowledge(window, 0, 0, RELEASE)
    assert acquire(window, 500, member="bob") == [(0, 0, 2)]
    assert window.snapshot() == WindowSnapshot(0, 100, 1, 0, 1, 0, 99, ACQUIRED, 2, "bob", 1000)
    acknowledge(window, 0, 0, REJECT, member="bob")
    assert window.snapshot() == WindowSnapshot(100, 100, 0, 0, 0, 0, 0)


def test_a_bad_record_does_not_use_up_the_deliveries_of_its_batch():
    """KAFKA-17541. A member fails on offset 2, and loses everything that it holds."""
    window, log, accepted, attempts = ShareWindow(0), [(0, 15)], [], []
    while deliveries := acquire(window, 500, log=log):
        [(first, last, count)] = deliveries
        is_bad = first <= 2 <= last
        attempts += [(last - first + 1, count)] if is_bad else []
        accepted += [] if is_bad else range(first, last + 1)
        acknowledge(window, first, last, RELEASE if is_bad else ACCEPT)
    assert attempts == [(16, 1), (16, 2), (16, 3), (8, 4), (1, 5)]
    assert accepted == [0, 1, *range(3, 16)]


def test_the_holes_of_the_stored_state_are_delivered_as_new_records():
    window = ShareWindow(0, [(0, 4, ACKNOWLEDGED, 1), (15, 19, ARCHIVED, 1), (20, 24, AVAILABLE, 2)])
    assert window.start == 5
    assert acquire(window, 25) == [(5, 14, 1), (20, 24, 3), (25, 39, 1)]


@pytest.mark.parametrize(
    ("member", "batches", "code"),
    [
        ("bob", [(0, 4, [ACCEPT])], errors.INVALID_RECORD_STATE),
        ("ann", [(0, 4, [ACCEPT]), (4, 5, [ACCEPT])], errors.INVALID_RECORD_STATE),
        ("ann", [(0, 4, [ACCEPT]), (5, 10, [ACCEPT])], errors.INVALID_REQUEST),
        ("ann", [(0, 4, [ACCEPT]), (5, 5, [RENEW])], errors.INVALID_RECORD_STATE),
    ],
)
def test_a_refused_acknowledgement_changes_nothing(member, batches, code):
    window = ShareWindow(0)
    acquire(window, 10)
    with pytest.raises(WireError) as refusal:
        window.acknowledge(member, [AcknowledgementBatch(*b) for b in batches], RULES._replace(may_renew=False), 0)
    assert refusal.value.code == code
    acknowledge(window, 0, 9, ACCEPT)
    assert window.start == 10


@dataclass
class Record:
    state: int = AVAILABLE
    count: int = 0
    holder: str = ""
    deadline_ms: int = 0
    pending: int | None = None


class History:
    """Random steps on a window and on a model with one entry for each offset."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.rules = DeliveryRules(50, random.randint(2, 6), random.randint(5, 40), True, random.random() < 0.5)
        bounds = [0, *sorted(random.sample(range(1, 150), 40)), 150]
        self.log = [(first, end - 1) for first, end in pairwise(bounds)]
        self.records = [Record() for _ in range(150)]
        self.window, self.log_start, self.now_ms, self.writes = ShareWindow(0), 0, 0, []

    @property
    def start(self):
        unfinished = (at for at in range(self.log_start, 150) if self.records[at].state not in COMPLETE)
        return next(unfinished, 150)

    def live(self):
        return list(enumerate(self.records))[self.start :]

    def acquire(self):
        random, rules, end = self.random, self.rules, self.window.end
        member, wanted, strict = random.choice("ab"), random.randint(1, 20), random.random() < 0.5
        lowest = next((at for at, record in self.live() if record.state == AVAILABLE), None)
        is_full = end - self.start >= rules.max_locks
        options = {"batch_size": random.randint(0, 9), "log": self.log, "rules": rules, "now_ms": self.now_ms}
        deliveries = acquire(self.window, wanted, member=member, strict=strict, **options)
        offsets = [(at, count) for first, last, count in deliveries for at in range(first, last + 1)]
        is_blocked = lowest is None or (is_full and lowest >= end)
        assert [at for at, _ in offsets[:1]] == ([] if is_blocked else [lowest])
        assert offsets == sorted(offsets)
        assert not strict or len(offsets) <= wanted
        assert not is_full or self.window.end == end
        for at, count in offsets:
            record = self.records[at]
            assert (record.state, record.count + 1) == (AVAILABLE, count)
            assert count <= rules.delivery_limit
            assert count < rules.delivery_limit or count == 2 or len(offsets) == 1
            self.records[at] = Record(ACQUIRED, count, member, self.now_ms + rules.lock_ms)

    def acknowledge(self):
        random = self.random
        first = random.randint(max(self.start - 2, 0), self.window.end)
        last, member = min(first + random.randint(0, 4), 149), random.choice("ab")
        kinds = random.choices([GAP, ACCEPT, RELEASE, RELEASE, REJECT, RENEW], k=random.choice([1, last - first + 1]))
        named = [(at, record) for at, record in self.live() if first <= at <= last]
        if first > last:
            return
        batches = [AcknowledgementBatch(first, last, kinds)]
        if not all(record.holder == member and record.pending is None for _, record in named):
            with pytest.raises(WireError):
                self.window.acknowledge(member, batches, self.rules, self.now_ms)
            return
        changes = {}
        for at, record in named:
            if (kind := kinds[(at - first) % len(kinds)]) == RENEW:
                record.deadline_ms = self.now_ms + self.rules.lock_ms
            else:
                changes[at] = kind
        self._begin(self.window.acknowledge(member, batches, self.rules, self.now_ms), changes)

    def release(self):
        held = [at for at, record in self.live() if record.holder == "a" and record.pending is None]
        self._begin(self.window.release("a", self.rules), dict.fromkeys(held, RELEASE))

    def expire(self):
        self.now_ms += self.random.randint(0, 30)
        locked = [(at, record) for at, record in self.live() if record.holder and record.pending is None]
        assert self.window.next_deadline_ms() == min((record.deadline_ms for _, record in locked), default=None)
        expired = [at for at, record in locked if record.deadline_ms <= self.now_ms]
        self._begin(self.window.expire(self.rules, self.now_ms), dict.fromkeys(expired, RELEASE))

    def _begin(self, spans, changes):
        failed = ARCHIVING if self.rules.has_dead_letters else ARCHIVED
        for at, kind in changes.items():
            record = self.records[at]
            released = AVAILABLE if record.count < self.rules.delivery_limit else failed
            record.pending = {GAP: ARCHIVED, ACCEPT: ACKNOWLEDGED, RELEASE: released, REJECT: failed}[kind]
        assert [at for span in spans for at in range(span.first, span.last + 1)] == list(changes)
        if spans:
            self.writes.append((spans, [self.records[at] for at in changes]))

    def end_write(self):
        if self.writes:
            spans, records = self.writes.pop(0)
            is_stored = self.random.random() < 0.8
            (self.window.commit if is_stored else self.window.roll_back)(spans)
            for record in records:
                if is_stored:
                    record.state, record.holder = record.pending, ""
                record.pending = None

    def archive(self):
        for span in [span for span in self.window.spans if span.state == ARCHIVING]:
            for record in self.records[span.first : span.last + 1]:
                record.state = ARCHIVED
            self.window.commit(self.window.finish_archiving(span))

    def skip(self):
        first = self.window.next_offset(self.rules.max_locks)
        if first is not None and first < 147:
            self.window.skip(first, first + 2)
            for record in self.records[first : first + 3]:
                record.state = ARCHIVED if record.state == AVAILABLE else record.state

    def trim(self):
        self.log_start = min(self.log_start + self.random.randint(0, 12), 150)
        self.window.trim(self.log_start)

    def compare(self):
        window = self.window
        offsets = [(at, span) for span in window.spans for at in range(span.first, span.last + 1)]
        assert [at for at, _ in offsets] == list(range(self.start, window.end))
        assert window.start == self.start
        for at, span in offsets:
            record = self.records[at]
            assert (span.state, span.count, span.holder) == (record.state, record.count, record.holder)
        complete = [at for at, record in self.live() if {record.state, record.pending} & set(COMPLETE)]
        assert window.complete_count() == len(complete)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(0, 60, 20))
def test_random_histories_agree_with_a_model_of_single_offsets(seed):
    for history in map(History, range(seed, seed + 20)):
        steps = [history.acquire, history.acknowledge, history.end_write, history.expire]
        steps += [history.release, history.archive, history.skip, history.trim]
        for step in history.random.choices(steps, [15, 30, 20, 6, 2, 3, 1, 1], k=300):
            step()
            history.compare()
