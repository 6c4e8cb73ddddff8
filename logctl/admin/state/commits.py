"""Notices a checkout that is older than the files which were applied last, since its old values would pass for edits.

An apply from the default branch records its commit, once for each folder. A checkout is *outdated* if it lacks that
commit, and its newest commit from the remote is older. The second condition lets a rewritten branch pass, and decides
alone in a shallow clone.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from logctl.admin.journal.applied import Applied
from logctl.admin.state.locations import FileLocations, digest
from logctl.admin.state.unmerged import OBJECT_ID, default_commit, git_output


class Commits(NamedTuple):
    """`records`: the commits of the checkout, to be stored. `missing`: an applied commit that the checkout lacks."""

    records: tuple[Applied, ...] = ()
    missing: str = ""


def read_commits(locations: FileLocations, entries: Mapping[str, Applied]) -> Commits:
    """Ask git about each folder. Without git or a default branch, nothing is recorded or missing."""
    records, missing = [], ""
    for folder in locations.repository_folders:
        name = f"commit/{digest(locations.folder_name(folder))}"
        default = default_commit(folder)
        if merged := default and _common_commit(folder, default):
            records.append(Applied(name, merged, unconfirmed={}))
        applied = entries[name].values if name in entries else {}
        if merged and applied != merged and _lacks(folder, applied, _common_commit(folder, "@{upstream}") or merged):
            missing = applied["id"] or ""
    return Commits(tuple(records), missing)


def _common_commit(folder: Path, branch: str) -> dict[str, str]:
    """Return the id and the time of the newest commit that the checkout shares with a branch; else nothing."""
    commit = (git_output(folder, "merge-base", "HEAD", branch) or "").strip()
    seconds = commit and git_output(folder, "show", "-s", "--no-show-signature", "--format=%ct", commit)
    return {"id": commit, "time": seconds.strip()} if seconds else {}


def _lacks(folder: Path, applied: Mapping[str, str | None], newest: Mapping[str, str]) -> bool:
    """Whether the checkout is older than an applied commit, whose record may be forged."""
    commit, seconds = applied.get("id") or "", applied.get("time") or ""
    if not (OBJECT_ID.fullmatch(commit) and seconds.isdecimal() and len(seconds) < 20):
        return False
    if git_output(folder, "merge-base", "--is-ancestor", commit, "HEAD") is not None:
        return False
    is_shallow = (git_output(folder, "rev-parse", "--is-shallow-repository") or "").strip() == "true"
    return int(newest["time"]) < int(seconds) if is_shallow else int(newest["time"]) <= int(seconds)
