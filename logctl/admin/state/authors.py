"""Finds the journalled change that has set a present value. Only a difference that may be drift is looked up.

Release 0.6.0 stored no applied values. It protected each journalled change until an apply declared the same value, and
stored that as an *adoption*. `is_earlier_hotfix` carries the protection over to an owner's first apply.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import cached_property
from typing import Final, NamedTuple

from logctl.admin.changes.drift import EXISTENCE, PASSWORD, Difference
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.plan_files import state_file_owners
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.state_check import about
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import Values, applied_name
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.journal.history import FAILED, JournalledPlan
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.merged import concerns
from logctl.admin.plugins import plugins
from logctl.admin.team.field_values import changed_values, is_same, setting_values
from logctl.common.errors import UsageError

_RESTORE: Final = "restored settings"
"""Stands for all settings that a topic's last restore did not set."""


class _Adoption(NamedTuple):
    name: str
    plan_id: str


_ADOPTIONS: Final = DeclarationStore(
    "adoptions", lambda entry: _Adoption(str(entry["name"]), str(entry["plan_id"])), outage_name="last applied values"
)


def store_earlier_adoptions(plan: Plan, session: Session) -> None:
    """Store the adoptions of a plan that release 0.6.0 saved."""
    if entries := plan.aims.get("adoptions"):
        _ADOPTIONS.add(session.cluster, [_Adoption(**entry) for entry in entries])


def _sets_password(change: Change) -> bool:
    return change.resource.kind == "user" and any((change.after or {}).get("mechanisms", {}).values())


class Authors:
    """The last journalled change of each field of these resources. The journal is read at the first question."""

    def __init__(self, session: Session, resources: Collection[Resource]) -> None:
        self._cluster, self._resources = session.cluster, resources

    def of(self, difference: Difference) -> JournalledPlan | None:
        """Return the change that set the present value; None if another tool did, or the entry has expired."""
        record, value = self._last_changes.get((difference.resource, difference.field), (None, None))
        if record and is_same(difference.field, value, difference.present, {}):
            return record
        restore, _ = self._last_changes.get((difference.resource, _RESTORE), (None, None))
        lacks_setting = difference.present is None and difference.field != EXISTENCE
        return restore if restore and lacks_setting and (record is None or record.at < restore.at) else None

    def of_password(self, user: Resource) -> JournalledPlan | None:
        """Return the last change that replaced a password of the user."""
        record, _ = self._last_changes.get((user, PASSWORD), (None, None))
        return record

    def of_deletion(self, resource: Resource) -> JournalledPlan | None:
        """Return the change that deleted the resource, unless a later journalled change has created the resource."""
        record, exists = self._last_changes.get((resource, EXISTENCE), (None, None))
        return None if exists else record

    def has_restored(self, topic: Resource, topic_id: str) -> bool:
        """Return whether a journalled restore has created the topic with this id."""
        restore, _ = self._last_changes.get((topic, _RESTORE), (None, None))
        return restore is not None and (restore.verified.get(topic) or {}).get("id") == topic_id

    def is_earlier_hotfix(self, difference: Difference) -> bool:
        """Return whether release 0.6.0 would protect the present value. A resource's creation counts only if that
        release has applied the owner's files, because otherwise the files are probably an edited export."""
        record = self.of(difference)
        if record is None:
            return self._is_unjournalled_hotfix(difference)
        if record.is_of_state_files:
            return False
        field = "" if difference.field == EXISTENCE else difference.field
        if self._adoptions.get(f"{applied_name(difference.resource)}/{field}") == record.plan_id:
            return False
        creation, exists = self._last_changes.get((difference.resource, EXISTENCE), (None, None))
        return self._was_applied_earlier(difference) or not (record.release or (exists and creation is record))

    def _is_unjournalled_hotfix(self, difference: Difference) -> bool:
        """Return whether another tool has replaced a value that release 0.6.0 applied, or its restore set the value."""
        if change := self._last_changes.get((difference.resource, difference.field)):
            return self._was_applied_earlier(difference) and not change[0].release and difference.field != EXISTENCE
        creation, _ = self._last_changes.get((difference.resource, EXISTENCE), (None, None))
        steps = creation.document["steps"] if creation and not creation.release else ()
        return difference.field == "retention.ms" and any("restore" in step["action"] for step in steps)

    def _was_applied_earlier(self, difference: Difference) -> bool:
        return difference.owner in self._earlier_owners or self._was_adopted

    @cached_property
    def _earlier_owners(self) -> set[str]:
        return {owner for record in self._plans if not record.release for owner in state_file_owners(record.title)}

    @cached_property
    def _was_adopted(self) -> bool:
        adopted = {name.rpartition("/")[0] for name in self._adoptions}
        return not adopted.isdisjoint(map(applied_name, self._resources))

    @cached_property
    def _adoptions(self) -> dict[str, str]:
        return dict(_ADOPTIONS.read(self._cluster).values())

    @cached_property
    def _plans(self) -> list[JournalledPlan]:
        try:
            journal = journal_to_read(self._cluster, whole=True, about=self._resources)
            return plans_in(journal, self._cluster.cluster_id, whole=True)
        except UsageError as error:
            self._cluster.warn_operator(f"the authors of drift cannot be named: {error.message}")
            return []

    @cached_property
    def _last_changes(self) -> dict[tuple[Resource, str], tuple[JournalledPlan, str | None]]:
        """Return the last change and value of each field, without a direct change that was undone."""
        undone = {record.plan_id for record in self._plans if record.undone_whole and not record.is_of_state_files}
        changes: dict[tuple[Resource, str], tuple[JournalledPlan, str | None]] = {}
        for record in (plan for plan in self._plans if undone.isdisjoint((plan.plan_id, plan.undoes))):
            with suppress(
                UsageError, ArithmeticError, AttributeError, TypeError, ValueError
            ):  # forged, or of a later release
                for change in self._sent_changes(record):
                    was_known = change.before is not None or (change.resource, EXISTENCE) in changes
                    if was_known and _sets_password(change):
                        changes[change.resource, PASSWORD] = record, None
                    changes |= {(resource, field): (record, new) for resource, field, _, new in changed_values(change)}
                for topic, configs in self._restored_settings(record):
                    changes |= {(topic, field): (record, new) for field, new in {**configs, _RESTORE: None}.items()}
        return changes

    def _restored_settings(self, record: JournalledPlan) -> Iterator[tuple[Resource, Values]]:
        """Yield the topics that the plan has restored from a backup, with their settings, which its changes lack. The
        shared journal has no arguments of a colleague's restore, and so no settings."""
        for at, step in enumerate(record.document["steps"] if record.release else ()):
            if record.step(at).state in ("not begun", FAILED):
                continue
            if "interim_configs" in step["arguments"]:
                topic = step["arguments"].get("topic", {})
                yield Resource("topic", str(topic.get("name"))), setting_values(topic.get("configs", {}))
            elif any(step["action"] in plugin.restoring_actions for plugin in plugins()):
                yield from ((Resource("topic", one["name"]), {}) for one in step["about"] if one["kind"] == "topic")

    def _sent_changes(self, record: JournalledPlan) -> Iterator[Change]:
        """Yield the plan's changes that may have taken effect, if the plan concerns the resources."""
        if concerns(record.document.get("changes", ()), self._resources):
            plan = record.plan()
            steps = (step for at, step in enumerate(plan.steps) if record.step(at).state not in ("not begun", FAILED))
            sent = {resource for step in steps for resource in about(plan, step)}
            yield from (change for change in plan.changes if change.resource in sent)
