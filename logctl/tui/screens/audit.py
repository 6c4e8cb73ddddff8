"""The changes of the shown cluster in the journal of this machine: steps, differences, undo and resume."""

from __future__ import annotations

from collections.abc import Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, cast

from logctl.admin.changes.history import read_history
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.listing import LISTED, listed, plan_text, shown
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import cluster_id_of
from logctl.tui.screens.jobs import JOB_PAGES
from logctl.tui.view import Page, ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp
    from logctl.tui.data.store import ReadingStore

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
    from logctl.tui.dialogs.preview_text import text_table

    plan = shown(read_history(Journal()).find(items[0]["name"]))
    lines = []
    for step in plan["steps"]:
        lines.append(f"step {step['step']}, {step['state']}: {step['sentence']}")
        lines.append(f"    undo: {step['undo'] or 'this step cannot be undone'}")
        lines += [f"    error: {error}" for error in step["errors"]]
    dashboard.show(plan["title"], [*lines, "", *plan_text(plan, text_table).splitlines()])


def _undo(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.journal_jobs import undo

    undo(cast("DashboardApp", dashboard), items[0]["name"])


def _resume(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.journal_jobs import resume

    resume(cast("DashboardApp", dashboard), items[0]["name"])


class AuditView(ResourceView):
    name = "audit"
    title = "Changes"
    actions = (
        Action("audit.show", "Show the plan's steps", _show, "enter", ONE),
        Action("audit.undo", "Undo", _undo, "u", ONE, ("audit", "undo")),
        Action("audit.resume", "Resume", _resume, "U", ONE, ("audit", "resume")),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self._source = PolledSource("journal", 3.0, self._read)
        self._seen: tuple[tuple[int, int], ReadItems] | None = None

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        """The newest first. A journal that has not grown is not read again, unless a plan was running in it."""
        journal = Journal()
        if not journal.path.exists():
            return ReadItems(())
        status = journal.path.stat()
        state = status.st_mtime_ns, status.st_size
        if self._seen is not None and self._seen[0] == state:
            return self._seen[1]
        cluster_id = cluster_id_of(session)
        records = [record for record in read_history(journal).records if record.cluster_id == cluster_id]
        found = ReadItems([listed(record) for record in reversed(records)])
        self._seen = None if any(record.running for record in records) else (state, found)
        return found

    def sources(self) -> Sequence[PolledSource]:
        return (self._source,)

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

    def faulty(self, item: Item) -> bool:
        return change_style(item) in (ALERT, WARNING)

    def notice(self) -> str:
        return "no changes to this cluster are recorded on this machine; see `logctl audit list --all-clusters`"

    def command(self) -> str:
        return "logctl audit list"


VIEW = AuditView
