"""The jobs of a dashboard: starts them, and brings their progress to the screen."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

from textual.message import Message

from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.jobs import Job, MakeRun

_KINDS_OF_ROWS: Final = {"topics": "topic", "groups": "group", "acls": "acl", "quotas": "quota", "users": "user"}
"""By the name of the view."""


class JobChanged(Message):
    """A job has another state, or got further. The job's thread posts this message."""

    def __init__(self, job: Job) -> None:
        self.job = job
        super().__init__()


class JobList(list["Job"]):
    """The jobs that were started, the oldest first."""

    def __init__(self, app: DashboardApp) -> None:
        super().__init__()
        self._app = app
        self._interrupted: list[Job] = []

    def start(self, title: str, command: str, make: MakeRun, edit: Callable[[], None] | None = None) -> Job:
        """Plan a change beside the screen, and show its progress. `edit`: opens its form again."""
        from logctl.tui.control.jobs import Job

        assert self._app.cluster is not None, "a replay makes no changes"
        job = Job(title, command, self._app.cluster, make, self._post_change)
        job.edit = edit
        self.append(job)
        job.start()
        self.publish()
        self.show(job)
        return job

    def interrupt(self, jobs: list[Job]) -> None:
        """Cancel the jobs because the operator quits."""
        self._interrupted = [job for job in jobs if job.confirmed_s is not None]
        for job in jobs:
            job.cancel()

    def interruptions(self) -> Iterator[str]:
        """Yield for the shell what each change that the operator's quit has interrupted leaves, and how to go on."""
        from logctl.tui.control.jobs import JobState

        for job in (job for job in self._interrupted if job.state is not JobState.DONE):
            sentence = f"interrupted {job.title}" + (f": {job.error.message}" if job.error else "")
            if job.checklist is not None:
                sentence += f"; {Command('playbook history')} has the id of the run to resume or roll back"
            elif job.plan_id:
                sentence += f"; run {Command(t'audit resume {job.plan_id}')} or {Command(t'audit undo {job.plan_id}')}"
            yield sentence

    def publish(self) -> None:
        """Put the jobs into the store, where views find them."""
        from logctl.tui.control.jobs import jobs_reading

        self._app.store.put(jobs_reading(self))

    def show(self, job: Job) -> None:
        """Show the preview or the progress of a change."""
        from logctl.tui.dialogs.job_screen import JobScreen

        self._app.push_screen(JobScreen(job))

    def _post_change(self, job: Job) -> None:
        self._app.post_message(JobChanged(job))

    def refresh(self, job: Job) -> None:
        """Repaint what shows the job, and read the cluster again if the job has ended."""
        for screen in self._app.screen_stack[1:]:
            if getattr(screen, "job", None) is job:
                screen.refresh_job()  # type: ignore[attr-defined]
                self._go_to_result(job)
        self.publish()
        if job.state.over:
            self._app.collector.read_now()
        self._app.refresh_soon()

    def _go_to_result(self, job: Job) -> None:
        """Put the cursor on what a finished job has created or changed, unless the cursor is on such a row. A filter
        that would hide a new row is cleared."""
        from logctl.tui.control.jobs import JobState

        app, kind = self._app, _KINDS_OF_ROWS.get(self._app.view.name)
        if job.state is not JobState.DONE or job.plan is None or app.table is None:
            return
        results = [change for change in job.plan.changes if change.resource.kind == kind and change.after is not None]
        if not results or (app.current_row or {}).get("name") in [change.resource.name for change in results]:
            return
        if all(row["name"] != results[0].resource.name for row in app.table.shown):
            app.set_filter("")
        app.table.go_to_name(results[0].resource.name, waits=True)
