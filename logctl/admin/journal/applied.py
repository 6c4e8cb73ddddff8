"""Stores what state files last applied to each resource, and who owns the resource.

Any writer of the team's topic can forge an entry. An entry therefore only decides whether a difference between a file
and the cluster is an edit or drift, and what --prune previews; none of its values is ever sent to the cluster.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import itemgetter
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.declarations import DeclarationStore, StoredDeclaration
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.shapes import FLAG, integer, list_of, mapping_of, nullable, object_of, prose, text
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.routing import Cluster

Values = Mapping[str, str | None]
"""The fields of a resource, such as settings or limits; None stands for a field that is not set."""


class Applied(NamedTuple):
    """The last applied values of one resource. `name` is 'KIND/RESOURCE'."""

    name: str
    values: Values = MappingProxyType({})
    is_complete: bool = False
    """The file manages all settings."""
    unconfirmed: Values = MappingProxyType({})
    """The earlier values of the fields that an unfinished apply was changing."""
    declared: Sequence[str] = ()
    """The fields that the file names; empty once the resource has left the files."""
    owner: str = ""
    file: str = ""
    description: str = ""
    at: str = ""
    other_owners: Mapping[str, str] = {}
    """The further owners of an ACL, as keys."""
    dropped: Sequence[str] = ()
    """The fields that the file named earlier, and that may still be set."""
    locations: Mapping[str, Mapping[str, str]] = {}
    """By owner, where release 0.8.0 has found the declaration."""
    topic_id: str = ""
    """The id that the topic had when an apply last left the topic without drift."""
    has_all_fields: bool = False
    """`values` has had every setting since the first apply, which release 0.7.0 did not ensure."""
    subject_version: int = 0
    """The version of a subject that has the declared schema; 0 where unknown."""

    @property
    def owners(self) -> list[str]:
        return [self.owner, *self.other_owners] if self.owner else []

    def with_owners(self, owners: Sequence[str]) -> Applied:
        first, *others = owners
        return self._replace(
            owner=first,
            file=self.file if first == self.owner else "",
            other_owners=dict.fromkeys(others, ""),
            locations={owner: self.locations[owner] for owner in owners if owner in self.locations},
        )


class Home(NamedTuple):
    """Where an owner's files were last applied from (`state/homes.py`). `sources`: paths, each with the parameters."""

    place: str
    sources: frozenset[str]
    branch: str = ""
    commit: str = ""
    time_s: int = 0

    @property
    def text(self) -> str:
        return prose(f"{', '.join(sorted(self.sources))} of {self.place}")

    @property
    def has_unknown_files(self) -> bool:
        return self.sources >= _EARLIER

    def entry(self, owner: str) -> Applied:
        values = self._asdict() | {"sources": "\n".join(sorted(self.sources)), "time_s": str(self.time_s)}
        return Applied(f"{HOME}{owner}", values, unconfirmed={}, declared=[], dropped=[])


def home_of(
    owner: str,
    entries: Mapping[str, Applied],
    names: Collection[str],
    here: Home,
    addresses: Sequence[str],
    *,
    lacking: Collection[str],
) -> Home | None:
    """Return an owner's recorded home. `names`: the owner's resources.

    Releases before 0.9.0 recorded no home. There it is `here`, unless the resources came from another repository than
    those at the `addresses`. It has further files if a resource that those here are `lacking` was last declared."""
    if entry := entries.get(f"{HOME}{owner}"):
        place, sources, branch = (entry.values.get(field) or "" for field in ("place", "sources", "branch"))
        return Home(place, frozenset(sources.splitlines()), prose(branch), *_commit(entry, "commit", "time_s"))
    if not names:
        return None
    found = [entries[name].locations.get(owner, {}) for name in names]
    folders = {
        (one["tree"], one.get("path", "").rpartition("/")[0] or ".", one.get("parameters", ""))
        for one in found
        if one.get("tree", "").startswith("git:")
    }
    trees = {f"git:{_digest(re.split(r'[/:\\]+', address.rpartition('@')[2])[-2:])}" for address in addresses}
    records = filter(None, (entries.get(f"commit/{_digest(folder)}") for folder in folders))
    commit, time_s = max((_commit(record, "id", "time") for record in records), key=itemgetter(1), default=("", 0))
    if not {tree for tree, _, _ in folders} <= trees:
        return Home("another repository", _EARLIER)
    is_whole = here.sources and not any(entries[name].declared for name in lacking)
    return Home(here.place, here.sources if is_whole else here.sources | _EARLIER, "", commit, time_s)


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:12]


def _commit(entry: Applied, id_field: str, time_field: str) -> tuple[str, int]:
    """Return the id and the time of a recorded commit; ('', 0) if they are malformed."""
    found = re.fullmatch(
        r"([0-9a-f]{40,64}) ([0-9]{1,18})", f"{entry.values.get(id_field)} {entry.values.get(time_field)}"
    )
    return (found[1], int(found[2])) if found else ("", 0)


HOME: Final = "owner/"
"""Begins the name of the entry that has an owner's home."""
_EARLIER: Final = frozenset(["the files that an earlier release has applied"])
_VALUES: Final = mapping_of(text, nullable(text))
_SHAPE: Final = object_of(
    {"name": text, "values": _VALUES},
    is_complete=FLAG,
    has_all_fields=FLAG,
    subject_version=integer(0, 2**31 - 1),
    unconfirmed=_VALUES,
    declared=list_of(text),
    dropped=list_of(text),
    locations=mapping_of(text, object_of({}, tree=prose, path=prose, parameters=prose)),
    unmerged=_VALUES,
    owner=text,
    other_owners=mapping_of(text, prose),
    **dict.fromkeys(("file", "description", "at", "topic_id"), prose),
)


def applied_from(entry: Mapping[str, Any]) -> Applied:
    """Read a stored entry. Raises ValueError.

    Release 0.8.0 recorded a hotfix from a working copy, and kept the earlier values in `unmerged`. These count as the
    applied values, so that the hotfix is drift."""
    fields = _SHAPE(entry)
    earlier, applied = fields.pop("unmerged", {}), Applied(**{"unconfirmed": {}, **fields})
    if not earlier:
        return applied
    if earlier.get(EXISTENCE, "") is None:
        return Applied(applied.name, {}, unconfirmed={}, at=applied.at)
    values = {field: value for field, value in {**applied.values, **earlier}.items() if value is not None}
    return applied._replace(values=values, declared=sorted(values.keys() & {*applied.declared, *earlier}))


def applied_name(resource: Resource) -> str:
    return f"{resource.kind}/{resource.name}"


APPLIED: Final = DeclarationStore("applied-values", applied_from, outage_name="last applied values")


def newest_entries(stored: Iterable[StoredDeclaration[Applied]]) -> dict[str, Applied]:
    """Return the entries by name; of a shared and a local entry, the newer."""
    return {entry.name: entry for entry, _ in sorted(stored, key=lambda pair: pair.declaration.at)}


def note_replaced_settings(cluster: Cluster, topic: str, earlier: Values) -> None:
    """Make settings that logctl has chosen for a topic count as drift, also for a first apply. A failure only warns."""
    name = applied_name(Resource("topic", topic))
    try:
        entry = newest_entries(APPLIED.stored(cluster)).get(name, Applied(name, {}, unconfirmed={}))
        if not entry.owner:
            APPLIED.add(cluster, [entry._replace(values={**entry.values, **earlier}, at=entry_time())])
    except LogctlError as error:
        cluster.warn_operator(f"state files may lower the retention of topic {topic} again: {error.message}")
