"""Stores what state files last applied to each resource, and who owns the resource.

Any writer of the team's topic can forge an entry. An entry therefore only decides whether a difference between a file
and the cluster is an edit or drift, and what --prune previews; none of its values is ever sent to the cluster.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.declarations import DeclarationStore, StoredDeclaration
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.shapes import FLAG, integer, list_of, mapping_of, nullable, object_of, prose, text
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.routing import Cluster

Values = Mapping[str, str | None]
"""The fields of a resource, such as settings or limits; None stands for a field that is not set."""


class Claim(NamedTuple):
    """An owner's declaration of a resource. `state/locations.py` and `state/owners.py` explain the fields."""

    owner: str
    source: str = ""
    """A digest of the command's path and parameters. Release 0.7.0 stores no further field."""
    tree: str = ""
    path: str = ""
    parameters: str = ""
    group: str = ""
    heir: str = ""
    dropped_by: str = ""


class Applied(NamedTuple):
    """The last applied values of one resource. `name` is 'KIND/RESOURCE'."""

    name: str
    values: Values = MappingProxyType({})
    is_complete: bool = False
    """The file manages all settings. Release 0.8.0 reads this field, so it is still written."""
    unconfirmed: Values = MappingProxyType({})
    """The earlier values of the fields that an unfinished apply was changing."""
    declared: Sequence[str] = ()
    """The fields that the file names; empty once the resource has left the files."""
    owner: str = ""
    file: str = ""
    description: str = ""
    source: str = ""
    at: str = ""
    other_owners: Mapping[str, str] = {}
    """The further owners that declare the resource, each with its `source`."""
    dropped: Sequence[str] = ()
    """The fields that the file named earlier, and that may still be set."""
    locations: Mapping[str, Mapping[str, str]] = {}
    """By owner, the further fields of the claim."""
    unmerged: Mapping[str, str | None] = {}
    """The fields that files outside the default branch have changed, with their earlier declared values.
    `state/unmerged.py` explains this field and the next three."""
    unmerged_by: str = ""
    unmerged_versions: Sequence[str] = ()
    unmerged_branch: str = ""
    topic_id: str = ""
    """The id that the topic had when an apply last left the topic without drift."""
    has_all_fields: bool = False
    """`values` has had every setting since the first apply, which release 0.7.0 did not ensure."""
    subject_version: int = 0
    """The version of a subject that has the declared schema; 0 where unknown."""

    def claims(self) -> list[Claim]:
        """Return the claims, first that of `owner`."""
        sources = {self.owner: self.source, **self.other_owners} if self.owner else {}
        return [Claim(owner, source, **self.locations.get(owner, {})) for owner, source in sources.items()]

    def with_claims(self, claims: Sequence[Claim]) -> Applied:
        if list(claims) == self.claims():
            return self
        first, *others = claims
        file = first.path.rpartition("/")[2] or (self.file if first.owner == self.owner else "")
        locations = {
            claim.owner: {name: value for name in _LOCATION if (value := getattr(claim, name))} for claim in claims
        }
        other_owners = {claim.owner: claim.source for claim in others}
        return self._replace(
            owner=first.owner, source=first.source, file=prose(file), other_owners=other_owners, locations=locations
        )


_LOCATION: Final = ("tree", "path", "parameters", "group", "heir", "dropped_by")
_VALUES: Final = mapping_of(text, nullable(text))
_SHAPE: Final = object_of(
    {"name": text, "values": _VALUES},
    is_complete=FLAG,
    has_all_fields=FLAG,
    subject_version=integer(0, 2**31 - 1),
    unconfirmed=_VALUES,
    declared=list_of(text),
    dropped=list_of(text),
    locations=mapping_of(text, object_of({}, **dict.fromkeys(_LOCATION, prose))),
    unmerged=_VALUES,
    unmerged_by=prose,
    unmerged_versions=list_of(prose),
    owner=text,
    other_owners=mapping_of(text, prose),
    **dict.fromkeys(("file", "description", "source", "at", "unmerged_branch", "topic_id"), prose),
)


def applied_from(entry: Mapping[str, Any]) -> Applied:
    """Read a stored entry. Raises ValueError."""
    applied = Applied(**{"unconfirmed": {}, **_SHAPE(entry)})
    return applied._replace(unmerged_versions=tuple(applied.unmerged_versions))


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
