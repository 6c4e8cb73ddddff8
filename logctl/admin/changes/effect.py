"""The effects of steps as data. Each action declares its effects, and the assessment collects them for a plan."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import Observe, Resource, State

if TYPE_CHECKING:
    from logctl.admin.changes.topic_transition import TopicTransition
    from logctl.client.admin.configs import Entity


class TopicChange(NamedTuple):
    """What a step does to topics and to the settings that topics inherit. The forecast follows these fields."""

    created: Mapping[str, Any] | None = None
    """The new topic, as the arguments of `topic.create` describe it."""
    keeps_existing: bool = False
    """The topic is created only if it does not exist."""
    deleted: str | None = None
    placed: Mapping[str, Mapping[int, tuple[int, ...]]] = {}
    """The topics that get partitions or other replicas, with the replicas that the step gives."""
    partitions: int | None = None
    """The new number of partitions of the topics in `placed`."""
    edits: Sequence[tuple[Entity, Mapping[str, Any]]] = ()
    """The edited settings of topics and brokers."""


class Effect(NamedTuple):
    """One thing that a step does. A step has the highest risk of its effects."""

    risk: Risk = Risk.SAFE
    warning: Consequence | None = None
    resource: Resource | None = None
    """The existing resource that is changed, if a site's rules can protect such a resource."""
    deletes: bool = False
    """The resource, or some of its data, is deleted."""


class StepContext(NamedTuple):
    """The cluster at a step. `before`: the states of the plan's resources, None for a resource that does not exist.
    `transitions`: what the step makes of topics, also through a broker's setting."""

    before: Mapping[Resource, State]
    transitions: Sequence[TopicTransition]
    observe: Observe


StepEffects = Callable[[Any, StepContext], Iterable[Effect]]
"""Returns the effects of a step from its arguments. It runs for every plan, so it estimates nothing."""


def always(risk: Risk) -> StepEffects:
    """Declare an action that has the same risk with any arguments."""
    return lambda arguments, context: [Effect(risk)]


def on_each(kind: str, argument: str, risk: Risk, *, deletes: bool = False) -> StepEffects:
    """Declare one effect on each resource in an argument: a name, or a list of names or of rows that begin with one."""

    def effects(arguments: Mapping[str, Any], context: StepContext) -> list[Effect]:
        entries = [arguments[argument]] if isinstance(arguments[argument], str) else arguments[argument] or ()
        names = dict.fromkeys(entry if isinstance(entry, str) else entry[0] for entry in entries)
        return [Effect(risk, None, Resource(kind, name), deletes) for name in names]

    return effects
