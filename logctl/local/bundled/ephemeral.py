"""Temporary data of a node: a folder in the temporary directory, removed when the node has ended.

Theory of operation
-------------------
The process that makes the folder marks it: the file `.logctl-ephemeral` has the folder's inode, and stays locked
(`flock`) as long as a process holds its descriptor. A node in a process of its own inherits that descriptor, so the
lock lasts as long as the node, or as the process that started it and may still read the log.

A node that was killed leaves its folder behind. The next start of such a node removes it (`sweep`): a folder with this
name that belongs to this user, has a mark with its own inode (a copy does not), holds only files of a node, and is not
locked. Anything else stays.
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import stat
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.common.system.process_lock import lock_holder
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.bundled.process import local_entries
from logctl.local.local_nodes import log_dir_of
from logctl.local.reporter import Reporter
from logctl.local.start_plan import NodeStart

PREFIX: Final = "logctl-ephemeral-"
MARK: Final = ".logctl-ephemeral"
NODE_ID: Final = 1

SETTINGS: Final = {
    "log.flush.policy": "os",  # temporary data need not survive the machine
    "group.initial.rebalance.delay.ms": "0",  # tests do not start many consumers one by one
    "offsets.topic.num.partitions": "1",
    "log.segment.delete.delay.ms": "0",  # no other tool looks into these files
}
"""Settings that differ from the defaults, unless given otherwise."""


def temporary_node(
    port: int, given: Sequence[ConfigFileEntry], place: str, reporter: Reporter
) -> tuple[NodeStart, Scratch]:
    """Make a folder for a node on loopback, after a `sweep`. Errors in the defaults refer to `place`."""
    for path in sweep():
        reporter.note(f"removed {path}, left behind by an ephemeral node that was killed")
    scratch = Scratch.make()
    defaults = [ConfigFileEntry(name, value, place) for name, value in SETTINGS.items()]
    entries = [*local_entries(scratch.log_dir, port, NODE_ID), *defaults, *given]
    return NodeStart(NODE_ID, entries, scratch.log_dir, scratch=scratch), scratch


class Scratch:
    """A temporary folder, locked by this process as long as `mark` is open."""

    def __init__(self, path: Path, mark: int) -> None:
        self.path = path
        self.mark = mark

    @classmethod
    def make(cls) -> Scratch:
        """Make a folder and lock it. Raises OperationFailed."""
        try:
            path = Path(tempfile.mkdtemp(prefix=PREFIX)).resolve()
            return cls(path, _write_mark(path))
        except OSError as error:
            raise OperationFailed(
                f"cannot create a folder in {tempfile.gettempdir()}: {error.strerror}",
                "set TMPDIR to a writable folder",
            ) from error

    @property
    def log_dir(self) -> Path:
        return log_dir_of(self.path, NODE_ID)

    @property
    def log_file(self) -> Path:
        return self.path / f"{self.log_dir.name}.log"

    def hand_over(self) -> None:
        """Release the lock: another process holds it."""
        mark, self.mark = self.mark, -1
        if mark >= 0:
            os.close(mark)

    def remove(self) -> None:
        """Remove the folder. What cannot be removed now is left to the next sweep."""
        shutil.rmtree(self.path, ignore_errors=True)
        self.hand_over()


def _write_mark(path: Path) -> int:
    mark = os.open(path / MARK, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    fcntl.flock(mark, fcntl.LOCK_EX)
    text = {"inode": path.stat().st_ino, "pid": os.getpid(), "what": "temporary data of a logctl node"}
    os.write(mark, json.dumps(text).encode() + b"\n")
    return mark


# -- what killed nodes left ------------------------------------------------------------------------------------------


def sweep() -> list[Path]:
    """Remove the folders of killed nodes; returns their paths."""
    return [path for path in Path(tempfile.gettempdir()).glob(f"{PREFIX}*") if _sweep_one(path)]


def _sweep_one(path: Path) -> bool:
    try:
        found = path.lstat()
        if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.getuid() or found.st_mode & 0o077:
            return False
        mark = os.open(path / MARK, os.O_RDWR | os.O_NOFOLLOW | os.O_CLOEXEC)
    except OSError:
        return False
    try:
        if not _is_dead(path, found.st_ino, mark):
            return False
        shutil.rmtree(path, ignore_errors=True)
        return True
    except OSError, ValueError:
        return False
    finally:
        os.close(mark)


def _is_dead(path: Path, inode: int, mark: int) -> bool:
    """Whether it is certainly a node's folder that no process uses."""
    fcntl.flock(mark, fcntl.LOCK_EX | fcntl.LOCK_NB)
    content = json.loads(os.read(mark, 4096))
    ours = isinstance(content, dict) and content.get("inode") == inode and os.fstat(mark).st_nlink == 1
    known = {MARK, log_dir_of(path, NODE_ID).name, f"{log_dir_of(path, NODE_ID).name}.log"}
    return ours and known.issuperset(os.listdir(path)) and lock_holder(log_dir_of(path, NODE_ID)) is None
