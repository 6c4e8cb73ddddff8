"""logctl record produce: lines of the input, or JSON, or whole files, into a topic.

What the command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from enum import Enum
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple

import typer

from logctl.cli.record import input_options as reads
from logctl.cli.record import schema_options as schema
from logctl.cli.record.options import (
    Acks,
    AcksChoice,
    Compression,
    CompressionChoice,
    Idempotent,
    NullValue,
    allowing,
    as_bytes,
    one_topic,
    refuse_file_as_topic,
    topics_and_partitions,
)
from logctl.cli.shell.command import streaming
from logctl.cli.shell.options import Allow
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from logctl.admin.contexts.session import Session
    from logctl.admin.records.key_placement import PartitionerChoice
    from logctl.admin.records.loading.encoders import Encoding, SchemaFlags
    from logctl.admin.records.loading.key_routing import KeyOptions
    from logctl.admin.records.text import LineFormat, Parsed
    from logctl.cli.record.source import Source
    from logctl.client.producing.producer import ProduceOptions

KeySeparator = Annotated[
    str | None,
    typer.Option(
        "-K",
        "--key-separator",
        metavar="TEXT",
        help="Split each line into key and value at this text; \\t is a tab.",
    ),
]
AsNew = Annotated[
    bool,
    typer.Option(
        "--as-new",
        help="With --json or --csv: assign a new partition and timestamp to each input record. The input's "
        "partitions only show which hash places the keys.",
    ),
]
TransactionalId = Annotated[
    str | None,
    typer.Option(
        "--transactional-id",
        metavar="TXN",
        help="Write the whole input in one transaction, which fences a running producer with the same id. "
        "read_committed consumers get all of the input or none: an invalid line, a refused record, Ctrl-C or SIGTERM "
        "abort the transaction. After SIGKILL, these consumers wait for its timeout or a new producer with the same "
        "id. The transaction is committed when the input ends, even if the command that writes to the pipe failed.",
    ),
]
TransactionTimeout = Annotated[
    str | None,
    typer.Option(
        "--transaction-timeout",
        metavar="DURATION",
        help="Time after which the cluster aborts the transaction. Default: 15m, or the cluster's maximum if lower.",
    ),
]
Files = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="[FILE]...",
        help="Input files; '-' or no file reads stdin. A line ends with LF, CRLF or a lone CR; for values with these "
        "characters, use --json or --raw.",
    ),
]
Create = Annotated[bool, typer.Option("--create", help="Create a missing topic, with the brokers' defaults.")]
Value = Annotated[str | None, typer.Option("--value", metavar="TEXT", help="Write one record, and read no input.")]
Headers = Annotated[
    list[str] | None,
    typer.Option("-H", "--header", "--headers", metavar="NAME=VALUE", help="Add this header to every record."),
]
Timestamp = Annotated[
    str | None,
    typer.Option("--timestamp", metavar="TIME", help="Timestamp of every record: ISO 8601, an age, or `date +%s`."),
]
Tombstones = Annotated[
    bool, typer.Option("--tombstones", help="Write each line as a key with a null value: a tombstone for that key.")
]
Partitioner = Annotated[
    str | None,
    typer.Option(
        "--partitioner",
        metavar="NAME",
        help="Hash that places keys: murmur2 (Java), crc32 (librdkafka, kcat), fnv1a (Sarama), fnv1a-reference, "
        "kafkajs-legacy or random; librdkafka's names work too. Also replaces the partitions in the input. Default: "
        "the property partitioner, or the hash that fits the topic's keys, or the input's, or murmur2. "
        "Warns if the topic's existing keys were placed by another partitioner.",
    ),
]
FindKeys = Annotated[
    bool | None,
    typer.Option(
        "--find-keys/--no-find-keys",
        help="Read the topic, and write each tombstone to every partition that holds its key; with a given "
        "partition, warn of the others. Default: with --tombstones, and for other null values in a compacted topic.",
    ),
]


class InputForm(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    STRING = "string"
    SHORT = "short"
    INT = "int"
    LONG = "long"
    FLOAT = "float"
    DOUBLE = "double"
    MSGPACK = "msgpack"
    CBOR = "cbor"


_FORMAT_HELP = (
    "Write {} as text, as Java's serializers write numbers, or from JSON as msgpack or cbor. "
    "Default: logctl.format, or string."
)
KeyFormat = Annotated[InputForm | None, typer.Option("--key-format", help=_FORMAT_HELP.format("keys"))]
ValueFormat = Annotated[InputForm | None, typer.Option("--value-format", help=_FORMAT_HELP.format("values"))]
ReaderProperties = Annotated[
    list[str] | None, typer.Option("--property", "--reader-property", metavar="NAME=VALUE", hidden=True)
]


@streaming
def produce_command(
    session: Session,
    topic: Annotated[
        str | None, typer.Argument(metavar="TOPIC", help="Topic to write to, or a partition: orders:0.")
    ] = None,
    files: Files = None,
    named: Annotated[str | None, typer.Option("--topic", hidden=True)] = None,
    value: Value = None,
    create: Create = False,
    key_separator: KeySeparator = None,
    key: Annotated[str | None, typer.Option("-k", "--key", help="Give every record this key.")] = None,
    headers: Headers = None,
    partition: Annotated[int | None, typer.Option("-p", "--partition", help="Write to this partition only.")] = None,
    timestamp: Timestamp = None,
    tombstones: Tombstones = False,
    find_keys: FindKeys = None,
    partitioner: Partitioner = None,
    key_form: KeyFormat = None,
    value_form: ValueFormat = None,
    compression: CompressionChoice = Compression.NONE,
    acks: AcksChoice = Acks.ALL,
    idempotent: Idempotent = True,
    transactional_id: TransactionalId = None,
    transaction_timeout: TransactionTimeout = None,
    json_lines: reads.JsonLines = False,
    csv: reads.Csv = False,
    key_column: reads.KeyColumn = None,
    json_columns: reads.JsonColumns = None,
    header_row: reads.HeaderRow = None,
    column_names: reads.ColumnNames = None,
    decimal: reads.DecimalSeparator = None,
    text_encoding: reads.Encoding = None,
    dry_run: reads.DryRun = False,
    as_new: AsNew = False,
    raw_input: Annotated[bool, typer.Option("--raw", help="Write all of stdin, or each FILE, as one value.")] = False,
    reader: ReaderProperties = None,
    null_value: NullValue = None,
    encode: schema.Encode = False,
    subject: schema.Subject = None,
    version: schema.Version = None,
    schema_id: schema.SchemaId = None,
    message: schema.Message = None,
    encode_key: schema.EncodeKey = False,
    key_subject: schema.KeySubject = None,
    key_version: schema.KeyVersion = None,
    key_schema_id: schema.KeySchemaId = None,
    key_message: schema.KeyMessage = None,
    schema_file: schema.SchemaFile = None,
    key_file: schema.KeySchemaFile = None,
    proto_path: schema.ProtoPath = None,
    avro_json: schema.AvroJson = False,
    id_place: schema.SchemaIdIn = None,
    allow: Allow = None,
) -> int:
    """Write records: each line of the input is a value.

    A file is checked whole before its first record is sent, and of a pipe the first records. A load that would harm the
    topic or its readers exits with 5. By default all in-sync replicas acknowledge each record, and none is duplicated.
    Replaces kafka-console-producer.

    \b
    Examples:
      printf 'k1:one\\nk2:two\\n' | logctl record produce orders --key-separator :
      logctl record produce orders orders.txt --transactional-id import-orders
      logctl record produce orders orders.csv --csv --key-column id --dry-run
      echo '{"id": 7}' | logctl record produce orders --encode
    """
    from logctl.admin.records.loading.encoders import Encoding, SchemaFlags, StyleFlags
    from logctl.admin.records.loading.key_routing import KeyOptions

    of_keys = SchemaFlags("key", encode_key, key_subject, key_version, key_schema_id, key_message, key_file)
    schemas = of_keys, SchemaFlags("value", encode, subject, version, schema_id, message, schema_file)
    plain = _PlainOptions(key_separator, key, headers, timestamp, null_value, tombstones)
    topic, partition, inputs = _destination_and_files(topic, named, partition, files or [])
    session = allowing(session, allow)
    if not inputs and value is None:
        refuse_file_as_topic(session, topic)
    table = reads.TableFlags(key_column, json_columns, header_row, column_names, decimal)
    shape = _Shape(json_lines, as_new, raw_input, reader, value, csv, table, reads.checked_encoding(text_encoding))
    style = StyleFlags(avro_json, id_place and id_place.value, tuple(proto_path or ()))
    formats = key_form and key_form.value, value_form and value_form.value
    encoding = Encoding(schemas, style, formats, json_lines or csv, raw_input)
    encoding = encoding.with_usual_schemas(session, topic, has_keys=_has_keys(plain, shape))
    source = _source(session, inputs, plain, shape, encoding.schemas)
    if json_lines or reader:
        warn_of_unused(session.front_end.warn, "with --json or --property", {"--null-value": null_value})
    elif not _has_keys(plain, shape):
        warn_of_unused(session.front_end.warn, "on records without keys", {"--key-format": key_form})
    elif key_separator is not None:
        warn_of_unused(session.front_end.warn, "with --key-separator: each line has its own key", {"--key": key})
    choice = _partitioner(session, partitioner, partition)
    options = _options(session, acks, compression, idempotent)
    timeout_ms = _transaction_timeout_ms(transactional_id, transaction_timeout, acks, idempotent)
    encoder, key_format = encoding.encoder(session, topic)
    keys = KeyOptions(partition, choice, True if tombstones and find_keys is None else find_keys, as_new, key_format)
    writing = _Writing(options, keys, create, dry_run, transactional_id, timeout_ms)
    return _write(session, topic, source._replace(encode=encoder), encoding, writing)


def _destination_and_files(
    first: str | None, named: str | None, partition: int | None, files: list[str]
) -> tuple[str, int | None, tuple[str, ...]]:
    """Return the topic, the partition and the input files; with --topic the first argument is a file. Raises
    UsageError."""
    word = one_topic(None if named else first, named)
    [topic], numbers = topics_and_partitions([word], None if partition is None else [partition])
    if numbers and len(numbers) > 1:
        raise UsageError(f"{word} names several partitions", "name one partition, or only the topic")
    return topic, numbers[0] if numbers else None, (*([first] if named and first else ()), *files)


def _partitioner(session: Session, name: str | None, partition: int | None) -> PartitionerChoice:
    """Raises UsageError."""
    from logctl.admin.records.key_placement import partitioner_choice

    if partition is not None and name is not None:
        raise UsageError("--partition cannot be combined with --partitioner", "TOPIC:PARTITION counts as --partition")
    return partitioner_choice(session, name)


class _Writing(NamedTuple):
    options: ProduceOptions
    keys: KeyOptions
    create: bool
    dry_run: bool
    transactional_id: str | None
    timeout_ms: int | None


class _PlainOptions(NamedTuple):
    separator: str | None
    key: str | None
    headers: list[str] | None
    timestamp: str | None
    null_value: str | None
    tombstones: bool


class _Shape(NamedTuple):
    json_lines: bool
    as_new: bool
    raw: bool
    reader: list[str] | None
    value: str | None
    csv: bool
    table: reads.TableFlags
    encoding: str | None


def _has_keys(plain: _PlainOptions, shape: _Shape) -> bool:
    """Whether the records of the input may have keys."""
    is_keyed = shape.json_lines or shape.csv or shape.reader or plain.tombstones
    return bool(is_keyed) or (plain.separator, plain.key) != (None, None)


def _source(
    session: Session, files: tuple[str, ...], plain: _PlainOptions, shape: _Shape, schemas: Sequence[SchemaFlags]
) -> Source:
    """Raises UsageError for options that conflict, and for a file that cannot be read."""
    from logctl.cli.record.input import check
    from logctl.cli.record.source import Source

    given: dict[str, Any] = {
        "--key-separator": plain.separator, "--key": plain.key, "--header": plain.headers or None,
        "--timestamp": plain.timestamp,
    }  # fmt: skip
    shapes = {
        "--json": shape.json_lines, "--raw": shape.raw, "--tombstones": plain.tombstones, "--property": shape.reader,
        "--value": shape.value is not None, "--csv": shape.csv,
    }  # fmt: skip
    _check_shape({name for name in shapes if shapes[name]}, {name for name in given if given[name] is not None})
    encoded = [flags.part for flags in schemas if flags.is_given]
    if "key" in encoded and not _has_keys(plain, shape):
        hint = "set a record key with --key, or read keys from the input with --key-separator, --json or --tombstones"
        raise UsageError("a schema for keys was requested, but the input records have no keys", hint)
    lines = _line_format(*plain)
    if shape.encoding is not None and (shape.raw or shape.value is not None):
        raise UsageError(f"--encoding applies to lines and tables, but not to {'--raw' if shape.raw else '--value'}")
    source = Source(files or ("-",), _parser(shape, encoded), shape.raw, lines, shape.encoding)
    if shape.csv:
        source = source._replace(csv=shape.table.reader(plain.null_value, encoded, shape.as_new, session.front_end))
    else:
        shape.table.refuse_without_csv()
    if shape.value is not None and files:
        raise UsageError(f"--value cannot be combined with the input file {files[0]}", "quote a value with spaces")
    check(source.files)
    return source if shape.value is None else source._replace(files=(), only_line=as_bytes(shape.value))


def _options(session: Session, acks: Acks, compression: Compression, idempotent: bool) -> ProduceOptions:
    from logctl.client.producing.producer import ProduceOptions

    return ProduceOptions(acks.number, compression.value, session.timeout_s, idempotent, input_unit="input line")


def _write(session: Session, topic: str, source: Source, encoding: Encoding, writing: _Writing) -> int:
    """Check the input, and write it unless this is a dry run."""
    from logctl.admin.record_io.loads import PermittedLoad, load_checks, permit_load
    from logctl.cli.record.input_check import check_files, show_dry_run
    from logctl.cli.record.producing import Feed, explaining_closed_topic, produce
    from logctl.cli.shell.confirm import permit

    checks = load_checks(session, topic, encoding, as_new=writing.keys.as_new)
    source = source._replace(on_first_line=checks.see_first_line)
    if writing.dry_run:
        return show_dry_run(session, source, checks, writing.keys, create=writing.create)
    is_whole = check_files(source, checks.see)
    session = permit_load(session, checks, permit, create=writing.create, is_whole=is_whole)
    feed = Feed(source, PermittedLoad(session, checks, is_whole, partial(permit, may_ask=False)), writing.keys)
    with explaining_closed_topic(session.cluster, topic):
        if writing.transactional_id is None:
            return produce(session, topic, writing.options, feed)
        from logctl.cli.record.transactional import produce_in_transaction

        return produce_in_transaction(
            session, topic, writing.options, feed, writing.transactional_id, writing.timeout_ms
        )


def _transaction_timeout_ms(name: str | None, timeout: str | None, acks: Acks, idempotent: bool) -> int | None:
    """Raises UsageError for options that conflict with a transaction, or that need one."""
    if name is not None and (acks.number != -1 or not idempotent):
        option = f"--acks {acks.value}" if idempotent else "--no-idempotent"
        hint = f"leave out {option}: a transaction needs acks=all and an idempotent producer"
        raise UsageError(f"--transactional-id cannot be combined with {option}", hint)
    if timeout is None:
        return None
    if name is None:
        raise UsageError("--transaction-timeout needs --transactional-id")
    from logctl.common.durations import parse_duration_s

    if timeout.strip().replace(".", "", 1).isdecimal():
        hint = f"write --transaction-timeout {timeout.strip()}ms or --transaction-timeout {timeout.strip()}s"
        raise UsageError(f"--transaction-timeout {timeout} needs a unit", hint)
    return max(1, round(parse_duration_s(timeout) * 1000))


def _check_shape(shapes: set[str], plain: set[str]) -> None:
    """At most one way to read the input, and only what goes with it. Raises UsageError."""
    if "--json" in shapes and (plain or len(shapes) > 1):
        others = sorted((shapes | plain) - {"--json"})
        raise UsageError(f"--json reads whole records from the input and cannot be combined with {', '.join(others)}")
    if "--csv" in shapes and plain:
        raise UsageError(
            f"--csv reads whole records from the input and cannot be combined with {', '.join(sorted(plain))}",
            "the separator is detected, and --key-column NAME selects the key",
        )
    if len(shapes) > 1:
        first, second, *_ = sorted(shapes)
        raise UsageError(f"{first} selects the format of the input and cannot be combined with {second}")
    if "--property" in shapes and plain:
        raise UsageError(
            f"--property selects the format of the input and cannot be combined with {', '.join(sorted(plain))}"
        )
    if "--raw" in shapes and "--key-separator" in plain:
        raise UsageError("--raw does not split the input and cannot be combined with --key-separator")
    if "--tombstones" in shapes and plain & {"--key-separator", "--key"}:
        raise UsageError("--tombstones takes each line as a key and cannot be combined with --key or --key-separator")


def _line_format(
    separator: str | None,
    key: str | None,
    headers: list[str] | None,
    timestamp: str | None,
    null_value: str | None,
    tombstones: bool,
) -> LineFormat:
    from logctl.admin.listings.units import time_reading
    from logctl.admin.records.text import LineFormat
    from logctl.cli.shell.output import note
    from logctl.common.times import names_day, parse_time_ms

    time_ms = -1 if timestamp is None else parse_time_ms(timestamp, short_number="ms")
    if names_day(timestamp or ""):
        note(f"--timestamp: {time_reading(time_ms)}")
    return LineFormat(
        separator=_separator(separator),
        key=as_bytes(key),
        headers=tuple(_parse_header(text) for text in headers or ()),
        null=as_bytes(null_value),
        tombstones=tombstones,
        timestamp=time_ms,
    )


def _parser(shape: _Shape, encoded: Sequence[str]) -> Callable[[bytes, int], Parsed | None] | None:
    """None for plain lines."""
    from logctl.admin.records.loading.json_lines import parse_json

    if shape.json_lines:
        return partial(parse_json, encoded=encoded)
    if shape.as_new and not shape.csv:
        raise UsageError("--as-new, which ignores the partition and timestamp of input records, needs --json or --csv")
    if shape.reader:
        from logctl.admin.records.console import console_reader

        return console_reader(shape.reader).parse
    return None


def _separator(text: str | None) -> bytes | None:
    if text is None:
        return None
    from logctl.admin.records.text import unescape

    separator = unescape(text)
    if not separator or b"\n" in separator:
        raise UsageError("the key separator cannot be empty or hold a line break")
    return separator


def _parse_header(text: str) -> tuple[str, bytes | None]:
    name, equals, value = text.partition("=" if "=" in text else ":")
    if not equals or not name:
        raise UsageError(f"--header {text}: a header has the form name=value")
    return name, value.encode("utf-8", "surrogateescape")
