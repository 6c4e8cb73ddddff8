"""The listing of `mirror verify`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, count, plain
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.units import count_text

CopyVerdict = Literal["differs", "unknown", "incomplete", "partly-compared", "equal"]
"""The worst first."""


class ListedDifference(TypedDict):
    kind: Annotated[str, "missing, extra, doubled, changed, reordered, offset_map, key_missing or key_extra"]
    partition: int
    source_offset: Annotated[int, "where the two logs part"]
    target_offset: int
    fields: Annotated[list[str], "of a changed record: key, value, headers, timestamp"]


class VerifiedCopy(TypedDict):
    name: Annotated[str, "the topic, or TOPIC-PARTITION"]
    mirror: str
    topic: Annotated[str, "the name on the source"]
    target_topic: str
    partition: Annotated[int | None, "null in the row of a whole topic"]
    verdict: Annotated[
        CopyVerdict,
        "unknown: an error prevented the comparison; incomplete: the copy has stopped or has not begun; "
        "partly-compared: no difference, but some records could not be compared",
    ]
    equal: Annotated[int, "records that are equal on both sides"]
    different: Annotated[int, "unequal records, records without a partner, and faults of the offset map"]
    expired: Annotated[int, "records that retention has removed on one side"]
    compacted: Annotated[int, "records that compaction has removed on one side"]
    unmapped: Annotated[int, "records on either side that precede the offset map"]
    lag: Annotated[int | None, "source offsets behind the committed position, which were not compared"]
    skipped: Annotated[int, "source offsets that were given up with `mirror resume`"]
    first_difference: ListedDifference | None
    problem: Annotated[str | None, "the first difference, or why the comparison is not complete"]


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
    ),
    also=OfCluster,
)
