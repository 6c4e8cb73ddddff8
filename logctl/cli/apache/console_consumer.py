"""kafka-console-consumer."""

from __future__ import annotations

import re
import signal
import sys
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import class_properties, client_properties, connected
from logctl.cli.apache.topic_patterns import topic_pattern
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.patterns import unmatched_regex

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.masks import Masked
    from logctl.admin.records.text import Writer
    from logctl.client.consuming.consumer import ConsumeOptions, Consumer
    from logctl.client.positions import Position

PURPOSE = "This tool helps to read data from Kafka topics and outputs it to standard output."
OPTIONS = """
--bootstrap-server <String>    A broker, as HOST:PORT. Required.
--command-config <String>      File of client properties.
--command-property <String>    A property of the client, as name=value. May be repeated.
--enable-systest-events        Not supported: the option serves only Apache Kafka's system tests.
--formatter <String>           DefaultMessageFormatter, NoOpMessageFormatter, or one for an internal topic.
--formatter-config <String>    File with properties of the formatter.
--formatter-property <String>  A formatter property, such as print.key=true or key.separator=:. May be repeated.
--from-beginning               Start at the first record of partitions without a committed offset.
--group <String>               Read as a member of this consumer group, and commit offsets.
--help                         Show this help.
--include <String>             Read all topics whose names match this regular expression.
--isolation-level <String>     Isolation level: read_committed or read_uncommitted (the default).
--key-deserializer <String>    Key deserializer: StringDeserializer, LongDeserializer, IntegerDeserializer, ...
--max-messages <Integer>       Exit after this number of records.
--offset <String>              With --partition: the start offset, as earliest, latest or a number.
--partition <Integer>          Read only this partition.
--property <String>            The older name of --formatter-property.
--skip-message-on-error        Skip a record that a deserializer cannot read.
--timeout-ms <Long>            Exit when no record arrives for this many milliseconds.
--topic <String>               Topic to read.
--value-deserializer <String>  Value deserializer: StringDeserializer, LongDeserializer, IntegerDeserializer, ...
--version                      Show the version.
"""
OLDER_NAME: Final = "Option --{old} is deprecated and will be removed in a future version. Use --{new} instead."
_LATER_NAMES: Final = {
    "consumer-property": "command-property",
    "consumer.config": "command-config",
    "property": "formatter-property",
}
_ISOLATION: Final = ("read_committed", "read_uncommitted")
_NUMBERS: Final = {"Long": "long", "Integer": "int", "Short": "short", "Double": "double", "Float": "float"}
_LOOK_AGAIN_S: Final = 0.5
_FOREVER_S: Final = 365 * 86_400.0


class _Ended(Exception):
    """The process received a signal to end."""


def run(given: GivenOptions) -> int:
    from logctl.admin.records.internal_topics import FORMATTERS

    _check(given)
    given.announce_older_names(OLDER_NAME, _LATER_NAMES)
    writer = None if _internal_formatter(given) else record_writer(given, FORMATTERS)
    code, counted = 0, [0]
    signal.signal(signal.SIGTERM, _end)
    try:
        with connected(given, own=("group.id", "auto.offset.reset", "isolation.level")) as session:
            _consume(session, given, writer, counted)
    except (_Ended, KeyboardInterrupt) as ended:
        code = 143 if isinstance(ended, _Ended) else 130
    sys.stdout.flush()
    print(f"Processed a total of {counted[0]} messages", file=sys.stderr)
    return code


def failed(error: LogctlError) -> int:
    if isinstance(error, Misused):
        print(sentence(error), file=sys.stderr)
    else:
        print(f"ERROR Unknown error when running consumer: \n{java_class(error)}: {sentence(error)}", file=sys.stderr)
    return 1


def _end(*_: object) -> None:
    raise _Ended


def _check(given: GivenOptions) -> None:
    """Raises Misused, and ScriptFailure for a wrong isolation level."""
    given.need("bootstrap-server")
    if len(given.one_of(("topic", "include"))) != 1:
        raise Misused("Exactly one of the following arguments is required: [topic], [include]")
    if "from-beginning" in given and "offset" in given:
        raise Misused("Options from-beginning and offset cannot be specified together.")
    if "offset" in given and "partition" not in given:
        raise Misused("The partition is required when offset is specified.")
    if "partition" in given and "topic" not in given:
        raise Misused("The topic is required when partition is specified.")
    offset = given.text("offset")
    if offset is not None and not re.fullmatch(r"earliest|latest|[0-9]+", offset):
        raise Misused(
            f"The provided offset value '{offset}' is incorrect. Valid values are 'earliest', 'latest', or a "
            "non-negative long."
        )
    reset = client_properties(given).get("auto.offset.reset", "earliest")
    if reset not in ("earliest", "latest"):
        raise Misused(f"auto.offset.reset={reset}: logctl supports only earliest and latest", with_options=False)
    if reset != "earliest" and "from-beginning" in given:
        raise Misused(f"Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}'")
    if group_of(given) is not None and "partition" in given:
        raise Misused("Options group and partition cannot be specified together.")
    level = _isolation(given)
    if level not in _ISOLATION:
        raise ScriptFailure(
            f"Invalid value {level} for configuration isolation.level: String must be one of: {', '.join(_ISOLATION)}",
            "org.apache.kafka.common.config.ConfigException",
        )


