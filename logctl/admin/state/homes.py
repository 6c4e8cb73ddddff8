"""Decides whether a command gives all the current files of an owner, by comparing with the owner's recorded home.

Theory of operation
-------------------
A *home* has a place, which is a repository or a machine, the paths and parameters of the command, and the last commit.
The first apply records it, and --take-over replaces it.

- Files from the same place that include all recorded paths are *whole*. Only whole files prune.
- Files at some of the recorded paths, or with only new resources, are a *part*, whose paths join the home.
- Other files come from *another home*. So do, on a shared cluster, files that the home's branch does not have.

An objection refuses a plan with steps. A plan without steps is harmless and records nothing, except that a home on a
machine or in a working copy moves to the default branch once that branch declares the same.
"""

from __future__ import annotations

import os
import socket
from collections.abc import Collection, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, Severity, Urgency, warning
from logctl.admin.changes.documents import files_of
from logctl.admin.journal.applied import Home
from logctl.admin.listings.wording import join_names
from logctl.admin.state.checkouts import DEFAULT_BRANCH, Checkout, repository_name, repository_of
from logctl.common.errors import OperationFailed
from logctl.common.files.text import source_name
from logctl.common.system.shell_words import quote

OUTDATED: Final = "old-files-applied"
UNMERGED: Final = "unmerged-files"
UNVERIFIED: Final = "files-unverified"
_MACHINE: Final = "machine "
_WORKING_COPY: Final = "a working copy"


class _Path(NamedTuple):
    """An argument of the command. `name` and the values of `files` are relative to a repository's root, or absolute."""

    root: Path | None
    address: str
    name: str
    files: Mapping[str, str]


def _located(path: str) -> _Path:
    """Return where a path lies. A pipe lies in the working folder."""
    is_pipe = path == "-" or path.startswith("/dev/")
    parent, name = os.path.split(os.path.join(path, "") if os.path.isdir(path) else "-" if is_pipe else path)
    folder = Path(os.path.realpath(parent))
    root, address = repository_of(folder) or (None, "")
    base = folder.relative_to(root) if root else folder
    files = {source_name(file): (base / (name or os.path.basename(file))).as_posix() for file in files_of([path])}
    return _Path(root, address, (base / name).as_posix(), files)


class Standing(NamedTuple):
    """`home` is recorded by an apply that is allowed despite the `objection`, and `idle_home` by one without steps.
    None: the apply records nothing."""

    home: Home | None
    is_whole: bool
    objection: Consequence | None = None
    idle_home: Home | None = None


