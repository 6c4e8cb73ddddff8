"""Progress of a partition's followers, as its leader tracks it during one leader epoch.

Theory of operation
-------------------
A follower's fetch offset confirms that all records below it are on its disk (flushed under the default policy, written
with `flush=os`). So the high watermark is the lowest among the fetch offsets of the *counted* members and the leader's
own flushed end. Only fetches of this leader epoch count (KIP-320): when an epoch begins, no offset is known, and the
watermark rests until every member has fetched.

Counted are the members of the in-sync set, and while the controller has not said what became of a proposal, those of
the proposed one too: whichever of the two holds, what was acknowledged is on all of its members (KIP-497).

A follower is *caught up* at the time of a fetch that reaches the leader's end, or the end at its previous fetch: one
that runs steadily behind a busy leader does not lag. A member that was not caught up for `replica.lag.time.max.ms`
leaves the in-sync set. A follower joins when it has reached the watermark, the beginning of the epoch, and the end of
what the leader has appended as the only replica.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

UNKNOWN: Final = -1
_NO_BROKERS: Final = frozenset[int]()
_SUSPECT_FROM: Final = 3
_SUSPECT_EVERY: Final = 64


class FollowerProgress:
    """How far one follower is. `offset` is UNKNOWN until it has asked in this epoch; `broker_epoch` is that of its last
    question."""

    __slots__ = (
        "_asked_ms",
        "_end_then",
        "_repeats",
        "_sent_offset",
        "broker_epoch",
        "caught_up_ms",
        "offset",
        "start_offset",
    )

    def __init__(self, now_ms: int) -> None:
        self.offset = UNKNOWN
        self.start_offset = UNKNOWN
        self.broker_epoch = UNKNOWN
        self.caught_up_ms = now_ms
        self._asked_ms = now_ms
        self._end_then = UNKNOWN
        self._sent_offset = UNKNOWN
        self._repeats = 0

    def asked(self, offset: int, start_offset: int, broker_epoch: int, end: int, now_ms: int) -> None:
        """It asked from `offset` on, when the leader's log ended at `end`."""
        if offset >= end:
            self.caught_up_ms = now_ms
        elif offset >= self._end_then >= 0:
            self.caught_up_ms = max(self.caught_up_ms, self._asked_ms)
        self.offset, self.start_offset, self.broker_epoch = offset, start_offset, broker_epoch
        self._asked_ms, self._end_then = now_ms, end

    def note_sent(self, offset: int) -> bool:
        """The follower is sent records from this offset on. Returns True from time to time while they are the same
        records again and again."""
        self._repeats = self._repeats + 1 if offset == self._sent_offset else 0
        self._sent_offset = offset
        return self._repeats % _SUSPECT_EVERY == _SUSPECT_FROM

    def rested(self, until_ms: int) -> None:
        """Up to then it asked again and again from the same offset, which was the end."""
        if self.offset != UNKNOWN:
            self.caught_up_ms = max(self.caught_up_ms, until_ms)
            self._asked_ms = until_ms

    def is_late(self, end: int, now_ms: int, lag_ms: int) -> bool:
        return self.offset != end and now_ms - self.caught_up_ms > lag_ms


class Followers:
    """The others of one partition. `isr` is the committed set, `proposed` what the controller was asked for."""

    __slots__ = (
        "_counted",
        "_joining_epochs",
        "full",
        "isr",
        "lack_space",
        "leader_id",
        "members",
        "partition_epoch",
        "proposed",
        "unreplicated_end",
    )

    def __init__(self, leader_id: int) -> None:
        self.leader_id = leader_id
        self.members: dict[int, FollowerProgress] = {}
        self.isr: tuple[int, ...] = ()
        self.proposed: tuple[int, ...] | None = None
        self.partition_epoch = -1
        self.unreplicated_end = 0
        """The log's end when the partition got followers. The responses to earlier appends wait for no follower."""
        self.full = _NO_BROKERS
        """The followers whose log directory is full (`full_replicas.py`)."""
        self.lack_space = False
        """Too few members have space for records with acks=all."""
        self._counted: list[FollowerProgress] = []
        self._joining_epochs: dict[int, int] = {}

    def arrange(self, replicas: Iterable[int], isr: tuple[int, ...], partition_epoch: int, now_ms: int) -> None:
        """What the controller has decided. A proposal that was under way is decided by that, one way or the other."""
        if partition_epoch < self.partition_epoch:
            return
        if partition_epoch > self.partition_epoch:
            self.proposed = None
        self.isr, self.partition_epoch = isr, partition_epoch
        known = self.members
        self.members = {one: known.get(one) or FollowerProgress(now_ms) for one in replicas if one != self.leader_id}
        self._count()

    def propose(self, isr: tuple[int, ...]) -> None:
        self.proposed = isr
        joining = self.members.keys() & set(isr).difference(self.isr)
        self._joining_epochs = {broker_id: self.members[broker_id].broker_epoch for broker_id in joining}
        self._count()

    def proposed_epoch(self, broker_id: int) -> int:
        """Return a follower's broker epoch for the proposal, or UNKNOWN. A new member keeps the epoch in which it
        caught up, because it may restart with an empty log before the proposal is sent again (KIP-903)."""
        progress = self.members.get(broker_id)
        return UNKNOWN if progress is None else self._joining_epochs.get(broker_id, progress.broker_epoch)

    def withdraw(self) -> None:
        """The proposal was refused for good."""
        self.proposed = None
        self._count()

    def _count(self) -> None:
        members = {*self.isr, *(self.proposed or ())}
        self._counted = [progress for one, progress in self.members.items() if one in members]

    def watermark(self, own: int) -> int:
        """The highest offset below which every counted member has everything; `own`: the leader's. UNKNOWN while
        somebody has not asked yet."""
        for progress in self._counted:
            own = min(own, progress.offset)
        return own

    def late(self, end: int, now_ms: int, lag_ms: int) -> list[int]:
        """The members of the in-sync set that have fallen behind."""
        return [one for one in self.isr if one in self.members and self.members[one].is_late(end, now_ms, lag_ms)]

    def may_join(self, broker_id: int, at_least: int) -> bool:
        """Whether a follower that is not in the in-sync set has what its members have."""
        progress = self.members.get(broker_id)
        return (
            progress is not None and self.proposed is None and broker_id not in self.isr and progress.offset >= at_least
        )
