"""kafka-console-producer."""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING, Final

from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import class_properties, client_properties, connected
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.console import ConsoleReader
    from logctl.client.producing.producer import ProduceOptions

PURPOSE = "This tool helps to read data from standard input and publish it to Kafka."
OPTIONS = """
--batch-size <Integer>                  No effect: batches are filled as input arrives.
--bootstrap-server <String>             A broker, as HOST:PORT. Required.
--command-config <String>               File of client properties.
--command-property <String>             A property of the client, as name=value. May be repeated.
--compression-codec [String]            Codec: none, gzip, snappy, lz4 or zstd; gzip if no value is given.
--help                                  Show this help.
--line-reader <String>                  Only LineMessageReader (the default) is supported.
--max-block-ms <Long>                   No effect: the option is accepted only for compatibility.
--max-memory-bytes <Long>               No effect: the option is accepted only for compatibility.
--max-partition-memory-bytes <Integer>  No effect: the option is accepted only for compatibility.
--message-send-max-retries <Integer>    No effect: the option is accepted only for compatibility.
--metadata-expiry-ms <Long>             No effect: the option is accepted only for compatibility.
--property <String>                     The older name of --reader-property.
--reader-config <String>                File with properties for parsing input lines.
--reader-property <String>              A property for parsing input lines, such as parse.key=true or key.separator=:.
--request-required-acks <String>        The producer's acks setting: 0, 1 or all (the default).
--request-timeout-ms <Integer>          No effect: the option is accepted only for compatibility.
--retry-backoff-ms <Long>               No effect: the option is accepted only for compatibility.
--socket-buffer-size <Integer>          No effect: the option is accepted only for compatibility.
--sync                                  Wait for each record's acknowledgement, and fail at the first error.
--timeout <Long>                        No effect: the option is accepted only for compatibility.
--topic <String>                        Topic to write to. Required.
--version                               Show the version.
"""
_CODECS: Final = ("none", "gzip", "snappy", "lz4", "zstd")
_ACKS: Final = {"0": 0, "1": 1, "-1": -1, "all": -1}
_OLDER_NAME: Final = "Warning: --{old} is deprecated and will be removed in a future version. Use --{new} instead."
_LATER_NAMES: Final = {
    "producer-property": "command-property",
    "producer.config": "command-config",
    "property": "reader-property",
}


def run(given: GivenOptions) -> int:
    given.need("topic", "bootstrap-server")
    for name in ("batch-size", "message-send-max-retries", "max-block-ms", "request-timeout-ms", "timeout"):
        given.number(name)
    given.announce_older_names(_OLDER_NAME, _LATER_NAMES)
    reader, options = _reader(given), produce_options(given)
    if "transactional.id" in client_properties(given):
        raise ScriptFailure(
            "transactional.id: the console producer does not support transactions; use "
            f"{Command('record produce --transactional-id ID')}",
            "java.lang.IllegalStateException",
        )
    with connected(given, own=("acks", "compression.type")) as session:
        _produce(session, given.text("topic") or "", options, reader, "sync" in given)
    return 0


def failed(error: LogctlError) -> int:
    message = sentence(error) if isinstance(error, Misused) else f"{java_class(error)}: {sentence(error)}"
    print(message, file=sys.stderr)
    return 1


def _reader(given: GivenOptions) -> ConsoleReader:
    from logctl.admin.records.console import console_reader

    name = given.text("line-reader")
    if name is not None and not name.endswith("LineMessageReader"):
        message = f"{name}: logctl cannot load Java classes; only LineMessageReader is supported"
        raise ScriptFailure(message, "java.lang.ClassNotFoundException")
    properties = class_properties(given, "reader")
    return console_reader(properties)


def produce_options(given: GivenOptions) -> ProduceOptions:
    """Acknowledgements and compression, from options and properties. Raises ScriptFailure."""
    from logctl.client.producing.producer import ProduceOptions

    properties = client_properties(given)
    codec = properties.get("compression.type", "none")
    if "compression-codec" in given:
        codec = given.text("compression-codec") or "gzip"
    if codec not in _CODECS:
        raise ScriptFailure(
            f"Invalid value {codec} for configuration compression.type: String must be one of: {', '.join(_CODECS)}",
            "org.apache.kafka.common.config.ConfigException",
        )
    acks = given.text("request-required-acks") or properties.get("acks", "all")
    if acks not in _ACKS:
        raise ScriptFailure(
            f"Invalid value {acks} for configuration acks: String must be one of: all, -1, 0, 1",
            "org.apache.kafka.common.config.ConfigException",
        )
    return ProduceOptions(_ACKS[acks], codec, 120.0, input_unit="input line")


def _produce(session: Session, topic: str, options: ProduceOptions, reader: ConsoleReader, is_sync: bool) -> None:
    from logctl.admin.contexts.record_settings import partitioner_of
    from logctl.cli.record import input as intake
    from logctl.cli.shell.confirm import check_allowed
    from logctl.client.producing.producer import Producer
    from logctl.common.files.lines import without_mark

    check_allowed(session, "record.produce", f"write records to topic {topic}", topic=topic)
    options = options._replace(partitioner=partitioner_of(session.target, session.connection_settings))
    producer = Producer(session.cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(session.deadline)
    number = 0
    wrong: ScriptFailure | None = None
    with intake.Interrupts() as interrupts:
        for lines in intake.lines(without_mark(intake.pieces(sys.stdin.fileno(), interrupts))):
            if lines is None:
                producer.flush()
                continue
            for line in lines:
                number += 1
                try:
                    record = reader.parse(line, number)
                except UsageError:
                    wrong = _unreadable(line, number)
                    break
                producer.add(record.record, number)
                if is_sync:
                    producer.flush()
                    for reason in producer.tally.failures:
                        raise ScriptFailure(str(reason), "java.util.concurrent.ExecutionException")
            if wrong is not None:
                break
        producer.flush()
    for reason in producer.tally.failures:
        print(f"ERROR Error when sending message to topic {topic}: {reason}", file=sys.stderr)
    if wrong is not None:
        raise wrong


def _unreadable(line: bytes, number: int) -> ScriptFailure:
    shown = line.decode("utf-8", "backslashreplace")
    return ScriptFailure(
        f"No key separator found on line number {number}: '{shown}'", "org.apache.kafka.common.KafkaException"
    )
