"""Compares a change with the observed state: done already, unchanged, in progress, or changed by another client.

From that follows what is left to do of a plan that was begun, or that lay in a file: `remaining`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from enum import Enum
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.admin.changes.action import ResumedStep, action_facts
from logctl.admin.changes.action_groups import CLEANING_UP
from logctl.admin.changes.automatic_rates import is_automatic_setting
from logctl.admin.changes.config_values import Types, same_value
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import BY_STEP, Resource, Snapshot, State
from logctl.client.admin.configs import HIDDEN, Entity
from logctl.common.errors import StalePlan
from logctl.security.secrets import fits_mask

MISSING: Final = "(not there)"


class ChangeState(Enum):
    DONE = "as wanted"
    OPEN = "as it was"
    EITHER = "as it was and as wanted"
    """The two states cannot be distinguished by observation: secrets, and acts that leave no trace."""
    BETWEEN = "partly as wanted"
    """Each field is either as it was or as wanted, or has a value that a step sets for a while."""
    MOVED = "neither"
    VANISHED = "deleted with its topic"


class Remaining(NamedTuple):
    """What is left of a plan: `steps` by their index; `settled` resources are as wanted already and are not looked
    after again. `done` are the steps that were known to be done when this was found out."""

    steps: tuple[int, ...]
    settled: frozenset[Resource] = frozenset()
    done: frozenset[int] = frozenset()


def state_of(snapshot: Snapshot, resource: Resource) -> State:
    """Return the resource as the snapshot shows it; None when it does not exist."""
    if resource in snapshot.states:
        return snapshot.states[resource]
    settings = snapshot.settings.get(Entity(*resource))
    if settings is not None:
        return {"configs": {config.name: config.shown for config in settings if config.is_set}}
    topic = snapshot.topics.get(resource.name) if resource.kind == "topic" else None
    return None if topic is None else topic.state()


def agrees(seen: State, wanted: State, types: Types = MappingProxyType({})) -> bool:
    """Return whether `seen` has every value that `wanted` names, also in nested mappings. Settings are compared by
    meaning, using the snapshot's `types`. A hidden secret matches any value."""
    if seen is None and wanted is not None and wanted.keys() == {"offsets"}:
        seen = {"offsets": {}}  # before Apache Kafka 4.0 a group without members ends with its last offset
    if seen is None or wanted is None:
        return seen is wanted
    for key, value in wanted.items():
        actual = seen.get(key)
        if isinstance(value, Mapping) and isinstance(actual, Mapping):
            if not agrees(actual, value, types):
                return False
        elif not _same(key, actual, value, types):
            return False
    return True


def _same(key: str, actual: Any, value: Any, types: Types) -> bool:
    if is_automatic_setting(key, actual) and is_automatic_setting(key, value):
        return True  # a move adjusts its rate every few seconds, also while the operator reads a preview
    if isinstance(actual, str) and isinstance(value, str) and key in types:
        return actual == HIDDEN or same_value(key, types[key], actual, value)
    if isinstance(actual, str) and isinstance(value, str) and HIDDEN in actual:
        return fits_mask(value, actual)  # the plan may be of a version that masked less of the value
    return actual in (value, HIDDEN)


def is_replaced(change: Change, seen: State) -> bool:
    """Return whether the topic that the change deletes is gone, and a new topic has its name."""
    if change.resource.kind != "topic" or change.after is not None or seen is None:
        return False
    return bool((change.before or {}).get("id", seen["id"]) != seen["id"])


def has_vanished(change: Change, seen: State) -> bool:
    """Return whether the change moves a partition whose topic has been deleted. The rest of its plan still applies."""
    return seen is None and resource_kind(change.resource.kind).ends_with_topic


def gone_sentence(change: Change, seen: State) -> str:
    """Return the result of a change whose topic is gone although the wanted state is not seen; otherwise ''."""
    if is_replaced(change, seen):
        return f"deleted {change.resource}; another client has since created a topic of this name"
    partition = change.resource.name.partition("@")[0]
    return f"skipped partition {partition}: its topic was deleted" if has_vanished(change, seen) else ""


