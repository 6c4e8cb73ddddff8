"""The effects of changed settings. A warning that is added here appears by every route of a change."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect, StepContext, TopicChange
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicTransition
from logctl.admin.configs.losses import record_losses
from logctl.admin.listings.units import size_text
from logctl.client.admin.configs import OF_A_MOVE, Entity
from logctl.common.advice import Command
from logctl.common.amounts import is_byte_rate, is_small_rate, small_rate_warning
from logctl.tier.names import TOPIC_SWITCH

_LOCAL_SIZE_SETTINGS: Final = (TOPIC_SWITCH, "local.retention.bytes", "segment.bytes")
ENFORCED_BEFORE: Final = "enforced_before"
"""In the arguments of a step: a service has applied the new retention all along, and the brokers only take over."""


def setting_edits(arguments: Mapping[str, Any]) -> Iterator[tuple[Entity, Mapping[str, Any]]]:
    """Yield each entity whose settings a step changes, with the edits. The lists of throttled replicas are left out."""
    for part in arguments.get("each") or [arguments]:
        if edits := {name: edit for name, edit in part["changes"].items() if name not in OF_A_MOVE}:
            yield Entity(part["kind"], part["name"]), edits


def setting_change(arguments: Mapping[str, Any]) -> TopicChange:
    return TopicChange(edits=[*setting_edits(arguments)])


def setting_effects(arguments: Mapping[str, Any], context: StepContext) -> Iterator[Effect]:
    """Yield the effects of a step on the edited entities, and on each topic whose settings in effect change."""
    for entity, edits in setting_edits(arguments):
        yield Effect(resource=Resource(*entity))
        yield from _small_rates(edits)
    for transition in context.transitions:
        for effect in topic_effects(transition):
            yield Effect(resource=effect.resource, deletes=effect.deletes) if arguments.get(ENFORCED_BEFORE) else effect


def topic_effects(transition: TopicTransition) -> Iterator[Effect]:
    """Yield the effects of a topic's new settings, also for a topic that is being created."""
    if not any(map(transition.changes, transition.edited)):
        return
    topic = transition.after
    exists = transition.before and not (topic.name == OTHER_TOPICS and topic.is_new)
    resource = Resource("topic", topic.name) if exists else None
    yield Effect(resource=resource)
    for loss in record_losses(transition):
        yield Effect(Risk.DESTRUCTIVE, loss, resource, deletes=True)
    if any(map(transition.changes, _LOCAL_SIZE_SETTINGS)):
        yield from (Effect(warning=entry) for entry in local_size_warnings(topic.name, topic.settings))


def _small_rates(edits: Mapping[str, Any]) -> Iterator[Effect]:
    """Yield an effect for each rate that stops the work which the rate is meant to slow down."""
    for name in filter(is_byte_rate, edits):
        with suppress(TypeError, ValueError):  # the cluster refuses a value that is no number
            if is_small_rate(rate := float(edits[name])):
                work = "the log cleaner" if "cleaner" in name else "replication"
                message = small_rate_warning(name, rate, work)
                yield Effect(Risk.DISRUPTIVE, warning("limit-tiny", message, limit=name, value=rate))


def local_size_warnings(topic: str, values: Mapping[str, str | None]) -> Iterator[Consequence]:
    """Yield a warning if a tiered topic's local size is below the size of its segments."""
    switch, local, segment = ((values.get(name) or "").strip().lower() for name in _LOCAL_SIZE_SETTINGS)
    if switch == "true" and local.isdecimal() and segment.isdecimal() and int(local) < int(segment):
        message = (
            f"the local size of topic {topic} ({size_text(int(local))}) is below its segment.bytes "
            f"({size_text(int(segment))}): only closed segments are uploaded and removed, so each partition can keep "
            f"up to {size_text(int(segment))} on the disks alone"
        )
        advice = f"lower the segment size with {Command(t'config set --topic {topic} segment.bytes=SIZE')}"
        yield warning("local-size-below-segment", message, advice, topic=topic)
