"""Answers the requests of the metadata quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and FetchSnapshot.

A request of another cluster, or about another log, is refused before the state machine sees it. A fetch for which there
is nothing new waits here. `quorum_channel.py` sends this node's own requests.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.metadata import quorum_messages as wire
from logctl.engine.broker.metadata.loader import TOPIC
from logctl.engine.broker.metadata.log_replication import (
    MetadataFetchRequest,
    MetadataFetchResponse,
)
from logctl.engine.broker.metadata.node_addresses import Addresses
from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch, SnapshotReading
from logctl.engine.quorum.messages import NO_NODE, BeginEpoch, BeginEpochAnswer, EndEpoch, Envelope, Vote, VoteAnswer
from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterEndpoint
from logctl.wire import errors
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.request import Request

_NOTHING_YET: Final = -1


class _Waiting(NamedTuple):
    """The fetch request of a node that has the whole log."""

    request: Request[Any]
    question: MetadataFetchRequest
    deadline_ms: int


class QuorumResponder:
    """One node's responses. `reply(request, response)` answers a parked request, and `note_refusal(node_id, code)` logs
    a disagreement with another node."""

    def __init__(
        self,
        metadata: MetadataLog,
        cluster_id: str,
        addresses: Addresses,
        reply: Callable[[Request[Any], Message], None],
        note_refusal: Callable[[int, int], None],
    ) -> None:
        self._metadata = metadata
        self._cluster_id = cluster_id
        self._addresses = addresses
        self._reply = reply
        self._note_refusal = note_refusal
        self.waiting: list[_Waiting] = []

    def vote(self, body: Any) -> Message:
        """Answer a VoteRequest."""
        code, asked = self._checked(body)
        if asked is None:
            return wire.vote_response(code)
        code = self._voter_error(body.voter_id, asked.voter_directory_id) or self._candidate_error(asked.replica_id)
        if code:
            return wire.vote_response(code, self._leading, False, self._leader_at)
        vote = Vote(
            asked.replica_epoch,
            asked.last_offset_epoch,
            asked.last_offset,
            asked.pre_vote,
            asked.replica_directory_id,
        )
        answer = self._converse(asked.replica_id, vote)
        granted = isinstance(answer, VoteAnswer) and answer.granted
        return wire.vote_response(errors.NONE, self._leading, granted, self._leader_at)

    @property
    def _leading(self) -> tuple[int, int]:
        return self._metadata.leader_id, self._metadata.epoch

    @property
    def _leader_at(self) -> VoterEndpoint | None:
        """Where the leader is reached."""
        leader = self._metadata.leader_id
        return None if leader == NO_NODE else self._addresses.of_controller(leader)

    def _voter_error(self, node_id: int, directory_id: bytes) -> int:
        """Return an error code if the request is for another node, or for a directory that this node lacks."""
        raft = self._metadata.raft
        same = node_id in (NO_NODE, raft.node_id) and directory_id in (ANY_DIRECTORY, raft.directory_id)
        return errors.NONE if same or raft.directory_id == ANY_DIRECTORY else errors.INVALID_VOTER_KEY

    def _candidate_error(self, node_id: int) -> int:
        """Return an error code if the settings name the voters, and the candidate is not among them."""
        metadata = self._metadata
        if metadata.voters.are_in_the_log or not len(metadata.raft.voter_set) or node_id in metadata.raft.voter_set:
            return errors.NONE
        self._note_refusal(node_id, errors.INCONSISTENT_VOTER_SET)
        return errors.INCONSISTENT_VOTER_SET

    def begin(self, body: Any) -> Message:
        """Answer a BeginQuorumEpochRequest."""
        code, asked = self._checked(body)
        if asked is None:
            return wire.begin_response(code)
        code = self._voter_error(body.voter_id, asked.voter_directory_id) or self._epoch_error(asked.leader_epoch)
        if body.leader_endpoints and asked.leader_epoch >= self._metadata.epoch:  # a reformatted voter needs it too
            self._addresses.learn(asked.leader_id, body.leader_endpoints[0].host, body.leader_endpoints[0].port)
        if not code:
            self._converse(asked.leader_id, BeginEpoch(asked.leader_epoch))
        return wire.begin_response(code, self._leading, self._leader_at)

    def end(self, body: Any) -> Message:
        """Answer an EndQuorumEpochRequest."""
        code, asked = self._checked(body)
        if asked is None:
            return wire.end_response(code)
        code = self._epoch_error(asked.leader_epoch)
        if not code:
            named = [one.candidate_id for one in asked.preferred_candidates] or asked.preferred_successors
            self._converse(asked.leader_id, EndEpoch(asked.leader_epoch, tuple(named)))
        return wire.end_response(code, self._leading, self._leader_at)

    def _checked(self, body: Any) -> tuple[int, Any]:
        """Return an error code and the request's entry for the metadata log, which is None after an error."""
        if body.cluster_id is not None and body.cluster_id != self._cluster_id:
            return errors.INCONSISTENT_CLUSTER_ID, None
        if len(body.topics) != 1 or body.topics[0].topic_name != TOPIC or len(body.topics[0].partitions) != 1:
            return errors.INVALID_REQUEST, None
        asked = body.topics[0].partitions[0]
        return (errors.NONE, asked) if asked.partition_index == 0 else (errors.INVALID_REQUEST, None)

    def _epoch_error(self, epoch: int) -> int:
        return errors.FENCED_LEADER_EPOCH if epoch < self._metadata.epoch else errors.NONE

    def _converse(self, source: int, message: Any) -> Any:
        """Deliver a message to the state machine, and take its reply to the sender from the outbox."""
        metadata = self._metadata
        metadata.deliver(Envelope(source, metadata.raft.node_id, message))
        for place, envelope in enumerate(metadata.outbox):
            if envelope.target == source and isinstance(envelope.message, VoteAnswer | BeginEpochAnswer):
                return metadata.outbox.pop(place).message
        return None

    def fetch(self, request: Request[Any], now_ms: int) -> Message | None:
        """Answer a Fetch of the metadata log; None: it waits for news."""
        body = request.body
        if body.cluster_id is not None and body.cluster_id != self._cluster_id:
            return wire.fetch_response(MetadataFetchResponse(errors.INCONSISTENT_CLUSTER_ID, NO_NODE, -1))
        asked = body.topics[0].partitions[0]
        question = MetadataFetchRequest(
            body.replica_state.replica_id if body.replica_state.replica_id >= 0 else body.replica_id,
            asked.current_leader_epoch,
            asked.fetch_offset,
            asked.last_fetched_epoch,
            asked.high_watermark if 0 <= asked.high_watermark < 1 << 62 else _NOTHING_YET,
            asked.replica_directory_id,
        )
        reply = self._metadata.answer(question)
        if _is_news(reply, question) or body.max_wait_ms <= 0:
            return wire.fetch_response(reply, self._leader_at)
        self.waiting.append(_Waiting(request, question, now_ms + body.max_wait_ms))
        return None

    def answer_waiting(self, now_ms: int) -> None:
        """Answer the fetches for which there is something new, or whose maximum wait is over."""
        if not self.waiting:
            return
        waiting, self.waiting = self.waiting, []
        for one in waiting:
            if not self._has_news_for(one.question) and now_ms < one.deadline_ms:
                self.waiting.append(one)
            else:
                answer = self._metadata.answer(one.question)
                self._reply(one.request, wire.fetch_response(answer, self._leader_at))

    def _has_news_for(self, question: MetadataFetchRequest) -> bool:
        metadata = self._metadata
        more = metadata.log.written_end > question.offset or metadata.high_watermark > question.high_watermark
        return more or not metadata.is_leader or metadata.epoch != question.epoch

    def forget(self, request: Request[Any]) -> int:
        """Drop a waiting fetch whose connection is closed. Return the node that sent it, or NO_NODE."""
        node_id = next((one.question.replica_id for one in self.waiting if one.request is request), NO_NODE)
        self.waiting = [one for one in self.waiting if one.request is not request]
        return node_id

    def fetch_snapshot(self, body: Any) -> Message:
        """Answer a FetchSnapshotRequest with one piece of the file."""
        if body.cluster_id is not None and body.cluster_id != self._cluster_id:
            return wire.snapshot_response(errors.INCONSISTENT_CLUSTER_ID)
        asked = body.topics[0].partitions[0]
        wanted = OffsetAndEpoch(asked.snapshot_id.end_offset, asked.snapshot_id.epoch)
        code, reading = self._reading(wanted, asked.position, min(body.max_bytes, wire.SNAPSHOT_PORTION_BYTES))
        return wire.snapshot_response(code, wanted, asked.position, reading)

    def _reading(self, wanted: OffsetAndEpoch, position: int, limit_bytes: int) -> tuple[int, SnapshotReading | None]:
        if not self._metadata.is_leader:
            return errors.NOT_LEADER_OR_FOLLOWER, None
        reading = self._metadata.read_snapshot(wanted, position, limit_bytes)
        return (errors.SNAPSHOT_NOT_FOUND if reading is None else errors.NONE), reading


def _is_news(reply: MetadataFetchResponse, question: MetadataFetchRequest) -> bool:
    return not reply.is_empty or reply.high_watermark > question.high_watermark
