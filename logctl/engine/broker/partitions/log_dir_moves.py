"""Replicas on their way from one log directory of this node to another (AlterReplicaLogDirs, KIP-113).

Theory of operation
-------------------
A move copies while the partition is in use. The copy grows in the target directory under Apache's name for it,
`orders-0.<32 hex digits>-future`, as a follower's log would: whole batches, with their offsets and epochs. Each `tick`
copies one piece, as fast as `replica.alter.log.dirs.io.max.bytes.per.second` allows, and has it flushed now and then in
the background. Once nothing is missing, in a tick in which nothing is staged, the copy is closed, renamed to `orders-0`
and opened again as the replica's log; the old one is renamed to `...-delete` and removed later. No request sees
anything of it: the swap is one step between two of them, which takes as long as a dozen flushes of small files. When a
follower's log is cut meanwhile, because its leader's parts from it, so is the copy.

A crash leaves a `-future` folder, or, within the swap, two folders of one name with the same records. The next start
sees to both: the first is removed and the move begun anew, the second set aside.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.log.directory import remove_tree, retire_directory
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.log import REPLICATION, Log, OpenFiles
from logctl.wire.errors import KAFKA_STORAGE_ERROR, WireError
from logctl.wire.records import HEADER_BYTES, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.pending_writes import Appends
    from logctl.engine.broker.partitions.replica import Replica

_PIECE_BYTES: Final = 512 << 10
_UNFLUSHED_BYTES: Final = 8 << 20
"""What may be copied before a flush is wanted; as much again may follow while it runs."""
UNLIMITED: Final = (1 << 63) - 1


@dataclass(eq=False, slots=True)
class LogDirMove:
    """One replica's move. `unflushed`: bytes copied since a flush was last wanted, which covers up to `marked_end`."""

    replica: Replica
    source: LogDir
    target: LogDir
    log: Log
    unflushed: int = 0
    marked_end: int = 0

    @property
    def place(self) -> LogPosition:
        return LogPosition(self.replica.topic, self.replica.partition)

    @property
    def lag(self) -> int:
        """Records that are still missing from the copy."""
        return self.replica.log.end_offset - self.log.end_offset

    @property
    def flushing(self) -> bool:
        return self.log.flushed_end < self.marked_end


