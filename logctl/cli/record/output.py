"""The work of `record consume`: records to stdout, or how many there are, and how far a long search has come."""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.text import neutral_text
from logctl.admin.listings.units import count_text, rate_count_text
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.record_io.reads import PreparedRead, RecordRead
from logctl.admin.records.masked_record import MASKED_EXPORT, MaskedRecord
from logctl.admin.records.text import BatchWriter
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.client.consuming.consumer import Delivered
from logctl.client.consuming.span_reader import Notice
from logctl.client.deadline import Deadline
from logctl.client.positions import time_stop_remark
from logctl.common.errors import LogctlError, UsageError

_SETTINGS_S: Final = 2.0


class Printed(NamedTuple):
    """How records are written: `head` goes before the first one. `counted_as_json`: a count is a JSON object.
    `is_export`: `record produce` can load the output."""

    write: BatchWriter
    head: bytes = b""
    counted_as_json: bool = False
    is_export: bool = False


def _looks_encoded(value: bytes | None) -> bool:
    """Whether a stored value begins with a schema id. A small number of eight bytes does too."""
    return type(value) is bytes and len(value) not in (5, 8) and value[:2] == b"\0\0" and any(value[2:5])


def _no_record(record: object) -> bool:
    return False


class Search:
    """How many were read and kept so far; shown at a terminal while most records are filtered out."""

    def __init__(self, run: RecordRead, read: PreparedRead, printed: Printed, is_count: bool = False) -> None:
        self._run, self._consumer, self._decoding = run, run.consumer, read.decoding
        self._span, self._stop_remark = read.span, time_stop_remark(read.options.stop)
        self._at_most = read.options.at_most
        self._limit_text = ", back to the oldest of these" if read.is_newest else ", until -n was reached"
        self._all = run.consumer.ahead
        self._shown = is_count or read.options.keep is not None
        self._progress = output.Progress()
        self._may_advise_decoding = not is_count and sys.stdout.isatty()
        self._awaits_masked = printed.is_export and not is_count and read.decoding is not None

    @property
    def matched(self) -> int:
        return self._run.matched

    def saw(self, event: Delivered | Notice) -> None:
        if isinstance(event, Notice):
            self.clear()
            output.warn(event.sentence)
            return
        if self._may_advise_decoding and event.records:
            self._may_advise_decoding = False
            if _looks_encoded(event.records[0].value):
                self.clear()
                output.note("the values seem to have a schema id; --decode prints them as JSON")
        if self._awaits_masked and any(isinstance(record, MaskedRecord) for record in event.records):
            self._awaits_masked = False
            self.clear()
            output.warn(MASKED_EXPORT)
        if self._shown and self._progress.due():
            self._progress.show_line(self._sentence())

    def clear(self) -> None:
        self._progress.clear()

    def warn_if_unmasked(self) -> None:
        """Warn of an export in which the masking rules have changed no record, as after a mistyped field."""
        rules = self._decoding.selection.reading.settings.masks if self._decoding else ()
        if self._awaits_masked and self.matched and rules:
            output.flush()
            output.warn(f"no exported record has a part that the masking rules name ({' '.join(rules)})")

    def note_result(self, is_interrupted: bool = False) -> None:
        """Say what a read with filters has searched, and how the filters were read."""
        self.clear()
        if self._decoding is None or not (selection := self._decoding.selection).description:
            return
        output.flush()
        found = f"{self.matched:,} match{'es' * (self.matched > 1)}" if self.matched else "no match"
        end = ", until the interruption" * is_interrupted or self._limit_text * (self.matched == self._at_most)
        end += "" if self._run.is_complete else ", up to an open transaction"
        remarks = [*selection.result_notes(self.matched > 0), self._stop_remark]
        if self.matched and not (selection.is_by_key or selection.filters.tombstones or is_interrupted):
            remarks.append(self._compaction_remark())
        hint = "".join(f"; {sentence}" for sentence in remarks if sentence)
        output.note(
            f"{found} in {counted(self._consumer.scanned, 'record')} of {with_noun('topic', self._consumer.topics)}, "
            f"{self._span}{end}; searched for {selection.description}{hint}"
        )
        if is_interrupted and self._decoding.unexamined.count:
            output.warn(self._decoding.unexamined.sentence())

    def _compaction_remark(self) -> str:
        """Return the remark that matches may be outdated, if a searched topic is known to be compacted."""
        from logctl.admin.restoring.interim import is_compacting
        from logctl.client.admin.configs import TopicSettings, topic_settings

        try:
            described = topic_settings(self._consumer.cluster, self._consumer.topics, Deadline(_SETTINGS_S))
        except LogctlError:
            return ""
        names = [
            name for name, one in described.items() if isinstance(one, TopicSettings) and is_compacting(one.values)
        ]
        if not names:
            return ""
        return (
            f"a match in the compacted {with_noun('topic', names)} may have been replaced or deleted since: "
            "--key KEY shows all records of a key"
        )

    def _sentence(self) -> str:
        scanned = self._consumer.scanned
        of_all = f" of about {count_text(self._all)}" if self._all else ""
        rate = rate_count_text(scanned / self._progress.elapsed_s, "records")
        is_filtered = self._decoding is not None and self._decoding.selection.keep is not None
        matched = f"{count_text(self.matched)} match the filters, " if is_filtered else ""
        return f"{count_text(scanned)}{of_all} records read, {matched}{rate}"


