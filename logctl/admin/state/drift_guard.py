"""Reports the drift in a state plan, refuses the reverts that need a decision, and stores the applied values."""

from __future__ import annotations

import time
from collections.abc import Collection
from functools import partial
from typing import Final

from logctl.admin.changes.drift import EXISTENCE, Difference, OnDrift
from logctl.admin.changes.operation import Plan, StateFiles
from logctl.admin.changes.plan_files import state_file_owners
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import APPLIED, Applied, applied_from, applied_name, newest_entries
from logctl.admin.journal.declarations import identified_cluster
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.state.authors import Authors, store_earlier_adoptions
from logctl.admin.state.compared import Compared
from logctl.admin.state.drift_text import edit_row, kept_warning, refusal, reverted_warning
from logctl.admin.state.lost_topics import recreation_warnings
from logctl.admin.state.pruned import keep_pruned_records
from logctl.admin.state.remarks import outdated_losses
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.team.field_values import SET, changed_values
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire.primitives import uuid_text

_RETENTION: Final = ("retention.ms", "retention.bytes", "cleanup.policy", TOPIC_SWITCH)


def read_last_applied(
    session: Session, on_drift: str | None, *, prunes: bool = False, checks_drift: bool = False
) -> LastApplied | None:
    """Return the last applied values, or None if they cannot be read.
    Raises OperationFailed if the operator's choice depends on them."""
    cluster = session.cluster
    if not cluster.cluster_id:
        cluster = identified_cluster(session)
    protects = on_drift in (OnDrift.KEEP, OnDrift.REFUSE)
    try:
        if (outage := APPLIED.outage(cluster)) and not isinstance(outage, AccessDenied):
            raise OperationFailed(outage.message)
        stored = APPLIED.stored(cluster)
    except OperationFailed as error:
        if prunes:
            message = f"what the files once declared is unknown without the last applied values: {error.with_hint()}"
            raise OperationFailed(message, "repeat the command when they can be read, or leave out --prune") from None
        message = f"edits and drift cannot be separated without the last applied values: {error.with_hint()}"
        if checks_drift:
            raise OperationFailed(message, "repeat the command when they can be read") from None
        if protects:
            raise OperationFailed(
                message, "repeat the command when they can be read, or add --on-drift revert"
            ) from None
        cluster.warn_operator(message)
        return None
    unshared: set[str] = set()
    if not outage and is_shared(cluster):
        unshared = {entry.name for entry, author in stored if author is None}
    return LastApplied(
        newest_entries(stored), partial(Authors, session), unshared, keeps_unrecorded=protects and is_shared(cluster)
    )


def _with_drift_warnings(plan: Plan, session: Session) -> Plan:
    """Return the plan with its drift as consequences. Raises Declined for a revert that --on-drift forbids."""
    files = plan.state_files or StateFiles()
    drift = files.drift
    if drift is None:
        drift = _drift_of_saved_plan(plan, files, session)
    if files.on_drift is None:
        plan = plan.with_consequences(outdated_losses(plan))
    if not drift:
        return plan
    reverted = [entry for entry in drift if not entry.is_kept]
    undecided = [entry for entry in reverted if not entry.is_chosen]
    if undecided and files.on_drift in (OnDrift.KEEP, OnDrift.REFUSE):
        raise refusal("the plan would revert drift", undecided)
    at_risk = plan.topics_losing_records
    harms = {entry: _harm(entry, at_risk) for entry in reverted}
    unchosen = {entry for entry, harm in harms.items() if harm and not entry.is_chosen}
    is_refused = bool(unchosen) and files.on_drift is None and is_shared(session.cluster)
    warnings = [
        reverted_warning(entry, harms[entry], is_refused=is_refused and entry in unchosen)
        for entry in sorted(reverted, key=lambda entry: not harms[entry])
    ]
    edits = map(edit_row, files.edits if reverted else ())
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
    """Return what the revert does that -y does not confirm; else ''. --delete asks for the deletion of a stray topic,
    but a topic that a colleague's unmerged files declare is no stray."""
    if drift.resource.kind == "topic":
        is_declared_retention = drift.field in _RETENTION and bool(drift.where)
        is_unmerged_topic = drift.field == EXISTENCE and drift.is_unmerged
        if (is_declared_retention or is_unmerged_topic) and drift.resource.name in at_risk:
            return "deletes records"
    elif drift.author and _withdraws_access(drift):
        return "gives back withdrawn access"
    return ""


def _withdraws_access(drift: Difference) -> bool:
    """Whether the drift is an added deny ACL, or a removed allow ACL, user or password."""
    kind, name = drift.resource
    if kind == "acl" and name.startswith("deny "):
        return drift.present == SET
    return kind in ("acl", "user") and drift.present is None


def _drift_of_saved_plan(plan: Plan, files: StateFiles, session: Session) -> tuple[Difference, ...]:
    """Compare the values that the plan replaces, which the cluster is known to have still."""
    began_s = time.monotonic()
    if not plan.changes or plan.wants.needs_no_broker:
        return ()
    last = read_last_applied(session, files.on_drift)
    if not last:
        return ()
    owners, known = state_file_owners(plan.title), {entry.owner for entry in last.entries.values()}
    owner = min(owners, key=known.__contains__)
    resources = []
    for change in plan.without_implied_changes().changes:
        if change.resource.kind in ("topic", "acl", "quota", "user") and (fields := [*changed_values(change)]):
            present = {field: old for _, field, old, _ in fields if change.before is not None}
            declared = {field: new for _, field, _, new in fields if change.after is not None}
            resources.append(Compared(change.resource, owner, declared, present, is_complete=True))
    comparison = Comparison(last, resources, {}, Removals(deletes=True), was_applied=owner in known)
    drift = tuple(
        entry._replace(where="the plan", is_chosen=applied_name(entry.resource) in files.chosen_reverts)
        for entry in comparison.drift()
    )
    session.deadline.extend(time.monotonic() - began_s)
    return drift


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
