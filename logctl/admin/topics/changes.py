"""Changing topics: create and delete, as operations and as the actions of their steps."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect, StepContext, TopicChange, on_each
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.matched_topics import match_topics
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import Observe, Resource, Snapshot, SnapshotRequest, Topic, merged
from logctl.admin.configs.effects import topic_effects
from logctl.admin.configs.losses import short_retention_warnings
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.wording import counted
from logctl.admin.partitions.cordoned import explain_placement
from logctl.admin.topics.topics import TopicSelection
from logctl.client.admin.topics import (
    PENDING_HINT,
    CreatedTopic,
    ExistsAfterRepeat,
    TopicCreation,
    create_topics,
    delete_topic_by_id,
    pending_deletions,
)
from logctl.client.deadline import Deadline, wait_until
from logctl.client.description import refuse_broken_api
from logctl.client.names import check_name, near_names, refuse_patterns, unknown_topics
from logctl.client.routing import Cluster
from logctl.common.errors import AlreadyExists, LogctlError, StalePlan, UsageError
from logctl.tier.names import METADATA_TOPIC
from logctl.wire.primitives import ZERO_UUID, uuid_from_text

INTERNAL_TOPIC: Final = "internal-topic"
CREATED_EMPTY: Final = "created_empty"
_WRITING_NO_RECORDS: Final = ("topic", "config", "acl", "quota", "user")


class TopicArguments(TypedDict):
    name: str


class DeleteTopicArguments(TopicArguments):
    id: NotRequired[str]
    """Of the planned topic. Without an id, the step deletes the topic that the executor saw last."""


class CreateTopicArguments(TopicArguments):
    partitions: int | None
    replication_factor: int | None
    configs: Mapping[str, str]
    assignment: list[list[int]]


# -- several at once -------------------------------------------------------------------------------------------------


class CombinedOperation(NamedTuple):
    """Several operations as one: looked at, planned, confirmed and verified together. What is wrong with one of them is
    wrong with all, so long as nothing was done."""

    title: str
    operations: tuple[Operation, ...]

    def check(self) -> None:
        """Check the arguments of each operation, and raise the first error."""
        for operation in self.operations:
            operation.check()

    def wants(self) -> SnapshotRequest:
        return merged([operation.wants() for operation in self.operations])

    def plan(self, snapshot: Snapshot) -> Plan:
        return merge_plans(self.title, [operation.plan(snapshot) for operation in self.operations])


def combined(verb: str, operations: Sequence[Operation]) -> Operation:
    """Join the operations of several topics under a title such as 'create 3 topics'."""
    title = f"{verb} {len(operations)} topics"
    return operations[0] if len(operations) == 1 else CombinedOperation(title, tuple(operations))


# -- creating --------------------------------------------------------------------------------------------------------


class CreateTopic(NamedTuple):
    """Create one topic. `partitions` and `replication_factor` None: the cluster's default. `assignment` lists the
    replicas of each partition and excludes both."""

    name: str
    partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str] = MappingProxyType({})
    assignment: tuple[tuple[int, ...], ...] = ()
    if_not_exists: bool = False

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest((self.name,), configs=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        title = f"create topic {self.name}"
        snapshot.raise_failure(self.name)
        existing = snapshot.topics.get(self.name)
        if existing is not None:
            return self._already_there(title, existing, snapshot)
        there = Resource("topic", self.name)
        change = Change(there, None, self._after())
        back = Undo(
            delete.name,
            f"delete topic {self.name} with every record written since its creation",
            TopicArguments(name=self.name),
        )
        step = Step(create.name, self._sentence(), self._arguments(), about=(there,), undo=back)
        return Plan(title, changes=(change,), steps=(step,), wants=self.wants())

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        check_name(self.name)
        if self.assignment and (self.partitions is not None or self.replication_factor is not None):
            raise UsageError("--replica-assignment cannot be combined with --partitions or --replication-factor")
        for what, count in (("number of partitions", self.partitions), ("replication factor", self.replication_factor)):
            if count is not None and count < 1:
                hint = f"leave out the {what} to get the cluster's default"
                raise UsageError(f"the {what} must be 1 or more, not {count}", hint)

    def _already_there(self, title: str, existing: Topic, snapshot: Snapshot) -> Plan:
        if not self.if_not_exists:
            raise AlreadyExists(
                f"topic {self.name} already exists",
                "add --if-not-exists to accept an existing topic, or choose another name",
            )
        state = existing.state()
        nouns = {"partitions": "partition count", "replication_factor": "replication factor"}
        differences = {
            key: f"topic {self.name} has {nouns[key]} {state[key]}, not the requested {wanted}"
            for key, wanted in self._after().items()
            if not isinstance(wanted, Mapping) and state[key] not in (0, wanted)
        } | {
            key: f"topic {self.name} has {key}={state['configs'].get(key, '(default)')}, "
            f"not the requested {key}={value}"
            for key, value in self.configs.items()
            if not same_value(key, snapshot.types.get(key, "unknown"), state["configs"].get(key), value)
        }
        return Plan(title, notes=(f"topic {self.name} already exists",)).with_consequences(
            warning("topic-differs", message, topic=self.name, field=key) for key, message in differences.items()
        )

    def _after(self) -> dict[str, Any]:
        after: dict[str, Any] = {}
        if self.assignment:
            after["partitions"] = len(self.assignment)
            after["replication_factor"] = len(self.assignment[0])
            after["assignment"] = {str(index): list(replicas) for index, replicas in enumerate(self.assignment)}
        if self.partitions is not None:
            after["partitions"] = self.partitions
        if self.replication_factor is not None:
            after["replication_factor"] = self.replication_factor
        if self.configs:
            after["configs"] = dict(self.configs)
        return after

    def _sentence(self) -> str:
        if self.assignment:
            partitions = counted(len(self.assignment), "partition")
            return f"create topic {self.name} with {partitions} and the given replica assignment"
        partitions = "the default number of partitions"
        if self.partitions is not None:
            partitions = counted(self.partitions, "partition")
        factor = "the default replication factor"
        if self.replication_factor is not None:
            factor = f"replication factor {self.replication_factor}"
        return f"create topic {self.name} with {partitions} and {factor}"

    def _arguments(self) -> CreateTopicArguments:
        return {
            "name": self.name,
            "partitions": self.partitions,
            "replication_factor": self.replication_factor,
            "configs": dict(self.configs),
            "assignment": [list(replicas) for replicas in self.assignment],
        }


def _creation_effects(arguments: CreateTopicArguments, context: StepContext) -> Iterator[Effect]:
    name = arguments["name"]
    if "." in name and "_" in name:
        message = "a topic name with both '.' and '_' can collide with another topic in metric names"
        yield Effect(warning=warning("metric-names-collide", message, topic=name))
    for transition in context.transitions:
        yield from (Effect(warning=entry) for entry in short_retention_warnings(name, transition.after.own))
        yield from topic_effects(transition)


def refuse_colliding_names(plan: Plan, session: Session, observe: Observe) -> Plan:
    """Raise UsageError if the plan creates two topics whose names Kafka takes for equal. Brokers validate each step
    alone, so they would refuse the second topic only after the first was created."""
    first: dict[str, str] = {}
    for name in (step.arguments["name"] for step in plan.steps if step.action == create.name):
        if (other := first.setdefault(name.replace(".", "_"), name)) != name:
            raise UsageError(
                f"topic {name} collides with {other}: Kafka treats '.' and '_' as equal", "rename one of the two topics"
            )
    return plan


def _created_topic(arguments: CreateTopicArguments) -> TopicChange:
    return TopicChange(created=arguments)


@action("topic.create", _creation_effects, _created_topic, apis=("CreateTopics",), validates=True)
def create(session: Session, arguments: CreateTopicArguments, dry: bool) -> Outcomes:
    """Create the topic of a CreateTopic step. `dry`: the broker validates only."""
    name, partitions, factor = arguments["name"], arguments["partitions"], arguments["replication_factor"]
    counts = -1 if partitions is None else partitions, -1 if factor is None else factor
    creation = TopicCreation(name, *counts, arguments["configs"], arguments["assignment"])
    result = create_topics(session.cluster, [creation], session.deadline, validate_only=dry).get(name)
    if isinstance(result, ExistsAfterRepeat):
        from logctl.admin.topics.repeated_creation import settle_creation

        return settle_creation(session.cluster, creation, result, session.deadline)
    error = result if isinstance(result, LogctlError) else None
    if error is not None and error.kafka_name == "TOPIC_ALREADY_EXISTS" and session.cluster.uses_zookeeper:
        error.hint = PENDING_HINT
    if error is not None and error.kafka_name == "INVALID_CONFIG":
        error.hint = _near_setting(session, creation) or error.hint
    explain_placement([error], session.cluster, session.deadline)
    return {Resource("topic", name): error}


def _near_setting(session: Session, creation: TopicCreation) -> str:
    """Return a hint for a setting that topics do not have. A validation without settings lists those that they have."""
    bare = creation._replace(settings={})
    listed = create_topics(session.cluster, [bare], session.deadline, validate_only=True).get(creation.name)
    known = listed.settings.values if isinstance(listed, CreatedTopic) else {}
    near = [other for name in creation.settings if name not in known for other in near_names(name, known)]
    return f"did you mean the setting {' or '.join(near)}?" if near else ""


# -- deleting --------------------------------------------------------------------------------------------------------


class DeleteTopics(NamedTuple):
    """Delete topics with everything in them: those named, and those that match a shell pattern or `regex`. The
    patterns select internal topics only with `internal`, which also allows their deletion."""

    names: tuple[str, ...]
    if_exists: bool = False
    regex: str | None = None
    internal: bool = False
    patterns: tuple[str, ...] = ()

    def check(self) -> None:
        """Check that topics are selected. Any name may be deleted, even one that could not be created today. Raises
        UsageError."""
        TopicSelection(regex=self.regex).check()
        if not (self.names or self.patterns) and self.regex is None:
            raise UsageError("no topic was named", "name the topics to delete, or give --matching PATTERN")
        refuse_patterns(self.names)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None if self._searches else self.names, near=not self.if_exists)

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        absent = [name for name in self.names if name not in snapshot.topics]
        if absent and not self.if_exists:
            raise unknown_topics(absent, snapshot.names or tuple(snapshot.topics))
        spared = set() if self.internal else {name for name, topic in snapshot.topics.items() if topic.internal}
        named = [name for name in self.names if name in snapshot.topics]
        matched = match_topics(
            self.patterns, snapshot.topics, named=named, internal=spared, regex=self.regex, missing_ok=self.if_exists
        )
        present = [snapshot.topics[name] for name in matched.names]
        return Plan(
            self._title(present),
            changes=tuple(Change(Resource("topic", topic.name), _brief(topic), None) for topic in present),
            steps=tuple(_deletion(topic) for topic in present),
            notes=(*(f"topic {name} does not exist" for name in absent), *matched.notes),
            consequences=(*matched.consequences, *(_internal(topic.name) for topic in present if topic.internal)),
            allowed=frozenset([INTERNAL_TOPIC, "service-state"] if self.internal else ()),
            wants=SnapshotRequest(tuple(topic.name for topic in present)),
        )

    @property
    def _searches(self) -> bool:
        return bool(self.patterns) or self.regex is not None

    def _title(self, present: list[Topic]) -> str:
        only = self.names[0] if len(self.names) == 1 and not self._searches else None
        if only is None and len(present) == 1:
            only = present[0].name
        return "delete " + (f"topic {only}" if only is not None else counted(len(present), "topic"))


def _internal(name: str) -> Consequence:
    return warning(INTERNAL_TOPIC, f"topic {name} is an internal topic", topic=name)


def undo_aims(plan: Plan) -> dict[str, Any]:
    """Return the aims of the plan's undo: the topics that the plan has created without records. Any record in such a
    topic was written later, so the undo does not name its loss."""
    is_declaration = all(step.action.partition(".")[0] in _WRITING_NO_RECORDS for step in plan.steps)
    created = [step.arguments["name"] for step in plan.steps if step.action == create.name]
    topics = [name for name in created if name not in TEAM_TOPICS] if is_declaration or plan.state_files else []
    return {"topic": {CREATED_EMPTY: topics}} if topics else {}


def _brief(topic: Topic) -> dict[str, Any]:
    return {key: value for key, value in topic.state().items() if key in ("id", "partitions", "replication_factor")}


def _deletion(topic: Topic) -> Step:
    sentence = f"delete topic {topic.name}, its {counted(len(topic.partitions), 'partition')} and every record in it"
    arguments = DeleteTopicArguments(name=topic.name, id=topic.id_text)
    return Step(delete.name, sentence, arguments, about=(Resource("topic", topic.name),))


def _deleted_topic(arguments: Mapping[str, Any]) -> TopicChange:
    return TopicChange(deleted=arguments["name"])


@action(
    "topic.delete",
    on_each("topic", "name", Risk.DESTRUCTIVE, deletes=True),
    _deleted_topic,
    apis=("DeleteTopics",),
    deletes_topic=True,
)
def delete(session: Session, arguments: DeleteTopicArguments, dry: bool) -> dict[Any, Any]:
    """Delete the topic of a DeleteTopics step. Kafka has no dry run for this request."""
    cluster, deadline = session.cluster, session.deadline
    name = arguments["name"]
    if name == METADATA_TOPIC:
        from logctl.admin.topics.tier_metadata import deletion_refusal

        if declined := deletion_refusal(cluster, deadline):
            return {Resource("topic", name): declined}
    if dry:
        refuse_broken_api(cluster, "DeleteTopics", deadline)
        return {}
    topic_id = planned_topic_id(cluster, name, arguments.get("id"))
    offline = _offline_holders(cluster, name, deadline) if cluster.uses_zookeeper else []
    resource, outcomes = Resource("topic", name), ExplainedOutcomes()
    outcomes[resource] = delete_topic_by_id(cluster, name, topic_id, deadline)
    if cluster.uses_zookeeper and not any(outcomes.values()):
        if offline:
            brokers = f"broker {offline[0]} is" if len(offline) == 1 else f"brokers {', '.join(map(str, offline))} are"
            outcomes.sentences[resource] = f"topic {name} is marked for deletion until {brokers} back"
        elif not _wait_until_removed(cluster, name, deadline):
            outcomes.sentences[resource] = f"topic {name} is marked for deletion: its brokers have not removed it yet"
    return outcomes


def planned_topic_id(cluster: Cluster, name: str, planned: str | None) -> bytes:
    """Return the id of a step's topic. Raises StalePlan if another topic now has the name."""
    seen_id = cluster.topic_ids.get(name)
    topic_id = uuid_from_text(planned) if planned else seen_id or ZERO_UUID
    if seen_id not in (None, topic_id):
        hint = "check the cluster's current state, and repeat the command"
        raise StalePlan(f"topic {name} has been deleted and created again since the plan was made", hint)
    return topic_id


def _offline_holders(cluster: Cluster, name: str, deadline: Deadline) -> list[int]:
    """Return the brokers that have a replica of the topic and are down."""
    metadata = cluster.refresh(deadline, [name])
    partitions = [partition for topic in metadata.topics for partition in topic.partitions]
    return sorted({broker for partition in partitions for broker in partition.replica_nodes} - metadata.brokers.keys())


def _wait_until_removed(cluster: Cluster, name: str, deadline: Deadline) -> bool:
    return wait_until(lambda: not pending_deletions(cluster, [name], deadline), deadline.at_most(deadline.left_s / 2))
