"""Cleaning a log here and now, and the table that a reader makes of it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from support.generators.logs import NOW, stored

from logctl.engine.log.compaction.cleaner import Cleaning
from logctl.engine.log.compaction.dirtiness import measure, plan_round
from logctl.engine.log.compaction.plan import CleanedGroup, CleaningStats
from logctl.engine.log.disk import Disk
from logctl.engine.log.log import Log
from logctl.wire.records import CONTROL_ABORT, CONTROL_COMMIT, Record, control_type, iter_records, read_header


class Cleaned(NamedTuple):
    end_offset: int
    stats: CleaningStats


def clean(
    disk: Disk, log: Log, cleaned_to: int = 0, *, now_ms: int = NOW, buffer_bytes: int = 1 << 20, flush: bool = True
) -> Cleaned:
    """One round over all that may be cleaned."""
    if flush:
        log.flush()
    undecided = log.producers.first_undecided_offset(log.written_end)
    found = measure(log, cleaned_to, log.written_end if undecided is None else undecided, now_ms)
    plan = plan_round(disk, log, found, now_ms, dedupe_buffer_bytes=buffer_bytes, load_factor=0.9)
    assert plan is not None, "nothing lies below the bound"
    cleaning = Cleaning(plan)
    while (step := cleaning.advance()) is not None:
        if isinstance(step, CleanedGroup):
            assert log.retention.replace_segments(step.replaced, step.cleaned, now_ms)
    return Cleaned(cleaning.end_offset, cleaning.stats)


def committed(log: Log) -> list[Record]:
    """What a consumer with read_committed gets, from the log's beginning."""
    found: list[Record] = []
    for data in stored(log):
        header = read_header(data)
        aborted = log.aborted_transactions(header.base_offset, header.last_offset + 1)
        ends = any(
            one.producer_id == header.producer_id and one.first_offset <= header.base_offset < one.last_offset
            for one in aborted
        )
        if not header.is_control and not (header.is_transactional and ends):
            found += iter_records(data)
    return found


def table(records: list[Record], up_to: int | None = None) -> dict[bytes, Any]:
    """Key -> (value, headers, timestamp, offset), as a reader has it who stops in front of an offset."""
    state: dict[bytes, Any] = {}
    for record in records:
        if up_to is not None and record.offset >= up_to:
            break
        assert record.key is not None
        if record.value is None:
            state.pop(record.key, None)
        else:
            state[record.key] = (record.value, record.headers, record.timestamp, record.offset)
    return state


def markers(log: Log) -> Iterator[tuple[int, int]]:
    """(producer id, 0 abort or 1 commit) of the markers with records."""
    for data in stored(log):
        header = read_header(data)
        if header.is_control and header.count:
            kind, _ = control_type(data)
            assert kind in (CONTROL_ABORT, CONTROL_COMMIT)
            yield header.producer_id, kind
