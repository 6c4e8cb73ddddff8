"""Fetching the metadata log from the leader of the quorum: requests, responses, and both sides' rules.

Theory of operation
-------------------
A follower or observer fetches from the end of its flushed log, and names the epoch of its last record. The leader
compares that with its own log. If they diverge, it answers with the offset where they do, and the follower truncates
its log and fetches again. If the leader's log begins later, it names the snapshot to begin with. Otherwise it sends its
records from there on, flushed or not, and the high watermark.

A fetch offset confirms that everything below it is on the follower's disk. So a follower fetches again only when it has
flushed the records of the last response, and that fetch commits them.

First the epochs of both must be the same: a node in an older epoch gets the leader and its epoch, and a node in a newer
one gets no records of an older log.

Source: KIP-595 (Fetch on the metadata log), KIP-630 (snapshots).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.engine.broker.metadata.batches import control_batches
from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch
from logctl.engine.broker.metadata.voter_records import note_batch
from logctl.engine.log.log import REPLICATION, Log
from logctl.engine.quorum.messages import NO_NODE
from logctl.engine.quorum.raft import RaftNode
from logctl.engine.quorum.voters import VoterHistory
from logctl.wire import errors
from logctl.wire.records import HEADER_BYTES

PORTION_BYTES: Final = 8 << 20


class MetadataFetchRequest(NamedTuple):
    """`offset`: the sender has everything below on disk, and its last record is of `last_epoch`."""

    replica_id: int
    epoch: int
    offset: int
    last_epoch: int
    high_watermark: int = -1
    directory_id: bytes = bytes(16)


class DivergingEpoch(NamedTuple):
    """The newest epoch that both logs may have in common, and where it ends in the leader's."""

    epoch: int
    end_offset: int


class MetadataFetchResponse(NamedTuple):
    """`error` is Kafka's code; with it only `leader_id` and `epoch` count. At most one of `parting`, `snapshot` and
    `records` is there."""

    error: int
    leader_id: int
    epoch: int
    high_watermark: int = -1
    log_start_offset: int = -1
    parting: DivergingEpoch | None = None
    snapshot: OffsetAndEpoch | None = None
    records: bytes = b""

    @property
    def is_empty(self) -> bool:
        return not (self.error or self.parting or self.snapshot or self.records)


Snapshots = Callable[[], list[OffsetAndEpoch]]
"""Lists the snapshots, newest first."""
CheckTruncation = Callable[[int], None]
"""Is called with the offset before a truncation, and may raise DivergedBelowCommit."""


class MetadataLogView:
    """The metadata log as the quorum sees it. `base_epoch` is that of the last record in the snapshot which the log
    begins behind: a log without records of its own ends in it."""

    def __init__(self, log: Log, base_epoch: int) -> None:
        self.log = log
        self.base_epoch = base_epoch

    @property
    def end_offset(self) -> int:
        return self.log.end_offset

    @property
    def flushed_end(self) -> int:
        return self.log.flushed_end

    @property
    def last_epoch(self) -> int:
        return self.log.leader_epoch if self.log.leader_epoch >= 0 else self.base_epoch


def answer(
    view: MetadataLogView, raft: RaftNode, question: MetadataFetchRequest, snapshots: Snapshots, now_ms: int
) -> MetadataFetchResponse:
    """Answer a fetch; a node that does not lead answers with the leader. An empty response with the high watermark that
    the sender has may wait for new records. Raises DiskFault."""
    log = view.log
    refusal = _refusal(raft, question.epoch)
    if refusal:
        return MetadataFetchResponse(refusal, raft.leader_id, raft.epoch)
    high_watermark = raft.high_watermark or 0
    response = MetadataFetchResponse(errors.NONE, raft.leader_id, raft.epoch, high_watermark, log.start_offset)
    if question.offset < log.start_offset:
        return response._replace(snapshot=next(iter(snapshots()), None))
    if _is_before_first_epoch(view, question):
        known = snapshots()
        if known and OffsetAndEpoch(question.offset, question.last_epoch) not in known:
            return response._replace(snapshot=known[0])
    parting = _parting(view, question)
    if parting is not None:
        return response._replace(parting=parting)
    raft.follower_fetched(question.replica_id, question.offset, now_ms, question.directory_id)
    response = response._replace(high_watermark=raft.high_watermark or 0)
    return response._replace(records=_read(log, question.offset))


def _is_before_first_epoch(view: MetadataLogView, question: MetadataFetchRequest) -> bool:
    """Whether the sender's last epoch ended in the deleted part of this log, where the logs cannot be compared."""
    entries = view.log.epochs.entries
    return bool(entries) and entries[0][1] > 0 and question.last_epoch < entries[0][0]


