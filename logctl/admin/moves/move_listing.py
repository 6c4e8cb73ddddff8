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
    adding: Annotated[list[int], "ids of the brokers that get a new replica of the partition"]
    removing: Annotated[list[int], "ids of the brokers whose replica of the partition will be removed"]
    replicas_before: Annotated[list[int], "broker ids of the replicas before the move"]
    replicas_after: Annotated[list[int], "broker ids of the replicas after the move, the preferred leader first"]
    copied_bytes: Annotated[int | None, "bytes copied to the new replicas so far; null: not reported"]
    total_bytes: Annotated[int | None, "total bytes to copy to the new replicas; null: not reported"]
    bytes_per_second: Annotated[float | None, "the partition's copy rate in bytes/s; null until --watch measures it"]
    left_ms: Annotated[int | None, "estimated time left at the current copy rate; null: not known yet"]
    throttle_bytes_per_second: Annotated[
        int | None, "the lowest replication throttle that limits the partition's move; null: not throttled"
    ]
    stuck: Annotated[str | None, "why the partition's reassignment cannot finish; null: not stuck"]


MOVE_COLUMNS = (
    plain("PARTITION", "name"),
    Column("ADDING", lambda move: joined(move["adding"])),
    Column("REMOVING", lambda move: joined(move["removing"])),
    size("COPIED", "copied_bytes"),
    size("OF", "total_bytes"),
    rate("RATE", "bytes_per_second"),
    duration("LEFT", "left_ms"),
    rate("THROTTLE", "throttle_bytes_per_second", spare=USEFUL),
    plain("STUCK", "stuck", prose=True),
)
_REPLICAS = plain("REPLICAS-BEFORE", "replicas_before", wide=True), plain("REPLICAS-AFTER", "replicas_after", wide=True)


def move_row(one: RunningMove) -> ListedMove:
    topic, number = one.rest.place
    return {
        "name": f"{topic}:{number}",
        "topic": topic,
        "partition": number,
        "adding": sorted(one.rest.adding),
        "removing": one.rest.removing,
        "replicas_before": list(one.rest.before),
        "replicas_after": list(one.rest.after),
        "copied_bytes": one.copied_bytes,
        "total_bytes": one.total_bytes,
        "bytes_per_second": one.bytes_per_s,
        "left_ms": None if one.left is None else round(one.left.likely_s * 1000),
        "throttle_bytes_per_second": one.throttle_bytes_per_s,
        "stuck": one.stuck or None,
    }


class ListedProgress(TypedDict):
    name: Annotated[str, "the reassignment's file or id; 'cluster' for all running reassignments"]
    state: Annotated[
        str, "the reassignment's state: done, moving, stuck, unfinished (stopped early) or differs (not as planned)"
    ]
    partitions: int
    arrived: int
    waiting: Annotated[list[str], "partitions whose reassignment has not started yet"]
    differing: Annotated[
        list[str], "partitions whose replicas match neither the original assignment nor the reassignment's target"
    ]
    copied_bytes: int
    total_bytes: Annotated[int, "total bytes that the reassignment must copy; grows as records are produced"]
    bytes_per_second: float | None
    left_ms: Annotated[int | None, "estimated time until the reassignment ends; null: unknown or stuck"]
    left_least_ms: int | None
    left_most_ms: int | None
    throttle_bytes_per_second: int | None
    stuck: Annotated[str | None, "why the reassignment cannot finish; null: not stuck"]
    throttled_topics: Annotated[list[str], "reassigned topics that are still throttled although no partition is moving"]
    interrupted_plan: Annotated[
        str | None, "id for `logctl audit resume`, if an ended command has left moves or throttles; else null"
    ]
    moves: list[ListedMove]
    advice: Annotated[str | None, "what to do about stopped brokers that the reassignment needs; null: none is stopped"]


def _progress(item: Mapping[str, Any]) -> str:
    from logctl.admin.moves.status_text import status_lines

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
_INTERRUPTED = (plain("INTERRUPTED-PLAN", "interrupted_plan"), Column("ADVICE", lambda item: item["advice"]))
PROGRESS = Listing(
    "reassignments",
    ListedProgress,
    MOVE_COLUMNS,
    Nested("moves", "REASSIGNMENT", _progress, _OF_PROGRESS, last_columns=_REPLICAS, last_item_columns=_INTERRUPTED),
    OfCluster,
)


class ListedReassignmentRun(TypedDict):
    name: Annotated[str, "the reassignment's id, as `logctl audit list` shows it"]
    at: Annotated[str, "when the reassignment was planned, in UTC"]
    state: Annotated[str, "the reassignment's state, such as running, done, failed, interrupted, cancelled or undone"]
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
    name: Annotated[str, "the broker or topic that the throttle is set on"]
    setting: str
    value: str
    plan_id: Annotated[
        str | None,
        "id of the reassignment that set the throttle; null if `logctl audit list` shows no such reassignment",
    ]
    left_over: Annotated[
        bool,
        "whether the throttle is no longer needed: the reassignment that set it has ended, or no known reassignment "
        "set it and no partition is moving",
    ]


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
