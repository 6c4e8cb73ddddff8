"""The metadata log at work: decisions are appended, flushed, committed, applied and only then answered.

Theory of operation
-------------------
`image` is the committed metadata, which all readers use. The *working* image adds the records that are appended and
not committed yet: the controller decides against it. There is one image more for each decision that is not committed,
which is cheap because images share what did not change.

    decide(fn)  fn(controller) -> Decision; its records are replayed on the working image, written as one batch
    flush       the log is marked dirty; the server flushes it in a worker thread and calls `on_flushed`
    commit      `quorum.raft` moves the high watermark; every decision below it is applied in order:
                `image` advances, listeners are called, `done` is called with the decision (`metadata_commits.py`)

A decision without records waits for those in front of it, since it may have been made because of them. When the disk
fails or another node becomes leader, the working image is dropped, and `failed` of each pending decision is called.

`start` begins the election: a single voter elects itself and writes the new epoch to disk, and a LeaderChange record
goes to the log before anything else. A cluster's very first leader appends the records of `bootstrap.checkpoint`.

With more voters, `outbox` has the messages for them and `deliver` takes theirs, and the log is copied
(`log_replication.py`): `answer` is the leader's side, `question` and `take` are the others'. Such a node learns what is
committed only from the high watermark, so it begins with its snapshot and applies the log as that moves. A new leader
first replays the records of its log beyond that.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from logctl.common.errors import OperationFailed
from logctl.engine.broker.metadata.batches import (
    ControlRecord,
    MetadataBatch,
    decode_batches,
    encode_batch,
    encode_control_batch,
    in_batches,
)
from logctl.engine.broker.metadata.flushed_mark import FlushedMark
from logctl.engine.broker.metadata.loader import DIRECTORY, first_records, load, read_election_state
from logctl.engine.broker.metadata.log_replication import (
    PORTION_BYTES,
    CheckTruncation,
    MetadataFetcher,
    MetadataFetchRequest,
    MetadataFetchResponse,
    MetadataLogView,
    answer,
)
from logctl.engine.broker.metadata.metadata_commits import MetadataCommits
from logctl.engine.broker.metadata.quorum_advice import superseded_reason
from logctl.engine.broker.metadata.snapshot_policy import Options, SnapshotKeeper
from logctl.engine.broker.metadata.snapshots import (
    OffsetAndEpoch,
    SnapshotReading,
    decode_snapshot,
    list_snapshots,
    read_piece,
)
from logctl.engine.broker.metadata.voter_records import controls_of, leader_control, note_controls, note_snapshot
from logctl.engine.broker.wall_clock import WallClock
from logctl.engine.controller.decision import Controller, ControllerSettings, Decision
from logctl.engine.controller.image import Image
from logctl.engine.controller.replay import apply
from logctl.engine.controller.versions import NEWEST_METADATA_LEVEL, record_version
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.log import COORDINATOR, Log
from logctl.engine.log.segment import OpenFiles
from logctl.engine.quorum.election_state import FILE_NAME as STATE_FILE
from logctl.engine.quorum.election_state import ElectionState, encode_state
from logctl.engine.quorum.messages import NO_NODE, Envelope
from logctl.engine.quorum.raft import RaftNode
from logctl.engine.quorum.raft_interface import LeaderChange, Ready, Timing
from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterHistory, VoterSet
from logctl.wire import errors
from logctl.wire.errors import WireError

_RECORDS_PER_BATCH: Final = 20_000

Listener = Callable[[Image, Image, list[Any] | None], None]
"""(image before, image after, the records between them), in the order of the log. Without records after a
snapshot: its own do not mention what was deleted."""


class QuorumStatus(NamedTuple):
    """Where the quorum stands, for `node status` and DescribeQuorum. Offsets are the next one to come."""

    node_id: int
    leader_id: int
    leader_epoch: int
    high_watermark: int
    log_start_offset: int
    log_end_offset: int
    voters: VoterSet


def _ignore(refusal: WireError) -> None:
    pass


class MetadataLog:
    """One node's part in the metadata log. See the theory above; everything belongs to one thread."""

    def __init__(
        self,
        disk: Disk,
        log_dir: str,
        *,
        node_id: int,
        rules: ControllerSettings,
        clock: Callable[[], int],
        new_uuid: Callable[[], bytes],
        mark_dirty: Callable[[Log], object],
        check_truncation: CheckTruncation = lambda offset: None,
        wall: WallClock | None = None,
        clean: bool = False,
        voters: tuple[int, ...] = (),
        directory_id: bytes = ANY_DIRECTORY,
        joins: bool = False,
        was_discarded: bool = False,
        jitter: Callable[[int], int] = lambda limit: 0,
        timing: Timing | None = None,
        options: Options | None = None,
        files: OpenFiles | None = None,
    ) -> None:
        """Open and replay the metadata log in `log_dir`, the first log directory; call `start` next.

        `clock` is monotonic. `mark_dirty` is called with a log that needs a flush. `voters` are those of the
        settings, which hold where the log names none; without any the node is its own quorum, unless it `joins` one.
        Raises OperationFailed when what is on disk cannot be used, DiskFault.
        """
        options, self._wall = options or Options(), wall or WallClock()
        stored = load(disk, log_dir, options.segment_bytes, now_ms=clock(), clean=clean, files=files)
        stored.voters.fixed = VoterSet.of_ids(voters or (() if joins else (node_id,)))
        self._path = f"{log_dir}/{DIRECTORY}"
        self._view = MetadataLogView(stored.log, stored.snapshot.epoch if stored.snapshot else 0)
        state = read_election_state(disk, self._path, self._view.last_epoch, stored.voters.voters, stored.notes)
        self.raft = RaftNode(node_id, stored.voters.voters, self._view, state, jitter, timing, directory_id)
        self.raft.may_begin_log = not joins or stored.voters.are_in_the_log
        self.raft.was_log_discarded = was_discarded
        if reason := superseded_reason(self.raft, state.leader_id):
            raise OperationFailed(reason)
        self._recent_raft_lines: deque[str] = deque(maxlen=4)
        self.log = stored.log
        self._flushed_mark = FlushedMark(self.log)
        self.image = stored.image if self.raft.is_alone else stored.base
        self.rules = rules
        self.listeners: list[Listener] = []
        self.fatal_reason = ""
        """Why the node must stop: its log is for a newer version, or a recovery has superseded the log."""
        self.outbox: list[Envelope] = []
        self.waits_for_disk = False
        """Set by `StallWatch`. An election then waits: writing its state would block the event loop."""
        self.stored_image = stored.image
        """The image of the whole log at the start, committed or not."""
        self.notes = stored.notes
        """Sentences for the node's log. The owner may read and clear them."""
        from_snapshot = stored.snapshot.end_offset if stored.snapshot else 0
        self.applied_offset = stored.log.end_offset if self.raft.is_alone else from_snapshot
        """`image` is what the records below this offset amount to."""
        self.voters: VoterHistory = stored.voters
        """The voters, as the log names them."""
        self._copier = MetadataFetcher(self._view, self.raft, self.voters, check_truncation)
        self._disk, self._log_dir = disk, log_dir
        self.snapshots = SnapshotKeeper(
            disk, self._path, stored.log, options, clock, self._wall, self.notes, stored.bytes_behind_snapshot
        )
        self.clock = clock
        self._new_uuid, self._mark_dirty = new_uuid, mark_dirty
        self._commits = MetadataCommits(self, self._path)

    # ---- what others ask ----

    @property
    def has_failed(self) -> bool:
        """The disk refused something that must be there, or there is a `fatal_reason`: among others
        this node is as good as gone until it is started anew. It neither votes nor leads nor follows."""
        return bool(self.fatal_reason) or (self.log.failed is not None and not self.raft.is_alone)

    @property
    def is_leader(self) -> bool:
        return self.raft.is_leader and not self.has_failed

    @property
    def leader_id(self) -> int:
        return NO_NODE if self.has_failed else self.raft.leader_id

    @property
    def epoch(self) -> int:
        return self.raft.epoch

    @property
    def log_end(self) -> int:
        return self.log.end_offset

    @property
    def high_watermark(self) -> int:
        return self.raft.high_watermark or 0

    def describe(self) -> QuorumStatus:
        return QuorumStatus(
            node_id=self.raft.node_id,
            leader_id=self.leader_id,
            leader_epoch=self.epoch,
            high_watermark=self.high_watermark,
            log_start_offset=self.log.start_offset,
            log_end_offset=self.log_end,
            voters=self.raft.voter_set,
        )

    # ---- start, time, and the end of leadership ----

    def start(self) -> None:
        """Take part in elections. A single voter leads when this returns, and what it appended is committed.

        Raises DiskFault; OperationFailed when bootstrap.checkpoint cannot be used.
        """
        self.raft.start(self.clock())
        self._carry_out()
        if self.is_leader:
            self.flush()

    def tick(self, now_ms: int) -> None:
        """Whatever is due in the quorum, and a snapshot whose time has come."""
        if self.has_failed or self.log.failed is not None:  # a single voter could not write its next election
            return
        self._commits.commit_postponed()
        if self.waits_for_disk:
            self.raft.postpone_election(now_ms)
        self.raft.tick(now_ms)
        self._carry_out()
        due_ms = self.snapshots.due_ms()
        if due_ms is not None and due_ms <= now_ms:
            self.begin_snapshot()

    def next_deadline_ms(self) -> int | None:
        if self.has_failed or self.log.failed is not None:
            return None
        deadlines = (
            self.raft.deadline_ms,
            self.snapshots.due_ms(),
            None if self._commits.postponed_commit is None else 0,
        )
        return min((due for due in deadlines if due is not None), default=None)

    def leader_is_gone(self, node_id: int) -> None:
        """That node has ended, or cannot be reached: if it was the leader, an election begins soon."""
        if not self.has_failed:
            self.raft.leader_is_gone(node_id, self.clock())

    def resign(self) -> None:
        """Leader: resign, so that another voter begins an election at once."""
        if self.has_failed:
            return
        self.raft.resign(self.clock())
        try:
            self._carry_out()
        except DiskFault as fault:  # of the only voter, whose stop must go on
            self._fall_silent(fault)

    # ---- copying ----

    def answer(self, question: MetadataFetchRequest) -> MetadataFetchResponse:
        """Answer a fetch request of a voter or observer. Raises DiskFault."""
        if self.has_failed:
            return MetadataFetchResponse(errors.KAFKA_STORAGE_ERROR, NO_NODE, self.epoch)
        reply = answer(self._view, self.raft, question, lambda: list_snapshots(self._disk, self._path), self.clock())
        self._carry_out()
        return reply

    def question(self) -> MetadataFetchRequest | None:
        """The next fetch request to the leader; None when this node does not follow, or must flush first."""
        return None if self.has_failed else self._copier.question()

    def take(self, source: int, reply: MetadataFetchResponse) -> None:
        """What node `source` answered. Raises DiskFault, DivergedBelowCommit."""
        if self.has_failed:
            return
        if self._copier.take(source, reply, self.applied_offset, self.clock()):
            self.snapshots.appended(len(reply.records))
            self._mark_dirty(self.log)
        self._flushed_mark.update()  # after a truncation
        self._carry_out()

    def read_snapshot(self, snapshot: OffsetAndEpoch, position: int, limit_bytes: int) -> SnapshotReading | None:
        """A piece of a snapshot's file; None when there is no such snapshot. Raises DiskFault."""
        return read_piece(self._disk, f"{self._path}/{snapshot.file_name}", position, limit_bytes)

    def install(self, snapshot: OffsetAndEpoch, data: bytes) -> None:
        """Begin anew from a snapshot of the leader, because its log does not reach back to the end of ours.

        Raises UnreadableRecord when it makes no sense, DiskFault.
        """
        found = decode_snapshot(data)
        if not self._commits.understands(found.records, found.controls):
            return
        self._disk.write_file(f"{self._path}/{snapshot.file_name}", data)
        self.log.truncation.truncate_fully_at(snapshot.end_offset, self.clock())
        self._view.base_epoch = snapshot.epoch
        before, self.image = self.image, apply(Image(), found.records)
        self._commits.working = self.image
        note_snapshot(self.voters, snapshot.end_offset, found.controls)
        self.raft.voters_changed(self.voters.voters, self.clock())
        self.applied_offset = snapshot.end_offset
        self.snapshots.since_bytes = 0
        for listener in self.listeners:
            listener(before, self.image, None)

    def leader_reported(self, leader_id: int, epoch: int) -> None:
        """A response names the leader and its epoch."""
        if not self.has_failed:
            self.raft.leader_reported(leader_id, epoch, self.clock())
            self._carry_out()

    def deliver(self, envelope: Envelope) -> None:
        """A message from another voter."""
        if self.has_failed:
            return
        self.raft.step(envelope, self.clock())
        self._carry_out()

    def close(self, clean: bool = True) -> None:
        """Let go of the files; when `clean`, with everything flushed and a snapshot where that helps the next start.

        Raises DiskFault: then the stop was not orderly.
        """
        if clean:
            self.flush()
            if self.snapshots.is_worthwhile_at_stop:
                self.begin_snapshot()
        self.log.close(clean)

    # ---- deciding ----

    def decide(
        self,
        decide: Callable[[Controller], Decision[Any]],
        done: Callable[[Decision[Any]], None],
        failed: Callable[[WireError], None] = _ignore,
    ) -> None:
        """Make a decision; `done` is called with it once it is committed and `image` includes it, possibly at once.

        Raises WireError when the decision is refused, when this node does not lead, or when the log cannot be written.
        `failed` is called instead of `done` when the log fails, or another node becomes leader, afterwards.
        """
        if not self.is_leader:
            raise WireError(errors.NOT_CONTROLLER, "This node does not lead the metadata quorum")
        decision = decide(
            Controller(self._commits.working, self._wall_ms(), self.log.end_offset, self._new_uuid, self.rules)
        )
        if decision.records:
            image = apply(self._commits.working, decision.records)
            try:
                self._append(decision.records)
            except DiskFault as fault:
                self._yield_to_others(fault)
                raise WireError(errors.KAFKA_STORAGE_ERROR, fault.message) from fault
            self._commits.working = image
        elif not self._commits.waiting:
            done(decision)
            return
        end = self.log.end_offset if decision.records else self._commits.waiting[-1].end_offset
        self._commits.add(end, decision, done, failed)

    def change_voters(
        self, controls: list[ControlRecord], done: Callable[[], None], failed: Callable[[WireError], None]
    ) -> None:
        """Leader: write a new set of voters; `done` when it is committed, `failed` when another node leads before.

        Raises WireError when the log cannot be written.
        """
        try:
            self._write_controls(controls)
        except DiskFault as fault:
            self._yield_to_others(fault)
            raise WireError(errors.KAFKA_STORAGE_ERROR, fault.message) from fault
        decision = Decision[Any]([], None)
        self._commits.add(self.log.end_offset, decision, lambda _: done(), failed)
        self._carry_out()

    def _append(self, records: list[Any]) -> None:
        """Write records as one batch (very many: as several). When it raises (DiskFault, WireError) nothing was."""
        level = self._commits.working.metadata_version or NEWEST_METADATA_LEVEL
        chunks, wall_ms = in_batches(records, _RECORDS_PER_BATCH), self._wall_ms()
        self._write([encode_batch(chunk, lambda kind: record_version(kind, level), now_ms=wall_ms) for chunk in chunks])

    def _wall_ms(self) -> int:
        return self._wall.at(self.clock())

    def _write(self, batches: list[bytearray]) -> None:
        try:
            for batch in batches:
                self.log.appender.stage(memoryview(batch), self.epoch, self.clock(), COORDINATOR)
        except WireError:
            self.log.appender.discard_staged()
            raise
        self.log.appender.write()
        self.snapshots.appended(sum(map(len, batches)))
        self._mark_dirty(self.log)

    # ---- committing ----

    def flush(self) -> None:
        """Flush here and now, and commit. Raises DiskFault."""
        self.log.flush()
        self.on_flushed()

    def on_flushed(self) -> None:
        """The log's flushed end has moved."""
        if self.has_failed:
            return
        self._flushed_mark.update()
        self._copier.flushed(self.clock())
        self.raft.flushed()
        self._carry_out()

    def on_flush_failed(self, fault: DiskFault) -> None:
        """The log's disk cannot be trusted any more: nothing that waits will be committed by this node."""
        self.log.fence(fault)
        self._commits.give_up(WireError(errors.KAFKA_STORAGE_ERROR, fault.message))

    def _carry_out(self) -> None:
        """Do what the Raft state machine asks for, in its order."""
        while not self.has_failed and (ready := self.raft.ready()) is not None:
            try:
                self._do(ready)
            except DiskFault as fault:
                if self.raft.is_alone:
                    raise
                self._fall_silent(fault)

    def _yield_to_others(self, fault: DiskFault) -> None:
        """A leader that cannot write decides nothing, full disk or not: other voters elect another one."""
        if not self.raft.is_alone:
            self._fall_silent(fault)

    def _fall_silent(self, fault: DiskFault) -> None:
        """A vote or an election that could not be written to disk must not count, now or after a restart."""
        self.outbox.clear()
        self.on_flush_failed(fault)

    def _do(self, ready: Ready) -> None:
        self._commits.commit_postponed()
        if ready.state is not None:
            self._disk.write_file(f"{self._path}/{STATE_FILE}", self._encoded(ready.state))
            if reason := superseded_reason(self.raft, ready.state.leader_id):
                self.stop_for(reason)
                return
        for line in ready.log_lines:
            if line not in self._recent_raft_lines:  # a voter without a majority starts a pre-vote every second
                self._recent_raft_lines.append(line)
                self.notes.append(line[0].upper() + line[1:])
        if ready.leader_change is not None:
            self._take_office(ready.leader_change)
        self.outbox += ready.messages
        if ready.high_watermark is not None:
            self._recent_raft_lines.clear()
            self._commits.commit_soon(ready.high_watermark)
        if self._commits.waiting and not self.is_leader:
            self._commits.give_up(
                WireError(errors.NOT_CONTROLLER, "This node does not lead the metadata quorum any more")
            )

    def _encoded(self, state: ElectionState) -> bytes:
        """Voters that the log names are not named in the file."""
        return encode_state(state, None if self.voters.are_in_the_log else self.raft.voters)

    def _take_office(self, change: LeaderChange) -> None:
        self._commits.take_over()
        controls = [leader_control(change.leader_id, change.voters.ids, change.granting)]
        if self.log.end_offset == 0:
            controls += controls_of(self.voters.newest)
        self._write_controls(controls)
        records: list[Any] = []
        if self._commits.working.transaction_start is not None:
            from logctl.wire.stored.abort_transaction_record import AbortTransactionRecord

            records.append(AbortTransactionRecord(reason="a quorum leader change aborted the metadata transaction"))
        if not self._commits.working.metadata_version:
            records += first_records(self._disk, self._log_dir)
        if records:
            self.decide(lambda controller: Decision(records, None), lambda decision: None)

    def _write_controls(self, controls: list[ControlRecord]) -> None:
        first = self.log.end_offset
        self._write([encode_control_batch(controls, now_ms=self._wall_ms())])
        if note_controls(self.voters, first, controls):
            self.raft.voters_changed(self.voters.voters, self.clock())

    def unapplied_batches(self, up_to_offset: int | None = None) -> Iterator[MetadataBatch]:
        """The batches of the log from the applied offset on."""
        offset = self.applied_offset
        end_offset = self.log.end_offset if up_to_offset is None else up_to_offset
        while offset < end_offset:
            found = self.log.read(offset, PORTION_BYTES, end_offset)
            if found.file is None:
                return
            for batch in decode_batches(found.file.pread(found.length, found.position)):
                offset = batch.header.base_offset + batch.header.last_offset_delta + 1
                yield batch

    def begin_snapshot(self) -> None:
        """Start a snapshot of the committed image."""
        self.snapshots.begin(self.image, self.applied_offset, controls_of(self.voters.at(self.applied_offset)))

    def stop_for(self, reason: str) -> None:
        """Leave the quorum and fail all waiting decisions, because the node must stop for this reason."""
        self.fatal_reason = reason
        self.outbox.clear()
        self._commits.give_up(WireError(errors.NOT_CONTROLLER, reason))
