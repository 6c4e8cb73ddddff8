"""The preview of a plan: each step, and below them what will be different.

What a change is about decides how its difference is shown: line by line, or, where there are many of a kind, in a table
of its own (`_TABLES`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import BY_STEP
from logctl.admin.changes.state_check import flat
from logctl.admin.listings.columns import Column
from logctl.admin.listings.text import neutral


class _Table(NamedTuple):
    """How changes of a kind are shown together. `rows` is empty for a change that the table has no room for."""

    columns: Sequence[Column]
    rows: Callable[[Change], list[dict[str, Any]]]


class Preview(NamedTuple):
    """A plan for the operator: lines, and below them a table for each kind of change that has many of its own."""

    lines: list[str]
    tables: list[tuple[Sequence[Column], list[Mapping[str, Any]]]]
    steps: Mapping[int, Step]
    """The steps, by the index of their line."""

    def text(self, table: Callable[[Sequence[Column], list[Mapping[str, Any]]], str]) -> str:
        """One text; `table` draws the columns and rows of a table as the front end does."""
        return "".join([*(f"{neutral(line)}\n" for line in self.lines), *(table(*each) for each in self.tables)])


def preview(plan: Plan) -> Preview:
    """The steps of the plan, then the differences. Of a risky step it is said whether it can be undone."""
    lines = [*service_lines(plan), *plan.summary, *(f"{note}; nothing to do" for note in plan.notes)]
    steps: dict[int, Step] = {}
    for step in plan.steps:
        steps[len(lines)] = step
        lines += [step_line(step), *diff_lines(step), *_files(step)]
    lines += [consequence.message for consequence in plan.consequences or ()]
    rows: dict[str, list[Mapping[str, Any]]] = {}
    named = {word.rstrip(",:") for step in plan.steps for word in step.sentence.split()}
    for change in plan.changes:
        kind = change.resource.kind
        if change.before == change.after or BY_STEP in (change.after or {}) or not resource_kind(kind).previews_states:
            continue  # only the steps show what happens to these
        tabled = _TABLES[kind].rows(change) if kind in _TABLES else []
        if tabled:
            rows.setdefault(kind, []).extend(tabled)
        elif (differences := list(_difference(change))) or change.resource.name not in named:
            lines += [_heading(change), *differences]
    return Preview(lines, [(_TABLES[kind].columns, found) for kind, found in rows.items()], steps)


def service_lines(plan: Plan) -> list[str]:
    """'Connect cluster: http://127.0.0.1:8083 (group billing)', for each service that the plan goes to."""
    if not plan.services:
        return []
    from logctl.admin.contexts.service_kinds import KINDS

    lines = []
    for name, urls in plan.services.items():
        local = (f" ({field} {value})" for field, value in plan.service_ids.get(name, {}).items() if field != "cluster")
        lines.append(f"{KINDS[name].title if name in KINDS else name}: {urls}{''.join(local)}")
    return lines


def _heading(change: Change) -> str:
    kind, name = change.resource
    return f"node {name.replace('@', ' in ', 1)}" if kind == "process" else str(change.resource)


def step_line(step: Step) -> str:
    """Return the step's sentence, what it waits for and what it risks."""
    return "".join(step_parts(step))


def step_parts(step: Step) -> tuple[str, str]:
    """Return the step's sentence with what it waits for, and the mark of its risk, which is empty for a safe step."""
    checks = "check" if len(step.gates) == 1 else "checks"
    gates = f" (once the cluster passes the health {checks} named {', '.join(step.gates)})" if step.gates else ""
    undo = "" if step.undo is not None else ", cannot be undone"
    return step.sentence + gates, "" if step.risk is Risk.SAFE else f" [{step.risk.name.lower()}{undo}]"


def diff_lines(step: Step) -> list[str]:
    """The differences that states cannot show: in a schema's text, and in a connector's settings with secrets."""
    return [f"  {line}" for line in step.arguments.get("diff", ())]


def _files(step: Step) -> Iterator[str]:
    """New text files of the step whole, and the changed lines of existing ones."""
    if step.action == "machine.install":
        for path, text in step.arguments["files"].items():
            yield f"  {path}:"
            yield from (f"    {line}" for line in text.splitlines())
        for path, lines in step.arguments.get("differences", {}).items():
            yield f"  {path}:"
            yield from (f"    {line}" for line in lines)


def _difference(change: Change) -> Iterator[str]:
    before, after = flat(change.before or {}), flat(change.after or {})
    if change.after is None:
        yield from (f"  - {key}: {value}" for key, value in before.items() if value is not None)
        return
    for key, value in after.items():
        if value is None:
            yield f"  - {key}: {before.get(key)}"
        elif before.get(key) is None:
            yield f"  + {key}: {value}"
        elif before[key] != value:
            yield f"  ~ {key}: {before[key]} -> {value}"


# -- positions of groups -----------------------------------------------------------------------------------------------


def _positions(change: Change) -> list[dict[str, Any]]:
    """A row for each partition that the group gets another position in, or none."""
    before, after = change.before or {}, change.after or {}
    held, offsets = before.get("offsets", {}), after.get("offsets", {})
    return [_position(change.resource.name, name, held.get(name), new) for name, new in offsets.items()]


def _position(group: str, place: str, current: object, new: object) -> dict[str, Any]:
    topic, _, partition = place.rpartition("-")
    both = isinstance(current, int) and isinstance(new, int)
    return {
        "group": group,
        "topic": topic,
        "partition": partition,
        "current": current,
        "new": new,
        "delta": f"{new - current:+}" if both else None,  # type: ignore[operator]
    }


def _columns(titles: Iterable[str], numbers: Iterable[str]) -> list[Column]:
    return [Column(title.upper(), _cell(title), number=title in numbers) for title in titles]


def _cell(field: str) -> Callable[[Mapping[str, Any]], object]:
    return lambda row: row[field]


_NUMBERS: Final = ("partition", "current", "new", "delta")
_TABLES: Final = {"group": _Table(_columns(("group", "topic", *_NUMBERS), _NUMBERS), _positions)}
