"""Trimming: delete the first records of partitions (DeleteRecords), before an offset, before a time, or all.

Theory of operation
-------------------
A condition ("everything before noon") is first resolved to an offset for each partition, with a request to the leaders
(`TrimBefore.resolve`); the operation holds those numbers. So the plan names exactly the records that are deleted, and a
plan that is carried out later takes no more than what was shown. "All" means up to the end at that time: later records
stay.

A partition is looked at as a `log`, named 'orders:3': where it starts, where it ends, how large it is. The number of
deleted records is the difference of the offsets: for a compacted or transactional log that is too many. Their bytes are
an estimate by that share; only whole segments free disk space.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text, time_reading
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partition_files import read_partition_file, whole_number
from logctl.admin.partitions.partitions import named_partitions, parse_place, partitions_now, place_text
from logctl.admin.topics.changes import planned_topic_id
from logctl.admin.topics.tier_status import remote_parts
from logctl.admin.topics.trim_effects import trim_effects
from logctl.admin.topics.trim_policy import (
    CompactedTopic,
    OwnSettings,
    check_policy_change,
    compacted_topics,
    deletion_allowed,
    restore_policy,
    restoring_step,
)
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.admin.partitions import delete_records, no_leader
from logctl.client.capabilities import need
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import (
    END,
    Position,
    PositionKind,
    Range,
    TopicPartition,
    by_topic,
    list_offsets,
    ranges,
)
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, NotFound, OperationFailed, UsageError
from logctl.common.times import parse_time_ms, seconds_hint
from logctl.wire.primitives import ZERO_UUID, uuid_text
from logctl.wire.special_timestamps import LATEST

Wanted = Mapping[str, Sequence[int] | None]
"""Topics and their partitions, None for all of them."""

_NAMED_AT_MOST: Final = 5
_POLICY_WAIT_S: Final = 5.0


class TrimArguments(TypedDict):
    cuts: list[list[Any]]  # [topic, partition, first offset that stays]
    own_settings: NotRequired[OwnSettings]  # of a compacted topic
    id: NotRequired[str]  # of the planned topic


class OffsetBeyondEnd(OperationFailed):
    """A partition ends before the offset to which it should be trimmed."""


class Trim(NamedTuple):
    """Delete every record before the offset named, in each of these partitions. `compacted`: the topics whose
    policy must allow deletion for that time."""

    cuts: Mapping[TopicPartition, int]
    compacted: Mapping[str, CompactedTopic] = MappingProxyType({})

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if not self.cuts:
            raise UsageError("no partition was named")
        for place, offset in self.cuts.items():
            if offset < 0:
                raise UsageError(f"partition {place_text(place)}: {offset} is not a valid offset")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(_log(place) for place in self.cuts))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        title = f"delete records from {_named(list(self.cuts))}"
        cuts: dict[TopicPartition, tuple[int, Mapping[str, Any]]] = {}
        so: list[str] = []
        for place, offset in self.cuts.items():
            state = _state(snapshot, place)
            if offset > state["end"]:
                raise _beyond(place, offset, state)
            if offset <= state["start"]:
                so.append(f"partition {place_text(place)} already starts at offset {state['start']}")
            else:
                cuts[place] = offset, state
        trims = {topic: _step(topic, cuts) for topic in dict.fromkeys(topic for topic, _ in cuts)}
        compacted = {name: topic for name, topic in self.compacted.items() if name in trims or topic.is_left_open}
        steps = [with_policy(step, compacted[name].own) if name in compacted else step for name, step in trims.items()]
        return Plan(
            title,
            changes=tuple(
                Change(_log(place), {"start": seen["start"]}, {"start": cut}) for place, (cut, seen) in cuts.items()
            ),
            steps=(*steps, *(restoring_step(name, topic) for name, topic in compacted.items())),
            notes=tuple(so)
            if len(so) <= _NAMED_AT_MOST
            else (f"the logs of {len(so)} partitions already start at or after the requested offset",),
            consequences=_emptied([place for place, (cut, seen) in cuts.items() if cut == seen["end"]]),
            wants=SnapshotRequest(tuple(compacted), resources=tuple(map(_log, cuts))),
        ).with_implied_changes()


def with_policy(step: Step, own: OwnSettings) -> Step:
    """Return the trim of a compacted topic, which has the settings `own` before and afterwards."""
    sentence = f"{step.sentence}; meanwhile the topic has cleanup.policy=compact,delete and no retention limits"
    return step._replace(sentence=sentence, arguments={**step.arguments, "own_settings": dict(own)})


def _emptied(places: list[TopicPartition]) -> tuple[Consequence, ...]:
    if len(places) > _NAMED_AT_MOST:
        message = f"every record of {len(places)} partitions will be deleted"
        return (warning("partitions-emptied", message, partitions=[*map(place_text, places)]),)
    return tuple(
        warning(
            "partitions-emptied",
            f"every record of partition {place_text(place)} will be deleted",
            topic=place[0],
            partition=place[1],
        )
        for place in places
    )


def _log(place: TopicPartition) -> Resource:
    return Resource("log", place_text(place))


def _named(places: list[TopicPartition]) -> str:
    topics = list(dict.fromkeys(topic for topic, _ in places))
    if len(topics) > 1:
        return f"{len(topics)} topics"
    if len(places) == 1:
        return f"partition {place_text(places[0])}"
    return f"{len(places)} partitions of topic {topics[0]}"


def _state(snapshot: Snapshot, place: TopicPartition) -> Mapping[str, Any]:
    failure = snapshot.failures.get(place_text(place))
    if failure is not None:
        raise failure
    state = snapshot.states.get(_log(place))
    if state is None:
        raise NotFound(
            f"partition {place[1]} of topic {place[0]} does not exist",
            f"run {Command('topic describe')} to list the partitions",
        )
    return state


def _beyond(place: TopicPartition, offset: int, state: Mapping[str, Any]) -> OffsetBeyondEnd:
    return OffsetBeyondEnd(
        f"partition {place_text(place)} ends at offset {state['end']}, so it cannot be trimmed to offset {offset}",
        seconds_hint(offset, "--before ")
        or "give a lower offset, or select only the partitions that end at or after the given offset, as in TOPIC:0,2",
    )


def _step(topic: str, cuts: Mapping[TopicPartition, tuple[int, Mapping[str, Any]]]) -> Step:
    mine = {place: cut for place, cut in cuts.items() if place[0] == topic}
    records = sum(offset - state["start"] for offset, state in mine.values())
    sizes = [_share(offset, state) for offset, state in mine.values()]
    about = "" if None in sizes else f", about {size_text(sum(filter(None, sizes)))}"
    ends = (f"partition {number} before offset {offset}" for (_, number), (offset, _) in mine.items())
    sentence = f"delete {counted(records, 'record')} of topic {topic}{about}: {join_names(ends, _NAMED_AT_MOST)}"
    sentence += "; disk space returns only in whole segments" if about else ""
    arguments: TrimArguments = {"cuts": [[name, number, offset] for (name, number), (offset, _) in mine.items()]}
    if topic_id := next(iter(mine.values()))[1].get("id"):
        arguments["id"] = topic_id
    return Step(trim.name, sentence, arguments, about=tuple(map(_log, mine)))


def _share(offset: int, state: Mapping[str, Any]) -> int | None:
    """Estimate the bytes before the offset, assuming records of equal size."""
    held = int(state["end"]) - int(state["start"])
    if state["size_bytes"] is None or held <= 0:
        return None
    return int(state["size_bytes"]) * (offset - int(state["start"])) // held


# -- what is meant ---------------------------------------------------------------------------------------------------


class TrimBefore(NamedTuple):
    """Delete every record before `cut` in these partitions; the leaders are asked for the offset that it means."""

    places: Wanted
    cut: Position

    def check(self) -> None: ...

    def resolve(self, session: Session) -> Trim:
        """Look up the offset of the cut in each partition. Raises OperationFailed, with near names, for a topic or
        partition that does not exist."""
        trim = trim_before(session.cluster, self.places, self.cut, session.deadline)
        if self.cut.kind is PositionKind.TIME:
            session.front_end.note(time_reading(self.cut.value))
        return trim._replace(compacted=compacted_topics(session, self.places))


class TrimAsListed(NamedTuple):
    """Delete every record before the offset listed for each partition; -1 is the end as it is now."""

    cuts: Mapping[TopicPartition, int]

    def check(self) -> None: ...

    def resolve(self, session: Session) -> Trim:
        """Check that the partitions exist, and replace -1 with their end offsets. Raises as `TrimBefore.resolve`."""
        wanted = by_topic(self.cuts)
        _places(session.cluster, wanted, session.deadline)
        open_ends = {place: LATEST for place, offset in self.cuts.items() if offset == LATEST}
        ends = list_offsets(session.cluster, open_ends, False, session.deadline) if open_ends else {}
        cuts = {place: ends.get(place, offset) for place, offset in self.cuts.items()}
        return Trim(cuts, compacted_topics(session, wanted))


def trim_before(cluster: Cluster, wanted: Wanted, cut: Position, deadline: Deadline) -> Trim:
    """Return the trim that `cut` means in these partitions. Raises OperationFailed, with near names, for a topic or
    partition that does not exist."""
    from logctl.client.consuming.time_search import offsets_at_time, resolve

    places = _places(cluster, wanted, deadline)
    if cut.kind is PositionKind.OFFSET:
        return Trim(dict.fromkeys(places, cut.value))
    for place in places:
        if cluster.leaders[place].node_id < 0:
            raise no_leader(place)
    ends = list_offsets(cluster, dict.fromkeys(places, LATEST), False, deadline)
    if cut.kind is PositionKind.TIME:
        offsets = offsets_at_time(cluster, places, cut.value, deadline)
        return Trim({place: ends[place] if offsets[place] < 0 else offsets[place] for place in places})
    held = {place: Range(0, ends[place]) for place in places}
    return Trim(resolve(cluster, cut, held, False, deadline))


def _places(cluster: Cluster, wanted: Wanted, deadline: Deadline) -> list[TopicPartition]:
    return list(named_partitions(observe_topics(cluster, SnapshotRequest(tuple(wanted), near=True), deadline), wanted))


def cut_of(offset: int | None, before: str | None) -> Position:
    """Return the position that --before-offset or --before names, or the end if neither is given. Raises UsageError."""
    if offset is not None:
        if offset < 0:
            raise UsageError(
                f"--before-offset {offset}: the offset must be 0 or more", "use --to-latest to delete all records"
            )
        return Position(PositionKind.OFFSET, offset)
    if before is None:
        return END
    time_ms = parse_time_ms(before, "; for an offset, use --before-offset", is_for_change=True)
    return Position(PositionKind.TIME, time_ms)


_FORM: Final = '{"partitions": [{"topic": "orders", "partition": 0, "offset": 42}], "version": 1}'


def read_cuts(text: str, path: str) -> dict[TopicPartition, int]:
    """Parse the offsets in a file as kafka-delete-records takes it: {"partitions": [{"topic", "partition", "offset"}],
    "version": 1}; -1 for the end. Raises UsageError that names the file and the line or the entry."""
    document, entries = read_partition_file(text, path, _FORM)
    if document.get("version", 1) != 1:
        raise UsageError(f"{path}: file format version {document['version']!r} is not supported; use 1", _FORM)
    return {entry.place: whole_number(entry.fields, "offset", LATEST, entry.where, _FORM) for entry in entries}


# -- looking ---------------------------------------------------------------------------------------------------------


def observe_logs(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read each log ('orders:3') as {"start", "end", "size_bytes", "id"}; the size None if it is not reported."""
    cluster, deadline = session.cluster, session.deadline
    found, failures = partitions_now(cluster, map(parse_place, names), deadline)
    ids = {topic: uuid_text(cluster.topic_ids.get(topic, ZERO_UUID)) for topic, _ in found}
    led = [place for place, partition in found.items() if partition.leader is not None]
    failures.update((place_text(place), no_leader(place)) for place in found if found[place].leader is None)
    held, sizes = ranges(cluster, led, False, deadline), _sizes(cluster, led, deadline)
    states: dict[str, State] = {
        place_text(place): {"start": start, "end": end, "size_bytes": sizes.get(place), "id": ids[place[0]]}
        for place, (start, end) in held.items()
    }
    return ObservedStates(states, failures)


