"""The steps that turn sharing on and off, by writing and removing the cluster's mark."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, Remains, explained
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import read_history
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.lease import lease_owners
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import (
    DECLARATIONS,
    JOURNAL_TOPIC,
    LEASE_PREFIX,
    SHARING_MARK,
    STATE_TOPIC,
    forget_discovery,
    team_topics,
)
from logctl.client.deadline import wait_until
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded

SHARING: Final = Resource("sharing", "journal")
_START: Final = "keep the journal of all operators in the cluster"
_STOP: Final = "stop keeping the journal in the cluster"
_COORDINATOR_S: Final = 10.0


class SwitchArguments(TypedDict):
    """The steps need no arguments."""


def switch_plan(*, shared: bool) -> Plan:
    """Return the plan that turns sharing on or off."""
    if shared:
        step = Step(start.name, _START, {}, Risk.DISRUPTIVE, (SHARING,), Undo(stop.name, _STOP, {}, Risk.DESTRUCTIVE))
    else:
        step = Step(stop.name, _STOP, {}, Risk.DISRUPTIVE, (SHARING,))
    change = Change(SHARING, {"shared": not shared}, {"shared": shared})
    return Plan(step.sentence, changes=(change,), steps=(step,), wants=SnapshotRequest(resources=(SHARING,)))


@action("sharing.start")
def start(session: Session, arguments: SwitchArguments, dry: bool) -> Outcomes:
    """Write the mark once the new topics can be read, and have the brokers create __consumer_offsets."""
    if dry:
        return {}
    cluster = session.cluster
    if not wait_until(
        lambda: _has_topics(cluster) and not table_of(cluster, DECLARATIONS).refresh(cluster), session.deadline
    ):
        raise DeadlineExceeded(f"topic {STATE_TOPIC} could not be read {session.deadline.limit}")
    table_of(cluster, DECLARATIONS).write(cluster, {SHARING_MARK: {}})
    _has_coordinator(session)
    return explained(SHARING, "the cluster now keeps the journal of all operators")


@action("sharing.stop")
def stop(session: Session, arguments: SwitchArguments, dry: bool) -> Outcomes:
    """Remove the mark."""
    if dry:
        return {}
    table_of(session.cluster, DECLARATIONS).withdraw(session.cluster, {SHARING_MARK: {}})
    return explained(SHARING, "the journal is no longer shared")


def _has_topics(cluster: Cluster) -> bool:
    forget_discovery(cluster)
    return team_topics(cluster) >= {JOURNAL_TOPIC, STATE_TOPIC}


def _has_coordinator(session: Session) -> bool:
    deadline = session.deadline.at_most(min(_COORDINATOR_S, session.deadline.left_s / 2))
    return not lease_owners(session.cluster, [LEASE_PREFIX], deadline)


def _observe(session: Session, names: tuple[str, ...]) -> ObservedStates:
    if not _has_topics(session.cluster):
        return ObservedStates({SHARING.name: {"shared": False}}, {})
    table = table_of(session.cluster, DECLARATIONS)
    if error := table.refresh(session.cluster):
        return ObservedStates({}, {SHARING.name: error})
    return ObservedStates({SHARING.name: {"shared": SHARING_MARK in table.names()}}, {})


def _check_leases(plan: Plan, session: Session) -> Iterator[Remains]:
    if any(step.action == start.name for step in plan.steps) and not _has_coordinator(session):
        message = f"the groups {LEASE_PREFIX}* cannot be described, so running changes may be shown as interrupted"
        advice = "check this user's rights with `logctl context test`, and that __consumer_offsets can be created"
        yield Remains(warning("leases-unavailable", message, advice))


def _of_unfinished_work(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each unfinished change and playbook run that other machines will no longer see."""
    if any(step.action == stop.name for step in plan.steps):
        journal = journal_to_read(session.cluster)
        records = {record.plan_id: record for record in read_history(journal).records}
        for name in sorted(journal.open_ids):
            record = records.get(name)
            work = f"plan {name} of {record.by} ({record.title})" if record else f"playbook run {name}"
            message = f"{work} is unfinished, and can then be resumed or undone only where it began"
            yield warning("unfinished-work", message, id=name)


SHARING_KIND: Final = ResourceKind(
    "sharing",
    actions=(start, stop),
    observe=_observe,
    shown_by="audit list",
    consequences=(_of_unfinished_work,),
    previews_states=False,
    names_plan=True,
    check_aim=_check_leases,
)
