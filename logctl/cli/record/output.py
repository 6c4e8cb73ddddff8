"""The work of `record consume`: records to stdout, or how many there are, and how far a long search has come."""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.text import neutral_text
from logctl.admin.listings.units import count_text, rate_count_text
from logctl.admin.listings.wording import counted
from logctl.admin.records.text import BatchWriter, Forms
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.client.consuming.aborted import AbortWatch
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.span_reader import Notice
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.records.masks import Masked
    from logctl.admin.records.search import RecordSearch
    from logctl.cli.record.decoded import RecordDecoding


class Printed(NamedTuple):
    """How records are written: `head` goes before the first one. `counted_as_json`: a count is a JSON object.
    `decoding` reports the records that it could not decode. `searched`: the terms of --search, in words."""

    write: BatchWriter
    head: bytes = b""
    counted_as_json: bool = False
    decoding: RecordDecoding | None = None
    searched: str = ""


def _has_properties(session: Session) -> bool:
    return session.context is not None or bool(session.target.command_config or session.target.properties)


def masked(session: Session) -> Masked | None:
    """The masking rules of the context, the file of --command-config and the flags. Raises UsageError."""
    if not _has_properties(session):
        return None
    from logctl.admin.contexts.record_settings import record_settings
    from logctl.admin.records.record_view import record_view

    settings = record_settings(session.target, session.connection_settings)
    return record_view(*settings).connect(session).masked if settings.masks else None


def topic_forms(session: Session) -> Callable[[str], Forms]:
    """Return a function that gives a topic's formats by the property logctl.format, or raises UsageError."""
    if not _has_properties(session):
        return lambda topic: Forms()
    from logctl.admin.contexts.record_settings import listed_words
    from logctl.admin.records.topic_formats import FORMAT_PROPERTY, formats_of

    rules = listed_words(session.target, session.connection_settings, FORMAT_PROPERTY)
    return lambda topic: formats_of(topic, rules)


def searched(session: Session, text: str | None, is_inverted: bool) -> tuple[RecordSearch | None, str]:
    """Return the test for a search, which decodes with the schemas of the context and the flags, and the search in
    words, for the message that nothing matched. Raises UsageError."""
    if text is None:
        return None, ""
    from logctl.admin.contexts.record_settings import record_settings
    from logctl.admin.records.record_view import record_view
    from logctl.admin.records.search import parse_search

    decoder = record_view(*record_settings(session.target, session.connection_settings)).connect(session).decoder
    search = parse_search(text, decoder)
    if search is None:
        return None, ""
    if is_inverted:
        return search, f"anything but {search.description}"
    return search, "; ".join(filter(None, (search.description, search.hint)))


class Search:
    """How many were read and kept so far; shown at a terminal while most records are filtered out."""

    def __init__(self, consumer: Consumer, shown: bool, decoding: RecordDecoding | None = None) -> None:
        self._decoding = decoding
        self._consumer = consumer
        self._all = consumer.ahead
        self._shown = shown
        self._progress = output.Progress()
        self.matched = 0

    def saw(self, event: Delivered) -> None:
        self.matched += len(event.records)
        for warning in self._decoding.warnings(event) if self._decoding else ():
            self.clear()
            output.warn(warning)
        if self._shown and self._progress.due():
            self._progress.show_line(self._sentence())

    def clear(self) -> None:
        self._progress.clear()

    def _sentence(self) -> str:
        scanned = self._consumer.scanned
        of_all = f" of about {count_text(self._all)}" if self._all else ""
        rate = rate_count_text(scanned / self._progress.elapsed_s, "records")
        return f"{count_text(scanned)}{of_all} records read, {count_text(self.matched)} match the filters, {rate}"


def read_records(
    session: Session,
    group: str | None,
    topics: Sequence[str],
    options: ConsumeOptions,
    printed: Printed,
    only_count: bool,
) -> int | None:
    """Print or count the records, and return the exit code."""
    if printed.decoding is not None:
        options = printed.decoding.applied_to(options)
    if group is not None:
        code = consume_for(session, group, topics, options, printed)
    else:
        code = consume(session, topics, options, printed, only_count=only_count)
    if printed.decoding is not None and not code:
        output.flush()
        printed.decoding.finish()
    return code


