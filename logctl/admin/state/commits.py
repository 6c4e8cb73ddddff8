"""Notices a checkout that is older than the files which were applied last, since its old values would pass for edits.

Theory of operation
-------------------
An apply from the default branch stores a *commit record* for each folder: the commit's id and time, the name of the
repository, and the ids of some earlier commits.

A checkout is *outdated* if it lacks the recorded commit, and its base (`unmerged.base_commit`) is older. The second
condition lets a rewritten branch pass, and decides alone in a shallow clone.

A folder's *predecessor* is another folder from which the same owners last applied at least half of the folder's
resources. A predecessor in the same repository means that the files have moved, so its commit record counts too.

A checkout that has a commit from the record of a predecessor in another repository is a *fork*. A fork without a newer
commit counts as a clone of that repository. A fork with a newer commit may have been split off, so it keeps its own
name and prunes nothing of the predecessor. Before its first apply, it is outdated if it lacks the recorded commit.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.journal.applied import Applied, Values
from logctl.admin.state.files import Declared
from logctl.admin.state.locations import REPOSITORY, FileLocations, FolderName, folder_of, repository_name
from logctl.admin.state.owners import name_of
from logctl.admin.state.unmerged import OBJECT_ID, base_commit, commit_time_s, git_output, is_ancestor

_EARLIER_MAX: Final = 16


class Commits(NamedTuple):
    """`records`: the commits of the checkout, to be stored. `missing`: an applied commit that the checkout lacks."""

    records: tuple[Applied, ...] = ()
    missing: str = ""


def with_forks_as_clones(locations: FileLocations, declared: Declared, entries: Mapping[str, Applied]) -> FileLocations:
    """Return the locations in which a fork without a newer commit has the name of its predecessor's repository."""
    trees = {}
    for folder, predecessor in _predecessors(locations, declared, entries):
        tree, applied = locations.folder_name(folder).tree, _recorded(predecessor, entries)
        if predecessor.tree != tree and _shares_history(folder, applied):
            base = base_commit(folder)
            if base == applied["id"] or _is_outdated(folder, base, applied):
                trees[tree] = predecessor.tree
    return locations.with_trees(trees) if trees else locations


def read_commits(locations: FileLocations, declared: Declared, entries: Mapping[str, Applied]) -> Commits:
    """Ask git about each folder. Without git or a commit, nothing is recorded or missing."""
    records, missing = [], ""
    predecessors = dict(_predecessors(locations, declared, entries))
    for folder in locations.repository_folders:
        if not (base := base_commit(folder)):
            continue
        name = locations.folder_name(folder)
        applied = _recorded(name, entries)
        records.append(Applied(name.record, _record_values(folder, base, applied), unconfirmed={}))
        if _is_outdated(folder, base, applied):
            missing = applied["id"] or ""
        elif predecessor := predecessors.get(folder):
            earlier = _recorded(predecessor, entries)
            if predecessor.tree == name.tree:
                is_outdated = _is_outdated(folder, base, earlier)
            else:
                is_outdated = not applied and _has_diverged(folder, earlier)
            missing = (is_outdated and earlier["id"]) or missing
    return Commits(tuple(records), missing)


def _predecessors(
    locations: FileLocations, declared: Declared, entries: Mapping[str, Applied]
) -> Iterator[tuple[Path, FolderName]]:
    """Yield each folder that has a predecessor, with the predecessor."""
    if not locations.repository_folders:
        return
    sizes, sources = Counter[FolderName](), defaultdict[FolderName, Counter[FolderName]](Counter)
    for item in declared.items:
        own, entry = folder_of(locations.claim(item.owner, item.entry.file)), entries.get(name_of(item))
        sizes[own] += 1
        claims = (claim for claim in entry.claims() if claim.owner == item.owner) if entry else ()
        sources[own].update(folder_of(claim) for claim in claims if claim.tree.startswith(REPOSITORY))
    for folder in locations.repository_folders:
        own = locations.folder_name(folder)
        for source, count in sources[own].most_common(1):
            if source != own and 2 * count >= sizes[own]:
                yield folder, source


def _recorded(folder: FolderName, entries: Mapping[str, Applied]) -> Values:
    """Return the values of the folder's commit record; nothing if the record is missing or malformed."""
    values = entries[folder.record].values if folder.record in entries else {}
    seconds = values.get("time") or ""
    is_valid = OBJECT_ID.fullmatch(values.get("id") or "") and seconds.isdecimal() and len(seconds) < 20
    return values if is_valid else {}


def _record_values(folder: Path, commit: str, applied: Values) -> Values:
    """Return the values of the commit record after an apply. `earlier` has the oldest commit that is known, and the
    commits that were applied last."""
    known = _known_commits(applied)
    if not applied.get("earlier"):
        known = [*(git_output(folder, "rev-list", "--max-parents=0", commit, "--") or "").split()[-1:], *known]
    earlier = dict.fromkeys((*known[:1], *known[1 - _EARLIER_MAX :]))
    return {
        "id": commit,
        "time": str(commit_time_s(folder, commit)),
        "earlier": " ".join(earlier),
        "repository": applied.get("repository") or repository_name(folder),
    }


def _known_commits(applied: Values) -> list[str]:
    """Return the ids in a commit record, oldest first."""
    words = [*(applied.get("earlier") or "").split()[:_EARLIER_MAX], applied.get("id") or ""]
    return [word for word in words if OBJECT_ID.fullmatch(word)]


def _is_shallow(folder: Path) -> bool:
    return (git_output(folder, "rev-parse", "--is-shallow-repository") or "").strip() == "true"


def _shares_history(folder: Path, applied: Values) -> bool:
    known = _known_commits(applied)
    return bool(known and git_output(folder, "rev-list", "--no-walk", "--ignore-missing", *known, "--"))


def _has_diverged(folder: Path, applied: Values) -> bool:
    """Return whether the checkout has a commit from the record, and is known to lack the applied commit."""
    is_comparable = _shares_history(folder, applied) and not _is_shallow(folder)
    return is_comparable and not is_ancestor(folder, applied["id"] or "", "HEAD")


def _is_outdated(folder: Path, base: str, applied: Values) -> bool:
    commit = applied.get("id")
    if not (base and commit) or commit == base or is_ancestor(folder, commit, "HEAD"):
        return False
    base_s, applied_s = commit_time_s(folder, base), int(applied["time"] or 0)
    return base_s < applied_s or (base_s == applied_s and not _is_shallow(folder)) or is_ancestor(folder, base, commit)
