"""A read of records: what it selects and decodes, where it begins and ends, and whether its result is complete.

What only filters, formats or groups need is imported when they are used, so that a plain read starts quickly.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.record_io.topic_choice import ChosenTopics, chosen_topics
from logctl.admin.records.configured import has_settings, metadata_for_masks, proto_folders
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.newest import NewestConsumer
from logctl.client.consuming.open_transactions import open_transactions_text
from logctl.client.consuming.span_reader import Notice
from logctl.client.positions import (
    BEGINNING,
    END,
    Position,
    PositionKind,
    empty_range_warning,
    parse_position,
    parse_spans,
)
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import Cancelled, PartialFailure, UsageError

if TYPE_CHECKING:
    from logctl.admin.groups.reader import GroupReader
    from logctl.admin.records.search.reported import ReportedSelection
    from logctl.admin.records.search.selection import RecordSelection

AUTO: Final = "auto"
_OUTPUT_FORMATS: Final = frozenset(("string", "hex", "base64", "json"))
"""The formats that decode nothing."""


class ReadRequest(NamedTuple):
    """The arguments of `record consume` that select and decode records. The mappings are by part, 'key' or 'value'.
    `by_id`: the parts that --decode and --decode-key name. `is_raw`: the stored bytes are wanted."""

    topics: Sequence[str]
    include: str | None = None
    partitions: Sequence[int] = ()
    start: str = "beginning"
    stop: str | None = None
    offsets: str | None = None
    at_most: int | None = None
    newest: int | None = None
    group: str | None = None
    follow: bool = False
    idle: str | None = None
    committed: bool = True
    keys: tuple[str, ...] = ()
    key_regex: str | None = None
    grep: str | None = None
    headers: tuple[str, ...] = ()
    search: str | None = None
    tombstones: bool = False
    invert: bool = False
    skips_unreadable: bool = False
    formats: Mapping[str, str] = MappingProxyType({})
    by_id: tuple[str, ...] = ()
    schema_files: Mapping[str, str | None] = MappingProxyType({})
    proto_path: tuple[str, ...] = ()
    avro_json: bool = False
    is_raw: bool = False

    @property
    def has_filters(self) -> bool:
        has_patterns = (self.keys, self.key_regex, self.grep, self.headers) != ((), None, None, ())
        return bool(has_patterns or self.search or self.tombstones or self.invert)

    @property
    def printed_formats(self) -> dict[str, str]:
        """The formats in which the parts are shown; `auto` only chooses the records to decode."""
        return {part: "string" if form == AUTO else form for part, form in self.formats.items()}

    def check(self) -> None:
        """Raise UsageError for arguments that conflict."""
        forwards = {"-n": self.at_most, "--follow": self.follow or None, "--idle": self.idle, "--group": self.group}
        for flag in (flag for flag, value in forwards.items() if self.newest is not None and value is not None):
            raise backwards_conflict(flag)
        if self.group is not None and self.partitions:
            raise UsageError("--group cannot be combined with --partition")
        if self.skips_unreadable and not (self.has_filters and self.group):
            hint = "a read without a group never stops"
            raise UsageError("--skip-unreadable needs --group and a record filter", hint)
        for flag, count in ("-n", self.at_most), ("--newest", self.newest):
            if count is not None and count < 0:
                raise UsageError(f"{flag} {count}: the number of records must be 0 or more")
        if (self.follow or self.idle is not None) and self.stop is not None:
            raise UsageError("--follow cannot be combined with --to")


def backwards_conflict(flag: str) -> UsageError:
    """Return the error for an option beside --newest that reads forwards."""
    hint = "--from -N starts with the last N records of each partition, and reads forwards"
    return UsageError(f"--newest reads backwards from the end, and cannot be combined with {flag}", hint)


class PreparedRead(NamedTuple):
    """`decoding`: None if nothing is decoded, masked or filtered. `span`: the range that is read, in words."""

    topics: ChosenTopics
    options: ConsumeOptions
    decoding: ReportedSelection | None
    span: str
    group: str | None
    is_newest: bool


def prepare_read(session: Session, request: ReadRequest) -> PreparedRead:
    """Return the topics, the consumer's options and the decoding of a request. Raises UsageError, and OperationFailed
    for a pattern without a match."""
    request.check()
    folders = proto_folders(session, request.proto_path, list(request.schema_files.values()))
    decoded = _decoded_parts(request)
    topics = chosen_topics(session, request.topics, request.include)
    metadata = metadata_for_masks(session, topics.names)
    selection = _selection(session, request, decoded, folders)
    options = _with_offsets(_options(session, request), request.offsets, request.group)
    options, decoding = options._replace(wants_topic=topics.matches, metadata=metadata), None
    if selection is not None:
        from logctl.admin.records.search.reported import ReportedSelection

        selection.reading.connect(session, topics.names)
        decoding = ReportedSelection(selection, request.group, request.skips_unreadable)
        options = decoding.applied_to(options, topics.names)
    return PreparedRead(
        topics, options, decoding, _span_text(request, options), request.group, request.newest is not None
    )


class RecordRead:
    """One run of a read. Call `open`, take the `events`, always `close`, and after the last event call `finish`.
    A group commits an event's records when the next event is taken; `before_commit` makes sure that they arrived."""

    def __init__(self, session: Session, read: PreparedRead, before_commit: Callable[[], None] = lambda: None) -> None:
        self._session, self._read, self._before_commit = session, read, before_commit
        self.consumer = (NewestConsumer if read.is_newest else Consumer)(
            session.cluster, read.topics.names, read.options
        )
        self.matched = 0
        self._member: GroupReader | None = None

    def open(self) -> None:
        """Find the offsets, or join the group. Raises as `Consumer.open` and `GroupReader.open`."""
        session, consumer, checks = self._session, self.consumer, [self._refuse_cancelled]
        if (group := self._read.group) is None:
            consumer.open(session.deadline)
        else:
            from logctl.admin.groups.reader import GroupReader
            from logctl.admin.record_io.group_reads import MemberWatch

            consumer.waits_for_partitions = self._read.options.stop is None
            member = GroupReader(session.cluster, group, consumer, session.timeout_s, self._before_commit)
            member.open(session.deadline)
            self._member = member
            checks += consumer.on_turn, MemberWatch(session, group).check

        def turn() -> None:
            for check in checks:
                check()

        consumer.on_turn = turn

    def _refuse_cancelled(self) -> None:
        if self._session.deadline.cancelled:
            raise Cancelled("the read was cancelled")

    def events(self) -> Iterator[Delivered | Notice]:
        """Yield the matching records, and the warnings between them."""
        decoding = self._read.decoding
        for event in self.consumer.read():
            if isinstance(event, Notice):
                yield event
                continue
            is_last = self.matched + len(event.records) == self._read.options.at_most
            delivered = decoding.printable(event, is_last) if decoding else event
            self.matched += len(delivered.records)
            yield delivered
            if decoding:
                yield from map(Notice, decoding.warnings(delivered))
                decoding.count_left_out(delivered, self.consumer)
        if self._open_offsets(hiding=False):
            yield Notice(f"{open_transactions_text(self._open_offsets(hiding=False))}; no committed record follows")
        if self._read.group and self._open_offsets(hiding=True):
            yield Notice(f"{open_transactions_text(self._open_offsets(hiding=True))}; the group's next read continues")

    @property
    def is_complete(self) -> bool:
        """Whether no open transaction has kept committed records from the read."""
        return not self._open_offsets(hiding=True)

    def _open_offsets(self, *, hiding: bool) -> dict[tuple[str, int], int]:
        if self.matched == self._read.options.at_most and not self._read.is_newest:
            return {}
        return {place: one.offset for place, one in self.consumer.ended_by.items() if one.hides_records == hiding}

    def close(self) -> None:
        """Commit what was delivered, and leave the group."""
        if member := self._member:
            self._member = None
            member.close()

    def finish(self) -> None:
        """Raise PartialFailure if records are missing, or could not be decoded or examined."""
        if not (self.is_complete or self._read.group):
            raise PartialFailure(
                f"the result is incomplete: {open_transactions_text(self._open_offsets(hiding=True))}, and committed "
                "records follow it",
                [],
                f"{Command('txn producers --open')} shows the transaction; read again when it has ended, or add "
                "--isolation read_uncommitted, which also shows the records of open and aborted transactions",
            )
        if self._read.decoding is not None:
            self._read.decoding.finish()


