"""Plans, runs, resumes and rolls back playbooks."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, closing
from typing import Any, Literal

from logctl.admin.changes.drift import OnDrift
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import DONE
from logctl.admin.playbooks import launch, planning
from logctl.admin.playbooks.account import RunAccount, plan_text
from logctl.admin.playbooks.catalogue import every_playbook, open_playbook
from logctl.admin.playbooks.consequences import with_consequences
from logctl.admin.playbooks.edits import is_edited
from logctl.admin.playbooks.events import PlaybookBegun
from logctl.admin.playbooks.listings import ListedPlaybook, PlaybookRunItem, run_item
from logctl.admin.playbooks.model import values_of
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.rollback import plan_rollback
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun
from logctl.admin.playbooks.runs import PlaybookRecord, PlaybookRuns, read_runs, refuse_outdated
from logctl.admin.playbooks.shared_runs import playbook_to_resume, playbook_to_roll_back
from logctl.api.audit import connection_journal, own_records
from logctl.api.commands import Commands
from logctl.api.messages import Messages, OnProgress, draw_table, hints_in_tracebacks
from logctl.api.plans import BasePlan, confirmation
from logctl.api.results import IncompleteRead, PlaybookResult, Rows
from logctl.api.sessions import Sessions
from logctl.api.values import File, Names, Settings, plain_value
from logctl.common.errors import Declined, LogctlError


class PlaybookPlan(BasePlan):
    """A planned playbook run or rollback. Only `apply` changes the cluster."""

    def __init__(
        self,
        sessions: Sessions,
        session: Session,
        verb: Literal["run", "resume", "rollback"],
        planned: planning.PlaybookPlan,
        values: dict[str, Any],
    ) -> None:
        self._title_verb = "take back" if verb == "rollback" else "run"
        super().__init__(sessions, session, planned.whole(self._title_verb))
        self._verb = verb
        self._planned = planned
        self._values = values
        self._record = planned.record

    def preview(self, *, verbose: bool = False, override_rules: str | None = None) -> str:
        """Return the text of `--dry-run`, with the steps that would be refused. A broken rule raises `Declined`."""
        self._check_rules(override_rules)
        return plan_text(self._planned, self._title_verb, draw_table, None, verbose=verbose).rstrip("\n")

    def apply(
        self,
        *,
        yes: bool = False,
        confirm: str | None = None,
        allow: Names = (),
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
        answer, messages = confirmation(yes, confirm, allow), Messages(on_progress)
        account, playbook = RunAccount(messages), self._planned.playbook
        with self._session(messages, override_rules) as session:
            launch.raise_first_refusal(self._planned)
            if self._record is not None:
                refuse_outdated(session.cluster, self._record)
            self._begin(session, self._plan, answer)
            for sentence in self.warnings:
                messages.warn(sentence)
            if self._record is not None and self._record.state == DONE and self._verb == "resume":
                self._id = self._record.run_id
                account.add(PlaybookBegun(self._record))
            else:
                command = f"logctl playbook {self._verb}"
                front = PlaybookFront(_approver(approve), command, machines(session, playbook), confirm_unplanned)
                session = session._replace(allowed=answer.allowed)
                self._execute(PlaybookRun(session, playbook, self._values, front), account)
        return PlaybookResult(self._id, tuple(account.reports), tuple(messages.warnings), account.document())

    def _execute(self, run: PlaybookRun, account: RunAccount) -> None:
        try:
            with closing((run.back if self._verb == "rollback" else run.events)(self._planned)) as events:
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
        """List the runs on this cluster from this machine and from a shared journal, the newest last."""
        records = read_runs(connection_journal(self._sessions)).records
        return [run_item(record) for record in (records if all_clusters else own_records(self._sessions, records))]

    def run(self, playbook: File, parameters: Settings | None = None, *, new: bool = False) -> PlaybookPlan:
        """Plan a run of a playbook, which is given by its name or its path.

        Without `new`, the plan continues an interrupted run of the same playbook and parameters in a shared journal.
        """
        with self._sessions.open() as session:
            opened = open_playbook(os.fspath(playbook))
            values = values_of(opened, plain_value("parameters", parameters or {}))
            planned = (launch.plan_run if new else launch.plan_or_continue_run)(session, opened, values)
            return PlaybookPlan(self._sessions, session, "run", planned, values)

    @hints_in_tracebacks()
    def resume(
        self,
        run_id: str,
        parameters: Settings | None = None,
        *,
        reload: bool = False,
        playbook: File | None = None,
        on_drift: Literal["keep", "refuse", "revert"] = "refuse",
    ) -> PlaybookPlan:
        """Plan the rest of an interrupted or failed run.

        `parameters` gives the run's secrets again. With `reload`, the run continues with the edited file. `playbook` is
        your copy of the playbook, for a run of another machine. If a finished step no longer holds, `on_drift`
        continues without the step, raises `StalePlan`, or repeats the step.
        """
        record = self._settled(run_id, "resumed")
        launch.refuse_begun_rollback(record)
        opened = playbook_to_resume(record, None if playbook is None else os.fspath(playbook), reload=reload)
        values = launch.recorded_values(opened, record, parameters or {})
        with self._session_of(record) as session:
            if not reload and is_edited(record):
                session.front_end.warn(f"{record.path} was edited after the run began; reload=True uses the edit")
            planned = launch.plan_run(session, opened, values, record, OnDrift(on_drift))
            return PlaybookPlan(self._sessions, session, "resume", planned, values)

    @hints_in_tracebacks()
    def rollback(
        self, run_id: str, parameters: Settings | None = None, *, playbook: File | None = None
    ) -> PlaybookPlan:
        """Plan the undo of a run's reversible steps. The arguments are those of `resume`."""
        record = self._settled(run_id, "rolled back")
        opened = playbook_to_roll_back(record, None if playbook is None else os.fspath(playbook))
        values = launch.recorded_values(opened, record, parameters or {}, for_rollback=True)
        with self._session_of(record) as session:
            planned = with_consequences(plan_rollback(session, opened, values, record), session)
            return PlaybookPlan(self._sessions, session, "rollback", planned, values)

    def _settled(self, run_id: str, verb: str) -> PlaybookRecord:
        runs = read_runs(connection_journal(self._sessions))
        record = (PlaybookRuns(own_records(self._sessions, runs.records)) if run_id == "last" else runs).find(run_id)
        launch.refuse_unsettled(record, verb)
        launch.refuse_unseen_work(record, run_id)
        return record

    def _session_of(self, record: PlaybookRecord) -> AbstractContextManager[Session]:
        target = self._sessions.target
        return self._sessions.open(target=target._replace(services={**record.services, **target.services}))
