"""Topics as front ends list, describe and measure them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.cells import joined
from logctl.admin.listings.columns import DETAIL, LEADER, Column, count, plain, size, unit_of
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.listings.units import count_text, rate_text, size_text
from logctl.admin.topics.client_listing import WithClients, client_lines
from logctl.admin.topics.usage_listing import TopicUsage, usage_lines
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Moves, Partition, Topic
    from logctl.admin.journal.owners import Owners
    from logctl.admin.topics.sizes import TopicSize
    from logctl.admin.topics.topics import FoundTopics
    from logctl.client.routing import PartitionReassignment


class WithUsage(TypedDict, total=False):
    usage: Annotated[TopicUsage, "the topic's size, last write and readers; absent unless they were read"]


class OfListedTopics(OfCluster, total=False):
    unchecked: Annotated[dict[str, str], "with --idle: why it is unknown whether each of these topics is idle"]


class ListedTopic(WithUsage):
    name: str
    id: Annotated[str, "the topic's id, as base64"]
    partitions: int
    replication_factor: Annotated[int, "lowest replica count of the partitions, once running reassignments have ended"]
    internal: Annotated[bool, "whether the topic is internal, such as __consumer_offsets"]


class DescribedPartition(TypedDict):
    partition: int
    leader: Annotated[int | None, "broker id of the partition's leader; null: no leader"]
    leader_epoch: int
    replicas: Annotated[list[int], "broker ids of the replicas, the preferred leader first"]
    isr: Annotated[list[int], "broker ids of the in-sync replicas"]
    offline: Annotated[list[int], "broker ids of the replicas that cannot be reached"]
    adding: Annotated[list[int] | None, "broker ids of the replicas that a reassignment adds; null: not reported"]
    removing: Annotated[list[int] | None, "broker ids of the replicas that a reassignment removes; null: not reported"]
    elr: Annotated[list[int] | None, "eligible leader replicas (KIP-966); null: not reported"]
    last_known_elr: Annotated[list[int] | None, "last known eligible leader replicas (KIP-966); null: not reported"]


class TopicOwner(TypedDict):
    owner: Annotated[str | None, "owner of the state file that declares the topic; null: none is known"]
    file: Annotated[str | None, "name of that state file"]
    description: Annotated[str | None, "the topic's description in that state file"]


class OfDescribedTopics(OfCluster, total=False):
    owners_error: Annotated[str, "why the owners could not be read; otherwise absent"]


class DescribedTopic(WithUsage, WithClients, TopicOwner):
    name: str
    id: Annotated[str, "the topic's id, as base64"]
    internal: Annotated[bool, "whether the topic is internal, such as __consumer_offsets"]
    replication_factor: Annotated[int, "lowest replica count of the partitions, once running reassignments have ended"]
    partition_count: Annotated[int, "number of partitions in the topic, including partitions that a filter hides"]
    configs: Annotated[dict[str, str], "the topic's configuration overrides"]
    partitions: list[DescribedPartition]


LISTED = Listing(
    "topics",
    ListedTopic,
    (
        plain("NAME", "name"),
        plain("PARTITIONS", "partitions", number=True),
        Column(
            "REPLICATION", lambda topic: topic["replication_factor"] or None, number=True, field="replication_factor"
        ),
        plain("ID", "id", wide=True),
        plain("INTERNAL", "internal", wide=True),
    ),
    also=OfListedTopics,
)


DESCRIBED = Listing(
    "topics",
    DescribedTopic,
    (
        plain("PARTITION", "partition", number=True),
        LEADER,
        Column("REPLICAS", lambda entry: joined(entry["replicas"])),
        Column("ISR", lambda entry: joined(entry["isr"])),
        Column("OFFLINE", lambda entry: joined(entry["offline"]), wide=True),
        Column("ADDING", lambda entry: joined(entry["adding"]), wide=True),
        Column("REMOVING", lambda entry: joined(entry["removing"]), wide=True),
        plain("EPOCH", "leader_epoch", number=True, wide=True),
        Column("ELR", lambda entry: joined(entry["elr"]), wide=True),
        Column("LAST-KNOWN-ELR", lambda entry: joined(entry["last_known_elr"]), wide=True),
    ),
    Nested(
        "partitions",
        "TOPIC",
        lambda item: _headline(item),
        (
            plain("ID", "id"),
            plain("PARTITIONS", "partition_count"),
            plain("REPLICATION", "replication_factor"),
            plain("INTERNAL", "internal"),
            plain("CONFIGS", "configs"),
        ),
        details=lambda item: _usage_text(item),
        last_item_columns=(plain("OWNER", "owner"), plain("FILE", "file"), plain("DESCRIPTION", "description")),
    ),
    OfDescribedTopics,
)


class BrokerSize(TypedDict):
    broker: int
    replicas: Annotated[int, "number of the topic's replicas on the broker"]
    size_bytes: Annotated[int | None, "size of the topic's replicas on the broker; null: not reported"]


class RemoteSize(TypedDict, total=False):
    remote_bytes: Annotated[int | None, "size of a tiered topic's segments in remote storage; null: not reported"]
    remote_only_records: Annotated[
        int | None, "number of a tiered topic's offsets that are only in remote storage; null: not reported"
    ]
    total_bytes: Annotated[int | None, "size of all records of a tiered topic, local or remote; null: unknown"]


class WriteRate(TypedDict, total=False):
    bytes_in_per_s: Annotated[int, "bytes written to the topic a second; with --watch, --since or --by, where known"]


class OfTopicSum(TypedDict, total=False):
    topics: Annotated[int, "with --by: number of topics that the row adds up"]
    unassigned: Annotated[bool, "with --by: whether this is the row of the topics without a prefix or an owner"]
    rate_complete: Annotated[bool, "with --by: whether the write rate of each of the row's topics is known"]


class OfMeasured(OfCluster, total=False):
    notes: Annotated[list[str], "how the write rates were measured, and which figures are missing"]


class SizedTopic(RemoteSize, WriteRate, OfTopicSum):
    name: Annotated[str, "the topic's name; with --by, the prefix or the owner"]
    partitions: int
    leader_size_bytes: Annotated[int | None, "size of the topic's leader replicas; null if a leader's size is unknown"]
    size_bytes: Annotated[int, "disk space used by all reported replicas of the topic"]
    complete: Annotated[bool, "whether the size of every replica of the topic was reported"]
    brokers: list[BrokerSize]


BYTES_IN = Column(
    "IN",
    lambda topic: rate_text(topic.get("bytes_in_per_s")),
    number=True,
    value=lambda topic: topic.get("bytes_in_per_s"),
    unit="bytes",
)
SIZED = Listing(
    "topics",
    SizedTopic,
    (
        plain("NAME", "name"),
        plain("PARTITIONS", "partitions", number=True),
        size("SIZE", "leader_size_bytes"),
        Column(
            "ON-DISK",
            lambda topic: size_text(topic["size_bytes"]) + ("" if topic["complete"] else "+"),
            number=True,
            value=lambda topic: topic["size_bytes"],
            unit="bytes",
            is_minimum=lambda topic: not topic["complete"],
        ),
    ),
    also=OfMeasured,
)


def _optional(title: str, field: str, text: Callable[[Any], object]) -> Column:
    return Column(
        title, lambda item: text(item.get(field)), number=True, value=lambda item: item.get(field), unit=unit_of(field)
    )


def _total_bytes(item: Mapping[str, Any]) -> int | None:
    total: int | None = item.get("total_bytes", item["leader_size_bytes"])
    return total


REMOTE_SIZES: Final = (
    _optional("REMOTE", "remote_bytes", size_text),
    Column("TOTAL", lambda item: size_text(_total_bytes(item)), number=True, value=_total_bytes, unit="bytes"),
    _optional("REMOTE-ONLY-RECORDS", "remote_only_records", count_text)._replace(spare=DETAIL),
)
"""Added where a listed topic is tiered."""


OF_TOPIC: Final = (
    plain("PARTITIONS", "partitions"),
    plain("TOPIC-SIZE", "leader_size_bytes"),
    plain("TOPIC-ON-DISK", "size_bytes"),
)


BY_BROKER: Final = (
    plain("BROKER", "broker", number=True),
    count("REPLICAS", "replicas"),
    size("SIZE", "size_bytes"),
)


def listed_topics(topics: Iterable[Topic], moving: Moves | None) -> Iterator[ListedTopic]:
    return (_listed(topic.with_moves(moving)) for topic in topics)


def _listed(topic: Topic) -> ListedTopic:
    return {
        "name": topic.name,
        "id": topic.id_text,
        "partitions": len(topic.partitions),
        "replication_factor": topic.replication_factor,
        "internal": topic.internal,
    }


def with_faults(topic: Topic, selected: FoundTopics, faults: set[str]) -> Topic:
    """Return the topic with only the partitions that have one of these faults, or whole if `faults` is empty."""
    from logctl.admin.partitions.partitions import FILTERS, STILL, ObservedPartition

    if not faults:
        return topic
    moving, least = selected.moving or {}, selected.min_isr.get(topic.name)

    def kept(partition: Partition) -> bool:
        seen = ObservedPartition(partition, moving.get((topic.name, partition.number), STILL), least, selected.live)
        return any(FILTERS[name](seen) for name in faults)

    return topic._replace(partitions=tuple(partition for partition in topic.partitions if kept(partition)))


def described(topic: Topic, whole: Topic, selected: FoundTopics, owners: Owners) -> DescribedTopic:
    from logctl.admin.partitions.partitions import STILL

    moving, owner = selected.moving, topic_owner(owners, topic.name)
    rows = [
        partition_row(partition, None if moving is None else moving.get((topic.name, partition.number), STILL))
        for partition in topic.partitions
    ]
    return {
        "name": topic.name,
        "id": topic.id_text,
        "internal": topic.internal,
        "replication_factor": whole.replication_factor,
        "partition_count": len(whole.partitions),
        "configs": topic.configs or {},
        "partitions": rows,
        "owner": owner["owner"],
        "file": owner["file"],
        "description": owner["description"],
    }


def topic_owner(owners: Owners, topic: str) -> TopicOwner:
    from logctl.admin.changes.snapshot import Resource

    if (entry := owners.of(Resource("topic", topic))) is None:
        return {"owner": None, "file": None, "description": None}
    return {"owner": entry.owner, "file": entry.file or None, "description": entry.description.strip() or None}


def owner_text(item: Mapping[str, Any]) -> str:
    """Return 'OWNER (FILE): DESCRIPTION' without the missing parts, or '' for a topic without an owner."""
    forms = {"owner": "{}", "file": " ({})", "description": ": {}"}
    return neutral("".join(form.format(item[field]) for field, form in forms.items() if item.get(field)))


def partition_row(partition: Partition, move: PartitionReassignment | None) -> DescribedPartition:
    return {
        "partition": partition.number,
        "leader": partition.leader,
        "leader_epoch": partition.leader_epoch,
        "replicas": list(partition.replicas),
        "isr": list(partition.isr),
        "offline": list(partition.offline),
        "adding": None if move is None else list(move.adding),
        "removing": None if move is None else list(move.removing),
        "elr": None if partition.elr is None else list(partition.elr),
        "last_known_elr": None if partition.last_known_elr is None else list(partition.last_known_elr),
    }


def with_moves(columns: Sequence[Column]) -> list[Column]:
    """Return the columns with ADDING and REMOVING shown by default, for use during a reassignment."""
    return [column._replace(wide=False) if column.title in ("ADDING", "REMOVING") else column for column in columns]


def sized(topic: TopicSize, bytes_in_per_s: float | None = None) -> SizedTopic:
    item: SizedTopic = {
        "name": topic.name,
        "partitions": topic.partitions,
        "leader_size_bytes": topic.leader_bytes,
        "size_bytes": topic.all_bytes,
        "complete": topic.complete,
        "brokers": topic.brokers,
    }
    if bytes_in_per_s is not None:
        item["bytes_in_per_s"] = round(bytes_in_per_s)
    if topic.tier is not None:
        item["remote_bytes"] = topic.tier.total("remote_bytes")
        item["remote_only_records"] = topic.tier.total("remote_only_records")
        item["total_bytes"] = topic.total_bytes
    return item


def size_headline(item: Mapping[str, Any]) -> str:
    held, disk = size_text(item["leader_size_bytes"]), size_text(item["size_bytes"])
    remote = f", {size_text(item['remote_bytes'])} in remote storage" if item.get("remote_bytes") is not None else ""
    return neutral(f"topic {item['name']}, {held} on the leaders, {disk} on all replicas{remote}") + "\n"


def _headline(item: Mapping[str, Any]) -> str:
    from logctl.client.admin.configs import HELD_RETENTION

    parts = [
        f"topic {item['name']}",
        f"id {item['id']}",
        f"partitions {item['partition_count']}",
        f"replication factor {item['replication_factor'] or 'not reported'}",
        *(["internal"] if item["internal"] else []),
    ]
    notes = {("retention.ms", HELD_RETENTION): f" (a mirror holds the real value back: see {Command('mirror status')})"}
    configs = "".join(
        f"  {name}={value}{notes.get((name, value), '')}\n" for name, value in sorted(item["configs"].items())
    )
    owner = f"owner {owner_text(item)}\n" if item.get("owner") else ""
    return neutral(", ".join(parts)) + "\n" + neutral_text(configs) + owner


def _usage_text(item: Mapping[str, Any]) -> str:
    lines = [*usage_lines(item["usage"]), *client_lines(item)] if "usage" in item else []
    return "".join(f"{neutral(line)}\n" for line in lines)
