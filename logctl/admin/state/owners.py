"""Decides from the applied record whose each resource is, and what the files have dropped.

Theory of operation
-------------------
Each owner that declares a resource has one *claim* on the resource, which says from which file (`locations.py`). The
claims that one command stores share a *group*, which later commands on these files inherit.

A command *renews* the claims of the files that it reads or that were deleted from its folders, if the group is the
command's own. A group is the command's own if one of its owners is still in these files, or if the files declare at
least half of its resources, as after the renaming of an owner. Where the files cannot be recognised, the command must
have the same arguments as before, and a resource and its owner in common with the group.

A resource whose claim is renewed, but which no file declares, is *dropped*. When its last claim is dropped, the
resource is *left behind*: its record stays until the resource is gone, or `unmanaged` lets go of the resource.

A declaration replaces its owner's earlier claim, and the claims of files and owners that have vanished. If that leaves
other resources to a file that was not read, their claims get this group as their *heir*, and each plan names them until
that file is applied again. A plan also names the resources that another group applied from the paths that the command
reads. Neither are removed without --take-over.

A dropped resource stays while another owner's claim holds, and the plan says so. If that claim's file is in no
repository, the file is often a discarded export. The claim then gets this group as `dropped_by`, and each plan names
the resource until that file is applied again.

A file is *outside* if it is in no repository, and declares a resource that the same owner has applied from a
repository's default branch. Its apply is a hotfix: the repository keeps its claims, and is the heir of the file's other
claims.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.journal.applied import Applied, Claim, applied_name
from logctl.admin.journal.shapes import prose
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.state.entries import DeclaredUser
from logctl.admin.state.files import Declared, Item, items_if_valid, resource_of
from logctl.admin.state.foreign_topics import STRIMZI
from logctl.admin.state.locations import REPOSITORY, FileLocations, digest, folder_of, repository_text
from logctl.admin.state.removals import Removals
from logctl.admin.state.unmerged import is_unmerged_removal
from logctl.common.errors import UsageError
from logctl.common.system.shell_words import quote


def name_of(item: Item) -> str:
    """Return the name of an item's applied record."""
    return applied_name(resource_of(item.kind, str(item.wanted)))


def _group_of(claim: Claim) -> str:
    """Return the claim's group. Release 0.7.0 stored none, and has no name for stdin."""
    return claim.group or (claim.source and f"{claim.source}/{claim.owner}")


def _resources_text(names: Collection[str]) -> str:
    return join_names(sorted(prose(name.replace("/", " ", 1)) for name in names))


class Rivals(NamedTuple):
    """The other owners that declare a resource. `have_overruled`: these files had a claim too, and one of the other
    owners applied last."""

    owners: Sequence[str]
    have_overruled: bool


