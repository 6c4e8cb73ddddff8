"""Changes the voters, at the leader of the quorum (KIP-853).

Theory of operation
-------------------
The voters change one at a time, so that any majority of the old set and any of the new one have a node in common. A
change is a VotersRecord in the metadata log: it is in force as soon as it is appended, and the request is answered when
it is committed. No change begins before the leader has committed something in its own epoch (it might not know the
newest set), nor while another change is pending.

A new voter must have copied the log up to its end before, or the quorum might stop while it does. A BeginQuorumEpoch
request to its address, which names cluster, node and directory, checks that the right node answers there. Apache Kafka
sends ApiVersions, for its kraft.version.

A set of fixed voters (kraft.version 0) has no addresses and directories. Each of its voters reports its own with
UpdateRaftVoter; when all have, `raise_version` can write the first set into the log.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.metadata import quorum_messages as wire
from logctl.engine.broker.metadata.node_addresses import CANDIDATE
from logctl.engine.broker.metadata.voter_records import NEWEST_KRAFT_VERSION, version_control, voters_control
from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterEndpoint, VoterNode, VoterSet
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.batches import ControlRecord
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.metadata.node_addresses import Addresses
    from logctl.engine.broker.metadata.quorum_channel import Transport

Done = Callable[[WireError | None], None]
"""Called with None when a change is committed, or with the reason why not."""

_OBSERVED_MS: Final = 3_600_000
_OTHERS: Final = {
    errors.INCONSISTENT_CLUSTER_ID: "that node belongs to another cluster",
    errors.INVALID_VOTER_KEY: "that node has a different node id or directory id than the request names",
}


class VoterChanges:
    """`own`: what this node may say of itself as a voter."""

    def __init__(
        self,
        metadata: MetadataLog,
        addresses: Addresses,
        transport: Transport,
        cluster_id: str,
        log_event: Callable[[str, str], None],
    ) -> None:
        self._metadata = metadata
        self._addresses = addresses
        self._transport = transport
        self._cluster_id = cluster_id
        self._log_event = log_event
        self._asking = False
        self._reported: dict[int, VoterNode] = {}
        self._reported_epoch = -1
        self._waiting: tuple[int, Done] | None = None

    def where(self, node_id: int) -> VoterEndpoint | None:
        """The reported address of a voter that the metadata log has no addresses of; None where it is not known."""
        own = self._addresses.own
        found = self._addresses.of_controller(node_id)
        return None if found is None or not own else found._replace(name=found.name or own[0].name)

    # ---- what is asked ----

    def add(self, cluster_id: str | None, voter: VoterNode, timeout_ms: int, at_once: bool, done: Done) -> None:
        """Let a node vote. `at_once`: `done` need not wait for the commit. Raises WireError."""
        self._check(cluster_id)
        self._check_version()
        known = self._metadata.raft.voter_set.get(voter.node_id)
        if known is not None:
            raise WireError(errors.DUPLICATE_VOTER, f"Node {voter.node_id} is already a voter{_from(known)}")
        if voter.node_id < 0 or voter.directory_id == ANY_DIRECTORY:
            raise WireError(errors.INVALID_REQUEST, "A voter needs a node id and a directory id")
        at = self._endpoint_of(voter)
        self._asking = True
        self._addresses.candidate = at
        raft = self._metadata.raft
        request = wire.begin_request(
            self._cluster_id, raft.node_id, voter.node_id, raft.epoch, voter.directory_id, self._addresses.own
        )

        def heard(response: Any) -> None:
            self._asking = False
            self._addresses.candidate = None
            try:
                self._check_who_answers(voter, at, response)
                self._check_has_copied(voter)
                self._check(cluster_id)
            except WireError as refusal:
                done(refusal)
                return
            self._write([voters_control(raft.voter_set.with_(voter))], timeout_ms, at_once, done)

        self._transport.ask(CANDIDATE, "voter", request, heard)

    def remove(self, cluster_id: str | None, node_id: int, directory_id: bytes, done: Done) -> None:
        """Let a node vote no more; it may be this one. Raises WireError."""
        self._check(cluster_id)
        self._check_version()
        voters = self._metadata.raft.voter_set
        known = voters.get(node_id)
        if known is None or known.directory_id != directory_id:
            where = f" with directory id {uuid_text(directory_id)}" if known is not None else ""
            raise WireError(
                errors.VOTER_NOT_FOUND,
                f"Node {node_id} is not a voter{where}"
                + (f"; it is a voter{_from(known)}" if known is not None else ""),
            )
        if len(voters) == 1:
            raise WireError(errors.INVALID_REQUEST, f"Node {node_id} is the only voter; add another voter first")
        self._write([voters_control(voters.without(node_id))], 0, False, done)

    def update(self, cluster_id: str | None, epoch: int, voter: VoterNode, done: Done) -> None:
        """A voter says where it is reached and what it can run. Raises WireError."""
        metadata, raft = self._metadata, self._metadata.raft
        self._check_leader(cluster_id)
        if epoch != raft.epoch:
            code = errors.FENCED_LEADER_EPOCH if epoch < raft.epoch else errors.UNKNOWN_LEADER_EPOCH
            raise WireError(code, f"The request has leader epoch {epoch}, but the quorum is in epoch {raft.epoch}")
        if not raft.voter_set.has(voter.node_id, voter.directory_id):
            raise WireError(errors.VOTER_NOT_FOUND, f"Node {voter.node_id} is not a voter")
        self._endpoint_of(voter)
        if not voter.lowest <= metadata.voters.newest.kraft_version <= voter.highest:
            raise WireError(
                errors.INVALID_REQUEST, f"Node {voter.node_id} does not support the cluster's kraft.version"
            )
        if not metadata.voters.are_in_the_log:
            self._note(voter)
            done(None)
        elif raft.voter_set.get(voter.node_id) == voter:
            done(None)
        else:
            self._check(cluster_id)
            self._write([voters_control(raft.voter_set.with_(voter))], 0, False, done)

    def raise_version(self, level: int, *, validate_only: bool, done: Done) -> None:
        """Let the log name the voters from now on (kraft.version 1). Raises WireError."""
        metadata = self._metadata
        self._check_leader(None)
        now = metadata.voters.newest.kraft_version
        if not 0 <= level <= NEWEST_KRAFT_VERSION:
            raise WireError(errors.INVALID_UPDATE_VERSION, f"There is no kraft.version {level}, only 0 and 1")
        if level < now:
            raise WireError(errors.INVALID_UPDATE_VERSION, "kraft.version cannot be downgraded")
        if level == now:
            done(None)
            return
        self._check(None)
        voters = self._reported_voters(level)
        if validate_only:
            done(None)
        else:
            self._write([version_control(level), voters_control(voters)], 0, False, done)

    # ---- what must hold ----

    def _check_leader(self, cluster_id: str | None) -> None:
        if cluster_id is not None and cluster_id != self._cluster_id:
            raise WireError(
                errors.INCONSISTENT_CLUSTER_ID,
                f"This is cluster {self._cluster_id}, but the request is for cluster {cluster_id}",
            )
        if not self._metadata.is_leader:
            raise WireError(errors.NOT_LEADER_OR_FOLLOWER, "This node does not lead the metadata quorum")

    def _check(self, cluster_id: str | None) -> None:
        """Whether a change may begin now."""
        self._check_leader(cluster_id)
        metadata = self._metadata
        if not metadata.raft.has_committed:
            raise WireError(
                errors.REQUEST_TIMED_OUT, "The quorum leader has not committed a record in its epoch yet; try again"
            )
        if self._asking or metadata.voters.newest.offset >= metadata.high_watermark:
            raise WireError(errors.REQUEST_TIMED_OUT, "Another change of the quorum voters is under way; try again")

    def _check_version(self) -> None:
        if not self._metadata.voters.are_in_the_log:
            raise WireError(
                errors.UNSUPPORTED_VERSION,
                "The voters of this cluster are fixed by controller.quorum.voters: raise kraft.version to 1 first",
            )

    def _endpoint_of(self, voter: VoterNode) -> VoterEndpoint:
        names = [one.name for one in self._addresses.own]
        found = next((one for one in voter.addresses if one.name in names), None)
        if found is None:
            raise WireError(
                errors.INVALID_REQUEST,
                f"Node {voter.node_id} has no controller listener named {' or '.join(names)}",
            )
        return found

    def _check_who_answers(self, voter: VoterNode, at: VoterEndpoint, response: Any) -> None:
        who = f"Node {voter.node_id} cannot be added as a voter: at {at.host}:{at.port}"
        if response is None:
            raise WireError(errors.REQUEST_TIMED_OUT, f"{who} no controller answers")
        code = response.error_code or next((one.partitions[0].error_code for one in response.topics), errors.NONE)
        if code in _OTHERS:
            raise WireError(code, f"{who} another node answers: {_OTHERS[code]}")

    def _check_has_copied(self, voter: VoterNode) -> None:
        metadata = self._metadata
        who = (voter.node_id, voter.directory_id)
        seen = metadata.raft.observers(metadata.clock(), _OBSERVED_MS).get(who)
        if seen is None or seen.caught_up_ms <= 0:
            raise WireError(
                errors.REQUEST_TIMED_OUT,
                f"Node {voter.node_id} has not caught up with the metadata log yet, or has another directory id than "
                "the request names; keep the node running and try again",
            )

    def _note(self, voter: VoterNode) -> None:
        """Remember what one of the fixed voters reports, while this node leads."""
        if self._reported_epoch != self._metadata.epoch:
            self._reported_epoch, self._reported = self._metadata.epoch, {}
        self._reported[voter.node_id] = voter

    def _reported_voters(self, level: int) -> VoterSet:
        raft = self._metadata.raft
        self._note(VoterNode(raft.node_id, raft.directory_id, self._addresses.own, 0, NEWEST_KRAFT_VERSION))
        silent = [voter for voter in raft.voters if voter not in self._reported]
        if silent:
            named = " and ".join(f"voter {voter}" for voter in silent)
            raise WireError(
                errors.INVALID_UPDATE_VERSION,
                f"kraft.version cannot be set to {level}: the directory id and addresses of {named} have not been "
                "reported yet; every voter must be running",
            )
        unable = [one.node_id for one in self._reported.values() if not one.lowest <= level <= one.highest]
        if unable:
            raise WireError(errors.INVALID_UPDATE_VERSION, f"Voter {unable[0]} cannot run kraft.version {level}")
        return VoterSet(self._reported[voter] for voter in raft.voters)

    # ---- doing it ----

    def _write(self, controls: list[ControlRecord], timeout_ms: int, at_once: bool, done: Done) -> None:
        metadata = self._metadata
        self._waiting = (metadata.clock() + timeout_ms, done) if timeout_ms > 0 and not at_once else None

        def committed() -> None:
            self._log_event("quorum", f"The quorum voters are now nodes {', '.join(map(str, metadata.raft.voters))}")
            finish(None)

        def finish(refusal: WireError | None) -> None:
            waits, self._waiting = self._waiting, None
            if not at_once and (timeout_ms <= 0 or waits is not None):
                done(refusal)

        try:
            metadata.change_voters(controls, committed, finish)
        except WireError as refusal:
            finish(refusal)
            return
        if at_once:
            done(None)

    def tick(self, now_ms: int) -> None:
        """Answer a request whose timeout is over before the commit; the change may still be committed."""
        if self._waiting is not None and now_ms >= self._waiting[0]:
            (_, done), self._waiting = self._waiting, None
            message = "The change of voters is in the metadata log, but not committed yet; it may still take effect"
            done(WireError(errors.REQUEST_TIMED_OUT, message))

    def next_deadline_ms(self) -> int | None:
        return self._waiting[0] if self._waiting is not None else None


def _from(voter: VoterNode) -> str:
    known = voter.directory_id != ANY_DIRECTORY
    return f" with directory id {uuid_text(voter.directory_id)}" if known else ""
