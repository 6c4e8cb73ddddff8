"""Records every owner of a resource, so that one owner's --delete can spare the resources of another owner.

Several owners may declare one ACL, and a topic that moves to another owner stands in two files for a while. The
resource's one entry of applied values names the first owner, and the others in `other_owners`.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.drift import EXISTENCE, OnDrift
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied, applied_name
from logctl.admin.journal.shapes import prose
from logctl.admin.listings.wording import join_names
from logctl.admin.state.compared import resource_of
from logctl.admin.state.files import Declared
from logctl.admin.state.three_way import LastApplied


def entry_name(rule: object) -> str:
    """Return the name of an ACL's applied values."""
    return applied_name(Resource("acl", str(rule)))


def recorded_owners(entry: Applied | None) -> dict[str, str]:
    """Return the owners whose last apply declared the resource, each with its `Applied.source`."""
    return {entry.owner: entry.source, **entry.other_owners} if entry and entry.owner and entry.declared else {}


def with_all_owners(
    entries: Iterable[Applied],
    declared: Declared,
    last: LastApplied,
    deletable: Iterable[Rule],
    deleted: Collection[str],
) -> Iterator[Applied]:
    """Yield the entries that an apply stores, with all owners of each resource.

    `deletable`: the existing ACLs, with --delete; an owner then gives up those in its scope that it does not declare,
    whichever file declared them. `deleted`: the entries that the apply removes."""
    changed = {entry.name: entry for entry in entries}
    files: dict[str, dict[str, str]] = {}
    for item in (*declared.items, *declared.repeated_acls):
        files.setdefault(applied_name(resource_of(item.kind, str(item.wanted))), {})[item.owner] = item.entry.file
    applying, sources = {owner.name for owner in declared.owners}, set(last.sources.values())
    rules, deleted = {entry_name(rule): rule for rule in deletable}, set(deleted)
    for name, entry in {**last.entries, **changed}.items():
        old, declaring = last.entries.get(name), files.get(name, {})
        earlier = recorded_owners(old)
        if len(earlier | declaring) < 2 or name in deleted:
            if name in changed:
                yield entry
            continue
        claimants = set(declared.claimants("acls", rules[name]) if name in rules else ())
        is_acl = name.startswith(entry_name(""))
        renamed = () if is_acl else {last.sources.get(file) for file in declaring.values()}
        owners = {
            owner: source
            for owner, source in earlier.items()
            if owner in declaring
            or not ((source in sources or owner in claimants) if owner in applying else source in renamed)
        }
        owners |= {owner: last.sources.get(file, "") for owner, file in declaring.items()}
        new = entry._replace(declared=[], other_owners={}, at="")
        if first := next(iter(owners if is_acl else declaring or owners), None):
            file = declaring.get(first, old.file if old and old.owner == first else "")
            new = new._replace(declared=entry.declared or [EXISTENCE], owner=first, file=prose(os.path.basename(file)))
            new = new._replace(source=owners.pop(first), other_owners=owners)
        if not old or new != old._replace(at="") or (name in changed and (new.unconfirmed or name in last.unshared)):
            yield new


def with_other_owners(declared: Declared, last: LastApplied, on_drift: str | None) -> Declared:
    """Return the declarations with the resources that other owners last applied. That record can be outdated or forged,
    so --delete names such resources, and deletes them with --on-drift revert."""
    applying = {owner.name for owner in declared.owners}
    others = {name: recorded_owners(entry).keys() - applying for name, entry in last.entries.items()}
    names = {name: join_names(sorted(map(prose, owners))) for name, owners in others.items() if owners}
    return declared._replace(other_owners=names, spares_others=on_drift != OnDrift.REVERT)
