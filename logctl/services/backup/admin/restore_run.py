"""The step that restores one topic. It can be repeated from any point.

The topic is closed to other producers, gets the interim settings that its records need, and is recorded as unfinished.
The records follow and are read back, then the groups' offsets, and last the final settings. Records are appended only
after all the topic's records were compared with the backup.

With --replace, a topic that has other records is first sealed, and joined with the backup in the store (`joining.py`).
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.aims import unmet_remains
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import TopicChange
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Remains, RunningAction
from logctl.admin.changes.operation import Step
from logctl.admin.changes.snapshot import Resource, SnapshotRequest, Topic, observe_topics
from logctl.admin.changes.state_check import agrees
from logctl.admin.configs.changes import change_settings, config_arguments
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import SetOffsetsArguments, set_offsets
from logctl.admin.journal.applied import note_replaced_settings
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.closing import places_of
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.interim import RECORD_SETTINGS, UNFINISHED_SIGN, has_interim_settings, is_compacting
from logctl.admin.restoring.other_producers import OtherProducer
from logctl.admin.restoring.read_back import RecordsAltered, SettingsWatch, check_offsets, effective_settings
from logctl.admin.restoring.target import (
    OtherRecords,
    awaited_topic,
    restored_resource,
)
from logctl.admin.topics.changes import CreateTopicArguments, create
from logctl.admin.topics.delete_records import TrimArguments, trim
from logctl.client.admin.configs import Entity
from logctl.client.deadline import Backoff, now_ms
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed
from logctl.common.system import posix_shell
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.joining import RestoreContent, TopicJoin, content_of
from logctl.services.backup.admin.location import StoreLocation, open_backups
from logctl.services.backup.admin.replacing import (
    delete_successor,
    make_room,
    pending_cuts,
    refuse_producers,
    save_successor,
)
from logctl.services.backup.admin.restore_advice import replace_command, replace_hint
from logctl.services.backup.admin.restore_copy import RestoredPartition, TopicCopy
from logctl.services.backup.admin.restore_groups import (
    RestoreConsumers,
    existing_groups,
    move_groups,
    unmoved_groups,
    with_readers,
)
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.admin.restore_records import BACKUP_DAMAGED, PartitionRecords, refuse_damage
from logctl.services.backup.admin.restore_settings import SettingsChoice, changes_to, settings_text
from logctl.services.backup.admin.restore_target import (
    RestoreNote,
    TargetCheck,
    TargetState,
    existing_topic,
    is_unfinished,
    raise_first,
    used_topic,
)
from logctl.services.backup.model.points import extents_of, total_bytes
from logctl.services.backup.model.retention import raised_limits
from logctl.services.backup.model.selection import TopicSource
from logctl.services.backup.model.store import BackupDamaged

RESTORE: Final = "backup-topic.restore"


class RestoreArguments(TypedDict):
    store: StoreLocation
    source: TopicSource
    topic: CreateTopicArguments  # with the final settings
    interim_configs: dict[str, str]
    groups: list[str]
    skip_damaged: bool
    request: str  # equal for repetitions of a command
    readers: NotRequired[dict[str, str]]  # the type of each of the groups that reads the existing topic
    fills: NotRequired[bool]  # an empty topic gets the saved settings
    continues: NotRequired[bool]  # so does a topic with only the first records, and no entry of a restore
    replace: NotRequired[bool]
    replace_command: NotRequired[str]
    lacks: NotRequired[list[str]]  # records of the topic that its backups have missed
    raised_from: NotRequired[dict[str, str]]  # the retention limits that would have deleted the records


def final_changes(arguments: RestoreArguments) -> dict[str, str | None]:
    """Return the changes of settings that end a restore."""
    return changes_to(arguments["topic"]["configs"])


class _TopicRestore:
    def __init__(self, session: Session, arguments: RestoreArguments) -> None:
        self._session, self._cluster, self._deadline = session, session.cluster, session.deadline
        self._arguments, self._name = arguments, arguments["topic"]["name"]
        self._replaces = arguments.get("replace", False)
        self._store = open_backups(arguments["store"], session)
        self._existing = existing_topic(session, self._name)
        self._was_closed = bool(self._existing and marker_of(self._existing.configs or {}))
        self._content = self._read_content()
        self._guard = RestoreGuard(self._cluster, self._name, self._deadline)
        self._consumers = RestoreConsumers(session, self._name, arguments["groups"], self._guard.protection)
        self._skipped: dict[str, None] = {}
        self._ledger = RestoreLedger(self._cluster, self._store.objects)
        self._is_unfinished = self._existing is not None and is_unfinished(self._existing, self._ledger)
        self._interim = arguments["interim_configs"]
        self._watch: SettingsWatch | None = None

    def events(self) -> Generator[Event, None, str]:
        """Restore the topic, and return the sentence that reports the result."""
        try:
            return (yield from self._restore())
        except KeyboardInterrupt, GeneratorExit:
            self._guard.interrupted(is_unfinished=self._is_unfinished)
            raise
        except LogctlError as error:
            self._name_changed_settings(error)
            self._guard.stopped(self._with_way_out(error))
            error.args = (error.with_hint(),)  # the report of several topics lists their errors as text, without hints
            raise

    def _restore(self) -> Generator[Event, None, str]:
        session, existing, content = self._session, self._existing, self._content
        if existing and RestoreNote(existing).has_finished(content.source, self._arguments["groups"]):
            return f"topic {self._name} was already restored"
        if self._is_unfinished:
            self._guard.resume()
            self._was_closed |= self._guard.is_closed
        self._consumers.refuse_readers(existing)
        if existing is None:
            self._create()
            return (yield from self._write())
        check = TargetCheck(session, existing, self._records, content.start_offsets)
        state = check.state(content.partition_count, self._ledger, self._guard.protection)
        try:
            if state is TargetState.USED:
                raise used_topic(existing, content.partition_count)
            if len(existing.partitions) < content.partition_count:
                refuse_producers(session, existing, content.partition_count, self._guard.protection)
            if state is not TargetState.ALIKE:
                self._consumers.refuse_readers(existing)  # members may have joined since the first check
                self._close(existing)
            return (yield from self._write())
        except (OtherRecords, OtherProducer) as error:
            self._name_changed_settings(error)
            if not self._replaces:
                if self._is_unfinished and not self._was_closed:
                    self._guard.open()  # producers were using the topic before this run
                raise
        yield from self._replace(awaited_topic(self._cluster, self._name, self._deadline))
        return (yield from self._write())

    def _read_content(self) -> RestoreContent:
        content = content_of(
            self._store, self._arguments["source"], self._name, self._existing, replaces=self._replaces
        )
        saved = with_readers(content.selected.saved, self._arguments.get("readers", {}))
        return content._replace(selected=content.selected._replace(saved=saved))

    def _interim_configs(self, existing: Topic | None) -> dict[str, str]:
        """Return all settings of the topic while it is written. The preview has not seen a joined point's records."""
        if self._content.source != self._arguments["source"]:
            self._extend_interim(existing, trims=True)
        return {**self._arguments["topic"]["configs"], **self._interim}

    def _extend_interim(self, existing: Topic | None, *, trims: bool = False, lacks_keys: bool = False) -> None:
        topic = self._arguments["topic"]
        choice = SettingsChoice(self._session, topic, existing)
        needed = choice.interim(
            self._store, self._content.selected, topic["configs"], trims=trims, lacks_keys=lacks_keys
        )
        self._interim = self._interim | needed | (UNFINISHED_SIGN if has_interim_settings(self._interim) else {})

    def _create(self) -> None:
        configs = self._guard.before_creation(self._interim_configs(None))
        raise_first(create(self._session, {**self._arguments["topic"], "configs": configs}, False))
        self._begin(configs)
        self._guard.close()

    def _close(self, topic: Topic) -> None:
        """Prepare an existing topic for the records. A restore that continues keeps its producer."""
        if not self._is_unfinished or pending_cuts(self._session, topic, self._content):
            RestoreNote(topic).forget()
        changes = changes_to(self._interim_configs(topic))
        try:
            self._guard.close(changes)
        except OtherProducer:
            self._begin(changes)
            raise
        self._begin(changes)
        make_room(self._session, topic, self._content)

    def _begin(self, configs: Mapping[str, str | None]) -> None:
        """Wait for the interim settings, record the restore as unfinished, and watch the settings from then on."""
        self._is_unfinished = True
        topic = self._await_settings({name: configs[name] for name in RECORD_SETTINGS if name in configs})
        final = final_changes(self._arguments)
        self._ledger.begin(topic, {name: final.get(name) for name in self._interim})
        self._watch = SettingsWatch(self._cluster, topic, self._deadline, self._arguments["topic"]["configs"])

    def _name_changed_settings(self, error: LogctlError) -> None:
        """End the watch of the settings, and add what another client has changed to the error."""
        watch, self._watch = self._watch, None
        if watch:
            watch.explain(error)

    def _read_back(self, topic: Topic, copy: TopicCopy, partitions: Sequence[RestoredPartition]) -> int:
        """Check the offsets and the settings, and return how many offsets the topic's planned retention has deleted."""
        if not self._watch:
            return 0
        written = {
            number: (held.first, partitions[number].appender.end_offset) for number, held in enumerate(copy.ranges)
        }
        may_expire = bool(raised_limits(self._content.selected.saved, self._watch.values, now_ms()))
        expired = check_offsets(self._cluster, topic, written, self._deadline, may_expire=may_expire)
        self._watch.check()
        self._watch = None
        return expired

    def _record_end(self, topic: Topic) -> Iterator[Event]:
        try:
            self._ledger.end(topic)
        except LogctlError as error:
            message = f"topic {self._name} is complete, but still counts as an unfinished restore: {error.message}"
            hint = f"with the right to write there, run {Command(t'backup restore --topic {self._name} --give-up')}"
            yield Remains(warning("restore-not-ended", message, hint), fails=False)

    def _replace(self, topic: Topic) -> Iterator[Event]:
        """Move the topic's records into a joined point, and leave the topic empty and closed."""
        session, count = self._session, self._content.partition_count
        refuse_producers(session, topic, count, self._guard.protection)
        self._consumers.refuse_readers(topic)
        try:
            self._guard.seal()
            successor = yield from save_successor(session, self._arguments["store"], self._name)
            join = TopicJoin(session, self._store, self._content, successor, self._on_damage)
            if not self._is_unfinished:  # a stopped restore leaves its records among those of other producers
                join.refuse_merged()
            join.commit()
        except LogctlError:
            if not (self._is_unfinished and self._was_closed):
                with suppress(LogctlError):  # the error then says that the topic stays closed
                    self._guard.open()
            raise
        self._content = self._read_content()
        point_id = self._content.source["base"]
        session.front_end.note(f"saved the old and the new records of topic {self._name} in backup point {point_id}")
        if len(topic.partitions) > count:
            self._consumers.refuse_members()  # the offsets of a deleted topic are not withheld
            delete_successor(session, topic, self._content)
            self._is_unfinished = True
            self._create()
        else:
            self._close(topic)

    def _write(self) -> Generator[Event, None, str]:
        """Complete the records, set the groups' offsets, and open the topic."""
        arguments, saved = self._arguments, self._content.selected.saved
        topic = awaited_topic(self._cluster, self._name, self._deadline, self._content.partition_count)
        copy = TopicCopy(self._session, topic, self._records, total_bytes(extents_of([saved])), self._watch)
        try:
            partitions = yield from copy.events(self._guard)
        except LogctlError as error:
            may_lack_key = error.kafka_name == "INVALID_RECORD" and "cleanup.policy" not in self._interim
            if not (may_lack_key and self._watch and is_compacting(self._watch.values)):
                raise
            self._watch.check()
            self._suspend_compaction(topic)
            return (yield from self._write())
        expired = self._read_back(topic, copy, partitions)
        groups = move_groups(
            self._session,
            topic,
            {name: saved["groups"][name] for name in arguments["groups"]},
            partitions,
            overwrites=self._is_unfinished,
            is_new=self._existing is None,
        )
        if was_unfinished := self._is_unfinished:
            self._guard.open(final_changes(arguments))
            self._is_unfinished = False
        yield from self._record_end(topic)
        if was_unfinished:
            self._await_settings(final_changes(arguments))
            if self._existing:
                yield from unmoved_groups(self._session, self._name, arguments["groups"])
        yield from groups.remains
        if expired:
            message = f"the retention of topic {self._name} has already deleted up to {counted(expired, 'record')}"
            yield unmet_remains(warning("restore-expired", message, topic=self._name), self._session)
        for text in arguments.get("lacks", ()):
            message = f"topic {self._name} lacks records: {text}"
            yield unmet_remains(warning("restore-incomplete", message, topic=self._name), self._session)
        for message in self._skipped:
            yield Remains(warning(BACKUP_DAMAGED, f"topic {self._name} lacks records: {message}"), fails=True)
        if not self._skipped:
            RestoreNote(topic).save(
                finished=self._content.source,
                groups=arguments["groups"],
                first_offsets=[first for first, _ in copy.ranges],
                end_offsets=[partition.appender.end_offset for partition in partitions],
            )
        records = counted(sum(partition.records.count for partition in partitions), "record")
        offsets = f"the offsets of {counted(len(groups.names), 'group')}"
        if not was_unfinished:
            return f"topic {self._name} already has the backup's {records}; restored {offsets}"
        return f"restored {records} and {offsets} to topic {self._name}"

    def _suspend_compaction(self, topic: Topic) -> None:
        """Admit records without a key. The preview has read only the first batch of each partition."""
        self._watch = None
        self._extend_interim(topic, lacks_keys=True)
        self._close(topic)
        self._session.front_end.note(
            f"topic {self._name} has refused a record, as a compacted topic does if the key is missing; "
            f"until the last record is written: {settings_text(self._interim)}"
        )

    def _records(self, number: int) -> PartitionRecords:
        return PartitionRecords(self._store, self._content.selected, number, self._on_damage)

    def _on_damage(self, damage: BackupDamaged) -> None:
        if not (self._arguments["skip_damaged"] or BACKUP_DAMAGED in self._session.allowed):
            refuse_damage(damage)
        self._skipped[damage.message] = None

    def _await_settings(self, configs: Mapping[str, str | None]) -> Topic:
        """Return the topic once it shows these settings, except for those that its brokers do not have."""
        cluster, deadline, name = self._cluster, self._deadline, self._name
        keep_going(self._session)
        patience, backoff = deadline.at_most(deadline.timeout_s), Backoff()
        while True:
            snapshot = observe_topics(cluster, SnapshotRequest((name,), configs=True), deadline)
            lacking = list(configs) or ["its settings"]
            if (topic := snapshot.topics.get(name)) and topic.configs is not None:
                lacking = [key for key in configs if not agrees(topic.configs, {key: configs[key]}, snapshot.types)]
                if not lacking or effective_settings(cluster, name, deadline).keys().isdisjoint(lacking):
                    for key in set(lacking) - self._interim.keys():
                        cluster.warn_operator(f"this cluster ignores {key} of topic {name}")
                    return topic
            backoff.pause(patience)
            keep_going(self._session)
            if patience.expired:
                raise OperationFailed(
                    f"topic {name} did not show the restore's values of {', '.join(lacking)} {patience.limit}",
                    "pause any tool that manages the topic's settings; drop a setting that the cluster ignores with "
                    "--config NAME=",
                )

    def _with_way_out(self, error: LogctlError) -> LogctlError:
        """Add the topic's state, and the command that finishes the restore, to the error's hint."""
        arguments, hints = self._arguments, [error.hint]
        if isinstance(error, OtherRecords | OtherProducer):
            new_name = None if self._name == arguments["source"]["topic"] else self._name
            if words := posix_shell.split(arguments.get("replace_command", ""))[1:]:
                command = Command(t"{words}")
            else:
                command = replace_command(self._session, arguments["store"], arguments["source"], name=new_name)
            hints = [replace_hint(command)]
        elif self._is_unfinished and not isinstance(error, RecordsAltered):
            hints.append(f"{Command('audit resume last')} continues the restore")
        if self._is_unfinished:
            hints.append(
                f"topic {self._name} is an unfinished restore: records and the offsets of groups may be missing"
            )
        error.hint = "; ".join(filter(None, hints))
        return error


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


