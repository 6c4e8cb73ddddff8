"""The expiry of a group's offsets as front ends show it."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import Column, unit_of
from logctl.admin.listings.units import duration_text, time_text

if TYPE_CHECKING:
    from logctl.admin.groups.offset_expiry import OffsetExpiry


class ListedExpiry(TypedDict):
    at_ms: Annotated[int | None, "when the group's first offsets expire, in ms since 1970; null: unknown"]
    is_minimum: Annotated[bool, "whether they may expire later, because __consumer_offsets was read only in part"]
    retention_ms: Annotated[int, "offsets.retention.minutes of the group's coordinator"]


ExpiryField = Annotated[
    ListedExpiry | None, "the expiry of the offsets; null: the group runs, or the retention is unknown"
]


def _column(title: str, field: str, text: Callable[[int | None], str | None]) -> Column:
    def value(group: Mapping[str, Any]) -> int | None:
        return group["offsets_expiry"][field] if group.get("offsets_expiry") else None

    return Column(title, lambda group: text(value(group)), value=value, wide=True, unit=unit_of(field))


EXPIRY_COLUMNS: Final = (
    _column("OFFSETS-EXPIRE", "at_ms", time_text),
    _column("OFFSETS-RETENTION", "retention_ms", duration_text),
)


def expiry_item(expiry: OffsetExpiry | None) -> ListedExpiry | None:
    if expiry is None:
        return None
    return {"at_ms": expiry.at_ms, "is_minimum": expiry.is_minimum, "retention_ms": expiry.retention_ms}


def time_left_text(left_ms: float, is_minimum: bool) -> str:
    if left_ms < 1000:
        return "at any time"
    return f"in {duration_text(left_ms // 1000 * 1000)}{' at the earliest' if is_minimum else ''}"


def expiry_clauses(group: Mapping[str, Any]) -> list[str]:
    """Return the clause on a listed group's expiry, if it has an expiry."""
    if not (expiry := group.get("offsets_expiry")):
        return []
    if expiry["at_ms"] is None:
        return [f"offsets expire {duration_text(expiry['retention_ms'])} after the group's last use (time unknown)"]
    return [f"offsets expire {time_left_text(expiry['at_ms'] - time.time() * 1000, expiry['is_minimum'])}"]
