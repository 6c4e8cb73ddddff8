"""The part of `mirror resume` that decides whether a copy gets the source's value of a setting, or keeps its own."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, StalePlan
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.admin.setting_reports import copy_settings
from logctl.services.mirror.admin.states import MirrorArguments
from logctl.services.mirror.model.control import ControlReader, ControlWriter, read_control
from logctl.services.mirror.model.copy_settings import CopySettings, SettingDifference
from logctl.services.mirror.model.topic_records import StoredTopic, decision_entry, stored_topics
from logctl.services.mirror.model.topic_settings import same_value


class SettingDecision(TypedDict):
    topic: str
    target_topic: str
    name: str
    copy: str
    source: str
    keeps: bool


class DecideArguments(MirrorArguments):
    decisions: list[SettingDecision]
    diff: list[str]


class SettingChoice(NamedTuple):
    """The values of --follow and --keep. Without either, all waiting changes are accepted."""

    follow: Collection[str] = ()
    keep: Collection[str] = ()

    def plan(self, mirror: FoundMirror, topics: Iterable[str]) -> Plan:
        """Raises OperationFailed for a named setting in which none of the topics differs from its source."""
        memories, topics = copy_settings(mirror.control), list(topics)
        decisions, changes, notes = [], [], []
        known: set[str] = set()
        for topic in topics:
            memory = memories.get(topic, CopySettings())
            known.update(differences := {**memory.own, **memory.waiting})
            for name in sorted(differences.keys() & ({*self.follow, *self.keep} or memory.waiting)):
                (copy, source), keeps = differences[name], name in self.keep
                if keeps and name in memory.own:
                    notes.append(f"the copy of topic {topic} already keeps {name}={copy}")
                    continue
                target = mirror.definition.target_topic(topic)
                decisions.append(
                    SettingDecision(topic=topic, target_topic=target, name=name, copy=copy, source=source, keeps=keeps)
                )
                after = {"kept": True, **differences[name]._asdict()} if keeps else None
                changes.append(Change(_resource(mirror.name, topic, name), _states(memory)[name], after))
        for name in sorted({*self.follow, *self.keep} - known):
            raise OperationFailed(
                f"{name} of {join_names(topics)} is neither an operator's setting nor a change that waits for a "
                f"decision",
                f"name one of these settings: {join_names(sorted(known), 10)}"
                if known
                else f"{Command('mirror status')} shows such settings; {Command('config set')} on the target makes one "
                "your own",
            )
        title = f"decide on {counted(len(decisions), 'setting')} of mirror {mirror.name}"
        if not decisions:
            return Plan(title, notes=tuple(notes))
        resources = tuple(change.resource for change in changes)
        arguments = DecideArguments(mirror=mirror.name, decisions=decisions, diff=list(map(_line, decisions)))
        risk = Risk.SAFE if all(decision["keeps"] for decision in decisions) else Risk.DESTRUCTIVE
        step = Step(decide_settings.name, title, arguments, risk, resources)
        return Plan(title, tuple(changes), (step,), tuple(notes), wants=SnapshotRequest(resources=resources))


def _line(decision: SettingDecision) -> str:
    topic, name, copy, source = decision["target_topic"], decision["name"], decision["copy"], decision["source"]
    if decision["keeps"]:
        return f"topic {topic}: {name} stays {copy}, and no longer follows the source ({source})"
    return f"topic {topic}: {name} changes from {copy} to the source's {source}, and follows the source"


def _resource(mirror: str, topic: str, name: str) -> Resource:
    return Resource("mirror-setting", f"{mirror}/{topic}:{name}")


def _states(memory: CopySettings) -> dict[str, dict[str, Any]]:
    differences = {**memory.own, **memory.waiting}
    return {name: {"kept": name in memory.own, **difference._asdict()} for name, difference in differences.items()}


def observe_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Names are MIRROR/TOPIC:SETTING. The state exists while the setting is an operator's, or a change of it waits."""
    states: dict[str, State] = {}
    for mirror in sorted({name.partition("/")[0] for name in names}):
        for topic, memory in copy_settings(read_control(session.cluster, mirror, session.deadline)).items():
            states.update((_resource(mirror, topic, name).name, state) for name, state in _states(memory).items())
    return ObservedStates(states, {})


@action("mirror.decide")
def decide_settings(session: Session, arguments: DecideArguments, dry: bool) -> Outcomes:
    """Store the decisions, and wait until a running mirror has applied them."""
    cluster, deadline, name, decisions = session.cluster, session.deadline, arguments["mirror"], arguments["decisions"]
    if dry:
        return {}
    reader, backoff, patience = ControlReader(cluster, name), Backoff(), deadline.at_most(deadline.left_s * 0.8)
    stored, entries = stored_topics(reader.read(deadline)), []
    for decision in decisions:
        topic, difference = decision["topic"], SettingDifference(decision["copy"], decision["source"])
        if topic not in stored or (target_id := stored[topic].target_id) is None:
            raise StalePlan(f"mirror {name} no longer copies topic {topic}", f"repeat {Command('mirror resume')}")
        entries.append(decision_entry(topic, target_id, decision["name"], difference, decision["keeps"]))
    ControlWriter(cluster, name).write(entries, deadline)
    while True:
        control = reader.read(deadline)
        stored, is_running = stored_topics(control), bool(running_statuses(control))
        if not is_running or patience.expired or not any(_is_pending(decision, stored) for decision in decisions):
            break
        backoff.pause(patience)
    present = topic_settings(cluster, [decision["target_topic"] for decision in decisions], deadline)
    outcomes = ExplainedOutcomes(_resource(name, decision["topic"], decision["name"]) for decision in decisions)
    for decision in decisions:
        resource, topic = _resource(name, decision["topic"], decision["name"]), decision["target_topic"]
        setting, hint = (
            f"{decision['name']}={decision['source']}",
            f"{Command('mirror status')} shows the mirror's problems",
        )
        if decision["keeps"]:
            outcomes.sentences[resource] = f"topic {topic} keeps {decision['name']}={decision['copy']}"
        elif _is_applied(decision, stored, present.get(topic)):
            outcomes.sentences[resource] = f"topic {topic} follows the source with {setting}"
        elif not _is_pending(decision, stored):
            message = f"topic {topic} did not get {setting}: the source has another value now, or the target refused"
            outcomes[resource] = OperationFailed(message, hint)
        elif is_running:
            message = f"{setting} is accepted for topic {topic}, but the mirror has not applied it {deadline.limit}"
            outcomes[resource] = DeadlineExceeded(message, hint)
        else:
            outcomes.sentences[resource] = f"topic {topic} gets {setting} with the next `logctl mirror run`"
    return outcomes


def _is_pending(decision: SettingDecision, stored: Mapping[str, StoredTopic]) -> bool:
    memory = stored[decision["topic"]].settings if decision["topic"] in stored else None
    return memory is not None and decision["name"] in memory.accepted


def _is_applied(decision: SettingDecision, stored: Mapping[str, StoredTopic], present: object) -> bool:
    if _is_pending(decision, stored) or decision["topic"] not in stored or not isinstance(present, TopicSettings):
        return False
    values = {**present.values, **stored[decision["topic"]].held_back}
    return same_value(values.get(decision["name"], ""), decision["source"])


MIRROR_SETTING_KIND: Final = ResourceKind(
    "mirror-setting", observe=observe_settings, shown_by="mirror status", previews_states=False, name_ends_at="/"
)
