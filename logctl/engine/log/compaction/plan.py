"""What a round of cleaning gets to know, and what it answers. A node imports this, and the cleaner only for a round."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.scrub import Suspicion
from logctl.engine.log.segment import Segment
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.wire.errors import CORRUPT_MESSAGE, UNKNOWN_SERVER_ERROR, WireError


class ProducerEnd(NamedTuple):
    """The last batch of a producer that is still remembered. `last_offset` is -1 when that was a marker."""

    last_offset: int
    epoch: int


class SegmentRange(NamedTuple):
    """A sealed segment as the round found it. `end_offset` is where the next one begins."""

    segment: Segment
    path: str
    size: int
    end_offset: int

    @property
    def base(self) -> int:
        return self.segment.base


class CleaningPlan(NamedTuple):
    """What a round needs to know. `segments`: from the beginning of the log to the bound. `aborted`: the aborted
    transactions with records in these segments. `replicated_offset`: every replica has the records below it; tombstones
    and markers from there on stay."""

    disk: Disk
    directory: str
    segments: Sequence[SegmentRange]
    first_dirty_offset: int
    producers: Mapping[int, ProducerEnd]
    aborted: Sequence[AbortedTransaction]
    segment_bytes: int
    segment_index_bytes: int
    interval_bytes: int
    delete_retention_ms: int
    now_ms: int
    dedupe_buffer_bytes: int = 128 << 20
    load_factor: float = 0.9
    replicated_offset: int = 1 << 63

    @property
    def end_offset(self) -> int:
        """The bound."""
        return self.segments[-1].end_offset

    @property
    def dirty_records(self) -> int:
        """How many there may be at most."""
        dirty = next((one.base for one in self.segments if one.end_offset > self.first_dirty_offset), self.end_offset)
        return self.end_offset - dirty


class DamagedSegment(WireError):
    """A segment that cannot be read to its end."""

    def __init__(self, damage: str, path: str, suspicion: Suspicion) -> None:
        super().__init__(CORRUPT_MESSAGE, f"{damage} at position {suspicion.position} of {path}")
        self.suspicion = suspicion


class CleanedGroup(NamedTuple):
    """`cleaned` is written and durable; its files end in `.cleaned`. It takes the place of `replaced`."""

    replaced: Sequence[Segment]
    cleaned: Segment


@dataclass(slots=True)
class CleaningStats:
    """What a round has done so far. Bytes are those of segments."""

    before_bytes: int = 0
    after_bytes: int = 0


class Round(Protocol):
    """A round of cleaning under way. Call `advance` until it answers None; `end_offset` is then how far the log is
    clean."""

    end_offset: int

    @property
    def stats(self) -> CleaningStats: ...
    def advance(self) -> int | CleanedGroup | None:
        """Go on a little: how many bytes were read and written, a group whose segments are to be replaced now, or None
        at the end. Raises DiskFault, and WireError when a segment is damaged."""

    def abandon(self) -> None:
        """The round will not be finished: remove what is not in its place. Raises DiskFault."""


def advanced(cleaning: Round) -> int | CleanedGroup | None:
    """`advance`, where a fault of the program is a WireError too: it may not end the node."""
    try:
        return cleaning.advance()
    except DiskFault, WireError:
        raise
    except Exception as error:
        raise WireError(UNKNOWN_SERVER_ERROR, f"this is an internal fault of the node: {error!r}") from error
