"""Judges the open work of a shared cluster that no process is carrying out.

Such work is *settled* when nothing is left to do or to restore, and otherwise *abandoned*. Health names abandoned work,
and changes close settled work (`closing.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import IN_PROGRESS, Resource, SnapshotRequest, observe
from logctl.admin.changes.state_check import ChangeState, about, standings, state_of
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.history import FAILED, HANDED_OVER, INTERRUPTED, OF_PLAYBOOKS, UNKNOWN, JournalledPlan
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.open_work import CLOSED_RUNS
from logctl.admin.journal.shared_actions import ENTITY_KINDS, OBSERVED_KINDS, can_take_over
from logctl.admin.moves.leftovers import claims_among
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.common.errors import LogctlError

_COMPARED_KINDS: Final = frozenset((*ENTITY_KINDS, *OBSERVED_KINDS))
"""Resources that requests to this cluster show. An entry may be forged, so nothing else is read for it."""
_TRANSIENT_KINDS: Final = ("throttles", "compaction")


class StoppedWork(NamedTuple):
    """A plan with its `record`, or a playbook run. `leftover`: the settings that the work has not restored, in words.
    `is_incomplete`: steps are left."""

    work_id: str
    title: str
    by: str
    at: str
    state: str
    is_incomplete: bool = True
    leftover: str = ""
    record: JournalledPlan | None = None

    @property
    def is_settled(self) -> bool:
        return not (self.is_incomplete or self.leftover)

    @property
    def is_only_listed(self) -> bool:
        """Whether only another machine can resume or undo the plan."""
        return self.record is not None and self.record.is_foreign and not can_take_over(self.record.document)

    @property
    def needs_password(self) -> bool:
        """Whether a step that is not done sets a password, which no journal keeps."""
        if self.record is None:
            return False
        steps, done = self.record.document["steps"], self.record.done
        return any(step["action"] == "user.set" and number not in done for number, step in enumerate(steps))

    def __str__(self) -> str:
        return f"{'plan' if self.record else 'playbook run'} {self.work_id} of {self.by}"


def stopped_work(session: Session, journal: Journal) -> list[StoppedWork]:
    """Return the open work that is known not to run. A playbook run stands for its plans. Raises LogctlError."""
    if journal.fault or not journal.open_ids:
        return []
    records = plans_in(journal, session.cluster.cluster_id)
    runs = {run.work_id: run for run in _open_runs(journal, records)}
    plans = [
        record
        for record in records
        if record.plan_id in journal.open_ids and not record.running and _run_of(record) not in runs
    ]
    leftovers = _leftovers(session, records) if plans else {}
    stopped = [run for run in runs.values() if not journal.is_running(run.work_id)]
    for record in plans:
        work = StoppedWork(record.plan_id, record.description, record.by, record.at, record.state, record=record)
        is_incomplete = record.state in (INTERRUPTED, UNKNOWN) and not _is_reached(session, record)
        stopped.append(work._replace(is_incomplete=is_incomplete, leftover=leftovers.get(record.plan_id, "")))
    return [work for work in stopped if work.work_id not in journal.unread_leases]


def abandoned_work(session: Session) -> list[StoppedWork]:
    """Return the work that needs an operator. Raises LogctlError."""
    stopped = stopped_work(session, journal_to_read(session.cluster))
    abandoned = [work for work in stopped if not work.is_settled and work.state != HANDED_OVER]
    # Work may have ended between the reading of its entries and of its lease.
    still_open = journal_to_read(session.cluster).open_ids if abandoned else ()
    return [work for work in abandoned if work.work_id in still_open]


def changed_by_open_runs(session: Session) -> Iterator[tuple[StoppedWork, set[Resource]]]:
    """Yield the team's unfinished playbook runs, also running ones, with the resources that each has changed."""
    journal = journal_to_read(session.cluster)
    if not journal.open_ids:
        return
    records = plans_in(journal, session.cluster.cluster_id)
    for run in _open_runs(journal, records):
        changed: set[Resource] = set()
        for record in records:
            if _run_of(record) == run.work_id and not (record.undoes or record.undone_whole):
                plan = record.plan()
                changed.update(*(about(plan, step) for number, step in enumerate(plan.steps) if number in record.steps))
        if run.is_incomplete:
            yield run, changed


def _run_of(record: JournalledPlan) -> str:
    return (record.part_of or "").partition(":")[0]


def _open_runs(journal: Journal, records: Sequence[JournalledPlan]) -> Iterator[StoppedWork]:
    """Yield the open playbook runs. Nothing is left of a run that has failed before its first change."""
    entries = [entry for entry in journal.entries() if entry and entry["id"] in journal.open_ids]
    states = {entry["id"]: str(entry.get("outcome", INTERRUPTED)) for entry in entries}
    with_changes = {_run_of(record) for record in records if record.steps}
    for entry in entries:
        if entry["event"] == OF_PLAYBOOKS:
            run_id, state = entry["id"], states[entry["id"]]
            is_incomplete = state not in CLOSED_RUNS and (state != FAILED or run_id in with_changes)
            yield StoppedWork(run_id, str(entry.get("name")), str(entry.get("by")), entry["at"], state, is_incomplete)


def _leftovers(session: Session, records: Sequence[JournalledPlan]) -> dict[str, str]:
    """Return the settings that each plan has left in the cluster. A setting that cannot be read counts as left."""
    claims = claims_among(records, session.cluster, session.deadline, with_unread=True)
    leftovers = {entry.claim.plan_id: "its replication throttle" for entry in claims}
    temporary = TemporarySettings(records)
    if temporary.topics:
        snapshot = observe(session, SnapshotRequest(tuple(temporary.topics), configs=True))
        for topic in snapshot.topics.values():
            for replaced in temporary.of(topic):
                leftovers[replaced.plan_id] = f"the temporary settings of topic {topic.name}"
        for name in snapshot.failures:
            leftovers |= dict.fromkeys(temporary.plans_on(name), f"the temporary settings of topic {name}")
    return leftovers


def _is_reached(session: Session, record: JournalledPlan) -> bool:
    """Return whether the cluster is as the plan wants it, apart from temporary settings."""
    try:
        plan = record.plan().without_implied_changes()
        changes = tuple(change for change in plan.changes if change.resource.kind not in _TRANSIENT_KINDS)
        if not changes or any(change.resource.kind not in _COMPARED_KINDS for change in changes):
            return bool(plan.changes) and not changes
        resources = tuple(resource for resource in plan.wants.resources if resource.kind in _COMPARED_KINDS)
        snapshot = observe(session, plan.wants._replace(resources=resources))
        return all(
            state in (ChangeState.DONE, ChangeState.VANISHED)
            and not (state_of(snapshot, resource) or {}).get(IN_PROGRESS)
            for resource, state in standings(plan._replace(changes=changes), snapshot).items()
        )
    except LogctlError, LookupError, TypeError, ValueError:  # stale, unreadable or forged
        return False