class LogDirMoves:
    """All moves of a node. `arrived(move, log)` makes the copy the replica's log, or raises DiskFault."""

    def __init__(
        self,
        disk: Disk,
        files: OpenFiles,
        appends: Appends,
        log_event: Callable[[str, str], None],
        new_id: Callable[[], bytes],
        arrived: Callable[[LogDirMove, Log, int], None],
    ) -> None:
        self._disk = disk
        self._files = files
        self._appends = appends
        self._log_event = log_event
        self._new_id = new_id
        self._arrived = arrived
        self._moves: dict[Replica, LogDirMove] = {}
        self._credit_bytes = 0.0
        self._credited_ms = 0
        self._due_ms = 0
        self.bytes_per_second = UNLIMITED
        self.pause_ms = 2
        """Between two pieces: requests come first."""

    def __len__(self) -> int:
        return len(self._moves)

    def of(self, replica: Replica) -> LogDirMove | None:
        return self._moves.get(replica)

    def all(self) -> list[LogDirMove]:
        return list(self._moves.values())

    def begin(self, replica: Replica, source: LogDir, target: LogDir, now_ms: int) -> None:
        """Move the replica to `target`; another move of it is given up. Raises DiskFault."""
        before = self._moves.get(replica)
        if before is not None and before.target is target:
            return
        self.cancel(replica)
        place = LogPosition(replica.topic, replica.partition)
        path = f"{target.path}/{place.folder}.{self._new_id().hex()}-future"
        log = self._open(replica, path, now_ms, start_offset=None)
        self._moves[replica] = LogDirMove(replica, source, target, log)
        self._due_ms = now_ms
        self._log_event("move", f"Moving partition {place.folder} from {source.path} to {target.path}")

    def _open(self, replica: Replica, path: str, now_ms: int, start_offset: int | None) -> Log:
        return Log.open(
            self._disk,
            path,
            topic=replica.topic,
            partition=replica.partition,
            topic_id=replica.topic_id,
            config=replica.log.config,
            now_ms=self._appends.wall.at(now_ms),
            clean=True,
            recovery_point=replica.log.end_offset if start_offset is not None else 0,
            log_start_offset=start_offset,
            files=self._files,
        )

    def cancel(self, replica: Replica) -> None:
        """The replica stays where it is, or goes altogether; the copy is removed. Harmless when it does not move."""
        move = self._moves.pop(replica, None)
        if move is None:
            return
        self._appends.dirty.discard(move.log)
        try:
            move.log.close(clean=False)
            remove_tree(self._disk, retire_directory(self._disk, move.log.path, self._new_id().hex()))
        except DiskFault as fault:
            self._log_event("disk", f"{fault.message}. {fault.hint}")

    def source_was_cut(self, replica: Replica) -> None:
        """The log ends earlier than before, or begins anew: so does its copy, before anything else is written."""
        move = self._moves.get(replica)
        if move is None:
            return
        source, copy = replica.log, move.log
        try:
            if copy.end_offset > source.written_end:
                copy.truncation.truncate_to(source.written_end)
        except DiskFault as fault:
            self._log_event("move", f"Cannot move {move.place.folder} to {move.target.path}: {fault.message}")
            self.cancel(replica)
        move.unflushed, move.marked_end = 0, min(move.marked_end, copy.end_offset)

    def leave(self, directory: LogDir) -> None:
        """The directory has failed: nothing is copied from it or to it any more."""
        for move in self.all():
            if directory in (move.source, move.target):
                del self._moves[move.replica]
                self._log_event(
                    "move",
                    f"Cannot move {move.place.folder} to {move.target.path}: log directory {directory.path} failed",
                )

    def close(self) -> None:
        """The node stops; the copies are left in order, and the moves are begun anew at the next start."""
        for move in self.all():
            try:
                move.log.close(clean=True)
            except DiskFault as fault:
                self._log_event("disk", f"{fault.message}. {fault.hint}")
        self._moves.clear()

    # Copying.

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self._moves else None

    def tick(self, now_ms: int) -> None:
        """Copy a piece of each move, if the limit allows, and finish what is complete."""
        if not self._moves or now_ms < self._due_ms or not self._may_copy(now_ms):
            return
        self._due_ms = now_ms + self.pause_ms
        for move in self.all():
            try:
                self._advance(move, now_ms)
            except (DiskFault, WireError) as problem:
                self._log_event("move", f"Cannot move {move.place.folder} to {move.target.path}: {problem.message}")
                self.cancel(move.replica)

    def _may_copy(self, now_ms: int) -> bool:
        """Whether the limit leaves something to copy; a second's worth may be saved up."""
        rate = self.bytes_per_second
        if rate >= UNLIMITED:
            return True
        earned = max(0, now_ms - self._credited_ms) * rate / 1000
        self._credit_bytes = min(self._credit_bytes + earned, float(rate))
        self._credited_ms = now_ms
        if self._credit_bytes > 0:
            return True
        wait_ms = 1000 if not rate else int(-self._credit_bytes * 1000 / rate) + 1
        self._due_ms = now_ms + min(wait_ms, 1000)
        return False

    def _advance(self, move: LogDirMove, now_ms: int) -> None:
        source = move.replica.log
        move.target.space.measure()
        if move.target.is_full:
            raise WireError(KAFKA_STORAGE_ERROR, move.target.space.shortage)
        if move.log.end_offset <= source.local_start_offset:
            if move.log.is_flushing and source.has_remote_part:
                return
            self._begin_at_the_start(move, now_ms)
        if move.flushing and move.unflushed >= _UNFLUSHED_BYTES:
            return
        if move.log.end_offset < source.written_end:
            self._copy_piece(move, source, now_ms)
        elif not move.flushing and not move.replica.staging:
            self._finish(move, now_ms)

    def _begin_at_the_start(self, move: LogDirMove, now_ms: int) -> None:
        """The copy's first batch is the one that holds the log's first local offset."""
        source = move.replica.log
        move.unflushed = move.marked_end = 0
        if source.has_remote_part:
            move.log.truncation.restart_behind(source.tiering.remote_part(), self._appends.wall.at(now_ms))
            return
        first = source.read(source.start_offset, 1, source.written_end)
        offset = source.start_offset
        if first.file is not None:
            offset = min(offset, read_header(first.file.pread(HEADER_BYTES, first.position)).base_offset)
        move.log.truncation.truncate_fully_at(offset, self._appends.wall.at(now_ms))

    def _copy_piece(self, move: LogDirMove, source: Log, now_ms: int) -> None:
        part = source.read(max(move.log.end_offset, source.start_offset), _PIECE_BYTES, source.written_end)
        if part.file is None:
            return
        piece = bytearray(part.file.pread(part.length, part.position))
        move.log.appender.stage(memoryview(piece), -1, self._appends.wall.at(now_ms), REPLICATION)
        move.log.appender.write()
        self._credit_bytes -= len(piece)
        move.unflushed += len(piece)
        if move.unflushed >= _UNFLUSHED_BYTES and not move.flushing:
            move.unflushed, move.marked_end = 0, move.log.end_offset
            self._appends.dirty.add(move.log)

    def _finish(self, move: LogDirMove, now_ms: int) -> None:
        """Between two requests: the copy becomes the log. Raises DiskFault, with the old log still in use."""
        replica, future = move.replica, move.log
        self._appends.dirty.discard(future)
        future.take_producers(replica.log)
        future.take_epochs(replica.log)
        future.tiering.take_remote_mark(replica.log)
        future.mark_first_copy(replica.log.first_copy)
        future.close(clean=True)
        path = move.target.path_of(move.place)
        move.target.expect(move.place, replica.log.start_offset)
        future.open_files.leave_journal(path)
        self._disk.rename(future.path, path)
        future.path = path  # the folder that `cancel` removes
        self._disk.sync_dir(move.target.path)
        log = self._open(replica, path, now_ms, start_offset=replica.log.start_offset)
        assert log.end_offset == replica.log.end_offset, "the copy has every record"
        del self._moves[replica]
        self._arrived(move, log, now_ms)
        self._log_event("move", f"{move.place.folder} has moved from {move.source.path} to {move.target.path}")
