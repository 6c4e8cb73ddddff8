"""The listings of `backup list` and `backup verify`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import USEFUL, count, duration, moment, plain, size
from logctl.admin.listings.listing import Listing


class ListedPoint(TypedDict):
    name: Annotated[str, "id of the point"]
    time_ms: int
    age_ms: int
    cluster_id: str
    state: Annotated[
        str,
        "complete; gap if records are in no point; incomplete if a topic, group or the registry could not be read; "
        "or deletion for a point that was made before a deletion",
    ]
    topic_count: int
    topics: list[str]
    records: Annotated[int, "the most records that a restore of the point writes"]
    size_bytes: Annotated[int, "size of the point's records, including those that it shares with other points"]
    added_bytes: Annotated[int, "size of the records that were fetched for this point"]
    problems: Annotated[list[str], "what could not be saved, such as records that had expired"]


class BackupFault(TypedDict):
    name: Annotated[str, "key of the object, or the URL for a finding about the whole store"]
    problem: str
    points: Annotated[list[str], "ids of the points that need the damaged part"]


class OfBackups(TypedDict):
    url: str


class OfVerification(OfBackups):
    points: int
    read_bytes: int
    last_complete_ms: Annotated[int | None, "time of the last complete point"]
    unread_bytes: Annotated[int, "size of the records that are present, but older than --read-last"]


POINTS: Final = Listing(
    "points",
    ListedPoint,
    (
        plain("POINT", "name"),
        duration("AGE", "age_ms", spare=USEFUL),
        plain("STATE", "state"),
        count("TOPICS", "topic_count"),
        count("RECORDS", "records"),
        size("SIZE", "size_bytes"),
        size("ADDED", "added_bytes", spare=USEFUL),
        moment("TIME", "time_ms", wide=True),
        plain("CLUSTER", "cluster_id", wide=True),
        plain("NAMES", "topics", wide=True),
        plain("PROBLEMS", "problems", wide=True, prose=True),
    ),
    also=OfBackups,
)
FAULTS: Final = Listing(
    "faults",
    BackupFault,
    (plain("OBJECT", "name"), plain("PROBLEM", "problem", prose=True), plain("POINTS", "points", prose=True)),
    also=OfVerification,
)
