"""The effects of a trim: records are deleted, and in a compacted topic the current values of keys with them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect, StepContext
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.client.admin.configs import Entity
from logctl.common.advice import Command


def trim_effects(arguments: Mapping[str, Any], context: StepContext) -> Iterator[Effect]:
    """Yield the deletion in each topic of a trim, with a warning if the topic is compacted, or may be."""
    for topic in dict.fromkeys(cut[0] for cut in arguments["cuts"]):
        is_compacted = "own_settings" in arguments or _is_compacted(topic, context)
        loss = "keys whose newest record is deleted lose their only value"
        yield Effect(Risk.DESTRUCTIVE, resource=Resource("topic", topic), deletes=True)
        if is_compacted:
            advice = f"{Command(t'compact trigger {topic}')} keeps every key"
            yield Effect(warning=warning("keys-trimmed", f"topic {topic} is compacted: {loss}", advice, topic=topic))
        elif is_compacted is None:
            message = f"the cleanup.policy of topic {topic} cannot be read: if the topic is compacted, {loss}"
            yield Effect(warning=warning("keys-trimmed", message, topic=topic))


def _is_compacted(topic: str, context: StepContext) -> bool | None:
    """Return whether the topic's cleanup.policy has `compact`, or None if the cluster refuses to show the setting."""
    entity = Entity("topic", topic)
    seen = context.observe(SnapshotRequest((topic,), settings=(entity,)))
    if topic in seen.failures:
        return None
    settings = {config.name: config.value for config in seen.settings.get(entity, ())}
    return "compact" in entries_of(settings.get("cleanup.policy") or "")
