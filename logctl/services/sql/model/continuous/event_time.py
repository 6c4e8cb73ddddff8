"""The stream time of each input partition and the query's watermark, stored with the state.

A partition's stream time is its highest ROWTIME so far. The watermark is the lowest stream time of the partitions that
are not idle, or the highest if all are idle. It never falls, and the table of a stream-table join does not move it.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Final

import duckdb

from logctl.services.sql.model.continuous.plan import QueryPlan

# Precedes every ROWTIME.
NO_TIME: Final = -1
ALL_PARTITIONS: Final = -1
IDLE_AFTER_S: Final = 3.0
_LONG_IDLE_AFTER_S: Final = 3600.0
_SMALL_STATE_ROWS: Final = 200_000

ClosingTimes = dict[int, int]
"""The time up to which windows are closed: for each partition of the source, or for ALL_PARTITIONS."""


@dataclass
class EventTime:
    """`stream_times_ms`: by side (see `QueryPlan.sides`) and partition."""

    stream_times_ms: dict[str, dict[int, int]]
    watermark_ms: int = NO_TIME

    @staticmethod
    def create_table(database: duckdb.DuckDBPyConnection) -> None:
        database.execute(
            "CREATE TABLE IF NOT EXISTS state_event_time AS "
            f"""SELECT '{{"l": [], "r": []}}' AS stream_times, {NO_TIME}::BIGINT AS watermark_ms"""
        )

    @classmethod
    def load(cls, database: duckdb.DuckDBPyConnection) -> EventTime:
        [(text, watermark_ms)] = database.execute("SELECT stream_times, watermark_ms FROM state_event_time").fetchall()
        return cls({side: dict(pairs) for side, pairs in json.loads(text).items()}, watermark_ms)

    def store(self, database: duckdb.DuckDBPyConnection) -> None:
        text = json.dumps({side: list(times.items()) for side, times in self.stream_times_ms.items()})
        database.execute(f"UPDATE state_event_time SET stream_times = '{text}', watermark_ms = {self.watermark_ms}")

    def highest_ms(self, sides: Collection[str]) -> int:
        times_ms = (time_ms for side in sides for time_ms in self.stream_times_ms.get(side, {}).values())
        return max(times_ms, default=NO_TIME)

    def reached_ms(
        self, topics: Mapping[str, str], partitions: Collection[tuple[str, int]], idle: Collection[tuple[str, int]]
    ) -> int:
        """The lowest stream time of the partitions that are not idle, or the highest stream time if all are idle.

        `topics`: by side, for the inputs that move the watermark."""
        idle = set(idle)
        active = [
            self.stream_times_ms.get(side, {}).get(partition, NO_TIME)
            for side, side_topic in topics.items()
            for topic, partition in partitions
            if topic == side_topic and (topic, partition) not in idle
        ]
        return min(active) if active else self.highest_ms(topics)


def default_idle_s(plan: QueryPlan, state_rows: int, *, has_readers: bool = False) -> float:
    """Return how long a silent partition holds the watermark back. Where the watermark only frees state, waiting delays
    no result, and keeps the records of sources that arrive in turn."""
    only_frees_state = plan.window is not None and not (plan.emit_final or plan.joins or has_readers)
    waits_long = only_frees_state and not plan.has_partition_time and state_rows < _SMALL_STATE_ROWS
    return _LONG_IDLE_AFTER_S if waits_long else IDLE_AFTER_S


class SettledTime:
    """The highest stream time as it was `delay_s` ago. An idle input lets the watermark rise only this far, because the
    records of a burst reach the partitions a moment apart. The moments that are passed in must not fall."""

    def __init__(self, delay_s: float) -> None:
        self.highest_ms = self._settled_ms = NO_TIME
        self.delay_s = delay_s
        self._rises: deque[tuple[float, int]] = deque()

    def note(self, now_s: float, highest_ms: int) -> None:
        if highest_ms > self.highest_ms:
            self.highest_ms = highest_ms
            self._rises.append((now_s, highest_ms))
            self.settled_ms(now_s)

    def settled_ms(self, now_s: float) -> int:
        while self._rises and now_s - self._rises[0][0] >= self.delay_s:
            self._settled_ms = self._rises.popleft()[1]
        return self._settled_ms
