"""The jobs of a dashboard: starts them, and brings their progress to the screen."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from textual.message import Message

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.jobs import Job, MakeRun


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
        self.publish()
        if job.state.over:
            self._app.collector.read_now()
        self._app.refresh_soon()
