"""Groups as a change names them: by name, by shell pattern, or all of the cluster."""

from __future__ import annotations

from typing import NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import GroupSelection, list_groups
from logctl.admin.groups.operations import DeleteGroups, kept_groups
from logctl.admin.groups.self_assigned import still_committing
from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed, UsageError
from logctl.common.patterns import is_pattern, matching, report_listed, require_matches


class ChosenGroups(NamedTuple):
    """The groups that a change selects. `names` are taken as they are written, `patterns` match as in a shell, `every`
    is each group of the cluster."""

    names: tuple[str, ...] = ()
    patterns: tuple[str, ...] = ()
    every: bool = False

    def check(self) -> None:
        """Raise UsageError if no group is selected, or --all-groups is combined with another selection."""
        if self.every and (self.names or self.patterns):
            raise UsageError("--all-groups cannot be combined with names or --matching")
        if not (self.every or self.names or self.patterns):
            raise UsageError("no group was named", "name a group, or give --matching PATTERN or --all-groups")

    def find(self, session: Session, *, if_exists: bool = False) -> tuple[str, ...]:
        """Return the names of the groups. Raises OperationFailed when nothing is selected, and for a name that does not
        exist but looks like a pattern: a reset is not to create a group of that name."""
        if not (self.every or self.patterns or any(map(is_pattern, self.names))):
            return self.names
        listing = list_groups(session.cluster, GroupSelection(), session.deadline)
        for failure in listing.failures.values():
            raise failure
        existing = [group.name for group in listing.groups]
        for name in self.names:
            if is_pattern(name) and name not in existing and not (if_exists and not matching(existing, [name])):
                hint = f"to select every matching group, use --matching '{name}'"
                raise NotFound(f"group {name} does not exist", hint)
        matched = existing if self.every else matching(existing, self.patterns)
        if not (self.names or matched or (if_exists and self.patterns)):
            require_matches(self.patterns, existing, "group")
            raise OperationFailed("there are no groups", f"run {Command('group list')} to list the groups")
        report_listed(self.patterns, existing, "group", session.cluster.warn_operator)
        return tuple(dict.fromkeys([*self.names, *matched]))


class DeleteChosen(NamedTuple):
    """Delete the groups chosen. With `if_exists` a name that does not exist is accepted. With `idle_s`, only the
    groups that are known to have been idle for that long are deleted."""

    chosen: ChosenGroups
    if_exists: bool = False
    idle_s: float | None = None

    def check(self) -> None:
        self.chosen.check()

    def resolve(self, session: Session) -> DeleteGroups:
        """Look up the selected groups, and return their deletion. Raises as `ChosenGroups.find`."""
        if self.idle_s is not None:
            return self._of_idle(session, self.idle_s)
        names = self.chosen.find(session, if_exists=self.if_exists)
        running = still_committing(session, names) if self.chosen.every else {}
        kept = (kept_groups("in which a client still commits", running),) if running else ()
        names = tuple(name for name in names if name not in running)
        return DeleteGroups(names, self.if_exists, skip_live=self.chosen.every, consequences=kept).resolve(session)

    def _of_idle(self, session: Session, idle_s: float) -> DeleteGroups:
        from logctl.admin.groups.idle_groups import idle_groups

        listing = list_groups(session.cluster, GroupSelection(), session.deadline)
        for failure in listing.failures.values():
            raise failure
        groups = {group.name: group for group in listing.groups}
        names = tuple(groups) if self.chosen.every else self.chosen.find(session, if_exists=self.if_exists)
        search = idle_groups(session, [groups[name] for name in names if name in groups], idle_s)
        idle, unknown, of_services = search
        if unknown and not idle:
            raise next(iter(unknown.values()))
        selected = (*(group.name for group in idle), *(name for name in names if name not in groups))
        warnings = [kept_groups("that could not be checked", unknown)] if unknown else []
        warnings += (warning("groups-not-deleted", sentence) for sentence in search.omissions)
        if active := [name for name in self.chosen.names if name not in (*selected, *unknown, *of_services)]:
            warnings.append(kept_groups("that are not idle", active))
        return DeleteGroups(selected, self.if_exists, tuple(groups), skip_live=True, consequences=tuple(warnings))
