"""Trimming a compacted topic: brokers refuse DeleteRecords unless cleanup.policy has `delete`.

The trim's step adds `delete`, lifts the retention limits so that the policy itself deletes nothing, and restores the
topic's own settings, also after a failure or an interruption. A process that is killed meanwhile leaves a topic that
loses no record. The plan's next step then restores the settings: on `audit resume`, or in the next trim, which finds
them in the journal. A setting that no longer has its temporary value was changed by an operator, and stays.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.events import ExplainedOutcomes
from logctl.admin.changes.operation import IMPLIED, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.configs.changes import alter_settings
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import Config, Entity, describe_each, describe_settings
from logctl.client.deadline import Deadline, wait_until
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, StalePlan
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_POLICY: Final = "cleanup.policy"
TRIM_SETTINGS: Final = {_POLICY: "compact,delete", "retention.ms": "-1", "retention.bytes": "-1"}
_RESTORE: Final = "log.restore_policy"
_RESTORE_TIMEOUT_S: Final = 30.0

OwnSettings = Mapping[str, str | None]
"""The values that are set on the topic itself; None for an inherited one."""


class PolicyArguments(TypedDict):
    name: str
    id: str
    own: OwnSettings
    implied: bool


class CompactedTopic(NamedTuple):
    """A compacted topic that is to be trimmed. `is_left_open`: the topic has temporary settings of a killed trim in
    place of `own`."""

    topic_id: str
    own: OwnSettings
    is_left_open: bool = False


def compacted_topics(session: Session, topics: Iterable[str]) -> dict[str, CompactedTopic]:
    """Return the topics whose policy is `compact` alone. Internal topics, and topics whose settings cannot be read, are
    left to the cluster's refusal."""
    entities = [Entity("topic", topic) for topic in topics if not topic.startswith("__")]
    compacted = {}
    for (_, topic), configs in describe_each(
        session.cluster, entities, session.deadline, TRIM_SETTINGS
    ).answers.items():
        present = _own(configs)
        if earlier := _unrestored(session, topic, present):
            compacted[topic] = CompactedTopic(_topic_id(session, topic), earlier, is_left_open=True)
        elif any(config.name == _POLICY and entries_of(config.value or "") == ["compact"] for config in configs):
            compacted[topic] = CompactedTopic(_topic_id(session, topic), present)
    return compacted


def restoring_step(topic: str, compacted: CompactedTopic) -> Step:
    """Return the step that follows the trim of a compacted topic."""
    arguments: PolicyArguments = {"name": topic, "id": compacted.topic_id, "own": dict(compacted.own), IMPLIED: True}
    sentence = f"restore {_POLICY}=compact and the retention of topic {topic}"
    if compacted.is_left_open:
        limits = (f"{name}={text or 'inherited'}" for name, text in compacted.own.items() if name != _POLICY)
        sentence += f" ({', '.join(limits)})"
    return Step(restore_policy.name, sentence, arguments, about=(Resource("topic", topic),))


def check_policy_change(session: Session, topic: str, own: OwnSettings) -> None:
    """Raise StalePlan if the settings are no longer those of the plan, or the refusal to alter them."""
    if _without_temporary(_read_own(session, topic), own) != own:
        hint = f"check the settings with {Command(t'config list --topic {topic}')}, and repeat the command"
        raise StalePlan(f"{_POLICY} or the retention of topic {topic} has changed since the plan was made", hint)
    _alter(session, topic, TRIM_SETTINGS, dry=True)


@contextmanager
def deletion_allowed(session: Session, topic: str, own: OwnSettings) -> Iterator[None]:
    """Give the topic the temporary settings for the time of the block."""
    own = _without_temporary(_read_own(session, topic), own)
    try:
        _alter(session, topic, TRIM_SETTINGS)
        yield
    except KeyboardInterrupt:
        session.cluster.client.close()  # a response may be half read
        session.cluster.refresh(Deadline(_RESTORE_TIMEOUT_S), [topic])
        raise
    finally:
        _restore(session.until(Deadline(_RESTORE_TIMEOUT_S)), topic, own)


