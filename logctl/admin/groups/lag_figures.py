"""The measured lag of a group and of its partitions.

The end is the last stable offset, because a read_committed consumer reads no further: records behind an open
transaction are no lag yet. They are counted apart (`held_back`), because a read_uncommitted consumer still has to read
them. A partition without a commit has no lag, and neither has one whose end is unknown; both are None, never 0.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.admin.groups.streams_status import TopologyStatus, repartition_topics
from logctl.client.admin.group_kinds import Group, Member
from logctl.client.admin.share_windows import GivenUp, ReportedWindow

if TYPE_CHECKING:
    from logctl.admin.transactions.open import OpenTransaction


class AgePrecision(Enum):
    """How the ages of the oldest unread records are read."""

    NONE = auto()
    ESTIMATED = auto()
    """Records are fetched only if they are few or decide a verdict."""
    EXACT = auto()


class ShareState(NamedTuple):
    """What only a share group has in a partition."""

    members: tuple[Member, ...] | None = None
    """All members that are assigned the partition; None in a group of another type."""
    window: ReportedWindow | None = None
    front_until: int | None = None
    """The last offset at which the first unfinished record can be, unless that record is known to be at `committed`."""
    given_up: GivenUp | None = None


_NOT_SHARED: Final = ShareState()


class PartitionLag(NamedTuple):
    """One partition of a group. An offset is None where it is unknown."""

    topic: str
    partition: int
    committed: int | None
    """The next offset to read, or where a share group begins."""
    leader_epoch: int
    metadata: str
    start: int | None
    end: int | None
    """The last stable offset."""
    log_end: int | None
    member: Member | None
    reported: int | None = None
    """The lag, where it is not the distance from `committed` to `end`."""
    oldest_ms: int | None = None
    """The timestamp of the oldest unread record, exact or estimated."""
    read_all: bool = False
    """A Fetch found no record before `end`."""
    waits_for: OpenTransaction | None = None
    """The open transaction at the last stable offset."""
    oldest_offset: int | None = None
    """The offset of the oldest unread record, if that record was fetched."""
    share: ShareState = _NOT_SHARED
    record_bytes: int = 0
    """The mean size of a record in the oldest unread batch, or else in another batch of the topic; 0 if unknown."""
    skipped: int = 0
    """The deleted records that the member has lately jumped over; only the model of groups sets this."""

    def with_oldest(self, oldest_ms: int | None, oldest_offset: int | None, record_bytes: int) -> PartitionLag:
        """Return the partition with its oldest unread record, more quickly than `_replace`."""
        later = oldest_ms, self.read_all, self.waits_for, oldest_offset, self.share, record_bytes, self.skipped
        return PartitionLag._make(self[: -len(later)] + later)

    @property
    def aged_offset(self) -> int:
        """Return the offset from which the first record gives the time lag."""
        return max(self.committed or 0, self.start or 0, self.share.front_until or 0)

    @property
    def follows_gap(self) -> bool:
        """Return whether compaction or an abort has removed records before the oldest unread record. Two offsets may be
        transaction markers."""
        return (self.oldest_offset or 0) > self.aged_offset + 2

    @property
    def is_age_estimated(self) -> bool:
        return self.oldest_ms is not None and self.oldest_offset is None

    @property
    def is_unmeasured(self) -> bool:
        """Return whether the lag is unknown in a partition that may hold records."""
        return self.lag is None and (self.log_end is None or self.log_end != self.start)

    @property
    def may_lag(self) -> bool:
        return bool(self.lag) or self.is_unmeasured

    @property
    def may_be_markers(self) -> bool:
        """Return whether the lag is small enough to consist of transaction markers, and no record was fetched."""
        return self.oldest_offset is None and self.reported is None and 0 < (self.lag or 0) <= 2 and not self.lost

    @property
    def is_shared(self) -> bool:
        return self.share.members is not None

    @property
    def members(self) -> tuple[Member, ...]:
        """Return the members that are assigned the partition."""
        return self.share.members or ((self.member,) if self.member else ())

    @property
    def holder(self) -> Member | None:
        """Return the member that holds the record at the front of the window."""
        member_id = self.share.window and self.share.window.front_member_id
        return next((member for member in self.members if member.member_id == member_id), None)

    @property
    def waiting(self) -> int | None:
        """Count the unfinished records that no member holds; None without a window."""
        if self.share.window is None or self.lag is None:
            return None
        return max(0, self.lag - self.share.window.acquired - self.share.window.archiving)

    @property
    def lost(self) -> int:
        """Count the records that were deleted before the group had read them. A share group may have finished records
        behind its start offset, so only the lag that the log cannot hold counts."""
        if self.committed is None or self.start is None:
            return 0
        deleted = self.start - self.committed
        if deleted <= 0:
            return self.skipped
        if self.reported is not None and self.log_end is not None:
            deleted = min(deleted, self.reported - (self.log_end - self.start))
        return max(self.skipped, deleted)

    @property
    def held_back(self) -> int:
        """Count the unread records behind an open transaction: only consumers that read uncommitted ones get them
        now."""
        if self.end == self.log_end or self.reported is not None:
            return 0
        if self.committed is None or self.end is None or self.log_end is None:
            return 0
        return max(0, self.log_end - max(self.end, self.committed))

    @property
    def lag(self) -> int | None:
        if self.reported is not None:
            return self.reported
        if self.committed is None or self.end is None:
            return None
        return 0 if self.end <= self.committed or self.read_all else self.end - self.committed


class GroupLag(NamedTuple):
    """A group and every partition that it reads or has committed. `statuses`: of a streams group."""

    group: Group
    partitions: tuple[PartitionLag, ...]
    statuses: tuple[TopologyStatus, ...] = ()

    @property
    def is_fully_scaled(self) -> bool:
        """Return whether each partition has a member of its own, so that a further member would be idle."""
        count = len(self.partitions)
        return len(self.group.members) >= count == len({row.member.member_id for row in self.partitions if row.member})

    @property
    def total(self) -> int | None:
        """Return the sum of the known lags, 0 if there is nothing to read, or None if no lag is known."""
        known = [lag for entry in self.partitions if (lag := entry.lag) is not None]
        if known or self.group.name == PLAYBOOK_LOCK_GROUP:
            return sum(known)
        return 0 if self.partitions and not any(entry.is_unmeasured for entry in self.partitions) else None

    @property
    def repartition_lag(self) -> int | None:
        """Return the lag in the repartition topics of a described streams group."""
        if not (topics := repartition_topics(self.group)):
            return None
        return self._replace(partitions=tuple(entry for entry in self.partitions if entry.topic in topics)).total

    @property
    def held_back(self) -> int:
        return sum(entry.held_back for entry in self.partitions if entry.end != entry.log_end)
