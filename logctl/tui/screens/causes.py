"""What needs attention in the cluster: a row for each cause, with its effects and remedies."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.listings.text import neutral
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.cluster_state import shown_causes
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.store import ReadingStore
from logctl.tui.view import Detail, ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, STRONG, WARNING, TableColumn
from logctl.tui.widgets.header import seconds_text
from logctl.tui.widgets.styled import KEY, Line, wrapped

REMEDY_KEYS: Final = ("enter", "h", "H")
_MARKS: Final = {"critical": ("●", ALERT), "warning": ("▲", WARNING), "info": ("○", MUTED), "good": ("●", GOOD)}
_VIEWS_OF_COMMANDS: Final = {
    "logdir list": "logdirs", "reassign status": "reassignments", "partition list": "partitions", "group lag": "groups",
    "txn list": "transactions", "txn describe": "transactions", "txn find-hanging": "transactions",
    "mirror list": "mirrors", "mirror status": "mirrors",
}  # fmt: skip
_EFFECTS_SHOWN: Final = 200


def cause_columns(store: ReadingStore) -> list[TableColumn]:
    def title(cause: Item) -> str:
        since_ms = cause["since_ms"]
        duration = "" if since_ms is None else f" for {seconds_text(max(0, store.now_s() - since_ms / 1000))}"
        return neutral(f"{_MARKS[cause['severity']][0]} {cause['title']}{duration}")

    def remedy(cause: Item) -> str:
        usable = [remedy for remedy in cause["remedies"][:1] if not (remedy["change"] and store.is_read_only)]
        return neutral(f"→ {usable[0]['label']}") if usable else ""

    return [
        TableColumn("CAUSE", title, title, style=_role, field="title", least=38, spans=_title_spans),
        TableColumn("DETAIL", lambda cause: neutral(cause["detail"]), lambda cause: cause["detail"], spare=1, least=30),
        TableColumn("REMEDY", remedy, remedy, spare=2, least=24, style=lambda cause: MUTED),
    ]


def _role(cause: Item) -> str:
    return _MARKS[cause["severity"]][1]


def _title_spans(text: str, role: str) -> Line:
    return [(text[:1], role), (text[1:], "" if role == MUTED else STRONG)]


def remedy_actions(cause: Item) -> list[Action]:
    """A key for each of the first remedies."""
    remedies = zip(REMEDY_KEYS, cause["remedies"], strict=False)
    return [_remedy_action(f"causes.remedy-{number}", key, remedy) for number, (key, remedy) in enumerate(remedies, 1)]


def _remedy_action(name: str, key: str, remedy: Item) -> Action:
    noun, _, verb = (remedy["change"] or "").partition(" ")
    view = _VIEWS_OF_COMMANDS.get(" ".join(remedy["command"].split()[1:3]))

    def run(dashboard: Dashboard, items: Sequence[Item]) -> None:
        from logctl.admin.changes.registry import find

        if record := remedy["record"]:
            dashboard.open("messages", f"{record['topic']}:{record['partition']}@{record['offset']}")
        elif view is not None:
            dashboard.open(view)
        elif not remedy["change"]:
            dashboard.copy(remedy["command"])
        elif None in remedy["arguments"].values():
            dashboard.change(find(noun, verb), remedy["arguments"])
        else:
            dashboard.review(find(noun, verb), remedy["arguments"])

    is_copied = not (remedy["change"] or remedy["record"] or view)
    title = f"copy the command to {remedy['label']}" if is_copied else remedy["label"]
    return Action(name, title, run, key, ONE, (noun, verb) if remedy["change"] else None)


class CausesView(ResourceView):
    name = "causes"
    title = "Needs attention"

    def sources(self) -> Sequence[PolledSource]:
        return (HEALTH,)

    def items(self) -> Sequence[Item]:
        return shown_causes(self.store)

    def columns(self) -> Sequence[TableColumn]:
        return cause_columns(self.store)

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        return () if item is None else remedy_actions(item)

    def faulty(self, item: Item) -> bool:
        return _role(item) != MUTED

    def detail(self, item: Item, width: int) -> Detail:
        lines: list[Line] = [[(item["detail"], _role(item) if self.faulty(item) else "")]]
        if item["hint"]:
            lines.append([(item["hint"], "")])
        for number, remedy in enumerate(item["remedies"]):
            key = REMEDY_KEYS[number] if number < len(REMEDY_KEYS) else ""
            lines.append([(f"{key:6}", KEY), (remedy["label"], STRONG), (f"  {remedy['command']}", MUTED)])
        if effects := item["effects"]:
            lines += [(), [(f"Effects ({len(effects):,})", MUTED)]]
            lines += [[(f"· {effect}", "")] for effect in effects[:_EFFECTS_SHOWN]]
        return Detail(item["title"], [part for line in lines for part in wrapped(line, width, indent=2)])

    def notice(self) -> str:
        return "all health checks passed"

    def command(self) -> str:
        return "logctl cluster health"


VIEW = CausesView
