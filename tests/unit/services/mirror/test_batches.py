"""Rewritten batches hold the records that a consumer decodes from the source, one by one."""

from __future__ import annotations

from random import Random

import pytest
from kafka.record.legacy_records import LegacyRecordBatchBuilder
from support.generators.source_logs import TOPIC, copied, laid_out, resealed, start_at

from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_rewriter import BatchRewriter
from logctl.services.mirror.model.progress import OffsetRun, PartitionStop, StopCause, offset_runs
from logctl.services.mirror.server.source_cursor import SourceCursor
from logctl.wire import compression
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import AbortedTransaction, PartitionData
from logctl.wire.records import (
    COMPRESSION_MASK,
    HEADER_BYTES,
    NewRecord,
    Record,
    build_batch,
    check_batch,
    end_txn_marker,
    iter_records,
    read_header,
)

NOW_MS = 1_800_000_000_000
Read = tuple[list[OutgoingBatch], PartitionStop | None]


def answer_with(batches: list[bytearray], **fields: object) -> PartitionData:
    fields = {"high_watermark": 1 << 40, "last_stable_offset": 1 << 40, **fields}
    return PartitionData(records=memoryview(b"".join(batches)), **fields)


def cursor_at(offset: int = 0, limit_bytes: int = 1 << 20) -> SourceCursor:
    return SourceCursor(("t", 0), TOPIC._replace(max_batch_bytes=limit_bytes), start_at(offset))


def read_together(*parts: tuple[SourceCursor, PartitionData], now_ms: int = NOW_MS) -> list[Read]:
    rewriter = BatchRewriter()
    rewrites = [cursor.read(answer, rewriter, now_ms) for cursor, answer in parts]
    rewriter.finish()
    return [(rewrite.batches, cursor.settle(rewrite)) for (cursor, _), rewrite in zip(parts, rewrites, strict=True)]


def read(cursor: SourceCursor, batches: list[bytearray], now_ms: int = NOW_MS, **fields: object) -> Read:
    return read_together((cursor, answer_with(batches, **fields)), now_ms=now_ms)[0]


def plain(first: int, *values: bytes, **options: object) -> bytearray:
    return build_batch([NewRecord(b"k", value, (), NOW_MS) for value in values], base_offset=first, **options)


def offsets(batches: list[OutgoingBatch]) -> list[int]:
    return [record.offset for record in copied(batches)]


def random_record(random: Random, offset: int) -> Record:
    def field() -> bytes | None:
        size = random.choice((0, 1, 5, 5, 60, 64, 200, 9000 if random.random() < 0.05 else 20))
        return random.choice((None, bytes(size), random.randbytes(size), b"x" * size))

    headers = tuple((random.choice(("", "h", "größe")), field()) for _ in range(random.choice((0, 0, 0, 1, 3))))
    timestamp = random.choice((NOW_MS + offset, NOW_MS + offset, NOW_MS - random.getrandbits(30), -1, 0))
    return Record(offset, timestamp, field(), field(), headers)


def random_log(random: Random, batch_count: int) -> list[bytearray]:
    batches, offset = [], random.choice((0, 1 << 33))
    for number in range(batch_count):
        span = random.choice((1, 1, 2, 5, 10, 80 if random.random() < 0.2 else 3))
        share = random.choice((1, 1, 0.5))
        records = [random_record(random, at) for at in range(offset, offset + span) if random.random() < share]
        batches.append(
            laid_out(
                records,
                range(offset, offset + span),
                codec=random.choice(("none", "none", *compression.NAMES)),
                append_time_ms=random.choice((None, None, None, NOW_MS + number)),
                horizon_ms=random.choice((None, None, None, NOW_MS + 86_400_000)),
                leader_epoch=number // 3,
            )
        )
        offset += span + random.choice((0, 0, 0, 7))
    return batches


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_any_log_is_copied_as_a_consumer_decodes_it(seed: int) -> None:
    random = Random(seed)
    logs = [random_log(random, random.choice((1, 2, 6, 45))) for _ in range(random.randint(1, 3))]
    starts = [random.randint(read_header(log[0]).base_offset, read_header(log[0]).last_offset) for log in logs]
    cursors = [cursor_at(start, random.choice((300, 2000, 50_000, 1 << 20))) for start in starts]

    results = read_together(*zip(cursors, map(answer_with, logs), strict=True))

    for log, start, cursor, (batches, stop) in zip(logs, starts, cursors, results, strict=True):
        limit_bytes = cursor.topic.max_batch_bytes
        wanted = [record for batch in log for record in iter_records(batch) if record.offset >= start]
        assert copied(batches) == [record for record in wanted if record.offset < cursor.offset]
        if stop is None:
            assert cursor.offset == read_header(log[-1]).last_offset + 1
        else:
            [refused] = [record for record in wanted if record.offset == cursor.offset]
            assert stop.cause is StopCause.RECORD_TOO_LARGE
            assert len(build_batch([NewRecord(refused.key, refused.value, refused.headers)])) > limit_bytes
        epochs = {record.offset: read_header(one).leader_epoch for one in log for record in iter_records(one)}
        for batch in batches:
            header = check_batch(batch.stamp(7, 1, 0))
            assert header.length == len(batch.data) <= limit_bytes
            assert header.attributes & ~COMPRESSION_MASK == 0
            assert [record.offset for record in iter_records(batch.data)] == list(range(batch.count))
            assert (header.base_offset, header.last_offset_delta) == (0, batch.count - 1)
            assert header.max_timestamp == batch.max_timestamp_ms == max(one.timestamp for one in copied([batch]))
            assert batch.source_epoch == epochs[batch.next_offset - 1]


