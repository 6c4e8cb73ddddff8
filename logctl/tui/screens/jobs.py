"""Changes that run or ran in this dashboard."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, moment, plain
from logctl.admin.listings.units import duration_text
from logctl.tui.control.actions import ONE, SOME, Action, Dashboard
from logctl.tui.control.jobs import JOBS, JobState
from logctl.tui.data.collect import Item
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.jobs import Job

_STYLES: Final = {
    JobState.DONE.value: GOOD,
    JobState.FAILED.value: ALERT,
    JobState.READY.value: WARNING,
    JobState.ASKING.value: WARNING,
}


def _jobs(dashboard: Dashboard, items: Sequence[Item]) -> list[Job]:
    names = {item["name"] for item in items}
    return [job for job in cast("DashboardApp", dashboard).jobs if job.name in names]


def _open(dashboard: Dashboard, items: Sequence[Item]) -> None:
    cast("DashboardApp", dashboard).show_job(_jobs(dashboard, items[:1])[0])


def _stop(dashboard: Dashboard, items: Sequence[Item]) -> None:
    running = [job for job in _jobs(dashboard, items) if not job.state.over]
    for job in running:
        job.cancel()
    if not running:
        dashboard.say("the selected jobs have already ended")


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
            plain("WHAT", "title"),
            plain("CLUSTER", "cluster", spare=USEFUL),
            Column("TOOK", self._took, number=True, spare=DETAIL),
            plain("PROGRESS", "progress", prose=True),
            moment("BEGAN", "began_ms", wide=True),
            plain("COMMAND", "command", wide=True),
        )
        return all_listed(columns, {"STATE": lambda item: _STYLES.get(item["state"], "")})

    def _took(self, item: Item) -> str | None:
        ended_ms = item["ended_ms"] or self.store.now_s() * 1000
        return duration_text(int(ended_ms - item["began_ms"]) // 1000 * 1000)

    def notice(self) -> str:
        return "nothing was changed in this dashboard yet"


VIEW = JobsView
