"""What needs attention in the cluster: a row for each incident, with its effects and its remedies as a checklist."""

from __future__ import annotations

import time
from collections.abc import Sequence
from itertools import chain, repeat
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.pasts import group_charts
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.control.muting import mute_actions
from logctl.tui.data.cluster_state import (
    ACTIVE,
    RECOVERING,
    RESOLVED,
    current_incidents,
    is_muted,
    shown_causes,
    shown_incidents,
    state_of,
)
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.past import group_past
from logctl.tui.data.sources import CHANGES, HEALTH, LAG
from logctl.tui.data.store import ReadingStore
from logctl.tui.panes.overview import group_of_cause
from logctl.tui.view import Detail, Page, ResourceView
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, STRONG, WARNING, TableColumn
from logctl.tui.widgets.problem_text import problem_title
from logctl.tui.widgets.styled import KEY, Line, wrapped

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

REMEDY_KEYS: Final = ("enter", "h", "H")
_MARKS: Final = {
    "critical": ("●", ALERT), "warning": ("▲", WARNING), "info": ("○", MUTED), "good": ("●", GOOD),
    RECOVERING: ("~", ACCENT), RESOLVED: ("=", MUTED),
}  # fmt: skip
_VIEWS_OF_COMMANDS: Final = {
    "logdir list": "logdirs", "reassign status": "reassignments", "partition list": "partitions", "group lag": "groups",
    "txn list": "transactions", "txn describe": "transactions", "txn find-hanging": "transactions",
    "mirror list": "mirrors", "mirror status": "mirrors", "mirror account": "mirrors",
    "quota list": "quotas", "group history": "lag",
}  # fmt: skip
_EFFECTS_SHOWN: Final = 200
_DONE: Final = "done"


def title_cells(store: ReadingStore) -> int:
    """Return the room that the titles get before the other columns: enough for the longest name and a verdict."""
    return max([72, *(len(incident["subject"]) + 30 for incident in shown_incidents(store))])


def cause_columns(store: ReadingStore) -> list[TableColumn]:
    """A narrow window leaves out the detail, and then the remedy, which the line of keys names too."""

    def title(incident: Item) -> str:
        return f"{_mark(incident)[0]} {problem_title(incident, store.now_s())}"

    def short_title(incident: Item, width: int) -> str:
        return f"{_mark(incident)[0]} {problem_title(incident, store.now_s(), width - 2)}"

    def detail(incident: Item) -> str:
        is_pending = state_of(incident) != RESOLVED and _checklist(incident, store.is_read_only)
        return neutral(
            (is_pending and incident.get("progress")) or incident["detail"] * (state_of(incident) != RECOVERING)
        )

    def remedy(incident: Item) -> str:
        if state_of(incident) == RESOLVED:
            return neutral(_resolution(incident))
        if is_muted(incident):
            return f"muted until {time.strftime('%Y-%m-%d %H:%M', time.localtime(incident['muted_until_ms'] / 1000))}"
        if incident.get("repeats_remedy"):
            return "  as above"
        return neutral(_checklist(incident, store.is_read_only) or incident.get("progress", ""))

    return [
        TableColumn(
            "CAUSE",
            title,
            title,
            style=_role,
            field="title",
            least=title_cells(store),
            spans=_title_spans,
            short_text=short_title,
        ),
        TableColumn("DETAIL", detail, lambda incident: incident["detail"], spare=2, least=34),
        TableColumn("REMEDY", remedy, remedy, spare=1, least=22, style=lambda incident: MUTED),
    ]


def incident_rows(store: ReadingStore) -> list[Item]:
    """Return the current incidents, and mark those whose first step reads like that of the row above."""
    rows = current_incidents(store)
    steps = [_checklist(row, store.is_read_only) for row in rows]
    return [
        {**row, "repeats_remedy": True} if step == above and step.startswith("→") else row
        for row, step, above in zip(rows, steps, ["", *steps], strict=False)
    ]


