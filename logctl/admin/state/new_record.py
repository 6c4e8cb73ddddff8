"""Computes how an apply changes the applied record."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from logctl.admin.journal.applied import Applied, applied_name
from logctl.admin.state.files import resource_of
from logctl.admin.state.kind_plan import KindPlan
from logctl.admin.state.owners import Ownership
from logctl.admin.state.three_way import LastApplied
from logctl.admin.state.unmerged import is_unmerged_removal


def new_record(
    last: LastApplied,
    ownership: Ownership,
    values: Iterable[Applied],
    parts: Sequence[KindPlan],
    unseen: set[str],
    *,
    deletes: bool,
) -> tuple[list[Applied], list[str]]:
    """Return the entries that the apply changes, and the names of those that it removes at its end. `unseen`: the
    records of the resources that the cluster did not report."""
    removed = {applied_name(resource_of(kind, str(thing))) for part in parts for kind, thing, _ in part.removed}
    existing = {name for part in parts for name in part.still_recorded}
    gone = set(ownership.left_behind()) - existing - unseen
    shared = {name for part in parts for name in part.of_others if deletes}
    if last.checkout.differs:
        gone -= {name for name in gone if is_unmerged_removal(last.entries[name])}
    entries = []
    for entry in ownership.with_claims({entry.name: entry for entry in values}, shared.__contains__):
        old = last.entries.get(entry.name)
        if entry.name in removed and (removal := last.checkout.removal_record(entry)):
            entries.append(removal._replace(at=""))
            removed.remove(entry.name)
            continue
        is_own = entry.name in ownership.declared_names
        if entry != old or (is_own and (entry.unconfirmed or entry.name in last.unshared)):
            entries.append(entry._replace(at=""))
    forgotten = (removed | gone) & last.entries.keys()
    entries = [entry for entry in entries if entry.name not in gone]
    if last.commits.missing or not last.checkout.differs:  # whoever confirms outdated files is not asked again
        entries += [
            record for record in last.commits.records if entries or forgotten or record.name not in last.entries
        ]
    return entries, sorted(forgotten)
