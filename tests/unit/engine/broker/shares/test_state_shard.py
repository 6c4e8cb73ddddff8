"""The state machine of the share coordinator: ranges, checks, records and replay."""

from __future__ import annotations

from itertools import pairwise
from random import Random

import pytest

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateApi, StateRequest, state_partition
from logctl.engine.broker.shares.state.ranges import merge_ranges
from logctl.engine.broker.shares.state.shard import ShareStateShard
from logctl.wire import errors
from logctl.wire.stored.framing import SHARE_STATE

KEY = SharePartitionKey("jobs", b"t" * 16, 0)
INITIALIZE, READ, WRITE, DELETE, SUMMARIZE = StateApi


class LoggedShard:
    """A shard with its log in a list."""

    def __init__(self, updates_per_snapshot=500):
        self.log = []
        self.deleted = set()
        self.now_ms = 1000
        self.shard = self.new_shard(updates_per_snapshot)

    def new_shard(self, updates_per_snapshot=500):
        return ShareStateShard(0, self.log.__len__, lambda key: key not in self.deleted, updates_per_snapshot)

    def step(self, act, *arguments):
        result = CoordinatorResult(self.now_ms)
        answer = act(result, *arguments)
        self.log += [self.shard.encode(entry, self.now_ms) for entry in result.entries]
        return answer

    def ask(self, api, *arguments, key=KEY):
        return self.step(self.shard.handle, StateRequest(api, key, arguments))

    def replayed(self, start_offset):
        shard = self.new_shard()
        for offset, record in list(enumerate(self.log))[start_offset:]:
            shard.replay_record(record.key, record.value, 0, -1, offset)
        return shard

    def values(self):
        return [SHARE_STATE.read(record.key, record.value).value for record in self.log]


def random_ranges(random, lowest):
    firsts = [lowest + random.randrange(-5, 40) for _ in range(random.randrange(5))]
    return [
        (first, first + random.randrange(-1, 12), random.choice((0, 2, 4)), random.randrange(3)) for first in firsts
    ]


@pytest.mark.parametrize("seed", range(5))
def test_merged_ranges_equal_a_model_with_one_entry_for_each_offset(seed):
    random = Random(seed)
    ranges, model, start_offset = [], {}, 0
    for _ in range(400):
        start_offset += random.choice((0, 0, 0, 1, 7))
        changes = random_ranges(random, start_offset)
        merge_ranges(ranges, changes, start_offset)
        for first, last, state, count in changes:
            for offset in range(first, last + 1):
                model[offset] = max(model.get(offset, (0, 0)), (count, state))
        model = {offset: entry for offset, entry in model.items() if offset >= start_offset}
        offsets = [
            (offset, (count, state)) for first, last, state, count in ranges for offset in range(first, last + 1)
        ]
        assert offsets == sorted(model.items())
        assert all(first <= last for first, last, _, _ in ranges)
        assert not any(left[1] + 1 == right[0] and left[2:] == right[2:] for left, right in pairwise(ranges))