def _restored_topic(arguments: RestoreArguments) -> TopicChange:
    """Return the topic that the restore creates, with its final settings. The undo of a saved deletion names only its
    point, and gets these arguments when the undo is planned."""
    if "topic" not in arguments:
        return TopicChange()
    return TopicChange(created=arguments["topic"], keeps_existing=True)


@action(RESTORE, topic_change=_restored_topic, explains_errors=True)
def restore(session: Session, arguments: RestoreArguments, dry: bool) -> Outcomes | RunningAction:
    if not dry and (earlier := arguments.get("raised_from")):
        note_replaced_settings(session.cluster, arguments["topic"]["name"], earlier)
    return {} if dry else _events(session, arguments)


def _changes_settings(step: Step, session: Session, topic: Topic) -> bool:
    """Return whether the step sets the settings of an existing topic whose restore this machine has not begun."""
    if step.arguments.get("fills") or step.arguments.get("continues"):
        return True
    ledger = RestoreLedger(session.cluster, open_backups(step.arguments["store"], session).objects)
    return is_unfinished(topic, ledger) and not RestoreNote(topic).fields


def ruled_steps(step: Step, session: Session) -> Iterator[Step]:
    """Yield the ordinary steps with the lasting effects of a restore, for a site's rules."""
    if (topic := step.arguments.get("topic")) is None:
        return  # an undo in the preview of a rollback, which is planned and checked when it is reached
    existing = existing_topic(session, topic["name"])
    yield Step(create.name, step.sentence, topic)
    if existing and step.arguments.get("replace"):
        yield Step(trim.name, step.sentence, TrimArguments(cuts=[[*place, 0] for place in places_of(existing)]))
    if existing and _changes_settings(step, session, existing):
        own = existing.configs or {}
        final = {name: value for name, value in changes_to(topic["configs"]).items() if value or name in own}
        yield Step(change_settings.name, step.sentence, config_arguments(Entity("topic", existing.name), final))
    for name, group in existing_groups(session, step.arguments["groups"]).items():
        yield Step(set_offsets.name, step.sentence, SetOffsetsArguments(group=name, type=group.kind, offsets=[]))
