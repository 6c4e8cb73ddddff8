"""Asks git about the checkout that has state files.

A job's checkout often belongs to another user, where git refuses to work, because a repository's settings can name
programs. So the repository is named explicitly, and only commands that run no such program are used.
"""

from __future__ import annotations

import hashlib
import os
import re
import subprocess
from collections.abc import Collection
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from logctl.admin.changes.documents import DOCUMENT_SUFFIXES
from logctl.common.errors import OperationFailed

DEFAULT_BRANCH: Final = "the default branch"
_ORIGIN: Final = re.compile(r'^\s*\[remote "origin"\][^[]*?^\s*url\s*=\s*(.+?)\s*$', re.MULTILINE)
_ADDRESS: Final = re.compile(
    r"(?:\w[\w+]*://)?(?:[^/]*@)?(?:(?:alt)?ssh\.)?([^/:]*)(?::\d+(?=/))?[:/]?(?:v3/|scm/)?(.*)"
)
_PATIENCE_S: Final = 30.0


def repository_of(folder: Path) -> tuple[Path, str] | None:
    """Return the root of the folder's checkout and the address of its remote `origin`, without asking git."""
    root = next((one for one in (folder, *folder.parents) if os.path.lexists(one / ".git")), None)
    with suppress(OSError, ValueError):
        if root and (git := root / ".git").is_file():  # a submodule or a further work tree
            git = root / git.read_text("utf-8").removeprefix("gitdir:").strip()
        if root and (git / "commondir").is_file():
            git = git / (git / "commondir").read_text("utf-8").strip()
        if root and (found := _ORIGIN.search((git / "config").read_text("utf-8", "replace"))):
            return root, found[1].lower().rstrip("/").removesuffix(".git").rstrip("/")
    return None


def repository_name(address: str) -> str:
    """Return the host and the whole path, without a login. The addresses for SSH and HTTPS have the same name."""
    return _ADDRESS.sub(r"\1/\2", address, count=1).replace("/_git/", "/")


class Checkout:
    """Each method raises OperationFailed if git cannot answer."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._git, self.compare = cache(self._run), cache(self._compare)  # many owners can share a folder

    def _run(self, *words: str) -> str | None:
        """Return git's output, or None for the answer "no"."""
        command = ["git", f"--git-dir={self.root / '.git'}", *words]
        offline = os.environ | {"GIT_ALLOW_PROTOCOL": ""}  # a partial clone would fetch a commit that it lacks
        try:
            done = subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, timeout=_PATIENCE_S, env=offline, check=False
            )
        except (OSError, subprocess.SubprocessError) as error:
            raise OperationFailed(f"git cannot be run: {getattr(error, 'strerror', error)}") from None
        may_say_no = {"-q", "--is-ancestor"} & {*words}
        if done.returncode and not (may_say_no and done.returncode == 1):
            raise OperationFailed(f"git has failed: {' '.join(os.fsdecode(done.stderr).split()) or done.returncode}")
        return None if done.returncode else os.fsdecode(done.stdout)

    @property
    def head(self) -> tuple[str, int]:
        """The id and the time of the commit; ('', 0) before the first commit."""
        commit = (self._git("rev-parse", "-q", "--verify", "HEAD") or "").strip()
        return commit, int(re.findall(r"(?m)^committer .* (\d+) \S+$", self._text(commit))[0]) if commit else 0

    def _text(self, commit: str) -> str:
        return self._git("cat-file", "commit", commit) or ""

    def branches(self, commit: str) -> set[str]:
        """Return the branches of `origin` that contain a commit."""
        names = ("for-each-ref", "--format=%(refname:lstrip=3)", "refs/remotes/origin/")
        found = (self._git(*names, "--contains", commit) or "").split()
        if not (found or self._git(*names)):
            return {"a checkout without branches"}
        return {DEFAULT_BRANCH if name in ("HEAD", "main", "master") else f"branch {name}" for name in found}

    def lacks(self, commit: str, time_s: int) -> bool:
        """Return whether the checkout is older than a commit, or has branched off before it. Times decide where the
        history is missing or was rewritten."""
        head, head_s = self.head
        if head == commit or (head and f"\nparent {commit}\n" in self._text(head)):
            return False
        if head and self._git("rev-parse", "-q", "--verify", f"{commit}^{{commit}}"):
            if self._git("merge-base", "--is-ancestor", commit, head) is not None:
                return False
            if DEFAULT_BRANCH in self.branches(commit):
                return True
        return head_s <= time_s

    def _compare(self, files: Collection[str], folders: Collection[str]) -> tuple[bool, bool]:
        """Return whether the files were rendered, and whether the checkout was edited. `files` are all that were read,
        also those of the `folders`. If the commit has none of them, each file of the commit may be their template."""
        if not self.head[0]:
            return False, True
        found = self._files("--", *sorted({*files, *(f"{folder}/" for folder in folders)}))
        committed = {one: found[one] for one in found if one in files or one.lower().endswith(DOCUMENT_SUFFIXES)}
        if is_rendered := not committed:  # a sparse checkout lacks files
            committed = {name: content for name, content in self._files("-r").items() if (self.root / name).is_file()}
        is_same = all(_has_content(self.root / name, content) for name, content in committed.items() if content)
        return is_rendered, not (is_same and (is_rendered or committed.keys() >= {*files}))

    def _files(self, *words: str) -> dict[str, str]:
        """Return the id of each file's content in the commit; '' for a link or a folder."""
        lines = (line.partition("\t") for line in (self._git("ls-tree", "-z", "HEAD", *words) or "").split("\0"))
        return {name: about.split()[2] if about.startswith("100") else "" for about, _, name in lines if name}


def _has_content(file: Path, content_id: str) -> bool:
    """Return whether the file has a content of git, with either kind of line ends."""
    with suppress(OSError):
        data, digest = file.read_bytes(), hashlib.sha1 if len(content_id) == 40 else hashlib.sha256
        forms = data, data.replace(b"\r\n", b"\n")
        return any(digest(b"blob %d\0%b" % (len(form), form)).hexdigest() == content_id for form in forms)
    return False
