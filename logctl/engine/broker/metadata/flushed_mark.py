"""The file `flushed-offset-checkpoint`: how far the metadata log was flushed.

A power cut can keep later pages of an unflushed end and lose earlier pages. Without this offset, such a hole looks like
damage to flushed records, which must stop the start. A rising offset gets no flush of its own, so after a power cut
the file can be some seconds old.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from logctl.engine.log.checkpoints import overwrite_single_offset, read_single_offset
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.log import Log

_FILE_NAME: Final = "flushed-offset-checkpoint"


def read_flushed_offset(disk: Disk, log_path: str) -> int | None:
    """Return the stored offset, or None if the file is missing or damaged."""
    return read_single_offset(disk, f"{log_path}/{_FILE_NAME}")


class FlushedMark:
    def __init__(self, log: Log) -> None:
        self._log, self._path = log, f"{log.path}/{_FILE_NAME}"
        self._offset = read_flushed_offset(log.disk, log.path)
        if self._offset is None:  # the log's first flush may already be cut short
            with suppress(DiskFault):
                log.disk.write_file(self._path, b"%020d\n" % log.flushed_end)
                self._offset = log.flushed_end

    def update(self) -> None:
        """Store the log's flushed end in place. The log's next flush covers a new file or a lowered offset."""
        log = self._log
        if log.flushed_end == self._offset:
            return
        with suppress(DiskFault):
            overwrite_single_offset(log.disk, self._path, log.flushed_end)
            if self._offset is None or log.flushed_end < self._offset:
                log.unflushed.add(self._path)
            self._offset = log.flushed_end
