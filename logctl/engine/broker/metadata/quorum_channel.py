"""Sends the requests of the metadata quorum in Kafka's messages, and handles their responses.

Theory of operation
-------------------
The state machine in `quorum.raft` uses envelopes, and the copying of the log questions and replies. Here they become
requests and responses: Vote, BeginQuorumEpoch and EndQuorumEpoch for the envelopes, Fetch and FetchSnapshot on
`__cluster_metadata` for the log.

Outgoing: `tick` is called at the end of every tick of the server. It sends the envelopes, fetches from the leader
unless a fetch is in flight, and answers waiting fetches for which there is something new. One fetch is in flight at a
time, on a connection of its own, so that a vote never waits behind a long poll. A response that never comes counts as
an error, and the request is repeated a moment later. The leader is probed, so that its loss is noticed long before the
fetch timeout, which a leader that is only slow has in full.

Incoming: the handlers call `responder` (`quorum_responder.py`).

An observer that does not know the leader asks the possible voters one after the other (`Addresses.to_ask`), and does
not wait long for a silent one. A node that does not lead answers a fetch with the leader and its address.

When another node becomes the leader, requests that wait for the former leader fail at once, and their senders repeat
them. A suspended leader would hold a heartbeat for longer than the session that its successor grants.

An emptied quorum counts epochs and offsets from the beginning again, so these do not show that its log is another one.
A node with topics therefore compares the first batch of both logs before it takes any record, and stops if they differ.

Versions are the newest that both ends know.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

from logctl.engine.broker.metadata import quorum_messages as wire
from logctl.engine.broker.metadata.log_replication import (
    DivergedBelowCommit,
    MetadataFetchRequest,
    MetadataFetchResponse,
    has_other_origin,
)
from logctl.engine.broker.metadata.node_addresses import Addresses
from logctl.engine.broker.metadata.quorum_advice import RECOVERY_ADVICE, LeaderlessAdvice
from logctl.engine.broker.metadata.quorum_responder import QuorumResponder
from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch
from logctl.engine.log.disk import DiskFault
from logctl.engine.quorum.messages import NO_NODE, BeginEpoch, BeginEpochAnswer, EndEpoch, Envelope, Vote, VoteAnswer
from logctl.engine.quorum.voters import ANY_DIRECTORY
from logctl.wire import errors
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.request import Request

_FETCH_WAIT_MS: Final = 500
_RETRY_MS: Final = 50
_RETRY_PER_BROKER_MS: Final = 10
_LONGEST_RETRY_MS: Final = 1000
_SEARCH_NEXT_MS: Final = 100
"""An observer that searches for the leader asks the next node after so long without a response."""
_LANES_TO_LEADER: Final = ("controller", "forward")
_SILENCE_MS: Final = 5_000
_NOT_UNDERSTOOD: Final = (errors.INVALID_VOTER_KEY, errors.INCONSISTENT_VOTER_SET)
_LOST_METADATA: Final = 'see "Lost metadata" in docs/guides/power-cut.md'
_DISAGREEMENTS: Final = {
    errors.CLUSTER_AUTHORIZATION_FAILED: (
        "{who} refuses the principal of this node: add that principal to super.users on every node. The log of the "
        "refusing node shows the super.users line to use"
    ),
    errors.INCONSISTENT_CLUSTER_ID: "{who} belongs to another cluster: it does not take part in this quorum. "
    "Compare cluster.id in meta.properties and the addresses of the voters",
    errors.INCONSISTENT_VOTER_SET: (
        "This node and {who} disagree about the voters: controller.quorum.voters must be the same on every node"
    ),
    errors.INVALID_VOTER_KEY: (
        "{who} was reformatted, so its directory id is not in the voter set. That node becomes a voter again once it "
        "has caught up; see `logctl cluster health quorum-voters`"
    ),
}
"""Reasons for which another node refuses requests, for the node's log."""

Done = Callable[[Any], None]
"""Is given the response, or None when none came."""


class Transport(Protocol):
    """Sends requests to other nodes. Requests of one lane are answered in order; lanes do not wait for each other.
    Without a `version` the newest that both ends know is used."""

    def ask(
        self, node_id: int, lane: str, request: Message, done: Done, version: int | None = None, timeout_ms: int = 0
    ) -> None: ...

    def abandon(self, node_id: int, lane: str) -> None:
        """The requests of this lane that wait for that node fail at once."""

    refused: Callable[[int], None]
    """Set by the owner; called with a node at whose address no process listens."""
    unreachable: Callable[[int], None]
    """Set by the owner; called with a probed node whose machine does not answer."""

    def probe(self, node_id: int) -> None:
        """Keep a connection to that node, so that `refused` or `unreachable` is called soon after it is lost."""


