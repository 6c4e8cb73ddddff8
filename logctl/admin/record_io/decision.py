"""The guard's decision about work on records, which has no stored plan and no entry in the journal."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, Severity
from logctl.admin.changes.guard import GuardDecision
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import TEAM_TOPICS, discover_in
from logctl.admin.runner import Confirmation, guard_decision


class RecordWork(NamedTuple):
    """A load, or a read that commits offsets. `title`: such as 'write records to topic orders'."""

    action: str
    title: str
    arguments: Mapping[str, str]
    consequences: tuple[Consequence, ...] = ()

    def plan(self, session: Session) -> Plan:
        step = Step(self.action, self.title, self.arguments)
        return Plan(self.title, steps=(step,), consequences=self.consequences, cluster_id=session.cluster.cluster_id)


type Permit = Callable[[Session, RecordWork], Session]
"""A front end's use of the decision. It raises Declined, or returns the session with the kinds that are allowed."""


def work_decision(session: Session, work: RecordWork) -> GuardDecision:
    """Return whether the guard, the site's rules and the consequences let the work go ahead. It needs no yes."""
    discover_in(session.cluster, session.cluster.refresh(session.deadline, TEAM_TOPICS))
    return guard_decision(session, work.plan(session), Confirmation(yes=True))


def report(session: Session, consequences: Iterable[Consequence]) -> None:
    """Show the consequences of work that goes ahead."""
    for entry in consequences:
        (session.front_end.warn if entry.severity is Severity.WARNING else session.front_end.note)(entry.sentence)
