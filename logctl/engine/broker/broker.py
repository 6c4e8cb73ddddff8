"""The broker: all state that requests read and change, used by one thread.

The server decodes a request and calls `handle`. The result is a response, or PARKED: the request waits (in `waiting`,
or with the metadata log until a record is committed), and its response appears in `outbox`, which the server empties at
the end of every tick. `tick` is called when `next_deadline_ms` has come, or later. Nothing in here reads a clock or
touches a socket.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Protocol

from logctl.engine.broker import dispatch
from logctl.engine.broker.authorization import FORBIDDEN, Authorization
from logctl.engine.broker.client_table import ClientTable
from logctl.engine.broker.component import Component, ComponentList
from logctl.engine.broker.configs.described import BrokerSettingDescription
from logctl.engine.broker.groups.coordinator import GroupCoordinator
from logctl.engine.broker.log_levels import LogLevels
from logctl.engine.broker.metadata.controller_tasks import ControllerTasks
from logctl.engine.broker.metadata.forwarding import FORWARDED, Forwarding
from logctl.engine.broker.partitions.log_cleaner import LogCleaner
from logctl.engine.broker.partitions.scrubber import Scrubber
from logctl.engine.broker.partitions.slow_disks import SlowDisks
from logctl.engine.broker.partitions.stall_watch import StallWatch
from logctl.engine.broker.producer_ids import ProducerIds
from logctl.engine.broker.quotas.client_quotas import ClientQuotas
from logctl.engine.broker.replication.directory_assignments import AssignmentsManager
from logctl.engine.broker.replication.divergence import DivergedLogs
from logctl.engine.broker.replication.isr_manager import IsrManager
from logctl.engine.broker.replication.log_end_reporter import LogEndReporter
from logctl.engine.broker.replication.replica_checks import ReplicaChecks
from logctl.engine.broker.replication.replicated_offsets import offset_for_round
from logctl.engine.broker.replication.throttles import ReplicationQuotas
from logctl.engine.broker.request import HERE, PARKED, Answer, Request
from logctl.engine.broker.transactions.coordinator import TransactionCoordinator
from logctl.engine.broker.uptime import Uptime
from logctl.security.acl import AclOperation, AclResource
from logctl.wire.api import API
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.runtime import CoordinatorRuntime
    from logctl.engine.broker.fetch_sessions import FetchSessions
    from logctl.engine.broker.groups.share.state_changes import ShareStateChanges
    from logctl.engine.broker.groups.streams.topic_creation import InternalTopicCreator
    from logctl.engine.broker.metadata.broker_lifecycle import BrokerLifecycle
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.metadata.quorum_channel import Done, QuorumChannel, Transport
    from logctl.engine.broker.metadata.voter_changes import VoterChanges
    from logctl.engine.broker.partitions.directory_watch import DirectoryWatch
    from logctl.engine.broker.partitions.pending_writes import Appends
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.broker.replication.fetcher import FetchLimits
    from logctl.engine.broker.shares.dead_letters import DeadLetterWriter
    from logctl.engine.broker.shares.leader.share_leader import ShareLeader
    from logctl.engine.broker.shares.state.client import ShareStateClient
    from logctl.engine.broker.shares.state.coordinator import ShareCoordinator
    from logctl.engine.broker.tiering.tiered_storage import TieredStorage
    from logctl.engine.broker.transactions.verifier import TransactionVerifier
    from logctl.engine.controller.image import Image
    from logctl.engine.log.disk import DiskFault
    from logctl.engine.log.log import Log
    from logctl.security.acl_index import AclIndex
    from logctl.wire.messages.describe_build import LoadTotals
    from logctl.wire.schema import Message


class NodeSettings(Protocol):
    """The node's settings, as the broker reads them."""

    remote_storage_url: str | None

    def value(self, name: str) -> Any: ...
    def integer(self, name: str) -> int: ...
    def text(self, name: str) -> str: ...
    def items(self, name: str) -> list[str]: ...
    def flag(self, name: str) -> bool: ...
    def is_set(self, name: str) -> bool: ...
    def given_texts(self) -> dict[str, str]: ...
    def plugin_integer(self, name: str) -> int | None: ...
    def described(self) -> Iterable[BrokerSettingDescription]: ...
    def authorizer(self) -> AclIndex | None: ...


