"""Topics, with the figures and faults that are read after their names. Faults are those that the health checks find."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.columns import Column, frequency, plain
from logctl.admin.listings.units import UNKNOWN
from logctl.admin.topics.listing import LISTED, REMOTE_SIZES, SIZED
from logctl.admin.topics.service_topics import is_service_state
from logctl.admin.topics.usage_listing import last_write_text
from logctl.admin.wording import counted
from logctl.common.errors import AccessDenied
from logctl.tui.control.actions import ONE, changes, names, opens, opens_row
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import HEALTH, TOPICS, read_rows, reasons
from logctl.tui.screens.sql import first_rows
from logctl.tui.screens.topic_page import FAULTS, faults_role, faults_text, figure_meter, records_text, topic_faults
from logctl.tui.view import Detail, ResourceView, field_lines
from logctl.tui.widgets.columns import ESSENTIAL, MUTED, NOT_READ, TableColumn, figure, listed
from logctl.tui.widgets.rate_columns import topic_rate_columns
from logctl.tui.widgets.styled import Line, table_lines

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore

_FIGURES: Final = "topic figures"
_READERS: Final = "topic readers"
_READERS_EVERY_S: Final = 15.0
_READERS_SHOWN: Final = 12
_SHORT_LIST: Final = 20
_PARTITIONS_SHOWN: Final = 30
_PARTITION_TITLES: Final = ("LEADER", "REPLICAS", "ISR", "FAULTS")
_FEW_PARTITIONS: Final = 500
"""Up to this number the figures of all topics are read, so that the list can be sorted by them."""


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
            from logctl.admin.usage.topic_readers import members_of_all_topics

            began_s = time.monotonic()
            by_topic, failures = members_of_all_topics(session.cluster, session.deadline)
            items = [{"name": topic, "readers": [*map(list, readers.items())]} for topic, readers in by_topic.items()]
            self._found = ReadItems(items, facts={"failures": reasons(failures)})
            self._due_s = began_s + max(_READERS_EVERY_S, 20 * (time.monotonic() - began_s))
        return self._found


def _retention(figures: Item) -> str | None:
    from logctl.admin.topics.figures import retention_text

    return retention_text(figures)


_RECORDS: Final = Column("RECORDS", records_text, number=True, value=lambda item: item["records"], spare=5)
_RATE: Final = frequency("RATE", "records_per_s", spare=3)
_LAST_WRITE: Final = Column("LAST-WRITE", last_write_text)
_RETENTION: Final = Column("RETENTION", _retention, value=lambda item: item["retention_ms"], spare=5)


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


class Topics(ResourceView):
    name = "topics"
    title = "Topics"
    actions = (
        opens("topics.messages", "Records", "messages", "enter|m"),
        changes("topics.create", "New topic", ("topic", "create"), key="n", takes=0),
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
        changes("topics.clone", "Clone", ("topic", "clone"), lambda items: {"source": items[0]["name"]}, "K", ONE),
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
        is_small = (
            len(topics) <= _FEW_PARTITIONS and sum(row["partitions"] for row in topics.values()) <= _FEW_PARTITIONS
        )
        wanted = list(topics) if is_small else [name for name in visible if name in topics]
        if not wanted:
            return ReadItems(())
        return ReadItems(
            [found._asdict() for found in figure_meter(session).look(session.cluster, wanted, session.deadline)]
        )

    def columns(self) -> Sequence[TableColumn]:
        name, partitions, replication, *others = map(listed, LISTED.columns)
        size, on_disk = (figure(column, self.store, SIZES.name) for column in SIZED.columns[2:4])
        faults = listed(plain("FAULTS", "faults"), lambda item: faults_role(self._faults(item)))
        return [
            name,
            partitions._replace(spare=2),
            replication._replace(spare=4),
            size._replace(spare=1),
            on_disk._replace(spare=8),
            *(figure(column, self.store, _FIGURES, missing=NOT_READ) for column in (_RECORDS, _RATE)),
            *topic_rate_columns(self.store, (2, 4)),
            figure(_RETENTION, self.store, _FIGURES, missing=NOT_READ)._replace(least=10),
            TableColumn("READERS", self._readers_text, self._reader_count, number=True, spare=6),
            faults._replace(text=self._faults_text, value=self._faults_value, field="", spare=ESSENTIAL, least=18),
            *(column._replace(spare=9) for column in others),
        ]

    @cached_property
    def _cells(self) -> Mapping[str, Callable[[Item], str]]:
        return {column.title: column.text for column in self.columns()}

    def detail(self, item: Item, width: int) -> Detail | None:
        cells, faults = self._cells, self._faults(item)
        is_moving = any(move["topic"] == item["name"] for move in self.store.fact(HEALTH.name, "moves") or ())
        fields: list[tuple[str, str | Line]] = [
            ("partitions", f"{item['partitions']:,}, replication {item['replication_factor']}{', moving' * is_moving}"),
            ("size", cells["SIZE"](item)),
            ("on disk", cells["ON-DISK"](item)),
            *self._remote_fields(item),
            ("records", cells["RECORDS"](item)),
            ("rate", cells["RATE"](item)),
            *((title.lower(), text) for title in ("IN", "OUT") if (text := cells[title](item)) != UNKNOWN),
            ("last write", figure(_LAST_WRITE, self.store, _FIGURES, missing=NOT_READ).text(item)),
            ("retention", cells["RETENTION"](item)),
            ("readers", self._reader_names(item)),
            ("faults", [(faults_text(faults) or self._faults_text(item), faults_role(faults))]),
        ]
        return Detail(item["name"], [*field_lines(fields, width), *self._partition_lines(item, width)])

    def _remote_fields(self, item: Item) -> list[tuple[str, str]]:
        sizes = self.store.item(SIZES.name, item["name"]) or {}
        shown = REMOTE_SIZES[:2] if "remote_bytes" in sizes else ()
        return [(column.title.lower(), str(column.cell(sizes))) for column in shown]

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        """The partitions of a faulty topic, and of any topic if the list is short and leaves the pane large."""
        if not self._faults(item) and len(self.items()) > _SHORT_LIST:
            return ()
        from logctl.tui.screens.partitions import Partitions

        return Partitions(self.store, item["name"]).sources()[:1]

    def _partition_lines(self, item: Item, width: int) -> list[Line]:
        """The faulty partitions first."""
        partitions = [partition for source in self.detail_sources(item) for partition in self.store.items(source.name)]
        if not partitions:
            return []
        from logctl.tui.screens.partitions import Partitions

        number = listed(plain("PARTITION", "partition", number=True))
        columns = [column for column in Partitions(self.store).columns() if column.title in _PARTITION_TITLES]
        shown = sorted(partitions, key=lambda partition: not partition["faults"])[:_PARTITIONS_SHOWN]
        return table_lines([number, *columns], shown, width)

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

    def _reader_names(self, item: Item) -> Line:
        readers = self._readers(item)
        if readers is None:
            return [(NOT_READ, MUTED)]
        spans = [
            span
            for group, members in readers[:_READERS_SHOWN]
            for span in (
                (", ", ""),
                (group, ""),
                (f" ({counted(members, 'member') if members else 'no members'})", MUTED),
            )
        ][1:]
        more = [(f" and {len(readers) - _READERS_SHOWN:,} more", "")] if len(readers) > _READERS_SHOWN else []
        doubt = "; groups that could not be checked may also read the topic"
        unread = [(doubt, MUTED)] if self.store.fact(_READERS, "failures") else []
        return [*(spans or [("none", MUTED)]), *more, *unread]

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