class Ownership:
    """The claims of the record, as the declared files see them. `taken_over`: owners and files whose claims count as
    renewed. Raises UsageError for such a name that the record lacks."""

    def __init__(
        self,
        declared: Declared,
        entries: Mapping[str, Applied],
        locations: FileLocations | None = None,
        taken_over: Sequence[str] = (),
    ) -> None:
        self._declared, self._entries, self._locations = declared, entries, locations or FileLocations()
        self._owners = {owner.name for owner in declared.owners}
        self._positions: dict[Path, dict[str, str]] = {}
        self._items: dict[str, list[Item]] = {}
        for item in (*declared.items, *declared.repeated_acls):
            self._items.setdefault(name_of(item), []).append(item)
        self._claims = {name: entry.claims() for name, entry in entries.items()}
        self._names: dict[Claim, list[str]] = {}
        for name, claims in self._claims.items():
            for claim in claims:
                self._names.setdefault(claim, []).append(name)
        self._replaced_owners = self._mostly_declared()
        self._renewed = self._renewed_claims()
        groups = {claim.group for claim in self._renewed} - {""}
        self._group = min(groups, default="") or digest([sorted(self._owners), sorted(self._items)])
        self._groups = groups | {self._group}
        self._adopted = self._claims_named(taken_over)
        self._renewed |= self._adopted

    @cached_property
    def repository_claims(self) -> dict[tuple[str, str], Claim]:
        """The claims of repositories on the resources that an outside file declares, by resource and owner."""
        return {
            (name, claim.owner): claim
            for name, own, claim in self._replaced_claims()
            if not own.tree.startswith(REPOSITORY) and folder_of(claim).record in self._entries
        }

    def claims_of_other_repositories(self) -> list[Claim]:
        """Return the claims that the same owners have on the declared resources from other repositories."""
        return [claim for _, _, claim in self._replaced_claims() if self._locations.is_in_other_repository(claim)]

    def _replaced_claims(self) -> Iterator[tuple[str, Claim, Claim]]:
        """Yield each declared resource that the same owner last applied from another file, with the claim of these
        files and the claim of the other file."""
        for name, items in self._items.items():
            for claim in self._claims.get(name, ()):
                if claim not in self._renewed and self._entries[name].declared:
                    for item in (item for item in items if item.owner == claim.owner):
                        yield name, self._locations.claim(item.owner, item.entry.file), claim

    @property
    def was_applied(self) -> bool:
        """Whether an apply of these files is recorded."""
        return bool(self._renewed)

    # -- which claims the command renews -------------------------------------------------------------------------------

    def _mostly_declared(self) -> set[tuple[str, str]]:
        """Return the groups and owners of which the files declare at least half of the resources."""
        held, taken = Counter[tuple[str, str]](), Counter[tuple[str, str]]()
        for claim, names in self._names.items():
            held[_group_of(claim), claim.owner] += sum(bool(self._entries[name].declared) for name in names)
            taken[_group_of(claim), claim.owner] += sum(name in self._items for name in names)
        return {key for key, count in taken.items() if count and 2 * count >= held[key]}

    def _is_replaced(self, claim: Claim) -> bool:
        return (_group_of(claim), claim.owner) in self._replaced_owners

    def _renewed_claims(self) -> set[Claim]:
        candidates, own_groups = [], set()
        for claim, names in self._names.items():
            has_same_owner = claim.owner in self._owners
            if self._locations.is_read(claim):
                is_own = has_same_owner or self._is_replaced(claim)
            elif self._locations.may_be_read(claim):
                is_own = has_same_owner and any(name in self._items for name in names)
            else:
                continue
            candidates.append(claim)
            if is_own:
                own_groups.add(_group_of(claim))
        return {claim for claim in candidates if _group_of(claim) in own_groups - {""}}

    def _claims_named(self, words: Sequence[str]) -> set[Claim]:
        found: set[Claim] = set()
        for word in words:
            path = os.path.normpath(word).replace(os.sep, "/")
            named = {claim for claim in self._names if word == claim.owner or f"/{claim.path}".endswith(f"/{path}")}
            named |= {claim for claim in self._names if claim.path == path}
            is_other_owner = word not in self._owners
            named = {
                claim for claim in named if self._is_within_reach(claim) or (is_other_owner and word == claim.owner)
            }
            if not named:
                owners = join_names(sorted({prose(claim.owner) for claim in self._names})) or "none"
                raise UsageError(
                    f"--take-over {word}: no apply of such an owner or file is recorded for this repository and these "
                    "parameters",
                    f"owners: {owners}",
                )
            found |= named
        return found

    def _is_within_reach(self, claim: Claim) -> bool:
        """Whether a path or an owner of these files can mean the claim. Other repositories and other parameters use
        the same names, so their claims count only if a plan would name them."""
        is_elsewhere = self._locations.is_in_other_repository(claim) or self._locations.has_other_parameters(claim)
        return not is_elsewhere or self._may_be_superseded(claim)

    def _is_dropped(self, name: str, claim: Claim) -> bool:
        is_unread_access = claim.owner == STRIMZI and not name.startswith("topic/") and not self._declared.reads_users
        return claim in self._renewed and name not in self._items and not is_unread_access

    def _has_vanished(self, claim: Claim) -> bool:
        """Whether the claim's file was renamed or deleted, or its owner was renamed."""
        is_renamed = bool(claim.source) and self._locations.may_be_read(claim) and self._is_replaced(claim)
        return claim in self._renewed or is_renamed or self._locations.is_gone(claim)

    def _remaining_claims(self, name: str) -> list[Claim]:
        """Return the claims of other files that still hold after the apply."""
        claims = self._claims.get(name, [])
        if name not in self._items:
            return [claim for claim in claims if not self._is_dropped(name, claim)]
        if not (claims and self._entries[name].declared):
            return []
        declaring = {item.owner for item in self._items[name]}
        return [claim for claim in claims if claim.owner not in declaring and not self._has_vanished(claim)]

    def rivals(self) -> dict[str, Rivals]:
        """Return the declared topics, quotas and users on which the claim of another owner still holds."""
        found = {}
        for name, items in self._items.items():
            if items[0].kind not in ("topics", "quotas", "users"):
                continue
            if others := [claim for claim in self._remaining_claims(name) if not self._has_left_file(name, claim)]:
                claims = self._claims[name]
                had_claim = any(claim.owner == items[0].owner or claim in self._renewed for claim in claims)
                found[name] = Rivals(sorted(prose(claim.owner) for claim in others), had_claim and claims[0] in others)
        return found

    # -- what may be removed -------------------------------------------------------------------------------------------

    @cached_property
    def _left_behind(self) -> dict[str, Claim]:
        return {
            name: claims[0]
            for name, claims in self._claims.items()
            if claims and name not in self._items and not self._remaining_claims(name)
        }

    def removals(self, asked: Removals) -> Removals:
        """Return the options of the command with what the record says."""
        return asked._replace(
            left_behind={
                name: prose(claim.owner)
                for name, claim in self._left_behind.items()
                if not is_unmerged_removal(self._entries[name])
            },
            earlier_fields={name: fields for name in self._items if (fields := self.earlier_fields(name))},
            holder=self._holder,
        )

    def earlier_fields(self, name: str) -> frozenset[str]:
        """Return the settings, limits and mechanisms that these files or their owners have declared for a resource."""
        entry, wanted = self._entries.get(name), self._items[name][0].wanted
        if entry is None or not self._claims[name] or (isinstance(wanted, DeclaredUser) and not wanted.mechanisms):
            return frozenset()
        claim = self._claims[name][0]
        is_of_other_owner = claim in self._remaining_claims(name) and not self._has_left_file(name, claim)
        return frozenset() if is_of_other_owner else frozenset((*entry.declared, *entry.dropped))

    def _has_left_file(self, name: str, claim: Claim) -> bool:
        """Whether the claim's file is in this tree, and declares only other resources."""
        file = self._locations.local_file(claim)
        positions = self._positions_in(file) if file else {}
        return bool(positions) and name not in positions

    def _positions_in(self, file: Path) -> dict[str, str]:
        """Return where a file declares each resource; nothing for a file that is missing or invalid."""
        if file not in self._positions:
            items = items_if_valid(str(file), self._declared.parameters) if file.is_file() else []
            self._positions[file] = {name_of(item): item.where for item in items}
        return self._positions[file]

    def _holder(self, name: str) -> str:
        """Return which other file declares a resource that these files do not, as a clause; else ''."""
        entry, claims = self._entries.get(name), self._claims.get(name, [])
        others = self._remaining_claims(name) if entry and entry.declared else []
        if owners := {prose(claim.owner) for claim in others if self._is_foreign(claim)}:
            return f"the last apply of owner {join_names(sorted(owners))} declared"
        if claims and (where := self._declared_nearby.get(name)):
            return f"{where} declares"
        return ""

    def _is_foreign(self, claim: Claim) -> bool:
        return claim.owner not in self._owners or self._locations.is_in_other_repository(claim)

    @cached_property
    def _declared_nearby(self) -> dict[str, str]:
        """Return the positions of the declarations in the recorded files of this tree and in the files beside those
        that are read, because an entry may have moved to a file whose apply comes later. A file that mostly declares
        the same resources as these files is an earlier version, or is meant for another cluster."""
        recorded = {self._locations.local_file(claim) for claim in self._names if claim not in self._renewed}
        renewed = set(map(self._locations.local_file, self._renewed))
        found: dict[str, str] = {}
        for file in sorted({*filter(None, recorded), *self._locations.unread_siblings()} - renewed):
            positions = self._positions_in(file)
            others = positions.keys() - self._left_behind.keys()
            if 2 * len(others & self._items.keys()) <= len(others):
                found |= positions
        return found

    # -- the claims of files that are not read -------------------------------------------------------------------------

    @cached_property
    def _inherited(self) -> set[Claim]:
        """Return the claims of the unread files whose other claims the apply replaces."""
        replaced = {
            claim
            for name in self._items
            for claim in self._claims.get(name, ())
            if claim not in self._renewed and claim not in self._remaining_claims(name) and self._entries[name].declared
        }
        return {claim for claim in replaced if claim.source} - {*self.repository_claims.values()}

    def doubts(self) -> Iterator[str]:
        """Yield a warning for each unread file whose resources these files may have left behind."""
        by_file: dict[tuple[str, str, str], list[str]] = {}
        for claim, names in self._names.items():
            if claim not in self._renewed and self._may_be_superseded(claim):
                rest = by_file.setdefault((claim.owner, claim.path, self._file_text(claim)), [])
                rest += (name for name in names if name not in self._items and self._is_in_doubt(name))
        for (owner, path, file), names in sorted(by_file.items()):
            if names:
                yield (
                    f"owner {prose(owner)} applied {counted(len(names), 'resource')} that these files do not declare, "
                    f"from {file}: {_resources_text(names)}; if that file is no longer in use, add "
                    f"--take-over {quote(prose(path or owner))} once, and --prune to remove the resources"
                )
        yield from self._held_warnings({name for names in by_file.values() for name in names})

    def _held_warnings(self, named: Collection[str]) -> Iterator[str]:
        """Yield a warning for each owner whose claims hold resources that these files have dropped. `named`: the
        resources that other warnings name."""
        held: dict[tuple[str, str], list[str]] = {}
        for name in (name for name in self._claims if name not in self._items and name not in named):
            for claim in self._remaining_claims(name):
                if claim.dropped_by in self._groups or self._has_dropped(name):
                    held.setdefault((claim.owner, self._file_text(claim)), []).append(name)
        for (owner, file), names in sorted(held.items()):
            stays = f"these files no longer declare {_resources_text(names)}, which {'stay' if names[1:] else 'stays'}"
            sentence = f"{stays} because of the declaration by owner {prose(owner)} in {file}"
            if owner not in self._owners:
                sentence += (
                    f"; if no file of that owner is in use, add --take-over {quote(prose(owner))} once, and --prune to "
                    f"remove {'them' if names[1:] else 'it'}"
                )
                if others := self._only_of(owner).difference(names):
                    sentence += f" together with {counted(len(others), 'other resource')} of that owner"
            yield sentence

    def _has_dropped(self, name: str) -> bool:
        return any(self._is_dropped(name, claim) for claim in self._claims.get(name, ()))

    def _only_of(self, owner: str) -> set[str]:
        """Return the undeclared resources on which only this owner's claim holds."""
        names = {name for claim, names in self._names.items() if claim.owner == owner for name in names}
        return {name for name in names - self._items.keys() if len(self._remaining_claims(name)) == 1}

    def _file_text(self, claim: Claim) -> str:
        path, is_elsewhere = prose(claim.path) or "another file", self._locations.is_in_other_repository(claim)
        return f"{path} of {repository_text(claim, self._entries)}" if is_elsewhere else path

    def _is_in_doubt(self, name: str) -> bool:
        is_removed = is_unmerged_removal(self._entries[name])
        return not is_removed and all(map(self._may_be_superseded, self._remaining_claims(name)))

    def _may_be_superseded(self, claim: Claim) -> bool:
        if claim in self._inherited or claim.heir in self._groups or self._locations.is_read(claim):
            return True
        has_same_arguments = self._locations.may_be_read(claim) and bool(claim.source or not self._items)
        return claim.owner in self._owners and (has_same_arguments or self._locations.is_gone(claim))

    # -- the record after the apply ------------------------------------------------------------------------------------

    @property
    def declared_names(self) -> Collection[str]:
        return self._items.keys()

    def left_behind(self) -> Collection[str]:
        return self._left_behind.keys()

    def with_claims(self, changed: Mapping[str, Applied], is_given_up: Callable[[str], bool]) -> Iterator[Applied]:
        """Yield each entry with its claims after the apply. `changed` has the new values. `is_given_up`: whether the
        owners end their claims on a resource that they share, whichever of their files declared the resource."""
        for name, entry in {**self._entries, **changed}.items():
            claims = [self._with_heir(claim) for claim in self._remaining_claims(name)]
            if (items := self._items.get(name)) and name not in changed:  # its restore is unfinished, or it is skipped
                yield entry
            elif items:
                yield self._with_first_claim(entry, [self._own_claim(name, item) for item in items], claims, items[0])
            elif claim := self._left_behind.get(name):
                dropped = sorted({*entry.declared, *entry.dropped} - {EXISTENCE})
                yield entry._replace(declared=[], dropped=dropped, description="").with_claims([self._kept(claim)])
            else:
                claims = [*map(self._with_dropped_by, claims)] if self._has_dropped(name) else claims
                foreign = [claim for claim in claims if claim.owner not in self._owners]
                yield entry.with_claims(foreign if foreign and is_given_up(name) else claims)

    def _own_claim(self, name: str, item: Item) -> Claim:
        """Return the claim of the item's owner after the apply."""
        heir = next((claim.group for claim in self.repository_claims.values()), "")
        claim = self._locations.claim(item.owner, item.entry.file)._replace(group=self._group, heir=heir)
        return self.repository_claims.get((name, item.owner), claim)

    def _with_dropped_by(self, claim: Claim) -> Claim:
        return claim if claim.tree.startswith(REPOSITORY) else claim._replace(dropped_by=self._group)

    def _with_first_claim(self, entry: Applied, own: list[Claim], others: list[Claim], item: Item) -> Applied:
        """Return the entry with its owners. The first claim names the owner. An ACL's owners keep their order, so that
        a repetition stores nothing."""
        claims = [*own, *others]
        if item.kind == "acls":
            earlier = [claim.owner for claim in self._claims.get(entry.name, ())]
            claims.sort(key=lambda claim: earlier.index(claim.owner) if claim.owner in earlier else len(earlier))
        return entry.with_claims(claims)

    def _with_heir(self, claim: Claim) -> Claim:
        return claim._replace(heir=self._group) if claim in self._inherited else claim

    def _kept(self, claim: Claim) -> Claim:
        """Return a dropped claim as later commands on these files renew it."""
        if claim in self._adopted or not self._locations.is_read(claim):
            owner = claim.owner if claim.owner in self._owners else self._declared.owners[0].name
            claim = self._locations.claim(owner, self._declared.files[0] if self._declared.files else "")
        return claim._replace(group=self._group, heir="", dropped_by="")
