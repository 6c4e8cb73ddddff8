"""The components of a node, and the order in which they start and stop; without sockets, threads or a clock.

Start: the metadata log and the node's part in its quorum, the registration of the broker, the logs of its partitions.
Stop: those logs, checkpoints, the metadata log, the marks of a clean shutdown. Components know each other only through
what they are given here. `node.py` adds a server and connections to other nodes, the simulation simulated ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import PurePath
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.broker.broker import Broker
from logctl.engine.broker.configs.change_log import news
from logctl.engine.broker.fetch_sessions import FetchSessions
from logctl.engine.broker.metadata.broker_lifecycle import BrokerLifecycle, ControllerLifecycle, Stage
from logctl.engine.broker.metadata.metadata_log import MetadataLog
from logctl.engine.broker.metadata.node_addresses import Addresses
from logctl.engine.broker.metadata.quorum_channel import QuorumChannel, Transport
from logctl.engine.broker.metadata.snapshot_policy import Options
from logctl.engine.broker.metadata.voter_changes import VoterChanges
from logctl.engine.broker.metadata.voter_records import KRAFT_VERSION, NEWEST_KRAFT_VERSION
from logctl.engine.broker.metadata.voter_registration import VoterRegistration
from logctl.engine.broker.partitions.directory_watch import DirectoryWatch, Reopenings
from logctl.engine.broker.partitions.log_cleaner import CleanerSettings
from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.broker.partitions.log_loader import LogSettings as LogRules
from logctl.engine.broker.partitions.lost_history import HistoryGuard
from logctl.engine.broker.partitions.pending_writes import Appends
from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
from logctl.engine.broker.partitions.replica_manager import ReplicaManager
from logctl.engine.broker.partitions.space_watch import SpaceWatch
from logctl.engine.broker.replication.fetcher import FetchLimits
from logctl.engine.broker.wall_clock import WallClock
from logctl.engine.config import dynamic_settings
from logctl.engine.config.addresses import ListenerAddress
from logctl.engine.config.settings import Settings
from logctl.engine.controller.brokers import start_broker, stop_broker
from logctl.engine.controller.decision import ControllerSettings, TokenSettings
from logctl.engine.controller.delta import difference
from logctl.engine.controller.image import Image, ResourceType
from logctl.engine.controller.names import SHARE_STATE_TOPIC
from logctl.engine.controller.tiered_topics import is_tiered
from logctl.engine.controller.versions import (
    ENGINE_FEATURE,
    ENGINE_LEVEL,
    IGNORES_CASE_FEATURE,
    MIN_ISR_FEATURE,
    SUPPORTED_FEATURES,
    UNFLUSHED_FEATURE,
)
from logctl.engine.listeners.between_nodes import check_cluster_member, inter_broker_of
from logctl.engine.listeners.settings import PROTOCOLS
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.flush_journal import FlushJournal
from logctl.engine.log.log import Log
from logctl.engine.quorum.raft_interface import Timing
from logctl.engine.quorum.voters import VoterEndpoint
from logctl.engine.storage.meta_properties import JOINS, LOG_DISCARDED, Identity
from logctl.tier.names import URL_SETTING
from logctl.wire.errors import WireError
from logctl.wire.messages.broker_registration import BrokerRegistrationRequest, Feature
from logctl.wire.messages.broker_registration import Listener as Endpoint

if TYPE_CHECKING:
    from logctl.engine.broker.jobs import JobRunner
    from logctl.engine.broker.log_levels import LogLevels
    from logctl.tier.store import ObjectStore

LogEvent = Callable[[str, str], None]
_AUTO_JOIN: Final = "controller.quorum.auto.join.enable"


class NodeComponents:
    """The parts of one node. `identities` are those of `paths`, the first of which holds the metadata log."""

    on_metadata_written: Callable[[], None] = staticmethod(lambda: None)
    """Called when records were appended or copied to the metadata log."""

    def __init__(
        self,
        settings: Settings,
        disk: Disk,
        paths: Sequence[str],
        identities: Sequence[Identity],
        *,
        log_event: LogEvent,
        new_uuid: Callable[[], bytes],
        clock: Callable[[], int],
        wall: WallClock | None = None,
        jitter: Callable[[int], int] = lambda limit: 0,
        log_levels: LogLevels | None = None,
    ) -> None:
        """Reads the metadata log. Raises OperationFailed when it cannot be used, DiskFault."""
        self.settings = settings
        self.cluster_id = identities[0].cluster_id
        self._log_event = log_event
        self._new_uuid = new_uuid
        self._clock = clock
        self._jitter = jitter
        self._remote_storage: tuple[ObjectStore, JobRunner] | None = None
        self.directories = [
            LogDir(disk, path, identity.directory_id) for path, identity in zip(paths, identities, strict=True)
        ]
        if self.directories[0].fault is not None:
            raise self.directories[0].fault
        self.settings_listeners: list[Callable[[], None]] = []
        """Called when settings have changed while the node runs."""
        self.appends = Appends(wall)
        waiting = DelayedOperationPurgatory()
        self.metadata = self._open_metadata(disk, paths[0], identities[0].directory_id)
        self.addresses = _addresses(self.metadata, settings)
        for directory in self.directories:
            directory.begin()
        homes = {PurePath(path) for path in settings.log_dirs}
        self.replicas = ReplicaManager(
            settings.node_id,
            disk,
            [one for one in self.directories if PurePath(one.path) in homes] or self.directories,
            log_rules(settings),
            appends=self.appends,
            waiting=waiting,
            log_event=log_event,
            new_id=new_uuid,
        )
        if settings.flush_on_acks:
            self.replicas.files.journals = {path: FlushJournal(disk, path, new_uuid) for path in paths}
        self.broker = Broker(
            node_id=settings.node_id,
            cluster_id=self.cluster_id,
            settings=settings,
            metadata=self.metadata,
            replicas=self.replicas,
            appends=self.appends,
            waiting=waiting,
            sessions=FetchSessions(settings.integer("max.incremental.fetch.session.cache.slots"), self._session_id),
            log_event=log_event,
            log_levels=log_levels,
        )

    @property
    def is_clustered(self) -> bool:
        """Other nodes take part in the quorum, or may: this node has a listener for them, and a vote they can know."""
        metadata, settings = self.metadata, self.settings
        named = metadata.voters.are_in_the_log or bool(settings.voters) or not settings.is_broker
        return not metadata.raft.is_alone or (named and bool(settings.controller_listeners))

    def check_listeners(self) -> None:
        """Raises UsageError when the metadata log names other voters, but the settings do not reach them."""
        raft, settings = self.metadata.raft, self.settings
        if raft.is_alone:
            return
        if (raft.is_voter or settings.is_controller) and not settings.controller_listeners:
            voters = ", ".join(map(str, raft.voters)) or "unknown"
            raise UsageError(
                f"node {settings.node_id} belongs to the controller quorum (voters: {voters}), "
                "but has no listener for other nodes",
                "set process.roles=broker,controller, and name a listener in controller.listener.names",
            )
        check_cluster_member(settings)

    def _open_metadata(self, disk: Disk, path: str, directory_id: bytes) -> MetadataLog:
        settings, must_join = self.settings, disk.exists(f"{path}/{JOINS}")
        return MetadataLog(
            disk,
            path,
            node_id=settings.node_id,
            rules=controller_rules(settings, self.cluster_id),
            clock=self._clock,
            wall=self.appends.wall,
            new_uuid=self._new_uuid,
            mark_dirty=self._mark_dirty,
            check_truncation=self._check_metadata_truncation,
            clean=self.directories[0].clean,
            voters=tuple(sorted(voter.node_id for voter in settings.voters)),
            directory_id=directory_id,
            joins=must_join or settings.joins,
            was_discarded=must_join and disk.read_file(f"{path}/{JOINS}") == LOG_DISCARDED,
            jitter=self._jitter,
            timing=Timing(
                settings.integer("controller.quorum.election.timeout.ms"),
                settings.integer("controller.quorum.fetch.timeout.ms"),
                settings.integer("controller.quorum.election.backoff.max.ms"),
                first_election_wait_ms=2 * settings.integer("controller.quorum.election.timeout.ms"),
            ),
            options=Options(
                segment_bytes=settings.integer("metadata.log.segment.bytes"),
                snapshot_interval_bytes=settings.integer("metadata.log.max.record.bytes.between.snapshots"),
                snapshot_interval_ms=settings.integer("metadata.log.max.snapshot.interval.ms"),
                retention_bytes=settings.integer("metadata.max.retention.bytes"),
                retention_ms=settings.integer("metadata.max.retention.ms"),
            ),
        )

    def _check_metadata_truncation(self, offset: int) -> None:
        self.broker.diverged_logs.note_forgotten(self._history.check_truncation(offset), self.metadata.stored_image)

    def start(
        self,
        transport: Transport,
        advertised: Sequence[ListenerAddress],
        *,
        on_unfenced: Callable[[], None],
        on_fatal: Callable[[str], None],
        on_reopen: Callable[[], None] = lambda: None,
        reopenings: Reopenings | None = None,
        remote_storage: tuple[ObjectStore, JobRunner] | None = None,
    ) -> None:
        """Take part in the quorum and register. `on_unfenced` is called when clients can be served: before this
        returns, if no other node can take part. `on_reopen` is called when a closed log directory works again: stop
        these components then, and start new ones with the same `reopenings`. Raises LogctlError, WireError, DiskFault.
        """
        self._remote_storage = remote_storage
        metadata, broker = self.metadata, self.broker
        broker.authorization.attach(metadata)
        self.appends.watch(metadata.log, metadata.on_flushed)
        self._history = HistoryGuard(metadata, self.directories, lambda log: self.appends.dirty.add(log))
        if self.is_clustered:
            metadata.listeners.append(self._history.note_applied)
        metadata.start()
        self.log_notes()
        quorum_channel = QuorumChannel(
            metadata,
            self.cluster_id,
            transport,
            clock=self._clock,
            reply=broker.reply,
            log_event=self._log_event,
            addresses=self.addresses,
            on_fatal=on_fatal,
        )
        broker.join(transport, quorum_channel)
        transport.refused = broker.connection_refused
        transport.unreachable = broker.machine_unreachable
        registration = self._registration(advertised)
        watch = broker.directory_watch = broker.components.add(
            DirectoryWatch(broker, self.directories, reopenings or Reopenings(), on_reopen=on_reopen, on_fatal=on_fatal)
        )
        broker.components.on_disk_fault = watch.close_after
        broker.components.add(SpaceWatch(broker, self.directories))

        def unfenced() -> None:
            watch.on_unfenced()
            on_unfenced()

        broker.lifecycle = broker.components.add(self._lifecycle(registration, unfenced, on_fatal), exchanges=True)
        broker.voter_changes = broker.components.add(
            VoterChanges(metadata, self.addresses, transport, self.cluster_id, self._log_event), exchanges=True
        )
        broker.components.add(self._voter_registration(), exchanges=True)
        if not self.is_clustered:
            self._register_at_once(registration)

    def _register_at_once(self, registration: BrokerRegistrationRequest) -> None:
        """Register unfenced and open all logs: this controller has all metadata, and no other broker to consider."""
        registered: list[int] = []
        self.metadata.decide(
            lambda controller: start_broker(controller, registration),
            lambda decision: registered.append(decision.response.broker_epoch),
        )
        self.metadata.flush()
        self.appends.dirty.discard(self.metadata.log)
        for _ in self._open_logs():
            pass
        self.broker.lifecycle.start_unfenced(registered[0])

    def _lifecycle(
        self, registration: BrokerRegistrationRequest, on_unfenced: Callable[[], None], on_fatal: Callable[[str], None]
    ) -> BrokerLifecycle:
        return (BrokerLifecycle if self.settings.is_broker else ControllerLifecycle)(
            self.metadata,
            registration,
            self.broker.ask_controller,
            heartbeat_ms=self.settings.integer("broker.heartbeat.interval.ms"),
            clock=self._clock,
            open_logs=self._open_logs,
            on_unfenced=on_unfenced,
            on_fatal=on_fatal,
            log_event=self._log_event,
            offline_dirs=lambda: [one.directory_id for one in self.directories if one.failed],
            cordoned_dirs=lambda: [one.directory_id for one in self.directories if one.cordoned],
            is_ready=lambda: self.replicas.losses.are_known(self.metadata.image) and not self.broker.log_ends.is_busy,
        )

    def _voter_registration(self) -> VoterRegistration:
        broker = self.broker
        return VoterRegistration(
            self.metadata,
            self.addresses,
            broker.ask_controller,
            self.cluster_id,
            auto_join=self.settings.flag(_AUTO_JOIN) if _AUTO_JOIN in self.settings.given else None,
            is_broker=self.settings.is_broker,
            is_serving=lambda: broker.lifecycle.stage is Stage.SERVING,
            new_id=self._new_uuid,
            log_event=self._log_event,
        )

    def _open_logs(self) -> Iterator[None]:
        """Open the logs that the metadata up to the registration assigns to this broker, in portions, and then apply
        what has changed meanwhile."""
        metadata = self.metadata
        image, applied_offset = metadata.image, metadata.applied_offset
        self._take_dynamic_settings(image)
        self.broker.authorization.is_loaded = True
        if self.settings.is_broker:
            yield from self.replicas.starting(image, self._clock(), self.directories[0].path)
            self.broker.log_ends.start(image)
            self.broker.copy_replicas(copying_pace(self.settings))
            for coordinator in self.broker.coordinators:
                coordinator.start(image, applied_offset, self._clock())
            self._start_share_coordinator(image, applied_offset)
            self._start_tiered_storage(image)
        self.broker.client_quotas.configure(image.quotas)
        metadata.listeners += (self._image_changed, self.broker.uptime.image_changed)
        if metadata.image is not image:
            self._image_changed(image, metadata.image, None)

    def _start_share_coordinator(self, image: Image, applied_offset: int) -> None:
        """Does nothing before the cluster has the coordinator's topic, and after the first start."""
        broker = self.broker
        if broker.share_coordinator is None and SHARE_STATE_TOPIC in image.topics:
            from logctl.engine.broker.shares.state.coordinator import ShareCoordinator

            broker.share_coordinator = coordinator = broker.components.add(ShareCoordinator(broker))
            broker.coordinators.append(coordinator)
            coordinator.start(image, applied_offset, self._clock())

    def _start_tiered_storage(self, image: Image) -> None:
        if self._remote_storage is not None:
            from logctl.engine.broker.tiering.tiered_storage import TieredStorage

            self.broker.tier = self.broker.components.add(TieredStorage(self.broker, image, *self._remote_storage))
        elif tiered := [name for name in image.topics if is_tiered(image.topic_configs(name))]:
            self._log_event(
                "tier",
                f"Topics such as {tiered[0]} use tiered storage, but {URL_SETTING} is not set: this node can neither "
                "read their remote segments nor remove their local ones",
            )

    def close(self) -> None:
        """Close everything in order. What fails is logged, and recovered at the next start."""
        registered = self.metadata.image.brokers.get(self.settings.node_id)
        self.broker.cleaner.close()
        self.replicas.close()
        self._close_journals()
        if not self.is_clustered:
            self._shut_down_broker()
        self.metadata.listeners.clear()
        self._close_metadata()
        for directory in self.directories:
            if not directory.failed:
                self._run_logging_faults(
                    partial(directory.mark_clean, registered.epoch if registered else -1), directory
                )

    def _close_journals(self) -> None:
        for directory in self.directories:
            if (journal := self.replicas.files.journals.get(directory.path)) is not None:
                if not directory.failed:
                    self._run_logging_faults(journal.remove, directory)
                journal.close()

    def _close_metadata(self) -> None:
        home = self.directories[0]
        if home.failed:
            self.metadata.close(clean=False)
        else:
            self._run_logging_faults(self.metadata.close, home)
        self.log_notes()

    def _run_logging_faults(self, work: Callable[[], None], directory: LogDir) -> None:
        """Do it; when the disk fails, the directory is not marked clean, and the node's log says why."""
        try:
            work()
        except DiskFault as fault:
            directory.failed = True
            self._log_event("disk", f"{fault.message}. Log recovery of {directory.path} runs at the next start")

    def _shut_down_broker(self) -> None:
        """Record the controlled shutdown. Where that fails, closing the metadata log reports the fault of its disk."""
        self.metadata.listeners.clear()
        try:
            self.metadata.decide(
                lambda controller: stop_broker(controller, self.settings.node_id), lambda decision: None
            )
        except WireError as error:
            message = f"The controlled shutdown could not be written to the metadata log: {error.message}"
            self._log_event("metadata", message)

    def log_notes(self) -> None:
        """Move the notes of the metadata log to the node's log."""
        for note in self.metadata.notes:
            self._log_event("metadata", note)
        self.metadata.notes.clear()

    def _mark_dirty(self, log: Log) -> None:
        """The set of dirty logs is replaced with every flush: it must be looked up anew."""
        self.appends.dirty.add(log)
        self.on_metadata_written()

    def _session_id(self) -> int:
        """A new id for a fetch session: positive and not predictable."""
        return int.from_bytes(self._new_uuid()[:4]) & 0x7FFFFFFF or 1

    def _image_changed(self, old: Image, new: Image, records: list[object] | None) -> None:
        self.log_notes()
        delta, now_ms = difference(old, new, records), self._clock()
        if any(kind == ResourceType.BROKER for kind, _ in delta.configs):
            cordoned = self.settings.items("cordoned.log.dirs")
            self._take_dynamic_settings(new)
            if self.settings.items("cordoned.log.dirs") != cordoned:
                self.broker.lifecycle.send_heartbeat_soon()
        if old.quotas is not new.quotas:
            self.broker.client_quotas.configure(new.quotas)
            self.broker.clients.begin_sample(now_ms)  # earlier traffic is no part of a throttled burst
        if self.settings.is_broker:
            self.replicas.apply(delta, now_ms)
            self.broker.log_ends.apply(delta)
            for coordinator in self.broker.coordinators:
                coordinator.apply(delta, self.metadata.applied_offset, now_ms)
            self._start_share_coordinator(new, self.metadata.applied_offset)
            if self.broker.tier is not None:
                self.broker.tier.apply(delta)
            if self.broker.share_leader is not None:
                self.broker.share_leader.apply(delta)
        for message in news(delta, self.settings.described()):
            self._log_event("settings", message)

    def _take_dynamic_settings(self, image: Image) -> None:
        """Apply the dynamic configs of this broker and of all brokers."""
        unfit = self.settings.unfit
        self.settings.overlay(dynamic_settings.overlay_of(image, self.settings.node_id))
        for name, message in self.settings.unfit.items():
            if name not in unfit:
                self._log_event("settings", f"Ignoring a setting stored in the cluster: {message}")
        self.replicas.configure(log_rules(self.settings))
        self.broker.cleaner.settings = cleaner_rules(self.settings)
        for listener in self.settings_listeners:
            listener()

    def _registration(self, advertised: Sequence[ListenerAddress]) -> BrokerRegistrationRequest:
        features = SUPPORTED_FEATURES | {KRAFT_VERSION: (0, NEWEST_KRAFT_VERSION), ENGINE_FEATURE: (0, ENGINE_LEVEL)}
        features[MIN_ISR_FEATURE] = 0, min(self.settings.with_dynamic({}).integer("min.insync.replicas"), 0x7FFF)
        if not self.settings.flush_on_acks:
            features[UNFLUSHED_FEATURE] = 0, 1
        if any(directory.ignores_case for directory in self.replicas.directories):
            features[IGNORES_CASE_FEATURE] = 0, 1
        return BrokerRegistrationRequest(
            broker_id=self.settings.node_id,
            cluster_id=self.cluster_id,
            incarnation_id=self._new_uuid(),
            listeners=[Endpoint(one.name, one.host, one.port, PROTOCOLS[one.protocol]) for one in advertised],
            features=[Feature(name, *levels) for name, levels in features.items()],
            rack=self.settings.text("broker.rack") or None,
            log_dirs=[one.directory_id for one in self.replicas.directories],
            previous_broker_epoch=min(one.broker_epoch for one in self.directories),
        )


