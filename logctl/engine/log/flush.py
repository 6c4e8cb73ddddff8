"""One flush of a log, as data: made by the owner's thread, run by any thread, reported back to the owner's."""

from __future__ import annotations

import errno
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.log.disk import Disk, DiskFault, File

if TYPE_CHECKING:
    from logctl.engine.log.segment import Segment

NO_PATHS: Final = frozenset[str]()
"""Shared by all logs: an empty set takes 216 bytes."""


class Unflushed:
    """What the next `Flush` of a log must cover. `unsealed`: rolled segments whose indexes are not written yet."""

    __slots__ = ("files", "has_closed_files", "has_new_names", "paths", "unsealed")

    def __init__(self) -> None:
        self.files: dict[str, File] = {}
        self.paths = NO_PATHS
        self.unsealed: list[Segment] = []
        self.has_closed_files = self.has_new_names = False

    def add(self, *paths: str) -> None:
        """Add small files that may be new: the next flush makes them durable, and their names."""
        self.paths = self.paths.union(paths)
        self.has_new_names = True

    def seal(self, notes: list[str]) -> None:
        """Write the indexes of rolled segments, as far as the disk takes them."""
        while self.unsealed:
            segment = self.unsealed[0]
            try:
                segment.seal()
            except DiskFault as fault:
                notes.append(f"{fault.message}; the segment index stays in memory until it can be written")
                return
            self.add(*segment.index_paths())
            self.unsealed.pop(0)

    def forget(self, segment: Segment) -> None:
        """A segment goes: nothing remains to be flushed or sealed of it."""
        self.files.pop(segment.path(".log"), None)
        self.paths -= {*segment.index_paths(), segment.path(".txnindex")}
        if segment in self.unsealed:
            self.unsealed.remove(segment)


@dataclass(slots=True)
class Flush:
    """`end_offset` is durable once `run` has returned. It holds its files open, whatever happens to the log meanwhile.

    `paths`: further files to sync, which may have been renamed since. `replacement`: a file to replace as a whole.
    `recovery_point`: up to where the index files are durable then, too.
    `secured_base`: see `LogTiering.prepare_removal`.
    `has_closed_files`: `paths` includes segments that were closed after a write, for lack of descriptors. The kernel
    may not remember their write errors, which `Volume.sync` reports.
    `is_replacement_postponed`: set by `run` when the disk has refused the replacement, for example because it is full.
    The batches are durable all the same, but the recovery point must stay.
    """

    disk: Disk
    files: dict[str, File]
    paths: frozenset[str]
    replacement: tuple[str, bytes] | None
    directories: list[str]
    end_offset: int
    recovery_point: int
    cut_count: int
    secured_base: int = -1
    has_closed_files: bool = False
    is_replacement_postponed: bool = False

    def write(self) -> None:
        """Write what is not written yet, and leave syncing to the next sync of the whole volume (`Volume.sync`)."""
        if self.replacement is not None:
            self._unless_gone(self.replacement[0].rpartition("/")[0], partial(self._replace, durable=False))

    def run(self) -> None:
        """Raises DiskFault: then nothing counts as durable, and the flush must not be repeated."""
        for file in self.files.values():
            file.sync()
        for path in sorted(self.paths):
            self._sync_if_there(path)
        if self.replacement is not None:
            self._unless_gone(self.replacement[0].rpartition("/")[0], self._replace)
        for directory in self.directories:
            self._unless_gone(directory, partial(self.disk.sync_dir, directory))

    def _replace(self, *, durable: bool = True) -> None:
        assert self.replacement is not None
        try:
            self.disk.write_file(*self.replacement, durable)
        except DiskFault as fault:
            if not fault.is_refusal:
                raise
            self.is_replacement_postponed = True

    def drop_cache(self) -> None:
        """The flush has failed: make recovery read from the disk what the flush has covered (`File.drop_cache`)."""
        for file in self.files.values():
            file.drop_cache()
        for path in self.paths:
            with suppress(DiskFault):
                self.disk.open(path).drop_cache()

    def _unless_gone(self, directory: str, act: Callable[[], None]) -> None:
        """A log whose topic is deleted, or that moved to another disk, meanwhile: its directory has another name."""
        try:
            act()
        except DiskFault as fault:
            if fault.code != errno.ENOENT or self.disk.exists(directory):
                raise

    def _sync_if_there(self, path: str) -> None:
        try:
            file = self.disk.open(path)
        except DiskFault as fault:
            if fault.code == errno.ENOENT:
                return
            raise
        file.sync()
