"""Lowers min.insync.replicas for the time of a move, and restores the setting.

Theory of operation
-------------------
A leader needs min.insync.replicas replicas in sync, but at most all replicas, and replicas that are being added count.
So a partition with fewer replicas than the minimum accepts acks=all before its move, but not during the move.

    min-isr.lower       to the number of replicas before the move, which is the minimum that was in effect
    replicas.move ...
    min-isr.restore     the topic's own value, or none

Both steps carry the earlier value, so the journal has that value before anything is set, and the plans that remove
leftover throttles also restore a leftover minimum. A setting that no longer has its temporary value was changed by an
operator, and stays. `effects/writable_moves.py` adds the steps to a plan.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.effect import on_each
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Resource, State
from logctl.admin.configs.inheritance import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.moves.held import first_names
from logctl.admin.moves.owned_throttles import apply_edits
from logctl.client.admin.configs import Config, Entity, describe_each
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline, wait_until
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

LOWER_MIN_ISR: Final = "min-isr.lower"
RESTORE_MIN_ISR: Final = "min-isr.restore"
SETTING: Final = "min.insync.replicas"
MINIMUMS: Final = Resource("min-isr", "moved topics")


class Lowering(TypedDict):
    own: str | None  # the value that was set on the topic; None for an inherited value
    lowered: str


Lowerings = Mapping[str, Lowering]
"""By topic."""


class MinimumArguments(TypedDict):
    topics: Lowerings
    implied: NotRequired[bool]


class OpenLowering(NamedTuple):
    """A lowering that the plan `record` has begun, and that no step has restored."""

    lowering: Lowering
    record: JournalledPlan


def lowering_step(topics: Lowerings) -> Step:
    values = _by_value({topic: f"to {entry['lowered']}" for topic, entry in topics.items()})
    sentence = f"lower {SETTING} {values} during the move, so that writes with acks=all continue"
    return restoring_step(topics)._replace(action=LOWER_MIN_ISR, sentence=sentence, risk=Risk.DISRUPTIVE)


def restoring_step(topics: Lowerings) -> Step:
    """Return the step that restores the settings. Its undo does the same, because an undo plans its own lowering."""
    values = _by_value({topic: f"to {entry['own'] or 'the default'}" for topic, entry in topics.items()})
    restore = Undo(RESTORE_MIN_ISR, f"restore {SETTING} {values}", MinimumArguments(topics=topics, implied=True))
    return Step(*restore, (MINIMUMS,), restore)


def plan_of(step: Step) -> Plan:
    """Return the plan with one of these steps; an empty plan if the step has no topics."""
    return Plan("", (Change(MINIMUMS, {}, {}),), (step,)) if step.arguments["topics"] else Plan("")


def _by_value(values: Mapping[str, str]) -> str:
    topics = {value: [topic for topic in values if values[topic] == value] for value in set(values.values())}
    return " and ".join(f"{value} on {topics_text(topics[value])}" for value in sorted(topics))


def topics_text(topics: Collection[str]) -> str:
    return f"topic{'s' * (len(topics) > 1)} {first_names(sorted(topics))}"


def lowerings_in(records: Iterable[JournalledPlan]) -> dict[str, OpenLowering]:
    """Return the lowerings that these plans may have left, by topic."""
    unrestored = {}
    for record in sorted(records, key=lambda record: record.changed_at):
        for number, step in enumerate(record.document.get("steps", ())):
            if step.get("action") == LOWER_MIN_ISR and number in record.steps:
                for topic, lowering in step["arguments"]["topics"].items():
                    unrestored[topic] = OpenLowering(lowering, record)
            elif step.get("action") == RESTORE_MIN_ISR and number in record.done:
                for topic in step["arguments"]["topics"]:
                    unrestored.pop(topic, None)
    return unrestored


def open_lowerings(records: Iterable[JournalledPlan], cluster: Cluster, deadline: Deadline) -> dict[str, OpenLowering]:
    """Return the lowerings of these plans that the cluster shows, by topic."""
    unrestored = lowerings_in(records)
    described = describe_each(cluster, [Entity("topic", topic) for topic in unrestored], deadline, [SETTING])
    return {
        topic: unrestored[topic]
        for (_, topic), configs in described.answers.items()
        if any(_is_lowered(config, unrestored[topic].lowering) for config in configs)
    }


def _is_lowered(config: Config, lowering: Lowering) -> bool:
    """Return whether the setting has its temporary value. A journal entry may be forged, so the value to restore must
    not be lower."""
    restored = lowering["own"] or inherited(config) or lowering["lowered"]
    return _own(config) == lowering["lowered"] and int(restored) >= int(lowering["lowered"])


def _own(config: Config) -> str | None:
    return config.value if config.is_set else None


def _read(session: Session, topics: Iterable[str]) -> Iterator[tuple[str, Config]]:
    """Yield the setting of each topic that still exists. Raises the error of any other topic that cannot be read."""
    entities = [Entity("topic", topic) for topic in topics]
    described = describe_each(session.cluster, entities, session.deadline, [SETTING])
    for error in described.missing.values():
        if error.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION":
            raise error
    yield from ((topic, config) for (_, topic), configs in described.answers.items() for config in configs)


def _write(session: Session, values: Mapping[str, str | None], dry: bool) -> None:
    """Set the values, and wait until they are seen. A timeout is a failure, because the plan has no state by which
    verification could settle a doubt."""

    def is_visible() -> bool:
        return all(_own(config) == values[topic] for topic, config in _read(session, values))

    edits = {Entity("topic", topic): {SETTING: value} for topic, value in values.items()}
    apply_edits(session.cluster, edits, session.deadline, dry)
    if not dry and not wait_until(is_visible, session.deadline):
        raise OperationFailed(f"the new {SETTING} of {topics_text(values)} is not visible", _restore_hint())


def _with_own_minimum(step: Step, resource: Resource, seen: State) -> State:
    """Return a topic's state with the value that the plan restores after its moves."""
    if resource.kind != "topic" or not seen or not (minimum := (seen.get("configs") or {}).get(SETTING)):
        return seen
    if (lowering := step.arguments["topics"].get(resource.name)) and lowering["lowered"] == minimum:
        return {**seen, "configs": {**seen["configs"], SETTING: lowering["own"]}}
    return seen