def read_records(session: Session, read: PreparedRead, printed: Printed, only_count: bool) -> int | None:
    """Print or count the records, and return the exit code."""
    if read.group is not None:
        return _print_for_group(session, read, read.group, printed)
    if only_count:
        return _count(session, read, printed)
    _print(session, read, printed)
    return None


def check_stdout_open(group: str) -> None:
    """Raises UsageError if the command began with stdout closed: the group would move past unread records."""
    if sys.__stdout__ is None:
        raise UsageError(
            f"stdout is closed, so group {group} would lose the records that are read",
            "redirect the output to a file, or to /dev/null to discard the records",
        )


def _print(session: Session, read: PreparedRead, printed: Printed) -> None:
    run, options, is_terminal = RecordRead(session, read), read.options, sys.stdout.isatty()
    run.open()
    _print_events(run, read, printed, lambda data: _write(data, is_terminal, options.stop is None))
    is_short = options.at_most is not None and run.matched < options.at_most
    if is_short and options.stop is not None and not read.is_newest and run.is_complete:
        output.note(
            f"read {counted(run.matched, 'record')} of {options.at_most:,} requested: add --follow to wait for more"
        )
    output.flush()
    run.finish()


def _print_for_group(session: Session, read: PreparedRead, group: str, printed: Printed) -> int | None:
    """Print what a group has not read yet, as a member of it, and commit what has arrived in the output."""
    from logctl.admin.record_io.group_reads import permit_group_read
    from logctl.cli.shell.confirm import permit

    check_stdout_open(group)
    session = permit_group_read(session, group, permit, has_filters=read.options.keep is not None).renewed()
    written = _GroupOutput(at_once=read.options.stop is None)
    run = RecordRead(session, read, written.confirm)
    run.open()
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends as Ctrl-C does: with a commit
    try:
        _print_events(run, read, printed, written.write)
    except KeyboardInterrupt:
        return Exit.INTERRUPTED
    finally:
        run.close()
        written.confirm()
        signal.signal(signal.SIGTERM, before)
    run.finish()
    return None


class _GroupOutput:
    """The output of a group's read. The reader of a pipe takes all that the pipe holds, also if it needs only the first
    line. The last byte is therefore held back until the pipe is empty: a reader that takes it has asked for more."""

    def __init__(self, *, at_once: bool) -> None:
        from logctl.cli.record.confirmed_output import ConfirmedOutput

        self._confirmed, self._at_once, self._last = ConfirmedOutput(), at_once, b""
        self._is_terminal = sys.stdout.isatty()

    def write(self, data: bytes) -> None:
        if self._is_terminal:
            _write(data, True, True)
        elif data:
            _write(self._last + data[:-1], False, False)
            self._last = data[-1:]
            if self._at_once:
                self.confirm()

    def confirm(self) -> None:
        """Wait until the reader has taken all records. Raises ReaderGone and OutputLost."""
        output.flush()
        if self._last:
            self._confirmed.destination.note_write()
            self._confirmed.add(b"")
            self._confirmed.add(self._last)
            self._last = b""
        while self._confirmed.is_busy:
            self._confirmed.advance()


def _count(session: Session, read: PreparedRead, printed: Printed) -> int | None:
    options = read.options
    counts_all = options.at_most is None and options.keep is None and options.prepare_in is None
    if counts_all:
        from logctl.admin.records.search.fast_search import no_records

        read = read._replace(options=options._replace(keep=_no_record, prefilter_in=lambda topic: no_records()))
    run, code = RecordRead(session, read), Exit.DONE
    run.open()
    search = Search(run, read, printed, is_count=True)
    try:
        for event in run.events():
            search.saw(event)
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    search.clear()
    count, scanned = run.consumer.scanned if counts_all else run.matched, run.consumer.scanned
    if printed.counted_as_json:
        output.write(output.as_json({"count": count, "scanned": scanned, "complete": run.is_complete and not code}))
    else:
        output.write(f"{count}\n")
    search.note_result(code == Exit.INTERRUPTED)
    if not code:
        output.flush()
        run.finish()
    return code


def _print_events(run: RecordRead, read: PreparedRead, printed: Printed, write: Callable[[bytes], None]) -> None:
    """Write records as they come."""
    search = Search(run, read, printed)
    write(printed.head)
    try:
        for event in run.events():
            if isinstance(event, Delivered) and (data := printed.write(*event)):
                search.clear()
                write(data)
            search.saw(event)
    except KeyboardInterrupt:
        search.note_result(is_interrupted=True)
        raise
    finally:
        search.clear()
    search.note_result()
    search.warn_if_unmasked()


def _write(data: bytes, terminal: bool, at_once: bool) -> None:
    """Write exact bytes to a file or pipe, and control characters spelt out at a terminal."""
    if not data:
        return
    if terminal:
        output.write(neutral_text(data.decode("utf-8", "backslashreplace")))
        output.flush()
    else:
        output.write_bytes(data, at_once=at_once)
