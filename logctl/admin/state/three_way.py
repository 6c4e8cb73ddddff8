"""Separates the edits of state files from drift, by comparing the files, the last applied values and the cluster.

Theory of operation
-------------------
A field whose present value differs from the file is an *edit* if the cluster still has the last applied value, and
otherwise *drift*, whichever tool made it and whether or not the file has changed too.

The first apply of a resource records all of its settings, declared or not, so it sees only edits, except for a
shorter retention where `keeps_unrecorded` holds. From then on, a setting that the record lacks was not set. A resource
that no apply has recorded and no file declares is drift once the record has any apply, because a renamed owner looks
like a new owner. Without any recorded apply it is an edit, so that a job that keeps no record deletes what files drop.

An apply stores its values before its first step, with the values that it replaces as `unconfirmed`. After a kill, both
count as applied. A successful apply drops the unconfirmed values.

A topic was deleted and created again if it has another id or fewer partitions than were applied, or if the journal has
its deletion after the last apply. Its records are not lost if a restore has created the topic.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import yaml

from logctl.admin.changes.config_values import Types, as_integer
from logctl.admin.changes.drift import EXISTENCE, PASSWORD, Author, Difference
from logctl.admin.changes.snapshot import Resource
from logctl.admin.configs.losses import LIMITS, POLICY
from logctl.admin.journal.applied import Applied, Values, applied_name
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.shapes import prose
from logctl.admin.state.authors import Authors
from logctl.admin.state.compared import Compared
from logctl.admin.state.removals import Removals
from logctl.admin.team.field_values import OPTIONAL, SET, is_same, stored_value


class LastApplied(NamedTuple):
    """What earlier applies have left."""

    entries: Mapping[str, Applied] = {}
    authors: Callable[[Collection[Resource]], Authors] | None = None
    unshared: Collection[str] = ()
    """The entries that only this machine has, although the cluster is shared."""
    keeps_unrecorded: bool = False
    """The operator protects hotfixes, and the record is the team's, so a first declaration lowers no retention."""
    is_partial: bool = False
    """The operator may not read the team's entries."""


