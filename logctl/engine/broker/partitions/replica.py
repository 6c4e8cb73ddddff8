"""One replica of a partition on this node: its log, its leader and its high watermark.

`replica_manager.py` creates replicas from the image and calls them when configs change (`configure`) or the partition
is deleted (`close_off`). A failed disk leads to `fence`, and `leadership.py` makes a replica the leader or a follower.
Handlers only call `append`, `read` and methods that change nothing.

The log is opened when it is first asked for (`partitions/log_loader.py` says why). Until then the slots that it fills
are empty, and the replica is a `_ClosedReplica`, whose `__getattr__` opens it. An open replica has no `__getattr__`,
because that method slows down the access to every attribute.

Consumers read up to the high watermark, and acks=all waits for it. With one replica it is the flushed end of the
log under the default policy, and the written end with `flush=os`. Where there are others, `followers` (of this leader
epoch) has their fetch offsets, and the lowest of all in-sync members counts; it rests while they are fewer than
min.insync.replicas. A follower takes the watermark of its leader. It moves back only when the log is truncated. After a
restart it begins where the checkpoint has it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partitions.arrival_times import ArrivalTimes
from logctl.engine.broker.partitions.delayed_produce import PendingBatches
from logctl.engine.broker.partitions.disk_space import UNLIMITED
from logctl.engine.broker.partitions.file_range import FileRange
from logctl.engine.broker.partitions.purgatory import WatchKey
from logctl.engine.broker.replication.followers import UNKNOWN, Followers
from logctl.engine.controller.names import TRANSACTION_TOPIC
from logctl.engine.log.config import FOREVER_MS
from logctl.engine.log.log import CLIENT, COORDINATOR, REPLICATION
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.damaged_replicas import Damage
    from logctl.engine.broker.partitions.outline import Outline
    from logctl.engine.broker.partitions.pending_writes import Appends
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.log.log import Appended, Log
    from logctl.engine.log.remote_part import RemotePart
    from logctl.engine.log.summary import LogSummary

NOBODY = -1
_FROM_THE_LOG: Final = ("durable", "epoch_start", "high_watermark", "log", "short_of_isr")


class Replica(WatchKey):
    """`refusal` is the error code every request gets at the moment; 0 while this node leads and serves."""

    __slots__ = (
        "_appends",
        "_open",
        "_pending_batches",
        "_staged",
        "adding",
        "arrivals",
        "awake",
        "closed_at",
        "closed_bytes",
        "damage",
        "discard_count",
        "durable",
        "epoch_start",
        "flush_every_batch",
        "followers",
        "high_watermark",
        "is_held",
        "isr",
        "known_mark",
        "leader_epoch",
        "leader_high_watermark",
        "leader_id",
        "learned_replicated",
        "log",
        "outline",
        "partition",
        "refusal",
        "short_of_isr",
        "size",
        "space",
        "summary",
        "topic",
        "topic_id",
        "waiting",
    )

    def __init__(
        self,
        topic: str,
        topic_id: bytes,
        partition: int,
        open_log: Callable[[Replica], Log],
        *,
        appends: Appends,
        waiting: DelayedOperationPurgatory,
        flush_every_batch: bool = True,
    ) -> None:
        """`open_log` raises WireError KAFKA_STORAGE_ERROR when it cannot, and the next access tries again.
        `flush_every_batch`: the default policy; False leaves flushing to the OS, `flush.messages` and `flush.ms`."""
        super().__init__()
        self.topic = topic
        self.topic_id = topic_id
        self.partition = partition
        self.arrivals = ArrivalTimes() if topic == TRANSACTION_TOPIC else None
        self.awake = False
        """Whether the log is open."""
        self.closed_at: int | None = None
        """Its recovery point, when it was open before."""
        self.closed_bytes: int | None = None
        """The size of the log while it is not open, once metrics have read it from the disk."""
        self.outline: Outline | None = None
        """Where the log need not be opened to know this."""
        self.summary: LogSummary | None = None
        """Of a log that has not been opened since the start, once retention or compaction has needed it."""
        self.log: Log
        self.high_watermark: int
        self.durable: bool
        self.short_of_isr: bool
        self.epoch_start: int
        """Where the log ended when this node began to lead."""
        self.followers: Followers | None = None
        """On a leader with followers."""
        self.known_mark = 0
        """The high watermark that the checkpoint has from before the start."""
        self.leader_high_watermark = UNKNOWN
        """The high watermark of the leader, as of its last response to this follower."""
        self.adding: tuple[int, ...] = ()
        """On a follower, the brokers that a reassignment is adding to the partition."""
        self.learned_replicated = -1, 0
        """A leader epoch, and the `replicated_offset` that its leader has reported to this follower."""
        self.leader_id = NOBODY
        self.leader_epoch = -1
        self.isr: tuple[int, ...] = ()
        self.size = 1
        self.space = UNLIMITED
        self.refusal = errors.NOT_LEADER_OR_FOLLOWER
        self.is_held = False
        """This node is the leader, but serves nothing yet (`tiering/continuation.py`)."""
        self.damage: Sequence[Damage] = ()
        """The batches that are known to be damaged, by offset (`damaged_replicas.py`)."""
        self.discard_count = 0
        """How often staged batches did not reach the file."""
        self.flush_every_batch = flush_every_batch
        self._appends = appends
        self.waiting = waiting
        self._open = open_log
        self._staged = False
        self._pending_batches: PendingBatches | None = None
        self.__class__ = _ClosedReplica

    def wake(self) -> None:
        """Open the log, if it is not. Raises WireError KAFKA_STORAGE_ERROR."""
        if self.awake:
            return
        self.log = log = self._open(self)
        self.__class__ = Replica
        self.awake, self.outline, self.closed_bytes, self.summary = True, None, None, None
        self._appends.watch(log, self.flushed)
        self.configure()
        own_end = log.flushed_end if self.durable else log.written_end
        committed = max(log.local_start_offset, min(self.known_mark, own_end))
        self.high_watermark = own_end if self.size == 1 else committed
        self.epoch_start = log.end_offset
        self.verify_epochs()
        if self.followers is not None:
            log.begin_epoch(self.leader_epoch)
        if self.size > 1:
            self._advance()

    def rest(self) -> None:
        """Close the log; the next access opens it again. A flush of it may be under way."""
        self.drop_staged()
        self._appends.forget_log(self, self.log)
        self.log.close(clean=False)
        self.known_mark, self.closed_at = self.high_watermark, self.log.recovery_point
        self.awake = False
        for name in _FROM_THE_LOG:
            delattr(self, name)
        self.__class__ = _ClosedReplica

    # What the image says.

    def verify_epochs(self) -> None:
        """Have the log scrubbed at once if recovery or the partition's epoch contradicts its leader epochs."""
        if not self.awake:
            return
        epochs = self.log.epochs
        epochs.is_doubted |= self.size > 1 and 0 <= self.leader_epoch < epochs.latest
        if epochs.is_doubted and epochs.disputed_batch is None:
            self._appends.doubted[self] = None

    def drop_staged(self) -> None:
        """Discard the batches that are not in the file yet; none of them was acknowledged."""
        if self._staged:
            self._appends.staged.remove(self)
            self.discarded()

    def configure(self) -> None:
        """The log's configuration, or the in-sync set, has changed."""
        if not self.awake:
            return
        config = self.log.config
        if self.log.has_remote_part and not config.remote_storage_enable:
            self.log.delete_before(self.log.local_start_offset)
            self.waiting.stir(self)
        self.durable = self.flush_every_batch or config.flush_messages == 1
        # A minimum above the number of replicas can never be met; Apache caps it, and so do we.
        self.short_of_isr = len(self.isr) < min(config.min_insync_replicas, self.size)
        if self.short_of_isr:
            self.fail_pending(errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND)

    @property
    def removed(self) -> bool:
        return self.refusal == errors.UNKNOWN_TOPIC_OR_PARTITION

    def close_off(self) -> None:
        """The partition is deleted here: requests that wait for it fail."""
        self.refusal = errors.UNKNOWN_TOPIC_OR_PARTITION
        self.fail_pending(self.refusal)
        if self._pending_batches is not None:
            self.waiting.forget_pending(self._pending_batches)
        if self.awake:
            self._appends.forget(self)
        self.waiting.stir(self)

    def fence(self) -> None:
        """The disk under this log failed: nothing more is read from it or acknowledged."""
        self.refusal = errors.KAFKA_STORAGE_ERROR
        self.fail_pending(self.refusal)
        if self.awake:
            self._appends.forget(self)
        self.waiting.stir(self)

    def exchange(self, log: Log) -> Log:
        """The log has moved: `log` holds the same records, all of them durable. Returns the old one."""
        before, self.log = self.log, log
        self._appends.forget_log(self, before)
        self._appends.watch(log, self.flushed)
        log.take_epochs(before)
        self._appends.dirty.add(log)
        self.configure()
        self._advance()
        return before

    @property
    def staging(self) -> bool:
        """Whether batches are staged that are not written yet."""
        return self._staged

    @property
    def fenced(self) -> bool:
        return self.refusal == errors.KAFKA_STORAGE_ERROR

    def follows_in_sync(self, node_id: int) -> bool:
        """Whether another node leads, and this one (`node_id`) has what its members have."""
        follows = self.refusal == errors.NOT_LEADER_OR_FOLLOWER and not self.is_held
        return follows and {self.leader_id, node_id} <= set(self.isr)

    @property
    def is_leader(self) -> bool:
        return self.refusal == errors.NONE

    # Appending.

    def append(self, batches: memoryview, acks: int, now_ms: int) -> Appended:
        """Stage what a client sent. Raises WireError with the code Apache answers."""
        if self.refusal:
            raise WireError(self.refusal)
        if acks == -1 and self.short_of_isr:
            wanted = self.log.config.min_insync_replicas
            raise WireError(
                errors.NOT_ENOUGH_REPLICAS,
                f"The partition has {len(self.isr)} replica(s) in sync, but min.insync.replicas is {wanted}",
            )
        if self.followers is not None and self.followers.lack_space and acks == -1:
            raise WireError(errors.KAFKA_STORAGE_ERROR, "Too few in-sync replicas have free disk space")
        self.space.credit_bytes -= len(batches)
        if self.space.credit_bytes < 0 and not self.has_space_for(len(batches)):
            raise WireError(errors.KAFKA_STORAGE_ERROR, "The disk of the partition's leader is full")
        appended = self.log.appender.stage(batches, self.leader_epoch, now_ms + self._appends.wall.ahead_ms, CLIENT)
        if appended.duplicate:
            if self.durable and self.log.flushed_end <= appended.last_offset:
                self._appends.dirty.add(self.log)
            return appended
        if not self._staged:
            self._staged = True
            self._appends.staged.append(self)
        if self._appends.traffic is not None:
            self._appends.traffic[self.topic_id].appended(len(batches), appended)
        return appended

    def has_space_for(self, size_bytes: int) -> bool:
        """Measure the volume, unless it is full already, and return whether it takes these records."""
        if not self.space.is_full:
            logs = (replica.log for replica in self._appends.staged if replica.space is self.space)
            self.space.measure(size_bytes + sum(log.appender.unwritten_bytes for log in logs))
        return not self.space.is_full

    def append_own(self, batch: memoryview, now_ms: int) -> None:
        """Stage what a coordinator of this node writes, as with acks=all. Raises WireError."""
        if self.refusal:
            raise WireError(self.refusal)
        if self.short_of_isr:
            raise WireError(errors.NOT_ENOUGH_REPLICAS)
        if self.arrivals is not None:
            self.arrivals.note(self.log.end_offset, now_ms)
        appended = self.log.appender.stage(batch, self.leader_epoch, now_ms + self._appends.wall.ahead_ms, COORDINATOR)
        if self._appends.traffic is not None:
            self._appends.traffic[self.topic_id].appended(len(batch), appended)
        if not self._staged:
            self._staged = True
            self._appends.staged.append(self)

    def copy(self, batches: memoryview, now_ms: int) -> None:
        """Stage what the leader sent. Raises WireError when it does not go on where the log ends."""
        if self.arrivals is not None:
            self.arrivals.note(self.log.end_offset, now_ms)
        self.log.appender.stage(batches, self.leader_epoch, now_ms + self._appends.wall.ahead_ms, REPLICATION)
        self.log.producers.forget_stable(self.high_watermark)
        if not self._staged:
            self._staged = True
            self._appends.staged.append(self)

    def must_wait(self, acks: int, last_offset: int) -> bool:
        """Whether the answer about `last_offset` may leave only after a flush."""
        return acks == -1 and self.durable and self.log.flushed_end <= last_offset

    @property
    def is_shared(self) -> bool:
        """Whether it has followers: then a flush alone acknowledges nothing, because a follower may join before."""
        return self.followers is not None

    def written(self, now_ms: int) -> None:
        """The staged batches are in the file."""
        self._staged = False
        log = self.log
        if self.followers is not None:
            self.waiting.stir(self)
        if self.durable:
            self._appends.dirty.add(log)
            return
        if log.written_end - log.flushed_end >= log.config.flush_messages:
            self._appends.dirty.add(log)
        elif log.config.flush_ms < FOREVER_MS and not log.config.is_closed:
            self._appends.flush_at(self, now_ms + log.config.flush_ms)
        self._advance()

    def discarded(self) -> None:
        """The staged batches did not reach the file and are forgotten."""
        self._staged = False
        self.discard_count += 1
        self.log.appender.discard_staged()
        if self._pending_batches is not None:
            lost = WireError(errors.KAFKA_STORAGE_ERROR, "The batch could not be written to disk")
            self._pending_batches.fail_from(self.log.end_offset, lost)
        self.waiting.stir(self)

    def flushed(self) -> None:
        """The log's `flushed_end` has moved."""
        self._appends.forget_timer(self)
        if self.durable:
            self._advance()

    # Produce responses that wait for other replicas.

    def add_pending(self, batch: Any) -> None:
        """Decide this one (`partitions/delayed_produce.py`) as soon as it is known what becomes of its batch."""
        pending = self._pending_batches
        if pending is None:
            pending = self._pending_batches = PendingBatches(self.waiting.decided)
        if not pending or batch.deadline_ms < self.waiting.pending_due_ms:
            self.waiting.track_pending(pending, batch.deadline_ms)
        pending.add(batch)
        if batch.last_offset < self.high_watermark:
            self._complete_pending()

    def _complete_pending(self) -> None:
        assert self._pending_batches is not None
        self._pending_batches.complete_below(self.high_watermark)

    def fail_pending(self, code: int) -> None:
        """Fail all produce responses that wait for other replicas, with this error code."""
        if self._pending_batches:
            self._pending_batches.fail_all(WireError(code))

    # The high watermark.

    @property
    def own_end(self) -> int:
        """What this node holds as the policy has it: flushed, or written."""
        return self.log.flushed_end if self.durable else self.log.written_end

    @property
    def is_established(self) -> bool:
        """Whether all from before this node began to lead is known to be on every in-sync member (KIP-207)."""
        return self.followers is None or self.high_watermark >= self.epoch_start

    @property
    def joining_offset(self) -> int:
        """What a follower needs to be in sync: all that is committed, and all from before this node led followers."""
        if self.outline is not None:
            return self.outline.end_offset
        unreplicated_end = self.followers.unreplicated_end if self.followers is not None else 0
        return max(self.high_watermark, self.epoch_start, min(unreplicated_end, self.log.end_offset))

    def _advance(self) -> None:
        """Some member has more than before, or fewer count: look how far all of them are."""
        end = self.log.flushed_end if self.durable else self.log.written_end
        if self.followers is not None:
            if self.short_of_isr:
                return  # what fewer have than were asked for must not be shown: others may lead without it (KIP-966)
            end = self.followers.watermark(end)
        elif self.size > 1:
            end = min(end, self.leader_high_watermark)
        if end > self.high_watermark:
            self.high_watermark = end
            self.waiting.mark(self)
            if self._pending_batches:
                self._complete_pending()

    def follower_asked(self, broker_id: int, broker_epoch: int, offset: int, start_offset: int, now_ms: int) -> None:
        """A follower has everything below `offset`. Raises WireError for a node that holds no replica."""
        progress = self.followers.members.get(broker_id) if self.followers is not None else None
        if progress is None:
            raise WireError(errors.NOT_LEADER_OR_FOLLOWER, f"Broker {broker_id} holds no replica of this partition")
        if start_offset != progress.start_offset:
            self.waiting.stir(self)
        moved = offset != progress.offset
        outline = self.outline
        end = outline.end_offset if outline is not None else self.log.written_end
        progress.asked(offset, start_offset, broker_epoch, end, now_ms)
        if moved and outline is None:
            self._advance()

    def lowest_start(self, node_ids: set[int]) -> int:
        """The lowest log start offset of the leader and these followers; -1: one has not fetched yet."""
        members = self.followers.members.items() if self.followers is not None else ()
        return min([self.log.start_offset, *(one.start_offset for broker, one in members if broker in node_ids)])

    @property
    def replicated_offset(self) -> int:
        """Below this offset every replica is known to have all records (`replication/replicated_offsets.py`)."""
        if self.size == 1:
            return self.high_watermark
        if self.followers is not None:
            return max(min(self.high_watermark, *(one.offset for one in self.followers.members.values())), 0)
        leader_epoch, offset = self.learned_replicated
        return offset if leader_epoch == self.leader_epoch else 0

    def watermark_may_move(self) -> None:
        """Fewer members count than before."""
        self._advance()

    def learn_high_watermark(self, high_watermark: int) -> None:
        """The leader's high watermark: it holds here as far as this log reaches."""
        self.leader_high_watermark = high_watermark
        if self.outline is None:
            self._advance()

    def cut(self, offset: int, stray: str | None = None) -> None:
        """Truncate the log durably, as `LogTruncation.truncate_to` does. Raises DiskFault."""
        self.drop_staged()
        self.log.truncation.truncate_to(offset, stray)
        self.high_watermark = min(self.high_watermark, self.log.end_offset)

    def begin_anew(self, offset: int, now_ms: int) -> None:
        """The leader has nothing below `offset` any more. Durable on return. Raises DiskFault."""
        self.drop_staged()
        self.log.truncation.truncate_fully_at(offset, self._appends.wall.at(now_ms))
        self.high_watermark = offset

    def restart_behind(self, part: RemotePart, now_ms: int) -> None:
        """The log continues behind these records in remote storage. Durable on return. Raises DiskFault."""
        self.drop_staged()
        self.log.truncation.restart_behind(part, self._appends.wall.at(now_ms))
        self.high_watermark = self.epoch_start = part.end_offset
        if self.followers is not None:
            self.log.begin_epoch(self.leader_epoch)

    # Reading.

    @property
    def last_stable_offset(self) -> int:
        """The first offset of an undecided transaction, or the high watermark when it comes first."""
        undecided = self.log.producers.first_undecided_offset(self.high_watermark)
        if undecided is None:
            return self.high_watermark
        return min(max(undecided, self.log.start_offset), self.high_watermark)

    def check_epoch(self, current_leader_epoch: int) -> None:
        """KIP-320: refuse a client that knows an older or newer leader than we do. -1 means it does not say."""
        if current_leader_epoch < 0 or current_leader_epoch == self.leader_epoch:
            return
        if current_leader_epoch < self.leader_epoch:
            raise WireError(errors.FENCED_LEADER_EPOCH)
        raise WireError(errors.UNKNOWN_LEADER_EPOCH)

    def check_serving(self, current_leader_epoch: int = -1) -> None:
        """Raise the error that a request to this partition gets at the moment, if any."""
        if self.refusal:
            raise WireError(self.refusal)
        self.check_epoch(current_leader_epoch)

    def read(
        self, offset: int, max_bytes: int, up_to_offset: int, minimum_one_batch: bool, *, to_copy: bool = False
    ) -> FileRange | None:
        """Where the batches from `offset` on lie, or None where there are none yet. They end before known damage,
        unless they are read `to_copy` them: a follower checks each batch itself.

        Raises WireError OFFSET_OUT_OF_RANGE, OFFSET_MOVED_TO_TIERED_STORAGE or that of damage, and DiskFault.
        """
        log = self.log
        if self.damage and not to_copy:
            up_to_offset = self._sound_end(offset, up_to_offset)
        position, size = log.history.recent_range(offset, up_to_offset)  # the usual read, at the end of the log
        if 0 < size <= max_bytes and offset >= log.start_offset and log.open_files.may_hold(file := log.active.file()):
            return FileRange(file, position, size, log.open_files.kept_append(log.active, position, size))
        found = log.read(offset, max_bytes, up_to_offset, minimum_one_batch)
        return FileRange(found.file, found.position, found.length) if found.file is not None else None

    def _sound_end(self, offset: int, up_to_offset: int) -> int:
        """Return where a read must end. Raises WireError for a damaged offset: a retriable error if another replica or
        remote storage may have the records, and otherwise CORRUPT_MESSAGE."""
        log = self.log
        damage = next((one for one in self.damage if offset < one.end_offset and one.is_in(log)), None)
        if damage is None or offset < max(log.start_offset, log.local_start_offset):
            return up_to_offset
        if offset < damage.offset:
            return min(up_to_offset, damage.offset)
        has_other_copy = self.size > 1 or log.config.remote_storage_enable
        code = errors.KAFKA_STORAGE_ERROR if has_other_copy else errors.CORRUPT_MESSAGE
        raise WireError(code, f"{log.name} is damaged at offset {damage.offset}: {damage.description}")


class _ClosedReplica(Replica):
    """The class of a replica while its log is not open."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        if name not in _FROM_THE_LOG:
            raise AttributeError(name)
        self.wake()
        return getattr(self, name)