def _decoded_parts(request: ReadRequest) -> list[str]:
    """Return the parts to decode. Raises UsageError for a format that shows stored bytes instead."""
    files, formats = request.schema_files, request.formats
    wanted = {part: part in request.by_id or files.get(part) is not None for part in ("key", "value")}
    decoded = [part for part, is_wanted in wanted.items() if is_wanted or formats.get(part) == AUTO]
    if request.avro_json and not decoded:
        raise UsageError("--avro-json needs a schema", "add --decode or --schema-file")
    for part, is_wanted in wanted.items():
        chosen = formats.get(part, "string")
        allowed = ("string", "json") if files.get(part) else ("string", "json", AUTO)
        if is_wanted and (chosen not in allowed or request.is_raw):
            other = "-o raw" if request.is_raw else f"--{part}-format {chosen}"
            by_id, by_file = ("--decode-key", "--key-schema-file") if part == "key" else ("--decode", "--schema-file")
            raise UsageError(f"{by_file if files.get(part) else by_id} cannot be combined with {other}")
        if chosen not in _OUTPUT_FORMATS and request.is_raw:
            raise UsageError(f"--{part}-format {chosen} cannot be combined with -o raw")
    return decoded


def _selection(
    session: Session, request: ReadRequest, decoded: list[str], folders: tuple[str, ...]
) -> RecordSelection | None:
    """Return None if nothing is decoded, masked or filtered. Raises UsageError."""
    if not (request.has_filters or decoded or {*request.formats.values()} - _OUTPUT_FORMATS or has_settings(session)):
        return None
    from logctl.admin.records.reading import DecodingChoice, RecordReading
    from logctl.admin.records.search.filters import Filters
    from logctl.admin.records.search.selection import RecordSelection

    forms = {"key": "string", "value": "string"} if request.is_raw else request.printed_formats
    by_id_only = [part for part, form in request.formats.items() if form == AUTO]
    choice = DecodingChoice(forms, decoded, request.schema_files, folders, request.avro_json, by_id_only=by_id_only)
    filters = Filters(
        request.keys, request.key_regex, request.grep, request.headers, request.tombstones, request.invert
    )
    selection = RecordSelection(
        RecordReading(session.target, session.connection_settings, choice), filters, request.search
    )
    for sentence in filters.warnings():
        session.front_end.warn(sentence)
    return selection


