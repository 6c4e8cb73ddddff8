"""Changes that run or ran in this dashboard."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, duration, moment, plain
from logctl.admin.listings.units import duration_text
from logctl.tui.control.actions import ONE, SOME, Action, Dashboard
from logctl.tui.control.jobs import JOBS, JobState
from logctl.tui.data.collect import Item
from logctl.tui.view import Detail, Page, ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, bar_spans, bar_text, labelled

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.jobs import Job

_STYLES: Final = {
    JobState.DONE.value: GOOD,
    JobState.FAILED.value: ALERT,
    JobState.READY.value: WARNING,
    JobState.ASKING.value: WARNING,
    JobState.APPROVING.value: WARNING,
    JobState.ALLOWING.value: WARNING,
    JobState.CANCELLED.value: MUTED,
    JobState.STOPPED.value: WARNING,
}
_BAR_CELLS: Final = 10
_SUBJECT_CELLS: Final = 44
JOB_PAGES: Final = (Page("Jobs", "jobs"), Page("Reassignments", "reassignments"), Page("Journal", "audit"))


def _role(item: Item) -> str:
    return _STYLES.get(item["state"], "")


def _bar(item: Item) -> str:
    share = item["share"]
    return "-" if share is None else f"{bar_text(share, _BAR_CELLS)} {int(share * 100):>3}%"


def _jobs(dashboard: Dashboard, items: Sequence[Item]) -> list[Job]:
    names = {item["name"] for item in items}
    return [job for job in cast("DashboardApp", dashboard).jobs if job.name in names]


def _open(dashboard: Dashboard, items: Sequence[Item]) -> None:
    cast("DashboardApp", dashboard).jobs.show(_jobs(dashboard, items[:1])[0])


def _stop(dashboard: Dashboard, items: Sequence[Item]) -> None:
    running = [job for job in _jobs(dashboard, items) if not job.state.over]
    for job in running:
        job.cancel()
    if not running:
        dashboard.say("nothing to stop: the selected jobs have already ended")


class JobsView(ResourceView):
    name = "jobs"
    title = "Jobs"
    local = True
    actions = (
        Action("jobs.open", "Open", _open, "enter", ONE),
        Action("jobs.stop", "Stop", _stop, "x", SOME),
    )

    def items(self) -> Sequence[Item]:
        return self.store.items(JOBS)

    def columns(self) -> Sequence[TableColumn]:
        columns = (
            plain("JOB", "name", number=True, spare=USEFUL),
            plain("STATE", "state"),
            plain("WHAT", "subject", prose=True),
            plain("CLUSTER", "cluster", spare=DETAIL),
            duration("LEFT", "left_ms", spare=USEFUL),
            Column("TOOK", self._took, number=True, value=self._took_ms, unit="ms", spare=DETAIL),
            plain("STATUS", "progress", prose=True, spare=DETAIL),
            moment("BEGAN", "began_ms", wide=True),
            plain("COMMAND", "command", wide=True),
        )
        listed = all_listed(columns, {"STATE": _role})
        done = TableColumn(
            "DONE", _bar, lambda item: item["share"], style=_role, spans=bar_spans, least=_BAR_CELLS + 5, unit="share"
        )
        return [*listed[:2], listed[2]._replace(least=_SUBJECT_CELLS), done, *listed[3:]]

    def pages(self) -> Sequence[Page]:
        return JOB_PAGES

    def faulty(self, item: Item) -> bool:
        return _role(item) == ALERT

    def detail(self, item: Item, width: int) -> Detail:
        fields: list[tuple[str, str | Line | None]] = [
            ("state", [(item["state"], _role(item)), (f" after {self._took(item)}" if item["ended_ms"] else "", "")]),
            ("change", item["subject"] if item["subject"] != item["title"] else None),
            ("status", item["progress"]),
            ("next", item["hint"]),
            ("command", item["command"]),
            ("journal", item["plan_id"]),
            ("cluster", item["cluster"]),
        ]
        return Detail(item["title"], labelled([(label, value) for label, value in fields if value], width))

    def _took_ms(self, item: Item) -> int:
        return int((item["ended_ms"] or self.store.now_s() * 1000) - item["began_ms"])

    def _took(self, item: Item) -> str | None:
        took_ms = self._took_ms(item)
        return duration_text(took_ms // 1000 * 1000 or took_ms)

    def notice(self) -> str:
        return "this dashboard has run no jobs yet; press tab for reassignments and earlier changes"


VIEW = JobsView
