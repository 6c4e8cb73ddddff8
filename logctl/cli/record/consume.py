"""logctl record consume: records to stdout, all of them or those that are wanted.

What the command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

import sys
from enum import Enum
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.admin.listings.units import time_reading
from logctl.cli.record import schema_options as schema
from logctl.cli.record import share_options as share
from logctl.cli.record.options import (
    Isolation,
    NullValue,
    Partitions,
    Start,
    Stop,
    allowing,
    as_bytes,
    topics_and_partitions,
    topics_of,
)
from logctl.cli.shell.command import streaming
from logctl.cli.shell.options import Allow
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.record_io.reads import ReadRequest
    from logctl.admin.records.text import MoreFields
    from logctl.cli.record.output import Printed
    from logctl.client.consuming.consumer import ConsumeOptions


class RecordForm(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    VALUE = "value"
    JSON = "json"
    YAML = "yaml"
    CSV = "csv"
    RAW = "raw"


class Form(str, Enum):  # noqa: UP042
    STRING = "string"
    AUTO = "auto"
    HEX = "hex"
    BASE64 = "base64"
    JSON = "json"
    SHORT = "short"
    INT = "int"
    LONG = "long"
    FLOAT = "float"
    DOUBLE = "double"
    MSGPACK = "msgpack"
    CBOR = "cbor"


def _if_given(context: typer.Context, parameter: typer.CallbackParam, form: Form) -> str | None:
    """Return None for the default, in whose place the property logctl.format applies."""
    source = context.get_parameter_source(parameter.name or "")
    return None if source is None or source.name == "DEFAULT" else Form(form).value


_FORMAT_HELP = (
    "Encoding of record {}. auto decodes those with a schema id, and prints the others as stored. Numbers are those of "
    "Java's serializers; filters see numbers as text, and msgpack and cbor as JSON."
)
KeyFormat = Annotated[Form | None, typer.Option("--key-format", help=_FORMAT_HELP.format("keys"), callback=_if_given)]
ValueFormat = Annotated[
    Form | None, typer.Option("--value-format", help=_FORMAT_HELP.format("values"), callback=_if_given)
]
AtMost = Annotated[
    int | None,
    typer.Option(
        "-n",
        "--max-messages",
        help="Stop after this number of matching records.",
    ),
]
Newest = Annotated[
    int | None,
    typer.Option("--newest", metavar="N", min=0, help="Read the newest N matches of all partitions."),
]
RecordOutput = Annotated[
    RecordForm,
    typer.Option(
        "-o",
        "--output",
        help="Output format: one value per line, JSON lines (for `record produce --json`), YAML, CSV, or raw values.",
    ),
]
Shape = Annotated[
    str | None,
    typer.Option(
        "--format",
        metavar="TEMPLATE",
        help="Output template: %t topic, %p partition, %o offset, %T timestamp, %D date, %k key, %s value, %h headers; "
        "with --share-group, %d delivery count.",
    ),
]
_FIELD_CODES: Final = {
    "topic": "%t",
    "partition": "%p",
    "offset": "%o",
    "timestamp": "%D",
    "headers": "%h",
    "key": "%k",
}
Fields = Annotated[
    list[str] | None,
    typer.Option("--print", metavar="FIELD,...", help=f"Print these before each value: {', '.join(_FIELD_CODES)}."),
]
IsolationLevel = Annotated[
    Isolation,
    typer.Option(
        "--isolation",
        "--isolation-level",
        help="read_uncommitted also shows the records of open and aborted transactions.",
    ),
]
FormatterProperty = Annotated[
    list[str] | None,
    typer.Option("--property", "--formatter-property", metavar="NAME=VALUE", hidden=True),
]
Topics = Annotated[
    list[str] | None,
    typer.Argument(metavar="TOPIC...", help="Names, patterns ('order*'), or partitions (orders:0,1)."),
]
Since = Annotated[str | None, typer.Option("--from-timestamp", metavar="TIME", hidden=True)]
Until = Annotated[str | None, typer.Option("--to-timestamp", metavar="TIME", hidden=True)]
ForGroup = Annotated[
    str | None,
    typer.Option(
        "-g",
        "--group",
        metavar="GROUP",
        help="Read as a member of this consumer group: start at its committed offsets, and commit the progress. "
        "--from applies only where the group has no offset. Refused with filters, and while another program is a "
        "member. To fill another topic, use `record copy`.",
    ),
]
Include = Annotated[
    str | None,
    typer.Option(
        "--include", "--whitelist", metavar="REGEX", help="Read all topics that match this regular expression."
    ),
]
Idle = Annotated[
    str | None,
    typer.Option("--idle", metavar="DURATION", help="Wait for new records, and stop when none arrives for this long."),
]
Follow = Annotated[
    bool,
    typer.Option("-f", "--follow", help="Do not stop at the end of the topic: wait for new records and partitions."),
]
KeyPattern = Annotated[
    list[str] | None,
    typer.Option(
        "--key",
        metavar="PATTERN",
        help="Read only records whose key matches this shell pattern, such as 'order-*'. "
        "May be repeated, for any of several keys.",
    ),
]
KeyRegex = Annotated[
    str | None,
    typer.Option(
        "--key-regex", metavar="REGEX", help="Read only records whose key contains a match of this regular expression."
    ),
]
Grep = Annotated[
    str | None,
    typer.Option(
        "--grep",
        "--value-regex",
        metavar="REGEX",
        help="Read only records whose value contains a match of this regular expression.",
    ),
]
WithHeaders = Annotated[
    list[str] | None,
    typer.Option(
        "-H",
        "--header",
        metavar="NAME[=PATTERN]",
        help="Read only records with this header, whose value must match PATTERN if given. May be repeated.",
    ),
]
SearchText = Annotated[
    str | None,
    typer.Option(
        "--search",
        metavar="EXPRESSION",
        help="Read only records with this text, or with such fields: '$.total > 100 and $.state != paid'. A search "
        "also takes or, not, parentheses, key=PATTERN, header:NAME, re:REGEX and 'timestamp > 2h'.",
    ),
]
SkipUnreadable = Annotated[
    bool,
    typer.Option(
        "--skip-unreadable",
        help="With --group: move past the records that the filters cannot examine, instead of stopping before them.",
    ),
]
Offsets = Annotated[
    str | None,
    typer.Option(
        "--offsets",
        metavar="PARTITION:FIRST-END,...",
        help="Read only these offset ranges; FIRST is included, END is not. Example: 0:100-200,3:0-50.",
    ),
]
Decode = Annotated[
    bool,
    typer.Option(
        "--decode",
        help="Decode Avro, JSON Schema and Protobuf values to JSON, by their schema ids; also the keys and values "
        "of __consumer_offsets, __transaction_state and MirrorMaker's topics.",
    ),
]
DecodeKey = Annotated[
    bool, typer.Option("--decode-key", help="Decode Avro, JSON Schema and Protobuf keys to JSON, by their schema ids.")
]


@streaming
def consume_command(
    session: Session,
    place: typer.Context,
    topics: Topics = None,
    named: Annotated[str | None, typer.Option("--topic", hidden=True)] = None,
    partitions: Partitions = None,
    start: Start = "beginning",
    stop: Stop = None,
    since: Since = None,
    until: Until = None,
    offsets: Offsets = None,
    at_most: AtMost = None,
    newest: Newest = None,
    group: ForGroup = None,
    share_group: share.ForShareGroup = None,
    release: share.Release = False,
    reject: share.Reject = False,
    rejects_undecodable: share.RejectUndecodable = False,
    include: Include = None,
    follow: Follow = False,
    idle: Idle = None,
    timeout_ms: Annotated[int | None, typer.Option("--timeout-ms", hidden=True)] = None,
    from_beginning: Annotated[bool, typer.Option("--from-beginning", hidden=True)] = False,
    key: KeyPattern = None,
    key_regex: KeyRegex = None,
    grep: Grep = None,
    headers: WithHeaders = None,
    search: SearchText = None,
    tombstones: Annotated[bool, typer.Option("--tombstones", help="Read only records whose value is null.")] = False,
    invert: Annotated[bool, typer.Option("--invert", help="Invert the record filters, as grep -v does.")] = False,
    skips_unreadable: SkipUnreadable = False,
    count: Annotated[bool, typer.Option("-c", "--count", help="Print only the number of matching records.")] = False,
    form: RecordOutput = RecordForm.VALUE,
    key_form: KeyFormat = Form.STRING,
    value_form: ValueFormat = Form.STRING,
    decode: Decode = False,
    decode_key: DecodeKey = False,
    schema_file: schema.SchemaFile = None,
    key_file: schema.KeySchemaFile = None,
    proto_path: schema.ProtoPath = None,
    avro_json: schema.AvroJson = False,
    fields: Fields = None,
    shape: Shape = None,
    formatter: FormatterProperty = None,
    isolation: IsolationLevel = Isolation.COMMITTED,
    null_value: NullValue = None,
    allow: Allow = None,
) -> int | None:
    """Print the values of committed records, by default up to the topic's end.

    Details:
    The order within a partition is kept. A record must match all filters. Masking rules (the property logctl.mask) hide
    parts of the records. Exits with 4 if a record could not be decoded or examined by a filter, or if an open
    transaction holds committed records back. Replaces kafka-console-consumer and kafka-console-share-consumer.

    \b
    Examples (--group commits offsets, --share-group accepts records):
      logctl record consume orders --from -10 -o json
      logctl record consume orders --group billing
      logctl record consume jobs --share-group workers -n 1
    """
    return _consume(session, SimpleNamespace(**locals()))


def _consume(session: Session, given: SimpleNamespace) -> int | None:
    """`given` has the parameters of the command."""
    from logctl.admin.record_io.reads import prepare_read
    from logctl.cli.record.output import read_records
    from logctl.cli.record.unused_options import warn_of_consume_options
    from logctl.cli.shell.exits import Exit

    sources = {name: given.place.get_parameter_source(name) for name in vars(given)}
    typed = {name for name, source in sources.items() if source and source.name != "DEFAULT"}
    request, session = _request(given, typed), allowing(session, given.allow)
    form, is_shared = given.form, given.share_group is not None
    printed = _printed(
        session, form, _shape(given), given.formatter, request.printed_formats, given.null_value, is_shared
    )
    read = prepare_read(session, request)
    _note_times(session, given, read.options)
    if read.decoding is not None and read.decoding.selection.reading.masked is not None:
        from logctl.admin.records.masked_record import reversibly

        printed = printed._replace(write=reversibly(printed.write))
    is_export = form in (RecordForm.JSON, RecordForm.CSV) and given.shape is None and not given.formatter
    printed = printed._replace(is_export=is_export)
    warn_of_consume_options(given, typed, _shape(given))
    partial_code = Exit.PARTIAL if read.topics.is_partial else None
    if not is_shared:
        return read_records(session, read, printed, given.count) or partial_code
    from logctl.cli.record.share_reading import ShareChoice, consume_shared

    choice = ShareChoice(given.share_group, given.release, given.reject, given.rejects_undecodable)
    return consume_shared(session, choice, read, printed) or partial_code


def _request(given: SimpleNamespace, typed: set[str]) -> ReadRequest:
    """Return what the options select and decode. Raises UsageError."""
    from logctl.admin.record_io.reads import ReadRequest, backwards_conflict

    start, stop = _span(given, typed)
    named = topics_of(given.topics, given.named) if given.include is None or given.topics or given.named else []
    names, partitions = topics_and_partitions(named, given.partitions)
    if given.include is not None and partitions and not given.partitions:
        raise UsageError("TOPIC:PARTITION cannot be combined with --include", "use --partition for all the topics")
    for flag, value in ("--timeout-ms", given.timeout_ms), ("--share-group", given.share_group):
        if given.newest is not None and value is not None:
            raise backwards_conflict(flag)
    implied = {"partitions": partitions, "start": given.since, "stop": given.until}
    share.check_share_options(given.share_group, typed | {name for name, value in implied.items() if value})
    if given.group is not None and given.count:
        raise UsageError("--group cannot be combined with --count")
    same = "include offsets at_most newest group follow key_regex grep search tombstones invert skips_unreadable"
    return ReadRequest(
        names,
        partitions=partitions or (),
        start=start,
        stop=stop,
        idle=given.idle if given.timeout_ms is None else f"{given.timeout_ms}ms",
        committed=given.isolation is Isolation.COMMITTED,
        keys=tuple(given.key or ()),
        headers=tuple(given.headers or ()),
        formats={part: flag.value for part, flag in (("key", given.key_form), ("value", given.value_form)) if flag},
        by_id=tuple(part for part, flag in (("key", given.decode_key), ("value", given.decode)) if flag),
        schema_files={"key": given.key_file, "value": given.schema_file},
        proto_path=tuple(given.proto_path or ()),
        avro_json=given.avro_json,
        is_raw=given.form is RecordForm.RAW,
        **{name: getattr(given, name) for name in same.split()},
    )


def _span(given: SimpleNamespace, typed: set[str]) -> tuple[str, str | None]:
    """Return the positions of --from and --to. kafkactl's --from-timestamp and --to-timestamp take their place, and
    never mean an offset. Raises UsageError."""
    from logctl.common.times import parse_time_ms

    if given.since is not None and typed & {"start", "from_beginning"}:
        raise UsageError("--from-timestamp cannot be combined with --from or --from-beginning")
    if given.until is not None and given.stop is not None:
        raise UsageError("--to-timestamp cannot be combined with --to")
    since, until = (
        None if text is None else f"@{max(0, parse_time_ms(text, '; for an offset, use --from or --to')):013}"
        for text in (given.since, given.until)
    )
    return since or ("beginning" if given.from_beginning else given.start), until or given.stop


def _note_times(session: Session, given: SimpleNamespace, options: ConsumeOptions) -> None:
    """Say how the times of the range were read: at a terminal, and always for a day that is given by its name."""
    from logctl.client.positions import PositionKind
    from logctl.common.times import names_day

    ends = ("--from", given.since or given.start, options.start), ("--to", given.until or given.stop, options.stop)
    for option, text, position in ends:
        if position is not None and position.kind is PositionKind.TIME and (sys.stderr.isatty() or names_day(text)):
            session.front_end.note(f"{option}: {time_reading(position.value)}")


def _shape(given: SimpleNamespace) -> str | None:
    """Return the template of --format or --print. JSON, YAML and CSV have all fields. Raises UsageError."""
    fields = [field.strip() for text in given.fields or () for field in text.split(",")]
    if unknown := [field for field in fields if field not in _FIELD_CODES]:
        raise UsageError(f"--print: there is no field {unknown[0]!r}", f"the fields are {', '.join(_FIELD_CODES)}")
    if fields and (given.shape is not None or given.formatter or given.count or given.form is RecordForm.RAW):
        raise UsageError("--print cannot be combined with --format, --property, --count or -o raw")
    template = "".join(f"{_FIELD_CODES[field]}\t" for field in fields) + "%s\n"
    return template if fields and given.form is RecordForm.VALUE else given.shape


def _printed(
    session: Session,
    form: RecordForm,
    shape: str | None,
    formatter: list[str] | None,
    flags: dict[str, str],
    null_value: str | None,
    is_shared: bool,
) -> Printed:
    """How records are to be written. Raises UsageError."""

    from logctl.admin.records import text
    from logctl.cli.record.output import Printed

    null = as_bytes(null_value) or b""
    chosen = text.Forms(**flags)
    if formatter:
        from logctl.admin.records.console import console_writer

        return Printed(text.one_by_one(console_writer(formatter)))
    if shape is not None:
        return Printed(text.template(shape, null, chosen, is_shared=is_shared, is_terminal=sys.stdout.isatty()))
    if form is RecordForm.CSV:
        from logctl.admin.records.csv_export import as_csv, title_line

        return Printed(text.one_by_one(as_csv(null, chosen, _schema_digests(session))), title_line(is_shared))
    if form is RecordForm.YAML:
        from logctl.admin.records.yaml_text import as_yaml

        return Printed(text.one_by_one(as_yaml(chosen)))
    if form is RecordForm.JSON:
        return Printed(
            text.one_by_one(partial(text.as_json, forms=chosen, more=_schema_digests(session))), counted_as_json=True
        )
    return Printed(text.raw() if form is RecordForm.RAW else text.values(null, chosen.value))


def _schema_digests(session: Session) -> MoreFields:
    from logctl.admin.records.loading.loaded_ids import ExportedIds

    return ExportedIds(session).fields
