"""Reviews the steps that change topics, their records and leaders, and settings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.changes.action import trimmed_topics
from logctl.admin.changes.operation import Change, Operation, Plan, SimpleOperation, Step
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.compaction.cleaner_settings import (
    CloseTriggers,
    HurryArguments,
    OpenTrigger,
    RestoreSettingsArguments,
    compaction_of,
    restore,
    trigger_by_settings,
)
from logctl.admin.compaction.compaction import TriggerArguments, TriggerCompaction, trigger
from logctl.admin.configs.changes import Append, ChangeSettings, ConfigArguments, Edit, Subtract, change_settings
from logctl.admin.journal.review import reviews
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.elections import Elect, ElectArguments, ElectionType, elect
from logctl.admin.topics.changes import (
    CombinedOperation,
    CreateTopic,
    CreateTopicArguments,
    DeleteTopicArguments,
    DeleteTopics,
    create,
    delete,
)
from logctl.admin.topics.delete_records import Trim, TrimArguments, trim, with_policy
from logctl.admin.topics.growth import AddPartitions, AddPartitionsArguments, grow
from logctl.admin.topics.trim_policy import OpenTrim, OwnSettings, PolicyArguments, restore_policy
from logctl.client.admin.configs import Entity
from logctl.client.names import unknown_topics
from logctl.client.positions import by_topic
from logctl.common.errors import StalePlan


@reviews(create)
def review_creation(arguments: CreateTopicArguments) -> Operation:
    counts, assignment = (arguments["partitions"], arguments["replication_factor"]), arguments["assignment"]
    return CreateTopic(arguments["name"], *counts, arguments["configs"], tuple(map(tuple, assignment)))


@reviews(delete)
def review_deletion(arguments: DeleteTopicArguments) -> Operation:
    return DeleteTopics((arguments["name"],), if_exists=True)


@reviews(grow)
def review_growth(arguments: AddPartitionsArguments) -> Operation:
    """Add the partitions. If the interrupted run has added them, only the offsets of the groups are left."""
    name, total, groups = arguments["name"], arguments["total"], arguments.get("start_groups", "none")
    adding = AddPartitions(name, total, tuple(map(tuple, arguments["assignment"])), groups)

    def plan(snapshot: Snapshot) -> Plan:
        if (added := adding.plan(snapshot)).steps or groups == "none" or arguments["first"] >= total:
            return added
        title = f"start {groups} groups of topic {name} at offset 0 of partitions {arguments['first']} to {total - 1}"
        change = Change(Resource("topic", name), {"partitions": total}, {"partitions": total})
        step = Step(grow.name, title, arguments)
        return Plan(title, (change,), (step,), wants=adding.wants())

    return SimpleOperation(adding.wants(), plan)


@reviews(change_settings)
def review_settings(arguments: ConfigArguments) -> Operation:
    alike: dict[tuple[tuple[str, type, Edit], ...], list[Entity]] = {}  # an Append equals a Subtract, as tuples do
    for part in arguments.get("each") or [arguments]:
        edits = {name: _edit(value) for name, value in part["changes"].items()}
        key = tuple((name, type(edit), edit) for name, edit in edits.items())
        alike.setdefault(key, []).append(Entity(part["kind"], part["name"]))
    operations = (
        ChangeSettings(first, {name: edit for name, _, edit in key}, tuple(others))
        for key, (first, *others) in alike.items()
    )
    names = join_names(entity for entities in alike.values() for entity in entities)
    return CombinedOperation(f"change settings of {names}", tuple(operations))


def _edit(value: str | Mapping[str, Sequence[str]] | None) -> Edit:
    if not isinstance(value, Mapping):
        return value
    [(verb, entries)] = value.items()
    return (Append if verb == "append" else Subtract)(tuple(entries))


@reviews(trim)
def review_trim(arguments: TrimArguments) -> Operation:
    """Trim, and leave the settings as they are now. Only the plan's next step restores claimed settings."""
    trimming = Trim({(topic, number): offset for topic, number, offset in arguments["cuts"]})
    identity = {"id": arguments["id"]} if "id" in arguments else {}

    def plan(snapshot: Snapshot) -> Plan:
        planned = trimming.plan(snapshot)
        steps = [step._replace(arguments={**step.arguments, **identity}) for step in planned.steps]
        if claimed := arguments.get("own_settings"):
            steps = [with_policy(step, _present(snapshot, trimmed_topics(step)[0], claimed)) for step in steps]
        return planned._replace(steps=tuple(steps))

    return SimpleOperation(trimming.wants()._replace(topics=tuple(by_topic(trimming.cuts)), configs=True), plan)


@reviews(restore_policy)
def review_policy(arguments: PolicyArguments) -> Operation:
    """Restore the settings as an ordinary change, so that the claimed values are shown, rated and ruled."""
    name, claimed = arguments["name"], arguments["own"]
    change = ChangeSettings(Entity("topic", name), claimed)

    def plan(snapshot: Snapshot) -> Plan:
        present = _present(snapshot, name, claimed)
        if snapshot.topics[name].id_text != arguments["id"]:
            raise StalePlan(f"topic {name} was created again since the plan was made", "repeat the command")
        own = OpenTrim("", claimed, has_ended=False, is_foreign=True).own_settings(present)
        return change._replace(changes=own).plan(snapshot)

    return SimpleOperation(change.wants()._replace(configs=True), plan)


def _present(snapshot: Snapshot, topic: str, claimed: OwnSettings) -> OwnSettings:
    """Return the values that the topic has now for the claimed settings."""
    snapshot.raise_failure(topic)
    if topic not in snapshot.topics:
        raise unknown_topics([topic], ())
    return {name: (snapshot.topics[topic].configs or {}).get(name) for name in claimed}


@reviews(elect)
def review_election(arguments: ElectArguments) -> Operation:
    places = by_topic((topic, number) for topic, number in arguments["partitions"])
    return Elect(ElectionType[arguments["kind"].upper()], {topic: tuple(numbers) for topic, numbers in places.items()})


@reviews(trigger)
def review_trigger(arguments: TriggerArguments) -> Operation:
    return _compaction(arguments["places"], TriggerCompaction((), {}, arguments["waits"], True, {}))


@reviews(trigger_by_settings)
def review_trigger_by_settings(arguments: HurryArguments) -> Operation:
    closes_segments = arguments.get("closes_segments", False)
    options = TriggerCompaction((), {}, False, False, _open_triggers(arguments), closes_segments)
    return _compaction(arguments["places"], options)


def _compaction(rows: Sequence[Sequence[Any]], options: TriggerCompaction) -> Operation:
    places = tuple((topic, number) for topic, number in rows)
    resources = tuple(map(compaction_of, by_topic(places)))

    def plan(snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        own = {resource.name: (snapshot.states[resource] or {})["configs"] for resource in resources}
        planned = options._replace(places=places, settings=own).plan(snapshot)
        steps = (step._replace(sentence=f"{', '.join(own)}: {step.sentence}") for step in planned.steps)
        return planned._replace(steps=tuple(steps))

    return SimpleOperation(SnapshotRequest(resources=resources), plan)


@reviews(restore)
def review_cleaner_settings(arguments: RestoreSettingsArguments) -> Operation:
    return CloseTriggers(_open_triggers(arguments))


def _open_triggers(arguments: RestoreSettingsArguments) -> dict[str, OpenTrigger]:
    return {
        topic: OpenTrigger("unknown", before, None, "another machine") for topic, before in arguments["before"].items()
    }