def _addresses(metadata: MetadataLog, settings: Settings) -> Addresses:
    return Addresses(
        metadata,
        own=[VoterEndpoint(one.name, one.host, one.port) for one in settings.advertised_controllers],
        fixed={voter.node_id: VoterEndpoint("", voter.host, voter.port) for voter in settings.voters},
        seeds=[VoterEndpoint("", one.host, one.port) for one in settings.seeds],
        inter_broker=inter_broker_of(settings),
    )


def controller_rules(settings: Settings, cluster_id: str) -> ControllerSettings:
    """What the settings say about decisions."""
    return ControllerSettings(
        cluster_id=cluster_id,
        default_partitions=settings.integer("num.partitions"),
        default_replication_factor=settings.integer("default.replication.factor"),
        delete_topics=settings.flag("delete.topic.enable"),
        server_values=settings.given_texts(),
        check_broker_configs=partial(dynamic_settings.check, settings),
        broker_list_default=dynamic_settings.list_default,
        limit=settings.integer,
        tokens=TokenSettings(
            settings.text("delegation.token.secret.key").encode(),
            settings.integer("delegation.token.expiry.time.ms"),
            settings.integer("delegation.token.max.lifetime.ms"),
        ),
        has_remote_storage=settings.remote_storage_url is not None,
    )