class Broker:
    """One node's broker. `log_event` writes a kind and a sentence to the node's log, through `log_levels`."""

    # Set when the node starts.
    quorum_channel: QuorumChannel
    voter_changes: VoterChanges
    lifecycle: BrokerLifecycle

    def __init__(
        self,
        *,
        node_id: int,
        cluster_id: str,
        settings: NodeSettings,
        metadata: MetadataLog,
        replicas: ReplicaManager,
        appends: Appends,
        waiting: DelayedOperationPurgatory,
        sessions: FetchSessions,
        log_event: Callable[[str, str], None],
        log_levels: LogLevels | None = None,
    ) -> None:
        self.node_id = node_id
        self.cluster_id = cluster_id
        self.settings = settings
        self.metadata = metadata
        self.load_totals: Callable[[], LoadTotals] | None = None
        self.uptime = Uptime(metadata.clock)
        self.replicas = replicas
        self.scrubber = Scrubber(self)
        self.cleaner = LogCleaner(replicas, log_event, self.scrubber.ensure_checked, partial(offset_for_round, self))
        self.appends = appends
        self.wall = appends.wall
        self.waiting = waiting
        self.sessions = sessions
        self.log_event = log_event
        self.log_levels = log_levels or LogLevels(log_event)
        self.authorization = Authorization(settings.authorizer(), partial(log_event, "authorization"), self.log_levels)
        self.producer_ids = ProducerIds(self)
        self.groups = GroupCoordinator(node_id, settings, replicas, waiting, replicas.new_id, self.clock, log_event)
        self.transactions = TransactionCoordinator(self)
        self.share_coordinator: ShareCoordinator | None = None
        """None until the cluster has `__share_group_state`."""
        self.coordinators: list[CoordinatorRuntime[Any]] = [self.groups, self.transactions]
        self.outbox: list[tuple[Request[Any], Answer]] = []
        self.slow_disks = SlowDisks(partial(log_event, "disk"))
        self.stall_watch = StallWatch(self)
        self.controller_tasks = ControllerTasks(metadata, settings, log_event)
        self.stall_reports = self.controller_tasks.stall_reports
        self.client_quotas = ClientQuotas(settings)
        self.clients = ClientTable(metadata.clock())
        self.throttles = ReplicationQuotas(node_id, settings, lambda: self.metadata.image)
        self.log_ends = LogEndReporter(self)
        self.diverged_logs = DivergedLogs(replicas.new_id, log_event)
        self.directory_watch: DirectoryWatch
        self.isr_manager: IsrManager | None = None
        """None until the logs are open."""
        self.tier: TieredStorage | None = None
        """None without remote storage, and until the logs are open."""
        self.share_leader: ShareLeader | None = None
        """None until a member of a share group fetches from this node."""
        self._transport: Transport
        self._forwarding: Forwarding
        self.not_created: dict[str, str] = {}
        """Internal topics that could not be created, each with the reason."""
        self.check_listeners: Callable[[Mapping[str, str]], None] = lambda dynamic: None
        """Raises UsageError where this node's listeners cannot take these dynamic settings."""
        self.run_counted: Callable[[Request[Any], Callable[[], Answer]], Answer] = lambda request, work: work()
        """Runs later work for a parked request. The server counts its time towards the client's quota."""
        self._here: dict[Request[Any], Done] = {}
        self.components = ComponentList()
        timed: list[Component] = [appends, waiting, replicas, self.scrubber, self.cleaner, *self.coordinators, metadata]
        for component in (*timed, AssignmentsManager(self)):
            self.components.add(component)

    @cached_property
    def verifier(self) -> TransactionVerifier:
        from logctl.engine.broker.transactions.verifier import TransactionVerifier

        return TransactionVerifier(self)

    @cached_property
    def share_state(self) -> ShareStateClient:
        from logctl.engine.broker.shares.state.client import ShareStateClient

        return ShareStateClient(self)

    @cached_property
    def share_state_changes(self) -> ShareStateChanges:
        from logctl.engine.broker.groups.share.state_changes import ShareStateChanges

        return ShareStateChanges(self)

    @cached_property
    def streams_topics(self) -> InternalTopicCreator:
        from logctl.engine.broker.groups.streams.topic_creation import InternalTopicCreator

        return InternalTopicCreator(self)

    @cached_property
    def dead_letters(self) -> DeadLetterWriter:
        from logctl.engine.broker.shares.dead_letters import DeadLetterWriter

        return DeadLetterWriter(self)

    def join(self, transport: Transport, quorum_channel: QuorumChannel) -> None:
        """Communicate with other nodes, if there are any, by `transport`."""
        self._transport = transport
        self.metadata.listeners.append(self.diverged_logs.note_elections)
        self.components.add(self.controller_tasks, exchanges=True)
        self.quorum_channel = self.components.add(quorum_channel, exchanges=True)
        self._forwarding = Forwarding(
            transport,
            leader=lambda: self.metadata.leader_id,
            clock=self.metadata.clock,
            reply=self.reply,
            refuse=self.refuse,
            keeps_principal=lambda: self.authorization.is_enabled or self.client_quotas.mutations is not None,
        )
        self.components.add(self._forwarding, exchanges=True)
        self.controller_tasks.probe = self._probe

    def _probe(self, broker_id: int) -> None:
        if broker_id != self.node_id:
            self._transport.probe(broker_id)

    def connection_refused(self, node_id: int) -> None:
        """A connection to that node was refused, so its process has ended."""
        self.metadata.leader_is_gone(node_id)
        self.controller_tasks.connection_refused(node_id)

    def machine_unreachable(self, node_id: int) -> None:
        """That node's machine does not answer a probe: the machine or the network is lost, or only a packet.
        Timeouts that the operator has set apply in full."""
        if not self.settings.is_set("controller.quorum.fetch.timeout.ms"):
            self.metadata.leader_is_gone(node_id)
        self.controller_tasks.machine_unreachable(node_id)
        if self.isr_manager is not None and not self.settings.is_set("broker.session.timeout.ms"):
            self.isr_manager.machine_unreachable(node_id)

    def copy_replicas(self, pace: FetchLimits) -> None:
        """Start follower fetching and the management of in-sync sets; the logs are open."""
        self.isr_manager = IsrManager(
            self.replicas,
            self._transport,
            self,
            pace,
            lambda: self.settings.integer("replica.lag.time.max.ms"),
            self.settings.integer("broker.session.timeout.ms"),
        )
        self.components.add(self.isr_manager, exchanges=True)
        self.components.add(self.log_ends, exchanges=True)
        self.components.add(ReplicaChecks(self))

    def restart_behind_remote_part(self, replica: Replica, start_offset: int) -> None:
        """The leader has the next record of this follower only in remote storage."""
        if self.tier is not None:
            self.tier.restart_follower(replica, start_offset)

    def hear_follower(self, broker_id: int, wait_ms: int) -> None:
        """A follower has sent a fetch request, for any partitions."""
        if self.isr_manager is not None:
            self.isr_manager.heard(broker_id, wait_ms)

    def note_follower(self, replica: Replica, broker_id: int, *, is_full: bool) -> None:
        """A follower has fetched from a replica that this node leads."""
        if self.isr_manager is not None:
            self.isr_manager.noted(replica, broker_id, is_full=is_full)

    @property
    def image(self) -> Image:
        return self.metadata.image

    @property
    def broker_epoch(self) -> int:
        """The epoch under which this broker is registered now; -1 before."""
        return self.lifecycle.epoch

    def clock(self) -> int:
        """The monotonic time; `wall` converts it."""
        return self.metadata.clock()

    def handle(self, request: Request[Any], now_ms: int) -> Answer:
        """The response, PARKED, or None when the connection must be closed (the node's log says why)."""
        objection = dispatch.refusal(request.api_key, request.version, at_controller=request.peer.at_controller)
        if objection:
            self.log_event("request", f"{request.peer.host}:{request.peer.port} {objection}")
            return None
        route = dispatch.route(request.api_key)
        try:
            self.authorization.check(request)
            if route.check and not request.peer.at_controller and (answer := route.check(self, request)) is not None:
                return answer
            if self._belongs_elsewhere(request):
                self._forwarding.forward(request, now_ms)
                return PARKED
            return route.handle(self, request, now_ms)
        except WireError as error:
            return route.refused(request, error)

    def _belongs_elsewhere(self, request: Request[Any]) -> bool:
        return request.api_key in FORWARDED and not self.metadata.is_leader and not request.peer.at_controller

    def refuse(self, request: Request[Any], error: WireError) -> None:
        """Respond to a parked request with the refusal of its API."""
        answer = dispatch.route(request.api_key).refused(request, error)
        if answer is not None:
            self.reply(request, answer)

    def reply(self, request: Request[Any], response: Answer) -> None:
        """Respond to a request that was parked."""
        here = self._here.pop(request, None) if self._here else None
        if here is not None:
            here(response)
        else:
            self.outbox.append((request, response))

    @property
    def is_alone(self) -> bool:
        """No other broker is registered, so that none could lead instead of this one."""
        return len(self.image.brokers) < 2

    def ask_controller(self, message: Message, done: Done) -> None:
        """Send a request to the leader of the quorum, which may be this node. `done` gets the response, or None."""
        leader = self.metadata.leader_id
        if leader == self.node_id:
            self._ask_here(message, done)
        elif leader < 0:
            done(None)
        else:
            self._transport.ask(leader, "controller", message, done)

    def send_to_node(self, node_id: int, lane: str, message: Message, done: Done, timeout_ms: int) -> None:
        """Send a request to another node. `done` gets the response, or None."""
        self._transport.ask(node_id, lane, message, done, None, timeout_ms)

    def _ask_here(self, message: Message, done: Done) -> None:
        now_ms = self.metadata.clock()
        version = API[message.api_key].versions.highest
        self.handle_inner(Request(message.api_key, version, 0, None, message, HERE, now_ms), done)

    def handle_inner(self, request: Request[Any], done: Done) -> None:
        """Handle a request that did not come by itself from a connection; `done` gets the response."""
        self._here[request] = done
        answer = self.handle(request, request.received_ms)
        if answer is not PARKED:
            self._here.pop(request)(answer)

    def may(self, request: Request[Any], operation: AclOperation, resource: AclResource, name: str) -> bool:
        """May the sender of the request do this to the thing called `name`? A refusal is logged."""
        return self.authorization.may(request, operation, resource, name)

    def require(self, request: Request[Any], operation: AclOperation, resource: AclResource, name: str) -> None:
        """Raise the resource type's authorization error (WireError) unless `may` allows the operation."""
        if not self.authorization.may(request, operation, resource, name):
            raise WireError(FORBIDDEN[resource])

    def may_with_topic(self, request: Request[Any], operation: AclOperation, name: str) -> bool:
        """As `may`, for operations that may be allowed on the cluster, for all topics, or on one of them."""
        return self.authorization.may_on_cluster(request, operation) or self.may(
            request, operation, AclResource.TOPIC, name
        )

    def shows(self, request: Request[Any], resource: AclResource, name: str) -> bool:
        """Whether the sender may describe it, for lists that leave out the others."""
        return self.authorization.may(request, AclOperation.DESCRIBE, resource, name, reported=False)

    def operations(self, request: Request[Any], resource: AclResource, name: str) -> int:
        """What the sender may do to it, as the bit field of Metadata and its like."""
        return self.authorization.operations(request, resource, name)

    def forget(self, request: Request[Any]) -> None:
        """The connection of a parked request is closed."""
        self.waiting.cancel(request)
        if request.peer.at_controller:
            self.controller_tasks.connection_closed(self.quorum_channel.responder.forget(request))

    def write_failed(self, log: Log, fault: DiskFault) -> bool:
        """The disk did not take an append; returns whether the log's directory must be closed."""
        directory = self.replicas.directory_of(log)
        return log.failed is not None or directory is None or not self.replicas.faults.tolerates(directory, fault)

    def log_dir_failed(self, log: Log, fault: DiskFault) -> None:
        """The disk under a log failed: its directory is closed, and the metadata log with it when it lies there."""
        directory = self.replicas.directory_of(log)
        if directory is not None:
            self.replicas.faults.fail(directory, fault)
            self.lifecycle.send_heartbeat_soon()
        if log is self.metadata.log or (directory and self.replicas.directory_of(self.metadata.log) is directory):
            self.metadata.on_flush_failed(fault)

    def tick(self, now_ms: int) -> None:
        """A deadline has come: timeouts of parked requests, timed flushes, retention, checkpoints."""
        self.components.tick(now_ms)

    def exchange(self, now_ms: int) -> None:
        """A tick of the server ends: send what other nodes are to get, and act on what they have sent."""
        self.components.exchange(now_ms)

    def replicate(self, now_ms: int) -> None:
        """Do the part of `exchange` that cannot wait after a tick with only appends, fetches and flushes."""
        if self.isr_manager is not None:
            self.components.exchange(now_ms, [self.isr_manager])

    def next_deadline_ms(self) -> int | None:
        """When `tick` has something to do again, if nothing happens before."""
        return self.components.next_deadline_ms()
