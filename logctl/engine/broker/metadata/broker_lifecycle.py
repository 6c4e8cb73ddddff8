"""The states of a broker in its cluster: registration, heartbeats and controlled shutdown (KIP-631).

Theory of operation
-------------------
    REGISTERING   sends BrokerRegistration to the controller until it gets a broker epoch
    CATCHING_UP   reads the metadata log up to its own registration, then opens the logs of its partitions
    FENCED        sends heartbeats; the controller unfences it
    SERVING       sends a heartbeat every broker.heartbeat.interval.ms
    LEAVING       asks for controlled shutdown, until it leads nothing that other replicas could lead
    GONE          sends nothing more

A controller that does not know the broker epoch sends the broker back to REGISTERING, with its logs as they are.
Requests go to the leader of the quorum, and wait while there is none. While another broker has a session under the same
id, which may be this node's before its restart, registration is repeated until that session has ended. A registration
that can never succeed (another cluster, features that this node cannot run) stops the node with the reason. After a
fault of the metadata log's disk the broker is GONE until the node reopens (`partitions/directory_watch.py`).

A broker without other nodes registers unfenced (`start_unfenced`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.wire.messages.broker_registration import BrokerRegistrationRequest

BUSY_NOTICE_EPOCH: Final = -2
"""The broker epoch of a heartbeat that only reports a busy node. No registration has it, so the request is refused."""
_RETRY_MS: Final = 50
_POLL_MS: Final = 10
_LEAVE_UNANSWERED_MS: Final = 1000
"""A broker that shuts down and gets no response from a controller stops after so long."""
_FINAL: Final = (errors.INCONSISTENT_CLUSTER_ID, errors.UNSUPPORTED_VERSION, errors.INVALID_REGISTRATION)
_FORGOTTEN: Final = (errors.STALE_BROKER_EPOCH, errors.BROKER_ID_NOT_REGISTERED)

AskController = Callable[[Message, Callable[[Any], None]], None]
"""Sends a request to the leader of the quorum; the callback gets the response, or None."""


class Stage(Enum):
    REGISTERING = "registering with the controller"
    CATCHING_UP = "catching up with the metadata log"
    FENCED = "fenced"
    SERVING = "serving"
    LEAVING = "in controlled shutdown"
    GONE = "shutting down"


class BrokerLifecycle:
    """`open_logs` is called once, and iterated to its end, when the metadata up to the registration is applied.
    `on_unfenced` is called each time the controller unfences the broker, `on_fatal` with the reason when it never will.
    The broker does not ask to be unfenced before `is_ready()`, nor before its registration is on its own disk."""

    def __init__(
        self,
        metadata: MetadataLog,
        registration: BrokerRegistrationRequest,
        ask_controller: AskController,
        *,
        heartbeat_ms: int,
        clock: Callable[[], int],
        open_logs: Callable[[], Iterator[None]],
        on_unfenced: Callable[[], None],
        on_fatal: Callable[[str], None],
        log_event: Callable[[str, str], None],
        offline_dirs: Callable[[], list[bytes]] = list,
        cordoned_dirs: Callable[[], list[bytes]] = list,
        is_ready: Callable[[], bool] = lambda: True,
    ) -> None:
        self.stage = Stage.REGISTERING
        self.epoch = -1
        self._metadata = metadata
        self._registration = registration
        self._ask_controller = ask_controller
        self._heartbeat_ms = heartbeat_ms
        self._clock = clock
        self._open_logs = open_logs
        self._on_unfenced = on_unfenced
        self._on_fatal = on_fatal
        self._log_event = log_event
        self._offline_dirs = offline_dirs
        self._cordoned_dirs = cordoned_dirs
        self._is_ready = is_ready
        self._is_duplicate = False
        self._opening: Iterator[None] | None = None
        self._in_flight = False
        self._due_ms = 0
        self._answered_ms = 0

    def tick(self, now_ms: int) -> None:
        """Do what is due."""
        if self._metadata.has_failed:
            self._stop_without_metadata_log()
            return
        if self.stage is Stage.CATCHING_UP and self._metadata.applied_offset > self.epoch:
            self._caught_up()
        if self._is_unanswered(now_ms):
            self.stage = Stage.GONE
        if self._in_flight or now_ms < self._due_ms or self._metadata.leader_id < 0:
            return
        if self.stage is Stage.REGISTERING:
            if (
                self._metadata.high_watermark
            ):  # the node has accepted the quorum's history (`partitions/lost_history.py`)
                self._ask(self._registration, self._registered)
            else:
                self._due_ms = now_ms + _POLL_MS
        elif self.stage is Stage.FENCED and not (self._metadata.log.flushed_end > self.epoch and self._is_ready()):
            self._due_ms = now_ms + _POLL_MS
        elif self.stage not in (Stage.CATCHING_UP, Stage.GONE):
            self._ask(self._heartbeat(), self._heartbeat_answered)

    def start_unfenced(self, epoch: int) -> None:
        """Begin as a registered and unfenced broker, with its logs open."""
        self.epoch, self.stage = epoch, Stage.SERVING
        self._due_ms = self._clock() + self._heartbeat_ms
        self._on_unfenced()

    def next_deadline_ms(self) -> int | None:
        if self.stage is Stage.CATCHING_UP:
            return None if self._opening is None else 0
        if self._in_flight or self.stage is Stage.GONE:
            return None
        return self._due_ms if self._metadata.leader_id >= 0 else self._clock() + _RETRY_MS

    def _is_unanswered(self, now_ms: int) -> bool:
        return self.stage is Stage.LEAVING and now_ms - self._answered_ms >= _LEAVE_UNANSWERED_MS

    def send_heartbeat_soon(self) -> None:
        """Report a change without waiting for the next heartbeat's time."""
        self._due_ms = 0

    def leave(self) -> None:
        """Begin a controlled shutdown; `stage` is GONE when it is complete."""
        if self.stage in (Stage.SERVING, Stage.FENCED) and not (self._metadata.has_failed or self._metadata.log.failed):
            self.stage = Stage.LEAVING
            self._due_ms = 0
            self._answered_ms = self._clock()
        else:
            self.stage = Stage.GONE

    def _stop_without_metadata_log(self) -> None:
        """This node cannot follow the metadata log any more, so other nodes take over."""
        if self.stage is not Stage.GONE:
            self.stage = Stage.GONE
            if self._metadata.fatal_reason:
                self._on_fatal(self._metadata.fatal_reason)

    def _ask(self, request: Message, done: Callable[[Any], None]) -> None:
        self._in_flight = True

        def answered(response: Any) -> None:
            self._in_flight = False
            self._due_ms = self._clock() + _RETRY_MS
            if response is not None:
                self._answered_ms = self._clock()
                done(response)

        self._ask_controller(request, answered)

    def _registered(self, response: Any) -> None:
        if response.error_code in _FINAL:
            info = errors.describe(response.error_code)
            self._on_fatal(f"The controller refuses this broker: {info.name}: {info.meaning}")
        elif response.error_code == errors.DUPLICATE_BROKER_REGISTRATION:
            self._wait_for_previous_session()
        elif response.error_code == errors.NONE:
            self._is_duplicate = False
            self.epoch = response.broker_epoch
            self.stage = Stage.CATCHING_UP

    def _wait_for_previous_session(self) -> None:
        """Logged once. The session of a broker that has crashed expires soon."""
        if not self._is_duplicate:
            self._is_duplicate = True
            self._log_event(
                "controller",
                f"Broker {self._registration.broker_id} is already registered and has a live session: this node waits "
                "until that session ends. If another node runs with this node.id, stop one of the two nodes",
            )

    def _caught_up(self) -> None:
        """Open the logs in portions, so that this node goes on voting meanwhile."""
        if self._opening is None:
            self._opening = self._open_logs()
        try:
            for _ in self._opening:
                return
        except DiskFault as fault:  # only a reopening of the node begins the start anew
            self.stage = Stage.GONE
            self._metadata.on_flush_failed(fault)
            return
        self.stage = Stage.FENCED
        self._due_ms = 0

    def _heartbeat(self) -> BrokerHeartbeatRequest:
        return BrokerHeartbeatRequest(
            broker_id=self._registration.broker_id,
            broker_epoch=self.epoch,
            current_metadata_offset=self._metadata.applied_offset - 1,
            want_shut_down=self.stage is Stage.LEAVING,
            offline_log_dirs=self._offline_dirs(),
            cordoned_log_dirs=self._cordoned_dirs(),
        )

    def _heartbeat_answered(self, response: Any) -> None:
        if response.error_code in _FORGOTTEN and self.stage is not Stage.LEAVING:
            self.stage = Stage.REGISTERING
        elif response.error_code:
            if response.error_code == errors.KAFKA_STORAGE_ERROR:  # of the controller, so it lasts
                self._due_ms = self._clock() + self._heartbeat_ms
        elif self.stage is Stage.LEAVING:
            if response.should_shut_down:
                self.stage = Stage.GONE
        else:
            self._due_ms = self._clock() + self._heartbeat_ms
            if response.is_fenced:
                self.stage = Stage.FENCED
            elif self.stage is Stage.FENCED:
                self.stage = Stage.SERVING
                self._on_unfenced()


class ControllerLifecycle(BrokerLifecycle):
    """Of a node with process.roles=controller: it registers no broker, and serves once it has caught up."""

    def tick(self, now_ms: int) -> None:
        if self._metadata.has_failed:
            self._stop_without_metadata_log()
        elif self.stage is Stage.REGISTERING and self._has_caught_up():
            for _ in self._open_logs():
                pass
            self.stage = Stage.SERVING
            self._on_unfenced()

    def _has_caught_up(self) -> bool:
        metadata = self._metadata
        return bool(metadata.image.metadata_version) and 0 < metadata.high_watermark <= metadata.applied_offset

    def next_deadline_ms(self) -> int | None:
        return None

    def leave(self) -> None:
        self.stage = Stage.GONE