class Comparison:
    """The drift of the declared resources, and of the given undeclared resources. `was_applied`: an apply of these
    files is recorded."""

    def __init__(
        self, last: LastApplied, resources: Sequence[Compared], types: Types, removals: Removals, *, was_applied: bool
    ) -> None:
        self._last, self._resources, self._types, self._removals = last, resources, types, removals
        self._was_applied = was_applied
        self._has_any_apply = was_applied or any(entry.owner for entry in last.entries.values())
        self._authors = last.authors and last.authors({compared.resource for compared in resources})
        self._drift: dict[Resource, dict[str, Difference]] = {}
        for compared in resources:
            for difference in self._differences(compared):
                if self._is_drift(compared, difference):
                    self._drift.setdefault(compared.resource, {})[difference.field] = difference

    def drift(self) -> Iterator[Difference]:
        """Yield all drift, with the authors that the journal has."""
        for compared in self._resources:
            yield from self._drift_of_fields(compared)
            for field, (present, declared) in compared.unrecorded.items():
                where = compared.item.where if compared.item else ""
                yield Difference(compared.resource, field, present, declared, compared.owner, where)
            if compared.replaces_password and compared.item and self._authors:
                difference = Difference(compared.resource, PASSWORD, None, SET, compared.owner, compared.item.where)
                if (record := self._authors.of_password(compared.resource)) and not record.is_of_state_files:
                    yield _with_author(difference, record)

    def _drift_of_fields(self, compared: Compared) -> Iterator[Difference]:
        """Yield the drift of one resource in the fields that an apply records."""
        was_deleted, deletion = self._recreation(compared)
        is_restored = was_deleted and self._is_restored(compared)
        is_recreated = was_deleted and not is_restored
        for difference in self._drift.get(compared.resource, {}).values():
            stays = self._stays(compared, difference)
            if stays and not self._knows_all_fields(compared):
                continue
            difference = difference._replace(
                is_edited=self._is_edited(compared, difference),
                is_recreated=is_recreated,
                is_restored=is_restored and difference.field == "partitions",
                is_added=stays,
            )
            author = deletion if is_recreated else self._author(difference)
            difference = _with_author(difference, author)
            if compared.entry:
                yield difference._replace(declaration=_flow_yaml(compared.entry))
            else:
                yield compared.shown(difference)

    def edits(self) -> Iterator[Difference]:
        """Yield the other differences that the apply removes."""
        for compared in self._resources:
            drift = self._drift.get(compared.resource, {})
            edits = {entry.field: entry for entry in self._differences(compared) if entry.field not in drift}
            if EXISTENCE in edits:  # a creation or a deletion includes the other fields
                edits = {EXISTENCE: edits[EXISTENCE]}
            for edit in (edit for edit in edits.values() if not self._stays(compared, edit)):
                is_dropped = self._removals.was_declared(applied_name(edit.resource), edit.field) and not edit.declared
                yield compared.shown(edit._replace(is_dropped=is_dropped))

    def has_restored_topic(self) -> bool:
        """Return whether the journal or the record shows that a restore has created a declared topic."""
        topics = (one for one in self._resources if one.item and one.topic_id)
        return any(self._is_restored(one) or ((entry := self._entry(one)) and not entry.owner) for one in topics)

    def _recreation(self, compared: Compared) -> tuple[bool, JournalledPlan | None]:
        """Return whether a declared topic with drift was deleted and created again, and the journalled deletion."""
        resource, entry = compared.resource, self._entry(compared)
        drift = self._drift.get(resource, {})
        if resource.kind != "topic" or not (compared.item and compared.present and entry):
            return False, None
        has_reverts = any(not self._stays(compared, difference) for difference in drift.values())
        if has_reverts and self._authors:
            deletion = self._authors.of_deletion(resource)
            if deletion and deletion.at > entry.at:
                return True, deletion
        if has_reverts and entry.topic_id and compared.topic_id not in ("", entry.topic_id):
            return True, None
        return "partitions" in drift and _partition_count(compared.present) < _partition_count(entry.values), None

    def _is_restored(self, compared: Compared) -> bool:
        return self._authors is not None and self._authors.has_restored(compared.resource, compared.topic_id)

    def _knows_all_fields(self, compared: Compared) -> bool:
        """Whether a field that the record lacks was added. Release 0.7.0 recorded only the listed fields."""
        entry = self._entry(compared)
        return compared.is_complete or (compared.resource.kind == "topic" and bool(entry and entry.has_all_fields))

    def _stays(self, compared: Compared, difference: Difference) -> bool:
        """Whether the apply leaves the present value alone, even where drift is reverted."""
        if difference.declared is not None or compared.item is None:
            return False
        name = applied_name(compared.resource)
        return not self._removals.removes_field(name, difference.field, is_complete=compared.is_complete)

    def _is_edited(self, compared: Compared, difference: Difference) -> bool:
        """Whether the file has changed the field since the last apply."""
        entry, field = self._entry(compared), difference.field
        declared = stored_value(field, difference.declared)
        if not (entry and entry.declared):
            return False
        return not is_same(field, declared, entry.values.get(field), self._types)

    def _author(self, difference: Difference) -> JournalledPlan | None:
        return self._authors.of(difference) if self._authors else None

    def _entry(self, compared: Compared) -> Applied | None:
        """Return the last applied values, unless the resource had left both the files and the cluster."""
        entry = self._last.entries.get(applied_name(compared.resource))
        return entry if entry and entry.values and (entry.declared or compared.present) else None

    def _differences(self, compared: Compared) -> Iterator[Difference]:
        """Yield the differing fields. Of a resource that is missing, or that no file ever had, only the existence."""
        declared, present = compared.declared, compared.present
        is_missing = EXISTENCE in declared and not present
        is_stray = EXISTENCE in present and not declared and not self._entry(compared)
        fields: Iterable[str] = [EXISTENCE]
        if not (is_missing or is_stray):
            fields = dict.fromkeys((*declared, *(field for field in present if field not in OPTIONAL)))
        where = compared.item.where if compared.item else ""
        for field in fields:
            if not is_same(field, present.get(field), declared.get(field), self._types):
                yield Difference(
                    compared.resource, field, present.get(field), declared.get(field), compared.owner, where
                )

    def _is_drift(self, compared: Compared, difference: Difference) -> bool:
        entry, field = self._entry(compared), difference.field
        if entry is None or not _has_field(entry, field):
            return self._is_unrecorded_drift(compared, difference, entry)
        present = stored_value(field, difference.present)
        if is_same(field, present, entry.values.get(field), self._types):
            return False
        is_unconfirmed = field in entry.unconfirmed and is_same(field, present, entry.unconfirmed[field], self._types)
        if self._stays(compared, difference):
            return not is_unconfirmed  # the apply leaves the field alone, so the journal need not be read
        record = self._author(difference)
        if record is None or record.at <= entry.at:
            return not is_unconfirmed
        if not record.is_of_state_files:
            return True
        stores_values = bool(record.release)  # an apply by release 0.6.0 does not
        return stores_values and not is_unconfirmed

    def _is_unrecorded_drift(self, compared: Compared, difference: Difference, entry: Applied | None) -> bool:
        """Decide about a field that no apply has recorded. Its first declaration is an edit, unless an owner's first
        apply would give back withdrawn access, or release 0.6.0 would protect the present value."""
        is_stray = not compared.declared
        protects_records = self._last.keeps_unrecorded and _may_delete_records(difference)
        if (is_stray and self._has_any_apply) or protects_records:
            return True
        has_recorded_apply = bool(entry and entry.owner) or self._was_applied
        if has_recorded_apply or not self._authors:
            return False
        if difference.resource.kind in ("acl", "user") and difference.present is None and self._author(difference):
            return True  # the journal has its removal
        is_unmanaged = difference.declared is None and not (is_stray or compared.is_complete)
        return not is_unmanaged and self._authors.is_earlier_hotfix(difference)

    def new_entries(self, kept: Collection[tuple[Resource, str]]) -> Iterator[Applied]:
        """Yield the values of each declared resource after the apply. `kept`: the drift that stays."""
        for compared in self._resources:
            if item := compared.item:
                name = applied_name(compared.resource)
                old = self._entry(compared) or Applied(name)
                values, unconfirmed = self._values_after(compared, old, kept)
                earlier = self._removals.earlier_fields.get(name, ())
                undeclared = (field for field in compared.present if field not in (*compared.declared, *OPTIONAL))
                is_first_record = not old.owner
                new = old._replace(
                    values=values,
                    is_complete=compared.is_complete,
                    has_all_fields=old.has_all_fields or old.is_complete or compared.is_complete or is_first_record,
                    unconfirmed=unconfirmed,
                    declared=sorted(compared.declared),
                    dropped=sorted(field for field in undeclared if field in earlier),
                    description=prose(getattr(item.wanted, "description", "")),
                    subject_version=compared.versions[1],
                )
                drift = self._drift.get(compared.resource, {})
                stays = any(
                    (compared.resource, field) in kept or self._stays(compared, drift[field]) for field in drift
                )
                yield new if stays and old.topic_id else new._replace(topic_id=compared.topic_id)

    def _values_after(
        self, compared: Compared, old: Applied, kept: Collection[tuple[Resource, str]]
    ) -> tuple[Values, Values]:
        """Return the applied values after the apply, and those that the apply replaces."""
        drift = self._drift.get(compared.resource, {})
        values = {field: stored_value(field, value) for field, value in compared.declared.items()}
        if (compared.resource, EXISTENCE) in kept:
            return old.values or values, {}
        unconfirmed = {}
        for difference in self._differences(compared):
            field, present = difference.field, stored_value(difference.field, difference.present)
            stays = self._stays(compared, difference)
            if field in drift:
                remains_drift = stays or (compared.resource, field) in kept
                if remains_drift and _has_field(old, field):
                    values[field] = old.values.get(field)
            elif stays:
                values[field] = present
            else:
                unconfirmed[field] = present
        return {field: value for field, value in values.items() if value is not None}, unconfirmed


