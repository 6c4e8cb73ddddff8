"""The first view: findings, groups that are behind, moves and last changes as rows, the worst first; counters and the
produce rate above them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.groups.lag_verdict import SEVERITY
from logctl.admin.listings.cells import counted
from logctl.admin.listings.columns import plain
from logctl.admin.listings.units import count_text, duration_text
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.sources import CHANGES, HEALTH, LAG, PRODUCE_RATE
from logctl.tui.view import ResourceView
from logctl.tui.views import VIEWS
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, listed

if TYPE_CHECKING:
    from textual.widget import Widget

_GROUPS_SHOWN: Final = 5
_CHANGES_SHOWN: Final = 5

_STYLES: Final = {
    "critical": ALERT, "stopped": ALERT, "stalled": ALERT, "failed": ALERT, "unknown": ALERT, "interrupted": ALERT,
    "warning": WARNING, "rewinding": WARNING, "partly done": WARNING,
    "info": MUTED, "done": MUTED, "undone": MUTED, "partly undone": MUTED,
    "healthy": GOOD, "ok": GOOD,
}  # fmt: skip

_VERDICTS: Final = {
    "stopped": "no active consumer", "stalled": "offsets are not advancing", "rewinding": "offsets moved backwards"
}  # fmt: skip

_VIEWS: Final[Mapping[str, str]] = {
    "topic": "partitions",
    "broker": "brokers",
    "cluster": "brokers",
    "group": "lag",
    "groups": "groups",
    "move": "reassignments",
    "change": "audit",
}
"""Kind of a row -> the view where it can be seen and changed."""
_CHECK_KINDS: Final = {"stuck-moves": "move", "forgotten-throttles": "move"}
"""Findings about a topic or the cluster that belong elsewhere."""


def _row(part: str, state: str | None, subject: str, sentence: str, kind: str, about: str, item: Item) -> Item:
    name = f"{part} {item['name']}"
    return {**item, "name": name, "part": part, "state": state, "subject": subject, "what": sentence,
            "opens": [kind, about]}  # fmt: skip


class Overview(ResourceView):
    name = "overview"
    title = "Overview"
    actions = (Action("overview.open", "Open", lambda dashboard, items: _open(dashboard, items[0]), "enter", ONE),)

    def sources(self) -> Sequence[PolledSource]:
        return (HEALTH, PRODUCE_RATE, LAG, CHANGES)

    def columns(self) -> Sequence[TableColumn]:
        def state(item: Item) -> str:
            return _STYLES.get(item["state"] or "", "")

        return (
            listed(plain("ABOUT", "part"), lambda item: MUTED),
            listed(plain("STATE", "state"), state),
            listed(plain("SUBJECT", "subject")),
            listed(plain("WHAT", "what", prose=True)),
        )

    def items(self) -> Sequence[Item]:
        return [*self._findings(), *self._groups(), *self._moves(), *self._changes()]

    def body(self) -> Widget:
        from logctl.tui.widgets.overview_body import OverviewBody

        return OverviewBody(self.store)

    def command(self) -> str:
        return "logctl cluster health"

    def _findings(self) -> Iterator[Item]:
        found = self.store.items(HEALTH.name)
        for item in found:
            kind, _, about = item["subject"].partition(" ")
            kind = _CHECK_KINDS.get(item["check"], kind)
            yield _row("health", item["severity"], item["subject"], item["sentence"], kind, about, item)
        if not found and self.store.reading(HEALTH.name).value is not None:
            yield _row("health", "healthy", "cluster", "all checks passed", "broker", "", {"name": "all"})

    def _groups(self) -> Iterator[Item]:
        groups = self.store.items(LAG.name)
        behind = [one for one in groups if one["verdict"] != "ok" and (one["verdict"] or one["total_lag"])]
        behind.sort(key=lambda one: (SEVERITY.get(one["verdict"], 0), one["total_lag"] or 0), reverse=True)
        for one in behind[:_GROUPS_SHOWN]:
            yield _row("group", one["verdict"], one["name"], _lag_sentence(one), "group", one["name"], one)
        if len(behind) > _GROUPS_SHOWN:
            more = f"{len(behind) - _GROUPS_SHOWN} more groups are behind"
            yield _row("group", None, "others", more, "groups", "", {"name": "*others"})
        elif groups and not behind:
            yield _row(
                "group", "ok", "all", f"{counted(len(groups), 'group')} without lag", "groups", "", {"name": "*"}
            )

    def _moves(self) -> Iterator[Item]:
        for move in self.store.fact(HEALTH.name, "moves") or ():
            left = move["behind_records"]
            sentence = f"to {_brokers(move['adding'])}" if move["adding"] else f"leaves {_brokers(move['removing'])}"
            sentence += f", {count_text(left)} records left" if left else ""
            yield _row("moving", "running", move["name"], sentence, "move", move["topic"], move)

    def _changes(self) -> Iterator[Item]:
        for one in self.store.items(CHANGES.name)[:_CHANGES_SHOWN]:
            yield _row("change", one["state"], one["at"][5:16].replace("T", " "), one["title"], "change", "", one)


def _lag_sentence(group: Mapping[str, Any]) -> str:
    """In few words: the reason of the verdict is among the details."""
    parts = [f"lag {count_text(group['total_lag'])}"]
    if group["time_lag_ms"]:
        parts.append(f"{duration_text(group['time_lag_ms'])} behind")
    if group["catch_up_ms"]:
        parts.append(f"caught up in {duration_text(group['catch_up_ms'])}")
    if group["verdict"] in _VERDICTS:
        parts.append(_VERDICTS[group["verdict"]])
    return ", ".join(parts)


def _brokers(ids: Sequence[int]) -> str:
    return f"broker{'s' if len(ids) > 1 else ''} {', '.join(map(str, ids))}"


def _open(dashboard: Dashboard, item: Item) -> None:
    """Show the view where the row can be seen and changed."""
    kind, about = item["opens"]
    view = _VIEWS.get(kind, "brokers")
    dashboard.open(view, about if VIEWS[view].takes else "")


VIEW = Overview
