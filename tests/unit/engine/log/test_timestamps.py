"""Batches whose header lacks the max timestamp of their records: from producers, and stored by earlier versions."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.generators.logs import NOW, append, batch, headers, real_log, unstamped

from logctl.engine.log.compaction.dirtiness import MIN_LAG, measure
from logctl.engine.log.log import REPLICATION, Log, LogConfig
from logctl.wire.compression import NAMES

HOUR_MS = 3_600_000
KEPT_FOR_AN_HOUR = LogConfig(retention_ms=HOUR_MS, min_compaction_lag_ms=HOUR_MS)


@pytest.mark.parametrize("codec", NAMES)
@pytest.mark.parametrize("topic_codec", ["producer", "zstd"])
def test_the_max_timestamp_is_taken_from_the_records(tmp_path: Path, codec: str, topic_codec: str) -> None:
    log = real_log(tmp_path, config=LogConfig(compression_type=topic_codec))
    append(log, *(unstamped(batch(3, compression=codec), wrong) for wrong in (-1, NOW - 1)))
    assert [header.max_timestamp for header in headers(log)] == [NOW + 2, NOW + 2]
    assert log.offset_for_timestamp(NOW + 1, 6).offset == 1


@pytest.fixture(params=["copied from a leader", "found at the start"])
def log(request: pytest.FixtureRequest, tmp_path: Path) -> Log:
    """A sealed segment with 3 MB of old records, and behind them a new record in an unstamped batch."""
    log = real_log(tmp_path, config=KEPT_FOR_AN_HOUR)
    append(log, *(batch(size=100_000, timestamp=NOW - 2 * HOUR_MS) for _ in range(30)))
    log.appender.stage(unstamped(batch(base_offset=30, leader_epoch=0)), 0, NOW, REPLICATION)
    log.appender.roll(NOW)
    append(log, batch(timestamp=NOW + HOUR_MS))
    log.flush()
    if request.param == "copied from a leader":
        return log
    log.close(clean=True)
    return real_log(tmp_path, config=KEPT_FOR_AN_HOUR)


def test_a_stored_unstamped_batch_expires_by_the_age_of_its_records(log: Log) -> None:
    log.retention.apply(NOW + HOUR_MS)
    while log.retention.is_reading_timestamps:
        log.retention.apply(NOW + HOUR_MS)
    assert log.start_offset == 0
    log.retention.apply(NOW + HOUR_MS + 1)
    assert log.start_offset == 31


def test_a_stored_unstamped_batch_waits_for_the_minimum_compaction_lag(log: Log) -> None:
    assert {measure(log, 0, log.end_offset, NOW + HOUR_MS - 1).held_by for _ in range(5)} == {MIN_LAG}
    assert measure(log, 0, log.end_offset, NOW + HOUR_MS).bound == 31
