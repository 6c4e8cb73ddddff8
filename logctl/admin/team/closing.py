"""Removes work from a team's unfinished work: after a change that has settled it, or at an operator's request."""

from __future__ import annotations

from contextlib import suppress
from typing import Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action, action_facts
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import LEASE_ADVICE
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.publishing import close_work
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import OPEN_WORK, PATIENCE_S
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, UsageError


def close_settled(session: Session, done: Plan, ended_id: str | None) -> None:
    """Close the settled work, and the plans that the change `done` has replaced. `ended_id`: the plan that the change
    has finished or undone. After a fault, a later change closes the settled work."""
    stays_open = any(action_facts(step.action).is_temporary for step in done.steps)
    may_end_work = ended_id or stays_open or _restored(done)
    if session.cluster.is_read_only or not (may_end_work or table_of(session.cluster, OPEN_WORK).names()):
        return  # the change has closed itself, and need not read the open work
    from logctl.admin.team.stopped_work import stopped_work

    with suppress(LogctlError):
        closed, journal = [], journal_to_read(session.cluster)
        for work in stopped_work(session.until(Deadline(PATIENCE_S)), journal):
            if work.is_settled:
                closed.append(work.work_id)
            elif work.record and not work.leftover:
                if work.work_id == ended_id:
                    closed.append(work.work_id)
                elif supersedes(done, work.record):
                    closed.append(work.work_id)
                    session.front_end.note(f"{work} was not completed, and no longer counts as unfinished work")
        if closed:
            close_work(session.cluster, closed)


def supersedes(later: Plan, record: JournalledPlan) -> bool:
    """Return whether the later plan has moved or cancelled one of a move's partitions, or has finished or given up
    all that is left of a restore."""
    restored = [resource._asdict() for resource in _restored(later)]
    left = [step for number, step in enumerate(record.document["steps"]) if number not in record.done]
    if left and all(any(resource in restored for resource in step["about"]) for step in left):
        return True
    moved = {change.resource.name for change in later.changes if change.resource.kind in ("replicas", "move")}
    return any(change["kind"] == "replicas" and change["name"] in moved for change in record.document["changes"])


def _restored(plan: Plan) -> list[Resource]:
    """Return the records of the topics whose restore the plan ends."""
    return [change.resource for change in plan.changes if change.resource.kind == "records"]


class CloseArguments(TypedDict):
    id: str


class CloseWork(NamedTuple):
    """Give up the unfinished plan or playbook run whose id begins with `wanted`."""

    wanted: str

    def check(self) -> None: ...

    def resolve(self, session: Session) -> ReadyPlan:
        """Raises UsageError unless the id names one piece of open work, and Declined while that work runs."""
        from logctl.admin.team.stopped_work import stopped_work

        if not is_shared(session.cluster):
            hint = (
                f"this machine's journal needs no closing; {Command('audit list --state interrupted')} lists its "
                "changes"
            )
            raise UsageError("this cluster keeps no shared journal, so it has no unfinished work to close", hint)
        journal = journal_to_read(session.cluster)
        if journal.fault:
            raise OperationFailed(f"the unfinished work cannot be read: {journal.fault}")
        ids = [name for name in journal.open_ids if self.wanted and name.startswith(self.wanted.lower())]
        if len(ids) == 1 and (journal.is_running(ids[0]) or ids[0] in journal.unread_leases):
            raise Declined(f"{ids[0]} cannot be closed while a process may be carrying it out", LEASE_ADVICE)
        work = next((work for work in stopped_work(session, journal) if [work.work_id] == ids), None)
        if work is None:
            message = f"{self.wanted!r} is not the unique id of an abandoned change or playbook run"
            raise UsageError(message, f"run {Command('cluster health')} for the ids")
        resource = Resource("work", work.work_id)
        sentence = f"stop reporting {work} as unfinished; its completed steps stay in effect"
        left = warning("leftover-stays", f"closing the plan does not remove {work.leftover}")
        return ReadyPlan(
            Plan(
                f"close {work}",
                (Change(resource, {"open": True}, {"open": False}),),
                (Step(close.name, sentence, CloseArguments(id=work.work_id), Risk.DISRUPTIVE),),
                consequences=(left,) if work.leftover else (),
                wants=SnapshotRequest(resources=(resource,)),
            )
        )


def observe_work(session: Session, names: tuple[str, ...]) -> ObservedStates:
    open_ids = journal_to_read(session.cluster).open_ids
    return ObservedStates({name: {"open": name in open_ids} for name in names}, {})


@action("work.close")
def close(session: Session, arguments: CloseArguments, dry: bool) -> Outcomes:
    resource = Resource("work", arguments["id"])
    if not dry:
        close_work(session.cluster, [resource.name])
    outcomes = ExplainedOutcomes([resource])
    outcomes.sentences[resource] = f"closed {resource.name}"
    return outcomes


WORK_KIND: Final = ResourceKind(
    "work", actions=(close,), observe=observe_work, shown_by="cluster health", previews_states=False
)
