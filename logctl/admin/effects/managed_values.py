"""Warns of a direct change that may not last: a state file declares the value, or another tool has reverted it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.changes.drift import EXISTENCE, LASTING_KINDS
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import Applied, Values
from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.owners import read_owners
from logctl.admin.listings.wording import join_names
from logctl.admin.team.field_values import changed_values, is_same
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, UsageError

_RECENT_BYTES: Final = 512 << 10
"""Only this much of the local journal's end is searched for an earlier, reverted change."""
_NewValues = dict[Resource, dict[str, str | None]]


def managed_value_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield at most one warning about state files, and one about a reverted change."""
    if values := _new_values(plan):
        # A restore itself says where a topic differs from its file, and there the topic must follow.
        restored = {change.resource.name for change in plan.changes if change.resource.kind == "records"}
        yield from _declared({key: new for key, new in values.items() if f"of {key}" not in restored}, session)
        # A larger task, such as a mirror's failover, sets values again that logctl itself has replaced meanwhile.
        is_part_of_larger_task = any(change.resource.kind not in LASTING_KINDS for change in plan.changes)
        is_clean_up = any(step.action == "compaction.restore" for step in plan.steps)
        if not (plan.undoes or plan.stored_in == "journal" or is_part_of_larger_task or is_clean_up):
            yield from _repeated(values, session)


def superseded_apply(plan: Plan, planned_at: str, session: Session) -> Iterator[Consequence]:
    """Yield the refusal to resume an apply of state files, if a later apply has declared other values."""
    owners, values = read_owners(session), _new_values(plan)
    changed = [
        str(resource)
        for resource, new in values.items()
        if (entry := owners.of(resource)) and entry.at > planned_at and _contradicted(entry, new)
    ]
    if changed:
        message = f"a later apply of state files has declared {join_names(changed)} otherwise than this plan"
        yield warning("old-files-applied", message, f"give this plan up with {Command('audit close')}")


def _contradicted(entry: Applied, new: Values) -> list[str]:
    """Return the declared fields whose new values differ from the applied values."""
    named = (field for field in new if field in entry.declared)
    return [field for field in named if not is_same(field, new[field], entry.values.get(field), {})]


def _new_values(plan: Plan) -> _NewValues:
    """Return the lasting values that the plan changes, of the resources that files can declare."""
    values: _NewValues = {}
    for change in plan.changes:
        if change.resource.kind in LASTING_KINDS:
            for resource, field, _, new in changed_values(change):
                values.setdefault(resource, {})[field] = new
    return values


def _declared(values: _NewValues, session: Session) -> Iterator[Consequence]:
    owners = read_owners(session)
    if owners.error and not isinstance(owners.error, AccessDenied):
        yield unknown(f"state files may declare these values: {owners.error.message}")
    subjects, files, declared = [], [], []
    for resource, new in values.items():
        if (entry := owners.of(resource)) is None:
            continue
        if fields := _contradicted(entry, new):
            subjects.append(str(resource) if EXISTENCE in fields else f"{join_names(fields)} of {resource}")
            files.append(f"{entry.owner} ({entry.file})" if entry.file else entry.owner)
            declared.append({**resource._asdict(), "fields": fields, "owner": entry.owner, "file": entry.file})
            for owner in entry.other_owners:
                files.append(owner)
                declared.append({**resource._asdict(), "fields": fields, "owner": owner, "file": ""})
    if files := [*dict.fromkeys(files)]:
        whose = "files of owners" if files[1:] else "file of owner"
        message = f"the state {whose} {join_names(files)} must follow this change of {join_names(subjects)}"
        yield warning("declared-in-file", message, declared=declared)


class _RecentJournal(Journal):
    """The end of this machine's journal, so that the cost of a change does not grow with the history."""

    def entries(self) -> Iterator[dict[str, Any] | None]:
        with suppress(OSError, UsageError):
            yield from self.entries_from(max(0, self.path.stat().st_size - _RECENT_BYTES))


def _repeated(values: _NewValues, session: Session) -> Iterator[Consequence]:
    """Warn if the last journalled change of a field has set the same value. The cluster is read to confirm the revert,
    because a playbook's step is planned against a forecast."""
    record, fields = _same_change(values, session.cluster.cluster_id)
    if record is None:
        return
    from logctl.admin.journal.changed_since import changed_since

    if any((value["name"], value["field"]) in fields for value in changed_since(record, session)):
        message = f"plan {record.plan_id} made the same change at {record.at}, and another tool or operator reverted it"
        advice = "if a tool such as Strimzi manages the resource, make the change there"
        yield warning("reverted-before", message, advice, plan_id=record.plan_id)


def _same_change(values: _NewValues, cluster_id: str | None) -> tuple[JournalledPlan | None, set[tuple[str, str]]]:
    """Return the newest direct change that was the last to set any of these values, with the resources' names and the
    fields. Creations and deletions of topics are left out, because applications make those too."""
    sought = {key: dict(new) for key, new in values.items() if not (key.kind == "topic" and EXISTENCE in new)}
    names = {resource.name for resource in sought}
    for record in reversed(read_history(_RecentJournal()).records if sought else ()):
        same = set()
        for resource, earlier in _recorded_values(record, names).items() if record.cluster_id == cluster_id else ():
            new = sought.get(resource, {})
            for field in earlier.keys() & new.keys():
                if is_same(field, new.pop(field), earlier[field], {}):
                    same.add((resource.name, field))
            if EXISTENCE in earlier:
                new.clear()
        if same and not (record.is_of_state_files or record.undone_by):
            return record, same
    return None, set()


def _recorded_values(record: JournalledPlan, names: set[str]) -> _NewValues:
    """Return the new values of a readable plan that changes a resource with one of these names."""
    with suppress(UsageError, LookupError, TypeError):
        changed = [change["name"] for change in record.document["changes"]]
        if any(name in names or name.partition(":")[0] in names for name in changed):  # a move changes TOPIC:NUMBER
            return _new_values(record.plan())
    return {}