def _resolution(incident: Item) -> str:
    changes = "; ".join(incident["resolved_by"])
    return f"resolved by: {changes}" if changes else "" if incident["is_note"] else "resolved"


def _checklist(incident: Item, is_read_only: bool) -> str:
    """Return how many steps are done, and the next step with its key; empty without a next step."""
    count = sum(remedy.get("is_done", False) for remedy in incident["remedies"])
    done = f"{counted(count, 'step')} done" if count else ""
    for key, remedy in _keyed(incident):
        is_usable = not is_read_only if remedy["change"] else not done
        if is_usable and not remedy.get("is_done"):
            step = remedy["label"] if key == REMEDY_KEYS[0] else f"{key or 'a'}: {remedy['label']}"
            return f"{done} → {step}".lstrip()
    return f"{done}, not resolved: {incident['detail']}" if done and not incident["progress"] else ""


def _without_commands(hint: str, remedies: Sequence[Item]) -> str:
    """Return the hint without the clauses whose commands stand above it as remedies."""
    commands = [f"`{remedy['command']}`" for remedy in remedies]
    return "; ".join(clause for clause in hint.split("; ") if not any(command in clause for command in commands))


def _mark(incident: Item) -> tuple[str, str]:
    state = state_of(incident)
    return _MARKS[incident["severity"] if state == ACTIVE else state]


def _role(incident: Item) -> str:
    return _mark(incident)[1]


def _title_spans(text: str, role: str) -> Line:
    return [(text[:1], role), (text[1:], "" if role == MUTED else STRONG)]


def _keyed(incident: Item) -> list[tuple[str, Item]]:
    """Return each remedy that applies with its key, the next step first. Later remedies have no key, and are in the
    list of actions. Once a step is done, remedies that only show data follow the open changes."""
    has_begun = any(remedy.get("is_done") for remedy in incident["remedies"])
    offered = [remedy for remedy in incident["remedies"] if remedy.get("is_offered", True)]
    offered.sort(key=lambda remedy: (remedy.get("is_done", False), has_begun and not remedy["change"]))
    if [remedy["change"] for remedy in offered[1:3]] == ["record copy", "group reset"]:
        offered[1], offered[2] = offered[2], offered[1]  # the keys are the same as on the record
    return list(zip(chain(REMEDY_KEYS, repeat("")), offered, strict=False))


def remedy_actions(incident: Item) -> list[Action]:
    keyed = enumerate(_keyed(incident), 1)
    return [_remedy_action(f"causes.remedy-{number}", key, remedy) for number, (key, remedy) in keyed]


