"""Decides from the applied record whose each resource is, what the files have left behind, and what an apply records.

Theory of operation
-------------------
An apply gives all files of an owner, and removes only what that owner's record has and those files lack. `homes.py`
checks the first half. An owner that the files do not name is never touched, unless --take-over names it.

An ACL has a set of owners, and any other resource has one. A resource that the whole files of all its owners lack is
*left behind*: its record stays until the resource is gone, `unmanaged` lets go of it, or another owner declares it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import PurePath
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, Severity, warning
from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.changes.operation import Plan
from logctl.admin.journal.applied import Applied, Home, applied_name, home_of
from logctl.admin.journal.shapes import prose
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.state.entries import DeclaredUser
from logctl.admin.state.files import Declared, Item, resource_of
from logctl.admin.state.foreign_topics import STRIMZI, TOPICCTL
from logctl.admin.state.homes import OUTDATED, UNVERIFIED, GivenFiles, Standing, partial_prune
from logctl.admin.state.removals import Removals
from logctl.common.patterns import matches
from logctl.common.system.shell_words import quote


class OwnerOptions(NamedTuple):
    """`taken_over`: owners, and patterns of resources. `of_other_tools`: the owner of other tools' files."""

    taken_over: Sequence[str] = ()
    is_hotfix: bool = False
    of_other_tools: str | None = None

    def owner(self, name: str) -> str:
        """Return the recorded name of an owner in the files."""
        return self.of_other_tools if self.of_other_tools and name in (STRIMZI, TOPICCTL) else name


