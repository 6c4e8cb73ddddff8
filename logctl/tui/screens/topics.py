"""Topics, with the figures and faults that are read after their names. Faults are those that the health checks find."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.lag.listing import topic_lag_text
from logctl.admin.listings.columns import Column, frequency, plain
from logctl.admin.listings.units import NOT_READ, UNKNOWN, rate_count_text
from logctl.admin.listings.wording import counted
from logctl.admin.topics.listing import LISTED, REMOTE_SIZES, SIZED
from logctl.admin.topics.service_topics import is_service_state
from logctl.admin.topics.usage_listing import last_write_text, retained_ms
from logctl.common.errors import AccessDenied
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.control.actions import ONE, Action, Dashboard, changes, names, opens, opens_row
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import HEALTH, TOPICS, read_rows, reasons
from logctl.tui.panes.parts import packed_fields
from logctl.tui.panes.topic import TopicPane, traffic_charts
from logctl.tui.screens.partitions import Partitions
from logctl.tui.screens.sql import first_rows
from logctl.tui.screens.topic_page import (
    FAULTS,
    faults_role,
    faults_text,
    figure_meter,
    owner_lines,
    owner_source,
    records_text,
    topic_faults,
)
from logctl.tui.view import Detail, PaneTable, ResourceView
from logctl.tui.widgets.columns import ESSENTIAL, MUTED, TableColumn, figure, listed
from logctl.tui.widgets.rate_columns import topic_rate_columns
from logctl.tui.widgets.styled import Line, Span, cut

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore

_FIGURES: Final = "topic figures"
_READERS: Final = "topic readers"
_READERS_EVERY_S: Final = 15.0
_TOPICS_PER_PAGE: Final = 500


def _sizes(session: Session, visible: Sequence[str]) -> ReadItems:
    try:
        return read_rows(session, "topic size")
    except AccessDenied:
        return ReadItems((), {"sizes": "reading topic sizes needs the describe permission on the cluster"})


SIZES: Final = PolledSource("topic sizes", 10.0, _sizes)


class _Readers:
    """Reads the groups of all topics, after the first rows are shown; scrolling does not read them again."""

    def __init__(self) -> None:
        self._found = ReadItems((), facts={"is_pending": True})
        self._due_s = 0.0

    def __call__(self, session: Session, visible: Sequence[str]) -> ReadItems:
        if visible and time.monotonic() >= self._due_s:
            from logctl.admin.groups.topic_readers import members_of_all_topics

            began_s = time.monotonic()
            by_topic, failures = members_of_all_topics(session.cluster, session.deadline)
            items = [{"name": topic, "readers": [*map(list, readers.items())]} for topic, readers in by_topic.items()]
            self._found = ReadItems(items, facts={"failures": reasons(failures)})
            self._due_s = began_s + max(_READERS_EVERY_S, 20 * (time.monotonic() - began_s))
        return self._found


def _retention(figures: Item) -> str | None:
    from logctl.admin.topics.figures import retention_text

    return retention_text(figures)


def _rate_text(figures: Item) -> str:
    """Format the rate, which takes a second read."""
    is_coming = figures["records_per_s"] is None and figures["records"] is not None
    return NOT_READ if is_coming else rate_count_text(figures["records_per_s"])


_RECORDS: Final = Column("RECORDS", records_text, number=True, value=lambda item: item["records"], spare=2)
_RATE: Final = frequency("WRITES", "records_per_s", spare=3)._replace(cell=_rate_text)
_LAST_WRITE: Final = Column("LAST-WRITE", last_write_text)
_RETENTION: Final = Column("RETENTION", _retention, value=retained_ms, spare=5, unit="ms")


def _to_alter(first_argument: str) -> Callable[[Sequence[Item]], Mapping[str, Any]]:
    return lambda items: {**names("topic")(items), first_argument: None}


def to_compact(items: Sequence[Item]) -> Mapping[str, Any]:
    """Waits, so that the result has the sizes before and after."""
    return {**names("topics")(items), "wait": True}


def _to_grant(items: Sequence[Item]) -> Mapping[str, Any]:
    """The form begins with the right to read."""
    return {"principal": None, "operation": ["read"], **names("topic")(items)}


def _to_empty(items: Sequence[Item]) -> Mapping[str, Any]:
    return {**names("topics")(items), "to_latest": True}


def _write_record(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.screens.messages import Messages

    dashboard.open("messages", items[0]["name"])
    if isinstance(dashboard.view, Messages):
        dashboard.view.pending_key = "n"


class Topics(ResourceView):
    name = "topics"
    title = "Topics"
    has_charts = True
    actions = (
        opens("topics.messages", "Records", "messages", "enter|m"),
        changes("topics.create", "New topic", ("topic", "create"), key="n", takes=0),
        Action("topics.write", "Write a record", _write_record, "", ONE, ("record", "produce")),
        opens("topics.readers", "Readers", "readers", "l"),
        opens("topics.clients", "Clients", "clients", "W"),
        changes("topics.move", "Move", ("reassign", "execute"), names("topic"), "M"),
        changes("topics.retention", "Retention", ("topic", "alter"), _to_alter("config")),
        changes("topics.trigger", "Compact now", ("compact", "trigger"), to_compact, "X", hint=False, review=True),
        changes("topics.grant", "Grant access", ("acl", "grant"), _to_grant, "A", hint=False),
        changes("topics.quota", "Limit its consumers", ("quota", "set"), names("topic"), "L", ONE, hint=False),
        changes("topics.add-partitions", "Add partitions", ("topic", "alter"), _to_alter("partitions")),
        changes("topics.alter", "Edit", ("topic", "alter"), _to_alter("partitions"), "e"),
        changes("topics.empty", "Empty", ("topic", "trim"), _to_empty, review=True),
        changes("topics.delete", "Delete", ("topic", "delete"), names("topics"), "ctrl+d"),
        opens("topics.partitions", "Partitions", "partitions", "P", hint=False),
        opens("topics.configs", "Settings", "configs", "s"),
        opens("topics.acls", "ACLs", "topic-acls"),
        opens_row("topics.sql", "SQL query", lambda item: ("sql", first_rows(item["name"])), "S")._replace(hint=False),
        changes("topics.clone", "Clone", ("topic", "clone"),
                lambda items: {"source": items[0]["name"], "target": items[0]["name"] + "-copy"}, "K", ONE),
        changes("topics.copy-records", "Copy records", ("record", "copy"),
                lambda items: {"source": items[0]["name"], "target": None, "to_origin": False, "create": False,
                               "start": None, "stop": None, "group": None}, "", ONE),
    )  # fmt: skip

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        figures = PolledSource(_FIGURES, 3.0, self._read_figures, of_window=True)
        self._sources = (TOPICS, SIZES, figures, PolledSource(_READERS, 5.0, _Readers(), of_window=True))

    def sources(self) -> Sequence[PolledSource]:
        return self._sources

    def _read_figures(self, session: Session, visible: Sequence[str]) -> ReadItems:
        """In a worker thread, which takes from the store only the rows of a finished reading."""
        topics = self.store.value(TOPICS.name).by_name
        wanted = [name for name in visible if name in topics]
        items: list[Item] = []
        for start in range(0, len(wanted), _TOPICS_PER_PAGE):
            page = wanted[start : start + _TOPICS_PER_PAGE]
            items += (found._asdict() for found in figure_meter(session).look(session.cluster, page, session.deadline))
        return ReadItems(items)

    def columns(self) -> Sequence[TableColumn]:
        name, partitions, replication, *others = map(listed, LISTED.columns)
        size, on_disk = (figure(column, self.store, SIZES.name) for column in SIZED.columns[2:4])
        faults = listed(plain("FAULTS", "faults"), lambda item: faults_role(self._faults(item)))
        return [
            name,
            partitions._replace(spare=2),
            replication._replace(spare=2),
            size._replace(spare=1),
            on_disk._replace(spare=8),
            *(figure(column, self.store, _FIGURES, missing=NOT_READ) for column in (_RECORDS, _RATE)),
            *topic_rate_columns(self.store, (4, 5)),
            figure(_RETENTION, self.store, _FIGURES, missing=NOT_READ)._replace(least=10),
            TableColumn(
                "READERS",
                self._readers_text,
                self._reader_count,
                number=True,
                spare=6,
                unit="names",
                is_minimum=lambda item: self.store.fact(_READERS, "failures"),
                source=_READERS,
            ),
            faults._replace(
                text=self._faults_text,
                value=self._faults_value,
                field="",
                spare=ESSENTIAL,
                least=18,
                source=HEALTH.name,
            ),
            *(column._replace(spare=9) for column in others),
        ]

    @cached_property
    def _cells(self) -> Mapping[str, Callable[[Item], str]]:
        return {column.title: column.text for column in self.columns()}

    def detail(self, item: Item, width: int) -> Detail | None:
        pane, partitions = self._pane(item), Partitions(self.store, item["name"])
        of_partitions = pane.partition_table(partitions.items(), {col.title: col for col in partitions.columns()})
        readers = pane.reader_table()
        lines = packed_fields([*self._fields(item), *pane.skew_fields()], width)
        lines.append(cut([("readers ", MUTED), *self._reader_names(item, readers)], width))
        owner = self.store.item(owner_source(item["name"]).name, item["name"])
        lines += (cut(line, width) for line in owner_lines(owner))
        is_moving = any(move["topic"] == item["name"] for move in self.store.fact(HEALTH.name, "moves") or ())
        shape = f"{counted(item['partitions'], 'partition')}, replication {item['replication_factor']}"
        title = f"{item['name']}  {shape}{', moving' * is_moving}"
        return Detail(title, lines, [of_partitions, pane.writer_table(), readers])

    def _fields(self, item: Item) -> list[tuple[str, Span]]:
        cells, faults = self._cells, self._faults(item)
        sizes = self.store.item(SIZES.name, item["name"]) or {}
        remote = REMOTE_SIZES[:2] if "remote_bytes" in sizes else ()
        is_written = (self.store.item(_FIGURES, item["name"]) or {}).get("records_per_s")
        texts = [
            ("size", cells["SIZE"](item)),
            ("on disk", cells["ON-DISK"](item)),
            *((column.title.lower(), str(column.cell(sizes))) for column in remote),
            ("records", cells["RECORDS"](item)),
            ("retention", cells["RETENTION"](item)),
            ("last write", "" if is_written else figure(_LAST_WRITE, self.store, _FIGURES).text(item)),
        ]
        return [("faults", (faults_text(faults), faults_role(faults))), *((label, (text, "")) for label, text in texts)]

    def charts(self, item: Item) -> ChartSet:
        return traffic_charts(self.store, item["name"])

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return (
            Partitions(self.store, item["name"]).sources()[0],
            *self._pane(item).sources(),
            owner_source(item["name"]),
        )

    def _pane(self, item: Item) -> TopicPane:
        return TopicPane(self.store, item["name"], lambda: self._readers(item) or ())

    def faulty(self, item: Item) -> bool:
        return bool(self._faults(item))

    def internal(self, item: Item) -> bool:
        """A fault is shown wherever it is."""
        return (bool(item["internal"]) or is_service_state(item["name"])) and not self._faults(item)

    def _readers(self, item: Item) -> Sequence[tuple[str, int]] | None:
        """Each group with its members that read the topic; None until the groups were read."""
        if self.store.reading(_READERS).value is None or self.store.fact(_READERS, "is_pending"):
            return None
        readers: Sequence[tuple[str, int]] = (self.store.item(_READERS, item["name"]) or {}).get("readers", ())
        return readers

    def _reader_count(self, item: Item) -> int | None:
        readers = self._readers(item)
        return None if readers is None else len(readers)

    def _readers_text(self, item: Item) -> str:
        """With a plus if some groups could not be read."""
        count = self._reader_count(item)
        return NOT_READ if count is None else f"{count:,}{'+' * bool(self.store.fact(_READERS, 'failures'))}"

    def _reader_names(self, item: Item, readers: PaneTable) -> Line:
        """Return the readers in one line, since a small pane has no room for their table."""
        if self._readers(item) is None:
            return [(NOT_READ, MUTED)]
        spans: list[Span] = []
        for reader in readers.items:
            members = counted(reader["members"], "member") if reader["members"] else "no members"
            lag = "" if reader["lag"] is None else f" lag {topic_lag_text(reader)}"
            spans += [(", " if spans else "", ""), (reader["name"], ""), (f" ({members}){lag}", MUTED)]
        doubt = "; groups that could not be checked may also read the topic"
        unread = [(doubt, MUTED)] if self.store.fact(_READERS, "failures") else []
        return [*(spans or [("none", MUTED)]), *unread]

    def _faults(self, item: Item) -> dict[str, int]:
        return topic_faults(self.store, item["name"])

    def _faults_text(self, item: Item) -> str:
        if self.store.reading(HEALTH.name).value is None:
            return NOT_READ
        return faults_text(self._faults(item)) or UNKNOWN

    def _faults_value(self, item: Item) -> tuple[int, ...] | None:
        faults = self._faults(item)
        return tuple(faults.get(name, 0) for name in FAULTS) if faults else None

    def command(self) -> str:
        return "logctl topic list"


VIEW = Topics
