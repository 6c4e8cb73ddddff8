"""Separates the edits of state files from drift, by comparing the files, the last applied values and the cluster.

Theory of operation
-------------------
A field whose present value differs from the file is an *edit* if the cluster still has the last applied value, and
otherwise *drift*, whichever tool made it and whether or not the file has changed too. A field without a last applied
value takes its present value for that, so a first apply sees only edits.

An apply stores its values before its first step, with the values that it replaces as `unconfirmed`. After a kill, both
count as applied. A successful apply drops the unconfirmed values.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import yaml

from logctl.admin.changes.config_values import Types
from logctl.admin.changes.drift import EXISTENCE, Author, Difference
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied, Values, applied_name
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.shapes import prose
from logctl.admin.state.authors import Authors
from logctl.admin.state.compared import Compared
from logctl.admin.team.field_values import OPTIONAL, is_same, stored_value


class LastApplied(NamedTuple):
    """What earlier applies have left. `sources` has the `Applied.source` of each file that is applied now."""

    entries: Mapping[str, Applied] = {}
    sources: Mapping[str, str] = {}
    authors: Callable[[Collection[Resource]], Authors] | None = None
    unshared: Collection[str] = ()
    """The entries that only this machine has, although the cluster is shared."""


class Comparison:
    """The drift of these resources. `deletes`: the apply also removes what the files do not declare."""

    def __init__(self, last: LastApplied, resources: Sequence[Compared], types: Types, *, deletes: bool) -> None:
        self._last, self._resources, self._types, self._deletes = last, resources, types, deletes
        self._authors = last.authors and last.authors({compared.resource for compared in resources})
        self._applies = {(entry.owner, entry.source) for entry in last.entries.values()}
        self.known_owners = {owner for owner, _ in self._applies}
        self._drift = {
            compared.resource: drift
            for compared in resources
            if (
                drift := {
                    entry.field: entry for entry in self._differences(compared) if self._is_drift(compared, entry)
                }
            )
        }

    def drift(self, *, with_added: bool = False) -> Iterator[Difference]:
        """Yield the drift that the apply would revert, with the authors that the journal has. `with_added`: also
        the added fields, which only --delete would remove."""
        for compared in self._resources:
            for entry in self._drift.get(compared.resource, {}).values():
                if entry.declared is not None or self._deletes or with_added:
                    entry = entry._replace(is_edited=self._is_edited(compared, entry))
                    record = self._author(entry)
                    if record and not record.is_of_state_files:
                        entry = entry._replace(author=Author(record.plan_id, record.by, record.at, record.login))
                    yield (
                        entry._replace(declaration=_flow_yaml(compared.entry))
                        if compared.entry
                        else compared.shown(entry)
                    )

    def edits(self) -> Iterator[Difference]:
        """Yield the other differences that the apply removes."""
        for compared in self._resources:
            drift = self._drift.get(compared.resource, {})
            edits = {entry.field: entry for entry in self._differences(compared) if entry.field not in drift}
            for entry in [edits[EXISTENCE]] if EXISTENCE in edits else edits.values():
                if entry.declared is not None or self._deletes:
                    yield compared.shown(entry)

    def _is_edited(self, compared: Compared, difference: Difference) -> bool:
        entry, field = self._entry(compared), difference.field
        declared = stored_value(field, difference.declared)
        return bool(entry and entry.declared and not is_same(field, declared, entry.values.get(field), self._types))

    def _author(self, difference: Difference) -> JournalledPlan | None:
        return self._authors.of(difference) if self._authors else None

    def _entry(self, compared: Compared) -> Applied | None:
        """Return the last applied values, unless the resource had left both the files and the cluster."""
        entry = self._last.entries.get(applied_name(compared.resource))
        return entry if entry and (entry.declared or compared.present) else None

    def _differences(self, compared: Compared) -> Iterator[Difference]:
        """Yield the differing fields. Of a resource that is missing, or that no file ever had, only the existence."""
        resource, owner, declared, present, is_complete, item, *_ = compared
        fields: Iterable[str] = {**declared, **{name: None for name in present if is_complete and name not in OPTIONAL}}
        is_missing = EXISTENCE in declared and not present
        if is_missing or (EXISTENCE in present and not declared and not self._entry(compared)):
            fields = [EXISTENCE]
        for field in fields:
            if not is_same(field, present.get(field), declared.get(field), self._types):
                yield Difference(
                    resource, field, present.get(field), declared.get(field), owner, item.where if item else ""
                )

    def _is_drift(self, compared: Compared, difference: Difference) -> bool:
        entry, field = self._entry(compared), difference.field
        if entry is None or not _has_field(entry, field):
            return not (entry and entry.owner) and self._is_unrecorded_drift(compared, difference)
        present = stored_value(field, difference.present)
        if is_same(field, present, entry.values.get(field), self._types):
            return False
        is_unconfirmed = field in entry.unconfirmed and is_same(field, present, entry.unconfirmed[field], self._types)
        if difference.declared is None and not self._deletes:
            return not is_unconfirmed  # the apply leaves the field alone, so the journal need not be read
        record = self._author(difference)
        if record and record.at > entry.at and not (record.is_of_state_files and record.release):
            return not record.is_of_state_files  # an apply by release 0.6.0 stores no values
        return not is_unconfirmed

    def _is_unrecorded_drift(self, compared: Compared, difference: Difference) -> bool:
        """Decide about a resource that no apply has recorded."""
        is_known = compared.owner in self.known_owners
        if is_known and not compared.declared:
            return True
        is_new_topic = compared.resource.kind == "topic" and not compared.present
        if is_known and (
            is_new_topic or not compared.item or (compared.owner, self._source(compared)) in self._applies
        ):
            return False
        return bool(self._authors and self._authors.is_earlier_hotfix(difference))

    def _source(self, compared: Compared) -> str:
        return self._last.sources.get(compared.item.entry.file, "") if compared.item else ""

    def new_entries(self, *, keeps: bool) -> Iterator[Applied]:
        """Yield the entries of the declared resources that the apply changes. `keeps`: the drift stays."""
        for compared in self._resources:
            if item := compared.item:
                name = applied_name(compared.resource)
                old = self._entry(compared) or Applied(name)
                values, unconfirmed = self._values_after(compared, old, keeps)
                file, description = os.path.basename(item.entry.file), getattr(item.wanted, "description", "")
                new = Applied(
                    name, values, compared.is_complete, unconfirmed, sorted(compared.declared), compared.owner
                )
                new = new._replace(file=prose(file), description=prose(description), source=self._source(compared))
                if new != old._replace(at="") or unconfirmed or name in self._last.unshared:
                    yield new

    def _values_after(self, compared: Compared, old: Applied, keeps: bool) -> tuple[Values, Values]:
        """Return the applied values after the apply, and those that the apply replaces."""
        drift = self._drift.get(compared.resource, {})
        wanted = {field: stored_value(field, value) for field, value in compared.declared.items()}
        if keeps and EXISTENCE in drift:
            return old.values or wanted, {}
        unmanaged = {field: value for field, value in old.values.items() if not (old.is_complete or field in OPTIONAL)}
        values, unconfirmed = {**({} if compared.is_complete else unmanaged), **wanted}, {}
        for _, field, present, declared, *_ in self._differences(compared):
            stays = declared is None and not self._deletes
            if field not in drift and stays:
                values[field] = stored_value(field, present)
            elif field not in drift:
                unconfirmed[field] = stored_value(field, present)
            elif (keeps or stays) and _has_field(old, field):
                values[field] = old.values.get(field)
        return {field: value for field, value in values.items() if value is not None}, unconfirmed

    def retired_entries(self, declared: Collection[str], owners: Collection[str]) -> Iterator[Applied]:
        """Yield the entries of the resources that have left these files. Their values stay, for a later --delete."""
        sources = set(self._last.sources.values()) - {""}
        deleted = {applied_name(compared.resource) for compared in self._resources if not compared.item}
        for name, entry in self._last.entries.items():
            has_left = name in deleted or (entry.source in sources and entry.owner in owners and name not in declared)
            if has_left and entry.declared:
                yield entry._replace(declared=[], description="")


def _flow_yaml(entry: Mapping[str, object]) -> str:
    return str(yaml.safe_dump(entry, default_flow_style=True, sort_keys=False, width=sys.maxsize)).strip()


def _has_field(entry: Applied, field: str) -> bool:
    return field in entry.values or (entry.is_complete and field not in OPTIONAL)
