"""The tables of a preview. Settings have one table for all kinds of resource; `_TABLES` has the others, by kind."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import itemgetter
from typing import Any, NamedTuple

from logctl.admin.changes.config_values import unset_value_term
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.listings.columns import Column
from logctl.admin.listings.setting_values import readable_value
from logctl.admin.listings.wording import join_names


class PreviewTable(NamedTuple):
    """One table of a preview. `covers`: the changes that the rows show. `legend`: the meaning of the symbols in the
    cells. `for_width`: returns the same rows laid out for so many cells, if the table has a layout of its own.
    `keeps_rows`: no summary stands for the rows, so they are not cut to fit the screen.
    `notes`: lines below the rows."""

    columns: Sequence[Column]
    rows: Sequence[Mapping[str, Any]]
    covers: Sequence[Change]
    legend: str = ""
    for_width: Callable[[int], PreviewTable] | None = None
    keeps_rows: bool = False
    notes: tuple[str, ...] = ()


def tables_of(changes: Sequence[Change], title: str = "") -> list[PreviewTable]:
    """Return the tables that have rows for these changes. A table need not repeat a name of the plan's `title`."""
    tables = _settings(changes, title), _positions([change for change in changes if change.resource.kind == "group"])
    return [table for table in tables if table.rows]


def step_tables(plan: Plan) -> list[PreviewTable]:
    """Return the tables that the kinds of the plan's steps make of the whole plan."""
    kinds = dict.fromkeys(step.action.partition(".")[0] for step in plan.steps)
    return [table(plan) for kind in kinds if (table := resource_kind(kind).preview_table)]


def deleted_groups(plan: Plan) -> PreviewTable:
    """Return a row for each group of a plan that only deletes groups, with the position that the group loses."""
    lost = {entry.fields["group"]: entry.fields for entry in plan.consequences if entry.kind == "offsets-lost"}
    rows = []
    for resource, before, _ in plan.changes:
        state, fields = before or {}, lost.get(resource.name)
        topics = sorted({place.rpartition("-")[0] for place in state.get("offsets", ())})
        counts = {name: f"{fields[name]:,}" if fields else None for name in ("unread", "read")}
        rows.append(
            {"group": resource.name, "type": state.get("type"), "topics": join_names(topics, 2) or None, **counts}
        )
    notes = (
        "a consumer that returns skips the UNREAD records if its offset reset is latest,",
        "or gets the READ records again if its offset reset is earliest",
    )
    columns = _columns(("group", "type", "topics", "unread", "read"), ("unread", "read"))
    return PreviewTable(columns, rows, plan.changes, notes=notes if lost else ())


def _columns(titles: Iterable[str], numbers: Sequence[str] = ()) -> list[Column]:
    return [Column(title.upper(), itemgetter(title), number=title in numbers) for title in titles]


def _positions(changes: Sequence[Change]) -> PreviewTable:
    """Return a row for each partition in which a group gets another offset, or none."""
    moved = [change for change in changes if (change.after or {}).get("offsets")]
    rows = [
        _position(resource.name, place, (before or {}).get("offsets", {}).get(place), new)
        for resource, before, after in moved
        for place, new in (after or {})["offsets"].items()
    ]
    rows.sort(key=lambda row: (row["group"], row["topic"], len(row["partition"]), row["partition"]))
    numbers = ("partition", "current", "new", "delta")
    return PreviewTable(_columns(("group", "topic", *numbers), numbers), rows, moved)


def _position(group: str, place: str, current: object, new: object) -> dict[str, Any]:
    topic, _, partition = place.rpartition("-")
    delta = f"{new - current:+}" if isinstance(current, int) and isinstance(new, int) else None
    return {"group": group, "topic": topic, "partition": partition, "current": current, "new": new, "delta": delta}


def _settings(changes: Sequence[Change], title: str) -> PreviewTable:
    """Return a row for each setting that gets another value, in readable units."""
    rows, covered = [], []
    for change in changes:
        (kind, name), old = change.resource, (change.before or {}).get("configs") or {}
        wanted = (change.after or {}).get("configs") or {}
        changed = {setting: value for setting, value in wanted.items() if value != old.get(setting)}
        covered += [change] if changed else []
        subject = f"{'topic' if kind == 'tier' else kind} {name}"
        for setting, value in changed.items():
            current, new = _readable_pair(setting, old.get(setting), value, f"({unset_value_term(kind)})")
            current = None if change.before is None else current
            rows.append({"resource": subject, "setting": setting, "current": current, "new": new})
    is_named = len(covered) == 1 and set(covered[0].resource.name.split()) <= set(title.split())
    titles = ["setting"] if is_named else ["resource", "setting"]
    if any(row["current"] for row in rows):
        titles.append("current")
    return PreviewTable(_columns([*titles, "new"]), rows, covered, keeps_rows=True)


def _readable_pair(setting: str, old: str | None, new: str | None, unset: str) -> tuple[str | None, str | None]:
    """Return both values with units, or as they are where rounding would make them look equal."""
    texts = [unset if value is None else readable_value(setting, str(value)) or value or "''" for value in (old, new)]
    return (old, new) if texts[0] == texts[1] else (texts[0], texts[1])
