"""Opening the logs of a node: with which settings, from which offsets, and when.

Theory of operation. A node may hold thousands of partitions of which few are in use, so a log is opened when it
is first used, where that is safe:

- after a clean shutdown: the checkpoints have its start and end, and nothing needs recovery;
- while nothing was ever written to it: its folder holds no segment;
- after a crash, if a check finds it intact and ending at its recovery point (`log/intact.py`).

What a crash may have left half written, or an earlier recovery has set aside, is opened, and thereby recovered, before
the node serves. So are the logs of coordinators, which are read at once.

Leader and follower need not open a log either, as long as its outline shows that both have the same records
(`Replica.outline`).

The settings of a topic are worked out once for all its partitions, and again when they or the node's defaults change.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import suppress
from operator import itemgetter
from typing import Any, Final, NamedTuple

from logctl.engine.broker.partitions.log_dir_moves import UNLIMITED
from logctl.engine.broker.partitions.log_dirs import METADATA_FOLDER, LogDir, LogPosition
from logctl.engine.broker.partitions.outline import Outline
from logctl.engine.controller.image import Image
from logctl.engine.controller.names import INTERNAL_TOPICS, SHARE_STATE_TOPIC
from logctl.engine.controller.topic_configs import TopicConfigReader, typed_overrides
from logctl.engine.log.checkpoints import DAMAGED
from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import METADATA_FILE, prepare, read_topic_id
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import UNDEFINED, LeaderEpochs
from logctl.engine.log.intact import has_epochs_of, intact_tail
from logctl.engine.log.log import Log
from logctl.engine.log.restored_segments import set_aside_bases
from logctl.engine.log.segment import OpenFiles
from logctl.engine.log.strays import ORPHAN_FILE, RECOVERED, Orphan, list_strays, mark_orphan, read_orphan, stray_path
from logctl.tier.metadata_configs import LEAST_LIMITS
from logctl.tier.names import METADATA_TOPIC

_PORTION: Final = 256
"""Folders whose topic id one tick reads."""
_OF_ANOTHER_TOPIC: Final = "on disk has a different topic id than the current topic of that name"
_BARE: Final = {METADATA_FILE, EPOCHS_FILE}
"""What a folder holds as long as nothing was written to its log."""
_OF_REMOTE_LOG_METADATA: Final = {"cleanup.policy": frozenset(), "flush.messages": 1}
"""Local segments are removed in reliance on these records, so they are flushed and kept whatever the defaults are."""
_LOG_CONFIG_VALUES: Final = itemgetter(*(name.replace("_", ".") for name in LogConfig.__dataclass_fields__))


class LogSettings(NamedTuple):
    """What the node's settings say about its logs. Times in ms. `server_values`: settings the operator gave.
    `cordoned`: paths of directories that get no new partitions, or *."""

    flush_every_batch: bool = True
    retention_check_ms: int = 300_000
    checkpoint_ms: int = 60_000
    producer_id_expiration_ms: int = 86_400_000
    server_values: Mapping[str, str] = {}
    move_bytes_per_second: int = UNLIMITED
    cordoned: frozenset[str] = frozenset()


class LogLoader:
    """`defaults_of(image)` returns the node's `log_defaults`; `log_event` and `new_id` are the node's."""

    def __init__(
        self,
        disk: Disk,
        files: OpenFiles,
        defaults_of: Callable[[Image], Mapping[str, Any]],
        log_event: Callable[[str, str], None],
        new_id: Callable[[], bytes],
    ) -> None:
        self._disk = disk
        self._files = files
        self._defaults_of = defaults_of
        self._log_event = log_event
        self._new_id = new_id
        self._image = Image()
        self._defaults = defaults_of(self._image)
        self._configs: dict[str, LogConfig] = {}
        self._recovery_mark = ""
        """The path of the file RECOVERED, only during the first start after a recovery of the quorum."""
        self._returned: set[LogPosition] = set()
        """Former orphans, which the last orderly stop did not close."""

    def follow(self, image: Image) -> None:
        """From now on logs get the settings of this image."""
        old, self._image = self._image, image
        if image.configs is not old.configs:
            self.refresh_defaults()
            for topic in [one for one in self._configs if image.topic_configs(one) != old.topic_configs(one)]:
                self.forget(topic)

    def refresh_defaults(self) -> None:
        """Resolve the node's defaults again, and forget the settings of all topics if a default has changed."""
        defaults = self._defaults_of(self._image)
        if defaults != self._defaults:
            self._defaults = defaults
            self._configs.clear()

    def forget(self, topic: str) -> None:
        """The topic is gone, or has other settings."""
        self._configs.pop(topic, None)

    def config(self, topic: str) -> LogConfig:
        """What holds for the logs of a topic."""
        known = self._configs.get(topic)
        if known is None:
            known = self._configs[topic] = log_config(topic, self._image.topic_configs(topic), self._defaults)
        return known

    def find(
        self, directories: Sequence[LogDir], image: Image, node_id: int, metadata_dir: str | None
    ) -> Generator[None, None, dict[LogPosition, LogDir]]:
        """Every log on disk and the directory it lies in, found a portion at a time. Of two with one name, which a
        crash in the middle of a move leaves, the one counts that the image names, else the first; the other is set
        aside. After a recovery of the quorum, orphans that the image assigns to the node become logs again."""
        if metadata_dir and self._disk.exists(mark := f"{metadata_dir}/{RECOVERED}"):
            self._recovery_mark = mark
        lying: dict[LogPosition, LogDir] = {}
        for directory in directories:
            for count, listed in enumerate(directory.logs(), 1):
                if not count % _PORTION:
                    yield
                place = (self._owner(listed, directory) or listed) if directory.ignores_case else listed
                topic = image.topics.get(place.topic)
                if topic is not None and self._topic_id(directory.path_of(place)) not in (None, topic.topic_id):
                    self.set_aside(place, directory, _OF_ANOTHER_TOPIC, is_orphan=bool(self._recovery_mark))
                    continue
                other = lying.setdefault(place, directory)
                if other is not directory:
                    partition = topic.partitions.get(place.partition) if topic is not None else None
                    is_held = partition is not None and node_id in partition.replicas
                    named = partition.directory_of(node_id) if partition is not None and is_held else None
                    kept, spare = (directory, other) if named == directory.directory_id else (other, directory)
                    lying[place] = kept
                    self.set_aside(place, spare, f"also exists in {kept.path}")
        for directory in directories:
            if self._recovery_mark and not directory.failed:
                try:
                    yield from self._take_back_orphans(directory, node_id, lying)
                except DiskFault as fault:
                    self._log_event("disk", f"{fault.message}. {fault.hint}")
        return lying

    def _take_back_orphans(self, directory: LogDir, node_id: int, lying: dict[LogPosition, LogDir]) -> Iterator[None]:
        """Add to `lying` the longest orphan of each of the node's partitions that has no log. Raises DiskFault."""
        disk = self._disk
        orphans = [orphan for path, _ in list_strays(disk, directory.path) if (orphan := read_orphan(disk, path))]
        for orphan in sorted(orphans, key=lambda orphan: -orphan.recovery_point):
            topic = self._image.topic_by_id(self._topic_id(orphan.path) or b"")
            if topic is None or orphan.partition not in topic.partitions:
                continue
            place = LogPosition(topic.name, orphan.partition)
            if place in lying or node_id not in topic.partitions[place.partition].replicas:
                continue
            directory.expect(place, orphan.start_offset)
            disk.rename(orphan.path, directory.path_of(place))
            lying[place] = directory
            self._returned.add(place)
            disk.sync_dir(directory.path)
            disk.remove(f"{directory.path_of(place)}/{ORPHAN_FILE}")
            self._log_event("recovery", f"{place.folder} is assigned to this node again: {orphan.path} is its log")
            yield

    def set_aside_unassigned(self, logs: Mapping[LogPosition, LogDir]) -> None:
        """Set aside the logs that `find` has found and the image does not assign to the node, which ends the start."""
        mark, self._recovery_mark = self._recovery_mark, ""
        for place, directory in logs.items():
            self.set_aside(place, directory, "belongs to no topic of this cluster", is_orphan=bool(mark))
        if mark:
            with suppress(DiskFault):  # the next start tries again
                for path in sorted({directory.path for directory in logs.values()}):
                    self._disk.sync_dir(path)
                self._disk.remove(mark)

    def _owner(self, place: LogPosition, directory: LogDir) -> LogPosition | None:
        """Return the existing partition that owns the folder with this name, on a volume that ignores case."""
        if place.folder.lower() == METADATA_FOLDER:
            return place._replace(topic=place.topic.lower())
        name = self._image.topic_names.get(self._topic_id(directory.path_of(place)) or b"", "")
        return place._replace(topic=name) if name.lower() == place.topic.lower() else None

    def is_folder_taken(self, place: LogPosition, directory: LogDir) -> bool:
        """Return whether a topic whose name differs only in case has the folder of this new log, and log that."""
        owner = self._owner(place, directory)
        if owner is None or owner == place:
            return False
        self._log_event(
            "disk",
            f"Partition {place.folder} is not served: the volume of {directory.path} ignores case, and has the folder "
            f"of {owner.folder}. Delete the topic {place.topic}, or reassign it to other brokers",
        )
        return True

    def _topic_id(self, path: str) -> bytes | None:
        notes: list[str] = []
        try:
            known = read_topic_id(self._disk, path, notes)
        except DiskFault:
            return None  # opening the log reports the fault
        for note in notes:
            self._log_event("recovery", note)
        return known

    def may_wait(self, place: LogPosition, directory: LogDir, *, found: bool, is_replicated: bool) -> bool:
        """Whether the log need not be opened before it is used. Raises DiskFault."""
        if not found:
            return True
        if place.topic in INTERNAL_TOPICS or directory.failed:
            return False
        path = directory.path_of(place)
        names = self._disk.listdir(path)
        if directory.clean:
            return directory.knows(place) and not set_aside_bases(names)
        end_offset = directory.recovery_point(place)
        if not end_offset:
            return _BARE.issuperset(names)
        if max(directory.high_watermark(place), directory.compacted_to(place)) > end_offset:
            return False
        start_offset, interval_bytes = directory.start_offset(place) or 0, self.config(place.topic).index_interval_bytes
        tail = intact_tail(self._disk, path, names, start_offset, end_offset, interval_bytes)
        if not tail or (is_replicated and not has_epochs_of(self._disk, path, tail, start_offset)):
            return False
        directory.intact.add(place)
        return True

    def outline(self, place: LogPosition, directory: LogDir, *, found: bool) -> Outline | None:
        """Of a log that may wait; None where it must be opened to be known. Raises DiskFault."""
        if not found or not directory.recovery_point(place):
            return None if directory.start_offset(place) else Outline(0, 0, UNDEFINED, UNDEFINED)
        bounds = directory.bounds(place)
        path = f"{directory.path_of(place)}/{EPOCHS_FILE}"
        if bounds.high_watermark < bounds.recovery_point or not self._disk.exists(path):
            return None
        try:
            epochs = LeaderEpochs.decode(self._disk.read_file(path))
        except ValueError:
            return None
        return Outline(bounds.start_offset, bounds.recovery_point, epochs.latest, epochs.at(bounds.recovery_point - 1))

    def open(
        self,
        place: LogPosition,
        topic_id: bytes,
        directory: LogDir,
        now_ms: int,
        closed_at: int | None = None,
        *,
        takes_back: bool = False,
    ) -> Log:
        """`closed_at`: its recovery point, if it was open since the start. `takes_back`: segments that were set aside
        return if they fit. Raises DiskFault."""
        self.make_folder(place, topic_id, directory)
        log = Log.open(
            self._disk,
            directory.path_of(place),
            topic=place.topic,
            partition=place.partition,
            topic_id=topic_id,
            config=self.config(place.topic),
            now_ms=now_ms,
            clean=directory.clean and closed_at is None and place not in self._returned,
            recovery_point=directory.recovery_point(place) if closed_at is None else closed_at,
            log_start_offset=directory.start_offset(place),
            is_synced=directory.is_synced,
            takes_back=takes_back,
            is_prepared=True,
            files=self._files,
        )
        self.log_notes(log)
        return log

    def make_folder(self, place: LogPosition, topic_id: bytes, directory: LogDir) -> None:
        """See to it that the log's folder is there, and is that of this topic. Raises DiskFault.

        It need not be durable: a folder that a crash takes away is made again, and the first flush of a log makes its
        folder's name durable.
        """
        path, notes = directory.path_of(place), list[str]()
        known = read_topic_id(self._disk, path, notes)
        if known == topic_id:
            return
        if known is not None:
            self.set_aside(place, directory, _OF_ANOTHER_TOPIC)
        directory.check_mounted()
        directory.save_corrections()
        prepare(self._disk, path, topic_id, notes)
        for note in notes:
            self._log_event("recovery", note)

    def set_aside(self, place: LogPosition, directory: LogDir, why: str, *, is_orphan: bool = False) -> None:
        """Rename a log's folder so that it is not taken for one, and write that to the node's log."""
        target = stray_path(directory.path_of(place), self._new_id())
        with suppress(DiskFault):  # the next log in this place tries again
            self._files.leave_journal(directory.path_of(place))
        try:
            if is_orphan:
                _, start_offset, recovery_point, _ = directory.bounds(place)
                orphan = Orphan(target, place.partition, start_offset, recovery_point)
                mark_orphan(self._disk, directory.path_of(place), orphan)
            self._disk.rename(directory.path_of(place), target)
        except DiskFault as fault:
            self._log_event("disk", f"{fault.message}. {fault.hint}")
            return
        directory.forget(place)
        self._log_event("recovery", f"{place.folder} {why}: its folder in {directory.path} was renamed to {target}")

    def keep_damaged(self, place: LogPosition, directory: LogDir) -> None:
        """The log has moved away, and its folder is about to go: keep what was set aside. Raises DiskFault."""
        path = directory.path_of(place)
        names = [name for name in self._disk.listdir(path) if DAMAGED.search(name)]
        if names:
            target = stray_path(directory.path_of(place), self._new_id())
            self._disk.mkdirs(target)
            for name in names:
                self._disk.rename(f"{path}/{name}", f"{target}/{name}")
            self._log_event(
                "recovery",
                f"Partition {place.folder} moved to another log directory; its damaged files are kept in {target}",
            )

    def log_notes(self, log: Log) -> None:
        """What recovery, or the log's own care since then, has to say."""
        for note in log.notes:
            self._log_event("recovery", f"{log.name}: {note}")
        log.notes.clear()

    def size_bytes(self, place: LogPosition, directory: LogDir) -> int:
        """What the segments of a log that is not open take up. Raises DiskFault."""
        path = directory.path_of(place)
        names = self._disk.listdir(path) if self._disk.exists(path) else []
        return sum(self._disk.file_size(f"{path}/{name}") for name in names if name.endswith(".log"))


