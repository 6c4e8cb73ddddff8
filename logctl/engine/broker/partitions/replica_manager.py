"""The replicas of this node: created, changed and deleted as the image says.

`start` opens every partition that the image assigns to this node, wherever its log lies, and `apply` carries out each
change of the image: new partitions get a log, deleted ones are removed (`partitions/log_removals.py`), changed
configs reach the logs that run, a new leader or in-sync set reaches the replica.
Logs are opened late (`partitions/lazy_logs.py`), and `partitions/directory_faults.py` handles failing disks.

`tick` does periodic work: folders for new logs, retention, checkpoints, removals. Work for thousands of logs is done in
portions, with requests served in between; the start as well (`starting`). Until that is complete, no checkpoints are
written, and a stop leaves the directories as it found them.

A folder that lies in a directory but belongs to no partition of the image is never deleted: it is
renamed to `...-stray` and the node's log says so.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.partitions import leadership
from logctl.engine.broker.partitions.checkpoints import LogCheckpoints, ReplicaLocation
from logctl.engine.broker.partitions.damaged_replicas import DamagedReplicas
from logctl.engine.broker.partitions.directory_faults import DirectoryFaults
from logctl.engine.broker.partitions.lazy_logs import LazyLogs
from logctl.engine.broker.partitions.log_dir_moves import LogDirMove, LogDirMoves
from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.broker.partitions.log_loader import LogLoader, LogSettings, log_defaults
from logctl.engine.broker.partitions.log_removals import LogRemovals
from logctl.engine.broker.partitions.log_retention import LogRetention
from logctl.engine.broker.partitions.lost_replicas import LostReplicas
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.controller.delta import Delta
from logctl.engine.controller.image import LOST_DIRECTORY, Image, PartitionRegistration, ResourceType, TopicImage
from logctl.engine.log.disk import Disk, DiskFault, sync_volume
from logctl.engine.log.log import Log, OpenFiles
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.pending_writes import Appends
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory

_PORTION: Final = 64
"""Logs that one tick looks at: a few milliseconds."""
MANY_OPEN_LOGS = 1000
"""In one directory. With more, an orderly stop writes no index files and snapshots for small logs."""


class ReplicaManager:
    """All replicas of this node. `log_event(kind, message)` writes to the node's log; `new_id` answers sixteen fresh
    bytes."""

    def __init__(
        self,
        node_id: int,
        disk: Disk,
        directories: Sequence[LogDir],
        rules: LogSettings,
        *,
        appends: Appends,
        waiting: DelayedOperationPurgatory,
        log_event: Callable[[str, str], None],
        new_id: Callable[[], bytes],
    ) -> None:
        self.directories = list(directories)
        self._node_id = node_id
        self._disk = disk
        self.files = OpenFiles(disk)
        self._rules = rules
        self._appends = appends
        self.wall = appends.wall
        self._waiting = waiting
        self._log_event = log_event
        self.new_id = new_id
        self._by_name: dict[tuple[str, int], ReplicaLocation] = {}
        self._by_id: dict[tuple[bytes, int], Replica] = {}
        self._unopened: set[tuple[bytes, int]] = set()
        """Partitions whose log a disk fault kept from opening. They have no replica until the directories are reopened:
        a new replica would discard the log's checkpoints, and report its records as lost."""
        self._openings = LogLoader(disk, self.files, self._defaults, log_event, new_id)
        self._now_ms = 0
        self.moves = LogDirMoves(disk, self.files, appends, log_event, new_id, self._moved)
        self.faults = DirectoryFaults(self._by_name, self.moves, log_event)
        self.removals = LogRemovals(disk, self.faults.attempt, new_id)
        self.retention = LogRetention(self._by_name, self._openings, waiting, self.wall, log_event)
        self.unreported: dict[tuple[bytes, int], bytes] = {}
        """(topic id, partition) -> directory id of replicas that lie where the image does not have them yet."""
        self.losses = LostReplicas(node_id)
        self.config_of = self._openings.config
        self.damages = DamagedReplicas(node_id, self, log_event)
        self._logs = LazyLogs(
            node_id, self._by_name, self._openings, self.faults, self.damages, lambda: self.wall.at(self._now_ms)
        )
        self._opener = self._logs.open
        """One bound method for all replicas."""
        self.changed_roles: dict[Replica, None] | None = None
        """Replicas with another leader than before, or removed ones, for the `IsrManager`."""
        self.notes = LogCheckpoints(self.directories, self._by_name, appends, self.faults, log_event)
        self.is_started = False
        self.topic_ids_at_start: frozenset[bytes] = frozenset()
        self._retention_due_ms = 0
        self._checkpoint_due_ms = 0
        self.configure(rules)

    def __len__(self) -> int:
        return len(self._by_name)

    def __iter__(self) -> Iterator[Replica]:
        return (location.replica for location in self._by_name.values())

    def of_compacted_topics(self) -> list[Replica]:
        topics = {topic for topic in {topic for topic, _ in self._by_name} if self.config_of(topic).compacts}
        return [location.replica for (topic, _), location in self._by_name.items() if topic in topics] if topics else []

    def get(self, topic: str, partition: int) -> Replica | None:
        """The replica of a partition, by the topic's name."""
        location = self._by_name.get((topic, partition))
        return location.replica if location is not None else None

    def get_by_id(self, topic_id: bytes, partition: int) -> Replica | None:
        """The replica of a partition, by the topic's id."""
        return self._by_id.get((topic_id, partition))

    # Following the image.

    def start(self, image: Image, now_ms: int) -> None:
        """Take up what the image gives to this node."""
        for _ in self.starting(image, now_ms):
            pass

    def starting(self, image: Image, now_ms: int, metadata_dir: str | None = None) -> Iterator[None]:
        """The same, a portion at a time. `metadata_dir` is the log directory that holds the metadata log."""
        self._now_ms, self.faults.is_only_broker = now_ms, len(image.brokers) < 2
        self.topic_ids_at_start = frozenset(image.topic_names)
        self._openings.follow(image)
        self.losses.begin(image)
        lying = yield from self._openings.find(self.directories, image, self._node_id, metadata_dir)
        for directory in self.directories:
            if not directory.clean and sum(one is directory for one in lying.values()) > _PORTION:
                directory.is_synced = bool(self.faults.attempt(partial(sync_volume, self._disk, directory.path)))
            for path in directory.leaving():
                self.removals.remove_at(now_ms, path)
            for note in directory.notes:
                self._log_event("recovery", note)
        mine = (
            (topic, number, partition)
            for topic in image.topics.values()
            for number, partition in topic.partitions.items()
            if self._node_id in partition.replicas
        )
        while portion := list(islice(mine, _PORTION)):
            for topic, number, partition in portion:
                self._open(topic, number, partition, lying.pop(LogPosition(topic.name, number), None))
            yield
        self._openings.set_aside_unassigned(lying)
        self.notes.save_corrections()
        self._move_on(now_ms)
        self._retention_due_ms = now_ms + self._rules.retention_check_ms
        self._checkpoint_due_ms = now_ms + self._rules.checkpoint_ms
        self.is_started = True

    def apply(self, delta: Delta, now_ms: int) -> None:
        """The image has changed."""
        self._now_ms, self.faults.is_only_broker = now_ms, len(delta.new.brokers) < 2
        for topic in delta.deleted:
            self._delete(topic, now_ms)
        self._openings.follow(delta.new)
        for topic in delta.created:
            opened = self._apply_partitions(topic, {})
            self._log_event("topic", f"Created topic {topic.name} with {_count(opened, 'partition')} on this node")
        for before, after in delta.changed:
            opened = self._apply_partitions(after, before.partitions)
            if opened:
                self._log_event("topic", f"This node now hosts {_count(opened, 'more replica')} of topic {after.name}")
        if delta.configs:
            self._apply_configs(delta)
        self.notes.save_corrections()
        self._logs.make_folders(_PORTION)

    def _apply_partitions(self, topic: TopicImage, known: Mapping[int, PartitionRegistration]) -> int:
        """How many partitions were opened."""
        opened = left = 0
        for number, partition in topic.partitions.items():
            if known.get(number) is partition:
                continue
            if self._node_id not in partition.replicas:
                left += self._leave(topic, number)
                continue
            replica = self.get(topic.name, number)
            if replica is not None:
                self._take_office(replica, partition)
            elif (topic.topic_id, number) not in self._unopened:
                self._open(topic, number, partition, None)
                opened += 1
        if left:  # before their checkpoints go: these partitions may return with the same topic id
            self.removals.rename_all()
        return opened

    def _apply_configs(self, delta: Delta) -> None:
        """A change of a broker's settings may reach every log; one of a topic's reaches its own."""
        everywhere = any(kind == ResourceType.BROKER for kind, _ in delta.configs)
        names = {name for kind, name in delta.configs if kind == ResourceType.TOPIC}
        for (name, _), (replica, _) in self._by_name.items():
            if (everywhere or name in names) and replica.awake and name in delta.new.topics:
                replica.log.config = self.config_of(name)
                replica.configure()
                replica.watermark_may_move()

    def _defaults(self, image: Image) -> dict[str, object]:
        return log_defaults(image, self._node_id, self._rules)

    def configure(self, rules: LogSettings) -> None:
        """The node's settings have changed; logs take theirs with the change of the image that follows."""
        self._rules = rules
        self._openings.refresh_defaults()
        self.moves.bytes_per_second = rules.move_bytes_per_second
        for directory in self.directories:
            directory.cordoned = directory.path in rules.cordoned or "*" in rules.cordoned

    def _take_office(self, replica: Replica, partition: PartitionRegistration) -> None:
        if partition.leader == self._node_id:
            if replica.leader_id != self._node_id and replica.awake:
                self.faults.attempt(partial(_take_back, replica))
            leadership.lead(replica, self._node_id, partition, self._now_ms)
        else:
            leadership.follow(replica, partition)
        if self.damages.may_be_replaced(replica, partition):
            self._begin_anew(replica, partition)
        elif self.losses.end((replica.topic_id, replica.partition), partition):
            self.unreported[replica.topic_id, replica.partition] = self.log_dir_of(replica).directory_id
            self.notes.lower_to_log_end(self._by_name[replica.topic, replica.partition])
        if self.changed_roles is not None:
            self.changed_roles[replica] = None

    # Opening and giving up.

    def _move_on(self, now_ms: int) -> None:
        """Moves that were under way at the last stop are begun anew; copies that are not needed any more are
        removed."""
        for directory in self.directories:
            for place, path in list(directory.futures()):
                location = self._by_name.get(place)
                self.removals.remove_at(now_ms, path)
                if location is not None and location.directory is not directory:
                    try:
                        self.move(location.replica, directory, now_ms)
                    except DiskFault as fault:
                        self._log_event("disk", f"{fault.message}. {fault.hint}")

    def _open(self, topic: TopicImage, number: int, partition: PartitionRegistration, found: LogDir | None) -> None:
        """Take up a partition; its log is opened now only where that cannot wait."""
        place = LogPosition(topic.name, number)
        directory = found or self._choose(partition)
        self.removals.free_name(place, directory)
        if found is None and directory.ignores_case:
            self._logs.make_folders(len(self._logs.without_folder))  # only a folder shows that its name is taken
            if self._openings.is_folder_taken(place, directory):
                self.unreported[topic.topic_id, number] = LOST_DIRECTORY
                return
        is_lost = found is None and self.losses.is_certain(place, partition, directory, self.directories)
        replica = Replica(
            topic.name,
            topic.topic_id,
            number,
            self._opener,
            appends=self._appends,
            waiting=self._waiting,
            flush_every_batch=self._rules.flush_every_batch,
        )
        replica.size, replica.space = len(partition.replicas), directory.space.for_topic(topic.name)
        lacks_only_copy = found is None and self.damages.known_end(replica, directory) > 0
        if found is None and not lacks_only_copy:
            directory.forget(place, is_lost=is_lost)
        replica.known_mark = directory.high_watermark(place)
        location = self._by_name[place] = ReplicaLocation(replica, directory)
        try:
            may_wait = self._openings.may_wait(
                place, directory, found=found is not None, is_replicated=replica.size > 1
            )
            if not may_wait or lacks_only_copy:
                replica.wake()
            elif replica.size > 1:
                replica.outline = self._openings.outline(place, directory, found=found is not None)
        except (DiskFault, WireError) as problem:
            if self.damages.is_reported(replica):
                self._adopt(location, partition)
                return
            self._by_name.pop((topic.name, number), None)
            self._unopened.add((topic.topic_id, number))
            if isinstance(fault := problem.__cause__ or problem, DiskFault):
                self.faults.fail_at(location, fault)  # its log may need recovery, so a refusal closes the directory too
            return
        self._adopt(location, partition)
        if is_lost or (replica.awake and self.losses.is_cut(place, partition, directory, replica.log.written_end)):
            self._report_loss(location)
        elif replica.awake:
            self.notes.lower_to_log_end(location)
        if found is None and not replica.awake:
            self._logs.without_folder[replica] = None

    def _report_loss(self, location: ReplicaLocation) -> None:
        key = location.replica.topic_id, location.replica.partition
        self.losses.add(key)
        self.unreported[key] = LOST_DIRECTORY
        self._log_event(
            "recovery",
            f"This node's replica of {location.place.folder} has lost data, and cannot lead until it is copied from "
            "another replica",
        )

    def _adopt(self, location: ReplicaLocation, partition: PartitionRegistration) -> None:
        replica, directory = location
        self._by_id[replica.topic_id, replica.partition] = replica
        directory.held += 1
        if self.losses.is_still_one(location, partition):
            self.losses.add((replica.topic_id, replica.partition))
        elif partition.directory_of(self._node_id) != directory.directory_id:
            self.unreported[replica.topic_id, replica.partition] = directory.directory_id
        self._take_office(replica, partition)

    def _choose(self, partition: PartitionRegistration) -> LogDir:
        """The directory that the image names, else the one with the fewest logs."""
        named = partition.directory_of(self._node_id)
        known = next((one for one in self.directories if one.directory_id == named), None)
        if known is not None:
            return known
        return min(
            self.directories, key=lambda each: (each.failed, bool(each.fault), each.cordoned, each.is_full, each.held)
        )

    # Moving.

    def size_bytes(self, replica: Replica) -> int:
        """What the segments of a log take up. Raises DiskFault."""
        if replica.awake:
            return replica.log.size_bytes
        location = self._by_name[replica.topic, replica.partition]
        return self._openings.size_bytes(location.place, location.directory)

    def directory_at(self, path: str) -> LogDir | None:
        """The directory with exactly this path."""
        return next((one for one in self.directories if one.path == path), None)

    def directory_of(self, log: Log) -> LogDir | None:
        """The directory that a log lies in."""
        return next((one for one in self.directories if log.path.startswith(f"{one.path}/")), None)

    def log_dir_of(self, replica: Replica) -> LogDir:
        return self._by_name[replica.topic, replica.partition].directory

    def move(self, replica: Replica, target: LogDir, now_ms: int) -> None:
        """Move a replica to another directory; to its own: stay, if it was about to move. Raises DiskFault."""
        source = self.log_dir_of(replica)
        if source is target:
            self.moves.cancel(replica)
        else:
            self.moves.begin(replica, source, target, now_ms)

    def _moved(self, move: LogDirMove, log: Log, now_ms: int) -> None:
        """The copy takes no append while a crash could bring the old folder back."""
        replica = move.replica
        try:
            self._openings.keep_damaged(move.place, move.source)
            gone = replica.log.retire(self.new_id().hex())
            self._disk.sync_dir(move.source.path)
        except DiskFault as fault:
            log.close(clean=False)
            self.faults.fail(move.source, fault)
            raise
        self.removals.remove_at(now_ms + log.config.file_delete_delay_ms, gone)
        self.retention.forget(replica.exchange(log))
        self._by_name[move.place] = ReplicaLocation(replica, move.target)
        replica.space = move.target.space.for_topic(replica.topic)
        move.target.note_compacted(move.place, move.source.compacted_to(move.place))
        move.source.forget(move.place)
        move.source.held -= 1
        move.target.held += 1
        self.unreported[replica.topic_id, replica.partition] = move.target.directory_id
        self.faults.attempt(partial(move.target.checkpoint, self.notes.bounds(move.target)))

    def _delete(self, topic: TopicImage, now_ms: int) -> None:
        gone = 0
        for number in topic.partitions:
            location = self._by_name.pop((topic.name, number), None)
            self._by_id.pop((topic.topic_id, number), None)
            if location is not None:
                self._give_up(location, now_ms)
                gone += 1
        self._openings.forget(topic.name)
        if gone:
            self.removals.rename()
            self._log_event("topic", f"Deleted topic {topic.name} with {_count(gone, 'partition')} on this node")

    def _leave(self, topic: TopicImage, number: int) -> bool:
        """Others hold this partition now; returns whether this node had a replica."""
        self._unopened.discard((topic.topic_id, number))
        location = self._by_name.pop((topic.name, number), None)
        self._by_id.pop((topic.topic_id, number), None)
        if location is not None:
            self._give_up(location, self._now_ms)
            self._log_event("topic", f"{topic.name}-{number} was reassigned to other nodes; removing its local log")
        return location is not None

    def _begin_anew(self, replica: Replica, partition: PartitionRegistration) -> None:
        """Another leads, and this replica is known not to count: what it has is set aside."""
        location = self._by_name.pop((replica.topic, replica.partition))
        del self._by_id[replica.topic_id, replica.partition]
        self._close_off(location)
        if replica.awake:
            self.faults.attempt(partial(replica.log.close, clean=False))
        self._openings.set_aside(location.place, location.directory, "is damaged and will be copied from the leader")
        topic = TopicImage(replica.topic, replica.topic_id, {})
        self._open(topic, replica.partition, partition, None)

    def _give_up(self, location: ReplicaLocation, now_ms: int) -> None:
        replica, directory = location
        self._close_off(location)
        self.losses.forget((replica.topic_id, replica.partition))
        if replica in self._logs.without_folder:
            del self._logs.without_folder[replica]
            return
        if replica.awake:
            replica.log.appender.discard_staged()
            replica.log.close(clean=False)
        self.removals.retire(location.place, directory, now_ms + self.config_of(replica.topic).file_delete_delay_ms)

    def _close_off(self, location: ReplicaLocation) -> None:
        replica, directory = location
        replica.close_off()
        if self.changed_roles is not None:
            self.changed_roles[replica] = None
        directory.held -= 1
        directory.forget(location.place)
        self.moves.cancel(replica)
        if replica.awake:
            self.retention.forget(replica.log)

    # Housekeeping.

    def tick(self, now_ms: int) -> None:
        """Whatever is due."""
        if not self.is_started:
            return
        self._now_ms = now_ms
        self._logs.make_folders(_PORTION)
        if now_ms >= self._retention_due_ms:
            self._retention_due_ms = now_ms + self._rules.retention_check_ms
            self.retention.begin()
        self.retention.tick(now_ms)
        if now_ms >= self._checkpoint_due_ms:
            self._checkpoint_due_ms = now_ms + self._rules.checkpoint_ms
            self.notes.begin()
        self.notes.tick()
        self.removals.tick(now_ms)
        self.moves.tick(now_ms)

    def next_deadline_ms(self) -> int | None:
        if not self.is_started:
            return None
        if self._logs.without_folder or self.notes.are_under_way:
            return 0
        removals = self.removals.deadlines_ms()
        moves = self.moves.next_deadline_ms()
        due = min(self._retention_due_ms, self._checkpoint_due_ms, *removals, *self.retention.deadlines_ms())
        return due if moves is None else min(due, moves)

    def close(self) -> None:
        """Flush and close every log. A directory where that fails counts as failed: it is not left in order.

        Before the start was over, an unclean directory is not left in order either, and what is noted there stays.
        """
        if not self.is_started:
            for directory in self.directories:
                directory.failed = directory.failed or not directory.clean
            return
        self.moves.close()
        self.removals.rename_all()
        for directory in self.directories:
            if directory.failed:
                self.faults.attempt(partial(directory.save_high_watermarks, self.notes.bounds(directory)))
                continue
            try:
                locations = (location for location in self._by_name.values() if location.directory is directory)
                logs = [location.replica.log for location in locations if location.replica.awake]
                for log in logs:
                    log.settle(is_one_of_many=len(logs) > MANY_OPEN_LOGS)
                is_synced = len(logs) > _PORTION and sync_volume(self._disk, directory.path)
                for log in logs:
                    log.close(clean=True, is_synced=is_synced)
                directory.checkpoint(self.notes.bounds(directory))
            except DiskFault as fault:
                directory.failed = True
                self._log_event("disk", f"{fault.message}. Log recovery of {directory.path} runs at the next start")


def _take_back(replica: Replica) -> None:
    """Segments that were set aside may fit now that the replica leads: its log is opened anew. Raises DiskFault."""
    if replica.log.truncation.may_take_back():
        replica.rest()


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