def group_of(given: GivenOptions) -> str | None:
    """Raises Misused where option and property differ."""
    names = {given.text("group"), client_properties(given).get("group.id")} - {None}
    if len(names) > 1:
        raise Misused("The group ids of --group and of the property group.id do not match.")
    return next(iter(names), None)


def _isolation(given: GivenOptions) -> str:
    return given.text("isolation-level") or client_properties(given).get("isolation.level", "read_uncommitted")


def limit_of(given: GivenOptions, name: str) -> int | None:
    """A negative number means no limit."""
    number = given.number(name)
    return None if number is None or number < 0 else number


# -- reading -----------------------------------------------------------------------------------------------------------


def _consume(session: Session, given: GivenOptions, writer: Writer | None, counted: list[int]) -> None:
    """`writer` is None for the formatter of an internal topic, which decodes a record before the masks apply."""
    from logctl.admin.records.configured import masked
    from logctl.client.consuming.consumer import Consumer, Delivered

    topics = topics_to_read(session, given)
    if not topics:
        print_timeout()
        return
    options = _consume_options(given)._replace(prepare=masked(session) if writer else None)
    writer = writer or _internal_writer(given, masked(session))
    if include := given.text("include"):
        options = options._replace(wants_topic=topic_pattern(include).fullmatch)
    consumer = Consumer(session.cluster, topics, options)
    close = _open(session, group_of(given), consumer)
    try:
        for event in consumer.read():
            if not isinstance(event, Delivered):
                print(event.sentence, file=sys.stderr)
                continue
            lines = b"".join(writer(event.topic, event.partition, record) for record in event.records)
            counted[0] += len(event.records)  # first, because a reader of the lines may answer with a signal at once
            sys.stdout.buffer.write(lines)
            sys.stdout.flush()
        most = limit_of(given, "max-messages")
        if "timeout-ms" in given and (most is None or counted[0] < most):
            print_timeout()
    finally:
        close()


def print_timeout() -> None:
    print(
        "ERROR Error processing message, terminating consumer process: \n"
        "org.apache.kafka.common.errors.TimeoutException",
        file=sys.stderr,
    )


def topics_to_read(session: Session, given: GivenOptions) -> list[str]:
    """The topics to read. One that does not exist is requested, so that the cluster may create it, and waited for; none
    when the time is over."""
    name, include = given.text("topic"), given.text("include")
    limit_ms = limit_of(given, "timeout-ms")
    deadline = Deadline(_FOREVER_S if limit_ms is None else limit_ms / 1000)
    while True:
        if name is not None:
            found = session.cluster.refresh(session.renewed().deadline, [name], create=True).topics
        else:
            expression = topic_pattern(include or "")
            every = session.cluster.refresh(session.renewed().deadline, None).topics
            found = [one for one in every if not one.is_internal and expression.fullmatch(one.name)]
            if not found:
                session.cluster.warn_operator(unmatched_regex(include or "", "topic", "--include").sentence)
        there = [one.name for one in found if one.partitions]
        if there or deadline.expired:
            return there
        deadline.pause(_LOOK_AGAIN_S)


def _consume_options(given: GivenOptions) -> ConsumeOptions:
    from logctl.client.consuming.consumer import ConsumeOptions

    partition, idle_ms = given.number("partition"), limit_of(given, "timeout-ms")
    return ConsumeOptions(
        _start(given),
        None,
        None if partition is None else (partition,),
        limit_of(given, "max-messages"),
        _isolation(given) == "read_committed",
        idle_s=None if idle_ms is None else idle_ms / 1000,
        rewinds=True,
    )


def _start(given: GivenOptions) -> Position:
    from logctl.client.positions import BEGINNING, END, parse_position

    offset = given.text("offset")
    if offset is not None and offset.isdecimal():
        return parse_position(offset)
    if "partition" not in given:
        offset = client_properties(given).get("auto.offset.reset")
    return BEGINNING if "from-beginning" in given or offset == "earliest" else END


