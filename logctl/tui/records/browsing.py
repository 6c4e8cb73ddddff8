"""The records of one topic beside the screen: one operation at a time, each in a thread with a connection.

Theory of operation
-------------------
An operation is a function of `admin/records/browse` that yields pages. Its thread keeps the newest page with the rows
of the table, which are made there too, and calls `changed` at most ten times a second. The thread pauses after each
key. A new operation stops the one before, whose pages are dropped. Only the thread of the screen begins operations.

Records are decoded, masked and searched by `RecordSelection`, as in the shell. A search begins where the operator
went last: from the end it looks at older and older records, from any other position at newer ones.
The page of another search is dropped at once, so that rows, counts and range always belong to the present search.

When the topic is deleted and created again, everything that was read is dropped, and reading begins at the new end.
"""

from __future__ import annotations

import gc
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.admin.records.browse import (
    BrowsedRecord,
    RecordPage,
    TopicRecreated,
    TopicScan,
    around,
    at_position,
    follow,
    newer,
    newest,
    older,
    read_again,
    rest,
)
from logctl.admin.records.internal_topics import internal_reader
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.record_fields import RecordField, parse_field
from logctl.admin.records.search.matching import RecordSearch
from logctl.admin.records.search.selection import RecordSelection
from logctl.admin.records.text import Forms
from logctl.admin.records.topic_formats import TopicFormat, formats_of
from logctl.client.names import check_name
from logctl.client.positions import END, Position, PositionKind, parse_position
from logctl.common.errors import Cancelled, LogctlError, UsageError, unexpected
from logctl.tui.records.record_rows import add_fields, row

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.cluster import ShownCluster
    from logctl.tui.data.collect import Collector, Item

Pages = Callable[[TopicScan], Iterator[RecordPage]]

_REPORT_EVERY_S: Final = 0.1
_SEARCH_REPORT_EVERY_S: Final = 0.3
_KEY_PAUSE_S: Final = 0.05
"""After a key, an operation leaves the interpreter to the screen for so long."""
_WORK_S: Final = 0.02
"""An operation works so long between two pauses, so that it ends also while a key is held."""
_RECREATED: Final = "topic {topic} was deleted and created again: view reloaded"
_REPLACED: Final = "some offsets of topic {topic} hold different records than at the previous read"


class _Operation:
    """One operation. It may be stopped before it has a session."""

    def __init__(self, pages: Pages, selection: RecordSelection) -> None:
        self.pages = pages
        self.selection = selection
        self.is_stopped = False
        self._session: Session | None = None
        self.pause_until_s = self._resumed_s = 0.0

    def begin(self, session: Session) -> None:
        self._session = session
        self.check()

    def check(self) -> None:
        if self.is_stopped:
            raise Cancelled("the dashboard cancelled its read of the topic's records")

    def give_way(self) -> None:
        """Wait while the screen handles a key. Called in the operation's thread."""
        now_s = time.monotonic()
        if now_s < self.pause_until_s and now_s - self._resumed_s >= _WORK_S:
            time.sleep(self.pause_until_s - now_s)
            self._resumed_s = time.monotonic()

    def stop(self) -> None:
        self.is_stopped = True
        if self._session is not None:
            self._session.deadline.cancel()


def _follow_from_end(scan: TopicScan) -> Iterator[RecordPage]:
    yield from follow(scan, newest(scan))


def _rest_then_follow(page: RecordPage, scan: TopicScan) -> Iterator[RecordPage]:
    searched = page
    for searched in rest(scan, page):
        yield searched
    yield from follow(scan, searched if searched.is_last else newest(scan))


def _nothing() -> None:
    pass


def _is_replaced(before: BrowsedRecord, now: BrowsedRecord) -> bool:
    """The same record may be cut on one page and whole on the next."""
    return before.record != now.record and before.is_cut == now.is_cut


