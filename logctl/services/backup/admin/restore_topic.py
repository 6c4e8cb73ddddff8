"""Plans the restore of one topic: its final settings, its groups, and whether its name is free."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import BY_STEP, Resource, SnapshotRequest, Topic
from logctl.admin.changes.state_check import agrees
from logctl.admin.configs.losses import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, size_text, time_text
from logctl.admin.restoring.target import (
    KEPT_SETTINGS,
    TargetRecords,
    batch_settings,
    end_offsets,
    restored_resource,
    timestamp_settings,
)
from logctl.admin.topics.changes import CreateTopicArguments, create
from logctl.admin.wording import counted
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.group_states import named_groups
from logctl.client.admin.share_positions import group_obstacles
from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics
from logctl.client.deadline import now_ms
from logctl.client.positions import Range, ranges
from logctl.common.errors import Declined
from logctl.services.backup.admin.location import StoreLocation
from logctl.services.backup.admin.restore_groups import existing_groups, refuse_members
from logctl.services.backup.admin.restore_records import PartitionRecords, refuse_damage
from logctl.services.backup.admin.restore_run import RESTORE, RestoreArguments
from logctl.services.backup.admin.restore_target import (
    RestoreNote,
    existing_topic,
    is_unfinished,
    name_taken,
)
from logctl.services.backup.admin.unfinished import INTERIM_TIMESTAMP_LIMIT
from logctl.services.backup.admin.until_warnings import until_warnings
from logctl.services.backup.model.points import extents_of, total_bytes
from logctl.services.backup.model.retention import raised_limits
from logctl.services.backup.model.selection import TopicSource, select_topic
from logctl.services.backup.model.store import BackupStore


class TopicOptions(NamedTuple):
    """An empty value in `configs` drops a saved setting."""

    name: str | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = MappingProxyType({})
    with_groups: bool = True
    skip_damaged: bool = False


class TopicPlanner:
    def __init__(self, session: Session, store: BackupStore, source: TopicSource, options: TopicOptions) -> None:
        self._session, self._store, self._source, self._options = session, store, source, options
        self._name = options.name or source["topic"]
        self._selected = select_topic(source, store.index)
        self.saved = self._selected.saved
        self._extents = list(extents_of([self.saved]))
        self._warnings = list(self._selected.warnings)

    def plan(self, location: StoreLocation, request: str = "") -> Plan:
        """Return the plan. Raises Declined if the name is taken or a group has members, and OperationFailed."""
        name, session, title = self._name, self._session, f"restore topic {self._name}"
        self._check_objects()
        self._warnings += until_warnings(self._store, self._source, self._selected)
        existing = existing_topic(session, name)
        kinds = {group: saved["type"] for group, saved in self.saved["groups"].items() if self._options.with_groups}
        present = existing_groups(session, kinds)
        obstacles = group_obstacles(session.cluster, kinds, present, session.deadline)
        self._warnings += [f"group {group} is not restored: {reason}" for group, reason in obstacles.items()]
        groups = sorted(kinds.keys() - obstacles.keys())
        if existing and self._is_restored(existing, groups):
            self._refuse_trimmed(existing)
            self._refuse_other_settings(existing)
            return Plan(title, notes=(f"topic {name} was already restored, and is left as it is",))
        if existing:
            self._check_existing(existing)
        refuse_members({group: present[group] for group in groups if group in present})
        topic = self._final_topic(existing)
        arguments = RestoreArguments(
            store=location,
            source=self._source,
            topic=topic,
            interim_configs=self._interim_configs(existing),
            groups=groups,
            skip_damaged=self._options.skip_damaged,
            request=request,
        )
        state = {"partitions": topic["partitions"]}
        changes = (
            Change(Resource("topic", name), state if existing else None, state),
            Change(restored_resource(name), None, {BY_STEP: True}),
        )
        step = Step(
            RESTORE, self._sentence(topic, groups), arguments, about=tuple(change.resource for change in changes)
        )
        return Plan(title, changes, (step,), warnings=tuple(self._warnings), wants=SnapshotRequest((name,)))

    def _check_objects(self) -> None:
        for damage in self._store.absent(self._extents).values():
            if not self._options.skip_damaged:
                refuse_damage(damage)
            self._warnings.append(f"skipped: {damage.message}")

    def _is_restored(self, topic: Topic, groups: list[str]) -> bool:
        """Return whether this restore has finished. The newest point may by now be a backup of its unchanged result."""
        note = RestoreNote(topic)
        if topic.id_text == self.saved["id"] and self._source["until_ms"] is None:
            ends = [partition["end_offset"] for partition in self.saved["partitions"]]
            return note.fields.get("end_offsets") == ends == [end for _, end in self._ranges(topic)]
        return note.has_finished(self._source, groups)

    def _ranges(self, topic: Topic) -> list[Range]:
        places = sorted((topic.name, partition.number) for partition in topic.partitions)
        held = ranges(self._session.cluster, places, False, self._session.deadline)
        return [held[place] for place in places]

    def _refuse_trimmed(self, topic: Topic) -> None:
        if any(first for first, _ in self._ranges(topic)):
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

    def _check_existing(self, topic: Topic) -> None:
        """Refuse a topic that plainly has other records. The step compares all records."""
        cluster, deadline = self._session.cluster, self._session.deadline
        is_source = any(topic.topic_id) and topic.id_text == self.saved["id"]
        is_reshaped = self._options.replication_factor not in (None, topic.replication_factor)
        if topic.internal or is_source or is_reshaped or len(topic.partitions) != len(self.saved["partitions"]):
            raise name_taken(topic.name)
        is_open = is_unfinished(topic)
        for number, end in end_offsets(cluster, topic, deadline).items():
            on_damage = (lambda damage: None) if self._options.skip_damaged else refuse_damage
            first = next(PartitionRecords(self._store, self._selected, number, on_damage).batches(), None)
            if end and first:
                TargetRecords(cluster, (topic.name, number), (0, min(end, first.header.count)), deadline).expect(first)
            elif end or (first and not is_open):
                raise name_taken(topic.name)
        if not is_open:
            self._refuse_other_settings(topic)
            self._warnings.append(
                f"topic {topic.name} exists: it keeps its settings, and its records are only compared"
            )
        deadline.renew()

    def _interim_configs(self, existing: Topic | None) -> dict[str, str]:
        if existing:
            times = {
                name: value for name, value in (existing.configs or {}).items() if name.startswith("message.timestamp.")
            }
        else:
            times = dict.fromkeys(timestamp_settings(self._session, self._name), INTERIM_TIMESTAMP_LIMIT)
        # A batch that is encoded again may be compressed less well than by its producer.
        largest_bytes = 2 * max((extent["largest_batch_bytes"] for extent in self._extents), default=0)
        return {**times, **KEPT_SETTINGS, **batch_settings(largest_bytes)}

    def _final_topic(self, existing: Topic | None) -> CreateTopicArguments:
        saved, name, options = self.saved, self._name, self._options
        factor = options.replication_factor or min(saved["replication_factor"], len(self._session.cluster.brokers))
        factor = existing.replication_factor if existing else factor
        defaults = self._defaults(existing, factor)
        configs = {key: value for key, value in saved["effective"].items() if defaults.get(key) != value}
        configs |= saved["configs"]
        if factor < saved["replication_factor"]:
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
        for error in () if existing else filter(None, create(self._session, topic, True).values()):
            if error.kafka_name == "INVALID_CONFIG":
                error.hint = "replace a saved setting with --config NAME=VALUE, or drop it with --config NAME="
            raise error
        return topic

    def _defaults(self, existing: Topic | None, factor: int) -> Mapping[str, str]:
        """Return the values that the topic inherits in this cluster, as far as they are reported."""
        cluster, deadline = self._session.cluster, self._session.deadline
        if existing:
            configs = describe_settings(cluster, Entity("topic", self._name), deadline)
            return {
                entry.name: value for entry in configs if (value := inherited(entry) if entry.is_set else entry.value)
            }
        trial = create_topics(cluster, [TopicCreation(self._name, 1, factor or -1, {})], deadline, validate_only=True)
        return created.settings.values if isinstance(created := trial.get(self._name), CreatedTopic) else {}

    def _raised_limits(self, values: Mapping[str, str]) -> dict[str, str]:
        """Return a higher value for each retention limit that the records exceed, unless --config gives the limit."""
        raised = {}
        for setting, value in raised_limits(self.saved, values, now_ms()).items():
            limit = f"{setting}={values[setting]}"
            sentence = f"{limit} would delete restored records of topic {self._name} at once"
            if setting not in self._options.configs:
                raised[setting] = str(value)
                shown = duration_text(value) if setting == "retention.ms" else size_text(value)
                sentence += (
                    f", so the topic gets {setting}={value} ({shown}); when the old records may go, run "
                    f"`logctl config set --topic {self._name} {limit}`"
                )
            self._warnings.append(sentence)
        return raised

    def _sentence(self, topic: CreateTopicArguments, groups: list[str]) -> str:
        source, records = self._source, counted(sum(extent["records"] for extent in self._extents), "record")
        sentence = f"restore topic {source['topic']}" + (f" as {self._name}" if self._name != source["topic"] else "")
        sentence += f" from point {source['base'] or source['following']}"
        if source["following"]:
            sentence += f", with the records until {time_text(source['until_ms'])}"
        details = [f"up to {records} ({size_text(total_bytes(self._extents))})"]
        details += [f"{name}={value}" for name, value in sorted(topic["configs"].items())]
        return f"{sentence}: {', '.join(details)}" + (f"; set the offsets of {named_groups(groups)}" if groups else "")
