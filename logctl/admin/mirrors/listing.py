"""The listings of mirrors, their topics and their groups."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, frequency, moment, plain, rate
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import count_text


class ListedMirror(TypedDict):
    name: str
    source: Annotated[str | None, "the context or the addresses that `mirror run` was given"]
    source_cluster_id: str | None
    state: Annotated[
        str,
        "running, waiting (a cluster is unreachable), unassigned (no instance runs) or failed-over; without figures: "
        "undefined (the first start is incomplete) or unreadable",
    ]
    instances: int | None
    topics: int | None
    partitions: int | None
    stopped: Annotated[int | None, "partitions that are not being copied because of a fault"]
    lag: Annotated[int | None, "source offsets that are not copied, markers included; null unless it is running"]
    behind_ms: Annotated[int | None, "the age of the oldest record that is not copied; null unless it is running"]
    records_per_s: float | None
    bytes_per_s: float | None
    reported_ms: Annotated[int | None, "when an instance last reported"]
    failed_over_ms: int | None
    reverses: Annotated[str | None, "the failed-over mirror whose topics this mirror copies back"]
    problems: Annotated[list[str], "unreachable clusters, and problems of topics, groups, ACLs and schemas"]


class ListedMirrorTopic(TypedDict):
    name: Annotated[str, "the topic, or TOPIC-PARTITION"]
    mirror: str
    topic: Annotated[str, "the name on the source"]
    target_topic: str
    partition: Annotated[int | None, "null in the row of a whole topic"]
    partitions: Annotated[int, "the partitions that the row covers"]
    stopped: Annotated[int, "those of them that have stopped"]
    state: Annotated[str, "current, behind, stopped, waiting, unassigned (no instance runs), failed-over or unknown"]
    source_offset: Annotated[int | None, "the next offset to copy; of a partition only"]
    source_end: Annotated[int | None, "of a partition only"]
    target_offset: Annotated[int | None, "the offset after the last copied record; of a partition only"]
    lag: Annotated[int | None, "source offsets that are not copied, markers and aborted records included"]
    behind: Annotated[int | None, "records that exist only on the source: a failover without the source loses them"]
    is_exact: Annotated[bool, "false if `behind` is an upper limit, or is taken from the last report"]
    behind_ms: Annotated[int | None, "the age of the oldest record that is not copied"]
    age_ms: Annotated[int | None, "the age of the source's figures; 0 if they were read for this listing"]
    skipped: Annotated[int, "source offsets that were given up with `mirror resume`"]
    cause: Annotated[str | None, "why a partition has stopped, as a code such as records_expired"]
    problem: str | None
    advice: Annotated[str | None, "what to do about the problem"]


class ListedMirrorGroup(TypedDict):
    name: Annotated[str, "the group"]
    mirror: str
    topic: Annotated[str, "the name on the source"]
    target_topic: str
    partition: int
    source_offset: Annotated[int, "the group's committed offset on the source"]
    read_ms: Annotated[int | None, "when that offset was read"]
    translated_offset: Annotated[int | None, "the offset of the same record on the target"]
    accuracy: Annotated[str | None, "exact, ahead (of the copy) or before_map (older than the oldest copied record)"]
    target_offset: Annotated[int | None, "the group's committed offset on the target"]
    source_state: str | None
    target_state: str | None
    verdict: Annotated[str, "in_sync, inexact, move (due), active_on_target, foreign_offset or not_translated"]


class TranslatedOffset(TypedDict):
    name: Annotated[str, "TOPIC-PARTITION"]
    mirror: str
    topic: Annotated[str, "the name on the source"]
    partition: int
    source_offset: int
    target_topic: str
    target_offset: Annotated[int | None, "the offset of the first copied record at or after the source offset"]
    is_exact: bool
    problem: Annotated[str | None, "why the translation is not exact"]


def behind_text(item: Mapping[str, Any]) -> str:
    """'<=12' where markers or aborted records may be among the counted offsets, and '12?' from the last report."""
    if item["behind"] is not None and item["age_ms"]:
        return f"{count_text(item['behind'])}?"
    is_limit = item["behind"] and not item["is_exact"]
    return f"{'<=' if is_limit else ''}{count_text(item['behind'])}"


MIRRORS: Final = Listing(
    "mirrors",
    ListedMirror,
    (
        plain("MIRROR", "name"),
        plain("SOURCE", "source", spare=USEFUL),
        plain("STATE", "state"),
        count("INSTANCES", "instances", spare=DETAIL),
        count("TOPICS", "topics", spare=USEFUL),
        count("PARTITIONS", "partitions", spare=DETAIL),
        count("STOPPED", "stopped"),
        count("LAG", "lag"),
        duration("DELAY", "behind_ms"),
        rate("RATE", "bytes_per_s", spare=USEFUL),
        frequency("RECORDS", "records_per_s", wide=True),
        moment("REPORTED", "reported_ms", wide=True),
        moment("FAILED-OVER", "failed_over_ms", wide=True),
        plain("REVERSES", "reverses", wide=True),
        plain("SOURCE-CLUSTER-ID", "source_cluster_id", wide=True),
        Column("PROBLEMS", lambda item: "; ".join(item["problems"]) or None, prose=True),
    ),
    also=OfCluster,
)
MIRROR_STATUS: Final = Listing(
    "topics",
    ListedMirrorTopic,
    (
        plain("MIRROR", "mirror", spare=DETAIL),
        plain("TOPIC", "topic"),
        plain("TARGET-TOPIC", "target_topic", wide=True),
        Column("PARTITION", lambda item: "all" if item["partition"] is None else item["partition"], number=True),
        plain("STATE", "state"),
        Column("BEHIND", behind_text, number=True, value=lambda item: item["behind"]),
        duration("DELAY", "behind_ms"),
        duration("AGE", "age_ms"),
        plain("EXACT", "is_exact", wide=True),
        count("LAG", "lag", wide=True),
        count("PARTITIONS", "partitions", wide=True),
        count("STOPPED", "stopped", wide=True),
        plain("SOURCE-OFFSET", "source_offset", number=True, wide=True),
        plain("SOURCE-END", "source_end", number=True, wide=True),
        plain("TARGET-OFFSET", "target_offset", number=True, wide=True),
        count("SKIPPED", "skipped", spare=DETAIL),
        plain("CAUSE", "cause"),
        plain("PROBLEM", "problem", wide=True, prose=True),
        plain("ADVICE", "advice", wide=True, prose=True),
    ),
    also=OfCluster,
)
MIRROR_GROUPS: Final = Listing(
    "groups",
    ListedMirrorGroup,
    (
        plain("GROUP", "name"),
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("SOURCE-OFFSET", "source_offset", number=True),
        plain("TRANSLATED", "translated_offset", number=True),
        plain("ACCURACY", "accuracy", spare=USEFUL),
        plain("TARGET-OFFSET", "target_offset", number=True),
        plain("SOURCE-STATE", "source_state", spare=USEFUL),
        plain("TARGET-STATE", "target_state", spare=DETAIL),
        plain("VERDICT", "verdict"),
        plain("TARGET-TOPIC", "target_topic", wide=True),
        moment("READ", "read_ms", wide=True),
        plain("MIRROR", "mirror", wide=True),
    ),
    also=OfCluster,
)
TRANSLATED_OFFSETS: Final = Listing(
    "offsets",
    TranslatedOffset,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("SOURCE-OFFSET", "source_offset", number=True),
        plain("TARGET-TOPIC", "target_topic"),
        plain("TARGET-OFFSET", "target_offset", number=True),
        plain("EXACT", "is_exact"),
        plain("PROBLEM", "problem", prose=True),
        plain("MIRROR", "mirror", wide=True),
    ),
    also=OfCluster,
)
