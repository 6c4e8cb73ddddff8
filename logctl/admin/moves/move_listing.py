"""Running reassignments as front ends list them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.listings.cells import joined
from logctl.admin.listings.columns import USEFUL, Column, duration, plain, rate, size
from logctl.admin.listings.listing import Listing, OfCluster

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
    ),
    also=OfCluster,
)


def listed(one: RunningMove) -> ListedMove:
    topic, number = one.place
    return {
        "name": f"{topic}:{number}",
        "topic": topic,
        "partition": number,
        "adding": list(one.adding),
        "removing": list(one.removing),
        "copied_bytes": one.copied_bytes,
        "total_bytes": one.total_bytes,
        "bytes_per_second": one.bytes_per_s,
        "left_ms": None if one.left_s is None else round(one.left_s * 1000),
        "throttle_bytes_per_second": one.throttle_bytes_per_s,
    }
