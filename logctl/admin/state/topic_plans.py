"""Plans the difference between declared and observed topics, with their partitions and settings."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.changes.config_values import Types, same_value
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, Topic
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.configs.setting_names import OF_TOPICS, settings_known
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.files import Declared
from logctl.admin.state.kind_plan import KindPlan, empty_kind_plan, is_removed, removed_fields
from logctl.admin.state.replication import has_other_factor
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.topics.changes import CreateTopic, DeleteTopics
from logctl.admin.topics.growth import AddPartitions
from logctl.client.admin.configs import OF_A_MOVE, Config, Entity
from logctl.client.names import TEAM_TOPICS, near_names
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.state.plan import ApplyState


class _TopicItem(NamedTuple):
    wanted: DeclaredTopic
    where: str


def declared_topics(declared: Declared) -> list[_TopicItem]:
    return [
        _TopicItem(item.wanted, item.where)
        for item in declared.items
        if isinstance(item.wanted, DeclaredTopic) and not item.wanted.is_skipped
    ]


def plan_topics(state: ApplyState, snapshot: Snapshot) -> KindPlan:
    declared, service_topics, moved = state.declared, state.service_topics, state.moves.factors if state.moves else ()
    part = empty_kind_plan()
    settings = [config.name for config in settings_known(snapshot, OF_TOPICS)]
    unverified: list[str] = []
    for declaration, where in declared_topics(declared):
        wanted = _without_moves(declaration, where, part)
        part.warnings.extend(_unknown_settings(wanted, where, settings))
        topic = snapshot.topics.get(wanted.name)
        if topic is None:
            counts = wanted.partitions, wanted.replication_factor
            part.given.append(CreateTopic(wanted.name, *counts, wanted.configs or {}).plan(snapshot))
        elif topic.internal and topic.name not in TEAM_TOPICS:
            part.refused.append(f"{where}: topic {topic.name} is an internal topic and cannot be declared")
        else:
            part.refused.extend(_impossible(wanted, topic, where, snapshot, moved))
            if command := state.reopening(topic):
                part.refused.append(
                    f"{where}: topic {topic.name} is closed for its deletion, and refuses all writes; "
                    f"unless that deletion is still running, reopen the topic with `{command}`"
                )
            if wanted.replication_factor is not None and not topic.replication_factor:
                unverified.append(topic.name)
            if declared.checks_drift and state.temporary.is_restoring(topic):
                part.refused.append(
                    f"{where}: topic {topic.name} cannot be checked, because its restore is unfinished; "
                    f"{Command('cluster health')} shows how to finish the restore"
                )
            _compare_topic(part, wanted, topic, snapshot, state)
    if unverified:
        part.unverified.append(
            f"the declared replication factor of {join_names(unverified)} is neither checked nor applied: "
            "this cluster does not report replicas"
        )
    names = {topic.name for topic in declared.topics}
    part.warnings.extend(declared.scope_warnings("topics", snapshot.topics))
    scopes = [scope for owner in declared.owners for scope in owner.scopes]
    for name, topic in sorted(snapshot.topics.items()):
        if name in names or topic.internal:
            continue
        is_spared = name in service_topics and not any(scope.names_topic(name) for scope in scopes)
        if is_removed(declared, part, "topics", name, in_scope=not is_spared):
            part.taken.append(DeleteTopics((name,)).plan(snapshot))
        elif is_spared and not service_topics[name].is_certain:
            part.warnings.append(
                f"topic {name} is not declared, but --delete keeps it unless `scope.topics` names it exactly: "
                f"{service_topics[name].reason}"
            )
    return part


def _without_moves(wanted: DeclaredTopic, where: str, part: KindPlan) -> DeclaredTopic:
    """Return the declaration without settings of a reassignment, which older exports hold."""
    for name in OF_A_MOVE:
        if name in (wanted.configs or {}):
            part.warnings.append(
                f"{where}: {name} is a temporary reassignment throttle and is not applied; remove it from the file"
            )
    if wanted.configs is None:
        return wanted
    return wanted._replace(configs={name: text for name, text in wanted.configs.items() if name not in OF_A_MOVE})


def _with_temporary_values(
    wanted: DeclaredTopic, topic: Topic, temporary: TemporarySettings, types: Types, part: KindPlan
) -> DeclaredTopic:
    """Return the declaration with the temporary values of those settings that will be restored as declared."""
    if not topic.configs:
        return wanted
    if marker_of(topic.configs) or temporary.is_restoring(topic):
        part.unverified.append(
            f"the settings of topic {topic.name} are neither checked nor applied, because its restore or deletion is "
            f"unfinished; see {Command('cluster health')}"
        )
        return wanted._replace(configs=None)
    if wanted.configs is None:
        return wanted
    configs = dict(wanted.configs)
    for replaced in temporary.of(topic):
        if kept := {
            name: topic.configs[name]
            for name, own in replaced.own.items()
            if same_value(name, types.get(name, "unknown"), own, configs.get(name))
        }:
            configs |= kept
            part.unverified.append(f"{replaced.sentence}; {replaced.advice}")
    return wanted._replace(configs=configs)


def _impossible(
    wanted: DeclaredTopic, topic: Topic, where: str, snapshot: Snapshot, moved: Collection[str]
) -> Iterator[str]:
    have, factor = len(topic.partitions), topic.replication_factor
    if wanted.partitions is not None and wanted.partitions < have:
        yield (
            f"{where}: topic {topic.name} has {counted(have, 'partition')}, "
            f"and the file declares {wanted.partitions}: "
            f"partitions can only be added, so declare {have} or more, or make a new topic"
        )
    if not has_other_factor(wanted, topic):
        return
    present = topic.unequal_replicas or f"topic {topic.name} has replication factor {factor}"
    difference = f"{where}: {present}, not {wanted.replication_factor}"
    if not snapshot.offers_reassignment:
        yield f"{difference}: this cluster does not offer reassignments, so declare {factor}"
    elif (wanted.replication_factor or 0) > len(snapshot.brokers):
        running = counted(len(snapshot.brokers), "running broker")
        yield f"{difference}: the cluster has only {running}, so start more brokers or declare {factor}"
    elif topic.name not in moved:
        yield f"{difference}: the topic changed while the plan was made, so repeat the command"


def _compare_topic(part: KindPlan, wanted: DeclaredTopic, topic: Topic, snapshot: Snapshot, state: ApplyState) -> None:
    if wanted.partitions is not None and wanted.partitions > len(topic.partitions):
        part.given.append(AddPartitions(topic.name, wanted.partitions, start_groups=state.start_groups).plan(snapshot))
    record, is_complete = f"topic/{topic.name}", wanted.configs is not None
    removals = state.declared.removals
    has_dropped_settings = any(removals.was_declared(record, name) for name in topic.configs or ())
    if not is_complete and (has_dropped_settings or record in removals.reverted_fields):
        wanted = wanted._replace(configs={})
    wanted = _with_temporary_values(wanted, topic, state.temporary, snapshot.types, part)
    if wanted.configs is None:
        return
    have = {name: value for name, value in (topic.configs or {}).items() if name not in OF_A_MOVE}
    changed: dict[str, str | None] = {
        name: value
        for name, value in wanted.configs.items()
        if not same_value(name, snapshot.types.get(name, "unknown"), have.get(name), value)
    }
    extra = {
        name: f"setting {name}={have[name]} of topic {topic.name}" for name in sorted(have.keys() - wanted.configs)
    }
    removed = removed_fields(state.declared, part, record, extra, is_complete=is_complete)
    if edits := changed | dict.fromkeys(removed):  # in one request, or brokers would act on a state in between
        part.given.append(_settings(topic, edits, snapshot))


def _settings(topic: Topic, changes: Mapping[str, str | None], snapshot: Snapshot) -> Plan:
    """Return the plan of `config set` for the edits, from what was seen of the topic."""
    entity, have = Entity("topic", topic.name), topic.configs or {}
    # A name that no topic has is reported once, with its position in the file.
    seen = tuple(
        Config(name, have.get(name), "topic", name in have, False, False, snapshot.types.get(name, "unknown"), None, ())
        for name in changes
    )
    return ChangeSettings(entity, changes).plan(snapshot._replace(settings={entity: seen}))


def _unknown_settings(wanted: DeclaredTopic, where: str, known: Iterable[str]) -> Iterator[str]:
    for name in wanted.configs or ():
        if known and name not in known:
            near = near_names(name, known)
            hint = f"; did you mean {' or '.join(near)}?" if near else ""
            yield f"{where}: topics of this cluster have no setting {name}{hint}"
