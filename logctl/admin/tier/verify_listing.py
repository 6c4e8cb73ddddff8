"""The listing of `tier verify`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.columns import USEFUL, count, plain, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted

TierFindingKind = Literal["missing", "damaged", "uncovered", "orphaned", "conflicting"]


class TierFinding(TypedDict):
    kind: Annotated[
        TierFindingKind,
        "kind of fault: missing or damaged (an object in remote storage), uncovered (offsets that are neither on disk "
        "nor in a remote segment), orphaned (an object that belongs to no segment) or conflicting (a segment has other "
        "records than the leader's log or another segment at the same offsets)",
    ]
    partition: int | None
    first_offset: int | None
    last_offset: int | None
    key: Annotated[str | None, "key of the affected object, relative to the URL of the remote store"]
    problem: str


class VerifiedTier(TypedDict):
    name: Annotated[str, "the topic"]
    topic_id: str
    deleted: Annotated[bool, "whether the topic with this topic id has been deleted"]
    verdict: Annotated[
        Literal["ok", "faulty", "unknown"],
        "result of the topic's tiered storage check; unknown: no fault was found, but an error left a part unchecked",
    ]
    segments: Annotated[int, "number of remote segments that were checked"]
    size_bytes: Annotated[int, "size of the record batches in the checked segments"]
    findings: list[TierFinding]


class OfVerifiedStore(OfCluster):
    url: str
    read_all: Annotated[bool, "whether the check read the whole content of the segments (--read-all)"]
    not_checked: list[str]
    other_folders: Annotated[list[str], "remote store folders whose topic ids are not in this cluster's metadata"]


def _headline(item: Mapping[str, Any]) -> str:
    name = f"{item['name']} (deleted, id {item['topic_id']})" if item["deleted"] else item["name"]
    verdict = counted(len(item["findings"]), "finding") if item["findings"] else item["verdict"]
    segments = counted(item["segments"], "segment")
    return f"{name}: {verdict}; checked {segments} with {size_text(item['size_bytes'])}\n"


_OF_TOPIC: Final = (
    plain("TOPIC-ID", "topic_id"),
    plain("DELETED", "deleted"),
    plain("VERDICT", "verdict"),
    count("SEGMENTS", "segments"),
    size("SIZE", "size_bytes"),
)
VERIFIED_TIERS: Final = Listing(
    "topics",
    VerifiedTier,
    (
        plain("FINDING", "kind"),
        plain("PARTITION", "partition", number=True),
        plain("FIRST", "first_offset", number=True, spare=USEFUL),
        plain("LAST", "last_offset", number=True, spare=USEFUL),
        plain("OBJECT", "key", wide=True),
        plain("PROBLEM", "problem", prose=True),
    ),
    Nested("findings", "TOPIC", _headline, _OF_TOPIC),
    OfVerifiedStore,
)
