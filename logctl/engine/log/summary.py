"""What retention and compaction need of a log that is not open, read from its folder and one batch header."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import METADATA_FILE
from logctl.engine.log.disk import Disk
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.gaps import segment_bases
from logctl.engine.log.retention import is_expired
from logctl.wire.records import HEADER_BYTES, MAGIC, read_header

ORDINARY_FILE: Final = re.compile(rf"\d{{20}}\.(log|index|timeindex|txnindex|snapshot)|{METADATA_FILE}|{EPOCHS_FILE}")
_UNKNOWN: Final = -1


class LogSummary(NamedTuple):
    """`oldest_ms`: the max timestamp of the first batch, so the first segment expires no sooner than that batch; -1
    where only the open log can decide. `size_bytes`: 0 for a single segment, which retention.bytes never removes.
    `is_blank`: the folder holds one empty segment, and no file that is left to remove."""

    segment_count: int
    oldest_ms: int = _UNKNOWN
    size_bytes: int = 0
    is_blank: bool = False

    def may_expire(self, config: LogConfig, now_ms: int) -> bool:
        """Whether retention may remove something."""
        is_too_large = config.deletes and 0 <= config.retention_bytes < self.size_bytes
        return self.oldest_ms < 0 or is_too_large or is_expired(self.oldest_ms, config, now_ms)


def summarize(disk: Disk, path: str, start_offset: int) -> LogSummary:
    """Raises DiskFault."""
    names = disk.listdir(path)
    bases = segment_bases(names)
    if not bases or not all(map(ORDINARY_FILE.fullmatch, names)) or (len(bases) > 1 and bases[1] <= start_offset):
        return LogSummary(len(bases))
    paths = [f"{path}/{base:020d}.log" for base in bases]
    first = disk.open(paths[0]).pread(HEADER_BYTES, 0)
    if len(first) < HEADER_BYTES or (header := read_header(first)).magic != MAGIC:
        return LogSummary(len(bases), is_blank=len(bases) == 1 and not first)
    return LogSummary(len(bases), header.max_timestamp, sum(map(disk.file_size, paths)) if len(paths) > 1 else 0)
