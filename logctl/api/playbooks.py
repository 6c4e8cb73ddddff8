"""Plans, runs, resumes and rolls back playbooks."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, closing
from typing import Any, Literal

from logctl.admin.changes.history import DONE
from logctl.admin.changes.journal import Journal
from logctl.admin.contexts.session import Session
from logctl.admin.playbooks import launch, planning
from logctl.admin.playbooks.account import RunAccount, plan_text
from logctl.admin.playbooks.catalogue import every_playbook, open_playbook
from logctl.admin.playbooks.consequences import with_consequences
from logctl.admin.playbooks.edits import is_edited, recorded_playbook, reloaded_playbook
from logctl.admin.playbooks.listings import ListedPlaybook, PlaybookRunItem, run_item
from logctl.admin.playbooks.model import values_of
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.rollback import plan_rollback
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun
from logctl.admin.playbooks.runs import PlaybookRecord, PlaybookRuns, read_runs
from logctl.admin.runner import Confirmation
from logctl.api.audit import own_records
from logctl.api.commands import Commands
from logctl.api.messages import Messages, OnProgress, draw_table, hints_in_tracebacks
from logctl.api.plans import BasePlan
from logctl.api.results import IncompleteRead, PlaybookResult, Rows
from logctl.api.sessions import Sessions
from logctl.api.values import File, Settings, plain_value
from logctl.common.errors import Declined, LogctlError, StalePlan


class PlaybookPlan(BasePlan):
    """A planned playbook run or rollback. Only `apply` changes the cluster."""

    def __init__(
        self,
        sessions: Sessions,
        session: Session,
        verb: Literal["run", "resume", "rollback"],
        planned: planning.PlaybookPlan,
        values: dict[str, Any],
        record: PlaybookRecord | None = None,
    ) -> None:
        self._title_verb = "take back" if verb == "rollback" else "run"
        super().__init__(sessions, session, planned.whole(self._title_verb))
        self._verb = verb
        self._planned = planned
        self._values = values
        self._record = record

    def preview(self, *, verbose: bool = False, override_rules: str | None = None) -> str:
        """Return the text of `--dry-run`, with the steps that would be refused. A broken rule raises `Declined`."""
        self._check_rules(override_rules)
        return plan_text(self._planned, self._title_verb, draw_table, None, verbose=verbose).rstrip("\n")

    def apply(
        self,
        *,
        yes: bool = False,
        confirm: str | None = None,
        override_rules: str | None = None,
        approve: bool | Callable[[str], bool] = False,
        confirm_unplanned: Callable[[str], bool] | None = None,
        on_progress: OnProgress | None = None,
    ) -> PlaybookResult:
        """Run the steps in order, and record them in the journal.

        `approve` is True to pass all approval steps, or a function that answers each step's question.
        `confirm_unplanned` answers the question about each destructive change that the plan did not show; without that
        function, a warning names the change and the run continues. The other arguments are those of `Plan.apply`.
        """
        answer, messages = Confirmation(yes, confirm), Messages(on_progress)
        account, playbook = RunAccount(messages), self._planned.playbook
        with self._session(messages, override_rules) as session:
            if self._verb != "rollback":
                launch.raise_first_refusal(self._planned)
            self._refuse_outdated_record()
            self._begin(session, answer)
            for sentence in self.warnings:
                messages.warn(sentence)
            if self._record is not None and self._record.state == DONE and self._verb == "resume":
                self._id = account.run_id = self._record.run_id
            else:
                command = f"logctl playbook {self._verb}"
                front = PlaybookFront(_approver(approve), command, machines(session, playbook), confirm_unplanned)
                self._execute(PlaybookRun(session, playbook, self._values, front, self._record), account)
        return PlaybookResult(self._id, tuple(account.reports), tuple(messages.warnings), account.document())

    def _refuse_outdated_record(self) -> None:
        if self._record is not None:
            run_id = self._record.run_id
            if run_item(read_runs(Journal()).find(run_id)) != run_item(self._record):
                raise StalePlan(f"playbook run {run_id} has changed since this plan was made", "plan it again")

    def _execute(self, run: PlaybookRun, account: RunAccount) -> None:
        try:
            with closing(run.back() if self._verb == "rollback" else run.events(self._planned)) as events:
                for event in events:
                    account.add(event)
                    self._id = account.run_id
        except LogctlError as error:
            account.advise(error)
            raise


def _approver(approve: bool | Callable[[str], bool]) -> Callable[[str], bool]:
    def answer(question: str) -> bool:
        if not approve:
            raise Declined(f"approval is required: {question}", "pass apply() approve=True, or a function that decides")
        return approve(question) if callable(approve) else True

    return answer


class Playbooks(Commands):
    """Operations of several steps, in YAML files."""

    @hints_in_tracebacks()
    def list(self) -> Sequence[ListedPlaybook]:
        """List the built-in playbooks, and those in the configuration folder."""
        playbooks, failures = every_playbook()
        if failures:
            raise IncompleteRead(Rows(playbooks, ok=False), failures)
        return playbooks

    def history(self, *, all_clusters: bool = False) -> Sequence[PlaybookRunItem]:
        """List the runs on this cluster that were started from this machine, the newest last."""
        records = read_runs(Journal()).records
        return [run_item(record) for record in (records if all_clusters else own_records(self._sessions, records))]

    def run(self, playbook: File, parameters: Settings | None = None) -> PlaybookPlan:
        """Plan a run of a playbook, which is given by its name or its path."""
        with self._sessions.open() as session:
            opened = open_playbook(os.fspath(playbook))
            values = values_of(opened, plain_value("parameters", parameters or {}))
            return PlaybookPlan(self._sessions, session, "run", launch.plan_run(session, opened, values), values)

    @hints_in_tracebacks()
    def resume(self, run_id: str, parameters: Settings | None = None, *, reload: bool = False) -> PlaybookPlan:
        """Plan the rest of an interrupted or failed run.

        `parameters` gives the run's secrets again. With `reload`, the run continues with the edited file.
        """
        record = self._settled(run_id, "resumed")
        launch.refuse_begun_rollback(record)
        playbook = reloaded_playbook(record) if reload else recorded_playbook(record)
        values = launch.recorded_values(playbook, record, parameters or {})
        with self._session_of(record) as session:
            if not reload and is_edited(record):
                session.front_end.warn(f"{record.path} was edited after the run began; reload=True uses the edit")
            planned = launch.plan_run(session, playbook, values, record)
            return PlaybookPlan(self._sessions, session, "resume", planned, values, record)

    @hints_in_tracebacks()
    def rollback(self, run_id: str, parameters: Settings | None = None) -> PlaybookPlan:
        """Plan the undo of a run's reversible steps. `parameters` gives the run's secrets again."""
        record = self._settled(run_id, "rolled back")
        playbook = recorded_playbook(record)
        values = launch.recorded_values(playbook, record, parameters or {}, for_rollback=True)
        with self._session_of(record) as session:
            planned = with_consequences(plan_rollback(session, playbook, record), session)
            return PlaybookPlan(self._sessions, session, "rollback", planned, values, record)

    def _settled(self, run_id: str, verb: str) -> PlaybookRecord:
        runs = read_runs(Journal())
        record = (PlaybookRuns(own_records(self._sessions, runs.records)) if run_id == "last" else runs).find(run_id)
        launch.refuse_unsettled(record, verb)
        return record

    def _session_of(self, record: PlaybookRecord) -> AbstractContextManager[Session]:
        target = self._sessions.target
        return self._sessions.open(target=target._replace(services={**record.services, **target.services}))