def _sizes(cluster: Cluster, places: list[TopicPartition], deadline: Deadline) -> dict[TopicPartition, int]:
    """Return the size of each log, including its remote part."""
    try:
        sizes = leader_sizes(cluster, places, deadline)
        tiered = remote_parts(cluster, {topic for topic, _ in sizes}, deadline) if sizes else {}
    except NotOffered:
        return {}
    remote = {place: tiered[place].remote_only_bytes if place in tiered else 0 for place in sizes}
    return {place: sizes[place] + size_bytes for place, size_bytes in remote.items() if size_bytes is not None}


# -- doing -----------------------------------------------------------------------------------------------------------


def _cut_topics(arguments: TrimArguments) -> list[str]:
    return list(dict.fromkeys(str(topic) for topic, *_ in arguments["cuts"]))


@action("log.trim", trim_effects, apis=("ListOffsets", "DeleteRecords"), words="delete records", trims=_cut_topics)
def trim(session: Session, arguments: TrimArguments, dry: bool) -> dict[Any, Any]:
    """Delete the records of a Trim step. Kafka has no dry run for the deletion itself."""
    before = {(topic, number): offset for topic, number, offset in arguments["cuts"]}
    topic, own = arguments["cuts"][0][0], arguments.get("own_settings")
    need(session.cluster, "DeleteRecords", session.deadline)
    planned_topic_id(session.cluster, topic, arguments.get("id"))
    if dry:
        if own is not None:
            check_policy_change(session, topic, own)
        return {}
    if own is None:
        outcomes = delete_records(session.cluster, before, session.deadline)
    else:
        with deletion_allowed(session, topic, own):
            outcomes = _delete_under_new_policy(session, before)
    return {_log(partition): error for partition, error in outcomes.items()}


def _delete_under_new_policy(
    session: Session, before: Mapping[TopicPartition, int]
) -> dict[TopicPartition, LogctlError | None]:
    """Delete the records, and ask again where a leader has not yet learnt of the new policy."""
    outcomes = delete_records(session.cluster, before, session.deadline)
    wait, backoff = session.deadline.at_most(_POLICY_WAIT_S), Backoff()
    while not wait.expired and (
        refused := [place for place, error in outcomes.items() if error and error.kafka_name == "POLICY_VIOLATION"]
    ):
        backoff.pause(wait)
        outcomes |= delete_records(session.cluster, {place: before[place] for place in refused}, session.deadline)
    return outcomes


LOG_KIND: Final = ResourceKind(
    "log",
    actions=(trim, restore_policy),
    observe=observe_logs,
    has_wide_consequences=True,
    shown_by="partition list",
)
