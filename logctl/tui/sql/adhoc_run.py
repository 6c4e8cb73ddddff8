"""One statement that is answered in a thread beside the screen, with a bounded number of rows."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError, UsageError, unexpected
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions
from logctl.services.sql.admin.result_values import is_number_type, unique_names, value_text
from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import MUTED, TableColumn

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.cluster import ShownCluster

ROWS_MAX: Final = 10_000
CHARACTERS_MAX: Final = 16 << 20
_CELL_CHARACTERS_MAX: Final = 300
_PROGRESS_INTERVAL_S: Final = 0.2


class AdhocRun:
    """Only its thread writes the attributes, and it replaces lists whole. `on_change` is called in that thread."""

    def __init__(self, text: str, cluster: ShownCluster) -> None:
        self.text = text
        self.on_change: Callable[[], object] = lambda: None
        self.names: Sequence[str] = ()
        self.types: Sequence[str] = ()
        self.columns: Sequence[TableColumn] = ()
        self.items: Sequence[Item] = ()
        self.notices: Sequence[str] = ()
        self.error: LogctlError | None = None
        self.progress = (0, 0)
        """The records that were read, and their total."""
        self.is_running = True
        self.is_endless = self.is_cut = self.is_stopped = False
        self.started_ms = int(time.time() * 1000)
        self.took_s = 0.0
        pairs = [pair.partition("=") for pair in cluster.target.properties]
        self.masks = [rule for name, _, rules in pairs if name == "logctl.mask" for rule in rules.split()]
        """Those of the dashboard's flags."""
        self._cluster = cluster
        self._cancelled = threading.Event()
        self._session: Session | None = None
        self._answer: SqlAnswer | None = None
        self._characters = 0
        self._reported_s = 0.0
        self._thread = threading.Thread(target=self._work, name="run an ad-hoc query")

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """From any thread. The rows so far stay."""
        self._cancelled.set()
        if (answer := self._answer) is not None:
            answer.cancel()
        elif (session := self._session) is not None:
            session.deadline.cancel()

    def _work(self) -> None:
        started_s = time.monotonic()
        try:
            with self._cluster.connect() as self._session:
                self._ask(self._session)
        except Exception as error:  # the screen shows it
            if not self._cancelled.is_set():
                self.error = error if isinstance(error, LogctlError) else unexpected(error)
        self.is_stopped = self._cancelled.is_set() and not self.is_cut
        self.took_s = time.monotonic() - started_s
        self._session = self._answer = None
        self.is_running = False
        self.on_change()

    def _ask(self, session: Session) -> None:
        from logctl.services.sql.admin.statements import prepare

        answer = prepare(session, self.text, SqlOptions(on_progress=self._progressed, cancelled=self._cancelled))
        if not isinstance(answer, SqlAnswer):
            raise UsageError(
                "the dashboard's SQL view cannot run a statement that changes the cluster",
                "type `:query apply` in the dashboard to run the statement",
            )
        self._answer, self.is_endless = answer, answer.is_endless
        try:
            with answer:
                self.names = unique_names([column.name for column in answer.columns])
                self.types = [column.type for column in answer.columns]
                self.columns = _table_columns(self.names, self.types)
                self.on_change()
                for batch in answer.batches():
                    self._add(batch)
                    self.notices = list(answer.notices)
                    if self.is_cut or self._is_unwanted():
                        break
        finally:
            self.notices = list(answer.notices)

    def _is_unwanted(self) -> bool:
        """The process waits for this thread to remove its temporary files, also if the dashboard has crashed."""
        if not threading.main_thread().is_alive():
            self._cancelled.set()
        return self._cancelled.is_set()

    def _add(self, batch: Sequence[Sequence[Any]]) -> None:
        added: list[Item] = []
        for row in batch:
            number = len(self.items) + len(added) + 1
            if number > ROWS_MAX or self._characters > CHARACTERS_MAX:
                self.is_cut = True
                break
            texts = {_field(index): value_text(value) for index, value in enumerate(row)}
            self._characters += sum(map(len, texts.values()))
            added.append({"name": f"row {number}", "values": row, **texts})
        if added:
            self.items = [*self.items, *added]
            self.on_change()

    def _progressed(self, records_read: int, records_total: int) -> None:
        self.progress = records_read, records_total
        if not self._is_unwanted() and time.monotonic() - self._reported_s >= _PROGRESS_INTERVAL_S:
            self._reported_s = time.monotonic()
            self.on_change()

    def texts(self, item: Item) -> dict[str, str]:
        """The whole values of a row, by the names of their columns."""
        return {name: item[_field(index)] for index, name in enumerate(self.names)}


def _field(index: int) -> str:
    return f"column {index}"


def _table_columns(names: Sequence[str], types: Sequence[str]) -> list[TableColumn]:
    """Filters expect titles in upper case. A narrow window leaves columns out from the right."""
    titles = unique_names([neutral(name).upper() for name in names])
    return [_table_column(index, title, is_number_type(types[index])) for index, title in enumerate(titles)]


def _table_column(index: int, title: str, is_number: bool) -> TableColumn:
    field = _field(index)

    def text(item: Item) -> str:
        whole: str = item[field]
        return neutral(whole if len(whole) <= _CELL_CHARACTERS_MAX else f"{whole[:_CELL_CHARACTERS_MAX]}…")

    def value(item: Item) -> Any:
        found = item["values"][index]
        if isinstance(found, Decimal):
            return float(found)
        return found if found is None or is_number else item[field]

    def style(item: Item) -> str:
        return MUTED if item["values"][index] is None else ""

    return TableColumn(title, text, value, is_number, spare=1, style=style, field=field)
