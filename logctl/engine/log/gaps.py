"""Offsets that are missing between two segments: removed by compaction, or lost.

Today's cleanup.policy cannot decide that: a topic that was compacted once keeps its gaps, whatever it is set to later,
and so does every copy of it. The files of the log can:

- An index whose segment is missing, or that names offsets beyond the last batch of its segment, means a loss, in a
  compacted topic too.
- Compaction removes batches between others of the same file, and records from the middle of a batch. Nothing else
  does. It works on whole segments, from the beginning of the log, so it has made every gap up to the end of the last
  segment that shows this. Apache Kafka also notes how far it has compacted a log (`cleaner-offset-checkpoint`).
- Where neither is found, a gap is a loss, unless the topic is compacted at present: it may be the very first gap.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.engine.log import index
from logctl.engine.log.checkpoints import COMPACTED, parse_offsets
from logctl.engine.log.disk import Disk
from logctl.engine.log.scan import Scanner
from logctl.wire.records import DELETE_HORIZON

_SEGMENT: Final = re.compile(r"\d{20}\.log(\.damaged)?")
_INDEXES: Final = (".index", ".timeindex")
_END: Final = 1 << 63


class Gaps:
    """The gaps of the log in the directory `path`. `compacts`: its topic is compacted at present."""

    def __init__(self, disk: Disk, path: str, *, compacts: bool) -> None:
        self._disk = disk
        self._path = path
        self._compacts = compacts
        self._compacted_end: int | None = None

    def loss(self, base: int, ended: int, following: int) -> str:
        """The evidence that records are lost between the segment that begins at `base`, whose batches end before offset
        `ended`, and the next one, which begins at `following`; empty when there is none. Raises DiskFault."""
        if following <= ended:
            return ""
        missing = self._missing_segment(ended, following)
        if missing is not None:
            return f"the segment that began at offset {missing} is missing"
        if self._is_indexed_beyond(base, ended):
            return f"the preceding segment (base offset {base}) has lost its last records, according to its index"
        if self._compacts or following <= self._find_compacted_end():
            return ""
        return "compaction does not explain the gap in the offsets, so records may be lost"

    def _missing_segment(self, ended: int, following: int) -> int | None:
        """A segment of which only an index is left. Removed ones leave a `.deleted` file for a while."""
        names = self._disk.listdir(self._path)
        bases = {int(name[:20]) for name in names if name[:20].isdigit() and _is_index(name[20:])}
        logs = {int(name[:20]) for name in names if name[:20].isdigit() and name[20:].startswith(".log")}
        return min((base for base in bases - logs if ended <= base < following), default=None)

    def _is_indexed_beyond(self, base: int, ended: int) -> bool:
        """Whether the segment's index files name a batch from offset `ended` on. An index may be damaged itself, so the
        position or the timestamp of that entry must lie beyond the segment's batches, too."""
        path = f"{self._path}/{base:020d}"
        known = index.load(self._disk, f"{path}.index", f"{path}.timeindex")
        if known is None or not known.time_offsets:
            return False
        file = self._disk.open(f"{path}.log")
        if known.offsets and base + known.offsets[-1] >= ended and known.positions[-1] >= file.size():
            return True
        batches = Scanner(file, 0, file.size(), next_offset=base, check=False)
        return base + known.time_offsets[-1] >= ended and all(header[8] < known.times[-1] for _, header in batches)

    def _find_compacted_end(self) -> int:
        """The offset up to which the files show that the log was compacted."""
        if self._compacted_end is None:
            self._compacted_end = max(self._noted_end(), self._traced_end())
        return self._compacted_end

    def _noted_end(self) -> int:
        """The offset in the checkpoint of Apache Kafka's cleaner."""
        parent, _, folder = self._path.rpartition("/")
        path = f"{parent}/{COMPACTED}"
        try:
            ends = parse_offsets(self._disk.read_file(path)) if self._disk.exists(path) else {}
            return max((end for (topic, number), end in ends.items() if f"{topic}-{number}" == folder), default=-1)
        except ValueError:
            return -1

    def _traced_end(self) -> int:
        """The end of the last segment with traces of compaction; segments that were set aside count too."""
        following = _END
        for name in sorted(filter(_SEGMENT.fullmatch, self._disk.listdir(self._path)), reverse=True):
            base = int(name[:20])
            if self._is_traced(name, base):
                return following
            following = base
        return -1

    def _is_traced(self, name: str, base: int) -> bool:
        file = self._disk.open(f"{self._path}/{name}")
        try:
            expected = base
            for _, header in Scanner(file, 0, file.size(), next_offset=base, check=False):
                if header[0] > expected or header[12] <= header[6] or header[5] & DELETE_HORIZON:
                    return True
                expected = header[0] + header[6] + 1
            return False
        finally:
            file.close()


def segment_bases(names: list[str]) -> list[int]:
    """The offsets that the segments among the files of a log begin at."""
    return [int(name[:20]) for name in names if name.endswith(".log") and name[:-4].isdigit()]


def _is_index(suffix: str) -> bool:
    """Also one that was set aside because its segment is missing."""
    return suffix in _INDEXES or suffix.startswith(tuple(f"{each}.damaged" for each in _INDEXES))