@pytest.mark.parametrize("seed", range(4))
def test_a_changed_byte_stops_the_partition_at_its_batch_and_no_other(seed: int) -> None:
    random = Random(seed)
    log = [plain(3 * n, b"a", b"b", b"c", compression=random.choice(compression.NAMES)) for n in range(4)]
    for _ in range(25):
        damaged, number = [bytearray(batch) for batch in log], random.randrange(4)
        damaged[number][random.randrange(16, len(log[number]))] ^= random.randint(1, 255)

        (batches, stop), (others, no_stop) = read_together(*((cursor_at(), answer_with(one)) for one in (damaged, log)))

        assert (offsets(batches), stop.cause) == (list(range(3 * number)), StopCause.SOURCE_DAMAGED)
        assert 3 * number < stop.resumed.source_offset <= 3 * number + 3
        assert (offsets(others), no_stop) == (list(range(12)), None)


@pytest.mark.parametrize("seed", range(4))
def test_malformed_records_under_a_correct_checksum_never_change_their_neighbours(seed: int) -> None:
    random = Random(seed)
    log = [plain(2 * n, b"left", b"right") for n in range(random.choice((5, 45)))]
    for _ in range(15):
        damaged, number = list(log), random.randrange(len(log))
        damaged[number] = bytearray(log[number])
        damaged[number][random.randrange(HEADER_BYTES, len(log[number]))] = random.choice((0, 1, 2, 127, 128, 255))
        resealed(damaged[number])

        batches, stop = read(cursor_at(), damaged)

        if stop is not None:
            assert (stop.cause, stop.resumed.source_offset) == (StopCause.SOURCE_DAMAGED, 2 * number + 2)
            assert offsets(batches) == list(range(2 * number))
            continue
        try:
            wanted = [record for batch in damaged for record in iter_records(batch)]
        except WireError:  # headers are copied as bytes, and stay malformed
            with pytest.raises(WireError):
                copied(batches)
        else:
            assert copied(batches) == wanted


@pytest.mark.parametrize(
    ("kept", "options"),
    [((0, 2), {}), ((0, 1, 2), {"append_time_ms": NOW_MS}), ((0, 1, 2), {"horizon_ms": NOW_MS})],
    ids=["gap", "append time", "delete horizon"],
)
def test_a_batch_without_neighbours_is_rewritten_too(kept: tuple[int, ...], options: dict[str, int]) -> None:
    original = laid_out([Record(offset, 5, b"k", b"v", ()) for offset in kept], range(3), **options)
    [batch], _ = read(cursor_at(), [original])
    assert copied([batch]) == list(iter_records(original))
    assert read_header(batch.data).base_timestamp == options.get("append_time_ms", 5)


def test_a_large_batch_keeps_its_compressed_bytes() -> None:
    large = [plain(n, Random(n).randbytes(60_000), compression="zstd", level=1) for n in range(2)]
    batches, _ = read(cursor_at(), large)
    assert [batch.data[HEADER_BYTES:] for batch in batches] == [batch[HEADER_BYTES:] for batch in large]


@pytest.mark.parametrize("codec", compression.NAMES)
def test_small_batches_become_one_batch_with_their_codec(codec: str) -> None:
    [batch], _ = read(cursor_at(), [plain(n, b"v" * 50, compression=codec) for n in range(100)])
    assert (batch.source_runs, read_header(batch.data).compression) == ([(0, 100)], compression.IDS[codec])


@pytest.mark.parametrize(("magic", "codec"), [(0, 0), (0, 1), (1, 0), (1, 2), (1, 3)])
def test_old_messages_are_converted_and_stay_compressed(magic: int, codec: int) -> None:
    builder = LegacyRecordBatchBuilder(magic, codec, 1 << 20)
    for offset in (0, 1, 5):
        builder.append(offset, 10 + offset, b"k", b"v" * 200)
    messages = bytearray(builder.build())
    messages[:8] = (5 if codec else 0).to_bytes(8)
    [batch], _ = read(cursor_at(1), [messages])
    assert copied([batch]) == [Record(offset, 10 + offset if magic else -1, b"k", b"v" * 200, ()) for offset in (1, 5)]
    assert read_header(batch.data).compression == codec


