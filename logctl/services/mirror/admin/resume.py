"""`mirror resume`: stores the operator's acceptance of stops, and waits until the partitions are copied again.

Changes of settings are accepted only for a topic without such a stop, or by name: a purge of the source often causes
both, and an operator who accepts the gap has not agreed to lose the copy."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.partitions.dashed_names import refuse_dashed, undashed
from logctl.admin.partitions.partitions import parse_places, place_text
from logctl.client.deadline import Backoff, Deadline
from logctl.client.names import or_near
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError
from logctl.services.mirror.admin.finding import FoundMirror, find_mirror
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.admin.setting_decisions import SettingChoice
from logctl.services.mirror.admin.setting_reports import copy_settings
from logctl.services.mirror.admin.states import (
    MirrorArguments,
    PlannedMirrorChange,
    irreversible_plan,
    stop_resource,
    stop_state,
)
from logctl.services.mirror.model.control import ControlReader, ControlWriter, MirrorControl, is_accepted
from logctl.services.mirror.model.control_json import stop_from_json, stop_to_json
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.model.target_workers import refuse_workers
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire import errors

_EFFECTS: Final = {
    StopCause.TOMBSTONES_EXPIRED: "record keys deleted on the source might remain in the target topic",
    StopCause.SOURCE_RECREATED: (
        "the target topic keeps the deleted source topic's records, followed by the new topic's records; "
        "if the new topic is a restore, delete the copy before you resume, or the copy has the records twice"
    ),
    StopCause.SOURCE_TRUNCATED: "records that were copied and then lost on the source stay in the target topic",
    StopCause.TARGET_RECREATED: "the target topic was deleted earlier, so records that existed only there are lost",
    StopCause.FOREIGN_RECORDS: "records that the mirror did not write stay in the target topic",
}


class ResumeArguments(MirrorArguments):
    stops: list[list[Any]]  # [topic, partition, stop]
    diff: list[str]


class ResumeMirror(NamedTuple):
    topics: tuple[str, ...]
    mirror: str | None = None
    settings: SettingChoice = SettingChoice()

    def check(self) -> None:
        places, (follow, keep) = parse_places(self.topics), self.settings
        if both := sorted({*follow} & {*keep}):
            raise UsageError(f"--follow and --keep both name {both[0]}", "leave out one of the two options")
        if (follow or keep) and any(numbers is not None for numbers in places.values()):
            raise UsageError("--follow and --keep concern whole topics", "name the topics without partitions")

    def resolve(self, session: Session) -> PlannedMirrorChange:
        mirror = find_mirror(session, self.mirror)
        if mirror.control.phase.is_failed_over:
            raise OperationFailed(f"mirror {mirror.name} has failed over, so copying cannot be resumed")
        positions = read_positions(session.cluster, mirror.name, session.deadline)
        known, places = {*positions, *mirror.control.partitions}, parse_places(self.topics)
        if any(self.settings):
            for topic in places:
                _named_partitions(mirror.name, topic, None, known)
            return PlannedMirrorChange(self.settings.plan(mirror, places))
        copied = {partition: position for partition, position in positions.items() if partition[0] in places}
        mirror = _wait_for_deleted_copies(session, mirror, copied)
        waiting = {topic for topic, memory in copy_settings(mirror.control).items() if memory.waiting}
        stopped = {topic for topic, number in known if mirror.control.stop_of((topic, number))}
        decided = [topic for topic, numbers in places.items() if numbers is None and topic in waiting - stopped]
        stops, notes = self._chosen_stops(mirror, known, decided)
        notes += tuple(
            f"the source's settings that would delete records of topic {topic} still wait: use --follow or --keep"
            for topic in places
            if topic in waiting and topic not in decided
        )
        plan = _stops_plan(mirror, stops, positions)
        refuse_workers(session.cluster, mirror.definition, mirror.control, session.deadline)
        plans = [plan._replace(notes=notes)]
        plans += [self.settings.plan(mirror, decided)] if decided else []
        return PlannedMirrorChange(irreversible_plan(plans[0 if stops else -1].title, plans))

    def _chosen_stops(
        self, mirror: FoundMirror, known: set[TopicPartition], decided: list[str]
    ) -> tuple[dict[TopicPartition, PartitionStop], tuple[str, ...]]:
        """The stops to accept, and notes. Raises OperationFailed if a named topic has only stops that need a repair."""
        control, stops, notes = mirror.control, {}, []
        topics = {topic for topic, _ in known}
        refuse_dashed(self.topics, [undashed(word, known, topics) for word in self.topics])
        for topic, numbers in parse_places(self.topics).items():
            partitions = _named_partitions(mirror.name, topic, numbers, known)
            found = {one: stop for one in partitions if (stop := control.stop_of(one))}
            repairs = [(one, stop) for one, stop in found.items() if stop.resumed is None]
            if repairs and (numbers is not None or len(repairs) == len(found)):
                partition, stop = repairs[0]
                message = f"mirroring of partition {place_text(partition)} cannot be resumed: {stop.problem}"
                raise OperationFailed(message, stop.advice)
            for partition, stop in found.items():
                if stop.resumed is None:
                    notes.append(f"mirroring of partition {place_text(partition)} stays stopped: {stop.problem}")
                elif is_accepted(control, partition, stop):
                    notes.append(f"mirroring of partition {place_text(partition)} has been resumed already")
                else:
                    stops[partition] = stop
            if not found and topic not in decided:
                named = "named " if numbers else ""
                notes.append(f"nothing to resume: no {named}partition of topic {topic} is stopped in the mirror")
        return stops, tuple(notes)


def _wait_for_deleted_copies(
    session: Session, mirror: FoundMirror, positions: Mapping[TopicPartition, CopyPosition]
) -> FoundMirror:
    """Return the mirror once its stops show the copies that were deleted. Accepting an earlier stop would only lead to
    the next stop. Raises OperationFailed if the mirror does not report a deletion."""
    cluster, deadline, (name, definition, control) = session.cluster, session.deadline, mirror
    originals = {definition.target_topic(topic): topic for topic, _ in positions}
    ids = {
        originals[copy.name]: None if copy.error_code else copy.topic_id
        for copy in cluster.refresh(deadline, originals).topics
        if not copy.error_code or copy.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION
    }
    deleted = {
        topic
        for (topic, _), position in positions.items()
        if position.target_offset and topic in ids and ids[topic] != position.target_topic_id
    }
    reader, backoff, patience = ControlReader(cluster, name), Backoff(), Deadline(deadline.timeout_s, whole=deadline)
    with session.front_end.waiting() as show:
        while unnoticed := _with_earlier_stops(control, deleted, positions):
            problem = f"mirror {name} has not yet noticed that the copy of topic {min(unnoticed)} was deleted"
            if patience.expired or not running_statuses(control):
                hint = (
                    "let `logctl mirror run` check the topics, at its start or its next --topic-interval; then resume"
                )
                raise OperationFailed(problem, hint)
            show(f"waiting: {problem}")
            backoff.pause(patience)
            deadline.renew()
            control = reader.read(deadline)
    return mirror._replace(control=control)


def _with_earlier_stops(
    control: MirrorControl, deleted: set[str], positions: Mapping[TopicPartition, CopyPosition]
) -> set[str]:
    """Return the `deleted` topics that have a stop from before the deletion of their copy."""
    return {
        partition[0]
        for partition, position in positions.items()
        if partition[0] in deleted and position.target_offset and (stop := control.stop_of(partition))
        if stop.cause is StopCause.SOURCE_DELETED
        or (
            stop.cause is not StopCause.TARGET_RECREATED
            and stop.resumed is not None
            and stop.resumed.target_topic_id == position.target_topic_id
        )
    }


def _stops_plan(
    mirror: FoundMirror, stops: Mapping[TopicPartition, PartitionStop], positions: Mapping[TopicPartition, CopyPosition]
) -> Plan:
    title = f"resume {counted(len(stops), 'partition')} of mirror {mirror.name}"
    if not stops:
        return Plan(title)
    changes = tuple(Change(stop_resource(mirror.name, key), stop_state(stop), None) for key, stop in stops.items())
    resources = tuple(change.resource for change in changes)
    arguments: ResumeArguments = {
        "mirror": mirror.name,
        "stops": [[*partition, stop_to_json(stop)] for partition, stop in stops.items()],
        "diff": [
            *(line for key, stop in stops.items() for line in _described(key, stop, positions.get(key))),
            *_new_settings(mirror.control, stops),
        ],
    }
    step = Step(accept_stops.name, title, arguments, Risk.DESTRUCTIVE, resources)
    warnings = _cost_of_keeping(stops, positions)
    if anew := sorted({topic for (topic, _), stop in stops.items() if stop.cause is StopCause.TARGET_RECREATED}):
        message = f"a new copy is not tiered, so repeat any `tier enable` for {with_noun('topic', anew, 10)}"
        warnings += (warning("copies-not-tiered", message, topics=anew),)
    return Plan(title, changes, (step,), consequences=warnings, wants=SnapshotRequest(resources=resources))


def _cost_of_keeping(
    stops: Mapping[TopicPartition, PartitionStop], positions: Mapping[TopicPartition, CopyPosition]
) -> tuple[Consequence, ...]:
    """Return a warning if resuming keeps records that only the target has."""
    kept = {partition: position.target_only.records for partition, position in positions.items()}
    topics = {
        partition[0]
        for partition, stop in stops.items()
        if stop.resumed and stop.resumed.target_only.records > kept.get(partition, 0)
    }
    message = (
        f"the target keeps records of {with_noun('topic', sorted(topics), 10)} that the source lacks, so a later "
        "mirror in the opposite direction stops with records_left_out if they still exist; that mirror "
        "can leave them out, or copy the whole topic again after you delete the topic on the present source"
    )
    return (warning("target-records-kept", message, topics=sorted(topics)),) if topics else ()


def _named_partitions(
    name: str, topic: str, numbers: tuple[int, ...] | None, known: set[TopicPartition]
) -> list[TopicPartition]:
    hint = f"{Command('mirror status --partitions')} lists the mirrored partitions by their names on the source cluster"
    partitions = sorted(partition for partition in known if partition[0] == topic)
    if not partitions:
        message = or_near(f"mirror {name} does not copy topic {topic}", [topic], {other for other, _ in known})
        raise OperationFailed(message, hint)
    for number in numbers or ():
        if (topic, number) not in known:
            raise OperationFailed(f"mirror {name} does not copy partition {number} of topic {topic}", hint)
    return partitions if numbers is None else [(topic, number) for number in numbers]


def _described(partition: TopicPartition, stop: PartitionStop, position: CopyPosition | None) -> list[str]:
    assert stop.resumed is not None
    is_unread = stop.cause is StopCause.FOREIGN_RECORDS and position is None and not stop.resumed.source_offset
    is_anew = stop.cause is StopCause.TARGET_RECREATED or is_unread
    start = f"continues at source offset {stop.resumed.source_offset}"
    if is_anew:
        start = "starts from the beginning of the source partition"
    effects = [f"mirroring of partition {place_text(partition)} {start}"]
    if (skipped := stop.resumed.skipped - (position.skipped if position else 0)) > 0:
        effects.append(f"{counted(skipped, 'source offset')} will be skipped and never copied")
    effects += [_EFFECTS[stop.cause]] if stop.cause in _EFFECTS else []
    return [f"{place_text(partition)}: {stop.problem}", f"  {'; '.join(effects)}"]


def _new_settings(control: MirrorControl, stops: Mapping[TopicPartition, PartitionStop]) -> list[str]:
    """A line for each source topic that was created again."""
    new_ids = {
        topic: stop.resumed.source_topic_id
        for (topic, _), stop in stops.items()
        if stop.resumed and stop.cause is StopCause.SOURCE_RECREATED
    }
    stored, lines = stored_topics(control), []
    for topic, topic_id in new_ids.items():
        recreated = stored[topic].recreated if topic in stored else None
        line = (
            f"source topic {topic} was recreated: once all partitions of the topic are mirrored again, the target "
            "topic gets the settings of the recreated source topic"
        )
        if recreated is None or recreated.topic_id != topic_id:
            line += "; these settings are not known yet, and may delete records copied before the topic was recreated"
        elif recreated.deleting:
            settings = ", ".join(f"{name}={value}" for name, value in recreated.deleting.items())
            line += f"; with {settings} the target will delete records copied before the topic was recreated"
        lines.append(line)
    return lines


def _is_same_stop(stop: PartitionStop, accepted: PartitionStop) -> bool:
    return stop_state(stop) == stop_state(accepted) or stop.is_covered_by(accepted)


@action("mirror.resume")
def accept_stops(session: Session, arguments: ResumeArguments, dry: bool) -> Outcomes:
    cluster, deadline = session.cluster, session.deadline
    name = arguments["mirror"]
    stops = {(topic, number): stop_from_json(fields) for topic, number, fields in arguments["stops"]}
    if dry:
        return {}
    ControlWriter(cluster, name).write_acceptances(stops, deadline)
    reader, backoff, patience = ControlReader(cluster, name), Backoff(), deadline.at_most(deadline.left_s * 0.8)
    while True:
        control = reader.read(deadline)
        is_running = bool(running_statuses(control))
        present = {partition: control.stop_of(partition) for partition in stops}
        waiting = [one for one, stop in present.items() if stop and _is_same_stop(stop, stops[one])]
        if not (waiting and is_running) or patience.expired:
            break
        backoff.pause(patience)
    outcomes = ExplainedOutcomes(stop_resource(name, partition) for partition in stops)
    for partition, stop in present.items():
        resource, label = stop_resource(name, partition), place_text(partition)
        if stop is None:
            outcomes.sentences[resource] = f"mirror {name} has resumed copying {label}"
        elif partition not in waiting:
            message = f"mirroring of partition {label} has stopped again: {stop.problem}"
            outcomes[resource] = OperationFailed(message, stop.advice)
        elif is_running:
            message = f"partition {label} is resumed, but the mirror has not continued copying {deadline.limit}"
            outcomes[resource] = DeadlineExceeded(
                message, f"check the mirror's progress with {Command('mirror status')}"
            )
        else:
            outcomes.sentences[resource] = f"resumed {label}; copying continues with the next `logctl mirror run`"
    return outcomes
