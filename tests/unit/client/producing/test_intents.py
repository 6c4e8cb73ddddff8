"""The search for announced records, and the conditions of batches, against a real log."""

import random

import pytest
from support.generators.logs import NOW, append, headers, numbered, real_log

from logctl.client.positions import Range
from logctl.client.producing.batch_sender import SEQUENCE_MASK
from logctl.client.producing.intents import Intent, WrittenRecords
from logctl.engine.log.config import LogConfig
from logctl.services.mirror.model.copy_intent import AnnouncedBatch, CopyIntent, source_offsets
from logctl.services.mirror.model.progress import CopyPosition
from logctl.wire import append_conditions, errors
from logctl.wire.errors import WireError
from logctl.wire.records import stamp

OWN, OTHER = 7, 8
DAY_MS = 86_400_000


@pytest.fixture(params=[LogConfig(), LogConfig(message_timestamp_before_max_ms=9 * DAY_MS)], ids=["header", "records"])
def log(request, tmp_path):
    """A log that checks only a batch's header, or also its records."""
    log = real_log(tmp_path, config=request.param)
    yield log
    log.close(clean=True)


def searched(intent, batches, end, next_sequence=None):
    written = WrittenRecords(intent, end, next_sequence)
    for header in batches:
        written.take(header)
    return written, written.finish()


def announced(rng):
    batches, offset = [], rng.randrange(1 << 40)
    for _ in range(8):
        runs = []
        for _ in range(rng.randint(1, 3)):
            runs.append((offset := offset + rng.randint(1, 300), length := rng.randint(1, 4)))
            offset += length
        batches.append(AnnouncedBatch(runs, rng.randint(-1, 9), rng.randint(-1, 1 << 31), rng.randint(-5, 1 << 62)))
    return batches


@pytest.mark.parametrize("seed", range(25))
def test_a_successor_finds_each_written_record_among_those_of_other_producers(log, seed):
    rng, offsets, other = random.Random(seed), [], 0
    intent = CopyIntent(OWN, 3, rng.choice([0, 9, SEQUENCE_MASK - 4]), 0, announced(rng))
    stored = intent._replace(gaps=[Range(2, 5)], replaced=intent._replace(epoch=2, gaps=[]) if seed % 2 else None)
    assert CopyIntent.decode(stored.encode()) == stored
    total = rng.randint(1, intent.to_search().records)
    while len(offsets) < total:  # a successor may have cut the batches anew
        if rng.random() < 0.3:
            append(log, numbered(OTHER, other, 2))
            other += 2
        sequence = (intent.sequence + len(offsets)) & SEQUENCE_MASK
        [done] = append(log, numbered(OWN, sequence, min(rng.randint(1, 5), total - len(offsets)), epoch=3))
        offsets += range(done.base_offset, done.last_offset + 1)

    written, _ = searched(intent.to_search(), headers(log), log.end_offset)
    position, runs, left = intent.settled(CopyPosition(b"s", b"t", 0, 0), written)
    sources = list(source_offsets(intent.batches))
    pairs = [(source + step, target + step) for source, target, length in runs for step in range(length)]
    assert pairs == list(zip(sources, offsets, strict=False))
    assert (position.source_offset, position.target_offset) == (sources[total - 1] + 1, offsets[-1] + 1)
    assert (list(source_offsets(left.batches)), left.sequence) == (
        sources[total:],
        (intent.sequence + total) & SEQUENCE_MASK,
    )
    assert {offset for gap in left.gaps for offset in range(*gap)} == set(range(offsets[-1])) - set(offsets)

    kept = [header for header in headers(log) if rng.random() < 0.5]  # by compaction
    known, is_settled = searched(intent.to_search(), kept, log.end_offset, intent.sequence + total)
    assert (known.count, known.doubtful, is_settled) == (total, 0, True)
    forgotten, _ = searched(intent.to_search(), kept, log.end_offset)
    assert forgotten.count <= total <= forgotten.count + forgotten.doubtful


def test_records_that_the_replicas_lack_leave_the_search_undecided(log):
    append(log, numbered(OWN, 0, 2), numbered(OWN, 2, 2))
    assert not searched(Intent(OWN, 0, 0, 0, 6), headers(log), 2, 4)[1]


def test_a_batch_that_a_broker_took_after_forgetting_its_producer_is_a_repeat(log):
    append(log, numbered(OWN, 0, 2))
    log.expire_producers(NOW + 2 * DAY_MS)
    append(log, numbered(OWN, 0, 2), numbered(OWN, 0, 1, epoch=1))
    written, _ = searched(Intent(OWN, 0, 0, 0, 6), headers(log), log.end_offset)
    assert (written.count, written.repeats) == (2, [Range(2, 4)])


def is_appended(log, batch, condition):
    stamp(batch, 0, 0, condition)
    try:
        return not append(log, batch)[0].duplicate
    except WireError as error:
        assert error.code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER  # noqa: PT017
        return False


def test_a_node_appends_a_batch_only_at_the_offset_that_it_states(log):
    assert is_appended(log, numbered(OWN, 0, 2), append_conditions.at_end(0))
    stamp(again := numbered(OWN, 0, 2), 0, 0, append_conditions.at_end(0))
    assert append(log, again)[0].base_offset == 0
    log.expire_producers(NOW + 2 * DAY_MS)
    assert not is_appended(log, numbered(OWN, 0, 2), append_conditions.at_end(0))
    assert not is_appended(log, numbered(OWN, 4, 2), append_conditions.at_end(4))
    assert is_appended(log, numbered(OWN, 2, 2), append_conditions.at_end(2))


def test_a_new_epoch_is_refused_if_the_old_one_has_written_since_the_search(log):
    append(log, numbered(OWN, 0, 2), numbered(OTHER, 0, 2))
    assert not is_appended(log, numbered(OWN, 0, epoch=1), append_conditions.nothing_own_since(1))
    assert is_appended(log, numbered(OWN, 0, epoch=1), append_conditions.nothing_own_since(2))


def test_a_node_remembers_the_producer_of_old_records_from_their_arrival(log):
    append(log, numbered(OWN, 0, timestamp=NOW - 5 * DAY_MS))
    assert [log.expire_producers(NOW + time_ms) for time_ms in (DAY_MS - 1, DAY_MS)] == [0, 1]
