"""Names each state file so that an apply from another checkout, folder or machine recognises the file.

A *tree* is a git repository, known by the last two parts of its remote `origin`, or else the machine. A file's path is
relative to its repository, or absolute.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import socket
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any, Final, NamedTuple

from logctl.admin.changes.documents import files_of
from logctl.admin.journal.applied import Applied, Claim
from logctl.admin.journal.shapes import prose
from logctl.common.errors import UsageError

REPOSITORY: Final = "git:"
_ORIGIN: Final = re.compile(r'^\s*\[remote "origin"\][^[]*?^\s*url\s*=\s*(.+?)\s*$', re.MULTILINE)


def digest(value: object, length: int = 12) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()[:length]


class FolderName(NamedTuple):
    """Identifies a folder of a repository, with a command's parameters, in every checkout."""

    tree: str
    path: str
    parameters: str

    @property
    def record(self) -> str:
        """The name of the folder's commit record (`commits.py`)."""
        return f"commit/{digest(self)}"


def folder_of(claim: Claim) -> FolderName:
    return FolderName(claim.tree, claim.path.rpartition("/")[0] or ".", claim.parameters)


def repository_name(folder: Path) -> str:
    """Return the name of the folder's repository, such as 'shop/infra'."""
    return "/".join(_origin_of(_tree_of(folder)[1] / ".git"))


def repository_text(claim: Claim, entries: Mapping[str, Applied]) -> str:
    """Return the words for the repository of the claim's file."""
    record = entries.get(folder_of(claim).record)
    name = record.values.get("repository") if record else None
    return f"repository {prose(name)}" if name else "a repository of unknown name"


class FileLocations:
    """The files that one command reads. `paths` are the command's arguments. Stdin has no location. `trees` replaces
    the names of some trees."""

    def __init__(
        self,
        paths: Sequence[str] = (),
        files: Sequence[str] = (),
        parameters: Mapping[str, Any] = {},
        trees: Mapping[str, str] = {},
    ) -> None:
        self._arguments, self._trees = (paths, files, parameters), trees
        named_folders = {os.path.normpath(path) for path in paths if os.path.isdir(path)}
        self._parameters = digest(parameters) if parameters else ""
        self._roots: dict[str, Path] = {}
        self._by_file: dict[str, Claim] = {}
        self.folders: dict[Path, set[str]] = {}
        """The names of the files that are read, by folder."""
        self.repository_folders: list[Path] = []
        for file in files:
            if file == "-" or file.startswith("/dev/"):
                continue
            typed = os.path.normpath(file)
            parent = os.path.dirname(typed) or "."
            source = digest([parent if parent in named_folders else typed, parameters], 6)  # as in release 0.7.0
            folder, name = Path(os.path.realpath(parent)), os.path.basename(typed)
            tree, root = _tree_of(folder)
            tree = trees.get(tree, tree)
            self._roots[tree] = root
            path = (folder / name).relative_to(root) if tree.startswith(REPOSITORY) else folder / name
            self._by_file[file] = Claim("", source, tree, path.as_posix(), self._parameters)
            if tree.startswith(REPOSITORY) and folder not in self.folders:
                self.repository_folders.append(folder)
            self.folders.setdefault(folder, set()).add(name)
        self._sources = {claim.source for claim in self._by_file.values()} or {""}
        self._whole_folders = {folder for folder, names in self.folders.items() if names >= _state_files_in(folder)}

    def with_trees(self, trees: Mapping[str, str]) -> FileLocations:
        return FileLocations(*self._arguments, trees)

    def claim(self, owner: str, file: str) -> Claim:
        """Return the claim of an owner's declaration in one of the files."""
        return self._by_file.get(file, Claim(""))._replace(owner=owner)

    def folder_name(self, folder: Path) -> FolderName:
        tree, root = _tree_of(folder)
        return FolderName(self._trees.get(tree, tree), folder.relative_to(root).as_posix(), self._parameters)

    def local_file(self, claim: Claim) -> Path | None:
        """Return where the claim's file would be here; None for a file of another tree or with other parameters."""
        is_in_tree = claim.tree in self._roots and claim.parameters == self._parameters
        if not is_in_tree or ".." in PurePosixPath(claim.path).parts:
            return None
        return self._roots[claim.tree] / claim.path

    def is_read(self, claim: Claim) -> bool:
        """Whether the command reads the claim's file, or all state files of the folder that had the file."""
        file = self.local_file(claim)
        if file is None:
            return False
        return file.parent in self._whole_folders or file.name in self.folders.get(file.parent, ())

    def reads_whole(self, folder: Path) -> bool:
        return folder in self._whole_folders

    def is_gone(self, claim: Claim) -> bool:
        """Whether the claim's file was in this tree, and no longer exists."""
        file = self.local_file(claim)
        return file is not None and not os.path.lexists(file)

    def is_in_other_repository(self, claim: Claim) -> bool:
        return self._compares_repositories(claim) and claim.tree not in self._roots

    def has_other_parameters(self, claim: Claim) -> bool:
        return bool(claim.tree) and claim.parameters != self._parameters

    def may_be_read(self, claim: Claim) -> bool:
        """Whether an earlier command named the claim's file as this command names a file, and no repository shows that
        the files differ."""
        return claim.source in self._sources and not self._compares_repositories(claim)

    def _compares_repositories(self, claim: Claim) -> bool:
        """Whether both the claim's file and one of the command's files are in a repository."""
        return claim.tree.startswith(REPOSITORY) and any(tree.startswith(REPOSITORY) for tree in self._roots)

    def unread_siblings(self) -> Iterator[Path]:
        """Yield the other YAML and JSON files in the folders of the files."""
        for folder, names in self.folders.items():
            yield from (folder / name for name in sorted(_state_files_in(folder) - names))


def _state_files_in(folder: Path) -> set[str]:
    try:
        return set(map(os.path.basename, files_of([str(folder)])))
    except UsageError, OSError:
        return set()


def _tree_of(folder: Path) -> tuple[str, Path]:
    """Return the name of the folder's tree, and the folder to which paths in that tree are relative."""
    for root in (folder, *folder.parents):
        if os.path.lexists(root / ".git"):
            if origin := _origin_of(root / ".git"):
                return REPOSITORY + digest(origin), root
            break
    return f"machine:{digest(socket.gethostname())}", Path(folder.anchor)


def _origin_of(git: Path) -> list[str]:
    """Return the last two parts of the remote `origin`, which its SSH and HTTPS addresses share."""
    with suppress(OSError, ValueError):
        if git.is_file():  # a submodule or a further work tree
            git = git.parent / git.read_text("utf-8").removeprefix("gitdir:").strip()
        if (git / "commondir").is_file():
            git = git / (git / "commondir").read_text("utf-8").strip()
        if found := _ORIGIN.search((git / "config").read_text("utf-8", "replace")):
            address = found[1].lower().rstrip("/").removesuffix(".git").rstrip("/")
            return re.split(r"[/:\\]+", address.rpartition("@")[2])[-2:]
    return []