class QuorumChannel:
    """One node's requests and responses. `reply(request, response)` answers a request that was parked, `on_fatal` is
    called with the reason when this node can never join its quorum."""

    def __init__(
        self,
        metadata: MetadataLog,
        cluster_id: str,
        transport: Transport,
        *,
        clock: Callable[[], int],
        reply: Callable[[Request[Any], Message], None],
        log_event: Callable[[str, str], None],
        addresses: Addresses | None = None,
        on_fatal: Callable[[str], None] = lambda message: None,
    ) -> None:
        self._metadata = metadata
        self.addresses = addresses or Addresses(metadata)
        self.responder = QuorumResponder(metadata, cluster_id, self.addresses, reply, self._note_refusal)
        self._cluster_id = cluster_id
        self._transport = transport
        self._clock = clock
        self._log_event = log_event
        self._asked: tuple[int, int] | None = None
        self._ask_from_ms = 0
        self._search_next_ms = 0
        self._unanswered: list[int] = []
        """The nodes that have not answered a fetch yet."""
        self._last_leader = NO_NODE
        self._snapshot: _Download | None = None
        self._stopped = False
        self._is_origin_checked = not metadata.stored_image.topics
        self._next_seed = 0
        self._complained = ""
        self._lost_since_ms = 0
        self._on_fatal = on_fatal
        self._advice = LeaderlessAdvice(metadata, self.addresses, log_event)

    # ---- going out ----

    def tick(self, now_ms: int) -> None:
        """Send and answer what is due."""
        metadata = self._metadata
        outbox, metadata.outbox = metadata.outbox, []
        for envelope in outbox:
            self._send(envelope)
        for note in metadata.notes:
            self._log_event("metadata", note)
        metadata.notes.clear()
        self._advice.tick(now_ms)
        self._abandon_former_leader()
        self.responder.answer_waiting(now_ms)
        self._ask_for_more(now_ms)

    def next_deadline_ms(self) -> int | None:
        deadlines = [one.deadline_ms for one in self.responder.waiting]
        if self._asked is None and self._metadata.question() is not None:
            deadlines.append(self._ask_from_ms)
        elif self._metadata.leader_id == NO_NODE and not self._stopped and self._metadata.question() is not None:
            deadlines.append(max(self._ask_from_ms, self._search_next_ms))
        return min(deadlines, default=None)

    def _abandon_former_leader(self) -> None:
        leader, former = self._metadata.leader_id, self._last_leader
        if leader in (NO_NODE, former):
            return
        self._last_leader = leader
        if former not in (NO_NODE, self._metadata.raft.node_id):
            for lane in _LANES_TO_LEADER:
                self._transport.abandon(former, lane)

    def _send(self, envelope: Envelope) -> None:
        target, message = envelope.target, envelope.message
        request = self._request(target, message)
        if request is not None:
            self._transport.ask(
                target, "quorum", request, lambda response: self._heartbeat_answered(envelope, response)
            )

    def _request(self, target: int, message: Any) -> Message | None:
        cluster_id, source, own = self._cluster_id, self._metadata.raft.node_id, self.addresses.own
        match message:
            case Vote():
                return wire.vote_request(cluster_id, source, target, message, self._directory_of(target))
            case BeginEpoch(epoch):
                return wire.begin_request(cluster_id, source, target, epoch, self._directory_of(target), own)
            case EndEpoch(epoch, successors):
                return wire.end_request(cluster_id, source, epoch, successors, self._directory_of, own)
            case _:
                return None

    def _directory_of(self, node_id: int) -> bytes:
        voter = self._metadata.raft.voter_set.get(node_id)
        return ANY_DIRECTORY if voter is None else voter.directory_id

    def _heartbeat_answered(self, envelope: Envelope, response: Any) -> None:
        """Make an envelope of the response, unless it is an error."""
        if response is None or response.error_code or not response.topics:
            self._note_refusal(envelope.target, NO_NODE if response is None else response.error_code)
            return
        partition = response.topics[0].partitions[0]
        self._learn(response)
        self._note_refusal(envelope.target, partition.error_code)
        if partition.error_code in _NOT_UNDERSTOOD:
            return
        answer: Any
        match envelope.message:
            case Vote(pre_vote=pre_vote):
                answer = VoteAnswer(partition.leader_epoch, partition.leader_id, partition.vote_granted, pre_vote)
            case BeginEpoch():
                answer = BeginEpochAnswer(partition.leader_epoch, partition.leader_id)
            case _:
                return
        self._metadata.deliver(Envelope(envelope.target, envelope.source, answer))

    def _refused(self, node_id: int, code: int) -> None:
        """The fetch failed as a whole. An observer that was configured with another cluster's address stops."""
        self._note_refusal(node_id, code)
        at = self.addresses.find(node_id)
        if code == NO_NODE:
            self._note_silence()
        if code == errors.INCONSISTENT_CLUSTER_ID and not self._metadata.raft.is_voter and at is not None:
            self._on_fatal(
                f"{at.host}:{at.port} belongs to another cluster than this node, whose directories were formatted "
                f"for cluster {self._cluster_id}. Nothing was changed. Correct the controller addresses in this "
                "node's settings; or, to join the other cluster, format an empty log directory with that cluster's id"
            )

    def _note_silence(self) -> None:
        """No leader was found for a while: log the addresses that are tried."""
        now_ms, nobody = self._clock(), self._metadata.leader_id == NO_NODE
        if not nobody or not self._lost_since_ms:
            self._lost_since_ms = now_ms if nobody else 0
        elif now_ms - self._lost_since_ms > _SILENCE_MS:
            found = (self.addresses.find(node_id) for node_id in self.addresses.to_ask())
            named = dict.fromkeys(f"{at.host}:{at.port}" for at in found if at is not None)
            self._complain(
                f"No leader of the metadata quorum found; still trying the controllers at {', '.join(named)}"
            )

    def _complain(self, message: str) -> None:
        if message and message != self._complained:
            self._complained = message
            self._log_event("quorum", message)

    def _note_refusal(self, node_id: int, code: int) -> None:
        """Log once that a node does not belong to this quorum."""
        if code == errors.INVALID_VOTER_KEY and not self._metadata.is_leader:
            self._advice.reformatted.add(node_id)
            return
        who = f"node {node_id}"
        if node_id < NO_NODE and (at := self.addresses.find(node_id)) is not None:
            who = f"the node at {at.host}:{at.port}"
        message = _DISAGREEMENTS.get(code, "").format(who=who)
        self._complain(message[:1].upper() + message[1:])

    def _learn(self, response: Any) -> None:
        """Remember the addresses in a response."""
        for one in response.node_endpoints:
            self.addresses.learn(one.node_id, one.host, one.port)

    # ---- copying the log ----

    def _ask_for_more(self, now_ms: int) -> None:
        question = self._metadata.question()
        if question is None or now_ms < self._ask_from_ms or self._stopped:
            return
        leader = self._metadata.leader_id
        if leader == NO_NODE:
            if self._asked is not None and now_ms < self._search_next_ms:
                return
            self._search_next_ms = now_ms + max(_SEARCH_NEXT_MS, self._retry_ms)
            if (candidate := self._next_to_ask()) is None:
                self._ask_from_ms = now_ms + _RETRY_MS
                return
            leader = candidate
        elif self._asked is None and self.addresses.is_voter(leader):
            self._transport.probe(leader)
        if self._asked == (leader, question.epoch):
            return
        self._asked = asked = (leader, question.epoch)
        self._snapshot = None
        self._unanswered.append(leader)
        wait_ms = max(_FETCH_WAIT_MS, min(self._retry_ms, self._metadata.raft.timing.fetch_timeout_ms // 4))
        request = wire.fetch_request(self._cluster_id, question, wait_ms)
        self._transport.ask(leader, "metadata", request, lambda response: self._description(asked, response))

    @property
    def _retry_ms(self) -> int:
        """All observers together must not keep the voters from electing a leader, so each waits longer among many."""
        brokers = 0 if self._metadata.raft.is_voter else len(self._metadata.image.brokers)
        return min(max(_RETRY_MS, _RETRY_PER_BROKER_MS * brokers), _LONGEST_RETRY_MS)

    def _next_to_ask(self) -> int | None:
        """The next node that may know the leader."""
        candidates = [node_id for node_id in self.addresses.to_ask() if node_id not in self._unanswered]
        self._next_seed += 1
        return candidates[self._next_seed % len(candidates)] if candidates else None

    def _description(self, asked: tuple[int, int], response: Any) -> None:
        self._unanswered.remove(asked[0])
        is_searching = self._metadata.leader_id == NO_NODE and not self._metadata.raft.is_voter
        if self._asked is asked:
            self._asked = None
        elif not is_searching:
            return
        reply = None if response is None else wire.reply_in(response)
        if reply is None or reply.error:
            self._ask_from_ms = self._clock() + self._retry_ms
        if reply is None:
            self._refused(asked[0], NO_NODE if response is None else response.error_code)
            return
        self._learn(response)
        lost = self._metadata.leader_id == NO_NODE
        is_behind = reply.leader_id != NO_NODE and 0 <= reply.epoch < self._metadata.log.leader_epoch
        if is_behind:
            self._complain(
                f"Node {reply.leader_id} leads the quorum in an older epoch than this node's metadata log has. If "
                f"that lasts, the controllers have lost metadata: {_LOST_METADATA}"
            )
        if (is_behind or not (lost or reply.error or self._is_origin_checked)) and self._has_origin:
            self._asked = asked
            request = wire.fetch_request(self._cluster_id, MetadataFetchRequest(NO_NODE, reply.epoch, 0, 0), 0)
            self._transport.ask(asked[0], "metadata", request, partial(self._compare_origin, asked))
        elif lost or (reply.error and reply.epoch > self._metadata.epoch and reply.leader_id != NO_NODE):
            self._metadata.leader_reported(reply.leader_id, reply.epoch)
            if self._metadata.leader_id != NO_NODE:
                self._ask_from_ms = min(self._ask_from_ms, self._clock() + _RETRY_MS)
        elif reply.snapshot is not None and reply.snapshot.end_offset < self._metadata.applied_offset:
            self._refuse_quorum("the leader's snapshot ends below this node's committed offset")
        elif reply.snapshot is not None:
            self._asked = asked
            self._snapshot = _Download(reply.snapshot, asked)
            self._download()
        else:
            self._take(asked[0], reply)

    @property
    def _has_origin(self) -> bool:
        """Whether this node's log still has its first batch, and that batch is committed: topics came later."""
        metadata = self._metadata
        return not metadata.log.start_offset and bool(metadata.stored_image.topics or metadata.image.topics)

    def _compare_origin(self, asked: tuple[int, int], response: Any) -> None:
        if self._asked is asked:
            self._asked = None
        reply = None if response is None else wire.reply_in(response)
        if reply is None or reply.error or self._metadata.has_failed:
            self._ask_from_ms = self._clock() + _LONGEST_RETRY_MS
            return
        self._is_origin_checked = True
        try:
            if self._has_origin and has_other_origin(self._metadata.log, reply.records):
                self._refuse_quorum("the quorum has begun a new metadata log under the same cluster id")
        except DiskFault as fault:
            self._metadata.on_flush_failed(fault)

    def _refuse_quorum(self, reason: str) -> None:
        self._stopped = True
        self._on_fatal(
            f"The controller quorum lacks this node's history ({_LOST_METADATA}): {reason}. This node "
            f"keeps its partitions and {self._metadata.log.path}. To continue with either history, {RECOVERY_ADVICE}"
        )

    def _take(self, leader: int, reply: MetadataFetchResponse) -> None:
        try:
            self._metadata.take(leader, reply)
        except DivergedBelowCommit as contradiction:
            self._refuse_quorum(str(contradiction))
        except DiskFault as fault:
            self._on_store_failed(fault)

    def _on_store_failed(self, fault: DiskFault) -> None:
        self._ask_from_ms = self._clock() + _RETRY_MS
        self._log_event("disk", f"Could not store metadata fetched from the quorum leader: {fault.message}")
        self._metadata.on_flush_failed(fault)

    def _download(self) -> None:
        download = self._snapshot
        assert download is not None
        request = wire.snapshot_request(
            self._cluster_id, self._metadata.raft.node_id, download.snapshot, download.asked[1], len(download.data)
        )
        self._transport.ask(download.asked[0], "metadata", request, partial(self._downloaded, download))

    def _downloaded(self, download: _Download, response: Any) -> None:
        if download is not self._snapshot:
            return
        part = None if response is None else wire.part_in(response)
        if part is None or part.error_code or self._metadata.epoch != download.asked[1]:
            self._snapshot = self._asked = None
            self._ask_from_ms = self._clock() + _RETRY_MS
            return
        download.data += bytes(part.unaligned_records)
        if len(download.data) < part.size:
            self._download()
            return
        self._snapshot = self._asked = None
        try:
            self._metadata.install(download.snapshot, bytes(download.data))
        except DiskFault as fault:
            self._on_store_failed(fault)
            return
        self._log_event("metadata", f"Loaded the quorum leader's metadata snapshot {download.snapshot.file_name}")


class _Download:
    """A snapshot on its way here, piece by piece."""

    __slots__ = ("asked", "data", "snapshot")

    def __init__(self, snapshot: OffsetAndEpoch, asked: tuple[int, int]) -> None:
        self.snapshot = snapshot
        self.asked = asked
        self.data = bytearray()