def _may_delete_records(difference: Difference) -> bool:
    """Whether the declared value replaces a topic's own cleanup policy, or lowers the topic's own retention."""
    if difference.resource.kind != "topic" or difference.present is None or difference.declared is None:
        return False
    if difference.field not in LIMITS:
        return difference.field == POLICY
    present, declared = as_integer(difference.present) or 0, as_integer(difference.declared) or 0
    if declared < 0:  # no limit
        return False
    return present < 0 or declared < present


def _partition_count(values: Mapping[str, str | None]) -> int:
    return as_integer(values.get("partitions")) or 0


def _with_author(difference: Difference, record: JournalledPlan | None) -> Difference:
    if record is None:
        return difference
    rules = tuple(dict.fromkeys(rule for override in record.overrides for rule in override["broken_rules"]))
    return difference._replace(author=Author(record.plan_id, record.by, record.at, record.login, rules))


def _flow_yaml(entry: Mapping[str, object]) -> str:
    return str(yaml.safe_dump(entry, default_flow_style=True, sort_keys=False, width=sys.maxsize)).strip()


def _has_field(entry: Applied, field: str) -> bool:
    """Whether the record has the field's last value. A restore writes a record without an owner, for a few fields."""
    return field in entry.values or (bool(entry.owner) and field not in OPTIONAL)
