"""Folds changes that belong together into one line each: a broker's absence, a rolling restart, and a bulk change."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.past_changes.listing import ListedChange, edit_text, noun_of

_BULK_GAP_MS: Final = 60_000
_BULK_MIN: Final = 4
_RESTART_GAP_MS: Final = 1_800_000
_REPLICAS: Final = "replicas of partition"
_THROTTLE: Final = ".replication.throttled."


def folded(changes: Sequence[ListedChange]) -> list[ListedChange]:
    """Return the lines for these changes, the oldest first. Only a line's times, author and summary are its own."""
    groups: list[list[ListedChange]] = []
    last: dict[object, list[ListedChange]] = {}
    for change in _with_restarts(changes):
        group = last.get(key := _bulk_key(change))
        if group is None or change["at_ms"] - group[-1]["at_ms"] > _BULK_GAP_MS:
            group = last[key] = []
            groups.append(group)
        group.append(change)
    lines = [line for group in groups for line in _lines_of(group)]
    return sorted(lines, key=lambda line: line["at_ms"])


def _bulk_key(change: ListedChange) -> object:
    field = change["field"] or ""
    if _THROTTLE in field:
        return _THROTTLE, change["new"] is None, change["by"], change["after_ms"]
    has_one_value = field and not (change["kind"] == "feature" and change["old"] is None)
    what = _REPLICAS if field.startswith(_REPLICAS) else (field, change["new"] if has_one_value else None)
    return change["kind"], change["action"], what, change["by"], change["after_ms"]


def _lines_of(group: list[ListedChange]) -> list[ListedChange]:
    first, names = group[0], list(dict.fromkeys(change["name"] for change in group))
    field, noun = first["field"] or "", noun_of(first["kind"])
    if _THROTTLE in field and len(group) > 1:
        owners = dict.fromkeys(f"{change['kind']} {change['name']}" for change in group)
        summary = (
            f"replication throttles {'removed from' if first['new'] is None else 'set on'} {join_names(owners, 4)}"
        )
    elif len(group) < _BULK_MIN or first["action"] == "away":
        return group
    elif field.startswith(_REPLICAS):
        summary = f"replicas of {counted(len(group), 'partition')} reassigned, in {join_names(names)}"
    elif first["kind"] == "feature" and first["old"] is None:
        summary = f"{counted(len(names), noun)} enabled: {join_names(names)}"
    elif field:
        old = first["old"] if all(change["old"] == first["old"] for change in group) else "(several)"
        summary = f"{counted(len(names), noun)}: {edit_text(field, old, first['new'])}: {join_names(names)}"
    else:
        action = {"created": "added", "deleted": "removed"}[first["action"]] if noun == "ACL" else first["action"]
        summary = f"{counted(len(group), noun)} {action}: {join_names(names, 1 if noun == 'ACL' else 3)}"
    return [{**first, "summary": summary}]


def _with_restarts(changes: Sequence[ListedChange]) -> list[ListedChange]:
    """Join each departure at an exact time with the broker's return, and orderly restarts that follow each other."""
    lines: list[ListedChange] = []
    gone: dict[str, ListedChange] = {}
    restart: list[tuple[ListedChange, int]] = []
    for change in changes:
        left = gone.pop(change["name"], None) if change["action"] == "returned" else None
        if left is None or change["after_ms"] is not None:
            lines.append(change := change.copy())
            if change["action"] == "left" and change["after_ms"] is None:
                gone[change["name"]] = change
            continue
        left["action"] = "away"
        left["summary"] += f", and returned after {duration_text(change['at_ms'] - left['at_ms'])}"
        if not _continues(restart, left):
            restart = []
        if left["new"] == "stopped":
            restart.append((left, change["at_ms"]))
        if len(restart) > 1:
            lines.remove(left)
            first, longest_ms = restart[0][0], max(back_ms - one["at_ms"] for one, back_ms in restart)
            first["summary"] = (
                f"rolling restart of brokers {join_names((one['name'] for one, _ in restart), 9)} in "
                f"{duration_text(change['at_ms'] - first['at_ms'])}, each away for at most {duration_text(longest_ms)}"
            )
    return lines


def _continues(restart: Sequence[tuple[ListedChange, int]], left: ListedChange) -> bool:
    """Return whether an absence is the next step of a rolling restart, whose steps come with their ends."""
    if not restart or left["new"] != "stopped" or any(one["name"] == left["name"] for one, _ in restart):
        return False
    return left["by"] == restart[0][0]["by"] and 0 <= left["at_ms"] - restart[-1][1] <= _RESTART_GAP_MS
