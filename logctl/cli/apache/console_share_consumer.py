"""kafka-console-share-consumer."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.target import ClusterTarget
from logctl.cli.apache import console_consumer
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import client_properties, connected
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.text import Writer
    from logctl.client.consuming.share_consumer import LockedRecord

PURPOSE = "This tool helps to read data from Kafka topics using share groups and outputs it to standard output."
OPTIONS = """
--bootstrap-server <String>    A broker, as HOST:PORT. Required.
--command-config <String>      File of client properties.
--command-property <String>    A property of the client, as name=value. May be repeated.
--enable-systest-events        Not supported: the option serves only Apache Kafka's system tests.
--formatter <String>           DefaultMessageFormatter or NoOpMessageFormatter.
--formatter-config <String>    File with properties of the formatter.
--formatter-property <String>  A formatter property, such as print.key=true or print.delivery=true. May be repeated.
--group <String>               The share group. Default: console-share-consumer.
--help                         Show this help.
--key-deserializer <String>    Key deserializer: StringDeserializer, LongDeserializer, IntegerDeserializer, ...
--max-messages <Integer>       Exit after this number of records.
--property <String>            The older name of --formatter-property.
--reject                       Reject the records instead of accepting them.
--reject-message-on-error      Reject a record that a deserializer cannot read, instead of exiting.
--release                      Release the records instead of accepting them.
--timeout-ms <Integer>         Exit when no record arrives for this many milliseconds.
--topic <String>               Topic to read. Required.
--value-deserializer <String>  Value deserializer: StringDeserializer, LongDeserializer, IntegerDeserializer, ...
--version                      Show the version.
"""
_LATER_NAMES: Final = {
    "consumer-property": "command-property",
    "consumer-config": "command-config",
    "property": "formatter-property",
}
_OF_THE_GROUP: Final = {"auto.offset.reset": "share.auto.offset.reset", "isolation.level": "share.isolation.level"}

failed = console_consumer.failed


def run(given: GivenOptions) -> int:
    if "topic" not in given:
        raise Misused("--topic is a required argument")
    given.need("bootstrap-server")
    if "reject" in given and "release" in given:
        raise Misused("At most one of --reject and --release may be specified.")
    given.announce_older_names(console_consumer.OLDER_NAME, _LATER_NAMES)
    group = console_consumer.group_of(given) or "console-share-consumer"
    for name in sorted(_OF_THE_GROUP.keys() & client_properties(given).keys()):
        setting, cluster = _OF_THE_GROUP[name], ClusterTarget(given.text("bootstrap-server"))
        hint = f"set {setting} on the group: {Command(t'config set --group GROUP {setting}=VALUE', cluster)}"
        raise Misused(f"{name} cannot be set when using a share group.", hint, with_options=False)
    writer = console_consumer.record_writer(given, ())
    with connected(given, own=("group.id",)) as session:
        return _consume(session, given, group, writer)


def _consume(session: Session, given: GivenOptions, group: str, writer: Writer) -> int:
    from logctl.admin.records.configured import masked
    from logctl.admin.records.text import CountedRecord
    from logctl.cli.record.output import check_stdout_open
    from logctl.cli.record.share_reading import ShareChoice, ShareReading
    from logctl.cli.shell.confirm import check_allowed
    from logctl.client.consuming.consumer import ConsumeOptions

    at_most, idle_ms = (console_consumer.limit_of(given, name) for name in ("max-messages", "timeout-ms"))
    options = ConsumeOptions(stop=None, at_most=at_most, idle_s=None if idle_ms is None else idle_ms / 1000)
    topics, masks = console_consumer.topics_to_read(session, given), masked(session)
    reading = ShareReading(session, ShareChoice(group, "release" in given, "reject" in given), topics, options)

    def text_of(locked: LockedRecord) -> bytes | None:
        record = locked.record if masks is None else masks(locked.record)
        try:
            return writer(*locked.partition, CountedRecord.of(record, locked.delivery_count))
        except OperationFailed as error:
            if "reject-message-on-error" not in given:
                raise
            print(f"ERROR Error processing message, rejecting this message: {error.message}", file=sys.stderr)
            return None

    try:
        if topics:
            session.deadline.renew()
            check_stdout_open(group)
            check_allowed(session, "group.read", f"read topics as a member of share group {group}", group=group)
            reading.run(text_of)
        if not reading.interrupts.pending and reading.handled != at_most:
            console_consumer.print_timeout()
    finally:
        print(f"Processed a total of {reading.handled} messages", file=sys.stderr)
    reading.interrupts.raise_termination()
    if reading.interrupts.pending:
        return 130
    reading.check_acknowledged()
    return 0