def copying_pace(settings: Settings) -> FetchLimits:
    """What the settings say about following."""
    usual = FetchLimits()
    of_one, wait = "replica.fetch.max.bytes", "replica.fetch.wait.max.ms"
    session_ms = settings.integer("broker.session.timeout.ms")
    return FetchLimits(
        wait_max_ms=settings.integer(wait),
        idle_wait_max_ms=0 if wait in settings.given else usual.idle_wait_max_ms,
        min_bytes=settings.integer("replica.fetch.min.bytes"),
        max_bytes=settings.integer("replica.fetch.response.max.bytes"),
        partition_max_bytes=settings.integer(of_one) if of_one in settings.given else usual.partition_max_bytes,
        longest_pause_ms=settings.integer("replica.fetch.backoff.ms"),
        quiet_max_ms=min(usual.quiet_max_ms, session_ms // 3),
        response_timeout_ms=session_ms,
    )


def log_rules(settings: Settings) -> LogRules:
    """What the settings say about the logs of partitions."""
    return LogRules(
        flush_every_batch=settings.flush_on_acks,
        retention_check_ms=settings.integer("log.retention.check.interval.ms"),
        checkpoint_ms=settings.integer("log.flush.offset.checkpoint.interval.ms"),
        producer_id_expiration_ms=settings.integer("producer.id.expiration.ms"),
        server_values=settings.given_texts(),
        move_bytes_per_second=settings.integer("replica.alter.log.dirs.io.max.bytes.per.second"),
        cordoned=frozenset(settings.items("cordoned.log.dirs")),
    )


def cleaner_rules(settings: Settings) -> CleanerSettings:
    """What the settings say about compaction."""
    return CleanerSettings(
        enabled=settings.flag("log.cleaner.enable"),
        backoff_ms=settings.integer("log.cleaner.backoff.ms"),
        dedupe_buffer_bytes=settings.integer("log.cleaner.dedupe.buffer.size"),
        load_factor=min(max(settings.number("log.cleaner.io.buffer.load.factor"), 0.1), 0.95),
        bytes_per_second=settings.number("log.cleaner.io.max.bytes.per.second"),
    )
