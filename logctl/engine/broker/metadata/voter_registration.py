"""Registers this node with the leader of the quorum, and joins its voters (KIP-853, KIP-919).

- A voter sends UpdateRaftVoter with its addresses and features when the log has others, or, where voters are fixed,
  once in every epoch.
- A controller without a vote, or without a broker, registers as a controller, so that other nodes know it.
- A controller whose id is a voter with another directory has lost that directory: once the broker is unfenced, it has
  that voter removed and asks to be added.
- With controller.quorum.auto.join.enable=true every controller without a vote asks to be added, as with Apache Kafka.
  With `false` none does, not even one that has lost its directory.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.metadata.voter_records import NEWEST_KRAFT_VERSION
from logctl.engine.controller.versions import SUPPORTED_FEATURES
from logctl.engine.quorum.voters import VoterNode
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.broker_lifecycle import AskController
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.metadata.node_addresses import Addresses
    from logctl.wire.schema import Message

_RETRY_MS: Final = 1_000
CONTROLLERS_SINCE_LEVEL: Final = 15
"""3.7-IV0: from here on controllers are registered."""


class VoterRegistration:
    """`ask_controller` sends to the leader of the quorum, which may be this node. `auto_join` is None where the setting
    is not given. `is_serving`: this broker is unfenced, so no other process uses its id."""

    def __init__(
        self,
        metadata: MetadataLog,
        addresses: Addresses,
        ask_controller: AskController,
        cluster_id: str,
        *,
        auto_join: bool | None,
        is_serving: Callable[[], bool],
        new_id: Callable[[], bytes],
        log_event: Callable[[str, str], None],
        is_broker: bool = True,
    ) -> None:
        self._metadata = metadata
        self._addresses = addresses
        self._ask_controller = ask_controller
        self._cluster_id = cluster_id
        self._auto_join = auto_join
        self._is_serving = is_serving
        self._incarnation_id = new_id()
        self._log_event = log_event
        self._is_broker = is_broker
        self._in_flight = False
        self._due_ms = 0
        self._reported_epoch = -1
        self._last_refusal = ""
        self._replaces = False
        """It has had the vote of its old directory removed."""

    def tick(self, now_ms: int) -> None:
        """Do what is due."""
        metadata = self._metadata
        if self._in_flight or now_ms < self._due_ms:
            return
        self._due_ms = 0  # a deadline that stays in the past would keep the node busy
        if metadata.leader_id < 0 or not self._addresses.own:
            return
        if not metadata.image.metadata_version or metadata.raft.high_watermark is None:
            return
        if metadata.raft.is_voter:
            self._replaces = False
            request = self._update() or (None if self._is_broker else self._register())
        else:
            request = self._register() or self._join()
        if request is not None:
            self._ask(request)

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self._due_ms and not self._in_flight else None

    def _ask(self, request: Message) -> None:
        self._in_flight, epoch = True, self._metadata.epoch
        self._due_ms = 0

        def answered(response: Any) -> None:
            self._in_flight = False
            if response is None or response.error_code:
                self._due_ms = self._metadata.clock() + _RETRY_MS
                if response is not None and response.error_code != errors.DUPLICATE_VOTER:
                    self._note(getattr(response, "error_message", None) or "")
            else:
                self._reported_epoch = epoch

        self._ask_controller(request, answered)

    def _note(self, refusal: str) -> None:
        if refusal and refusal != self._last_refusal:
            self._last_refusal = refusal
            self._log_event("quorum", f"This node has not been added as a voter yet: {refusal}")

    def _own(self) -> VoterNode:
        raft = self._metadata.raft
        return VoterNode(raft.node_id, raft.directory_id, self._addresses.own, 0, NEWEST_KRAFT_VERSION)

    def _update(self) -> Message | None:
        from logctl.wire.messages.update_raft_voter import KRaftVersionFeature, Listener, UpdateRaftVoterRequest

        raft, own = self._metadata.raft, self._own()
        if self._reported_epoch == raft.epoch or raft.voter_set.get(own.node_id) == own:
            return None
        return UpdateRaftVoterRequest(
            cluster_id=self._cluster_id,
            current_leader_epoch=raft.epoch,
            voter_id=own.node_id,
            voter_directory_id=own.directory_id,
            listeners=[Listener(*address) for address in own.addresses],
            kraft_version_feature=KRaftVersionFeature(own.lowest, own.highest),
        )

    def _register(self) -> Message | None:
        from logctl.wire.messages.broker_registration import Feature, Listener
        from logctl.wire.messages.controller_registration import ControllerRegistrationRequest

        image, own = self._metadata.image, self._own()
        known = image.controllers.get(own.node_id)
        at = [] if known is None else [(one.name, one.host, one.port) for one in known.end_points]
        if at == list(own.addresses) or image.metadata_version < CONTROLLERS_SINCE_LEVEL:
            return None
        return ControllerRegistrationRequest(
            controller_id=own.node_id,
            incarnation_id=self._incarnation_id,
            listeners=[Listener(*address, 0) for address in own.addresses],
            features=[Feature(name, *levels) for name, levels in SUPPORTED_FEATURES.items()],
        )

    def _join(self) -> Message | None:
        from logctl.wire.messages.add_raft_voter import AddRaftVoterRequest, Listener
        from logctl.wire.messages.remove_raft_voter import RemoveRaftVoterRequest

        voters, own = self._metadata.voters, self._own()
        if self._auto_join is False or not voters.are_in_the_log or not self._is_serving():
            return None
        former = voters.voters.get(own.node_id)
        if former is not None:
            if not self._replaces:
                self._replaces = True
                self._log_event("quorum", "This voter's directory id has changed: registering the new id")
            return RemoveRaftVoterRequest(
                cluster_id=self._cluster_id, voter_id=own.node_id, voter_directory_id=former.directory_id
            )
        if not (self._auto_join or self._replaces):
            return None
        return AddRaftVoterRequest(
            cluster_id=self._cluster_id,
            timeout_ms=_RETRY_MS,
            voter_id=own.node_id,
            voter_directory_id=own.directory_id,
            listeners=[Listener(*address) for address in own.addresses],
            ack_when_committed=False,
        )
