"""Removing the folders of logs that a node no longer holds.

A folder is first renamed to `...-delete`, and removed `file.delete.delay.ms` later. Both steps are done a portion at a
time, with requests served in between. A folder that a crash leaves under its old name is set aside at the next start.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from heapq import heappop, heappush
from itertools import islice
from typing import Final

from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.log.directory import remove_tree, retire_directory
from logctl.engine.log.disk import Disk

_PORTION: Final = 64
"""Folders that one tick renames, and removes: a few milliseconds."""


class LogRemovals:
    """`run` does a piece of work and logs its DiskFault; `new_id` returns sixteen fresh bytes."""

    def __init__(self, disk: Disk, run: Callable[[Callable[[], None]], object], new_id: Callable[[], bytes]) -> None:
        self._disk = disk
        self._run = run
        self._new_id = new_id
        self._to_rename: dict[LogPosition, tuple[LogDir, int]] = {}
        self._unsynced: dict[LogDir, None] = {}
        self._to_remove: list[tuple[int, str]] = []

    def retire(self, place: LogPosition, directory: LogDir, due_ms: int) -> None:
        """Rename the folder of a closed log soon, and remove it at `due_ms`."""
        self._to_rename[place] = directory, due_ms

    def remove_at(self, due_ms: int, path: str) -> None:
        """Remove a folder that no longer has the name of a log."""
        heappush(self._to_remove, (due_ms, path))

    def hasten(self) -> None:
        """Remove the renamed folders without their delay, because a volume is full."""
        self._to_remove = sorted((0, path) for _, path in self._to_remove)

    def free_name(self, place: LogPosition, directory: LogDir) -> None:
        """A new log is about to get this name in this directory."""
        if place in self._to_rename or directory.ignores_case:
            self.rename_all()

    def rename_all(self) -> None:
        self.rename(len(self._to_rename))

    def rename(self, count: int = _PORTION) -> None:
        """Rename so many folders. The new names are made durable after the last one."""
        for place in list(islice(self._to_rename, count)):
            self._run(partial(self._rename_one, place, *self._to_rename.pop(place)))
        if not self._to_rename:
            directories, self._unsynced = self._unsynced, {}
            for directory in directories:
                self._run(partial(self._disk.sync_dir, directory.path))

    def _rename_one(self, place: LogPosition, directory: LogDir, due_ms: int) -> None:
        if not self._disk.exists(directory.path_of(place)):
            return  # the disk has refused to make it
        self.remove_at(due_ms, retire_directory(self._disk, directory.path_of(place), self._new_id().hex()))
        self._unsynced[directory] = None

    def tick(self, now_ms: int) -> None:
        if self._to_rename:
            self.rename()
        for _ in range(_PORTION):
            if not self._to_remove or self._to_remove[0][0] > now_ms:
                return
            self._run(partial(remove_tree, self._disk, heappop(self._to_remove)[1]))

    def deadlines_ms(self) -> list[int]:
        return [0] if self._to_rename else [due_ms for due_ms, _ in self._to_remove[:1]]
