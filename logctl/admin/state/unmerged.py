"""Protects what an operator applies from an edited working copy or a branch, until the default branch agrees.

Theory of operation
-------------------
An apply whose files differ from the repository's default branch marks each field whose declaration it changes, with the
value that was declared before. Existence is such a field, and a removed resource keeps its record for the mark.

Another apply takes a marked value for drift, unless its own files have changed that field too, or the default branch
has since had the files that made the mark. Agreement or a revert clears the mark.

A mark does not bind the applies that continue its work. Those come from the same branch, and either from the same
operator, or from committed files that differ from the default branch, as in a job that deploys another branch or
rendered files. Where a branch is unknown, as with a detached HEAD, every branch counts as the same.

Files outside the repository that declares their resources count as an edited working copy (`owners.py`). Where git has
no default branch, or cannot relate a detached HEAD to that branch, the files are not known to differ.
"""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.journal.applied import Applied, Values
from logctl.admin.journal.journal import author_name
from logctl.admin.state.locations import FileLocations, digest
from logctl.admin.team.field_values import SET
from logctl.common.system.folders import NoHome, state_home

_DEFAULT_BRANCHES: Final = tuple(f"refs/remotes/origin/{name}" for name in ("HEAD", "main", "master"))
OBJECT_ID: Final = re.compile(r"[0-9a-f]{40,64}")
_STATE_FILE: Final = re.compile(r".+\.(ya?ml|json)", re.IGNORECASE)
_LINK_MODE: Final = "120000"
_PATIENCE_S: Final = 10.0
_VERSIONS_MAX: Final = 8
_OUTSIDE: Final = ("outside",)
"""The versions of files that are in no repository."""


class Checkout(NamedTuple):
    """How the files of a command relate to the default branch."""

    operator: str = ""
    versions: tuple[str, ...] = ()
    """If the files differ: the ids of the default branch's commit, and of the contents that differ."""
    was_merged: Callable[[tuple[str, ...]], bool] = lambda versions: False
    is_edited: bool = False
    """The working copy has changes of its own: uncommitted edits, or unpushed commits on the default branch."""
    branch: str = ""
    """A digest of the name of the branch that is checked out; '' if there is none."""

    @property
    def differs(self) -> bool:
        return bool(self.versions)

    def binding_marks(self, entry: Applied | None) -> Values:
        """Return the marks that make a value drift for this command."""
        if entry is None or not entry.unmerged:
            return {}
        is_other_branch = bool(self.branch and entry.unmerged_branch) and self.branch != entry.unmerged_branch
        is_deployment = self.differs and not self.is_edited
        if not is_other_branch and (is_deployment or entry.unmerged_by == self.operator):
            return {}
        return {} if self.was_merged(tuple(entry.unmerged_versions)) else entry.unmerged

    def marked(self, old: Applied, new: Applied, drift: Collection[str]) -> Applied:
        """Return a declared resource's new record with its marks. `drift`: the fields whose drift stays."""
        binding = self.binding_marks(old)
        kept = {field: binding[field] for field in binding if field in drift or EXISTENCE in drift}
        if not self.differs:
            return _with_marks(new, kept)
        before, after = _declared_values(old), _declared_values(new)
        changed = {field: before.get(field) for field in (*before, *after) if before.get(field) != after.get(field)}
        if not changed:
            return new
        marks = {**changed, **old.unmerged}
        if kept:
            return _with_marks(new, marks)  # the colleague stays their author
        return _with_marks(
            self._signed(new), {field: marks[field] for field in marks if marks[field] != after.get(field)}
        )

    def removal_record(self, entry: Applied) -> Applied | None:
        """Return the record that outlasts a resource which this command removes; None if no record is needed."""
        if not self.differs or entry.unmerged.get(EXISTENCE, SET) is None:
            return None
        return self._signed(entry)._replace(declared=[], unmerged={EXISTENCE: SET}, unconfirmed={EXISTENCE: SET})

    def _signed(self, entry: Applied) -> Applied:
        return entry._replace(unmerged_by=self.operator, unmerged_versions=self.versions, unmerged_branch=self.branch)


def is_unmerged_removal(entry: Applied) -> bool:
    """Return whether the record only keeps the mark of a finished removal."""
    return entry.unmerged.get(EXISTENCE) == SET and not entry.declared and not entry.unconfirmed


def _declared_values(entry: Applied) -> Values:
    return {field: entry.values.get(field) for field in entry.declared}


def _with_marks(entry: Applied, marks: Values) -> Applied:
    if marks:
        return entry._replace(unmerged=marks)
    return entry._replace(unmerged={}, unmerged_by="", unmerged_versions=(), unmerged_branch="")


def read_checkout(locations: FileLocations, *, is_outside: bool = False) -> Checkout:
    """Ask git about the files. Without git or a default branch, the files are not known to differ. `is_outside`: a file
    is outside the repository that declares its resources."""
    if is_outside:
        return Checkout(_operator(), _OUTSIDE, is_edited=True)
    branches: dict[Path, str] = {}
    versions: tuple[str, ...] = ()
    for folder in locations.repository_folders:
        if commit := _default_commit(folder):
            branches[folder] = commit
            versions = versions or _differing_versions(folder, commit, locations)
    is_edited = bool(versions) and any(_has_own_changes(folder, commit) for folder, commit in branches.items())
    name = next(map(_branch_name, branches), "")
    return Checkout(_operator(), versions, cache(partial(_was_merged, branches)), is_edited, name and digest([name]))


