"""The offsets of records, and their copy to another topic."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal, TypedDict

from logctl.admin.catalogue.read_registry import BY_TOPIC, Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import DataFormat, PartitionNumbers, PartitionPatterns, TopicRegex
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.columns import USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster, View
from logctl.admin.listings.units import time_reading
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.offsets import LogOffsets
    from logctl.client.positions import TopicPartition


class PartitionOffsets(TypedDict):
    name: Annotated[str, "the topic name and partition number, such as orders-0"]
    topic: str
    partition: int
    earliest: Annotated[int, "the partition's log start offset"]
    latest: Annotated[int, "the offset that the partition's next record will get"]
    stable: Annotated[int, "the last stable offset, up to which read_committed consumers can read"]
    offset: Annotated[int | None, "the offset found for the requested time; null if all records are older"]
    timestamp_ms: Annotated[int | None, "timestamp of the record found for the requested time; null if none was found"]
    leader_epoch: Annotated[int | None, "leader epoch of the record found for the requested time; null if unknown"]


OFFSETS = Listing(
    "partitions",
    PartitionOffsets,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("EARLIEST", "earliest", number=True, spare=USEFUL),
        plain("LATEST", "latest", number=True),
        plain("STABLE", "stable", number=True, wide=True),
        plain("OFFSET", "offset", number=True),
        moment("TIME", "timestamp_ms"),
        Column("EPOCH", lambda entry: entry["leader_epoch"], True, True),
    ),
    also=OfCluster,
)


@read(
    OFFSETS,
    example="orders --time 2026-01-31T12:00:00Z",
    watch=Repeat(),
    fact=RowsFact("log_offsets", PartitionOffsets, narrowing=BY_TOPIC),
)
def offsets(
    session: Session,
    topics: PartitionPatterns = (),
    *,
    regex: TopicRegex = None,
    time: Annotated[
        str | None,
        Argument(
            "The offset to look up: latest, earliest, max-timestamp, or a time. "
            "Default: max-timestamp, or latest on brokers older than Apache Kafka 3.0.",
            "TIME",
        ),
    ] = None,
    partitions: PartitionNumbers = (),
    numbers: Annotated[
        str | None, Argument("Show only these partitions: comma-separated numbers.", "0,1", "--partitions", hidden=True)
    ] = None,
    exclude_internal: Annotated[
        bool, Argument("Leave out internal topics.", aliases=("--exclude-internal-topics",))
    ] = False,
) -> View:
    """Show the earliest and latest offsets of partitions, and the offset of the newest record or of a given time.

    Replaces kafka-get-offsets.
    """
    from logctl.admin.partitions.partitions import parse_partition_numbers, places_with_option, select_places
    from logctl.admin.records.offsets import by_name, list_offsets_timestamp, look_up
    from logctl.admin.topics.topics import list_topics, selection_of
    from logctl.common.times import names_day

    when = None if time is None else list_offsets_timestamp(time)
    if when is not None and when >= 0 and (session.on_terminal or names_day(time or "")):
        session.front_end.note(time_reading(when))
    wanted = [*partitions, *(parse_partition_numbers(numbers.strip(","), f"--partitions {numbers}") if numbers else ())]
    named = places_with_option(topics, wanted)
    meant = selection_of(named, regex, internal=not exclude_internal)
    found = list_topics(session.cluster, meant, session.deadline)
    places = [(topic.name, one.number) for topic in found.topics for one in topic.partitions]
    places = select_places(named, places, wanted)
    if not places and wanted:
        raise UsageError(f"no selected topic has partition {', '.join(map(str, sorted({*wanted})))}")
    looked_up, failures = look_up(session.cluster, places, when, session.deadline)
    items = [_item(place, offsets) for place, offsets in looked_up.items()]
    return OFFSETS.view(items, {**found.failures, **by_name(failures)}, cluster_id=found.cluster_id)


def _item(place: TopicPartition, offsets: LogOffsets) -> PartitionOffsets:
    spot = offsets.wanted
    return {
        "name": f"{place[0]}-{place[1]}",
        "topic": place[0],
        "partition": place[1],
        "earliest": offsets.earliest,
        "latest": offsets.latest,
        "stable": offsets.stable,
        "offset": spot.offset if spot.offset >= 0 else None,
        "timestamp_ms": spot.timestamp_ms if spot.timestamp_ms >= 0 else None,
        "leader_epoch": spot.leader_epoch if spot.leader_epoch >= 0 else None,
    }


@change(
    actions="copy.records",
    risk=Risk.DESTRUCTIVE,
    example={"source": "orders", "target": "orders-replay", "start": "2h", "create": True},
    restricted_by=(
        "partitions",
        "start",
        "stop",
        "offsets",
        "max_messages",
        "group",
        "key",
        "key_regex",
        "grep",
        "headers",
        "search",
    ),
)
def copy(
    source: Annotated[str, Argument("The topic to read, or some of its partitions: orders:0,1.", "SOURCE")],
    target: Annotated[str | None, Argument("The topic to write; omit it with --to-origin.", "TARGET")] = None,
    *,
    to_origin: Annotated[bool, Argument("Send each dead letter back to the topic that its headers name.")] = False,
    create: Annotated[
        bool, Argument("Create a missing target, with the source's partition count, cleanup policy and retention.")
    ] = False,
    partitions: Annotated[
        tuple[str, ...], Argument("Read only this partition.", "N", "--partition", aliases=("-p",))
    ] = (),
    start: Annotated[
        str | None,
        Argument(
            "Start at an offset, a time such as '10m ago', or -N for each partition's last N records.",
            "POSITION",
            "--from",
        ),
    ] = None,
    stop: Annotated[str | None, Argument("Stop before this offset or time.", "POSITION", "--to")] = None,
    offsets: Annotated[
        str | None, Argument("Read only these offset ranges, without END: 0:100-200,3:0-50.", "PARTITION:FIRST-END,...")
    ] = None,
    max_messages: Annotated[
        int | None, Argument("Copy at most this number of matching records.", "N", aliases=("-n",))
    ] = None,
    group: Annotated[
        str | None,
        Argument(
            "Start at this consumer group's offsets and commit the progress: a later run copies only new records.",
            "GROUP",
            aliases=("-g",),
        ),
    ] = None,
    key: Annotated[
        tuple[str, ...], Argument("Copy only records whose key matches one of these shell patterns.", "PATTERN")
    ] = (),
    key_regex: Annotated[
        str | None, Argument("Copy only records whose key contains a match of this regular expression.", "REGEX")
    ] = None,
    grep: Annotated[
        str | None,
        Argument(
            "Copy only records whose value contains a match of this regular expression.",
            "REGEX",
            aliases=("--value-regex",),
        ),
    ] = None,
    headers: Annotated[
        tuple[str, ...],
        Argument(
            "Copy only records with this header, whose value must match PATTERN if given.",
            "NAME[=PATTERN]",
            "--header",
            aliases=("-H",),
        ),
    ] = (),
    search: Annotated[
        str | None, Argument("Copy only the records that `record consume --search` finds.", "EXPRESSION")
    ] = None,
    tombstones: Annotated[bool, Argument("Copy only records whose value is null.")] = False,
    invert: Annotated[bool, Argument("Invert the record filters.")] = False,
    decode: Annotated[bool, Argument("Let the filters see values as `record consume --decode` does.")] = False,
    decode_key: Annotated[bool, Argument("Let the filters see keys as `record consume --decode-key` does.")] = False,
    schema_file: Annotated[
        str | None, Argument("Decode values for the filters with this schema.", "FILE[:MESSAGE]")
    ] = None,
    key_schema_file: Annotated[str | None, Argument("As --schema-file, for keys.", "FILE[:MESSAGE]")] = None,
    key_format: Annotated[DataFormat | None, Argument("The format in which the filters read keys.")] = None,
    value_format: Annotated[DataFormat | None, Argument("The format in which the filters read values.")] = None,
    skip_unreadable: Annotated[
        bool, Argument("Leave out and count the records that the filters cannot examine, instead of stopping.")
    ] = False,
    skip_copied: Annotated[
        bool | None,
        Argument(
            "Leave out the records that earlier copies have sent the same way, as the cluster remembers. Default: on.",
            option="--skip-copied/--no-skip-copied",
        ),
    ] = None,
    skip_superseded: Annotated[
        bool | None,
        Argument(
            "With --to-origin, send only the last dead letter of each original, such as its correction. Default: on.",
            option="--skip-superseded/--no-skip-superseded",
        ),
    ] = None,
    rate: Annotated[float | None, Argument("Records to copy per second. Default: unlimited.")] = None,
    timestamps: Annotated[
        Literal["keep", "now"] | None,
        Argument("Timestamps of the copies. Default: keep, but now with --origin-headers."),
    ] = None,
    partitioner: Annotated[
        str | None,
        Argument(
            "Choose partitions by this hash of the key, such as murmur2 or crc32. Default: the hash that fits the "
            "target's keys, or else the source's; equally many partitions keep their numbers unless the target's keys "
            "fit another hash.",
            "NAME",
        ),
    ] = None,
    origin_headers: Annotated[
        bool, Argument("Add the headers logctl.origin.*, with which --to-origin can send the copies back.")
    ] = False,
    keep_bookkeeping: Annotated[
        bool, Argument("With --to-origin, keep the dead letters' timestamps and their headers about the failure.")
    ] = False,
    drop_header: Annotated[
        tuple[str, ...], Argument("Leave out the headers whose names match this shell pattern.", "PATTERN")
    ] = (),
    set_header: Annotated[
        tuple[str, ...], Argument("Give each copy this header, in place of its headers of that name.", "NAME=VALUE")
    ] = (),
    skip_record: Annotated[
        str | None, Argument("Continue a copy without the refused record at which it stopped.", "PARTITION:OFFSET")
    ] = None,
    allow_repeats: Annotated[bool, Argument("Commit no intent, so records may repeat after an interruption.")] = False,
    from_context: Annotated[
        str | None,
        Argument("Read the source from the cluster of this context; -C selects the target's cluster.", "NAME"),
    ] = None,
    from_bootstrap: Annotated[
        str | None, Argument("Read the source from the cluster at this address.", "HOST:PORT,...")
    ] = None,
) -> Unresolved:
    """Copy records to another topic, or send dead letters back to their origin.

    Copies cannot be undone, and replace the values in a compacted topic. A repeated command continues an interrupted
    copy, and sends no record twice.

    Details:
    The command copies committed records, up to the end offsets of its preview. Keys, values and tombstones stay
    byte for byte. The records of one source partition keep their order; records of different source partitions do
    not, even with the same key. Within one cluster, each record is delivered once; otherwise an interruption
    may repeat records. A record that the target refuses stops the copy. --to-origin reads the headers of Spring for
    Apache Kafka, Spring Cloud Stream, Quarkus, Connect, Streams, share groups and --origin-headers, removes these
    headers, and restores the original's timestamp if a header has it. Exits with 4 if a record had no usable origin,
    was deleted before it was read, or was left out by --skip-unreadable.
    """
    given = {
        name: list(value) if isinstance(value, tuple) else value
        for name, value in dict(locals(), skip_record=None).items()
        if value or value == "" or (value is False and name in ("skip_copied", "skip_superseded"))
    }
    from logctl.admin.copying.arguments import CopyFilters, copy_decoding
    from logctl.admin.copying.operation import CopyRecords
    from logctl.admin.partitions.partitions import common_partitions, parse_partition_numbers
    from logctl.client.connection.client import parse_addresses

    if (target is not None) == to_origin:
        raise UsageError("a copy needs either a target topic or --to-origin")
    if from_context and from_bootstrap:
        raise UsageError("--from-context and --from-bootstrap cannot be combined")
    if ":" in source:
        numbers = [number for word in partitions for number in parse_partition_numbers(word, f"--partition {word}")]
        [source], chosen = common_partitions([source], numbers)
        partitions = tuple(map(str, chosen or ()))
    cluster = ",".join(map(str, parse_addresses(from_bootstrap))) if from_bootstrap else from_context
    filters = CopyFilters(
        key=key[0] if len(key) == 1 and key[0] else list(key) or None,
        key_regex=key_regex,
        grep=grep,
        headers=list(headers),
        search=search,
        tombstones=tombstones,
        invert=invert,
    )
    parts = {"key": (key_format, decode_key, key_schema_file), "value": (value_format, decode, schema_file)}
    if decoding := copy_decoding(parts):
        filters["decoding"] = decoding
    keeps_timestamps = timestamps == "keep" if timestamps else not origin_headers
    selection = partitions, start, stop, offsets, max_messages, filters, group
    writing = origin_headers, partitioner, keeps_timestamps, create, rate, allow_repeats
    rewriting = keep_bookkeeping, tuple(drop_header), tuple(set_header), skip_copied, skip_superseded
    return CopyRecords(source, target, cluster, *selection, *writing, skip_record, given, skip_unreadable, *rewriting)
