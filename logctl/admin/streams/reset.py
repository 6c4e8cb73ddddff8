"""Resets a Kafka Streams application: sets the offsets of its group, then deletes its internal topics.

Theory of operation
-------------------
The offsets are committed first, also those that do not move. A coordinator accepts that commit only while the group is
empty, and it drops the stream time that Kafka Streams keeps in the metadata of its commits. Every deletion depends on
that step, so no topic is deleted if the application was started meanwhile. Brokers remove the offsets of deleted topics
by themselves.

A topic with a doubt (see `ownership`) stops the reset until the operator has selected or kept it: deleting it could
destroy other data, and keeping it could leave old state behind.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.operations import (
    group_resource,
    is_live,
    moves_text,
    plan_offset_change,
    positions,
    state_of_group,
)
from logctl.admin.groups.reset import ResetGroups, ResetScope, ResetTarget, ResetTo, prepare, with_removal
from logctl.admin.groups.reset_request import read_offsets_file
from logctl.admin.groups.streams_applications import StreamsApplication, find_applications, hidden_topics
from logctl.admin.groups.streams_status import topology_change_advice
from logctl.admin.listings.units import time_reading
from logctl.admin.listings.wording import join_names
from logctl.admin.topics.changes import DeleteTopics
from logctl.client.admin.group_kinds import STREAMS
from logctl.client.names import check_name
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError
from logctl.common.patterns import checked_patterns, is_pattern, matching

_NAMED: Final = 5


class ApplicationResetRequest(NamedTuple):
    """`inputs`: empty for all topics that the application reads. `selected`: the internal topics to delete, empty for
    all; `kept`: exceptions; both may be shell patterns. `file`: the offsets for ResetTo.FILE."""

    name: str
    target: ResetTarget
    inputs: tuple[str, ...] = ()
    intermediate: tuple[str, ...] = ()
    selected: tuple[str, ...] = ()
    kept: tuple[str, ...] = ()
    file: str | None = None
    force: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        if is_pattern(self.name):
            raise UsageError(f"{self.name!r} is a pattern, but `stream reset` takes one exact application id")
        for topic in (*self.inputs, *self.intermediate):
            check_name(topic)
        if both := sorted(set(self.inputs) & set(self.intermediate)):
            raise UsageError(
                f"topic {both[0]} is named both as an input topic and as an intermediate topic "
                "of the Kafka Streams application"
            )

    def resolve(self, session: Session) -> ResetApplication:
        """Raises if a group or a topic that the decision needs could not be read."""
        cluster, deadline = session.cluster, session.deadline
        found = find_applications(cluster, [self.name], deadline)
        for failure in found.failures.values():
            raise found.failures.get(self.name, failure)
        [application] = found.applications
        if application.group is not None and not application.group.idle and not self.force:
            raise _running(self.name, [member.sentence for member in application.group.members])
        hidden = hidden_topics(cluster, [self.name], deadline)
        if hidden.internal and (not self.selected or any(map(is_pattern, self.selected))):
            refusal = hidden.internal[self.name]
            raise AccessDenied(refusal.message, f"{refusal.hint}, or name each topic with --internal-topic")
        filed = self._filed(session)
        inputs = self.inputs or tuple(dict.fromkeys(topic for topic, _ in filed))
        inputs = inputs or self._committed_inputs(application, hidden.inputs)
        deleted, warnings = choose_topics(application, self.selected, self.kept, {*inputs, *self.intermediate})
        if left := [topic for topic in application.inputs if topic not in (*inputs, *self.intermediate)]:
            warnings.append(
                warning(
                    "inputs-not-reset",
                    "the committed offsets of these Kafka Streams input topics are not reset: "
                    f"{join_names(left, _NAMED)}",
                )
            )
        if application.group is not None and application.group.kind == STREAMS:
            warnings.append(
                warning(
                    "topology-kept",
                    f"the reset keeps the topology of streams group {self.name}; {topology_change_advice(self.name)}",
                )
            )
        if self.target.to is ResetTo.TIME:
            session.front_end.note(time_reading(self.target.value))
        resets = [prepare(cluster, _scope(self.name, inputs), self.target, {self.name: filed}, deadline)]
        if self.intermediate:
            end = ResetTarget(ResetTo.LATEST)
            resets.append(prepare(cluster, _scope(self.name, self.intermediate), end, {}, deadline))
        return ResetApplication(self.name, tuple(resets), tuple(deleted), tuple(warnings), self.force)

    def _filed(self, session: Session) -> dict[TopicPartition, int]:
        if self.file is None:
            return {}
        offsets = read_offsets_file(self.file, (self.name,), session.front_end.warn)[self.name]
        if absent := sorted(set(self.inputs) - {topic for topic, _ in offsets}):
            raise UsageError(f"the offsets file has no offsets for input topic {absent[0]}")
        return {at: offset for at, offset in offsets.items() if not self.inputs or at[0] in self.inputs}

    def _committed_inputs(self, application: StreamsApplication, hidden: LogctlError | None) -> tuple[str, ...]:
        hint = "name each input topic with --input-topic"
        if hidden is not None:
            raise AccessDenied(hidden.message, hint)
        inputs = tuple(topic for topic in application.inputs if topic not in self.intermediate)
        if not inputs:
            message = f"Kafka Streams application {self.name} has no committed offsets in input topics"
            raise OperationFailed(message, hint)
        return inputs


def _scope(name: str, topics: Iterable[str]) -> ResetScope:
    return ResetScope((name,), tuple((topic, None) for topic in topics))


def choose_topics(
    application: StreamsApplication, selected: Sequence[str], kept: Sequence[str], user_topics: Collection[str]
) -> tuple[list[str], list[Consequence]]:
    """The topics to delete, and warnings about those that stay. `user_topics`: named as input or intermediate topics.
    Raises for a selection that is no internal topic of the application, and for an undecided doubt."""
    internal = [topic for topic in application.internal if topic not in user_topics]
    keepable = [*application.internal, *application.foreign, *application.inputs]
    warnings = []
    for option, patterns, topics in (("--internal-topic", selected, internal), ("--keep-topic", kept, keepable)):
        for finding in checked_patterns(patterns, topics, "topic", option):
            if finding.is_unmatched:  # a misspelt --keep-topic would protect nothing
                raise _not_internal(application, option, finding.pattern)
            warnings.append(warning("pattern-suspect", finding.sentence))
    spared = matching(internal, kept)
    deleted = [topic for topic in (matching(internal, selected) if selected else internal) if topic not in spared]
    doubted = [topic for topic in deleted if application.internal[topic].doubt]
    if doubted and not selected:
        raise _undecided(application, doubted)
    warnings += [
        warning(
            "internal-topic-doubted",
            f"topic {topic} is selected for deletion, although {application.internal[topic].doubt}",
        )
        for topic in doubted[:_NAMED]
    ]
    if len(doubted) > _NAMED:
        warnings.append(
            warning(
                "internal-topic-doubted",
                f"in all, {len(doubted)} topics selected for deletion may not belong to "
                f"Kafka Streams application {application.name}",
            )
        )
    if left := [topic for topic in internal if topic not in deleted]:
        warnings.append(
            warning(
                "internal-topics-kept",
                f"the reset keeps these internal topics of Kafka Streams application {application.name}: "
                f"{join_names(left, _NAMED)}",
            )
        )
    for owner in sorted({owner.application for owner in application.foreign.values()}):
        topics = [topic for topic, found in application.foreign.items() if found.application == owner]
        warnings.append(
            warning(
                "internal-topics-kept",
                f"these topics belong to another Kafka Streams application, {owner}, and are not deleted: "
                f"{join_names(topics, _NAMED)}",
            )
        )
    return deleted, warnings


def _not_internal(application: StreamsApplication, flag: str, pattern: str) -> OperationFailed:
    owner = application.foreign.get(pattern)
    reason = "no such internal topic"
    if owner:
        reason = f"the topic belongs to application {owner.application}, not to {application.name}"
    hint = f"run {Command(t'stream describe {application.name}')} to list the application's topics"
    return OperationFailed(f"{flag} {pattern}: {reason}", hint)


def _undecided(application: StreamsApplication, topics: Sequence[str]) -> OperationFailed | AccessDenied:
    name, owners = application.name, application.internal
    doubts = join_names([f"{topic} ({owners[topic].doubt})" for topic in topics], _NAMED)
    kind = AccessDenied if any(owners[topic].denied for topic in topics) else OperationFailed
    return kind(
        f"these topics might not be internal topics of Kafka Streams application {name}: {doubts}",
        "use --keep-topic or --input-topic for each topic that must be kept, "
        f"and add --internal-topic '{name}-*' to delete the application's other internal topics",
    )


def _running(name: str, members: Sequence[str]) -> OperationFailed:
    return OperationFailed(
        f"Kafka Streams application {name} has active members: {join_names(list(dict.fromkeys(members)), _NAMED)}",
        "stop all instances of the Kafka Streams application; they stay in the group until their sessions time out "
        "or --force removes them",
    )


class ResetApplication(NamedTuple):
    """`resets`: of the input topics and of the intermediate topics. `topics`: the internal topics to delete."""

    name: str
    resets: tuple[ResetGroups, ...]
    topics: tuple[str, ...]
    consequences: tuple[Consequence, ...] = ()
    force: bool = False

    def check(self) -> None:
        """The request was checked."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(self.topics, resources=(group_resource(self.name),))

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"reset application {self.name}"
        state = state_of_group(snapshot, self.name)
        if state is not None and is_live(state) and not self.force:
            raise _running(self.name, state["members"])
        offsets: dict[TopicPartition, int] = {}
        warnings = list(self.consequences)
        for reset in self.resets:
            wanted, doubts = reset.wanted(self.name, state)
            offsets.update(wanted)
            warnings += doubts
        deletions = DeleteTopics(self.topics, if_exists=True).plan(snapshot)
        if not (deletions.steps or is_live(state)) and offsets.items() <= positions(state).items():
            note = (
                f"Kafka Streams application {self.name} is at the requested offsets "
                "and has no internal topics to delete"
            )
            return Plan(title, notes=(note,), consequences=tuple(warnings))
        if is_live(state):
            warnings.append(
                warning(
                    "instances-rejoin",
                    "a Kafka Streams instance that is still running will rejoin the group, and then fail or compute "
                    "wrong results",
                )
            )
        warnings.append(
            warning(
                "local-state-stays",
                "before the application starts again, delete the local state of every instance: remove the folder "
                f"{self.name} in its state.dir, or call KafkaStreams.cleanUp()",
            )
        )
        change, commit = self._commit(state, offsets)
        steps = (commit, *(step._replace(about=(*step.about, change.resource)) for step in deletions.steps))
        return Plan(title, (change, *deletions.changes), steps, consequences=tuple(warnings), wants=self.wants())

    def _commit(self, state: State, offsets: Mapping[TopicPartition, int]) -> tuple[Change, Step]:
        """The group must still be empty afterwards, or a resumed plan would delete topics of a running application."""
        sentence = f"reset the offsets of group {self.name}: {moves_text(positions(state), offsets)}"
        change, step = plan_offset_change(self.name, state, offsets, sentence)
        if state is not None and is_live(state):
            change, step = with_removal(change, step, state)
        after: dict[str, Any] = {"state": "Empty", **(change.after or {})}
        return change._replace(after=after), step
