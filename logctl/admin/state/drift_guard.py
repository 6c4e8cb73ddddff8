"""Reads the applied values, reports the drift in a state plan as consequences, and stores the applied values."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator
from functools import partial
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, warning
from logctl.admin.changes.drift import EXISTENCE, Difference, OnDrift
from logctl.admin.changes.operation import Plan, StateFiles
from logctl.admin.changes.plan_files import state_file_owners
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import APPLIED, HOME, Applied, applied_from, applied_name, newest_entries
from logctl.admin.journal.declarations import identified_cluster
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.state.authors import Authors, store_earlier_adoptions
from logctl.admin.state.compared import Compared
from logctl.admin.state.drift_text import edit_row, kept_warning, recreation_warnings, reverted_warning
from logctl.admin.state.homes import OUTDATED, UNMERGED
from logctl.admin.state.pruned import keep_pruned_records
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.team.field_values import changed_values
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire.primitives import uuid_text

_RETENTION: Final = ("retention.ms", "retention.bytes", "cleanup.policy", TOPIC_SWITCH)


def read_last_applied(session: Session, on_drift: str | None, *, is_needed: bool = False) -> LastApplied | None:
    """Return the last applied values. If they cannot be read, return None for an apply that reverts all drift, unless
    they are needed otherwise, and else raise OperationFailed."""
    cluster = session.cluster if session.cluster.cluster_id else identified_cluster(session)
    try:
        if (outage := APPLIED.outage(cluster)) and not isinstance(outage, AccessDenied):
            raise OperationFailed(outage.message)
        stored = APPLIED.stored(cluster)
    except OperationFailed as error:
        message = f"owners, edits and drift are unknown without the last applied values: {error.with_hint()}"
        if is_needed or on_drift != OnDrift.REVERT:
            hint = "repeat the command when they can be read; --on-drift revert, without a removal, needs none"
            raise OperationFailed(message, hint) from None
        cluster.warn_operator(message)
        return None
    unshared = {entry.name for entry, author in stored if author is None and not outage and is_shared(cluster)}
    protects = on_drift in (OnDrift.KEEP, OnDrift.REFUSE) and is_shared(cluster)
    return LastApplied(newest_entries(stored), partial(Authors, session), unshared, protects, bool(outage))


def _with_drift_warnings(plan: Plan, session: Session) -> Plan:
    """Return the plan with its drift as consequences. A revert that no option has chosen is harm."""
    files = plan.state_files or StateFiles()
    if (drift := files.drift) is None:
        plan, drift = _saved_plan_compared(plan, files, session)
    for edit in (plan.state_files or files).edits:
        if edit.is_dropped and edit.field in _RETENTION and edit.resource.name in plan.topics_losing_records:
            message = f"the files no longer declare {edit.field} of {edit.resource}, and the default deletes records"
            plan = plan.with_consequences([warning("retention-dropped", message, "declare the value that you want")])
    if not drift:
        return plan
    harms = {entry: _harm(entry, plan.topics_losing_records) for entry in drift if not entry.is_kept}
    warnings = [
        reverted_warning(entry, harms[entry], is_refused=not entry.is_chosen and files.on_drift != OnDrift.REVERT)
        for entry in sorted(harms, key=lambda entry: not harms[entry])
    ]
    edits = map(edit_row, files.edits if harms else ())
    kept_fields: dict[Resource, list[str]] = {}
    for entry in (entry for entry in drift if entry.is_kept):
        kept_fields.setdefault(entry.resource, []).append(entry.field)
    kept = [
        kept_warning(entry, files.on_drift, files.command, [f for f in kept_fields[entry.resource] if f != entry.field])
        for entry in drift
        if entry.is_kept
    ]
    plan = plan._replace(state_files=files._replace(drift=drift))
    return plan.with_consequences((*recreation_warnings(drift, session), *warnings, *edits, *kept))


def _harm(drift: Difference, at_risk: Collection[str]) -> str:
    """Return what a revert does to records or access; else ''."""
    kind, name = drift.resource
    if kind == "topic":
        return "deletes records" if name in at_risk and drift.field in (*_RETENTION, EXISTENCE) else ""
    was_withdrawn = (drift.present is not None) == name.startswith("deny ")
    return "gives back withdrawn access" if kind in ("acl", "user") and was_withdrawn else ""


def _saved_plan_compared(plan: Plan, files: StateFiles, session: Session) -> tuple[Plan, tuple[Difference, ...]]:
    """Return the plan with the objections to its apply, and its drift. The cluster still has the replaced values."""
    began_s = time.monotonic()
    if not plan.changes or plan.wants.needs_no_broker or not (last := read_last_applied(session, files.on_drift)):
        return plan, ()
    owners, known = state_file_owners(plan.title), {entry.owner for entry in last.entries.values()}
    owner = min(owners, key=known.__contains__)
    resources = []
    for change in plan.without_implied_changes().changes:
        if change.resource.kind in ("topic", "acl", "quota", "user") and (fields := [*changed_values(change)]):
            present = {field: old for _, field, old, _ in fields if change.before is not None}
            declared = {field: new for _, field, _, new in fields if change.after is not None}
            resources.append(Compared(change.resource, owner, declared, present, is_complete=True))
    earlier = {name: (*entry.declared, *entry.dropped) for name, entry in last.entries.items()}
    comparison = Comparison(last, resources, {}, Removals(True, earlier_fields=earlier), was_applied=owner in known)
    drift = tuple(
        entry._replace(where="the plan", is_chosen=applied_name(entry.resource) in files.chosen_reverts)
        for entry in comparison.drift()
    )
    session.deadline.extend(time.monotonic() - began_s)
    reviewed = [one._replace(severity=Severity.WARNING) if one.kind == UNMERGED else one for one in plan.consequences]
    plan = plan._replace(state_files=files._replace(edits=tuple(one for one in comparison.edits() if one.is_dropped)))
    return plan._replace(consequences=(*reviewed, *_later_applies(plan, files, last))), drift


def _later_applies(plan: Plan, files: StateFiles, last: LastApplied) -> Iterator[Consequence]:
    """Yield the refusal of a saved plan whose owners or resources another apply has recorded since."""
    planned = {str(entry.get("name")): entry for entry in files.applied}
    names = {*planned, *files.forgotten, *(HOME + owner for owner in state_file_owners(plan.title))}
    for name in sorted(names & last.entries.keys()) if files.planned_at else ():
        entry, own = last.entries[name], planned.get(name, {})
        recorded = [entry.values, entry.owner, [*entry.declared]]
        is_own = recorded == [own.get(field) for field in ("values", "owner", "declared")]
        if entry.at > files.planned_at and not is_own:
            message = f"{name.replace('/', ' ', 1)} was applied at {entry.at}, after this plan was made"
            yield warning(OUTDATED, message, "make a new plan")
            return


def _store(plan: Plan, session: Session, *, has_succeeded: bool) -> None:
    """Store the applied values. A failure is only a warning, and makes the next apply see drift."""
    cluster, files, began_s = session.cluster, plan.state_files or StateFiles(), time.monotonic()
    if cluster.is_read_only:
        return
    try:
        entries = [applied_from(entry)._replace(at=entry_time()) for entry in files.applied]
        if has_succeeded:
            entries = [entry._replace(unconfirmed={}) for entry in entries if entry.unconfirmed or not plan.steps]
            entries = [_with_topic_id(entry, cluster) for entry in entries]
            store_earlier_adoptions(plan, session)
        if entries:
            APPLIED.add(cluster, entries)
        if has_succeeded and files.forgotten:
            keep_pruned_records(cluster, plan, files.forgotten)
            APPLIED.remove(cluster, files.forgotten)
    except (LogctlError, TypeError, ValueError) as error:
        reason = error.message if isinstance(error, LogctlError) else "the saved plan was edited"
        cluster.warn_operator(
            f"the applied values were not stored, so the next apply may take edits for drift: {reason}"
        )
    session.deadline.extend(time.monotonic() - began_s)


def _with_topic_id(entry: Applied, cluster: Cluster) -> Applied:
    """Return the record of a topic that the apply has created, with the topic's id."""
    kind, _, name = entry.name.partition("/")
    if kind == "topic" and not entry.topic_id and any(topic_id := cluster.topic_ids.get(name, b"")):
        return entry._replace(topic_id=uuid_text(topic_id))
    return entry


STATE_FILES_KIND: Final = ResourceKind(
    "state-files",
    check_assessed=_with_drift_warnings,
    before_steps=partial(_store, has_succeeded=False),
    after_success=partial(_store, has_succeeded=True),
)
