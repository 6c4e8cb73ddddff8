"""Hatchling's hook that records the commit in a wheel or an sdist, for `logctl/common/build.py`.

The first of these sources counts:

1. `logctl/COMMIT`, when a wheel is built from an sdist;
2. the variable LOGCTL_BUILD_COMMIT: a full hash, optionally followed by `-dirty`, for a source without `.git`;
3. git, if the source is the root of a checkout;
4. `packaging/archived-commit`, which `git archive` fills in. Later changes to such a source are not noticed.
"""

from __future__ import annotations

import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

STAMP = "logctl/COMMIT"
VARIABLE = "LOGCTL_BUILD_COMMIT"
SHIPPED = ("logctl", "playbooks", "packaging", "pyproject.toml")
"""What decides the content of a wheel. Changes elsewhere do not make a build `modified`."""

_COMMIT = re.compile(r"([0-9a-f]{40}|[0-9a-f]{64})(-dirty)?")


class CommitHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._folder = tempfile.TemporaryDirectory()
        root = Path(self.root)
        if version != "editable" and not (root / STAMP).exists() and (stamp := stamp_of(root)):
            file = Path(self._folder.name, "COMMIT")
            file.write_text(f"{stamp}\n")
            file.chmod(0o644)
            build_data["force_include"][str(file)] = STAMP

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._folder.cleanup()


def stamp_of(root: Path) -> str | None:
    """The content of the stamp, or None if the commit is unknown. Raises ValueError for a wrong variable."""
    given = os.environ.get(VARIABLE, "")
    if given and not _COMMIT.fullmatch(given):
        raise ValueError(f"{VARIABLE} is {given!r}; give the output of `git rev-parse HEAD`, optionally with -dirty")
    commit = _COMMIT.fullmatch(given or _of_checkout(root) or _of_archive(root))
    return commit and commit[1] + (" modified" if commit[2] else "")


def _of_checkout(root: Path) -> str:
    if not (root / ".git").exists():  # git would find the repository of a project around this folder
        return ""
    try:
        changes = _git(root, "status", "--porcelain", "--untracked-files=normal", "--", *SHIPPED)
        return _git(root, "rev-parse", "HEAD") + ("-dirty" if changes else "")
    except OSError, subprocess.CalledProcessError:
        return ""


def _of_archive(root: Path) -> str:
    file = root / "packaging" / "archived-commit"
    return file.read_text().strip() if file.exists() else ""


def _git(root: Path, *arguments: str) -> str:
    environment = {name: value for name, value in os.environ.items() if name not in ("GIT_DIR", "GIT_INDEX_FILE")}
    command = ["git", "--no-optional-locks", *arguments]
    return subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True, check=True).stdout.strip()
