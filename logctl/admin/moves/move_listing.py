"""Running reassignments, their runs in the journal and throttles as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.cells import joined
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, plain, rate, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.moves.monitor import RunningMove


class ListedMove(TypedDict):
    name: Annotated[str, "TOPIC:PARTITION"]
    topic: str
    partition: int
    adding: Annotated[list[int], "broker ids that get a replica"]
    removing: Annotated[list[int], "broker ids whose replica will be removed"]
    copied_bytes: Annotated[int | None, "what the added replicas have; null: not reported"]
    total_bytes: Annotated[int | None, "what they will have; null: not reported"]
    bytes_per_second: Annotated[float | None, "null at the first look: it is measured with --watch"]
    left_ms: Annotated[int | None, "time left at this rate; null while it is not known"]
    throttle_bytes_per_second: Annotated[int | None, "the lowest limit on brokers; null: not throttled"]
    stuck: Annotated[str | None, "why it cannot end as things are"]


LISTED = Listing(
    "moves",
    ListedMove,
    (
        plain("PARTITION", "name"),
        Column("ADDING", lambda move: joined(move["adding"])),
        Column("REMOVING", lambda move: joined(move["removing"])),
        size("COPIED", "copied_bytes"),
        size("OF", "total_bytes"),
        rate("RATE", "bytes_per_second"),
        duration("LEFT", "left_ms"),
        rate("THROTTLE", "throttle_bytes_per_second", spare=USEFUL),
        plain("STUCK", "stuck", prose=True),
    ),
    also=OfCluster,
)


def listed(one: RunningMove) -> ListedMove:
    topic, number = one.rest.place
    return {
        "name": f"{topic}:{number}",
        "topic": topic,
        "partition": number,
        "adding": one.rest.adding,
        "removing": one.rest.removing,
        "copied_bytes": one.copied_bytes,
        "total_bytes": one.total_bytes,
        "bytes_per_second": one.bytes_per_s,
        "left_ms": None if one.left is None else round(one.left.likely_s * 1000),
        "throttle_bytes_per_second": one.throttle_bytes_per_s,
        "stuck": one.stuck or None,
    }


class ListedProgress(TypedDict):
    name: Annotated[str, "the file or the plan of the journal; 'cluster' for whatever is moving"]
    state: Annotated[str, "done, moving, stuck, unfinished (partitions wait and none moves) or differs"]
    partitions: int
    arrived: int
    waiting: Annotated[list[str], "partitions of later waves"]
    differing: Annotated[list[str], "partitions that are neither where they were nor where they shall be"]
    copied_bytes: int
    total_bytes: Annotated[int, "grows with what is written meanwhile"]
    bytes_per_second: float | None
    left_ms: Annotated[int | None, "null while it is not known, and when stuck"]
    left_least_ms: int | None
    left_most_ms: int | None
    throttle_bytes_per_second: int | None
    stuck: Annotated[str | None, "the reason"]
    throttled_topics: Annotated[list[str], "those of its topics that name throttled replicas although nothing moves"]
    moves: list[ListedMove]


def _progress(item: Mapping[str, Any]) -> str:
    from logctl.admin.moves.status import status_lines

    return "".join(f"{neutral(line)}\n" for line in status_lines(item))


_OF_PROGRESS = (
    plain("STATE", "state"),
    count("PARTITIONS", "partitions"),
    count("ARRIVED", "arrived"),
    Column("WAITING", lambda item: joined(item["waiting"])),
    Column("DIFFERING", lambda item: joined(item["differing"])),
    size("ALL-COPIED", "copied_bytes"),
    size("ALL-OF", "total_bytes"),
    rate("ALL-RATE", "bytes_per_second"),
    duration("ALL-LEFT", "left_ms"),
    duration("LEFT-LEAST", "left_least_ms"),
    duration("LEFT-MOST", "left_most_ms"),
    rate("ALL-THROTTLE", "throttle_bytes_per_second"),
    plain("REASON", "stuck"),
    Column("THROTTLED-TOPICS", lambda item: joined(item["throttled_topics"])),
)
PROGRESS = Listing(
    "reassignments", ListedProgress, LISTED.columns, Nested("moves", "REASSIGNMENT", _progress, _OF_PROGRESS), OfCluster
)


class ListedReassignmentRun(TypedDict):
    name: Annotated[str, "the id in the journal"]
    at: Annotated[str, "when it was planned, in UTC"]
    state: Annotated[str, "as in `logctl audit list`"]
    partitions: int
    title: str


RUNS = Listing(
    "runs",
    ListedReassignmentRun,
    (
        plain("ID", "name"),
        plain("AT", "at", spare=DETAIL),
        plain("STATE", "state"),
        count("PARTITIONS", "partitions"),
        plain("GOAL", "title", prose=True),
    ),
    also=OfCluster,
)


class ListedThrottle(TypedDict):
    name: Annotated[str, "the broker or topic"]
    setting: str
    value: str
    plan_id: Annotated[str | None, "the plan of the journal that has set it; null: another client has"]
    left_over: Annotated[bool, "that plan's moves have ended"]


THROTTLES = Listing(
    "throttles",
    ListedThrottle,
    (
        plain("ON", "name"),
        plain("SETTING", "setting"),
        plain("VALUE", "value"),
        plain("PLAN", "plan_id"),
        plain("LEFT-OVER", "left_over"),
    ),
    also=OfCluster,
)