@action(_RESTORE, words="restore the cleanup policy", is_temporary=True)
def restore_policy(session: Session, arguments: PolicyArguments, dry: bool) -> dict[Any, Any]:
    """Restore the settings that still have their temporary values."""
    topic, outcomes = arguments["name"], ExplainedOutcomes()
    if _topic_id(session, topic) != arguments["id"]:
        raise StalePlan(f"topic {topic} was created again since the plan was made", "repeat the command")
    if not dry:
        _restore(session, topic, arguments["own"])
        outcomes[Resource("topic", topic)] = None
        outcomes.sentences[Resource("topic", topic)] = f"topic {topic} has its own {_POLICY} and retention"
    return outcomes


class OpenTrim(NamedTuple):
    """The last trim of a compacted topic, whose restoring step is not done."""

    plan_id: str
    own: OwnSettings
    has_ended: bool
    is_foreign: bool

    def own_settings(self, settings: OwnSettings) -> OwnSettings:
        """Return the policy and the retention among the topic's present settings, without the temporary values."""
        present = {name: settings.get(name) for name in TRIM_SETTINGS}
        # A run that wrote its end has tried to restore, and has failed only if no value is back.
        if self.has_ended and present != TRIM_SETTINGS:
            return present
        if not self.is_foreign:
            return _without_temporary(present, self.own)
        # The values may be forged. They return only with the policy `compact`, under which no retention applies.
        if present[_POLICY] != TRIM_SETTINGS[_POLICY]:
            return present
        return _without_temporary(present, {**self.own, _POLICY: "compact"})


def open_trims(records: Iterable[JournalledPlan]) -> dict[tuple[str, str], OpenTrim]:
    """Return the trims that may have left temporary values, by the name and the id of their topic."""
    trims = {}
    for record in records:
        for number, step in enumerate(record.document.get("steps", ())):
            if step.get("action") == _RESTORE:
                topic, own = (step["arguments"]["name"], step["arguments"]["id"]), step["arguments"]["own"]
                trims[topic] = OpenTrim(record.plan_id, own, record.outcome is not None, record.is_foreign)
                if number in record.done:
                    del trims[topic]
    return trims


def _unrestored(session: Session, topic: str, present: OwnSettings) -> OwnSettings | None:
    """Return the topic's own settings, if its last trim in the journal has left temporary values behind."""
    if not present.items() & TRIM_SETTINGS.items():
        return None
    from logctl.admin.journal.cluster_plans import cluster_plans

    topic_id = _topic_id(session, topic)
    trim = open_trims(cluster_plans(session.cluster)).get((topic, topic_id))
    own = trim.own_settings(present) if trim else present
    return None if own == present else own


def _topic_id(session: Session, topic: str) -> str:
    [described] = session.cluster.refresh(session.deadline, [topic]).topics
    return uuid_text(described.topic_id)


def _own(configs: Iterable[Config]) -> OwnSettings:
    return {config.name: config.value if config.is_set else None for config in configs}


def _read_own(session: Session, topic: str) -> OwnSettings:
    return _own(describe_settings(session.cluster, Entity("topic", topic), session.deadline, tuple(TRIM_SETTINGS)))


def _without_temporary(present: OwnSettings, own: OwnSettings) -> OwnSettings:
    return {name: own.get(name) if value == TRIM_SETTINGS[name] else value for name, value in present.items()}


def _restore(session: Session, topic: str, own: OwnSettings) -> None:
    present = _read_own(session, topic)
    if (restored := _without_temporary(present, own)) != present:
        _alter(session, topic, restored)


def _alter(session: Session, topic: str, settings: OwnSettings, *, dry: bool = False) -> None:
    """Set the values and wait until they are seen. Raises the cluster's refusal."""
    [refusal] = alter_settings(session.cluster, {Entity("topic", topic): settings}, session.deadline, dry).values()
    if refusal is not None:
        refusal.hint = f"trimming a compacted topic changes its {_POLICY} for a moment, which needs alter-configs"
        raise refusal
    if not dry and not wait_until(lambda: _read_own(session, topic) == settings, session.deadline):
        raise DeadlineExceeded(f"the new {_POLICY} of topic {topic} was not visible {session.deadline.limit}")
