"""Runs the plan of a continuous query in steps. Each step turns new records into changes of the result."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.errors import UsageError
from logctl.sql.continuous.plan import QueryPlan

if TYPE_CHECKING:
    import duckdb

    from logctl.sql.schemas import SqlSchemas
    from logctl.wire.record_chunk import RecordChunk
    from logctl.wire.records import NewRecord


class FirstUnreadable(NamedTuple):
    topic: str
    partition: int
    offset: int
    reason: str


class StepResult(NamedTuple):
    """The counts are those of one step. `watermark_ms`: None until every partition has a stream time or is idle."""

    records_read: int = 0
    late: int = 0
    unreadable: int = 0
    failed_rows: int = 0
    watermark_ms: int | None = None
    first_unreadable: FirstUnreadable | None = None


class QueryPipeline:
    """All state is in tables of `database`, which serves this query alone. The caller begins and commits the
    transaction of a step, and may go on with the same object after a rollback. Create the object outside of it."""

    def __init__(self, database: duckdb.DuckDBPyConnection, plan: QueryPlan, schemas: SqlSchemas) -> None:
        raise UsageError("This version cannot run continuous queries.")

    def step(
        self,
        chunks: Mapping[str, Sequence[RecordChunk]],
        partitions: Collection[tuple[str, int]],
        idle: Collection[tuple[str, int]] = (),
        *,
        watermark_limit_ms: int | None = None,
    ) -> StepResult:
        """`chunks`: the new records by topic. `partitions`: (topic, partition) of all inputs. `idle`: the partitions
        that shall not hold the watermark back. `watermark_limit_ms`: the watermark does not rise above this time.

        To rebuild the state, replay the records with the committed watermark as the limit (-1 if there was none), call
        only those partitions idle that have been replayed to their end, and then call `restore_watermark`."""
        return StepResult()

    def restore_watermark(self, watermark_ms: int | None) -> None:
        """End a replay: raise the watermark and remove the state that has expired by then, without any output."""

    def records(self) -> list[NewRecord]:
        """The output of the last step, for the sink's topic."""
        return []

    def rows(self) -> list[tuple[Any, ...]]:
        """The output of the last step, in the sink's columns. A tombstone has nulls in all but the key columns."""
        return []

    def state_rows(self) -> int:
        return 0