def test_a_batch_is_stamped_again_for_another_producer() -> None:
    [batch], _ = read(cursor_at(), [plain(0, b"v")])
    batch.stamp(1, 2, 3)
    header = check_batch(batch.stamp(4, 5, 6))
    assert (header.producer_id, header.producer_epoch, header.base_sequence) == (4, 5, 6)


def test_markers_and_aborted_batches_are_passed_and_leave_gaps_in_the_runs() -> None:
    def marker(offset: int, *, commit: bool) -> bytearray:
        record = end_txn_marker(commit=commit, coordinator_epoch=0, timestamp=0)
        return build_batch([record], base_offset=offset, producer_id=9, transactional=True, control=True)

    own = {"producer_id": 9, "transactional": True}
    log = [plain(0, b"a", **own), plain(1, b"b"), marker(2, commit=False), plain(3, b"c", b"d", **own)]
    cursor = cursor_at()
    [batch], _ = read(cursor, [*log, marker(5, commit=True)], aborted_transactions=[AbortedTransaction(9, 0)])
    assert (offset_runs(batch.source_runs, 100), cursor.offset) == ([OffsetRun(1, 100, 1), OffsetRun(3, 101, 2)], 6)


def test_a_record_above_the_limit_names_the_size_that_is_enough() -> None:
    log = [plain(0, b"a", b"b" * 2000, b"c")]
    needed_bytes = len(plain(0, b"b" * 2000))
    batches, stop = read(cursor_at(0, needed_bytes - 1), log)
    assert offsets(batches) == [0]
    assert f"max.message.bytes={needed_bytes}`" in stop.advice
    assert (stop.resumed.source_offset, stop.resumed.skipped) == (2, 1)
    assert offsets(read(cursor_at(1, needed_bytes), log)[0]) == [1, 2]


def test_timestamps_too_far_apart_for_one_batch_are_not_merged() -> None:
    times = [-1, (1 << 63) - 1, -1]
    log = [build_batch([NewRecord(None, b"v", (), time)], base_offset=n) for n, time in enumerate(times)]
    assert [record.timestamp for record in copied(read(cursor_at(), log)[0])] == times


def test_a_batch_beyond_the_high_watermark_is_damage_only_the_second_time() -> None:
    cursor, log = cursor_at(), [plain(0, b"a"), plain(1 << 20, b"b")]
    batches, stop = read(cursor, log, high_watermark=2, last_stable_offset=2)
    assert (offsets(batches), stop) == ([0], None)
    batches, stop = read(cursor, log[1:], high_watermark=2, last_stable_offset=2)
    assert (batches, stop.cause, stop.resumed.source_offset) == ([], StopCause.SOURCE_DAMAGED, 2)


def compacted_cursor(offset: int, caught_up_ms: int) -> SourceCursor:
    position = start_at(offset)._replace(caught_up_ms=caught_up_ms, updated_ms=NOW_MS)
    return SourceCursor(("t", 0), TOPIC._replace(delete_retention_ms=1000), position)


@pytest.mark.parametrize(
    ("behind_ms", "log", "is_stopped"),
    [
        (1001, [plain(5, b"a"), plain(7, b"b")], True),
        (1001, [plain(5, b"a"), laid_out([Record(7, 0, b"k", b"b", ())], range(6, 8))], True),
        (1000, [plain(5, b"a"), plain(7, b"b")], False),
        (1001, [plain(5, b"a"), plain(6, b"b")], False),
    ],
)
def test_a_gap_stops_a_copy_that_was_behind_for_longer_than_tombstones_are_kept(
    behind_ms: int, log: list[bytearray], is_stopped: bool
) -> None:
    batches, stop = read(compacted_cursor(5, NOW_MS - behind_ms), log)
    assert len(offsets(batches)) == (1 if is_stopped else 2)
    assert (stop and stop.cause) == (StopCause.TOMBSTONES_EXPIRED if is_stopped else None)


def test_an_accepted_loss_of_tombstones_covers_the_log_up_to_its_end_at_that_time() -> None:
    stopped = compacted_cursor(5, 1)
    _, stop = read(stopped, [plain(7, b"a")])
    cursor = SourceCursor(("t", 0), stopped.topic, stop.resumed._replace(updated_ms=NOW_MS))
    for offset, end, elapsed_ms in ((7, 10, 0), (9, 20, 5000)):
        assert read(cursor, [plain(offset, b"a")], NOW_MS + elapsed_ms, last_stable_offset=end)[1] is None
        cursor.note_end(NOW_MS + elapsed_ms)
    assert read(cursor, [plain(15, b"a")], NOW_MS + 5001)[1].cause is StopCause.TOMBSTONES_EXPIRED