def _copy_remedy(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.copy(_keyed(items[0])[0][1]["command"])


_COPY_REMEDY: Final = Action("causes.copy", "Copy the first command", _copy_remedy, "c", ONE)


def skip_actions(store: ReadingStore, topic: str, partition: int, offset: int) -> list[Action]:
    """Return the actions that skip this record, for each group or sink that is stalled at it, and the action that
    copies the record first. A single skip has the key that it has on the cause."""
    position = {"topic": topic, "partition": partition, "offset": offset}
    remedies = [
        (cause["subject"], remedy)
        for cause in shown_causes(store)
        if any(remedy["record"] == position for remedy in cause["remedies"])
        for remedy in cause["remedies"]
    ]
    skips = [
        {**remedy, "label": f"skip for {subject}"} for subject, remedy in remedies if remedy["change"] == "group reset"
    ]
    copies = [{**remedy, "label": "set aside first"} for _, remedy in remedies if remedy["change"] == "record copy"]
    keyed = [(REMEDY_KEYS[1] if len(skips) == 1 else "", skip) for skip in skips] + [
        (REMEDY_KEYS[2], copy) for copy in copies[:1]
    ]
    return [_remedy_action(f"messages.remedy-{number}", *entry) for number, entry in enumerate(keyed, 1)]


def _remedy_action(name: str, key: str, remedy: Item) -> Action:
    noun, _, verb = (remedy["change"] or "").partition(" ")
    view = _VIEWS_OF_COMMANDS.get(" ".join(remedy["command"].split()[1:3]))

    def run(dashboard: Dashboard, items: Sequence[Item]) -> None:
        from logctl.admin.changes.registry import find
        from logctl.admin.health.causes.model import undone_plan
        from logctl.tui.control.journal_jobs import undo_unlisted

        if record := remedy["record"]:
            dashboard.open("messages", f"{record['topic']}:{record['partition']}@{record['offset']}")
        elif plan_id := undone_plan(remedy):
            undo_unlisted(cast("DashboardApp", dashboard), plan_id)
        elif view is not None:
            dashboard.open(view, items[0]["subject"].removeprefix("group ") if view == "lag" else "")
        elif not remedy["change"]:
            dashboard.copy(remedy["command"])
        elif None in remedy["arguments"].values():
            dashboard.change(find(noun, verb), remedy["arguments"])
        else:
            dashboard.review(find(noun, verb), remedy["arguments"])

    is_copied = not (remedy["change"] or remedy["record"] or view)
    title = f"copy the command to {remedy['label']}" if is_copied else remedy["label"]
    return Action(name, title, run, key, ONE, (noun, verb) if remedy["change"] else None, not remedy.get("is_done"))


class CausesView(ResourceView):
    name = "causes"
    title = "Incidents"
    has_charts = True

    def sources(self) -> Sequence[PolledSource]:
        return (HEALTH,)

    def items(self) -> Sequence[Item]:
        return incident_rows(self.store)

    def pages(self) -> Sequence[Page]:
        return Page("Now", "causes"), Page("Muted", "muted"), Page("Ended", "ended")

    def columns(self) -> Sequence[TableColumn]:
        return cause_columns(self.store)

    def layout_key(self) -> int:
        return title_cells(self.store)

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        if item is None:
            return ()
        remedies = remedy_actions(item)
        return [*remedies, *mute_actions(item), *([_COPY_REMEDY] if remedies else ())]

    def faulty(self, item: Item) -> bool:
        return _role(item) != MUTED

    def detail(self, item: Item, width: int) -> Detail:
        state = state_of(item)
        lines: list[Line] = [[(item["detail"], _role(item) if self.faulty(item) else "")]]
        if state != ACTIVE:
            outcome = _resolution(item) if state == RESOLVED else item["progress"]
            lines = [[(outcome, _role(item))], [(f"last reported: {item['detail']}", MUTED)]]
        ended = (remedy for remedy in item["remedies"] if remedy.get("is_done") and not remedy["is_offered"])
        lines += [[(f"{_DONE:7}{remedy['label']}", GOOD)] for remedy in ended]
        for key, remedy in _keyed(item):
            lead = (f"{_DONE:7}", GOOD) if remedy.get("is_done") else (f"{key or 'a':7}", KEY)
            lines.append([lead, (remedy["label"], STRONG)])
            lines += wrapped([(f"{'':7}$ {self.store.shown_command(remedy['command'])}", MUTED)], width, indent=9)
        if state == ACTIVE and item["hint"]:
            lines.append([(self.store.shown_command(_without_commands(item["hint"], item["remedies"])), "")])
        if state == ACTIVE and (effects := item["effects"]):
            lines += [(), [(f"Effects ({len(effects):,})", MUTED)]]
            lines += [[(f"· {effect}", "")] for effect in effects[:_EFFECTS_SHOWN]]
        return Detail(
            problem_title(item, self.store.now_s(), width - 2),
            [part for line in lines for part in wrapped(line, width, indent=2)],
            is_text_first=True,
        )

    def charts(self, item: Item) -> ChartSet:
        return ChartSet() if (group := group_of_cause(item)) is None else group_charts(self.store, group)

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return () if (group := group_of_cause(item)) is None else (group_past(self.store, group), LAG, CHANGES)

    def notice(self) -> str:
        return "nothing needs attention"

    def command(self) -> str:
        return "logctl cluster health"


VIEW = CausesView