class Ownership:
    """The applied record, as the files of one command see it."""

    def __init__(
        self, declared: Declared, entries: Mapping[str, Applied], given: GivenFiles, options: OwnerOptions
    ) -> None:
        self._declared, self._entries, self._given, self._options = declared, entries, given, options
        self._items: dict[str, list[Item]] = {}
        for item in (*declared.items, *declared.repeated_acls):
            self._items.setdefault(applied_name(resource_of(item.kind, str(item.wanted))), []).append(item)
        self._records: dict[str, set[str]] = {}
        for name, entry in entries.items():
            for owner in entry.owners:
                self._records.setdefault(owner, set()).add(name)
        self._files: dict[str, set[str]] = {}
        for one in declared.owners:
            self._files.setdefault(options.owner(one.name), set()).update(one.files)
        self._former = {word for word in options.taken_over if word in self._records} - self._files.keys()
        self._taken = {word: self._declared_names(word) for word in options.taken_over if "/" in word}
        has_strimzi = STRIMZI in self._former or any(one.name == STRIMZI for one in declared.owners)
        self._of_unread_users = options.owner(STRIMZI) if has_strimzi and not declared.reads_users else None
        self._standings = {owner: self._standing(owner) for owner in self._files}
        self._whole = self._former | {owner for owner, standing in self._standings.items() if standing.is_whole}
        self._left_behind = {
            name: entries[name].owner
            for owner in self._whole
            for name in self._lacking(owner)
            if not self._other_owners(name)
        }
        self.was_applied = any(owner in self._records or self._home(owner) for owner in (*self._files, *self._former))
        self.is_outdated = any(one.objection and one.objection.kind == OUTDATED for one in self._standings.values())

    def _declared_names(self, pattern: str) -> set[str]:
        return {pattern} & self._items.keys() or {name for name in self._items if matches(name, [pattern])}

    def _lacking(self, owner: str) -> set[str]:
        return {name for name in self._records.get(owner, ()) if name not in self._items}

    def _home(self, owner: str) -> Home | None:
        here = self._given.home(self._files.get(owner, ()))
        return home_of(owner, self._entries, self._records.get(owner, ()), *here, lacking=self._lacking(owner))

    def _standing(self, owner: str) -> Standing:
        recorded = [home for name in (owner, *self._former) if (home := self._home(name))]
        keeps_home = owner in self._records and owner not in self._options.taken_over
        is_new_part = self._items.keys().isdisjoint(self._records.get(owner, ()))
        old = self._home(owner) if keeps_home else None
        is_new_part |= bool(old and old.has_unknown_files)
        standing = self._given.standing(owner, self._files[owner], recorded, old, is_new_part=is_new_part)
        if self._options.is_hotfix:
            is_outdated = standing.objection and standing.objection.kind == OUTDATED
            return Standing(None, False, standing.objection if is_outdated else None)
        return standing

    def _other_owners(self, name: str) -> list[str]:
        """Return the recorded owners of a resource whose declarations this command does not give."""
        entry = self._entries.get(name)
        declaring = {self._options.owner(item.owner) for item in self._items.get(name, ())}
        if entry is None or (declaring and (not entry.declared or any(name in one for one in self._taken.values()))):
            return []
        unread = None if name.startswith("topic/") else self._of_unread_users
        return [one for one in entry.owners if one not in declaring and (one not in self._whole or one == unread)]

    def removals(self, asked: Removals) -> Removals:
        """Return the options of the command with what the record says."""
        earlier_fields = {
            name: frozenset((*entry.declared, *entry.dropped))
            for name, [item, *_] in self._items.items()
            if (entry := self._entries.get(name)) and entry.owner and not self._other_owners(name)
            if not isinstance(item.wanted, DeclaredUser) or item.wanted.mechanisms
        }
        return asked._replace(
            left_behind={name: prose(owner) for name, owner in self._left_behind.items()},
            earlier_fields=earlier_fields,
            holder=lambda name: prose(join_names(self._other_owners(name))),
        )

    def judged(self, plan: Plan) -> tuple[list[Consequence], dict[str, Home] | None]:
        """Return the objections to a plan, and the homes after its apply; None if the apply records nothing."""
        found, homes = [*self._second_owners(plan), *self._remarks()], {}
        for owner, (home, is_whole, objection, idle_home) in self._standings.items():
            misses_aim = self._declared.removals.prunes and not is_whole and self._lacking(owner)
            if objection is None and home and misses_aim:
                objection = partial_prune(owner, home, {prose(name) for name in self._lacking(owner)})
            harmless = ("topic.create",) if objection and objection.kind == UNVERIFIED else ()
            if objection and not misses_aim and all(step.action in harmless for step in plan.steps):
                home = None if self._lacking(owner) else idle_home
                objection = None if home else objection._replace(severity=Severity.NOTE)
            found += filter(None, [objection])
            homes[owner] = home
        recorded = {owner: home for owner, home in homes.items() if home}
        return found, recorded if len(recorded) == len(homes) else None

    def _second_owners(self, plan: Plan) -> Iterator[Consequence]:
        """Yield the refusal of each declaration of another owner's resource. Earlier releases recorded further owners,
        who may go on while they change nothing."""
        changed = {applied_name(change.resource) for change in plan.changes}
        for name, [item, *_] in () if self._options.is_hotfix else self._items.items():
            if item.kind == "acls" or getattr(item.wanted, "is_skipped", False):
                continue
            others, owner = [prose(owner) for owner in self._other_owners(name)], self._options.owner(item.owner)
            if others and owner not in self._entries[name].owners[: 1 if name in changed else None]:
                yield warning(
                    "declared-twice",
                    f"{item.where}: {item} belongs to owner {join_names(others)}",
                    f"remove the entry, or move the resource here with --take-over {quote(name)}; if these files are "
                    f"that owner's under a new name, add --take-over {quote(others[0])} once",
                    resource=resource_of(item.kind, str(item.wanted))._asdict(),
                    owners=others,
                )

    def _remarks(self) -> Iterator[Consequence]:
        """Yield the warnings about what stays because of other owners, and about the limits of the options."""
        for word in sorted(
            {*self._options.taken_over} - {*self._files, *self._former, *filter(self._taken.get, self._taken)}
        ):
            message = f"--take-over {word} names neither a recorded owner nor a declared resource, such as topic/orders"
            yield warning("declaration-doubtful", message)
        if self._options.is_hotfix and (
            new := [str(item) for name, [item, *_] in self._items.items() if name not in self._entries]
        ):
            yield warning(
                "hotfix-untracked", f"only a `scope` shows {join_names(new)} as drift", "merge the files soon"
            )
        for name in sorted({name for owner in self._whole for name in self._lacking(owner)} - {*self._left_behind}):
            if others := {*self._other_owners(name)} - self._whole:
                message = f"{prose(name.replace('/', ' ', 1))} is no longer declared here, and stays"
                yield warning("left-behind", f"{message} for owner {prose(join_names(sorted(others)))}")
        for owner in sorted(self._records.keys() - self._files.keys() - self._former):
            home, count = self._home(owner), len(self._lacking(owner))
            if count and home and self._given.has_folders_of(home):
                yield warning(
                    "left-behind",
                    f"these files do not name owner {prose(owner)}, whose {counted(count, 'resource')} will stay",
                    f"if that owner's files were deleted or renamed, --take-over {quote(prose(owner))} inherits them",
                )

    def new_record(
        self, homes: Mapping[str, Home], values: Iterable[Applied], gone: Collection[str], unshared: Collection[str]
    ) -> tuple[list[Applied], list[str]]:
        """Return the entries that the apply changes, and the names of those that it removes at its end. `values`: of
        the declared resources. `gone`: the undeclared resources that the apply removes, or that are let go."""
        heir = next((owner for owner in homes if owner not in self._records), next(iter(homes)))
        entries = [home.entry(owner) for owner, home in {**dict.fromkeys(self._former, homes[heir]), **homes}.items()]
        for entry in values:
            items, earlier = self._items[entry.name], entry.owners
            owners = {*(self._options.owner(item.owner) for item in items), *self._other_owners(entry.name)}
            entry = entry.with_owners([*(one for one in earlier if one in owners), *sorted(owners - {*earlier})])
            files = (item.entry.file for item in items if self._options.owner(item.owner) == entry.owner)
            entries.append(entry._replace(file=prose(PurePath(next(files, entry.file)).name)))
        for name in sorted({name for owner in self._whole for name in self._lacking(owner)}):
            entry = self._entries[name]
            if name in self._left_behind:
                dropped = sorted({*entry.declared, *entry.dropped} - {EXISTENCE})
                entry = entry._replace(declared=[], dropped=dropped, description="")
            keeper = entry.owner if entry.owner in homes else heir
            entries.append(entry.with_owners(self._other_owners(name) or [keeper]))
        changed = [
            entry._replace(at="")
            for entry in entries
            if (old := self._entries.get(entry.name)) is None
            or entry._replace(at=old.at) != old
            or entry.unconfirmed
            or entry.name in unshared
        ]
        return changed, sorted(self._entries.keys() & gone)