class TopicBrowsing:
    """The screen reads its attributes; `changed` is called in other threads when they have changed."""

    def __init__(
        self, topic: str, partition: int | None, cluster: ShownCluster, collector: Collector, forms: Forms | None = None
    ) -> None:
        """`forms`: in place of those of logctl.format.

        Raises UsageError for settings of the context that cannot be used: nothing is shown unmasked."""
        self.topic = topic
        self.partition = partition
        self.properties = list(cluster.target.properties)
        """Those that a shell command needs beside the cluster's flags."""
        self._new_reading = partial(RecordReading, cluster.target, cluster.connection_settings)
        usual = self._new_reading(DecodingChoice(reads_internal=True))
        self.masks = usual.settings.masks
        self.usual_forms = formats_of(topic, usual.rules)
        self._use(self._reading_as(forms) if forms else usual)
        self._selection = RecordSelection(self._reading)
        self.page = RecordPage()
        self.items: Sequence[Item] = ()
        self.error: LogctlError | None = None
        self.is_running = False
        self.is_following = False
        self.newest_last = True
        """Whether the cursor belongs on the last record of the page."""
        self.wanted_offset: int | None = None
        """The cursor belongs on the first record from this offset on, whatever `newest_last` is."""
        self.number = 0
        """Counts the operations."""
        self.search_text = ""
        self.search_fault = ""
        """Why the text that is being typed cannot be read."""
        self.notice = ""
        """Why shown records were replaced; until the next operation."""
        self.topic_id: bytes | None = None
        """Of the topic that the page is from."""
        self.is_outdated = False
        """Whether an operation has found another topic id, and waits for `start_over`."""
        self.changed: Callable[[], None] = lambda: None
        self._collector = collector
        self._search_ms = 0
        """The moment that relative times of the search refer to."""
        self._position = END
        self._unsearched = RecordPage(), True
        """The page before the search, and `newest_last` of it."""
        self._operation: _Operation | None = None
        self._rows: dict[str, Item] = {}
        self._taking = threading.Lock()
        """A stopped operation must not put its page or topic id in place of a newer one."""
        self._fields: Mapping[str, RecordField] = {}
        self._again: Callable[[], None] = self.start

    @property
    def terms(self) -> RecordSearch | None:
        return self._selection.search

    @property
    def binary_warning(self) -> str:
        return self._selection.binary_warning

    def no_match_notes(self) -> list[str]:
        """Return what may explain a search without a match."""
        return self._selection.result_notes(has_matches=False)

    def _reading_as(self, forms: Forms) -> RecordReading:
        """Raises UsageError for formats that cannot be used."""
        chosen = {part: form for part, form in forms._asdict().items() if form != getattr(self.usual_forms, part)}
        reading = self._new_reading(DecodingChoice(chosen, reads_internal=True))
        reading.decodes(self.topic)
        return reading

    def _use(self, reading: RecordReading) -> None:
        self._reading, self.decoder, self.schemas = reading, reading.decoder, reading.schemas
        self.format = TopicFormat(reading.forms_of(self.topic), internal_reader(self.topic))

    # -- what the operator does ----------------------------------------------------------------------------------------

    def start(self, text: str = "end") -> None:
        """Go to a position. Raises UsageError."""
        self._go(parse_position(text))

    def start_at(self, offset: int) -> None:
        """Go to a record of the partition."""
        self._position = Position(PositionKind.OFFSET, offset)
        self._begin(lambda scan: around(scan, offset), newest_last=False, wanted_offset=offset)

    def older(self) -> None:
        """The records before those of the page."""
        page = self.page
        self._begin(lambda scan: older(scan, page), newest_last=True)

    def newer(self) -> None:
        """The records behind those of the page."""
        page = self.page
        self._begin(lambda scan: newer(scan, page), newest_last=False)

    def follow(self) -> None:
        """Add new records as they come; called again, stop that."""
        if self.is_following:
            self.stop()
            return
        page = self.page
        if page.held and page.is_last:
            self._begin(lambda scan: follow(scan, page), newest_last=True, following=True)
            return
        self._begin(_follow_from_end, newest_last=True, following=True)

    def search_rest(self) -> None:
        """Search all records that the page does not cover. Following goes on afterwards."""
        page = self.page
        if self.is_following:
            self._begin(partial(_rest_then_follow, page), newest_last=True, following=True)
        else:
            self._begin(lambda scan: rest(scan, page), newest_last=self.newest_last)

    @property
    def is_searching(self) -> bool:
        """Whether a search is reading records that were written before it began."""
        return self.terms is not None and self.is_running and not self.page.is_followed

    def start_over(self) -> None:
        """Drop the records of the deleted topic, and show or follow the end of the new topic."""
        was_following = self.is_following
        self.stop()
        with self._taking:
            self._rows, self.items, self.page, self.topic_id = {}, (), RecordPage(), None
        self._unsearched, self._position = (RecordPage(), True), END
        if was_following:
            self.follow()
        else:
            self._go(END)
        self.notice = _RECREATED.format(topic=self.topic)

    def key_pressed(self) -> None:
        """Pause the operation for a moment: beside a busy thread, the screen needs several times as long."""
        if self._operation is not None:
            self._operation.pause_until_s = time.monotonic() + _KEY_PAUSE_S

    def again(self) -> None:
        """Repeat the last operation."""
        self._again()

    def stop(self) -> None:
        """End the operation; what was found stays."""
        if self._operation is not None:
            self._operation.stop()
        self.is_running = self.is_following = False
        self.changed()

    def check_search(self, text: str, *, is_unfinished: bool) -> None:
        """Raises UsageError for a search that cannot be read, and keeps the error as `search_fault`."""
        self.search_fault = ""
        try:
            RecordSelection(self._reading, search=text, is_unfinished=is_unfinished)
        except UsageError as error:
            self.search_fault = error.with_hint()
            raise
        finally:
            self.changed()

    def search(self, text: str, *, is_unfinished: bool = True) -> None:
        """Look for other records. An empty text returns to the page before the search. Raises UsageError."""
        is_same_text = text == self.search_text
        now_ms = self._search_ms if is_same_text else int(time.time() * 1000)
        selection = RecordSelection(self._reading, search=text, is_unfinished=is_unfinished, now_ms=now_ms)
        if is_same_text and (is_unfinished or selection.tree == self._selection.tree):
            return
        if self.terms is None:
            self._unsearched = self.page, self.newest_last
        self._selection, self.search_text, self._search_ms = selection, text, now_ms
        (before, newest_last), following = self._unsearched, self.is_following
        self.stop()
        if self.terms is None and before.held and not following:
            self._take(before)
            self.number, self.newest_last, self.error = self.number + 1, newest_last, None
            self.changed()
            return
        self._drop_page()
        if following:
            self.follow()
        else:
            self._go(self._position)

    def _drop_page(self) -> None:
        """The rows stay in `_rows`, to be used again."""
        with self._taking:
            self.items, self.page = (), RecordPage()

    def show_as(self, forms: Forms) -> None:
        """Read the records again, with these formats of keys and values. Raises UsageError."""
        self._use(self._reading_as(forms))
        self._selection = RecordSelection(
            self._reading, search=self.search_text, is_unfinished=True, now_ms=self._search_ms
        )
        self._unsearched = RecordPage(), True
        self.stop()
        self._drop_page()
        self._go(self._position)

    def arrived(self, ends: Mapping[int, int]) -> int:
        """Return how many offsets were written since the page was read, given the partitions' present ends."""
        page = self.page
        if self.is_running or not page.held:
            return 0
        read = {number: max(held.end, page.high.get(number, 0)) for number, held in page.held.items()}
        return sum(max(0, end - read.get(number, 0)) for number, end in ends.items() if number not in page.offline)

    def show_fields(self, titles: Sequence[str]) -> None:
        """Give each row a cell for these fields, from now on. Raises UsageError."""
        self._fields = {title: parse_field(title) for title in titles}
        threading.Thread(target=self._add_fields, name=f"fields of {self.topic}", daemon=True).start()

    def _add_fields(self) -> None:
        for item in reversed(self.items):
            add_fields(item, self._fields, self.decoder)
        with self._taking:
            self.items = list(self.items)  # the table paints only another list again
        self.changed()

    def whole(self, session: Session, one: BrowsedRecord) -> BrowsedRecord:
        """The record, read again where only its beginning was kept. Called in worker threads."""
        return self.read_again(session, one) if one.is_cut else one

    def read_again(self, session: Session, shown: BrowsedRecord) -> BrowsedRecord:
        """Raises OperationFailed unless the topic still has this very record. Called in worker threads."""
        selection = RecordSelection(self._reading)
        return read_again(TopicScan(session.cluster, self.topic, session.deadline, selection=selection), shown)

    # -- operations ----------------------------------------------------------------------------------------------------

    def _go(self, position: Position) -> None:
        self._position = position
        backwards = position.kind in (PositionKind.END, PositionKind.BEFORE_END)
        self._begin(lambda scan: at_position(scan, position), newest_last=backwards)

    def _begin(
        self, pages: Pages, *, newest_last: bool, following: bool = False, wanted_offset: int | None = None
    ) -> None:
        with self._taking:
            if self._operation is not None:
                self._operation.stop()
        self.number += 1
        self.error, self.notice, self.is_outdated = None, "", False
        self.is_running, self.is_following, self.newest_last = True, following, newest_last
        self.wanted_offset = wanted_offset
        self.page = self.page._replace(is_followed=False)
        self._again = partial(self._begin, pages, newest_last=newest_last, following=following)
        operation = self._operation = _Operation(pages, self._selection)
        threading.Thread(target=self._work, args=(operation,), name=f"browse {self.topic}", daemon=True).start()
        self.changed()

    def _work(self, operation: _Operation) -> None:
        try:
            with self._collector.sessions.borrow() as session:
                operation.begin(session)
                self._show(operation, operation.pages(self._scan(operation, session)))
        except Exception as error:  # the screen shows it
            self._failed(operation, error)

    def _scan(self, operation: _Operation, session: Session) -> TopicScan:
        cluster, topic_id = session.cluster, self.topic_id
        operation.selection.reading.connect(session, [self.topic])
        if topic_id is None:
            check_name(self.topic)
            cluster.refresh(session.deadline, [self.topic])
            with self._taking:
                operation.check()
                topic_id = self.topic_id = cluster.topic_ids.get(self.topic)
        selection, give_way = operation.selection, operation.give_way
        return TopicScan(cluster, self.topic, session.deadline, self.partition, selection, topic_id, give_way)

    def _show(self, operation: _Operation, pages: Iterator[RecordPage]) -> None:
        reported_s, last = 0.0, None
        for last in pages:
            operation.check()
            if last.is_followed:  # the next page may be long in coming, so each one is shown
                time.sleep(max(0.0, reported_s + _REPORT_EVERY_S - time.monotonic()))
            is_search = operation.selection.keep is not None and not last.is_followed
            if time.monotonic() - reported_s >= (_SEARCH_REPORT_EVERY_S if is_search else _REPORT_EVERY_S):
                self._take(last, operation)
                if is_search:  # painting leaves cycles; a seldom, large collection would delay a key
                    gc.collect(1)
                reported_s = time.monotonic()
                self.changed()
        operation.check()
        if last is not None:
            self._take(last, operation)
        self.is_running = False
        self.changed()

    def _take(self, page: RecordPage, operation: _Operation | None = None) -> None:
        """Keep a page with its rows; those of equal records on the page before are used again. Raises Cancelled."""
        check, give_way = (operation.check, operation.give_way) if operation else (_nothing, _nothing)
        if page.records and page.records is self.page.records:  # only the counts have changed
            with self._taking:
                check()
                self.page = page
            return
        rows, is_replaced = {}, False
        for name, one in {f"{one.partition}:{one.record.offset}": one for one in page.records}.items():
            give_way()
            known = self._rows.get(name)
            is_replaced |= known is not None and _is_replaced(known["record"], one)
            rows[name] = known if known is not None and known["record"] == one else row(name, one, self.decoder)
            add_fields(rows[name], self._fields, self.decoder)
        with self._taking:
            check()
            self._rows, self.items, self.page = rows, list(rows.values()), page
            if is_replaced:
                self.notice, self._unsearched = _REPLACED.format(topic=self.topic), (RecordPage(), True)
        for item in self.items:  # a column may have been added meanwhile
            add_fields(item, self._fields, self.decoder)

    def _failed(self, operation: _Operation, error: Exception) -> None:
        if operation.is_stopped:
            return
        if isinstance(error, TopicRecreated):
            self.is_outdated = True
            self.changed()
            return
        if not isinstance(error, LogctlError):
            error = unexpected(error)
        self.error = error
        self.is_running = self.is_following = False
        self.changed()