@pytest.mark.parametrize("seed", range(5))
def test_a_replay_from_any_offset_up_to_the_needed_one_equals_the_live_shard(seed):
    random, logged = Random(seed), LoggedShard(updates_per_snapshot=seed * 2)
    shard, keys = logged.shard, [KEY._replace(partition=number) for number in range(4)]
    for turn in range(300):
        key, epoch = random.choice(keys), max(0, turn // 30 - random.randrange(2))
        logged.now_ms += random.randrange(100)
        match random.randrange(20):
            case 0 | 1:
                logged.ask(INITIALIZE, epoch, random.choice((-1, turn)), key=key)
            case 2:
                logged.ask(DELETE, key=key)
            case 3 | 4:
                logged.ask(READ, epoch, key=key)
            case 5:
                logged.step(shard.rewrite_snapshots, random.choice((0, 500)))
            case 6:
                logged.deleted.add(key)
                logged.step(shard.delete_orphans)
                logged.deleted.clear()
            case _:
                start_offset = random.choice((-1, turn - 9, turn))
                logged.ask(WRITE, epoch, epoch, start_offset, random.randrange(9), random_ranges(random, turn), key=key)
        if turn % 5 == 0:
            for start_offset in (shard.needed_offset, random.randint(0, shard.needed_offset)):
                assert logged.replayed(start_offset).states == shard.states
    assert shard.needed_offset > 0


@pytest.mark.parametrize(
    ("api", "arguments", "partition", "code"),
    [
        (INITIALIZE, (-1, 0), 0, errors.INVALID_REQUEST),
        (INITIALIZE, (2, 0), 0, errors.FENCED_STATE_EPOCH),
        (INITIALIZE, (3, 0), 9, errors.UNKNOWN_TOPIC_OR_PARTITION),
        (READ, (-1,), 0, errors.INVALID_REQUEST),
        (READ, (4,), 0, errors.FENCED_LEADER_EPOCH),
        (READ, (5,), 9, errors.INVALID_REQUEST),
        (WRITE, (-1, 5, 0, 0, ()), 0, errors.INVALID_REQUEST),
        (WRITE, (2, 4, 0, 0, ()), 0, errors.FENCED_LEADER_EPOCH),
        (WRITE, (2, 5, 0, 0, ()), 0, errors.FENCED_STATE_EPOCH),
        (WRITE, (3, 5, 0, 0, ()), 1, errors.INVALID_REQUEST),
        (DELETE, (), 1, errors.NONE),
        (DELETE, (), 9, errors.UNKNOWN_TOPIC_OR_PARTITION),
        (SUMMARIZE, (), -1, errors.INVALID_REQUEST),
        (SUMMARIZE, (), 9, errors.UNKNOWN_TOPIC_OR_PARTITION),
    ],
)
def test_a_request_that_changes_nothing_has_apaches_code_and_writes_nothing(api, arguments, partition, code):
    logged = LoggedShard()
    logged.deleted.add(KEY._replace(partition=9))
    logged.ask(INITIALIZE, 3, 0)
    logged.ask(READ, 5)
    assert logged.ask(api, *arguments, key=KEY._replace(partition=partition)).code == code
    assert len(logged.log) == 2


def test_a_late_write_lowers_neither_the_start_offset_nor_the_count():
    logged = LoggedShard()
    logged.ask(INITIALIZE, 1, -1)
    logged.ask(WRITE, 1, 0, 10, 3, [(12, 14, 2, 1)])
    logged.ask(WRITE, 1, 0, 5, 7, [(5, 12, 0, 1)])
    summary = logged.ask(SUMMARIZE)
    assert (summary.start_offset, summary.delivery_complete_count) == (10, 3)
    assert logged.ask(READ, 0).ranges == ((10, 11, 0, 1), (12, 14, 2, 1))


def test_a_reset_drops_the_ranges_and_keeps_earlier_leaders_fenced():
    logged = LoggedShard()
    logged.ask(INITIALIZE, 1, 0)
    logged.ask(READ, 5)
    logged.ask(WRITE, 1, 5, 10, 3, [(12, 14, 2, 1)])
    logged.ask(INITIALIZE, 2, 4)
    assert logged.ask(READ, 4).code == errors.FENCED_LEADER_EPOCH
    answer = logged.ask(READ, 5)
    assert (answer.state_epoch, answer.start_offset, answer.ranges) == (2, 4, ())


def test_a_snapshot_follows_the_configured_number_of_updates():
    logged = LoggedShard(updates_per_snapshot=2)
    logged.ask(INITIALIZE, 1, 0)
    for offset in range(1, 5):
        logged.ask(WRITE, 1, 0, 0, offset, [(offset, offset, 2, 1)])
    records = [(value.api_key, value.snapshot_epoch, value.state_batches[:1]) for value in logged.values()]
    ranges = [(kind, epoch, *((b.first_offset, b.last_offset) for b in batches)) for kind, epoch, batches in records]
    assert ranges == [(0, 0), (1, 0, (1, 1)), (1, 0, (2, 2)), (0, 1, (1, 3)), (1, 1, (4, 4))]


def test_idle_snapshots_are_rewritten_only_while_that_shortens_the_log():
    logged = LoggedShard()
    logged.ask(INITIALIZE, 1, 0)
    logged.ask(WRITE, 1, 0, 5, 0, ())
    lengths = []
    for _ in range(4):
        logged.now_ms += 60
        logged.step(logged.shard.rewrite_snapshots, 100)
        lengths.append(len(logged.log))
    assert (lengths, logged.shard.needed_offset) == ([2, 3, 3, 3], 2)


def test_a_key_is_hashed_as_its_text():
    key = SharePartitionKey.parse("a:b:dHR0dHR0dHR0dHR0dHR0dA:+07")
    assert (key, str(key)) == (SharePartitionKey("a:b", b"t" * 16, 7), "a:b:dHR0dHR0dHR0dHR0dHR0dA:7")
    java_hash = sum(ord(letter) * 31**power for power, letter in enumerate(reversed(str(key)))) % 2**32
    assert state_partition(key, 50) == min(java_hash, 2**32 - java_hash) % 50