class GivenFiles:
    """The paths of a command."""

    def __init__(self, paths: Sequence[str], parameters: Mapping[str, Any], *, is_shared: bool) -> None:
        self._paths, self._is_shared, self._checkout = [*map(_located, paths)], is_shared, cache(Checkout)
        self._suffix = "".join(f" -p {name}={value}" for name, value in sorted(parameters.items()))
        self._given = {name + self._suffix for path in self._paths for name in (path.name, *path.files.values())}

    def home(self, files: Collection[str]) -> tuple[Home, list[str]]:
        """Return the home of these files without git's answers, and the addresses of their repositories."""
        own = [path for path in self._paths if not path.files.keys().isdisjoint(files)]
        places = {repository_name(path.address) if path.root else _MACHINE + socket.gethostname() for path in own}
        sources = frozenset(path.name + self._suffix for path in own)
        return Home(" and ".join(sorted(places)), sources), [path.address for path in own if path.root]

    def has_folders_of(self, home: Home) -> bool:
        """Return whether a home has only folders that this command reads."""
        here, _ = self.home([file for one in self._paths if one.name not in one.files.values() for file in one.files])
        return self._is_same_place(home, here.place) and home.sources <= here.sources

    def _is_same_place(self, home: Home, place: str) -> bool:
        """An unshared record is this machine's, whatever name the machine has had."""
        is_local = not self._is_shared and home.place.startswith(_MACHINE) and place.startswith(_MACHINE)
        return is_local or home.place == place

    def standing(
        self, owner: str, files: Collection[str], recorded: Sequence[Home], old: Home | None, *, is_new_part: bool
    ) -> Standing:
        """Return the standing of an owner's files. `recorded`: the homes whose commits the files must have. `old`: the
        home that stays in force. `is_new_part`: the files may join that home."""
        new, _ = self.home(files)
        same = [home for home in recorded if self._is_same_place(home, new.place)]
        choice = f"--hotfix applies them without pruning, as drift; --take-over {quote(owner)} makes them the owner's "
        choice += "only files, so that --prune removes what they lack"
        doubt, branches = None, set[str]()
        try:
            new, branches, newer = self._with_commit(new, files, same)
            if newer:
                message = f"the files of owner {owner} lack commit {newer[:12]}, which was applied last"
                doubt = warning(OUTDATED, message, "update the checkout with `git pull`", owner=owner)
        except OperationFailed as error:
            if same:
                new = same[0]._replace(sources=new.sources)
                message = f"the files of owner {owner} may be older than those applied last, because {error.message}"
                doubt = warning(UNVERIFIED, message, "the check needs git, and read access to .git", owner=owner)
        is_whole = old is None or (old in same and old.sources <= self._given)
        if old and not is_whole:
            if not (old in same and (is_new_part or new.sources <= old.sources)):
                message = f"owner {owner} was applied from {old.text}, but these files are {new.text}"
                moves = old.place.startswith(_MACHINE) and DEFAULT_BRANCH in branches
                objection = doubt or warning("other-home", message, choice, owner=owner)
                return Standing(None, False, _first(objection), new if moves else None)
            new = new._replace(sources=new.sources | old.sources)
        if doubt:
            return Standing(new, is_whole, _first(doubt))
        if not (old and branches and self._is_shared):
            return Standing(new, is_whole)
        branch = old.branch or (DEFAULT_BRANCH if new.branch.startswith((_WORKING_COPY, "branch ")) else new.branch)
        if branch in branches:
            return Standing(new._replace(branch=branch), is_whole)
        message = f"owner {owner} is applied from {branch}, but these files are from {new.branch}"
        idle_home = new if DEFAULT_BRANCH in branches else None
        objection = warning(UNMERGED, message, choice if idle_home else f"merge them first; {choice}", owner=owner)
        return Standing(new._replace(branch=branch), is_whole, _first(objection), idle_home)

    def _with_commit(self, home: Home, files: Collection[str], earlier: Sequence[Home]) -> tuple[Home, set[str], str]:
        """Return the home with its branch and commit, all branches that have the files, and an applied commit that the
        checkout lacks. Raises OperationFailed."""
        paths = [path for path in self._paths if path.root and not path.files.keys().isdisjoint(files)]
        if not (roots := {path.root for path in paths if path.root}):
            return home, set(), ""
        if len(roots) > 1:
            raise OperationFailed("they lie in several repositories")
        checkout = self._checkout(roots.pop())
        commit, time_s = checkout.head
        newer = next((one.commit for one in earlier if one.commit and checkout.lacks(one.commit, one.time_s)), "")
        names = frozenset(name for path in paths for name in path.files.values())
        is_rendered, is_edited = checkout.compare(names, frozenset(path.name for path in paths) - names)
        found = (not is_edited and checkout.branches(commit)) or {f"{_WORKING_COPY} on {socket.gethostname()}"}
        suffix = ", through untracked files" if is_rendered else ""
        branch = (DEFAULT_BRANCH if DEFAULT_BRANCH in found else min(found)) + suffix
        return home._replace(branch=branch, commit=commit, time_s=time_s), {one + suffix for one in found}, newer


def _first(objection: Consequence) -> Consequence:
    return objection._replace(urgency=Urgency.FIRST)


def partial_prune(owner: str, home: Home, names: Collection[str]) -> Consequence:
    """Return the refusal of --prune for files that are not whole, and that lack these resources of their owner."""
    message = f"owner {owner} has further files among {home.text}, which may declare {join_names(sorted(names))}"
    advice = f"name all its files; if the others are no longer in use, add --take-over {quote(owner)} once"
    return warning("other-home", message, advice, owner=owner)


def for_review(objection: Consequence) -> Consequence:
    """Return an objection as `state plan` has it. Files that are not merged yet get the plan of the later job."""
    return objection._replace(severity=Severity.NOTE, advice="") if objection.kind == UNMERGED else objection
