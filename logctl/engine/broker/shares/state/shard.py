"""The share partitions in one partition of `__share_group_state`: a pure state machine.

The state of a share partition is its latest ShareSnapshot record and the ShareUpdate records behind it. The topic is
not compacted. Instead the log is trimmed below the oldest of those snapshots (`needed_offset`), and old snapshots are
written again so that this offset moves. A trimmed log may therefore begin with updates whose snapshot is gone; a later
snapshot or tombstone replaces whatever they build.

Every change is a record that is appended and then applied by the code that also replays it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import starmap
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.coordinators.runtime import MAX_KEY_BYTES
from logctl.engine.broker.shares.leader.spans import COMPLETE
from logctl.engine.broker.shares.state.model import (
    UNSET,
    SharePartitionKey,
    StateAnswer,
    StateApi,
    StateRange,
    StateRequest,
)
from logctl.engine.broker.shares.state.ranges import merge_ranges
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.read_share_group_state import StateBatch
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import NewRecord
from logctl.wire.stored.framing import SHARE_STATE, coordinator_record_bytes
from logctl.wire.stored.share_snapshot import ShareSnapshotKey, ShareSnapshotValue
from logctl.wire.stored.share_update import ShareUpdateKey, ShareUpdateValue

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.result import CoordinatorResult, RecordToAppend

_DONE: Final = StateAnswer()


@dataclass(slots=True)
class StoredShareState:
    """One share partition. `snapshot_offset` is the offset of its latest snapshot, and `updates` counts the records
    since then."""

    snapshot_offset: int
    snapshot_epoch: int = 0
    state_epoch: int = 0
    leader_epoch: int = 0
    start_offset: int = UNSET
    delivery_complete_count: int = UNSET
    create_timestamp: int = 0
    write_timestamp: int = 0
    ranges: list[StateRange] = field(default_factory=list)
    updates: int = 0
    highest_leader_epoch: int = field(default=0, compare=False)
    """Fences earlier leaders. A reset stores the leader epoch 0, so a trimmed log may give a lower value, as in Apache
    Kafka. The raised state epoch still fences those leaders."""

    def front(self) -> tuple[int, bool]:
        """Return the first offset that is not stored as finished, and whether its record is known to be unfinished.
        A leader archives aborted and removed records without a write, so that only the count includes them."""
        offset, named = self.start_offset, 0
        for first, last, state, _ in self.ranges:
            if state in COMPLETE and last >= self.start_offset:
                named += last - max(first, self.start_offset) + 1
                offset = last + 1 if first <= offset else offset
        return offset, named >= self.delivery_complete_count


class ShareStateShard:
    """`end_offset` returns the end of the shard's log, and `exists` whether the cluster has a key's partition."""

    def __init__(
        self,
        partition: int,
        end_offset: Callable[[], int],
        exists: Callable[[SharePartitionKey], bool],
        updates_per_snapshot: int,
    ) -> None:
        self.partition = partition
        self.states: dict[SharePartitionKey, StoredShareState] = {}
        self._end_offset = end_offset
        self._exists = exists
        self._updates_per_snapshot = updates_per_snapshot

    # Requests, with the checks in Apache Kafka's order.

    def handle(self, result: CoordinatorResult, request: StateRequest) -> StateAnswer:
        """Carry out the request. A refused request changes nothing."""
        try:
            _require_not_negative("partition id", request.key.partition)
            return _HANDLERS[request.api](self, result, request.key, *request.arguments)
        except WireError as error:
            return StateAnswer(error.code, error.message)

    def _initialize(
        self, result: CoordinatorResult, key: SharePartitionKey, state_epoch: int, start_offset: int
    ) -> StateAnswer:
        _require_not_negative("state epoch", state_epoch)
        if len(key.group_id.encode()) > MAX_KEY_BYTES:
            raise WireError(errors.INVALID_REQUEST, f"The group id is longer than {MAX_KEY_BYTES} bytes")
        old = self.states.get(key)
        if old is not None and old.state_epoch > state_epoch:
            raise WireError(errors.FENCED_STATE_EPOCH)
        self._require_partition(key)
        snapshot = ShareSnapshotValue(
            snapshot_epoch=0 if old is None else old.snapshot_epoch + 1,
            state_epoch=state_epoch,
            start_offset=start_offset,
            delivery_complete_count=UNSET if start_offset == UNSET else 0,
            create_timestamp=result.wall_ms,
            write_timestamp=result.wall_ms,
        )
        self._append_snapshot(result, key, snapshot)
        return _DONE

    def _read(self, result: CoordinatorResult, key: SharePartitionKey, leader_epoch: int) -> StateAnswer:
        _require_not_negative("leader epoch", leader_epoch)
        state = self._state_for_leader(key, leader_epoch, "Read")
        self._require_partition(key)
        if leader_epoch != state.leader_epoch:
            self._change(result, key, state, leader_epoch, state.start_offset, state.delivery_complete_count, ())
            state = self.states[key]
        return StateAnswer(state_epoch=state.state_epoch, start_offset=state.start_offset, ranges=tuple(state.ranges))

    def _write(
        self,
        result: CoordinatorResult,
        key: SharePartitionKey,
        state_epoch: int,
        leader_epoch: int,
        start_offset: int,
        complete_count: int,
        ranges: Sequence[StateRange],
    ) -> StateAnswer:
        _require_not_negative("leader epoch", leader_epoch)
        _require_not_negative("state epoch", state_epoch)
        state = self._state_for_leader(key, leader_epoch, "Write")
        if state.state_epoch > state_epoch:
            raise WireError(errors.FENCED_STATE_EPOCH)
        self._require_partition(key)
        progress = max((start_offset, complete_count), (state.start_offset, state.delivery_complete_count))
        self._change(result, key, state, state.leader_epoch, *progress, ranges)
        return _DONE

    def _delete(self, result: CoordinatorResult, key: SharePartitionKey) -> StateAnswer:
        self._require_partition(key)
        if key in self.states:
            self._append_snapshot(result, key, None)
        return _DONE

    def _summarize(self, result: CoordinatorResult, key: SharePartitionKey) -> StateAnswer:
        self._require_partition(key)
        state = self.states.get(key)
        if state is None:
            return _DONE
        return StateAnswer(
            state_epoch=state.state_epoch,
            start_offset=state.start_offset,
            leader_epoch=state.leader_epoch,
            delivery_complete_count=state.delivery_complete_count,
        )

    def _state_for_leader(self, key: SharePartitionKey, leader_epoch: int, operation: str) -> StoredShareState:
        state = self.states.get(key)
        if state is None:
            message = f"{operation} operation on uninitialized share partition not allowed."
            raise WireError(errors.INVALID_REQUEST, message)
        if state.highest_leader_epoch > leader_epoch:
            raise WireError(errors.FENCED_LEADER_EPOCH)
        return state

    def _require_partition(self, key: SharePartitionKey) -> None:
        if not self._exists(key):
            raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)

    # Keeping the log short.

    @property
    def needed_offset(self) -> int:
        """The first offset of the log that a replay needs, once all records of this shard are durable."""
        return min((state.snapshot_offset for state in self.states.values()), default=self._end_offset())

    def delete_orphans(self, result: CoordinatorResult) -> None:
        """Delete the state of the topics that do not exist any more."""
        for key in [key for key in self.states if not self._exists(key)]:
            self._append_snapshot(result, key, None)

    def rewrite_snapshots(self, result: CoordinatorResult, age_ms: int) -> None:
        """Write the snapshots of at least this age again, unless the needed log holds nothing but snapshots."""
        if self._end_offset() + len(result.entries) - self.needed_offset <= len(self.states):
            return
        for key, state in list(self.states.items()):
            if abs(result.wall_ms - state.write_timestamp) >= age_ms:  # the clock may have been set back
                self._append_snapshot(result, key, _next_snapshot(state, state.create_timestamp, result.wall_ms))

    # Writing records.

    def _change(
        self,
        result: CoordinatorResult,
        key: SharePartitionKey,
        state: StoredShareState,
        leader_epoch: int,
        start_offset: int,
        complete_count: int,
        ranges: Sequence[StateRange],
    ) -> None:
        changes = merge_ranges([], ranges, start_offset)
        is_snapshot_due = state.updates >= self._updates_per_snapshot
        _update(state, leader_epoch, start_offset, complete_count, changes)
        if is_snapshot_due:
            self._append_snapshot(result, key, _next_snapshot(state, result.wall_ms, result.wall_ms))
        else:
            update = ShareUpdateValue(
                state.snapshot_epoch, leader_epoch, start_offset, complete_count, state_batches(changes)
            )
            result.append(ShareUpdateKey(key.group_id, key.topic_id, key.partition), update)

    def _append_snapshot(
        self, result: CoordinatorResult, key: SharePartitionKey, snapshot: ShareSnapshotValue | None
    ) -> None:
        self._apply_snapshot(key, snapshot, self._end_offset() + len(result.entries))
        result.append(ShareSnapshotKey(key.group_id, key.topic_id, key.partition), snapshot)

    def _apply_snapshot(self, key: SharePartitionKey, snapshot: ShareSnapshotValue | None, offset: int) -> None:
        old = self.states.pop(key, None)
        if snapshot is not None:
            self.states[key] = StoredShareState(
                offset,
                snapshot.snapshot_epoch,
                snapshot.state_epoch,
                snapshot.leader_epoch,
                snapshot.start_offset,
                snapshot.delivery_complete_count,
                snapshot.create_timestamp,
                snapshot.write_timestamp,
                merge_ranges([], state_ranges(snapshot.state_batches), snapshot.start_offset),
                highest_leader_epoch=max(snapshot.leader_epoch, old.highest_leader_epoch if old else 0),
            )

    # What the runtime calls.

    def count(self) -> int:
        return len(self.states)

    def encode(self, entry: RecordToAppend, timestamp: int) -> NewRecord:
        return NewRecord(*coordinator_record_bytes(entry.key, entry.value, 0), (), timestamp)

    def replay_record(self, key: Any, value: Any, wall_ms: int, producer_id: int = -1, offset: int = -1) -> None:
        """Apply a record of the log; records of an unknown type or version are skipped."""
        if key is None:
            raise MalformedMessage("the record has no key")
        stored_key, stored, _ = SHARE_STATE.read(key, value)
        if not isinstance(stored_key, ShareSnapshotKey | ShareUpdateKey):
            return
        share_key = SharePartitionKey(stored_key.group_id, bytes(stored_key.topic_id), stored_key.partition)
        if isinstance(stored, ShareUpdateValue):
            state = self.states.get(share_key)
            if state is None:
                state = self.states[share_key] = StoredShareState(offset, stored.snapshot_epoch)
            changes = state_ranges(stored.state_batches)
            _update(state, stored.leader_epoch, stored.start_offset, stored.delivery_complete_count, changes)
        elif isinstance(stored_key, ShareSnapshotKey) and (stored is None or isinstance(stored, ShareSnapshotValue)):
            self._apply_snapshot(share_key, stored, offset)

    def replay_marker(self, producer_id: int, commit: bool) -> None:
        """Transactions do not write to this topic."""

    def loaded(self, result: CoordinatorResult) -> None:
        """Loading leaves nothing to do."""

    def unload(self, result: CoordinatorResult) -> None:
        """The shard keeps no requests."""


_HANDLERS: Final[dict[StateApi, Callable[..., StateAnswer]]] = {
    StateApi.INITIALIZE: ShareStateShard._initialize,
    StateApi.READ: ShareStateShard._read,
    StateApi.WRITE: ShareStateShard._write,
    StateApi.DELETE: ShareStateShard._delete,
    StateApi.SUMMARIZE: ShareStateShard._summarize,
}


def state_batches(ranges: Iterable[StateRange]) -> list[StateBatch]:
    """The ranges as requests and records hold them."""
    return list(starmap(StateBatch, ranges))


def state_ranges(batches: Iterable[StateBatch]) -> list[StateRange]:
    """The ranges in a request or a record."""
    return [(batch.first_offset, batch.last_offset, batch.delivery_state, batch.delivery_count) for batch in batches]


def _require_not_negative(name: str, number: int) -> None:
    if number < 0:
        raise WireError(errors.INVALID_REQUEST, f"The {name} cannot be a negative number.")


def _update(
    state: StoredShareState, leader_epoch: int, start_offset: int, complete_count: int, changes: list[StateRange]
) -> None:
    if leader_epoch != UNSET:
        state.leader_epoch = leader_epoch
        state.highest_leader_epoch = max(leader_epoch, state.highest_leader_epoch)
    if start_offset != UNSET:
        state.start_offset = start_offset
    state.delivery_complete_count = complete_count
    state.updates += 1
    merge_ranges(state.ranges, changes, state.start_offset)


def _next_snapshot(state: StoredShareState, create_timestamp: int, write_timestamp: int) -> ShareSnapshotValue:
    return ShareSnapshotValue(
        state.snapshot_epoch + 1,
        state.state_epoch,
        state.leader_epoch,
        state.start_offset,
        state.delivery_complete_count,
        create_timestamp,
        write_timestamp,
        state_batches(state.ranges),
    )
