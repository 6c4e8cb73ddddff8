"""The listing of `cluster changes`, and a change in words."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Annotated, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, Column, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text, rate_text, size_text
from logctl.admin.listings.wording import with_letters

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.past_changes.model import ClusterChange

_LEFT: Final = {"stopped": "stopped in order", "fenced": "was lost (fenced without an orderly stop)"}
_NOUNS: Final = {"acl": "ACL", "client-metrics": "client metrics"}


class ListedChange(TypedDict):
    name: Annotated[str, "the resource's name; '(all)' for the default settings of all brokers"]
    kind: Annotated[str, "topic, broker, acl, quota, user, token, group, client-metrics or feature"]
    action: Annotated[str, "created, deleted or changed; for a broker also joined, left, returned or unregistered"]
    field: Annotated[str | None, "the setting, limit or other part that has changed"]
    old: Annotated[str | None, "the former value; null if there was none"]
    new: Annotated[str | None, "the new value; null if there is none"]
    at_ms: Annotated[int, "the time of the change, or the end of the interval in which it was made"]
    after_ms: Annotated[int | None, "the beginning of that interval; null for an exact time"]
    by: Annotated[str | None, "the author, if the audit journal has the change"]
    plan_id: str | None
    summary: Annotated[str, "the change in one line"]


class ChangesFacts(OfCluster):
    source: Annotated[str, "metadata-log, folder or stored-states"]
    known_since_ms: Annotated[int | None, "how far back the source reaches; null if nothing is known"]


CHANGES: Final = Listing(
    "changes",
    ListedChange,
    (
        Column(
            "TIME", lambda item: span_text(item["at_ms"], item["after_ms"]), value=moment("", "at_ms").cell, unit="time"
        ),
        plain("CHANGE", "summary", prose=True),
        plain("BY", "by"),
        plain("PLAN", "plan_id", wide=True),
        moment("AFTER", "after_ms", wide=True, spare=DETAIL),
        *(
            plain(name.upper(), name, wide=True, spare=DETAIL)
            for name in ("kind", "name", "action", "field", "old", "new")
        ),
    ),
    also=ChangesFacts,
)


def listed_change(change: ClusterChange, plan: JournalledPlan | None) -> ListedChange:
    return {
        "name": change.name,
        "kind": change.kind,
        "action": change.action,
        "field": change.field or None,
        "old": change.old,
        "new": change.new,
        "at_ms": change.at_ms,
        "after_ms": change.after_ms,
        "by": (plan.login or plan.by) if plan else None,
        "plan_id": plan.plan_id if plan else None,
        "summary": summary_of(change),
    }


def clock_text(at_ms: int, pattern: str = "%Y-%m-%d %H:%M:%SZ") -> str:
    return time.strftime(pattern, time.gmtime(at_ms / 1000))


def span_text(at_ms: int, after_ms: int | None) -> str:
    """Return '2026-01-31 12:00:05Z', or '2026-01-31 11:55:00Z to 12:00:05Z' for an interval."""
    if after_ms is None:
        return clock_text(at_ms)
    is_one_day = after_ms // 86_400_000 == at_ms // 86_400_000
    return f"{clock_text(after_ms)} to {clock_text(at_ms, '%H:%M:%SZ' if is_one_day else '%m-%d %H:%M:%SZ')}"


def line_text(change: ListedChange) -> str:
    """Return the summary with the author, if that is known."""
    return neutral(change["summary"] + (f", by {change['by']}" if change["by"] else ""))


def noun_of(kind: str) -> str:
    return _NOUNS.get(kind, kind)


def summary_of(change: ClusterChange) -> str:
    """Return a line such as 'topic orders: retention.ms: 604800000 (7 d) -> 86400000 (1 d)'."""
    name = with_letters(change.name) if change.kind in ("acl", "quota") else change.name
    subject = "all brokers" if (change.kind, name) == ("broker", "(all)") else f"{noun_of(change.kind)} {name}"
    if change.kind == "acl":
        return f"ACL {'added' if change.action == 'created' else 'removed'}: {name}"
    if change.action == "changed":
        return f"{subject}: {edit_text(change.field, change.old, change.new)}"
    if change.action == "left":
        return f"{subject} {_LEFT.get(change.new or '', 'left')}"
    outline = change.new or change.old
    return f"{subject} {change.action}{f': {outline}' if outline else ''}"


def edit_text(field: str, old: str | None, new: str | None) -> str:
    if old is not None and old == new:
        return f"{field} set again"
    return f"{field}: {_value_text(field, old)} -> {_value_text(field, new)}"


def _value_text(field: str, value: str | None) -> str:
    """Return the value, and for a large amount also the amount in a fitting unit."""
    if value is None:
        return "not set"
    if not (value.isascii() and value.isdecimal() and 3 < len(value) < 16):
        return value or '""'
    if field.endswith(".ms"):
        return f"{value} ({duration_text(int(value))})"
    if field.endswith(("byte_rate", "throttled.rate", "bytes.per.second")):
        return f"{value} ({rate_text(int(value))})"
    return f"{value} ({size_text(int(value))})" if field.endswith("bytes") else value
