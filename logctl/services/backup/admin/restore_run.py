"""The step that restores one topic. It can be repeated from any point.

The topic is created with settings under which the cluster neither deletes nor changes records. The records follow, then
the groups' offsets, and last the final settings. Records are appended only while the topic has the first settings, and
only after all its records were compared with the backup.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from typing import Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Progressed, Remains, RunningAction
from logctl.admin.changes.operation import Step
from logctl.admin.changes.snapshot import Resource, SnapshotRequest, Topic, observe_topics
from logctl.admin.changes.state_check import agrees
from logctl.admin.configs.changes import alter_settings, change_settings, config_arguments
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import SetOffsetsArguments, set_offsets
from logctl.admin.restoring.target import (
    KEPT_SETTINGS,
    TargetRecords,
    awaited_topic,
    end_offsets,
    other_records,
    restored_resource,
)
from logctl.admin.restoring.writer import PartitionAppender, new_producer
from logctl.admin.topics.changes import CreateTopicArguments, create
from logctl.admin.wording import counted
from logctl.client.admin.configs import Entity
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.offsets import Failures, OffsetAndMetadata, OffsetsByGroup, commit_offsets
from logctl.client.admin.share_positions import read_offsets
from logctl.client.deadline import Backoff
from logctl.common.errors import Declined, OperationFailed
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.location import StoreLocation, open_backups
from logctl.services.backup.admin.restore_groups import existing_groups, refuse_members, running_consumers
from logctl.services.backup.admin.restore_records import PartitionRecords, refuse_damage
from logctl.services.backup.admin.restore_target import (
    RestoreNote,
    existing_topic,
    is_unfinished,
    name_taken,
    raise_first,
)
from logctl.services.backup.model.points import extents_of, total_bytes
from logctl.services.backup.model.selection import TopicSource, select_topic
from logctl.services.backup.model.store import BackupDamaged

RESTORE: Final = "backup-topic.restore"
_PROGRESS_S: Final = 0.2
_SET_LAST: Final = ("segment.bytes", "compression.type")
"""With these settings a broker could refuse a batch as too large."""


class RestoreArguments(TypedDict):
    store: StoreLocation
    source: TopicSource
    topic: CreateTopicArguments  # with the final settings
    interim_configs: dict[str, str]
    groups: list[str]
    skip_damaged: bool
    request: str  # equal for repetitions of a command


def _interim_topic(arguments: RestoreArguments) -> CreateTopicArguments:
    early = {name: value for name, value in arguments["topic"]["configs"].items() if name not in _SET_LAST}
    return {**arguments["topic"], "configs": early | arguments["interim_configs"]}


class _TopicRestore:
    def __init__(self, session: Session, arguments: RestoreArguments) -> None:
        self._session, self._cluster, self._deadline = session, session.cluster, session.deadline
        self._arguments, self._name = arguments, arguments["topic"]["name"]
        self._store = open_backups(arguments["store"], session)
        self._selected = select_topic(arguments["source"], self._store.index)
        self._total_bytes = total_bytes(extents_of([self._selected.saved]))
        self._skipped: dict[str, None] = {}
        self._done_bytes, self._shown_s = 0, time.monotonic()

    def events(self) -> Generator[Event, None, str]:
        """Restore the topic, and return the sentence that reports the result."""
        session, arguments, source = self._session, self._arguments, self._arguments["source"]
        existing = existing_topic(session, self._name)
        if existing and RestoreNote(existing).has_finished(source, arguments["groups"]):
            return f"topic {self._name} was already restored"
        refuse_members(existing_groups(session, arguments["groups"]))
        if existing is None:
            raise_first(create(session, _interim_topic(arguments), False))
        topic = awaited_topic(self._cluster, self._name, self._deadline)
        if len(topic.partitions) != len(self._selected.saved["partitions"]):
            raise name_taken(self._name)
        is_open = is_unfinished(topic)
        if existing is None and not is_open:
            self._await_settings(KEPT_SETTINGS)
            is_open = True
        partitions = yield from self._copy(topic, is_open=is_open)
        groups = self._move_groups(partitions, overwrites=is_open)
        if is_open:
            final = {**dict.fromkeys(arguments["interim_configs"]), **arguments["topic"]["configs"]}
            keep_going(session)
            raise_first(alter_settings(self._cluster, {Entity("topic", self._name): final}, self._deadline, False))
            self._await_settings(final)
        for message in self._skipped:
            yield Remains(warning("backup-damaged", f"topic {self._name} lacks records: {message}"), fails=True)
        if not self._skipped:
            ends = [partition.count for partition in partitions]
            RestoreNote(topic).save(finished=source, groups=arguments["groups"], end_offsets=ends)
        records = counted(sum(partition.count for partition in partitions), "record")
        return f"restored {records} and the offsets of {counted(groups, 'group')} to topic {self._name}"

    def _records(self, number: int) -> PartitionRecords:
        def skip(damage: BackupDamaged) -> None:
            self._skipped[damage.message] = None

        return PartitionRecords(
            self._store, self._selected, number, skip if self._arguments["skip_damaged"] else refuse_damage
        )

    def _copy(self, topic: Topic, *, is_open: bool) -> Generator[Event, None, list[PartitionRecords]]:
        ends, note, producers = end_offsets(self._cluster, topic, self._deadline), RestoreNote(topic), {}
        for number in sorted(filter(ends.get, ends)):
            producers[number] = yield from self._compare(number, ends[number])
        keep_going(self._session)
        producer_id, epoch = note.fields.get("producer") or new_producer(self._cluster, self._deadline)
        note.save(producer=(producer_id, epoch))
        self._done_bytes, partitions = 0, [self._records(number) for number in range(len(ends))]
        for number, records in enumerate(partitions):
            producer = producers.get(number) or (producer_id, epoch)
            appender = PartitionAppender(self._cluster, (self._name, number), producer, ends[number], self._deadline)
            for batch in records.batches():
                if records.count > ends[number]:
                    if not is_open:
                        raise name_taken(self._name)
                    appender.append(batch)
                yield from self._progress("partition", number, len(batch.data))
            appender.flush()
        for number, end in end_offsets(self._cluster, topic, self._deadline).items():
            if end > partitions[number].count:
                raise other_records((self._name, number), "another producer has written to the partition")
        return partitions

    def _compare(self, number: int, end_offset: int) -> Generator[Event, None, tuple[int, int] | None]:
        """Check that the partition has the first records of the restore, and return the producer that wrote them."""
        target = TargetRecords(self._cluster, (self._name, number), (0, end_offset), self._deadline)
        for batch in self._records(number).batches():
            target.expect(batch)
            yield from self._progress("compared partition", number, len(batch.data))
            if target.is_exhausted:
                return target.producer
        raise other_records((self._name, number), f"the records to restore end at offset {target.offset}")

    def _move_groups(self, partitions: list[PartitionRecords], *, overwrites: bool) -> int:
        """Commit the translated offsets, and return the number of groups. In a finished topic a group may have read on,
        so only missing offsets are set."""
        saved = {name: self._selected.saved["groups"][name] for name in self._arguments["groups"]}
        shares = {name for name, group in saved.items() if group["type"] == SHARE}
        failures: Failures = {}

        def committed(groups: Collection[str]) -> OffsetsByGroup:
            offsets = read_offsets(self._cluster, groups, shares, failures, self._deadline)
            raise_first(failures)
            return offsets

        keep_going(self._session)
        kept = {} if overwrites else committed(existing_groups(self._session, saved))
        wanted: OffsetsByGroup = {}
        for name, group in saved.items():
            for number, offset, metadata in group["offsets"]:
                if (place := (self._name, number)) not in kept.get(name, ()):
                    wanted.setdefault(name, {})[place] = OffsetAndMetadata(
                        partitions[number].new_offset(offset), metadata
                    )

        def is_committed() -> bool:
            """A coordinator refuses a topic that is not yet in its metadata, so the commit is repeated."""
            if active := commit_offsets(self._cluster, wanted, failures, self._deadline, shares=shares):
                raise running_consumers(active)
            if all(error.kafka_name.startswith("UNKNOWN_TOPIC") for error in failures.values()):
                failures.clear()
            seen = committed(wanted)
            return all(offsets.items() <= seen.get(name, {}).items() for name, offsets in wanted.items())

        self._await(is_committed, "the groups' offsets")
        return len(wanted)

    def _await_settings(self, configs: Mapping[str, str | None]) -> None:
        def is_set() -> bool:
            snapshot = observe_topics(self._cluster, SnapshotRequest((self._name,), configs=True), self._deadline)
            return self._name in snapshot.topics and agrees(
                snapshot.topics[self._name].configs, configs, snapshot.types
            )

        self._await(is_set, f"the settings {', '.join(configs)}")

    def _await(self, is_visible: Callable[[], bool], subject: str) -> None:
        keep_going(self._session)
        backoff = Backoff()
        while not is_visible():
            backoff.pause(self._deadline)
            if self._deadline.expired:
                message = f"the cluster did not show {subject} for topic {self._name} {self._deadline.limit}"
                raise OperationFailed(message, "repeat the command")

    def _progress(self, noun: str, number: int, size_bytes: int) -> Iterator[Event]:
        self._done_bytes = min(self._done_bytes + size_bytes, self._total_bytes)
        if time.monotonic() - self._shown_s >= _PROGRESS_S:
            keep_going(self._session)
            self._shown_s = time.monotonic()
            yield Progressed(noun, number, len(self._selected.saved["partitions"]), self._done_bytes, self._total_bytes)


def _events(session: Session, arguments: RestoreArguments) -> RunningAction:
    name = arguments["topic"]["name"]
    records = restored_resource(name)
    outcomes = ExplainedOutcomes([Resource("topic", name), records])
    try:
        outcomes.sentences[records] = yield from _TopicRestore(session, arguments).events()
    except (OperationFailed, Declined) as error:  # the step is also about the schemas, which other topics still need
        return dict.fromkeys(outcomes, error)
    finally:
        session.deadline.renew()
    outcomes.seen[records] = {"point": arguments["source"]["following"] or arguments["source"]["base"]}
    return outcomes


@action(RESTORE)
def restore(session: Session, arguments: RestoreArguments, dry: bool) -> Outcomes | RunningAction:
    return {} if dry else _events(session, arguments)


def ruled_steps(step: Step, session: Session) -> Iterator[Step]:
    """Yield the ordinary steps with the lasting effects of a restore, for a site's rules."""
    if (topic := step.arguments.get("topic")) is None:
        return  # an undo in the preview of a rollback, which is planned and checked when it is reached
    existing = existing_topic(session, topic["name"])
    yield Step(create.name, step.sentence, topic)
    if existing and is_unfinished(existing) and not RestoreNote(existing).fields:
        final = {**dict.fromkeys(step.arguments["interim_configs"]), **topic["configs"]}
        yield Step(change_settings.name, step.sentence, config_arguments(Entity("topic", existing.name), final))
    for name, group in existing_groups(session, step.arguments["groups"]).items():
        yield Step(set_offsets.name, step.sentence, SetOffsetsArguments(group=name, type=group.kind, offsets=[]))
