"""What must change on the target so that a mirror can copy its topics. Planning writes to neither cluster.

A target topic with records that the mirror has not copied is never changed: the source's retention could delete
those records. Nor is the copy of a source topic that was created again, until `mirror resume`. The target validates
every change in advance, and a setting that it refuses is left out.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cache, cached_property
from typing import Any, Final

from logctl.client.admin.cluster import possible_replicas, topic_operations
from logctl.client.admin.configs import HELD_RETENTION, set_topic_configs, topic_settings
from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics
from logctl.client.deadline import Deadline
from logctl.client.names import legal
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal
from logctl.client.service_topics import RecognisedTopic, recognise_topics
from logctl.common.errors import AccessDenied, LogctlError
from logctl.common.patterns import is_pattern
from logctl.services.mirror.model import topic_stops
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.services.mirror.model.copy_settings import (
    CopySettings,
    effective_values,
    set_values,
)
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import first_positions, opposite_mirrors
from logctl.services.mirror.model.names import mirror_maker_topics, mirror_names
from logctl.services.mirror.model.other_mirrors import copies_of_other_sources
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import CopyPosition, StopCause
from logctl.services.mirror.model.selection import is_never_copied, is_requested, is_selected, skip_reason
from logctl.services.mirror.model.service_selection import holds_schemas, judge_topics, withheld_reason
from logctl.services.mirror.model.topic_plan import CANNOT_CHANGE, CANNOT_CREATE, PlannedTopic, TopicsPlan
from logctl.services.mirror.model.topic_records import RecreatedSource, stored_topics
from logctl.services.mirror.model.topic_settings import (
    RETENTION_MS,
    SettingsPlan,
    harm_to_copies,
    plan_settings,
    restamping,
)
from logctl.wire import errors
from logctl.wire.access_control import AclOperation
from logctl.wire.primitives import ZERO_UUID

_HAS_OTHER_RECORDS: Final = (
    "the setting is left unchanged, because the target topic has records that the mirror did not write"
)
_AWAITS_RESUME: Final = "the source topic was deleted and created again; its settings are copied after `mirror resume`"
_SET_BY_OPERATOR: Final = "the mirror does not replace a value that an operator has set"
_REFUSED_VALUE: Final = ("INVALID_CONFIG", "POLICY_VIOLATION", "INVALID_REQUEST")

_Validation = Callable[[Mapping[str, Mapping[str, str]]], Mapping[str, LogctlError]]
"""From settings by target topic to the target's refusals."""


def plan_topics(
    source: Cluster,
    target: Cluster,
    definition: MirrorDefinition,
    deadline: Deadline,
    control: MirrorControl | None = None,
) -> TopicsPlan:
    """`control` is read unless it is given. Raises the errors of a cluster that does not answer."""
    control = control or read_control(target, definition.name, deadline)
    return _TopicPlanner(source, target, definition, control, deadline).run()