def check_stdout_open(group: str) -> None:
    """Raises UsageError if the command began with stdout closed: the group would move past unread records."""
    if sys.__stdout__ is None:
        raise UsageError(
            f"stdout is closed, so group {group} would lose the records that are read",
            "redirect the output to a file, or to /dev/null to discard the records",
        )


def consume_for(
    session: Session, group: str, topics: Sequence[str], options: ConsumeOptions, printed: Printed
) -> int | None:
    """Write what a group has not read yet, as a member of it, and commit what was written; answers the exit code."""
    from logctl.admin.groups.reader import GroupReader
    from logctl.cli.shell.confirm import check_allowed

    check_stdout_open(group)
    check_allowed(session, "group.read", f"read topics as a member of group {group}", group=group)
    consumer = Consumer(session.cluster, topics, options)
    consumer.waits_for_partitions = options.stop is None
    reader = GroupReader(session.cluster, group, consumer, session.timeout_s, output.flush)
    reader.open(session.deadline)
    search = Search(consumer, options.keep is not None, printed.decoding)
    code = Exit.DONE
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends as Ctrl-C does: with a commit
    try:
        print_records(consumer, printed, search, at_once=options.stop is None)
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    finally:
        reader.close()
        signal.signal(signal.SIGTERM, before)
    return code


def consume(
    session: Session, topics: Sequence[str], options: ConsumeOptions, printed: Printed, *, only_count: bool
) -> int | None:
    """Write the records of topics as they come; answers the exit code."""
    consumer = Consumer(session.cluster, topics, options)
    consumer.open(session.deadline)
    search = Search(consumer, only_count or options.keep is not None, printed.decoding)
    if not only_count:
        print_records(consumer, printed, search, at_once=options.stop is None)
        if options.stop is not None and options.at_most is not None and search.matched < options.at_most:
            output.note(
                f"read {counted(search.matched, 'record')} of {options.at_most:,} requested: "
                "add --follow to wait for more"
            )
        return None
    code = Exit.DONE
    try:
        for event in consumer.read():
            _note(event, search) if isinstance(event, Notice) else search.saw(event)
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    search.clear()
    if printed.counted_as_json:
        output.write(output.as_json({"count": search.matched, "scanned": consumer.scanned}))
    else:
        output.write(f"{search.matched}\n")
    _note_no_match(consumer, printed, search)
    return code


def print_records(consumer: Consumer, printed: Printed, search: Search, *, at_once: bool) -> None:
    """Write records as they come: exact bytes to a file or pipe, control characters spelt out at a terminal."""
    terminal = sys.stdout.isatty()
    aborts = AbortWatch()
    consumer.on_walked = aborts.add
    _write(printed.head, terminal, at_once)
    try:
        for event in consumer.read():
            if isinstance(event, Notice):
                _note(event, search)
                continue
            data = printed.write(event.topic, event.partition, event.records)
            if data:
                search.clear()
                _write(data, terminal, at_once)
            search.saw(event)
    finally:
        search.clear()
    if aborts.has_read_aborted and search.matched:
        output.warn("records of aborted transactions were read too; --isolation read_committed leaves them out")
    _note_no_match(consumer, printed, search)


def _note_no_match(consumer: Consumer, printed: Printed, search: Search) -> None:
    if printed.searched and not search.matched:
        output.note(f"no match in {counted(consumer.scanned, 'record')}; searched for {printed.searched}")


def _note(event: Notice, search: Search) -> None:
    search.clear()
    output.warn(event.sentence)


def _write(data: bytes, terminal: bool, at_once: bool) -> None:
    if not data:
        return
    if terminal:
        output.write(neutral_text(data.decode("utf-8", "backslashreplace")))
        output.flush()
    else:
        output.write_bytes(data, at_once=at_once)
