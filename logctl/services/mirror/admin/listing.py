"""The listings of mirrors, their topics and their groups."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, frequency, moment, plain, rate
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import count_text
from logctl.services.mirror.admin.account_listing import WithAccounts


class ListedMirror(TypedDict):
    name: str
    source: Annotated[str | None, "the source cluster, as the context or addresses given to `mirror run`"]
    source_cluster_id: str | None
    state: Annotated[
        str,
        "the mirror's state: running, waiting (a cluster is unreachable), unassigned (no `mirror run` process runs), "
        "failed-over, undefined (the first start is incomplete) or unreadable (the topics that hold the mirror's "
        "state cannot be read)",
    ]
    instances: int | None
    topics: int | None
    partitions: int | None
    stopped: Annotated[int | None, "number of partitions that are not being copied because of a fault"]
    lag: Annotated[
        int | None, "number of source offsets not yet copied, transaction markers included; null unless the mirror runs"
    ]
    behind_ms: Annotated[int | None, "age of the oldest record not yet copied; null unless the mirror runs"]
    records_per_s: float | None
    bytes_per_s: float | None
    reported_ms: Annotated[int | None, "when an instance of the mirror last reported its status"]
    failed_over_ms: int | None
    reverses: Annotated[str | None, "the failed-over mirror whose topics this mirror copies back"]
    problems: Annotated[
        list[str], "the mirror's problems with reaching a cluster, or with copying topics, groups, ACLs and schemas"
    ]
    left_behind: Annotated[
        int | None,
        "number of selected topics and groups with records or offsets that the mirror does not copy, by its stored "
        "account; null if the mirror has stored no account",
    ]
    undecided: Annotated[list[str], "the values of --leave that `mirror failover` needs, by the stored account"]
    access_left_behind: Annotated[
        int | None,
        "number of ACLs, users and quotas that the stored account names as left behind; null as `left_behind`",
    ]
    account: Annotated[str | None, "the stored account of the source cluster, as the text of `mirror status`"]


class ListedMirrorTopic(TypedDict):
    name: Annotated[str, "the source topic's name, or TOPIC-PARTITION in the row of a partition"]
    mirror: str
    topic: Annotated[str, "the topic's name on the source cluster"]
    target_topic: str
    partition: Annotated[int | None, "the partition number; null in the row of a whole topic"]
    partitions: Annotated[int, "number of the topic's mirrored partitions; 1 if the row describes a single partition"]
    stopped: Annotated[
        int, "number of the topic's partitions that the mirror has stopped copying; 0 or 1 in the row of a partition"
    ]
    state: Annotated[
        str,
        "the mirroring state of the topic or partition: current (caught up), behind, stopped, waiting (a cluster is "
        "unreachable), unassigned (no instance of the mirror runs), failed-over or unknown",
    ]
    source_offset: Annotated[int | None, "the next source offset to copy; null in the row of a whole topic"]
    source_end: Annotated[int | None, "the source partition's end offset; null in the row of a whole topic"]
    target_offset: Annotated[
        int | None, "the offset on the target cluster after the last copied record; null in the row of a whole topic"
    ]
    lag: Annotated[
        int | None, "number of source offsets not yet copied, transaction markers and aborted records included"
    ]
    behind: Annotated[int | None, "number of records not yet copied, which would be lost if the source failed now"]
    is_exact: Annotated[
        bool,
        "false if the count of uncopied records is only an upper limit, or if that count was taken from the mirror's "
        "last status report",
    ]
    behind_ms: Annotated[int | None, "age of the oldest source record not yet copied to the target cluster"]
    age_ms: Annotated[int | None, "time since the source's end offsets were read to compute the lag; 0: just now"]
    skipped: Annotated[int, "number of source offsets that `mirror resume` skipped without copying"]
    cause: Annotated[str | None, "why the mirror has stopped copying a partition, as a code such as records_expired"]
    problem: str | None
    advice: Annotated[str | None, "what to do about a partition that the mirror has stopped copying"]
    own_settings: Annotated[
        dict[str, str], "the copy's settings that an operator has chosen, and that the mirror keeps"
    ]
    waiting_settings: Annotated[
        dict[str, str], "the source topic's values that would delete copied records, and wait for `mirror resume`"
    ]


class ListedMirrorGroup(TypedDict):
    name: Annotated[str, "the group's name"]
    mirror: str
    type: Annotated[str, "consumer, share or streams; the offsets of a share group are its start offsets"]
    topic: Annotated[str, "the topic's name on the source cluster"]
    target_topic: str
    partition: int
    source_offset: Annotated[int, "the group's committed offset on the source cluster"]
    read_ms: Annotated[int | None, "when the group's committed offset was read from the source cluster, in epoch ms"]
    translated_offset: Annotated[
        int | None, "the target offset that corresponds to the group's offset on the source cluster"
    ]
    accuracy: Annotated[
        str | None,
        "accuracy of translating the group's source offset to the target cluster: exact, ahead (the offset is beyond "
        "the copied records) or before_map (the offset is too old to translate exactly)",
    ]
    target_offset: Annotated[int | None, "the group's committed offset on the target cluster"]
    source_state: str | None
    target_state: str | None
    verdict: Annotated[
        str,
        "status of the group's offset on the target: in_sync, inexact (the group may read records again), move (still "
        "to be committed), active_on_target (the group has members there), foreign_offset (not written by the mirror), "
        "not_translated (the source offset has no equivalent on the target) or left_behind (the target serves no share "
        "groups, or has another type of group with this id)",
    ]


class TranslatedOffset(TypedDict):
    name: Annotated[str, "the source partition, as TOPIC-PARTITION"]
    mirror: str
    topic: Annotated[str, "the topic's name on the source cluster"]
    partition: int
    source_offset: int
    target_topic: str
    target_offset: Annotated[int | None, "the target offset of the first copied record at or after the source offset"]
    is_exact: bool
    problem: Annotated[str | None, "why the source offset has no exact equivalent on the target cluster"]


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
        Column(
            "LEFT-BEHIND",
            lambda item: "unknown" if item.get("left_behind") is None else count_text(item["left_behind"]),
            number=True,
            value=lambda item: item.get("left_behind"),
        ),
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
        plain("OWN-SETTINGS", "own_settings", wide=True),
        plain("WAITING-SETTINGS", "waiting_settings", wide=True),
    ),
    also=WithAccounts,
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
        plain("TYPE", "type", wide=True),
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