@action(
    LOWER_MIN_ISR,
    on_each("topic", "topics", Risk.DISRUPTIVE),
    words=f"lower {SETTING}",
    is_temporary=True,
    is_due=lambda resumed: resumed.has_due("replicas.move"),  # a failed run has restored the setting
    lasting_state=_with_own_minimum,
)
def lower_minimums(session: Session, arguments: MinimumArguments, dry: bool) -> Outcomes:
    """Set the temporary values, except where an operator has changed the setting since the plan was made."""
    topics, values = arguments["topics"], {}
    for topic, config in _read(session, topics):
        if _own(config) == topics[topic]["own"] or dry or _shows_soon(session, topic, topics[topic]):
            values[topic] = topics[topic]["lowered"]
        else:
            session.cluster.warn_operator(
                f"{SETTING} of topic {topic} was changed since the plan was made, and stays at {config.value}: "
                "partitions with fewer replicas refuse writes with acks=all during their move"
            )
    _write(session, values, dry)
    return {MINIMUMS: None}


def _shows_soon(session: Session, topic: str, lowering: Lowering) -> bool:
    """Wait briefly for one of the planned values, because brokers show the change of an earlier step late."""
    patience = session.deadline.at_most(min(3.0, session.deadline.left_s / 4))
    return wait_until(lambda: all(_own(config) in lowering.values() for _, config in _read(session, [topic])), patience)


@action(RESTORE_MIN_ISR, words=f"restore {SETTING}")
def restore_minimums(session: Session, arguments: MinimumArguments, dry: bool) -> Outcomes:
    """Restore the settings that still have their temporary values. Fails for a topic whose writes would stop."""
    topics, outcomes = arguments["topics"], ExplainedOutcomes()
    if dry:
        return outcomes
    try:
        needed = {
            topic
            for (topic, _), move in under_way(session.cluster, None, session.deadline).items()
            if topic in topics and len(move.replicas) - len(move.adding) <= int(topics[topic]["lowered"])
        }
        # A value that looks restored is sent too: the broker may not show the temporary value yet.
        values = {
            topic: topics[topic]["own"]
            for topic, config in _read(session, topics.keys() - needed)
            if _is_lowered(config, topics[topic]) or _own(config) == topics[topic]["own"]
        }
        _write(session, values, dry=False)
    except DeadlineExceeded as error:
        raise OperationFailed(f"{SETTING} may still be lowered: {error.message}", _restore_hint()) from None
    if needed:
        raise OperationFailed(
            f"{SETTING} of {topics_text(needed)} stays lowered while partitions move", _restore_hint()
        )
    outcomes[MINIMUMS] = None
    outcomes.sentences[MINIMUMS] = f"the temporary {SETTING} of {topics_text(topics)} is removed"
    return outcomes


def _restore_hint() -> str:
    return f"when the reassignment has ended, run {Command('reassign throttle clear')} to restore the setting"
