"""The figures of share groups in the listing of lag."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column
from logctl.admin.listings.units import count_text, duration_text
from logctl.admin.listings.wording import counted

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag
    from logctl.client.admin.share_windows import GivenUp


class FrontRecord(TypedDict):
    offset: int
    offset_until: Annotated[
        int | None,
        "null: `offset` is exact. Otherwise the record lies from there to this offset, and the time lag is a minimum",
    ]
    state: Annotated[
        Literal["available", "acquired", "archiving"] | None,
        "the record's state; 'archiving': on its way to the dead-letter topic; null: not reported",
    ]
    delivery_count: Annotated[int | None, "how often the record was delivered; null: not reported"]
    member: Annotated[str | None, "the member that holds the record's lock"]
    client_id: str | None


class ShareFigures(TypedDict):
    waiting: Annotated[int | None, "number of unfinished records that no member holds; null: not reported"]
    in_flight: Annotated[int | None, "number of records that members hold; null: not reported"]
    available_again: Annotated[
        int | None, "number of waiting records that were released or whose lock expired; null: not reported"
    ]
    redelivered: Annotated[int | None, "number of records in flight that were delivered before; null: not reported"]
    given_up: Annotated[
        int | None, "number of records that reached the delivery limit since the brokers started; null: not reported"
    ]


class SharePartitionFigures(ShareFigures):
    window: Annotated[int | None, "number of offsets from the start offset to the end of the last delivered batch"]
    window_limit: Annotated[int | None, "the size of the window from which no further batch is delivered"]
    front: Annotated[FrontRecord | None, "the first unfinished record, which holds the window; null without lag"]
    members: Annotated[int, "number of members that the partition is assigned to"]


def partition_figures(entry: PartitionLag) -> SharePartitionFigures:
    window = entry.share.window
    return {
        **group_figures([entry]),
        "window": window and window.end - window.start,
        "window_limit": window and window.limit,
        "front": front_record(entry),
        "members": len(entry.members),
    }


def front_record(entry: PartitionLag) -> FrontRecord | None:
    if not entry.lag or entry.committed is None:
        return None
    window = entry.share.window
    return {
        "offset": entry.committed,
        "offset_until": entry.share.front_until,
        "state": window and (window.front_state or "available"),
        "delivery_count": window and window.front_delivery_count,
        "member": window and window.front_member_id,
        "client_id": entry.holder and entry.holder.client_id,
    }


def group_figures(partitions: Sequence[PartitionLag]) -> ShareFigures:
    """Return the sums. Those of windows are unknown unless each partition with a lag has a window."""
    given_up = _given_up_total(partitions)
    windows = [entry.share.window for entry in partitions if entry.share.window]
    if not windows or any(entry.lag and not entry.share.window for entry in partitions):
        return {"waiting": None, "in_flight": None, "available_again": None, "redelivered": None, "given_up": given_up}
    return {
        "waiting": sum(entry.waiting or 0 for entry in partitions),
        "in_flight": sum(window.acquired for window in windows),
        "available_again": sum(window.available for window in windows),
        "redelivered": sum(window.redelivered for window in windows),
        "given_up": given_up,
    }


def _given_up_total(partitions: Sequence[PartitionLag]) -> int | None:
    """Return the sum of the reported counts, but 0 only if every partition's count is reported."""
    counts = [entry.share.given_up.records for entry in partitions if entry.share.given_up is not None]
    return sum(counts) if any(counts) or 0 < len(counts) == len(partitions) else None


def latest_given_up(partitions: Sequence[PartitionLag]) -> tuple[PartitionLag, GivenUp] | None:
    """Return the partition in which a record was given up last, with its count."""
    counts = [
        (entry, entry.share.given_up) for entry in partitions if entry.share.given_up and entry.share.given_up.records
    ]
    return min(counts, key=lambda pair: pair[1].latest_age_ms, default=None)


def given_up_text(partitions: Sequence[PartitionLag]) -> str:
    """Return how many records were given up, and which was the latest; empty if no such record is reported."""
    if (latest := latest_given_up(partitions)) is None:
        return ""
    entry, given_up = latest
    return (
        f"{counted(_given_up_total(partitions) or 0, 'record')} given up at the delivery limit, the latest "
        f"{duration_text(given_up.latest_age_ms)} ago "
        f"at {entry.topic}:{entry.partition} offset {given_up.latest_offset}"
    )


def figure_of(item: Mapping[str, Any], field: str) -> Any:
    """Return a figure of a listed group or partition. Other groups, and earlier recordings, have none."""
    return (item.get("share") or {}).get(field)


def figure_texts(item: Mapping[str, Any]) -> dict[str, str]:
    """Return the known figures of a listed group or partition, by their labels."""
    figures = {label: figure_of(item, label.replace(" ", "_")) for label in ("waiting", "in flight", "redelivered")}
    return {label: f"{figure:,}" for label, figure in figures.items() if figure is not None}


def _figure(title: str, field: str, spare: int = 0) -> Column:
    def value(item: Mapping[str, Any]) -> Any:
        return figure_of(item, field)

    return Column(title, lambda item: count_text(value(item)), True, True, value, spare=spare)


def _window_text(row: Mapping[str, Any]) -> str | None:
    size = figure_of(row, "window")
    return None if size is None else f"{size:,}/{figure_of(row, 'window_limit'):,}"


def _front_text(row: Mapping[str, Any]) -> str | None:
    front = figure_of(row, "front")
    if not front or not front["delivery_count"]:
        return None
    return f"{front['client_id'] or front['member'] or front['state']} (delivery {front['delivery_count']})"


FIGURE_COLUMNS: Final = (
    _figure("WAITING", "waiting"),
    _figure("IN-FLIGHT", "in_flight"),
    _figure("REDELIVERED", "redelivered", USEFUL),
)
WINDOW_COLUMNS: Final = (
    Column("WINDOW", _window_text, True, True, lambda row: figure_of(row, "window"), spare=DETAIL),
    Column("FRONT", _front_text, wide=True, spare=DETAIL),
)
GIVEN_UP_COLUMN: Final = _figure("GIVEN-UP", "given_up")
DETAIL_COLUMNS: Final = (
    _figure("AVAILABLE-AGAIN", "available_again"),
    _figure("WINDOW-LIMIT", "window_limit"),
    _figure("SHARED-BY", "members"),
    Column("FRONT-STATE", lambda row: (figure_of(row, "front") or {}).get("state"), wide=True),
    Column("FRONT-MEMBER", lambda row: (figure_of(row, "front") or {}).get("member"), wide=True),
    Column("FRONT-UNTIL", lambda row: (figure_of(row, "front") or {}).get("offset_until"), True, True),
    GIVEN_UP_COLUMN,
)