def _branch_name(folder: Path) -> str:
    return (git_output(folder, "symbolic-ref", "-q", "--short", "HEAD") or "").strip()


def _has_own_changes(folder: Path, default_commit: str) -> bool:
    if git_output(folder, "diff", "--name-only", "HEAD", "--", "."):
        return True
    is_on_default_branch = f"refs/remotes/origin/{_branch_name(folder)}" in _DEFAULT_BRANCHES
    return is_on_default_branch and not is_ancestor(folder, "HEAD", default_commit)


def _operator() -> str:
    """Return a digest of the user, the machine and logctl's home, which tells a job from a person of one account."""
    with suppress(NoHome):
        return digest([author_name(), state_home()])
    return digest([author_name()])


def _default_commit(folder: Path) -> str:
    """Return the commit with which the files are compared; else ''. A detached HEAD that shares no known history with
    the default branch is probably an earlier commit of that branch, in a shallow clone."""
    commit = _default_branch_commit(folder)
    is_unrelated = commit and not _merge_base(folder, commit) and not git_output(folder, "symbolic-ref", "-q", "HEAD")
    return "" if is_unrelated else commit


def _default_branch_commit(folder: Path) -> str:
    """Return the commit of the first default branch that exists. After master is renamed to main, a fetch leaves
    origin/HEAD at master, so main counts if it contains master."""
    lines = git_output(folder, "for-each-ref", "--format=%(refname) %(objectname)", *_DEFAULT_BRANCHES) or ""
    commits = dict(line.split() for line in lines.splitlines())
    head, main, master = (commits.get(name, "") for name in _DEFAULT_BRANCHES)
    is_renamed = main and master and head == master and is_ancestor(folder, master, main)
    return main if is_renamed else head or main or master


def base_commit(folder: Path) -> str:
    """Return the newest commit that the checkout shares with the default branch; HEAD if git finds none; else ''."""
    commit = _default_branch_commit(folder)
    return (commit and _merge_base(folder, commit)) or (
        git_output(folder, "rev-parse", "--verify", "HEAD") or ""
    ).strip()


def _merge_base(folder: Path, commit: str) -> str:
    return (git_output(folder, "merge-base", "HEAD", commit) or "").strip()


def is_ancestor(folder: Path, earlier: str, later: str) -> bool:
    return git_output(folder, "merge-base", "--is-ancestor", earlier, later) is not None


def commit_time_s(folder: Path, commit: str) -> int:
    return int((git_output(folder, "show", "-s", "--no-show-signature", "--format=%ct", commit) or "").strip() or 0)


def _differing_versions(folder: Path, commit: str, locations: FileLocations) -> tuple[str, ...]:
    """Return `Checkout.versions` for one folder. A checkout that is only behind the default branch does not differ."""
    names = sorted(locations.folders[folder])
    if (hashes := git_output(folder, "hash-object", "--", *names)) is None:
        return ()
    contents = dict(zip(names, hashes.split(), strict=True))
    differences = partial(_differences, folder, contents, is_whole=locations.reads_whole(folder))
    if not (differing := differences(commit)):
        return ()
    base = _merge_base(folder, commit) or commit
    if base != commit and not (differing := differences(base)):
        return ()
    return commit, *(contents[name] for name in differing[:_VERSIONS_MAX] if name in contents)


def _differences(folder: Path, contents: Mapping[str, str], commit: str, *, is_whole: bool) -> list[str]:
    """Return the names of the files that were changed, added or deleted since a commit. Links are not compared."""
    if (listing := git_output(folder, "ls-tree", "-z", commit)) is None:
        return []
    committed: dict[str, str | None] = {}
    for line in filter(None, listing.split("\0")):
        details, _, name = line.partition("\t")
        mode, kind, content = details.split()
        if kind == "blob" and (name in contents or (is_whole and _STATE_FILE.fullmatch(name))):
            committed[name] = contents.get(name) if mode == _LINK_MODE else content
    return sorted(name for name in {*contents, *committed} if contents.get(name) != committed.get(name))


def _was_merged(branches: Mapping[Path, str], versions: Sequence[str]) -> bool:
    """Return whether the default branch has had all these contents since the mark. The ids may be forged."""
    if not 1 < len(versions) <= _VERSIONS_MAX + 1 or not all(map(OBJECT_ID.fullmatch, versions)):
        return False
    since, *contents = versions

    def has_gained(folder: Path, commit: str, content: str) -> bool:
        options = ("--format=", "--raw", "--no-abbrev", "--no-renames", f"--find-object={content}")
        changes = git_output(folder, "log", *options, f"{since}..{commit}", "--") or ""
        return any(line.split()[3:4] == [content] for line in changes.splitlines())

    return any(all(has_gained(*branch, content) for content in contents) for branch in branches.items())


def git_output(folder: Path, *words: str) -> str | None:
    """Return the output of git, or None if git is missing or fails."""
    with suppress(OSError, subprocess.SubprocessError):
        command = ["git", "-C", str(folder), *words]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=_PATIENCE_S, check=True)
        return os.fsdecode(done.stdout)
    return None
