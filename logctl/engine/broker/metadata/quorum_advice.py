"""Explains in the node's log why the node has no quorum, and what the operator can do."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from logctl.engine.quorum.majority import majority
from logctl.engine.quorum.messages import NO_NODE
from logctl.wire.generations import was_recovered_between

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.metadata.node_addresses import Addresses
    from logctl.engine.quorum.raft import RaftNode

_PATIENCE_MS: Final = 5_000
RECOVERY_ADVICE: Final = (
    "stop all nodes, and run `logctl cluster quorum-recover` with --config FILE on each machine, or with --data DIR"
)


def superseded_reason(raft: RaftNode, leader_id: int) -> str:
    """Return why the node must stop if it has met a quorum that was recovered without its log, and otherwise ''."""
    if not raft.log.end_offset or not was_recovered_between(raft.log.last_epoch, raft.epoch):
        return ""
    return (
        f"The quorum was recovered without this node's metadata log, which ends at offset {raft.log.end_offset} of "
        f"epoch {raft.log.last_epoch}. This node keeps that log and its partitions. To join the recovered quorum, run "
        f"`logctl cluster quorum-recover --survivor {'NODE' if leader_id == NO_NODE else leader_id}` with this node's "
        "--config FILE or --data DIR"
    )


class LeaderlessAdvice:
    """Logs each explanation once while the quorum has no leader."""

    def __init__(self, metadata: MetadataLog, addresses: Addresses, log_event: Callable[[str, str], None]) -> None:
        self.reformatted: set[int] = set()
        """The voters that have answered from another directory than the voter set names."""
        self._metadata = metadata
        self._addresses = addresses
        self._log_event = log_event
        self._due_ms: int | None = None
        self._logged = ""

    def tick(self, now_ms: int) -> None:
        """Log the explanation if it is due and new."""
        if self._metadata.raft.leader_id != NO_NODE:
            if self._due_ms is not None:
                self._due_ms, self._logged, self.reformatted = None, "", set()
        elif self._due_ms is None:
            self._due_ms = now_ms + _PATIENCE_MS
        elif now_ms >= self._due_ms and not self._metadata.has_failed:
            self._due_ms = now_ms + _PATIENCE_MS
            message = self._with_log() if self._metadata.log_end else self._without_log()
            if message and message != self._logged:
                self._logged = message
                self._log_event("quorum", message)

    def _without_log(self) -> str:
        addresses = self._addresses
        if self._metadata.raft.may_begin_log:
            return ""
        known = {at.address for at in map(addresses.find, addresses.to_ask()) if at}
        if known <= {at.address for at in addresses.own}:
            return (
                "This node must join an existing quorum, but its settings name no other voter: list all voters in "
                "controller.quorum.bootstrap.servers, and restart the node. If the only voter has lost its disk, "
                f"{RECOVERY_ADVICE}"
            )
        remedy = "start all voters of controller.quorum.voters"
        if not self._metadata.raft.voters:
            remedy = (
                "start the voters, and check controller.quorum.bootstrap.servers. A new cluster needs --standalone or "
                "--initial-controllers"
            )
        return (
            f"This node has no metadata log and waits for an existing quorum: {remedy}. "
            f"If most voters have lost their disks, {RECOVERY_ADVICE}"
        )

    def _with_log(self) -> str:
        raft, own = self._metadata.raft, self._addresses.own
        voter = raft.voter_set.get(raft.node_id)
        if voter and voter.addresses and own and own[0].host and own[0] not in voter.addresses:
            return (
                f"The quorum has no leader. The metadata log stores this voter at {voter.addresses[0].address}, but "
                f"its settings give {own[0].address}. If most voters have new addresses, {RECOVERY_ADVICE}"
            )
        needed = majority(len(raft.voters))
        if self.reformatted and len(set(raft.voters) - self.reformatted) < needed:
            return (
                "The quorum cannot elect a leader, because too many voters were reformatted "
                f"({', '.join(map(str, sorted(self.reformatted)))}): {RECOVERY_ADVICE}"
            )
        voters = (f"{node_id} at {at.address}" for node_id in raft.voters if (at := self._addresses.find(node_id)))
        return (
            f"The quorum has no leader until a majority of its voters runs ({', '.join(voters) or 'unknown'}). "
            f"Only if most voters are lost for good or have new addresses, {RECOVERY_ADVICE}"
        )