def _refusal(raft: RaftNode, epoch: int) -> int:
    if epoch < raft.epoch:
        return errors.FENCED_LEADER_EPOCH
    if epoch > raft.epoch:
        return errors.UNKNOWN_LEADER_EPOCH
    return errors.NONE if raft.is_leader else errors.NOT_LEADER_OR_FOLLOWER


def _parting(view: MetadataLogView, question: MetadataFetchRequest) -> DivergingEpoch | None:
    """Where the logs diverge; None when the sender has the leader's records up to there."""
    if question.offset == view.log.start_offset and question.last_epoch == view.base_epoch:
        return None
    epoch, end_offset = view.log.end_offset_for_epoch(question.last_epoch)
    if epoch == question.last_epoch and question.offset <= end_offset:
        return None
    return DivergingEpoch(max(epoch, 0), max(end_offset, 0))


def has_other_origin(log: Log, first_batches: bytes) -> bool:
    """Return whether the first batches of another metadata log show that it was begun separately. Raises DiskFault."""
    own = log.read(0, 1, log.written_end)
    # The header has the time of the first election, and the batch's checksum.
    header = own.file.pread(HEADER_BYTES, own.position) if own.file else b""
    return bool(first_batches) and not first_batches.startswith(header)


def _read(log: Log, offset: int) -> bytes:
    found = log.read(offset, PORTION_BYTES, log.written_end, minimum_one_batch=True)
    return b"" if found.file is None else found.file.pread(found.length, found.position)


class MetadataFetcher:
    """The follower's side. The owner asks `question()` when nothing is on its way, and hands the reply to `take`."""

    def __init__(
        self, view: MetadataLogView, raft: RaftNode, voters: VoterHistory, check_truncation: CheckTruncation
    ) -> None:
        self._check_truncation = check_truncation
        self._view = view
        self._voters = voters
        self._log = view.log
        self._raft = raft
        self._last_reply: tuple[int, int, int] | None = None

    def question(self) -> MetadataFetchRequest | None:
        """The next fetch: to the leader, or from an observer that does not know it to any voter. None when this node
        does not follow, or the last records are not on disk yet."""
        raft, log = self._raft, self._log
        has_no_leader = raft.leader_id == NO_NODE and raft.is_voter
        if has_no_leader or raft.leader_id == raft.node_id or log.flushed_end < log.end_offset:
            return None
        known = -1 if raft.high_watermark is None else raft.high_watermark
        return MetadataFetchRequest(
            raft.node_id, raft.epoch, log.end_offset, self._view.last_epoch, known, raft.directory_id
        )

    def take(self, source: int, reply: MetadataFetchResponse, committed: int, now_ms: int) -> bool:
        """Carry out what the leader said; whether something was written that wants a flush, after which `flushed` is
        called. `committed`: the offset below which nothing may be cut. Raises DiskFault, and DivergedBelowCommit when
        the leader contradicts what was committed."""
        if reply.error or reply.epoch != self._raft.epoch or source != self._raft.leader_id:
            return False
        if reply.parting is not None:
            self._cut(reply.parting, committed, now_ms)
        elif reply.records:
            self._last_reply = (source, reply.epoch, reply.high_watermark)
            first = self._log.end_offset
            self._log.appender.stage(memoryview(bytearray(reply.records)), reply.epoch, now_ms, REPLICATION)
            self._log.appender.write()
            self._note_voters(reply.records, first, now_ms)
            return True
        elif reply.snapshot is None:
            self._raft.fetched(source, reply.high_watermark, now_ms)
        return False

    def flushed(self, now_ms: int) -> None:
        """What was written is on disk: now it counts as fetched."""
        last_reply, self._last_reply = self._last_reply, None
        if last_reply is not None and last_reply[1] == self._raft.epoch:
            self._raft.fetched(last_reply[0], last_reply[2], now_ms)

    def _cut(self, parting: DivergingEpoch, committed: int, now_ms: int) -> None:
        own_end = self._log.end_offset_for_epoch(parting.epoch)[1]
        offset = min(parting.end_offset, own_end if own_end >= 0 else parting.end_offset)
        if offset < committed:
            raise DivergedBelowCommit(
                f"the leader's metadata log diverges from this node's at offset {offset}, "
                f"below the committed offset {committed}"
            )
        self._check_truncation(offset)
        self._log.truncation.truncate_to(offset)
        if self._voters.truncate(offset):
            self._raft.voters_changed(self._voters.voters, now_ms)

    def _note_voters(self, records: bytes, first: int, now_ms: int) -> None:
        """A set of voters counts as soon as it stands in the log."""
        noted = [
            note_batch(self._voters, batch) for batch in control_batches(records) if batch.header.base_offset >= first
        ]
        if any(noted):
            self._raft.voters_changed(self._voters.voters, now_ms)


class DivergedBelowCommit(Exception):
    """Two histories of what was agreed: neither may be followed blindly. Says where, as a sentence."""
