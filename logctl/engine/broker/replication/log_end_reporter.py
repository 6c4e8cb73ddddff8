"""Reports this broker's logs of leaderless partitions to the controller (`controller/log_comparison.py`).

A replica is reported once in each leader epoch without a leader, and again to each new controller. An incomplete
replica is also reported while it is listed as a holder of all committed records. The broker sends its first reports
before it asks to be unfenced. Brokers send, because a separate controller need not be able to reach them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.replication.old_copy import OldCopy
from logctl.engine.controller.image import LOST_DIRECTORY, NO_LEADER, Image, PartitionRegistration, TopicImage
from logctl.engine.controller.versions import ENGINE_FEATURE, UNFLUSHED_FEATURE, reports_log_ends
from logctl.wire.errors import WireError
from logctl.wire.log_ends import LogCondition

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.delta import Delta
    from logctl.wire.messages.report_log_ends import LogEnd

_PORTION: Final = 500
"""Logs in one request; each may have to be opened."""
_RETRY_MS: Final = 500

Key = tuple[bytes, int]
"""(topic id, partition)."""


class LogEndReporter:
    """Create it before the metadata log starts, and call `start` when the broker's logs are open."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._old_copy = OldCopy(broker.metadata)
        previous = broker.metadata.stored_image.brokers.get(broker.node_id)
        features = previous.features if previous else {ENGINE_FEATURE: (0, 0)}
        # Without any partition's folder, the metadata log may have been copied into an emptied directory.
        has_logs = any(any(directory.logs()) for directory in broker.replicas.directories)
        self._has_flushed = has_logs and ENGINE_FEATURE in features and UNFLUSHED_FEATURE not in features
        self._conditions: dict[Key, LogCondition] = {}
        """The replicas that have not been in sync since the start, or since they lost records."""
        self._wanted: dict[Key, None] = {}
        self._unsent: dict[Key, None] = {}
        self._sent_in = -1, -1
        """The quorum epoch and the broker epoch of the last request."""
        self._is_sending = self._has_failed = False
        self._due_ms = 0

    def start(self, image: Image) -> None:
        """Work out the condition of each replica at the start."""
        broker = self._broker
        self._old_copy.stop_looking()
        replicated = [replica for replica in broker.replicas if replica.size > 1]
        if self._old_copy.is_recognised and replicated:
            broker.log_event(
                "recovery",
                "The log directory is an old copy: this broker has run since the copy was made. Its replicas count as "
                "incomplete until they have caught up with a leader",
            )
        self._conditions = {
            (replica.topic_id, replica.partition): self._at_start(replica, image) for replica in replicated
        }
        for topic in image.topics.values() if replicated else ():
            self._note_changes(topic, {})

    def _at_start(self, replica: Replica, image: Image) -> LogCondition:
        replicas = self._broker.replicas
        partition = image.topics[replica.topic].partitions[replica.partition]
        is_old_copy = self._old_copy.affects(is_holder=self._broker.node_id in partition.holders)
        if is_old_copy or (replica.topic, replica.partition) in replicas.losses.incomplete:
            return LogCondition.INCOMPLETE
        has_flushed = self._has_flushed and replica.flush_every_batch
        return LogCondition.FLUSHED if has_flushed else LogCondition.UNFLUSHED

    def apply(self, delta: Delta) -> None:
        """Note the partitions that have lost or got a leader."""
        for topic in delta.deleted:
            for number in topic.partitions:
                self._forget((topic.topic_id, number))
        for topic in delta.created:
            self._note_changes(topic, {})
        for before, after in delta.changed:
            self._note_changes(after, before.partitions)
        registered = delta.new.brokers.get(self._broker.node_id)
        if self._old_copy.is_recognised and registered and registered.active:
            self._old_copy.note_serving(has_caught_up=not self._conditions)

    def _note_changes(self, topic: TopicImage, known: Mapping[int, PartitionRegistration]) -> None:
        node_id = self._broker.node_id
        for number, partition in topic.partitions.items():
            if (before := known.get(number)) is partition:
                continue
            key = topic.topic_id, number
            if node_id not in partition.replicas or partition.is_in_sync_with_leader(node_id):
                self._forget(key)
                continue
            is_put_back = not before and node_id not in partition.holders and key not in self._broker.replicas.losses
            if partition.directory_of(node_id) == LOST_DIRECTORY and not is_put_back:
                self._conditions[key] = LogCondition.INCOMPLETE
            is_wrongly_listed = self._conditions.get(key) is LogCondition.INCOMPLETE and node_id in partition.holders
            is_new = before is None or before.leader_epoch != partition.leader_epoch or key not in self._wanted
            if len(partition.replicas) < 2 or not (partition.leader == NO_LEADER or is_wrongly_listed):
                self._wanted.pop(key, None)
                self._unsent.pop(key, None)
            elif is_new or is_wrongly_listed:
                self._wanted[key] = self._unsent[key] = None

    def _forget(self, key: Key) -> None:
        self._conditions.pop(key, None)
        self._wanted.pop(key, None)
        self._unsent.pop(key, None)

    @property
    def is_busy(self) -> bool:
        """Whether reports are on their way. False after a failure, because a controller may lack the API."""
        return (self._is_sending or bool(self._unsent)) and not self._has_failed

    def next_deadline_ms(self) -> int | None:
        return self._due_ms if self._unsent and not self._is_sending else None

    def tick(self, now_ms: int) -> None:
        """Send the next portion of reports, unless a request is in flight."""
        if not self._wanted or self._is_sending or now_ms < self._due_ms:
            return
        broker = self._broker
        if self._sent_in != (epochs := (broker.metadata.epoch, broker.broker_epoch)):
            self._sent_in, self._unsent = epochs, dict(self._wanted)
        if keys := list(islice(self._unsent, _PORTION)):
            from logctl.wire.messages.report_log_ends import ReportLogEndsRequest

            for key in keys:
                del self._unsent[key]
            request = ReportLogEndsRequest(broker.node_id, broker.broker_epoch, list(self._describe(keys)))
            self._is_sending = True
            broker.ask_controller(request, partial(self._on_response, keys, request.logs))

    def _on_response(self, keys: list[Key], logs: list[LogEnd], response: Any) -> None:
        self._is_sending = False
        is_accepted = response is not None and not response.error_code
        accepted = {(log.topic_id, log.partition_index) for log in logs} if is_accepted else set()
        self._unsent |= dict.fromkeys(key for key in keys if key in self._wanted and key not in accepted)
        self._has_failed = not accepted
        if self._has_failed:
            self._due_ms = self._broker.clock() + _RETRY_MS

    def leaderless_logs(self) -> list[LogEnd]:
        """Describe the logs that wait for a leader; none if the controller may elect without comparing them."""
        all_report = all(reports_log_ends(broker.features) for broker in self._broker.image.brokers.values())
        return list(self._describe(self._wanted)) if all_report and not self._has_failed else []

    def _describe(self, keys: Iterable[Key]) -> Iterator[LogEnd]:
        """Describe these logs, except those that cannot be opened."""
        for key in keys:
            replica = self._broker.replicas.get_by_id(*key)
            if replica is None or replica.fenced:
                continue
            try:
                yield _log_end(
                    replica, self._conditions.get(key, LogCondition.CURRENT), key in self._broker.replicas.losses
                )
            except WireError:
                continue  # the replica manager handles the fault


def _log_end(replica: Replica, condition: LogCondition, is_lost: bool) -> LogEnd:
    """Describe a log, which is opened unless it has an outline. Raises WireError."""
    from logctl.wire.messages.report_log_ends import EpochStart, LogEnd

    if (outline := replica.outline) is not None:
        offsets = outline.start_offset, outline.end_offset, outline.end_offset
        epochs = [EpochStart(outline.last_record_epoch, outline.end_offset - 1)]
    else:
        log = replica.log
        offsets = log.start_offset, replica.high_watermark, log.written_end
        committed_epoch = log.epoch_at(replica.high_watermark - 1)
        epochs = [EpochStart(*entry) for entry in log.epochs.below(log.written_end) if entry[0] >= committed_epoch]
    return LogEnd(replica.topic_id, replica.partition, replica.leader_epoch, condition, *offsets, epochs, is_lost)
