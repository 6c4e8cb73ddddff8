"""The parts of a share partition's window: runs of records in one state, and the rules that apply to them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final, NamedTuple

AVAILABLE: Final = 0
ACQUIRED: Final = 1
ACKNOWLEDGED: Final = 2
ARCHIVING: Final = 3
ARCHIVED: Final = 4
"""The delivery states, with the numbers under which they are stored."""
COMPLETE: Final = (ACKNOWLEDGED, ARCHIVED)

GAP: Final = 0
ACCEPT: Final = 1
RELEASE: Final = 2
REJECT: Final = 3
RENEW: Final = 4
"""The types of acknowledgement."""

OffsetRange = tuple[int, int]
"""The first and the last offset, inclusive."""


class DeliveryRules(NamedTuple):
    """The settings of a group that the window applies. They may differ from call to call."""

    lock_ms: int = 30_000
    delivery_limit: int = 5
    max_locks: int = 2000
    may_renew: bool = True
    has_dead_letters: bool = False


class Demand(NamedTuple):
    """What a fetch asks for. `is_strict`: never more than `max_records`; otherwise batches stay whole."""

    member_id: str
    max_records: int
    batch_size: int
    is_strict: bool = False


@dataclass(slots=True, eq=False)
class RecordSpan:
    """Adjacent offsets, from `first` to `last` inclusive, with the same state, delivery count and lock."""

    first: int
    last: int
    state: int = AVAILABLE
    count: int = 0
    unit: OffsetRange | None = None
    """The offsets that were first acquired together with these, and are delivered together again. None: this leader
    has neither delivered these offsets nor found them in the stored state."""
    holder: str = ""
    deadline_ms: int = 0
    pending: int | None = None
    """The next state, while it is being written."""
    is_rejected: bool = False
    has_failed: bool = False
    """Whether the last delivery ended with a release, an expiry or a rejection."""

    def __len__(self) -> int:
        return self.last - self.first + 1

    @property
    def is_locked(self) -> bool:
        """Whether a member holds the records and can still acknowledge them."""
        return self.state == ACQUIRED and self.pending is None

    def split(self, offset: int) -> RecordSpan:
        """End before `offset`, and return the rest."""
        rest = replace(self, first=offset)
        self.last = offset - 1
        return rest


class WindowSnapshot(NamedTuple):
    """A window in figures. All counts are of offsets from `start_offset` up to `end_offset`, which is exclusive.

    `in_flight` records are locked. `available_again` records were delivered before and wait for a member. `redelivered`
    records are in flight for at least the second time. The `head_` fields describe the record at the start offset,
    which holds the window; `head_state` is None while the window is empty, and `head_holder` is empty and
    `head_deadline_ms` (monotonic) is None unless that record is locked.
    """

    start_offset: int
    end_offset: int
    in_flight: int
    available_again: int
    redelivered: int
    archiving: int
    complete: int
    head_state: int | None = None
    head_delivery_count: int = 0
    head_holder: str = ""
    head_deadline_ms: int | None = None
