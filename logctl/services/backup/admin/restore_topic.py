"""Plans the restore of one topic: its final settings, its groups, and what becomes of an existing topic."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from functools import partial
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.acls.rules import lacks_operation
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import BY_STEP, Resource, SnapshotRequest, Topic
from logctl.admin.changes.state_check import agrees
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text, time_text
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.denials import check_may_lift
from logctl.admin.restoring.guard import Protection, choose_protection
from logctl.admin.restoring.interim import RECORD_SETTINGS, UNFINISHED_SIGN, has_interim_settings
from logctl.admin.restoring.target import restored_resource
from logctl.admin.topics.changes import CreateTopicArguments
from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.group_states import named_groups
from logctl.client.admin.share_positions import group_obstacles
from logctl.client.names import RULES_TOPIC, TEAM_TOPICS
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined
from logctl.common.system import posix_shell
from logctl.services.backup.admin.joining import content_of
from logctl.services.backup.admin.location import StoreLocation
from logctl.services.backup.admin.replacing import refuse_producers
from logctl.services.backup.admin.restore_advice import (
    fewer_replicas,
    in_place_warnings,
    replace_command,
    replace_hint,
    replacement_sentence,
    state_file_warnings,
)
from logctl.services.backup.admin.restore_groups import RestoreConsumers, existing_groups, topic_readers
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.admin.restore_records import BACKUP_DAMAGED, PartitionRecords, sound_point_advice
from logctl.services.backup.admin.restore_run import RESTORE, RestoreArguments, final_changes
from logctl.services.backup.admin.restore_settings import SettingsChoice, check_seal_right, settings_text
from logctl.services.backup.admin.restore_target import (
    RestoreNote,
    TargetCheck,
    TargetState,
    existing_topic,
    is_unfinished,
    name_taken,
    partition_ranges,
    used_topic,
)
from logctl.services.backup.admin.until_warnings import until_warnings
from logctl.services.backup.model.points import extents_of, total_bytes
from logctl.services.backup.model.selection import TopicSource
from logctl.services.backup.model.store import BackupDamaged, BackupStore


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


def _other_settings(topic: Topic, final: Mapping[str, str]) -> Iterator[Consequence]:
    """Yield a warning if a topic that has all its records may have been left with interim settings."""
    own = (topic.configs or {}).items()
    if other := {name: value for name, value in own if name in RECORD_SETTINGS and final.get(name) != value}:
        yield (
            warning(
                "restore-keeps-settings",
                f"topic {topic.name} has {settings_text(other)}, unlike the backup; if a stopped restore has left "
                f"that, correct it with {Command(t'config set --topic {topic.name}')}",
                topic=topic.name,
            )
        )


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
        self._warnings = [
            warning("restore-ends-early", text, topic=self._name) for text in self._content.selected.warnings
        ]
        self.left_out: list[Consequence] = []
        self.needed_bytes = 0
        """The size of all replicas that the plan writes; 0 for a restore that only compares or continues."""
        self._ledger = RestoreLedger(session.cluster, store.objects)

    def plan(self, location: StoreLocation, request: str = "") -> Plan:
        """Return the plan. Raises Declined if the name is taken or clients must stop first, and OperationFailed."""
        name, session, existing = self._name, self._session, self._existing
        self._check_objects()
        inexact = until_warnings(self._store, self._content.source, self._content.selected)
        self._warnings += (warning("until-inexact", text, topic=name) for text in inexact)
        groups = self._restorable({group: saved["type"] for group, saved in self.saved["groups"].items()})
        if existing and self._is_restored(existing, list(groups)):
            self._refuse_trimmed(existing)
            self._refuse_other_settings(existing)
            return Plan(f"restore topic {name}", notes=(f"topic {name} was already restored, and is left as it is",))
        command = replace_command(session, location, self._source, **self._options.command_arguments())
        protection = choose_protection(session.cluster, name, session.deadline)
        state = self._checked_state(existing, command, protection) if existing else None
        is_taken_over = existing is not None and (self._replaces or state is not TargetState.ALIKE)
        if self._extents and (is_taken_over or not existing):
            self._check_write_right()
        readers = self._readers() if is_taken_over else {}
        self._check_consumers(groups | readers, protection)
        kept = existing if existing and len(existing.partitions) <= self._content.partition_count else None
        topic, choice = self._final_topic(kept)
        if kept and is_taken_over and kept.replication_factor < self.saved["replication_factor"]:
            self._warnings += () if self._options.replication_factor else [fewer_replicas(kept, self.saved)]
        interim = self._interim_configs(choice, topic, protection) if is_taken_over or not existing else {}
        arguments = RestoreArguments(
            store=location,
            source=self._source if existing else self._content.source,
            topic=topic,
            interim_configs=interim,
            groups=sorted(groups | readers),
            skip_damaged=self._options.skip_damaged,
            request=request,
            readers=readers,
            fills=state is TargetState.EMPTY,
            continues=state is TargetState.PARTIAL,
            replace=self._replaces and existing is not None,
            replace_command=posix_shell.join(["logctl", *command.words]),
            raised_from=choice.raised_from,
        )
        if state in (None, TargetState.EMPTY, TargetState.USED):
            self.needed_bytes = total_bytes(self._extents) * (topic["replication_factor"] or 1)
        if existing and self._replaces and state is not TargetState.ALIKE:
            check_seal_right(session, name)
        if existing and state is TargetState.USED:
            refuse_producers(session, existing, self._content.partition_count, protection)
        if existing and is_taken_over:
            changes = {} if is_unfinished(existing, self._ledger) else final_changes(arguments)
            self._warnings += in_place_warnings(existing, self.saved, changes)
        elif existing:
            self._warnings += _other_settings(existing, topic["configs"])
        if is_taken_over or not existing:
            self._warnings += state_file_warnings(session, name, topic["configs"], self._content.partition_count)
        self._warnings += (*self._group_warnings(groups), *self._rules_warnings())
        summary = (protection.sentence(name, seals=arguments["replace"]),) if is_taken_over or not existing else ()
        if protection.by_brokers:
            return self._plan_of(arguments)._replace(summary=summary)
        self._warnings += (warning("restore-protection", text) for text in summary)  # -y prints no summary
        return self._plan_of(arguments)

    def _check_write_right(self) -> None:
        """Raise AccessDenied before the restore creates, closes or empties a topic that it could not fill. A temporary
        denial of an unfinished restore does not count, and neither does the right of a user who only previews."""
        cluster, name = self._session.cluster, self._name
        if cluster.is_read_only or (self._existing and is_unfinished(self._existing, self._ledger)):
            return
        if lacks_operation(topic_operations(cluster, [name], self._session.deadline).get(name, -1), "write"):
            principal = cluster.client.principal or "User:NAME"
            grant = Command(t"acl grant --principal {principal} --topic {name} --operation write")
            raise AccessDenied(
                f"the restore needs Write on topic {name}",
                f"restore as another user, or ask an administrator for {grant}",
            )

    def _check_consumers(self, groups: Mapping[str, str], protection: Protection) -> None:
        consumers = RestoreConsumers(self._session, self._name, groups, protection)
        self._warnings += consumers.warnings(groups)
        if self._name == self._source["topic"]:
            self._warnings.append(
                warning(
                    "producers-need-restart",
                    "after the restore, restart the producers that wrote to a topic before its deletion: a running "
                    "librdkafka producer can ignore the new leaders of the topic, so that its records time out",
                )
            )
        try:
            consumers.check_plan(self._existing, is_copy=self._name != self._source["topic"])
        except Declined as error:
            if not (protection.by_brokers or protection.denied):
                error.hint += f". Also stop the producers of topic {self._name}: {protection.obstacle}"
            raise

    def _plan_of(self, arguments: RestoreArguments) -> Plan:
        name, existing, count = self._name, self._existing, self._content.partition_count
        sentence, risk = self._sentence(arguments["topic"], arguments["groups"]), Risk.SAFE
        if existing and self._replaces:
            sentence += f"; {replacement_sentence(existing, partition_ranges(self._session, existing), count)}"
            risk = Risk.DESTRUCTIVE
        elif arguments["fills"]:
            sentence += "; the topic exists without records, and is filled"
        elif arguments["continues"]:
            sentence += "; the topic has only the first of these records, as after a stopped restore, and gets the rest"
            risk = Risk.DISRUPTIVE
        if (interim := arguments["interim_configs"]) and not has_interim_settings(interim):
            sentence += f"; until the last record is written: {settings_text(interim)}"
        before = {"partitions": len(existing.partitions)} if existing else None
        changes = [Change(restored_resource(name), None, {BY_STEP: True})]
        if not before or before["partitions"] <= count:  # a resume must accept that a larger topic is deleted
            changes.insert(0, Change(Resource("topic", name), before, {"partitions": count}))
        step = Step(RESTORE, sentence, arguments, risk, tuple(change.resource for change in changes))
        plan = Plan(f"restore topic {name}", tuple(changes), (step,), wants=SnapshotRequest((name,)))
        plan = plan.with_consequences(self._warnings)
        return plan.allowing(BACKUP_DAMAGED) if self._options.skip_damaged else plan

    def _restorable(self, kinds: Mapping[str, str]) -> dict[str, str]:
        """Return the groups, with their types, whose offsets are to be set and can be set."""
        if not self._options.with_groups:
            return {}
        session = self._session
        obstacles = group_obstacles(session.cluster, kinds, existing_groups(session, kinds), session.deadline)
        self.left_out += [
            warning("group-not-restorable", f"group {group} is not restored: {reason}", group=group)
            for group, reason in obstacles.items()
        ]
        self._warnings += self.left_out
        return {group: kind for group, kind in kinds.items() if group not in obstacles}

    def _readers(self) -> dict[str, str]:
        """Return the groups of the existing topic that get offsets."""
        readers = topic_readers(self._session, self._name)
        if readers and not self._options.with_groups:
            self._warnings.append(
                warning(
                    "restore-skips-groups",
                    f"with --no-groups, {named_groups(readers)} may skip records of topic {self._name}",
                    topic=self._name,
                    groups=sorted(readers),
                )
            )
        elif unsaved := sorted(readers.keys() - self.saved["groups"].keys()):
            self._warnings.append(
                warning(
                    "restore-rewinds-groups",
                    f"the backup has no offsets of {named_groups(unsaved)}, which will read topic {self._name} "
                    "from its beginning",
                    topic=self._name,
                    groups=unsaved,
                )
            )
        return self._restorable(readers)

    def _group_warnings(self, groups: Collection[str]) -> Iterator[Consequence]:
        if groups and self._existing and self._replaces:
            yield warning(
                "restore-rewinds-groups",
                f"groups go back to their saved offsets, and so read the new records of topic {self._name} again",
                topic=self._name,
                groups=sorted(groups),
            )
        if self._name != self._source["topic"] and (live := existing_groups(self._session, groups)):
            yield (
                warning(
                    "copy-counts-as-lag",
                    f"{named_groups(live)} will also have offsets in the copy {self._name}, whose unread records then "
                    "count as lag; add --no-groups unless the consumers are to move to the copy",
                    topic=self._name,
                    groups=sorted(live),
                )
            )

    def _rules_warnings(self) -> Iterator[Consequence]:
        """Yield a warning for the rules of another cluster, which bind only that cluster."""
        if self._name != RULES_TOPIC:
            return
        point_id, (points, _) = self._source["base"] or self._source["following"], self._store.points()
        if any(point["id"] == point_id and point["cluster_id"] != self._session.cluster.cluster_id for point in points):
            command = Command("audit share --rules FILE")
            yield warning(
                "rules-inactive",
                "the restored rules of another cluster are inactive here",
                f"publish them with {command}",
            )

    def _check_objects(self) -> None:
        for damage in self._store.absent(self._extents).values():
            self._warn_of_damage(damage)

    def _warn_of_damage(self, damage: BackupDamaged) -> None:
        message = f"topic {self._name} would lack records: {damage.message}"
        self._warnings.append(warning(BACKUP_DAMAGED, message, sound_point_advice(), topic=self._name, key=damage.key))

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
                f"change them with {Command(t'config set --topic {topic.name}')}, or restore with --as NAME",
            )

    def _checked_state(self, topic: Topic, command: Command, protection: Protection) -> TargetState:
        """Refuse a topic that plainly cannot take the records. The step compares all records."""
        content, factor = self._content, self._options.replication_factor
        if topic.internal and topic.name not in TEAM_TOPICS:
            raise name_taken(topic.name)
        if any(topic.topic_id) and topic.id_text == self.saved["id"]:
            raise Declined(
                f"topic {topic.name} already exists, and is the topic that was saved", name_taken(topic.name).hint
            )
        if is_unfinished(topic, self._ledger):
            check_may_lift(self._session.cluster, topic.name, self._session.deadline)
        if self._replaces and not any(topic.topic_id):
            raise Declined("--replace needs topic ids, which this cluster lacks", name_taken(topic.name).hint)
        if factor not in (None, topic.replication_factor) and len(topic.partitions) <= content.partition_count:
            raise Declined(
                f"topic {topic.name} already exists with replication factor {topic.replication_factor}",
                f"first run {Command(t'topic alter {topic.name} --replication-factor {factor}')}",
            )
        records_of = partial(PartitionRecords, self._store, content.selected, on_damage=self._warn_of_damage)
        check = TargetCheck(self._session, topic, records_of, content.start_offsets)
        state = check.state(content.partition_count, self._ledger, protection)
        if state is TargetState.USED and not self._replaces:
            raise used_topic(topic, content.partition_count, replace_hint(command))
        if state is TargetState.ALIKE:
            self._refuse_other_settings(topic)
            unless = ", unless they differ" if self._replaces else ""
            self._warnings.append(
                warning(
                    "restore-only-compares",
                    f"topic {topic.name} exists: it keeps its settings, and its records are only compared{unless}",
                    topic=topic.name,
                )
            )
        self._session.deadline.renew()
        return state

    def _interim_configs(
        self, choice: SettingsChoice, topic: CreateTopicArguments, protection: Protection
    ) -> dict[str, str]:
        trims = bool(self._content.start_offsets) or (self._replaces and self._existing is not None)
        interim = choice.interim(self._store, self._content.selected, topic["configs"], trims=trims)
        return interim | UNFINISHED_SIGN if protection.by_brokers else interim

    def _final_topic(self, kept: Topic | None) -> tuple[CreateTopicArguments, SettingsChoice]:
        """Return the topic as the restore leaves it. `kept`: the existing topic, unless that topic is deleted."""
        saved, name, options = self.saved, self._name, self._options
        factor = options.replication_factor or saved["replication_factor"]
        factor = kept.replication_factor if kept else factor
        shape = CreateTopicArguments(
            name=name,
            partitions=len(saved["partitions"]),
            replication_factor=factor or None,
            configs=saved["configs"],
            assignment=[],
        )
        choice = SettingsChoice(self._session, shape, self._existing)
        configs = choice.saved_configs(saved)
        if int(configs.get("min.insync.replicas", 0)) > factor > 0 and factor < saved["replication_factor"]:
            configs["min.insync.replicas"] = str(factor)
        configs = {
            key: value for key, value in {**configs, **options.configs}.items() if options.configs.get(key) != ""
        }
        configs = choice.final(saved, configs, options.configs)
        self._warnings += choice.warnings
        return {**shape, "configs": configs}, choice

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
