"""Which build of logctl this is: the version, and the commit that it was made from.

`packaging/build_hook.py` writes the commit into each wheel and sdist. A checkout has no such file, so the commit is
read from `.git`, without starting git. `logctl --version` loads this module, which therefore imports next to nothing.
"""

from __future__ import annotations

import os

from logctl import __version__

STAMP = "COMMIT"
"""The file in the package that holds the commit, followed by ` modified` if the source differed from that commit."""

_SHOWN_DIGITS = 8
_running: list[Build] = []


class Build:
    """`commit`: the full hash, None if unknown. `is_modified`: whether the source differed from the commit; None if
    unknown, as in a checkout, whose files can change at any time."""

    __slots__ = ("commit", "is_modified", "version")

    def __init__(self, version: str, commit: str | None = None, is_modified: bool | None = None) -> None:
        self.version = version
        self.commit = commit
        self.is_modified = is_modified

    def __str__(self) -> str:
        """The text that `logctl --version` prints after the name, such as `0.4.0 (1a2b3c4d, modified)`."""
        if self.commit is None:
            return f"{self.version} (commit unknown)"
        remark = {False: "", True: ", modified", None: ", checkout"}[self.is_modified]
        return f"{self.version} ({self.commit[:_SHOWN_DIGITS]}{remark})"

    def __repr__(self) -> str:
        return f"Build({self.version!r}, {self.commit!r}, {self.is_modified!r})"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Build) and repr(self) == repr(other)

    def __hash__(self) -> int:
        return hash(repr(self))


def this_build() -> Build:
    """The build of this process. The first call decides, so a node that asks at its start ignores later upgrades."""
    if not _running:
        _running.append(build_in(os.path.dirname(os.path.dirname(os.path.realpath(__file__)))))
    return _running[0]


def build_in(package: str) -> Build:
    """The build of the package in this folder."""
    commit, _, remark = _text(package, STAMP).partition(" ")
    if is_commit(commit):
        return Build(__version__, commit, bool(remark))
    root = os.path.dirname(package)
    is_checkout = os.path.exists(os.path.join(root, "packaging", "build_hook.py"))  # not a copy in another project
    return Build(__version__, _checked_out(root) if is_checkout else None)


def is_commit(text: str) -> bool:
    """Whether the text is a full hash of git, in SHA-1 or SHA-256."""
    return len(text) in (40, 64) and not text.strip("0123456789abcdef")


def _checked_out(root: str) -> str | None:
    """The commit of HEAD in a clone or a linked worktree."""
    git = os.path.join(root, _text(root, ".git").removeprefix("gitdir: ") or ".git")
    head = _text(git, "HEAD")
    if head.startswith("ref: "):
        branch, shared = head.removeprefix("ref: "), os.path.join(git, _text(git, "commondir"))
        head = _text(shared, branch) or _packed(shared, branch)
    return head if is_commit(head) else None


def _packed(git: str, branch: str) -> str:
    rows = (line.partition(" ") for line in _text(git, "packed-refs").splitlines())
    return next((commit for commit, _, name in rows if name == branch), "")


def _text(folder: str, name: str) -> str:
    """The content of a file; empty if the file cannot be read."""
    try:
        with open(os.path.join(folder, name), "rb") as file:
            return os.fsdecode(file.read()).strip()
    except OSError, ValueError:
        return ""
