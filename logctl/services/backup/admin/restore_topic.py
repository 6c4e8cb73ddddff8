"""Plans the restore of one topic: its final settings, its groups, and what becomes of an existing topic."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import BY_STEP, Resource, SnapshotRequest, Topic
from logctl.admin.changes.state_check import agrees
from logctl.admin.configs.changes import alter_settings
from logctl.admin.configs.inheritance import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, size_text, time_text
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.guard import Protection, choose_protection
from logctl.admin.restoring.interim import INTERIM_TIMESTAMP_LIMIT, KEPT_SETTINGS
from logctl.admin.restoring.target import (
    restored_resource,
    timestamp_settings,
    timestamp_settings_among,
)
from logctl.admin.topics.changes import CreateTopicArguments, create
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.group_states import named_groups
from logctl.client.admin.share_positions import group_obstacles
from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics
from logctl.client.deadline import now_ms
from logctl.client.names import TEAM_TOPICS
from logctl.common.errors import AccessDenied, Declined, LogctlError
from logctl.common.system import shell_words
from logctl.services.backup.admin.joining import content_of
from logctl.services.backup.admin.location import StoreLocation
from logctl.services.backup.admin.replacing import refuse_producers
from logctl.services.backup.admin.restore_advice import (
    bare_replace_command,
    in_place_warnings,
    replace_hint,
    replacement_sentence,
)
from logctl.services.backup.admin.restore_groups import RestoreConsumers, existing_groups, topic_readers
from logctl.services.backup.admin.restore_records import PartitionRecords, refuse_damage
from logctl.services.backup.admin.restore_run import RESTORE, RestoreArguments, final_changes
from logctl.services.backup.admin.restore_target import (
    RestoreNote,
    TargetState,
    existing_topic,
    name_taken,
    partition_ranges,
    target_state,
    used_topic,
)
from logctl.services.backup.admin.until_warnings import until_warnings
from logctl.services.backup.model.points import extents_of, total_bytes
from logctl.services.backup.model.retention import raised_limits
from logctl.services.backup.model.selection import TopicSource
from logctl.services.backup.model.store import BackupStore


class TopicOptions(NamedTuple):
    """An empty value in `configs` drops a saved setting."""

    name: str | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = MappingProxyType({})
    with_groups: bool = True
    skip_damaged: bool = False

    def command_arguments(self) -> dict[str, object]:
        """Return the options as arguments of `backup restore`."""
        return {
            "name": self.name,
            "replication_factor": self.replication_factor,
            "config": self.configs,
            "no_groups": not self.with_groups,
            "skip_damaged": self.skip_damaged,
        }


class TopicPlanner:
    def __init__(
        self,
        session: Session,
        store: BackupStore,
        source: TopicSource,
        options: TopicOptions,
        *,
        replaces: bool = False,
    ) -> None:
        self._session, self._store, self._source, self._options = session, store, source, options
        self._name, self._replaces = options.name or source["topic"], replaces
        self._existing = existing_topic(session, self._name)
        self._content = content_of(store, source, self._name, self._existing, replaces=replaces)
        self.saved = self._content.selected.saved
        self._extents = list(extents_of([self.saved]))
        self._warnings = list(self._content.selected.warnings)
        self.left_out: list[str] = []
        self._raised_from: dict[str, str] = {}

    def plan(self, location: StoreLocation, request: str = "") -> Plan:
        """Return the plan. Raises Declined if the name is taken or clients must stop first, and OperationFailed."""
        name, session, existing = self._name, self._session, self._existing
        self._check_objects()
        self._warnings += until_warnings(self._store, self._content.source, self._content.selected)
        groups = self._restorable({group: saved["type"] for group, saved in self.saved["groups"].items()})
        if existing and self._is_restored(existing, list(groups)):
            self._refuse_trimmed(existing)
            self._refuse_other_settings(existing)
            return Plan(f"restore topic {name}", notes=(f"topic {name} was already restored, and is left as it is",))
        command = bare_replace_command(session, location, self._source, **self._options.command_arguments())
        state = self._checked_state(existing, command) if existing else None
        is_taken_over = existing is not None and (self._replaces or state is not TargetState.ALIKE)
        readers = self._readers() if is_taken_over else {}
        protection = choose_protection(session.cluster, name, session.deadline)
        self._check_consumers(groups | readers, protection)
        kept = existing if existing and len(existing.partitions) <= self._content.partition_count else None
        arguments = RestoreArguments(
            store=location,
            source=self._source if existing else self._content.source,
            topic=self._final_topic(kept),
            interim_configs=self._interim_configs(),
            groups=sorted(groups | readers),
            skip_damaged=self._options.skip_damaged,
            request=request,
            readers=readers,
            fills=state is TargetState.EMPTY,
            replace=self._replaces and existing is not None,
            replace_command=shell_words.to_stored(command),
            raised_from=self._raised_from,
        )
        if existing and state is TargetState.USED:
            refuse_producers(session, existing, self._content.partition_count, protection)
        if existing and is_taken_over:
            self._warnings += in_place_warnings(existing, self.saved, final_changes(arguments))
        self._warnings += self._group_warnings(groups)
        summary = (protection.sentence(name, seals=arguments["replace"]),) if is_taken_over or not existing else ()
        if protection.by_brokers:
            return self._plan_of(arguments)._replace(summary=summary)
        self._warnings += summary  # -y prints no summary
        return self._plan_of(arguments)

    def _check_consumers(self, groups: Mapping[str, str], protection: Protection) -> None:
        consumers = RestoreConsumers(self._session, self._name, groups, protection)
        self._warnings += consumers.warnings(groups)
        try:
            consumers.check_plan(self._existing, is_copy=self._name != self._source["topic"])
        except Declined as error:
            if not (protection.by_brokers or protection.denied):
                error.hint += f". Also stop the producers of topic {self._name}, which this cluster cannot keep out"
            raise

    def _plan_of(self, arguments: RestoreArguments) -> Plan:
        name, existing, count = self._name, self._existing, self._content.partition_count
        sentence, risk = self._sentence(arguments["topic"], arguments["groups"]), Risk.SAFE
        if existing and self._replaces:
            sentence += f"; {replacement_sentence(existing, partition_ranges(self._session, existing), count)}"
            risk = Risk.DESTRUCTIVE
        elif arguments["fills"]:
            sentence += "; the topic exists without records, and is filled"
        before = {"partitions": len(existing.partitions)} if existing else None
        changes = [Change(restored_resource(name), None, {BY_STEP: True})]
        if not before or before["partitions"] <= count:  # a resume must accept that a larger topic is deleted
            changes.insert(0, Change(Resource("topic", name), before, {"partitions": count}))
        step = Step(RESTORE, sentence, arguments, risk, tuple(change.resource for change in changes))
        warnings, wants = tuple(dict.fromkeys(self._warnings)), SnapshotRequest((name,))
        return Plan(f"restore topic {name}", tuple(changes), (step,), warnings=warnings, wants=wants)

    def _restorable(self, kinds: Mapping[str, str]) -> dict[str, str]:
        """Return the groups, with their types, whose offsets are to be set and can be set."""
        if not self._options.with_groups:
            return {}
        session = self._session
        obstacles = group_obstacles(session.cluster, kinds, existing_groups(session, kinds), session.deadline)
        self.left_out += [f"group {group} is not restored: {reason}" for group, reason in obstacles.items()]
        self._warnings += self.left_out
        return {group: kind for group, kind in kinds.items() if group not in obstacles}

    def _readers(self) -> dict[str, str]:
        """Return the groups of the existing topic that get offsets."""
        readers = topic_readers(self._session, self._name)
        if readers and not self._options.with_groups:
            self._warnings.append(f"with --no-groups, {named_groups(readers)} may skip records of topic {self._name}")
        elif unsaved := sorted(readers.keys() - self.saved["groups"].keys()):
            self._warnings.append(
                f"the backup has no offsets of {named_groups(unsaved)}, which will read topic {self._name} "
                "from its beginning"
            )
        return self._restorable(readers)

    def _group_warnings(self, groups: Collection[str]) -> Iterator[str]:
        if groups and self._existing and self._replaces:
            yield f"groups go back to their saved offsets, and so read the new records of topic {self._name} again"
        if self._name != self._source["topic"] and (live := existing_groups(self._session, groups)):
            yield (
                f"{named_groups(live)} will also have offsets in the copy {self._name}, whose unread records then "
                "count as lag; add --no-groups unless the consumers are to move to the copy"
            )

    def _check_objects(self) -> None:
        for damage in self._store.absent(self._extents).values():
            if not self._options.skip_damaged:
                refuse_damage(damage)
            self._warnings.append(f"skipped: {damage.message}")

    def _is_restored(self, topic: Topic, groups: list[str]) -> bool:
        """Return whether this restore has finished. The newest point may by now be a backup of its unchanged result."""
        note = RestoreNote(topic)
        is_whole = self._source["until_ms"] is None and "end_offsets" not in self._source
        if topic.id_text == self.saved["id"] and is_whole:
            ends = [partition["end_offset"] for partition in self.saved["partitions"]]
            return note.fields.get("end_offsets") == ends == [end for _, end in partition_ranges(self._session, topic)]
        return note.has_finished(self._content.source, groups)

    def _refuse_trimmed(self, topic: Topic) -> None:
        starts = dict(enumerate(RestoreNote(topic).fields.get("first_offsets", ())))
        if any(
            held.first > starts.get(number, 0) for number, held in enumerate(partition_ranges(self._session, topic))
        ):
            raise Declined(
                f"topic {topic.name} was restored before, but records have since been trimmed or have expired",
                name_taken(topic.name).hint,
            )

    def _refuse_other_settings(self, topic: Topic) -> None:
        """Refuse the options that a finished topic does not meet, because a restore leaves its settings alone."""
        if self._options.replication_factor not in (None, topic.replication_factor):
            raise name_taken(topic.name)
        if not agrees(topic.configs, {name: value or None for name, value in self._options.configs.items()}, {}):
            raise Declined(
                f"topic {topic.name} already exists with other settings than --config gives",
                f"change them with `logctl config set --topic {topic.name}`, or restore with --as NAME",
            )

    def _checked_state(self, topic: Topic, command: str) -> TargetState:
        """Refuse a topic that plainly cannot take the records. The step compares all records."""
        content, factor = self._content, self._options.replication_factor
        if topic.internal and topic.name not in TEAM_TOPICS:
            raise name_taken(topic.name)
        if any(topic.topic_id) and topic.id_text == self.saved["id"]:
            raise Declined(
                f"topic {topic.name} already exists, and is the topic that was saved", name_taken(topic.name).hint
            )
        if self._replaces and not any(topic.topic_id):
            raise Declined("--replace needs topic ids, which this cluster lacks", name_taken(topic.name).hint)
        if factor not in (None, topic.replication_factor) and len(topic.partitions) <= content.partition_count:
            raise Declined(
                f"topic {topic.name} already exists with replication factor {topic.replication_factor}",
                f"first run `logctl topic alter {topic.name} --replication-factor {factor}`",
            )
        on_damage = (lambda damage: None) if self._options.skip_damaged else refuse_damage
        partitions = [
            PartitionRecords(self._store, content.selected, number, on_damage)
            for number in range(content.partition_count)
        ]
        state = target_state(self._session, topic, partitions, content.start_offsets)
        if state is TargetState.USED and not self._replaces:
            raise used_topic(topic, content.partition_count, replace_hint(self._session.target, command))
        if state is TargetState.ALIKE:
            self._refuse_other_settings(topic)
            unless = ", unless they differ" if self._replaces else ""
            self._warnings.append(
                f"topic {topic.name} exists: it keeps its settings, and its records are only compared{unless}"
            )
        self._session.deadline.renew()
        return state

    def _interim_configs(self) -> dict[str, str]:
        if self._existing:
            known = describe_settings(self._session.cluster, Entity("topic", self._name), self._session.deadline)
            times = timestamp_settings_among([entry.name for entry in known])
        else:
            times = timestamp_settings(self._session, self._name)
        return {**dict.fromkeys(times, INTERIM_TIMESTAMP_LIMIT), **KEPT_SETTINGS, **self._content.batch_settings}

    def _final_topic(self, kept: Topic | None) -> CreateTopicArguments:
        """Return the topic as the restore leaves it. `kept`: the existing topic, unless that topic is deleted."""
        saved, name, options = self.saved, self._name, self._options
        factor = options.replication_factor or min(saved["replication_factor"], len(self._session.cluster.brokers))
        factor = kept.replication_factor if kept else factor
        defaults = self._defaults(factor)
        configs = {key: value for key, value in saved["effective"].items() if defaults.get(key) != value}
        configs |= saved["configs"]
        if factor < saved["replication_factor"]:
            if not kept:
                self._warnings.append(
                    f"restored topics get replication factor {factor} in place of {saved['replication_factor']}"
                )
            if int(configs.get("min.insync.replicas", 0)) > factor:
                configs["min.insync.replicas"] = str(factor)
        configs = {
            key: value for key, value in {**configs, **options.configs}.items() if options.configs.get(key) != ""
        }
        configs |= self._raised_limits({**defaults, **configs})
        topic = CreateTopicArguments(
            name=name,
            partitions=len(saved["partitions"]),
            replication_factor=factor or None,
            configs=configs,
            assignment=[],
        )
        for error in filter(None, self._validated(topic)):
            if error.kafka_name == "INVALID_CONFIG":
                error.hint = "replace a saved setting with --config NAME=VALUE, or drop it with --config NAME="
            raise error
        return topic

    def _validated(self, topic: CreateTopicArguments) -> Iterable[LogctlError | None]:
        """Return the cluster's objections to the final topic."""
        session = self._session
        if not self._existing:
            return create(session, topic, True).values()
        refusals = alter_settings(
            session.cluster, {Entity("topic", self._name): topic["configs"]}, session.deadline, True
        )
        return [error for error in refusals.values() if not isinstance(error, AccessDenied)]

    def _defaults(self, factor: int) -> Mapping[str, str]:
        """Return the values that the topic inherits in this cluster, as far as they are reported."""
        cluster, deadline = self._session.cluster, self._session.deadline
        # An existing topic may not show the default behind its own value, so a creation is validated in any case.
        name = f"{self._name[:240]}-defaults" if self._existing else self._name
        trial = create_topics(cluster, [TopicCreation(name, 1, factor or -1, {})], deadline, validate_only=True)
        defaults = dict(created.settings.values) if isinstance(created := trial.get(name), CreatedTopic) else {}
        for entry in describe_settings(cluster, Entity("topic", self._name), deadline) if self._existing else ():
            if value := inherited(entry) if entry.is_set else entry.value:
                defaults[entry.name] = value
        return defaults

    def _raised_limits(self, values: Mapping[str, str]) -> dict[str, str]:
        """Return a higher value for each retention limit that the records exceed, unless --config gives the limit."""
        raised = {}
        for setting, value in raised_limits(self.saved, values, now_ms()).items():
            limit = f"{setting}={values[setting]}"
            sentence = f"{limit} would delete restored records of topic {self._name} at once"
            if setting not in self._options.configs:
                raised[setting], self._raised_from[setting] = str(value), values[setting]
                shown = duration_text(value) if setting == "retention.ms" else size_text(value)
                sentence += (
                    f", so the topic gets {setting}={value} ({shown}); when the old records may go, run "
                    f"`logctl config set --topic {self._name} {limit}`"
                )
            self._warnings.append(sentence)
        return raised

    def _sentence(self, topic: CreateTopicArguments, groups: list[str]) -> str:
        source, records = self._content.source, counted(sum(extent["records"] for extent in self._extents), "record")
        sentence = f"restore topic {source['topic']}" + (f" as {self._name}" if self._name != source["topic"] else "")
        sentence += f" from point {source['base'] or source['following']}"
        if source["following"]:
            sentence += f", with the records until {time_text(source['until_ms'])}"
        for number, end in source.get("end_offsets", {}).items():
            sentence += f", partition {number} before offset {end}"
        details = [f"up to {records} ({size_text(total_bytes(self._extents))})"]
        details += [f"{name}={value}" for name, value in sorted(topic["configs"].items())]
        return f"{sentence}: {', '.join(details)}" + (f"; set the offsets of {named_groups(groups)}" if groups else "")
