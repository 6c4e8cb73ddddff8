"""The listing of `mirror verify`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, TypedDict

from logctl.admin.changes.consequence import ListedConsequence
from logctl.admin.listings.columns import USEFUL, Column, count, plain
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import count_text
from logctl.services.mirror.admin.account_listing import ListedAccount

CopyVerdict = Literal["differs", "unknown", "incomplete", "partly-compared", "equal"]
"""The worst first."""


class ListedDifference(TypedDict):
    kind: Annotated[
        str,
        "how the target differs from the source: a record is missing, extra, doubled, changed or reordered; offset_map "
        "(an offset translation is wrong); in a compacted topic, key_missing (the target lacks a key's newest record) "
        "or key_extra (a key remains only on the target)",
    ]
    partition: int
    source_offset: Annotated[int, "the source offset at which source and target first differ"]
    target_offset: int
    fields: Annotated[list[str], "the parts in which a record and its copy differ: key, value, headers, timestamp"]


class VerifiedCopy(TypedDict):
    name: Annotated[str, "the source topic's name, or TOPIC-PARTITION in the row of a partition"]
    mirror: str
    topic: Annotated[str, "the topic's name on the source cluster"]
    target_topic: str
    partition: Annotated[int | None, "the partition number; null in the row of a whole topic"]
    verdict: Annotated[
        CopyVerdict,
        "result of comparing source and target: equal, differs, unknown (an error prevented the comparison), "
        "incomplete (records or group offsets are not copied, or were deleted on the target) or partly-compared "
        "(no difference, but some records could not be compared)",
    ]
    equal: Annotated[int, "number of records that are equal on source and target"]
    different: Annotated[
        int,
        "number of differences: unequal records, records on one cluster only, and wrong offset translations",
    ]
    expired: Annotated[
        int, "number of records that retention has removed on one of the mirror's two clusters, but not on the other"
    ]
    expired_on_target: Annotated[int, "number of the expired records that only the source cluster still has"]
    compacted: Annotated[
        int, "number of records that compaction has removed on one of the mirror's two clusters, but not on the other"
    ]
    unmapped: Annotated[
        int, "number of records not compared with their copies: their offsets are too old for the mirror to translate"
    ]
    lag: Annotated[
        int | None, "number of source offsets not yet copied, and so left out of the comparison of source and target"
    ]
    skipped: Annotated[int, "number of source offsets that `mirror resume` skipped without copying"]
    first_difference: ListedDifference | None
    unmoved_groups: Annotated[list[str], "the groups whose offsets the target lacks in the topic or partition"]
    problem: Annotated[
        str | None, "the first difference between source and target, or why the comparison is incomplete"
    ]


class VerifiedSource(OfCluster):
    verdict: Annotated[
        CopyVerdict,
        "the verdict on all selected topics and groups; equal only if something was compared, and nothing selected is "
        "left behind or hidden from the user",
    ]
    account: ListedAccount
    client_effects: Annotated[
        list[ListedConsequence],
        "what transaction markers in the copies do to other clients of the target: time-search-early",
    ]


def not_compared(item: Mapping[str, Any]) -> int:
    return int(item["expired"] + item["compacted"] + item["unmapped"])


VERIFIED_COPIES: Final = Listing(
    "topics",
    VerifiedCopy,
    (
        plain("MIRROR", "mirror", wide=True),
        plain("TOPIC", "topic"),
        plain("TARGET-TOPIC", "target_topic", wide=True),
        Column("PARTITION", lambda item: "all" if item["partition"] is None else item["partition"], number=True),
        plain("VERDICT", "verdict"),
        count("EQUAL", "equal"),
        count("DIFFERENT", "different"),
        Column("NOT-COMPARED", lambda item: count_text(not_compared(item)), number=True, value=not_compared),
        count("EXPIRED", "expired", wide=True),
        count("COMPACTED", "compacted", wide=True),
        count("UNMAPPED", "unmapped", wide=True),
        count("LAG", "lag", spare=USEFUL),
        count("SKIPPED", "skipped", wide=True),
        plain("PROBLEM", "problem", prose=True),
        count("EXPIRED-ON-TARGET", "expired_on_target", wide=True),
        Column("UNMOVED-GROUPS", lambda item: ",".join(item["unmoved_groups"]) or None, wide=True),
    ),
    also=VerifiedSource,
)
