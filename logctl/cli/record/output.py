"""The work of `record consume`: records to stdout, or how many there are, and how far a long search has come."""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.protection import masking_contexts, masks_need_metadata
from logctl.admin.contexts.session import Session
from logctl.admin.listings.text import neutral_text
from logctl.admin.listings.units import count_text, rate_count_text
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.records.masked_record import MASKED_EXPORT, MaskedRecord
from logctl.admin.records.text import BatchWriter, Forms
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.client.consuming.abort_watch import AbortWatch
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.newest import NewestConsumer
from logctl.client.consuming.span_reader import Notice
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.records.masks import Masked
    from logctl.cli.record.decoded import ReportedSelection
    from logctl.client.routing import Metadata

_SETTINGS_S: Final = 2.0


class Printed(NamedTuple):
    """How records are written: `head` goes before the first one. `counted_as_json`: a count is a JSON object.
    `decoding` reports the records that it could not decode. `span`: the range that is read, in words.
    `is_newest`: the limit on the number of records selects the newest records. `is_export`: `record produce` can load
    the output. `stop_remark`: what the range's end leaves out."""

    write: BatchWriter
    head: bytes = b""
    counted_as_json: bool = False
    decoding: ReportedSelection | None = None
    span: str = ""
    is_newest: bool = False
    is_export: bool = False
    stop_remark: str = ""


def _has_properties(session: Session) -> bool:
    return session.context is not None or bool(session.target.command_config or session.target.properties)


def metadata_for_masks(session: Session, topics: Sequence[str]) -> Metadata | None:
    """Return the topics' metadata if the masks depend on the cluster's id, so that one request serves masks and
    consumer."""
    if not masks_need_metadata(session.target, session.connection_settings):
        return None
    return session.cluster.refresh(session.deadline, dict.fromkeys(topics))


def _has_cluster_masks(session: Session) -> bool:
    return bool(masking_contexts(session.target, session.connection_settings))


def has_settings(session: Session) -> bool:
    """Whether the contexts or the flags set masks or formats. Raises as `masking_contexts`."""
    if _has_cluster_masks(session):
        return True
    if not _has_properties(session):
        return False
    from logctl.admin.contexts.record_settings import listed_words

    names = "logctl.mask", "logctl.format"
    return any(listed_words(session.target, session.connection_settings, name) for name in names)


def masked(session: Session) -> Masked | None:
    """The masking rules of the contexts, the file of --command-config and the flags. Raises as `masking_contexts`."""
    if not (_has_properties(session) or _has_cluster_masks(session)):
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


def _looks_encoded(value: bytes | None) -> bool:
    """Whether a stored value begins with a schema id. A small number of eight bytes does too."""
    return type(value) is bytes and len(value) not in (5, 8) and value[:2] == b"\0\0" and any(value[2:5])


def _no_record(record: object) -> bool:
    return False