def log_defaults(image: Image, node_id: int, settings: LogSettings) -> dict[str, Any]:
    """Return the typed configs of a topic that sets none, by name."""
    defaults = TopicConfigReader(image, settings.server_values, node_id).defaults()
    return defaults | {"producer.id.expiration.ms": settings.producer_id_expiration_ms}


def log_config(topic: str, own: Mapping[str, str], defaults: Mapping[str, Any]) -> LogConfig:
    """The part of a topic's typed configs that its logs act on. An internal segment size comes before the usual one."""
    values = dict(defaults)
    values.update(typed_overrides(own))
    values["cleanup.policy"] = frozenset(values["cleanup.policy"])
    values["segment.bytes"] = values.get("internal.segment.bytes") or values["segment.bytes"]
    if values["remote.storage.enable"]:  # the default policy of the brokers can change after tiering was enabled
        values["cleanup.policy"] -= {"compact"}
    if topic == SHARE_STATE_TOPIC:  # only its coordinator trims this topic, whatever the defaults are
        values["cleanup.policy"] = frozenset()
    if topic == METADATA_TOPIC:
        values |= _OF_REMOTE_LOG_METADATA | {name: max(values[name], least) for name, least in LEAST_LIMITS.items()}
    return LogConfig(*_LOG_CONFIG_VALUES(values))
