"""What compaction leaves of a batch, decided record by record: the reference for the cleaner."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from logctl.wire.records import DELETE_HORIZON, BatchHeader, Record, check_batch, iter_records, read_header


def last_offsets(batches: Iterable[bytes]) -> dict[bytes, int]:
    return {record.key: record.offset for batch in batches for record in iter_records(batch) if record.key is not None}


def what_stays(batch: bytes, latest: Mapping[bytes, int], now_ms: int) -> tuple[list[Record], bool]:
    """The records that stay, and whether the batch gets a delete horizon."""
    header = read_header(batch)
    has_horizon = bool(header.attributes & DELETE_HORIZON)
    tombstones_go = has_horizon and header.base_timestamp <= now_ms
    kept = [
        record
        for record in iter_records(batch)
        if record.key is not None
        and record.offset >= latest.get(record.key, -1)
        and not (record.value is None and tombstones_go)
    ]
    return kept, not has_horizon and any(record.value is None for record in kept)


def check_cleaned(before: bytes, after: bytes, kept: list[Record], horizon_ms: int | None) -> None:
    """`after` is the batch with these records, and otherwise as it was. `horizon_ms`: the delete horizon it got."""
    header, made = read_header(before), check_batch(after)
    assert list(iter_records(after)) == kept
    if horizon_ms is None and len(kept) == header.count:
        assert after == before
    assert made == _expected(header, made, kept, horizon_ms)


def _expected(header: BatchHeader, made: BatchHeader, kept: list[Record], horizon_ms: int | None) -> BatchHeader:
    expected = header._replace(
        length=made.length, crc=made.crc, count=len(kept), max_timestamp=max(record.timestamp for record in kept)
    )
    if horizon_ms is None:
        return expected
    return expected._replace(base_timestamp=horizon_ms, attributes=header.attributes | DELETE_HORIZON)