class Search:
    """How many were read and kept so far; shown at a terminal while most records are filtered out."""

    def __init__(self, consumer: Consumer, options: ConsumeOptions, printed: Printed, is_count: bool = False) -> None:
        self._decoding = printed.decoding
        self._span, self._stop_remark = printed.span, printed.stop_remark
        self._at_most = options.at_most
        self._limit_text = ", back to the oldest of these" if printed.is_newest else ", until -n was reached"
        self._consumer = consumer
        self._all = consumer.ahead
        self._shown = is_count or options.keep is not None
        self._progress = output.Progress()
        self.matched = 0
        self._counts_all = is_count and options.keep is _no_record
        self._is_export = printed.is_export and not is_count
        self._has_warned_of_aborted = False
        self._may_advise_decoding = not is_count and sys.stdout.isatty()
        self._awaits_masked = self._is_export and printed.decoding is not None
        self._aborts = None
        if not options.committed:
            self._aborts = AbortWatch(self.warn_of_aborted) if options.stop is None else AbortWatch()
            consumer.on_walked = self._aborts.walked

    def settle_transactions(self) -> None:
        """Find the outcome of the transactions whose markers lie behind the end of the read."""
        if self._aborts:
            self._aborts.settle(self._consumer.cluster)

    def warn_of_aborted(self) -> None:
        """Warn once if a record that was printed or counted is aborted, or may be."""
        aborts = self._aborts
        if self._has_warned_of_aborted or not (aborts and (aborts.has_aborted or aborts.has_undecided)):
            return
        self._has_warned_of_aborted = True
        self.clear()
        which = "aborted transactions" if aborts.has_aborted else "transactions that are not known to be committed"
        load = ", and a load of this export would write them as committed records" * self._is_export
        output.warn(f"records of {which} were read too{load}; --isolation read_committed leaves them out")

    def printable(self, event: Delivered) -> Delivered:
        """Return the event without the records behind one at which a group stops."""
        is_last = self.matched + len(event.records) == self._at_most
        return self._decoding.printable(event, is_last) if self._decoding else event

    def saw(self, event: Delivered) -> None:
        self.matched += len(event.records)
        if self._aborts and (event.records or self._counts_all):
            self._aborts.shown((event.topic, event.partition), self._consumer.batch)
        for warning in self._decoding.warnings(event) if self._decoding else ():
            self.clear()
            output.warn(warning)
        if self._may_advise_decoding and event.records:
            self._may_advise_decoding = False
            if _looks_encoded(event.records[0].value):
                self.clear()
                output.note("the values seem to have a schema id; --decode prints them as JSON")
        if self._awaits_masked and any(isinstance(record, MaskedRecord) for record in event.records):
            self._awaits_masked = False
            self.clear()
            output.warn(MASKED_EXPORT)
        if self._decoding:
            self._decoding.count_left_out(event, self._consumer)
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
        options = printed.decoding.applied_to(options, topics)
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
    search = Search(consumer, options, printed)
    code = Exit.DONE
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends as Ctrl-C does: with a commit
    try:
        print_records(consumer, printed, search, at_once=options.stop is None)
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    finally:
        reader.close()
        signal.signal(signal.SIGTERM, before)
        for sentence in printed.decoding.passed_warnings() if printed.decoding else ():
            output.warn(sentence)
    return code


def consume(
    session: Session, topics: Sequence[str], options: ConsumeOptions, printed: Printed, *, only_count: bool
) -> int | None:
    """Write the records of topics as they come; answers the exit code."""
    counts_all = only_count and options.at_most is None and options.keep is None and options.prepare_in is None
    if counts_all:
        from logctl.admin.records.fast_search import no_records

        options = options._replace(keep=_no_record, prefilter_in=lambda topic: no_records())
    consumer = (NewestConsumer if printed.is_newest else Consumer)(session.cluster, topics, options)
    consumer.open(session.deadline)
    search = Search(consumer, options, printed, only_count)
    if not only_count:
        print_records(consumer, printed, search, at_once=options.stop is None)
        is_short = options.at_most is not None and search.matched < options.at_most
        if is_short and options.stop is not None and not printed.is_newest:
            output.note(
                f"read {counted(search.matched, 'record')} of {options.at_most:,} requested: "
                "add --follow to wait for more"
            )
        return None
    code = Exit.DONE
    try:
        for event in consumer.read():
            _note(event, search) if isinstance(event, Notice) else search.saw(search.printable(event))
        search.settle_transactions()
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    search.clear()
    if counts_all:
        search.matched = consumer.scanned
    if printed.counted_as_json:
        output.write(output.as_json({"count": search.matched, "scanned": consumer.scanned}))
    else:
        output.write(f"{search.matched}\n")
    search.warn_of_aborted()
    search.note_result(code == Exit.INTERRUPTED)
    return code


def print_records(consumer: Consumer, printed: Printed, search: Search, *, at_once: bool) -> None:
    """Write records as they come: exact bytes to a file or pipe, control characters spelt out at a terminal."""
    terminal = sys.stdout.isatty()
    _write(printed.head, terminal, at_once)
    try:
        for event in consumer.read():
            if isinstance(event, Notice):
                _note(event, search)
                continue
            printable = search.printable(event)
            data = printed.write(event.topic, event.partition, printable.records)
            if data:
                search.clear()
                _write(data, terminal, at_once)
            search.saw(printable)
        search.settle_transactions()
    except KeyboardInterrupt:
        search.note_result(is_interrupted=True)
        raise
    finally:
        search.clear()
        search.warn_of_aborted()
    search.note_result()
    search.warn_if_unmasked()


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
