"""Tiered topics and their partitions, as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.cells import limit_value
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, moment, plain, size
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import duration_text, size_text

if TYPE_CHECKING:
    from logctl.admin.topics.tier_status import BrokerTier, PartitionTier, TierProblem, TopicTier


class ListedTierError(TypedDict):
    broker: int
    partition: Annotated[int | None, "the partition whose tiered storage task fails; null: a task of the whole broker"]
    task: Annotated[
        str,
        "the tiered storage task that fails: upload, local retention, read, follower, deletion, metadata, settings, "
        "continuation (a leader compares its log with the remote segments) or other",
    ]
    message: Annotated[str, "the last error of the failing tiered storage task"]
    hint: Annotated[str, "how to fix the tiered storage task's error; may be empty"]
    since_ms: Annotated[int | None, "when the tiered storage task began to fail, in ms since 1970; null: not reported"]


class ListedTier(TypedDict):
    name: Annotated[str, "the topic's name; with --partitions, TOPIC:PARTITION"]
    topic: str
    partition: Annotated[int | None, "the partition number; null in a row for a whole topic"]
    leader: Annotated[
        int | None, "broker id of the partition's leader; null in a topic's summary row, or without a leader"
    ]
    state: Annotated[
        str,
        "tiered storage state: failing (see errors), no leader, stopped (no uploads), uploading (has a backlog), ok, "
        "or enabled (no error is known, and the backlog or the topic's settings are not reported)",
    ]
    uploads: Annotated[
        bool, "whether segments are uploaded; false: uploads are stopped, and the remote records stay readable"
    ]
    local_bytes: Annotated[int | None, "size of the segments on the leader's disk; null: not reported"]
    remote_bytes: Annotated[int | None, "size of the segments in remote storage; null: not reported"]
    remote_only_bytes: Annotated[
        int | None, "size of the segments in remote storage that are not on the leader's disk; null: not reported"
    ]
    remote_only_records: Annotated[int | None, "number of offsets that are only in remote storage; null: not reported"]
    remote_segments: Annotated[int | None, "number of segments in remote storage; null: not reported"]
    backlog_bytes: Annotated[int | None, "size of closed segments not yet in remote storage; null: not reported"]
    backlog_segments: Annotated[int | None, "number of closed segments not yet in remote storage; null: not reported"]
    local_only_bytes: Annotated[
        int | None, "size of all segments not yet in remote storage, the active ones included; null: not reported"
    ]
    local_only_since_ms: Annotated[
        int | None, "timestamp of the first batch not yet in remote storage, in ms since 1970; null: none is reported"
    ]
    waiting_since_ms: Annotated[
        int | None,
        "when the pending upload to remote storage last made progress, in ms since 1970; "
        "null: no pending upload is known",
    ]
    start_offset: Annotated[
        int | None, "the partition's first offset, local or remote; null in a topic's summary row, or if not reported"
    ]
    local_start_offset: Annotated[
        int | None, "first offset on the leader's disk; null in a topic's summary row, or if not reported"
    ]
    tiered_end_offset: Annotated[
        int | None, "first offset that is not in remote storage yet; null in a topic's summary row, or if not reported"
    ]
    end_offset: Annotated[
        int | None, "the partition's high watermark; null in a topic's summary row, or if not reported"
    ]
    local_retention_ms: Annotated[
        int | None, "how long records stay on the brokers' disks; -1: no limit; null: not reported"
    ]
    local_retention_bytes: Annotated[
        int | None, "size limit of each partition on a broker's disk; -1: no limit; null: not reported"
    ]
    retention_ms: Annotated[
        int | None, "how long records are kept, on disk or in remote storage; -1: no limit; null: not reported"
    ]
    retention_bytes: Annotated[
        int | None, "size limit of each partition, local and remote records together; -1: no limit; null: not reported"
    ]
    errors: Annotated[list[ListedTierError], "errors of failing tiered storage tasks, on leaders and followers"]


class ListedTierBroker(TypedDict):
    broker: int
    has_store: bool
    url: Annotated[
        str | None,
        "URL of the broker's remote store; null: no store, or the user may not describe the cluster's configs",
    ]
    pending_deletions: Annotated[int, "number of remote segments that the broker still has to delete"]
    errors: Annotated[
        list[ListedTierError], "the broker's failing tiered storage tasks that concern no single partition"
    ]


class OfTieredCluster(OfCluster):
    brokers: Annotated[
        list[ListedTierBroker], "the brokers that report their tiered storage status; Apache Kafka brokers do not"
    ]


_SUMS: Final = (
    *("local_bytes", "remote_bytes", "remote_only_bytes", "remote_only_records", "remote_segments"),
    *("backlog_bytes", "backlog_segments", "local_only_bytes"),
)
_EARLIEST: Final = ("waiting_since_ms", "local_only_since_ms")
_OFFSETS: Final = {
    "START": "start_offset",
    "LOCAL-START": "local_start_offset",
    "TIERED-END": "tiered_end_offset",
    "END": "end_offset",
}
_LIMITS: Final = ("local_retention_ms", "local_retention_bytes", "retention_ms", "retention_bytes")


def limits_text(age_ms: int | None, size_bytes: int | None) -> str | None:
    """'1 d or 10.0 GiB', 'unlimited'; None if a limit is not reported."""
    if age_ms is None or size_bytes is None:
        return None
    pairs = (duration_text, age_ms), (size_text, size_bytes)
    limits = [text(value) for text, value in pairs if 0 <= value < 1 << 62]
    return " or ".join(limits) or "unlimited"


def _limits(title: str, prefix: str) -> Column:
    """CSV has the exact limits: '86400000 ms, -1 bytes'."""

    def exact(item: Mapping[str, Any]) -> str | None:
        limits = {unit: item[f"{prefix}_{unit}"] for unit in ("ms", "bytes")}
        return None if None in limits.values() else ", ".join(f"{value} {unit}" for unit, value in limits.items())

    def cell(item: Mapping[str, Any]) -> str | None:
        return limits_text(item[f"{prefix}_ms"], item[f"{prefix}_bytes"])

    return Column(title, cell, value=exact, spare=USEFUL, unit="ms", key=lambda item: limit_value(item[f"{prefix}_ms"]))


def _failing(item: Mapping[str, Any]) -> str | None:
    return ", ".join(dict.fromkeys(f"{one['task']} on broker {one['broker']}" for one in item["errors"])) or None


def _last_error(item: Mapping[str, Any]) -> str | None:
    first = next(iter(item["errors"]), None)
    return first and error_text(first["message"], first["hint"])


def error_text(message: str, hint: str) -> str:
    return ". ".join(text.rstrip(".") for text in (message, hint) if text)


def _columns(*, of_partitions: bool) -> tuple[Column, ...]:
    """The offsets are in the plain table of partitions, and the retention in that of topics."""
    return (
        plain("PARTITION" if of_partitions else "TOPIC", "name"),
        *([plain("LEADER", "leader", number=True, spare=DETAIL)] if of_partitions else []),
        plain("STATE", "state"),
        size("LOCAL", "local_bytes"),
        size("REMOTE", "remote_bytes"),
        size("BACKLOG", "backlog_bytes"),
        count("REMOTE-ONLY-RECORDS", "remote_only_records", wide=of_partitions, spare=DETAIL),
        *(count(title, field, spare=USEFUL) for title, field in _OFFSETS.items() if of_partitions),
        _limits("LOCAL-RETENTION", "local_retention")._replace(wide=of_partitions),
        _limits("RETENTION", "retention")._replace(wide=of_partitions),
        Column("FAILING", _failing, prose=True),
        size("REMOTE-ONLY", "remote_only_bytes", wide=True),
        count("SEGMENTS", "remote_segments", wide=True),
        count("BACKLOG-SEGMENTS", "backlog_segments", wide=True),
        moment("WAITING-SINCE", "waiting_since_ms", wide=True),
        Column("ERROR", _last_error, wide=True, prose=True),
        size("LOCAL-ONLY", "local_only_bytes"),
        moment("LOCAL-ONLY-SINCE", "local_only_since_ms", spare=DETAIL),
    )


TIERS = Listing("tiers", ListedTier, _columns(of_partitions=False), also=OfTieredCluster)
PARTITION_COLUMNS: Final = _columns(of_partitions=True)


def listed_topic(topic: TopicTier) -> dict[str, Any]:
    return _listed(topic, topic.partitions)


def listed_partition(topic: TopicTier, partition: PartitionTier) -> dict[str, Any]:
    number = partition.place[1]
    own = {"name": f"{topic.name}:{number}", "partition": number, "leader": partition.leader}
    return _listed(topic, (partition,)) | own | {field: getattr(partition, field) for field in _OFFSETS.values()}


def _listed(topic: TopicTier, partitions: Sequence[PartitionTier]) -> dict[str, Any]:
    part = topic._replace(partitions=tuple(partitions))
    return {
        "name": topic.name,
        "topic": topic.name,
        "partition": None,
        "leader": None,
        "state": _state(part),
        "uploads": topic.uploads,
        **{field: part.total(field) for field in _SUMS},
        **{field: min(filter(None, (getattr(one, field) for one in partitions)), default=None) for field in _EARLIEST},
        **dict.fromkeys(_OFFSETS.values()),
        **{field: getattr(topic, field) for field in _LIMITS},
        "errors": [_listed_error(problem) for problem in part.problems],
    }


def _state(topic: TopicTier) -> str:
    if topic.problems:
        return "failing"
    if any(partition.leader is None for partition in topic.partitions):
        return "no leader"
    if not topic.uploads:
        return "stopped"
    backlog = topic.total("backlog_segments")
    is_unknown = backlog is None or topic.retention_ms is None  # without its settings, the topic may be stopped
    return "enabled" if is_unknown else "uploading" if backlog else "ok"


def listed_broker(broker: BrokerTier) -> ListedTierBroker:
    return {
        "broker": broker.broker,
        "has_store": broker.has_store,
        "url": broker.url,
        "pending_deletions": broker.pending_deletions,
        "errors": [_listed_error(problem) for problem in broker.problems],
    }


def _listed_error(problem: TierProblem) -> ListedTierError:
    return {
        "broker": problem.broker,
        "partition": None if problem.place is None else problem.place[1],
        "task": problem.task,
        "message": problem.message,
        "hint": problem.hint,
        "since_ms": problem.since_ms,
    }