class _TopicPlanner:
    def __init__(
        self, source: Cluster, target: Cluster, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline
    ) -> None:
        self._source = source
        self._target = target
        self._definition = definition
        self._control = control
        self._deadline = deadline
        self._plan = TopicsPlan(definition, stored_topics(control))

    def run(self) -> TopicsPlan:
        selected, missing = self._select()
        self._read_source(selected)
        self._read_held_retention()
        self._read_target(missing)
        self._mark_other_records()
        self._check_owners()
        self._read_rights()
        self._plan_existing([topic for topic in self._plan.topics.values() if not topic.is_new])
        self._plan_new([topic for topic in self._plan.topics.values() if topic.is_new])
        return self._plan

    @cached_property
    def _positions(self) -> Mapping[TopicPartition, CopyPosition]:
        first = first_positions(self._source, self._target, self._definition, self._deadline)
        if self._control.definition is None:
            return first
        return {**first, **read_positions(self._target, self._definition.name, self._deadline)}

    def _select(self) -> tuple[list[Any], list[str]]:
        """The metadata of the source topics to copy, and the names of expected topics that do not exist."""
        plan, definition = self._plan, self._definition
        found = {topic.name: topic for topic in self._source.refresh(self._deadline, None).topics}
        target_id = self._target.refresh(self._deadline).cluster_id
        plan.opposite, plan.problems = opposite_mirrors(self._source, found, target_id, self._deadline)
        expected = {*plan.stored, *(name for name in definition.topics if not is_pattern(name) and legal(name))}
        if unlisted := sorted(name for name in expected - found.keys() if is_selected(definition, name)):
            found.update((topic.name, topic) for topic in self._source.refresh(self._deadline, unlisted).topics)
        copied_by = {
            name: mirror.definition
            for mirror in plan.opposite
            if mirror.failed_over_ms is None or mirror.definition.has_prefix
            for name in mirror.copies
        }
        listed = [name for name, topic in found.items() if topic.partitions]
        judged = judge_topics(self._source, definition, listed, plan.stored, self._deadline)
        selected, missing = [], []
        for name in sorted(name for name in found if is_requested(definition, name)):
            topic, other = found[name], copied_by.get(name)
            if is_never_copied(name) and name not in definition.topics:
                continue
            if reason := skip_reason(definition, name):
                plan.skipped[name] = reason
            elif other is not None and (other.has_prefix or definition.has_prefix):
                plan.skipped[name] = (
                    f"mirror {other.name} copied the topic in the opposite direction; copying it back would loop"
                )
            elif name in judged:
                self._withhold(topic, judged[name])
            elif topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                missing.append(name)
            elif topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
                error = refusal(f"topic {name} on the source cluster", topic.error_code)
                plan.stop(name, topic_stops.refused(error, "Read and DescribeConfigs", name, "source"))
            elif topic.partitions:
                plan.partitions[name] = len(topic.partitions)
                if other is not None:
                    plan.stop(name, topic_stops.loop(name, other.name))
                elif not legal(definition.target_topic(name)):
                    plan.stop(name, topic_stops.name_too_long(name, definition.target_topic(name)))
                else:
                    selected.append(topic)
        self._report_skipped()
        return selected, missing

    def _withhold(self, topic: Any, recognised: RecognisedTopic) -> None:
        """Skip a service's topic. Stop a topic that is only compacted and cannot be read."""
        if recognised.error is None or recognised.has_sign:
            self._plan.skipped[topic.name] = withheld_reason(recognised)
        else:
            self._plan.partitions[topic.name] = len(topic.partitions)
            self._plan.stop(topic.name, topic_stops.unchecked(topic.name, recognised.error))

    def _report_skipped(self) -> None:
        """Topics that were asked for by name, and copies with a prefix on which the applications now write."""
        plan = self._plan
        ended = [mirror for mirror in plan.opposite if mirror.failed_over_ms and mirror.definition.has_prefix]
        made_by = {name: mirror.definition.name for mirror in ended for name in mirror.copies}
        for name, reason in plan.skipped.items():
            if name in made_by:
                plan.problems.append(
                    f"topic {name} is not copied: mirror {made_by[name]} created it with --prefix, and such a mirror "
                    "cannot be reversed, so records written after its failover stay only on the cluster that has "
                    f"{name}; leave the topic out with --exclude, or delete mirror {made_by[name]} on the cluster "
                    f"that has {name} and then copy the whole topic without --prefix"
                )
            elif name in self._definition.topics:
                plan.problems.append(f"topic {name} is not copied: {reason}")

    def _read_source(self, selected: list[Any]) -> None:
        settings = topic_settings(self._source, [topic.name for topic in selected], self._deadline)
        # Settings are read by name, so they may be those of a topic that was created again meanwhile.
        latest = self._source.refresh(self._deadline, list(settings)).topics
        ids = {topic.name: topic.topic_id for topic in latest if topic.partitions}
        for topic in selected:
            name, found = topic.name, settings.get(topic.name)
            if isinstance(found, LogctlError):
                self._plan.stop(name, topic_stops.refused(found, "DescribeConfigs", name, "source"))
            elif found is not None:
                replicas = min(len(partition.replica_nodes) for partition in topic.partitions)
                topic_id = ids.get(name, topic.topic_id)
                self._plan.topics[name] = PlannedTopic(
                    name, self._definition.target_topic(name), topic_id, len(topic.partitions), replicas, found
                )

    def _read_held_retention(self) -> None:
        """A source topic that is itself a copy has its retention in the state of the mirror that writes it."""
        topics = self._plan.topics.values()
        held = {
            topic.source_id: topic
            for topic in topics
            if topic.source_settings.values.get(RETENTION_MS) == HELD_RETENTION
        }
        names = [topic.name for topic in self._source.refresh(self._deadline, None).topics] if held else []
        for mirror in mirror_names(names):
            with suppress(AccessDenied):  # `opposite_mirrors` has reported the missing right
                for stored in stored_topics(read_control(self._source, mirror, self._deadline)).values():
                    if stored.target_id is not None and (topic := held.get(stored.target_id)):
                        values = effective_values(topic.source_settings.values, stored.held_back)
                        topic.source_settings = topic.source_settings._replace(values=values)

    def _read_target(self, missing: list[str]) -> None:
        plan, target_name = self._plan, self._definition.target_topic
        names = [target_name(name) for name in (*plan.topics, *(name for name in missing if name in plan.stored))]
        found = {topic.name: topic for topic in self._target.refresh(self._deadline, names).topics}
        for name in missing:
            if name not in plan.stored:
                plan.problems.append(f"topic {name} does not exist on the source cluster")
            elif found[target_name(name)].error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                plan.forgotten.append(name)
            else:
                plan.partitions[name] = len(found[target_name(name)].partitions)
                held_ms = plan.stored[name].held_back.get(RETENTION_MS)
                plan.stop(name, topic_stops.source_deleted(name, target_name(name), held_ms))
        settings = topic_settings(self._target, [name for name in names if found[name].partitions], self._deadline)
        for topic in list(plan.topics.values()):
            metadata, present = found[topic.target], settings.get(topic.target)
            if isinstance(present, LogctlError):
                plan.stop(topic.source, topic_stops.refused(present, "DescribeConfigs", topic.target))
            elif present is not None:
                topic.target_id, topic.target_partitions = metadata.topic_id, len(metadata.partitions)
                topic.target_settings = present
                topic.replication_factor = min(len(partition.replica_nodes) for partition in metadata.partitions)
            elif metadata.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                self._check_deleted(topic)
            elif metadata.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
                error = refusal(f"topic {topic.target} on the target cluster", metadata.error_code)
                rights = "Create, Write, Read, Alter and AlterConfigs"
                plan.stop(topic.source, topic_stops.refused(error, rights, topic.target))
            else:
                plan.stop_until_visible(topic)

    def _check_deleted(self, topic: PlannedTopic) -> None:
        """A deleted copy is created again only if it had no records, or with the operator's acceptance."""
        stored = self._plan.stored.get(topic.source)
        if stored is None or stored.target_id is None:
            return
        partitions = [(topic.source, number) for number in range(topic.partitions)]
        positions = [self._positions[partition] for partition in partitions if partition in self._positions]
        if not any(position.target_offset and position.target_topic_id == stored.target_id for position in positions):
            return
        stop = topic_stops.target_deleted(topic.source, topic.target, topic.source_id, stored.target_id)
        accepted = [self._control.acceptances.get(partition) for partition in partitions]
        if not any(other and (other.cause, other.resumed) == (stop.cause, stop.resumed) for other in accepted):
            self._plan.stop(topic.source, stop)

    def _mark_other_records(self) -> None:
        """A partition has other records if it is not empty and the mirror has no position in it."""
        owned = {name: stored.target_id for name, stored in self._plan.stored.items()}
        unknown = [topic for name, topic in self._plan.topics.items() if topic.target_id not in (None, owned.get(name))]
        if not unknown:
            return
        found = edges(self._target, {topic.target: range(topic.target_partitions) for topic in unknown}, self._deadline)
        for topic in unknown:
            firsts, ends = dict(enumerate(found.first.of(topic.target))), dict(enumerate(found.end.of(topic.target)))
            for number in range(topic.target_partitions):
                if ends.get(number) is None or firsts.get(number) != ends[number]:
                    position = self._positions.get((topic.source, number))
                    topic.has_other_records |= position is None or position.target_topic_id != topic.target_id

    def _check_owners(self) -> None:
        """Stop the topics whose copy's name is in use for a registry, MirrorMaker's records or another source topic."""
        plan, definition = self._plan, self._definition
        reserved = mirror_maker_topics(definition.source_alias)
        taken = {topic.target: topic for topic in plan.topics.values() if topic.has_other_records}
        sampled = [name for name, topic in taken.items() if name in reserved or topic.source in definition.topics]
        for name, recognised in recognise_topics(self._target, sampled, self._deadline).items():
            if holds_schemas(recognised):
                plan.stop(taken[name].source, topic_stops.taken_by_registry(taken[name].source, name))
            elif recognised.is_certain and name in reserved:
                plan.stop(taken[name].source, topic_stops.taken_by_service(name, recognised.reason))
        if adopted := plan.adopted():
            owners = copies_of_other_sources(self._target, definition, self._deadline)
            for topic in (topic for topic in adopted if topic.target_id in owners):
                plan.stop(topic.source, topic_stops.taken_by_mirror(topic.target, owners[topic.target_id]))

    def _read_rights(self) -> None:
        """Brokers also report the rights on a topic that does not exist yet. A negative number means no report."""
        topics = {topic.target: topic for topic in self._plan.topics.values()}
        for name, operations in topic_operations(self._target, topics, self._deadline).items() if topics else ():
            topics[name].may_delete = operations < 0 or bool(operations >> AclOperation.DELETE & 1)

    def _plan_existing(self, topics: list[PlannedTopic]) -> None:
        self._plan_settings(topics)
        for topic in topics:
            if self._hold_if_recreated(topic):
                continue
            if not topic.has_other_records:
                if harm := restamping({name: own.copy for name, own in topic.memory.own.items()}):
                    self._plan.stop(topic.source, topic_stops.harmful_setting(topic.target, harm, _SET_BY_OPERATOR))
                continue
            topic.settings = plan_settings(topic.source_settings, topic.target_settings, is_new=False)
            topic.memory = CopySettings()
            topic.settings.left_out.update(dict.fromkeys(topic.settings.changes, _HAS_OTHER_RECORDS))
            topic.settings.changes.clear()
            if topic.target_partitions < topic.partitions:
                stop = topic_stops.too_few_partitions(topic.target, topic.target_partitions, topic.partitions)
                self._plan.stop(topic.source, stop)
            elif harm := harm_to_copies(topic.source_settings.values, topic.target_settings.values):
                self._plan.stop(topic.source, topic_stops.harmful_setting(topic.target, harm, _HAS_OTHER_RECORDS))
        self._validate(
            topics,
            lambda changes: set_topic_configs(self._target, changes, CANNOT_CHANGE, self._deadline, validate_only=True),
        )

    def _plan_settings(self, topics: list[PlannedTopic]) -> None:
        """Only the topics with a change that would wait are checked for records."""
        for topic in topics:
            topic.plan_settings(*self._last_round(topic))
        waiting = {topic.target: topic for topic in topics if topic.memory.waiting}
        if not waiting:
            return
        held = edges(self._target, {name: range(waiting[name].target_partitions) for name in waiting}, self._deadline)
        for name, topic in waiting.items():
            ends = held.end.of(name)
            if len(ends) == topic.target_partitions and None not in ends and ends == held.first.of(name):
                topic.plan_settings(*self._last_round(topic), is_empty=True)

    def _last_round(self, topic: PlannedTopic) -> tuple[Mapping[str, str], CopySettings | None]:
        """The held-back settings and the memory. The resumption of a recreated source has accepted its settings."""
        stored = self._plan.stored.get(topic.source)
        if stored is None or topic.is_new or stored.target_id != topic.target_id:
            return {}, None
        memory = stored.settings or CopySettings(set_values(topic.target_settings))
        if stored.recreated and stored.recreated.topic_id == topic.source_id and not self._unresumed(topic):
            memory = memory._replace(accepted={**memory.accepted, **stored.recreated.deleting})
        return stored.held_back, memory

    def _unresumed(self, topic: PlannedTopic) -> list[TopicPartition]:
        """The copied partitions, if one of them has records of an earlier source topic and awaits `mirror resume`."""
        stored = self._plan.stored.get(topic.source)
        if topic.source_id in (ZERO_UUID, stored and stored.source_id):
            return []
        partitions = [(topic.source, number) for number in range(min(topic.partitions, topic.target_partitions))]
        copied = [partition for partition in partitions if partition in self._positions]
        return copied if any(self._awaits_resume(topic, partition) for partition in copied) else []

    def _hold_if_recreated(self, topic: PlannedTopic) -> bool:
        """Leave the copy of an earlier source topic as it is, until the stops of all partitions are accepted."""
        if not (copied := self._unresumed(topic)):
            return False
        deleting = {name: difference.source for name, difference in topic.memory.waiting.items()}
        topic.recreated = RecreatedSource(topic.source_id, deleting)
        topic.settings = SettingsPlan({}, {}, dict.fromkeys((*topic.settings.changes, *deleting), _AWAITS_RESUME))
        if (count := copied[-1][1] + 1) < topic.partitions:
            topic.partitions = count
            self._plan.stops[topic.source] = topic_stops.partitions_await_resume(topic.source)
        return True

    def _awaits_resume(self, topic: PlannedTopic, partition: TopicPartition) -> bool:
        position, accepted = self._positions[partition], self._control.acceptances.get(partition)
        if position.source_topic_id in (ZERO_UUID, topic.source_id) or position.target_topic_id != topic.target_id:
            return False
        if accepted is None or accepted.resumed is None or accepted.cause is not StopCause.SOURCE_RECREATED:
            return True
        return accepted.resumed.source_topic_id != topic.source_id

    def _plan_new(self, topics: list[PlannedTopic]) -> None:
        """A validated creation without settings reports the target's defaults."""
        factor = self._definition.replication_factor
        probes = [TopicCreation(topic.target, topic.partitions, factor or -1, {}) for topic in topics]
        results = create_topics(self._target, probes, self._deadline, CANNOT_CREATE, validate_only=True)
        by_target, possible = {}, cache(lambda wanted: possible_replicas(self._target, wanted, self._deadline))
        for topic in topics:
            result = results[topic.target]
            if isinstance(result, LogctlError):
                self._plan.stop_for_refused_creation(topic, result)
                continue
            topic.replication_factor = factor or self._replication_factor(topic, result, possible)
            topic.target_settings = result.settings
            if result.settings.values:  # otherwise the settings follow directly after the creation
                topic.plan_settings({}, None)
            by_target[topic.target] = topic

        def validate(changes: Mapping[str, Mapping[str, str]]) -> dict[str, LogctlError]:
            creations = [by_target[name].creation(settings) for name, settings in changes.items()]
            found = create_topics(self._target, creations, self._deadline, CANNOT_CREATE, validate_only=True)
            return {name: result for name, result in found.items() if isinstance(result, LogctlError)}

        self._validate(list(by_target.values()), validate)

    def _replication_factor(self, topic: PlannedTopic, defaults: CreatedTopic, possible: Callable[[int], int]) -> int:
        """The source's, as far as the target has brokers; at least the target's default and min.insync.replicas."""
        wanted = max(topic.replication_factor, int(defaults.settings.values.get("min.insync.replicas", 1)))
        return max(defaults.replication_factor, possible(wanted))

    def _validate(self, topics: list[PlannedTopic], validate: _Validation) -> None:
        """Leave out the changes that the target refuses. Stop a topic whose copies would be harmed without them."""
        failures = validate({topic.target: topic.settings.changes for topic in topics if topic.settings.changes})
        failed = [topic for topic in topics if topic.target in failures]
        for name in sorted({name for topic in failed for name in topic.settings.changes}):
            concerned = {topic.target: topic.settings for topic in failed if name in topic.settings.changes}
            single = {
                target: {name: settings.changes[name]}
                for target, settings in concerned.items()
                if failures[target].kafka_name in _REFUSED_VALUE
            }
            refusals = {target: failures[target] for target in concerned.keys() - single.keys()}
            for target, error in {**refusals, **validate(single)}.items():
                del concerned[target].changes[name]
                concerned[target].left_out[name] = f"the target cluster refused the setting: {error.kafka_message}"
        unheld = []
        for topic in failed:
            _, held_back, left_out = topic.settings
            if failures[topic.target].kafka_name == "TOPIC_ALREADY_EXISTS":
                self._plan.stop_until_visible(topic)
            elif failures[topic.target].kafka_name in _REFUSED_VALUE and RETENTION_MS in held_back.keys() & left_out:
                topic.may_hold = False  # hosted clusters limit the retention
                unheld.append(topic)
            else:
                self._report_refusal(topic, failures[topic.target])
        if unheld:
            self._plan_settings(unheld)
            self._validate(unheld, validate)

    def _report_refusal(self, topic: PlannedTopic, error: LogctlError) -> None:
        """A harmless value that the target does not accept is only left out, as an unknown setting is."""
        harm = topic.harm()
        stop = topic_stops.refused(error, "AlterConfigs", topic.target)
        if harm and isinstance(error, AccessDenied):
            self._plan.stop(topic.source, stop._replace(problem=f"{harm}; {stop.problem}"))
        elif harm:
            self._plan.stop(topic.source, topic_stops.harmful_setting(topic.target, harm, error.message))
        elif error.kafka_name not in _REFUSED_VALUE:
            self._plan.problems.append(f"{stop.problem}; {stop.advice}")
