"""Reading the stored state of a share partition, and moving it back if the log has lost records that it covers.

Theory of operation
-------------------
After an unclean election, a lost folder or a cut, new records get offsets that the group has finished. The state has
the leader epoch of its last reader, which has seen no record of a later epoch. So whatever the state says about the
offsets from the end of that epoch on is about lost records (KIP-320). A clean change of leader loses none.

1. A summary gives the stored leader epoch. A read in that epoch gives the ranges, and leaves the epoch as it is.
2. If the state reaches too far, Initialize lowers the start offset. The state epoch stays, so a reset fences this step.
3. The read in the leader's own epoch fences earlier leaders. A write restores the ranges below the divergence.

A crash before step 2 changes nothing. A crash after it can only deliver finished records again.

A single node keeps its leader epoch over a restart. A state of that epoch which this process has not loaded yet is
compared with the end that the log had when it was opened.

A reset stores the leader epoch 0 with any offset, and Apache Kafka may keep that epoch while the group works on. Where
the epoch 0 may come from a reset, only the end of the log is compared.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.shares.leader.window import ShareWindow
from logctl.engine.broker.shares.state.model import UNSET, SharePartitionKey, StateAnswer, StateWrite
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

_FIRST_STATE_EPOCH: Final = 2
"""Of the state that the first member of a group creates. A reset after that has a higher epoch."""


def end_of_epoch(replica: Replica, leader_epoch: int) -> int:
    """The offset from which the log has no record of this leader epoch or an earlier one. The log's end if the epoch
    is UNSET, or if the log's epochs may be wrong."""
    log = replica.log
    if leader_epoch == UNSET or log.epochs.is_doubted or log.epochs.latest > replica.leader_epoch:
        return log.end_offset
    return next((offset for epoch, offset in log.epochs.entries if epoch > leader_epoch), log.end_offset)


class StateLoader:
    """Calls `done` once, with the state or an error. `is_wanted` is asked before each step that changes the state.
    `is_inherited`: the topic is older than this process, which has not loaded the share partition before."""

    def __init__(
        self,
        broker: Broker,
        key: SharePartitionKey,
        replica: Replica,
        is_wanted: Callable[[], bool],
        done: Callable[[StateAnswer], None],
        *,
        is_inherited: bool,
    ) -> None:
        self._is_inherited = is_inherited
        self._broker = broker
        self._key = key
        self._replica = replica
        self._leader_epoch = replica.leader_epoch
        self._is_wanted = is_wanted
        self._done = done

    def start(self) -> None:
        self._broker.share_state.summarize(self._key, self._on_summary)

    def _has_ended(self, answer: StateAnswer) -> bool:
        """Report an error, the end of the leadership or a log that cannot be opened; returns whether there was one."""
        if not answer.code and not (self._is_wanted() and self._replica.is_leader):
            answer = StateAnswer(errors.FENCED_LEADER_EPOCH)
        try:
            if not answer.code:
                self._replica.wake()
                return False
        except WireError as error:
            answer = StateAnswer(error.code, error.message)
        self._done(answer)
        return True

    def _on_summary(self, summary: StateAnswer) -> None:
        if self._has_ended(summary):
            return
        if summary.start_offset != UNSET and 0 <= summary.leader_epoch < self._leader_epoch:
            self._broker.share_state.read(self._key, summary.leader_epoch, partial(self._on_earlier_state, summary))
        elif self._is_inherited and summary.leader_epoch == self._leader_epoch:
            self._read(partial(self._on_state_of_earlier_process, summary))
        else:
            self._read(self._on_state)

    def _on_state_of_earlier_process(self, summary: StateAnswer, state: StateAnswer) -> None:
        may_be_reset = state.state_epoch != summary.state_epoch or not (summary.leader_epoch or state.ranges)
        if not self._has_ended(state):
            divergence = self._replica.log.end_offset if may_be_reset else self._replica.epoch_start
            if not self._move_back(state, divergence):
                self._done(state)

    def _on_earlier_state(self, summary: StateAnswer, state: StateAnswer) -> None:
        if state.code == errors.FENCED_LEADER_EPOCH:  # a later leader has read the state
            if not self._has_ended(summary):
                self._read(self._on_state)
        elif not self._has_ended(state):
            may_be_reset = not summary.leader_epoch and (not state.ranges or state.state_epoch > _FIRST_STATE_EPOCH)
            is_epoch_known = state.state_epoch == summary.state_epoch and not may_be_reset
            divergence = end_of_epoch(self._replica, summary.leader_epoch if is_epoch_known else UNSET)
            if not self._move_back(state, divergence):
                self._read(self._on_state)

    def _read(self, done: Callable[[StateAnswer], None]) -> None:
        self._broker.share_state.read(self._key, self._leader_epoch, done)

    def _on_state(self, state: StateAnswer) -> None:
        if not self._has_ended(state) and not self._move_back(state, self._replica.log.end_offset):
            self._done(state)

    def _move_back(self, state: StateAnswer, divergence: int) -> bool:
        """Begin the repair if the state reaches beyond that offset; returns whether it does."""
        state_end = state.ranges[-1][1] + 1 if state.ranges else state.start_offset
        if state_end <= divergence:
            return False
        ranges = [(first, min(last, divergence - 1), kind, count) for first, last, kind, count in state.ranges]
        ranges = [entry for entry in ranges if entry[0] < divergence]
        window = ShareWindow(min(state.start_offset, divergence), ranges)
        kept = StateWrite(state.state_epoch, self._leader_epoch, window.start, window.complete_count(), ranges)
        line = (
            f"Share group {self._key.group_id!r} had reached offset {state_end} of {self._replica.topic}-"
            f"{self._key.partition}, but the log has lost or never had the records from offset {divergence} on. The "
            f"group continues at offset {window.start}, and gets the new records at those offsets"
        )
        done = partial(self._on_moved_back, kept, line)
        self._broker.share_state.initialize(self._key, state.state_epoch, window.start, done, self._is_wanted)
        return True

    def _on_moved_back(self, kept: StateWrite, line: str, answer: StateAnswer) -> None:
        if not answer.code:
            self._broker.log_event("shares", line)
        if answer.code == errors.FENCED_STATE_EPOCH:
            self.start()
        elif not self._has_ended(answer):
            self._read(partial(self._restore_ranges, kept))

    def _restore_ranges(self, kept: StateWrite, state: StateAnswer) -> None:
        if not self._has_ended(state):
            self._broker.share_state.write(self._key, kept, self._on_restored)

    def _on_restored(self, answer: StateAnswer) -> None:
        if answer.code == errors.FENCED_STATE_EPOCH or not self._has_ended(answer):
            self._read(self._on_state)