def with_owners(resources: set[Resource]) -> set[Resource]:
    """Return the resources, and the partitions and topics whose replicas are among them."""
    places = [name for kind, name in resources if kind == "replicas"]
    partitions = {Resource("partition", place) for place in places}
    return resources | partitions | {Resource("topic", place.partition(":")[0]) for place in places}


def vanished_warnings(plan: Plan, snapshot: Snapshot) -> tuple[str, ...]:
    """Return a warning for each deleted topic whose partitions the plan moves."""
    vanished = (change.resource for change in plan.changes if has_vanished(change, state_of(snapshot, change.resource)))
    return skipped_topics(resource.name.partition(":")[0] for resource in vanished)


def skipped_topics(topics: Iterable[str]) -> tuple[str, ...]:
    return tuple(f"topic {topic} was deleted, so its partitions are skipped" for topic in dict.fromkeys(topics))


def standing_of(change: Change, seen: State, types: Types = MappingProxyType({})) -> ChangeState:
    if has_vanished(change, seen):
        return ChangeState.VANISHED
    done, as_before = agrees(seen, change.after, types), agrees(seen, change.before, types)
    if done and as_before:
        return ChangeState.EITHER
    if done:
        return ChangeState.DONE
    if as_before:
        return ChangeState.OPEN
    is_between = _between(seen, change.before, change.after, types) or _has_temporary_settings(change, seen, types)
    return ChangeState.BETWEEN if is_between else ChangeState.MOVED


def _has_temporary_settings(change: Change, seen: State, types: Types) -> bool:
    """Return whether the resource is as before the plan, except for the settings that its step sets for a while."""
    temporary = resource_kind(change.resource.kind).temporary_settings
    if not temporary or change.before is None:
        return False
    return agrees(seen, {"configs": {**change.before["configs"], **temporary}}, types)


def _between(seen: State, before: State, after: State, types: Types) -> bool:
    if seen is None or before is None or after is None:
        return False
    for key, wanted in after.items():
        actual, was = seen.get(key), before.get(key)
        if isinstance(wanted, Mapping) and isinstance(actual, Mapping) and isinstance(was, Mapping):
            if not _between(actual, was, wanted, types):
                return False
        elif not (_same(key, actual, wanted, types) or _same(key, actual, was, types)):
            return False
    return True


def standings(plan: Plan, snapshot: Snapshot, applied: Collection[Resource] = ()) -> dict[Resource, ChangeState]:
    """Return the state of each change. Raises the error of a resource that could not be read, and StalePlan if a
    resource has neither its old nor its wanted state. For `applied` resources, that error names what the plan left."""
    states: dict[Resource, ChangeState] = {}
    moved = []
    temporary = [(step, lasting) for step in plan.steps if (lasting := action_facts(step.action).lasting_state)]
    for change in plan.changes:
        snapshot.raise_failure(change.resource.name)
        seen = state_of(snapshot, change.resource)
        for step, lasting_state in temporary:
            seen = lasting_state(step, change.resource, seen)
        states[change.resource] = standing_of(change, seen, snapshot.types)
        if states[change.resource] is ChangeState.MOVED:
            left = change.after if change.resource in applied and BY_STEP not in (change.after or {}) else None
            moved.append((change._replace(before=left or change.before), seen))
    if moved:
        raise stale(moved, snapshot.types)
    return states


def ended_meanwhile(plan: Plan, snapshot: Snapshot) -> dict[Resource, str]:
    """Return the resources that the plan is to end and that have ended by themselves, each with a message. They do not
    make the plan stale: the other resources are still to be ended."""
    return {
        resource: ended_sentence(resource)
        for resource, _, after in plan.changes
        if after is None and ended_sentence(resource)
        if resource.name not in snapshot.failures and state_of(snapshot, resource) is None
    }