def _options(session: Session, request: ReadRequest) -> ConsumeOptions:
    first, last = parse_position(request.start), END if request.stop is None else parse_position(request.stop)
    if warning := empty_range_warning(first, last):
        session.front_end.warn(warning)
    return ConsumeOptions(
        first,
        None if request.follow or request.idle is not None else last,
        tuple(dict.fromkeys(request.partitions)) or None,
        request.at_most if request.newest is None else request.newest,
        request.committed,
        session.timeout_s,
        idle_s=None if request.idle is None else parse_duration_s(request.idle),
        rewinds=True,
        settles=True,
    )


def _with_offsets(options: ConsumeOptions, offsets: str | None, group: str | None) -> ConsumeOptions:
    """Raises UsageError."""
    if offsets is None:
        return options
    if group is not None or (options.start, options.stop, options.partitions) != (BEGINNING, END, None):
        raise UsageError("--offsets cannot be combined with --partition, --from, --to, --follow, --idle or --group")
    spans = parse_spans(offsets)
    return options._replace(partitions=tuple(spans), spans=spans)


def _span_text(request: ReadRequest, options: ConsumeOptions) -> str:
    """Return the range that is read, in words."""

    def words(position: Position) -> str:
        if position.kind is PositionKind.TIME:
            return iso_time(position.value)
        if position.kind is PositionKind.BEFORE_END:
            return f"{counted(position.value, 'record')} before each partition's end"
        if position.kind is PositionKind.OFFSET:
            return f"offset {position.value}"
        return "the end" if position.kind is PositionKind.END else "the beginning"

    if request.offsets:
        return f"offsets {request.offsets}"
    start = f"the offsets of group {request.group}" if request.group else words(options.start)
    span = f"from {start} on" if options.stop is None else f"from {start} to {words(options.stop)}"
    return f"{with_noun('partition', list(map(str, options.partitions)))}, {span}" if options.partitions else span
