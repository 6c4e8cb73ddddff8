"""The options of a SQL statement, and its answer: columns, rows in batches, and notices. No heavy imports."""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from logctl.common.errors import OperationFailed, PartialFailure
from logctl.services.sql.model.continuous.plan import SqlColumn

if TYPE_CHECKING:
    from logctl.services.sql.model.ksql.statements import SetProperty

SqlRow = tuple[Any, ...]


class OutdatedRelation(OperationFailed):
    """A strict query reads a stream or table that may lack results."""


class GapNotice(str):
    """A notice that the result lacks records or values."""

    __slots__ = ()


class SqlOptions(NamedTuple):
    """`strict`: an unreadable record, a failed calculation or an outdated stream or table is an error. So are records
    that queries have dropped and a hidden topic with another answer, unless `is_playbook_check`.
    `masks`: masking rules beside the context's, which always hold.
    `memory_bytes`: DuckDB's limit. `parquet_file`: the rows of an ad-hoc query go there, and the answer has none.
    `allowed_files`: the files that an ad-hoc query may read. `from_beginning`: SET 'auto.offset.reset'; None if it was
    not set. `on_progress(records_read, records_total)` is called on the caller's thread. `cancelled`: set it from any
    thread to stop an ad-hoc query that has not returned its answer yet; `ask` then raises Cancelled.
    `merges_updates`: SET 'cache.max.bytes.buffering' above 0. `idle_wait_ms`: SET 'max.task.idle.ms'.
    `max_dropped`: how many records each upstream query may have dropped. `accepts_gaps`: --no-strict."""

    strict: bool = False
    masks: tuple[str, ...] = ()
    memory_bytes: int = 256 << 20
    parquet_file: Path | None = None
    allowed_files: tuple[str, ...] = ()
    engine: str = "logctl"
    from_beginning: bool | None = None
    on_progress: Callable[[int, int], None] = lambda records_read, records_total: None
    cancelled: threading.Event | None = None
    merges_updates: bool = False
    idle_wait_ms: int | None = None
    max_dropped: int = 0
    accepts_gaps: bool = False
    is_playbook_check: bool = False

    def with_property(self, statement: SetProperty, initial: SqlOptions) -> SqlOptions:
        """Return the options after a SET. UNSET restores the value of `initial`."""
        value: Any = getattr(initial, statement.option) if statement.value is None else statement.value
        return self._replace(**{statement.option: value})


class SqlAnswer:
    """Use it as a context manager. `notices`: sentences for stderr, complete after the last batch; the list that is
    passed in is kept, so the source of the batches can append to it. `is_endless`: a push query.

    Values are exact: None, bool, int, float, Decimal, str, bytes, date, time, datetime, timedelta, UUID, list, dict."""

    def __init__(
        self,
        columns: Sequence[SqlColumn],
        batches: Iterable[list[SqlRow]] = (),
        notices: list[str] | None = None,
        *,
        on_cancel: Callable[[], None] = lambda: None,
        on_close: Callable[[], None] = lambda: None,
        is_endless: bool = False,
    ) -> None:
        self.columns = tuple(columns)
        self.notices = [] if notices is None else notices
        self.is_endless = is_endless
        self.is_cancelled = False
        self._batches = iter(batches)
        self._on_cancel = on_cancel
        self._on_close = on_close

    def batches(self) -> Iterator[list[SqlRow]]:
        """The rows, once. A push query gives empty lists while it waits. Ends early after `cancel`."""
        while not self.is_cancelled and (batch := next(self._batches, None)) is not None:
            yield batch

    def incompleteness(self) -> PartialFailure | None:
        """Return the error of a result that lacks something, after its last batch."""
        if not (count := sum(isinstance(notice, GapNotice) for notice in self.notices)):
            return None
        message = f"the result is incomplete, as {count} of its notices say{'s' * (count == 1)}"
        return PartialFailure(message, [], "add --no-strict to accept such a result")

    def cancel(self) -> None:
        """From any thread."""
        self.is_cancelled = True
        self._on_cancel()

    def close(self) -> None:
        try:
            if isinstance(self._batches, Generator):
                self._batches.close()
        finally:
            self._on_close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