def refuse_stale(plan: Plan, snapshot: Snapshot) -> None:
    """Raise StalePlan if a resource has changed since a new plan was made, unless a step about it tolerates that."""
    present = ((change, state_of(snapshot, change.resource)) for change in plan.changes)
    moved = [(change, seen) for change, seen in present if not agrees(seen, change.before, snapshot.types)]
    for step in plan.steps if moved else ():
        if tolerates := action_facts(step.action).tolerates:
            own = about(plan, step)
            moved = [pair for pair in moved if not (pair[0].resource in own and tolerates(step, *pair))]
    if moved:
        raise stale(moved, snapshot.types)


def ended_sentence(resource: Resource) -> str:
    """Return the message for a resource that has ended by itself, or '' if its kind never does."""
    return resource_kind(resource.kind).ended_sentence.format(name=resource.name)


def stale(moved: Iterable[tuple[Change, State]], types: Types = MappingProxyType({})) -> StalePlan:
    """Return the error for resources that have changed since planning, with both sides of each difference."""
    sentences = [
        f"{change.resource} has changed since the plan was made: {_difference_text(change.before, seen, types)}"
        for change, seen in moved
    ]
    return StalePlan("; ".join(sentences), "check the cluster's current state, and repeat the command")


def _difference_text(before: State, seen: State, types: Types) -> str:
    if before is None:
        return "the resource did not exist at planning time, but exists now"
    if seen is None:
        return "the resource no longer exists"
    was, now = flat(before), flat(seen)
    return ", ".join(
        f"{key} was {_shown(value)} and is now {_shown(now.get(key))}"
        for key, value in was.items()
        if not _same(key.removeprefix("configs."), now.get(key), value, types)
    )


def _shown(value: Any) -> str:
    return MISSING if value is None else str(value)


def flat(state: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Flatten nested mappings, joining their keys with dots."""
    flattened: dict[str, Any] = {}
    for key, value in state.items():
        if isinstance(value, Mapping):
            flattened.update(flat(value, f"{prefix}{key}."))
        else:
            flattened[f"{prefix}{key}"] = value
    return flattened


def about(plan: Plan, step: Step) -> tuple[Resource, ...]:
    """Return the resources that a step of the plan changes."""
    return step.about or tuple(change.resource for change in plan.changes)


def _is_open(states: set[ChangeState | None], *, is_known_done: bool) -> bool:
    """Return whether a step is left to do whose resources have these states."""
    is_doubtful = not states or ChangeState.EITHER in states or ChangeState.BETWEEN in states
    return ChangeState.OPEN in states or (is_doubtful and not is_known_done)


def remaining(plan: Plan, done: Iterable[int], snapshot: Snapshot, begun: Collection[int] = ()) -> Remaining:
    """Return what is left to do of the plan, of which the steps `done` are known to be done, and the steps
    `begun` may be half done. Raises as `standings`."""
    known = frozenset(done)
    states = standings(plan, snapshot)

    def is_due(index: int) -> bool:
        step = plan.steps[index]
        resources = about(plan, step)
        is_open = _is_open({states.get(resource) for resource in resources}, is_known_done=index in known)
        if own_rule := action_facts(step.action).is_due:
            is_cut_short = index in begun and index not in known
            return own_rule(ResumedStep(step, resources, snapshot, is_cut_short, is_open, has_due))
        return is_open

    def has_due(action: str) -> bool:
        return any(is_due(index) for index, step in enumerate(plan.steps) if step.action == action)

    steps: list[int] = []
    for index, step in enumerate(plan.steps):
        if is_due(index) or (steps and step.action in CLEANING_UP):
            steps.append(index)
    unsettled = {resource for index in steps for resource in about(plan, plan.steps[index])}
    settled = {
        resource for resource, standing in states.items() if standing is ChangeState.DONE or resource not in unsettled
    }
    return Remaining(tuple(steps), frozenset(settled), known)