def _open(session: Session, group: str | None, consumer: Consumer) -> Callable[[], None]:
    """Find out where to begin, as a member of the group if there is one. Returns what is to be called at the end."""
    if group is None:
        consumer.open(session.deadline)
        return lambda: None
    from logctl.admin.groups.reader import GroupReader
    from logctl.cli.record.output import check_stdout_open
    from logctl.cli.shell.confirm import check_allowed

    check_stdout_open(group)
    check_allowed(session, "group.read", f"read topics as a member of group {group}", group=group)
    consumer.waits_for_partitions = True
    reader = GroupReader(session.cluster, group, consumer, session.timeout_s, sys.stdout.flush)
    reader.open(session.deadline)
    return reader.close


# -- printing ----------------------------------------------------------------------------------------------------------


def _internal_formatter(given: GivenOptions) -> str | None:
    """Return the formatter's simple name if it reads an internal topic."""
    from logctl.admin.records.internal_topics import FORMATTERS

    name = (given.text("formatter") or "").rpartition(".")[2]
    return name if name in FORMATTERS else None


def _internal_writer(given: GivenOptions, masks: Masked | None) -> Writer:
    import json

    from logctl.admin.records.internal_topics import Fields, formatter_text
    from logctl.admin.records.masks import MASK
    from logctl.admin.records.topic_formats import as_document
    from logctl.wire.records import Record

    formatter = _internal_formatter(given) or ""

    def masked(key: Fields, value: Fields | None) -> list[Any]:
        if masks is None:
            return [key, value]
        record = masks(Record(0, 0, as_document(key), as_document(value), ()))
        return [MASK if data == MASK.encode() else data and json.loads(data) for data in (record.key, record.value)]

    def written(topic: str, partition: int, record: Record) -> bytes:
        try:
            return formatter_text(formatter, record, masked)
        except ValueError as error:
            message = f"Could not read record at offset {record.offset} due to: {error}"
            if "skip-message-on-error" not in given:
                raise ScriptFailure(message, "java.lang.RuntimeException") from None
            print(f"ERROR Error processing message, skipping this message: {message}", file=sys.stderr)
            return b""

    return written


def record_writer(given: GivenOptions, other_formatters: Iterable[str]) -> Writer:
    """`other_formatters`: the names that the script takes besides, for the message about an unknown name."""
    from logctl.admin.records.console import console_writer
    from logctl.admin.records.text import CountedRecord

    name = given.text("formatter") or "DefaultMessageFormatter"
    if name.endswith("NoOpMessageFormatter"):
        return lambda topic, partition, record: b""
    if not name.endswith("DefaultMessageFormatter"):
        known = ", ".join(("DefaultMessageFormatter", "NoOpMessageFormatter", *other_formatters))
        message = f"{name}: logctl cannot load Java classes; use one of {known}"
        raise ScriptFailure(message, "java.lang.ClassNotFoundException")
    properties = class_properties(given, "formatter")
    kinds = {part: given.text(f"{part}-deserializer") for part in ("key", "value")}
    for text in [one for one in properties if one.partition("=")[0] in ("key.deserializer", "value.deserializer")]:
        properties.remove(text)
        kinds[text.partition(".")[0]] = text.partition("=")[2]
    write = console_writer(properties)
    readers = {part: _decoder(kind) for part, kind in kinds.items() if kind is not None}
    if not any(readers.values()):
        return write

    def written(topic: str, partition: int, record: Any) -> bytes:
        try:
            parts = {part: read(getattr(record, part)) for part, read in readers.items() if read is not None}
        except OperationFailed as error:
            if "skip-message-on-error" not in given:
                raise
            print(f"ERROR Error processing message, skipping this message: {error.message}", file=sys.stderr)
            return b""
        decoded = record._replace(**parts)
        if isinstance(record, CountedRecord):
            decoded = CountedRecord.of(decoded, record.delivery_count)
        return write(topic, partition, decoded)

    return written


def _decoder(name: str) -> Callable[[bytes | None], bytes | None] | None:
    """From the bytes of a number to its text, by the name of Java's class; None for texts."""
    kind = name.rpartition(".")[2].removesuffix("Deserializer")
    if kind in ("String", "UUID", "ByteArray", "Bytes", "ByteBuffer"):
        return None
    if kind not in _NUMBERS:
        message = f"{name}: logctl cannot load Java classes; use one of Kafka's string, byte or number deserializers"
        raise ScriptFailure(message, "java.lang.ClassNotFoundException")
    from struct import calcsize

    from logctl.admin.records.numbers import NUMBER_FORMATS, number_text

    form = _NUMBERS[kind]

    def decode(data: bytes | None) -> bytes | None:
        try:
            return None if data is None else number_text(data, form).encode()
        except ValueError:
            size = calcsize(NUMBER_FORMATS[form])
            raise OperationFailed(f"Size of data received by {kind}Deserializer is not {size}") from None

    return decode
