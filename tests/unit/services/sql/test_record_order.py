"""The order and the number of the records that steps get."""

from __future__ import annotations

import random
from itertools import accumulate

import duckdb
import numpy as np
import pytest

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.continuous.record_order import MISTIMED, RecordOrder
from logctl.services.sql.model.continuous.row_times import RowTimes
from logctl.services.sql.model.continuous.step_size import StepSize
from logctl.services.sql.model.continuous.step_tables import MAX_STEP_ROWS, StepTooLarge
from logctl.wire.record_chunk import BinaryColumn, RecordChunk


def chunk_of(partition: int, offsets: range, values: list[bytes | None]) -> RecordChunk:
    numbers, column = np.array(offsets, np.int64), BinaryColumn.from_list(values)
    return RecordChunk(np.full(len(offsets), partition, np.int32), numbers, numbers, column, column)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(30))
def test_each_step_gets_the_next_records_of_one_order_whatever_the_fetches(seed: int) -> None:
    rng = random.Random(seed)
    logs = {
        (topic, number): [rng.randint(MISTIMED, at * (seed % 3)) for at in range(rng.randrange(30))]
        for topic in ("left", "right")
        for number in range(3)
    }
    before = {partition: rng.randint(NO_TIME, 3) for partition in logs}
    expected = sorted(
        (max(time_ms, before[partition]), partition[0] == "left", partition, offset)
        for partition, times_ms in logs.items()
        for offset, time_ms in enumerate(accumulate(times_ms, max))
    )
    order, fetched = RecordOrder(["left", "right"], before), dict.fromkeys(logs, 0)
    while expected:
        backlog = [partition for partition in logs if fetched[partition] < len(logs[partition])]
        ready, limit = order.ready(backlog), rng.randint(1, 12)
        step, count = order.first(ready, limit), min(limit, ready.records)
        wanted, expected = sorted(place[2:] for place in expected[:count]), expected[count:]
        kept = [str((key, at)).encode() for key, at in wanted if logs[key][at] != MISTIMED]
        assert [value for [chunk] in step.chunks.values() for value in chunk.values.to_list()] == kept
        assert step.mistimed == count - len(kept)
        ends = {partition: len(log) for partition, log in logs.items()}
        assert fetched | step.next_offsets == ends | dict(place[2:] for place in reversed(expected))
        order.remove(step.counts)
        if backlog:
            assert not all(map(ready.waiting_bytes.get, backlog)), "some partition may always be fetched"
            key = rng.choice(backlog)
            offsets = range(fetched[key], rng.randint(fetched[key] + 1, ends[key]))
            chunk = chunk_of(key[1], offsets, [str((key, at)).encode() for at in offsets])
            order.add(key[0], chunk, np.array(logs[key])[offsets])
            fetched[key] = offsets.stop
    assert order.is_empty


@pytest.mark.parametrize(("value_format", "value"), [("JSON", b'{"a": 5, "t": 70}'), ("DELIMITED", b"5,70")])
def test_the_time_of_a_column_is_read_before_the_step(value_format: str, value: bytes) -> None:
    columns = SqlColumn("A", "INTEGER"), SqlColumn("T", "BIGINT")
    relation = SqlRelation("S", "STREAM", "s", columns, value_format=value_format, timestamp_column="T")
    with duckdb.connect() as database:
        times_ms = RowTimes(database, relation, None, None).read(chunk_of(0, range(7, 10), [b"?", value, None]))
    assert times_ms.tolist() == [NO_TIME, 70, 9]


@pytest.mark.parametrize(("factor", "power"), [(100, 1), (1, 2)])
def test_steps_settle_near_the_allowed_load_after_one_retry(factor: int, power: int) -> None:
    size, loads = StepSize(), []
    for _ in range(20):
        loads.append(load := factor * size.records**power / MAX_STEP_ROWS)
        size.shrink(size.records, StepTooLarge(load)) if load > 1 else size.adapt(size.records, 0, load)
    assert 0.5 < min(loads[5:]) <= max(loads[1:]) <= 1 < loads[0]


def test_the_size_of_a_step_follows_its_results_and_stays_low_after_memory_ran_out() -> None:
    size = StepSize()
    size.adapt(20_000, 400_000, 0.0)
    size.adapt(3, 60, 0.0)
    assert size.records == 5000
    size.shrink(5000, duckdb.OutOfMemoryException())
    for _ in range(10):
        size.adapt(size.records, 0, 0.0)
    assert 2500 < size.records < 5000
