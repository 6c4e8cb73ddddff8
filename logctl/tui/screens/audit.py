"""The changes of the shown cluster in the journal: steps, differences, undo and resume."""

from __future__ import annotations

from collections.abc import Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, cast

from logctl.admin.journal.listing import LISTED, plan_text, shown
from logctl.admin.listings.units import UNKNOWN
from logctl.common.advice import Command
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.sources import all_changes
from logctl.tui.screens.jobs import JOB_PAGES
from logctl.tui.view import Detail, Page, ResourceView, field_lines
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, STRONG, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import wrapped

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.widgets.styled import Line

_JOURNAL: Final = PolledSource("journal", 3.0, all_changes)
_TITLE_CELLS: Final = 48
_STYLES: Final = {
    "done": GOOD,
    "handed over": GOOD,
    "running": GOOD,
    "undone": MUTED,
    "partly undone": MUTED,
    "partly done": WARNING,
    "interrupted": WARNING,
    "unknown": ALERT,
    "failed": ALERT,
}


def change_style(change: Item) -> str:
    return _STYLES.get(change["state"], "")


def change_time(change: Item) -> str:
    """'12-25 18:40Z'."""
    return f"{change['at'][5:16].replace('T', ' ')}Z"


def _show(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """The steps, what became of each, and the differences."""
    from logctl.tui.data.journal_feed import listed_record
    from logctl.tui.dialogs.preview_text import text_table

    plan = shown(listed_record(items[0]["name"], items[0]["cluster_id"]))
    lines = []
    for step in plan["steps"]:
        lines.append(f"step {step['step']}, {step['state']}: {step['sentence']}")
        lines.append(f"    undo: {step['undo'] or 'this step cannot be undone'}")
        lines += [f"    error: {error}" for error in step["errors"]]
    dashboard.show(plan["title"], [*lines, "", *plan_text(plan, text_table).splitlines()])


def _undo(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.journal_jobs import undo

    undo(cast("DashboardApp", dashboard), items[0]["name"], items[0]["cluster_id"])


def _resume(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.journal_jobs import resume

    resume(cast("DashboardApp", dashboard), items[0]["name"], items[0]["cluster_id"])


UNDO: Final = Action("audit.undo", "Undo", _undo, "u", ONE, ("audit", "undo"))


class AuditView(ResourceView):
    name = "audit"
    title = "Changes"
    actions = (
        Action("audit.show", "Show the plan's steps", _show, "enter", ONE),
        UNDO,
        Action("audit.resume", "Resume", _resume, "U", ONE, ("audit", "resume")),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (_JOURNAL,)

    def summary(self) -> Sequence[Line]:
        return [[(sentence, WARNING)] for sentence in self.store.fact(_JOURNAL.name, "warnings") or ()]

    def pages(self) -> Sequence[Page]:
        return JOB_PAGES

    def columns(self) -> Sequence[TableColumn]:
        changed: dict[str, dict[str, Any]] = {
            "WHEN": {"cell": change_time, "value": itemgetter("at")},
            "ID": {"spare": 3},
            "WHERE": {"wide": True},
        }
        columns = [column._replace(**changed.get(column.title, {})) for column in LISTED.columns]
        first = {"WHEN": 0, "STATE": 1, "WHAT": 2}
        ordered = all_listed(sorted(columns, key=lambda column: first.get(column.title, 3)), {"STATE": change_style})
        return [column._replace(least=_TITLE_CELLS) if column.title == "WHAT" else column for column in ordered]

    def detail(self, item: Item, width: int) -> Detail:
        """The addresses and the cluster are those of the header, and the fields without a value are left out."""
        cells = {column.title.lower(): column.text(item) for column in self.columns()}
        names = ("state", "id", "by", "undoes", "undone-by", "running-by", "overrides", "command")
        fields = [(name, cells[name]) for name in names if cells[name] not in ("", UNKNOWN)]
        return Detail(cells["when"], [*wrapped([(cells["what"], STRONG)], width), *field_lines(fields, width)])

    def faulty(self, item: Item) -> bool:
        return change_style(item) in (ALERT, WARNING)

    def notice(self) -> str:
        if self.store.fact(_JOURNAL.name, "shared"):
            return "the cluster's shared journal has no changes"
        return f"no changes to this cluster are recorded on this machine; see {Command('audit list --all-clusters')}"

    def command(self) -> str:
        return "logctl audit list"


VIEW = AuditView
