"""The settings that copies get when their mirror ends, read from the target alone."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.client.admin.configs import topic_settings
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.copy_settings import (
    settings_to_release,
)
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import StoredTopic, stored_topics
from logctl.services.mirror.model.topic_settings import (
    RETENTION_MS,
)


def held_back_settings(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> dict[str, dict[str, str]]:
    """By target topic, the settings to apply when the mirror ends, as last read from the source. Needs no source.

    A copy that is no longer selected gets only its retention. Raises the refusals of the target."""
    wanted = {}
    for topic, record in stored_topics(read_control(target, definition.name, deadline)).items():
        is_mirrored = is_selected(definition, topic)
        if held_back := {
            name: value for name, value in record.held_back.items() if is_mirrored or name == RETENTION_MS
        }:
            wanted[definition.target_topic(topic)] = record._replace(held_back=held_back)
    return releasable_settings(target, wanted, deadline)


def releasable_settings(
    target: Cluster, wanted: Mapping[str, StoredTopic], deadline: Deadline
) -> dict[str, dict[str, str]]:
    """By target topic, the held-back settings of these records that the copies get. Raises the target's refusals."""
    ids = {topic.name: topic.topic_id for topic in target.refresh(deadline, wanted).topics if topic.partitions}
    copies = [name for name in sorted(ids) if wanted[name].target_id == ids[name]]
    released = {}
    for name, present in topic_settings(target, copies, deadline).items():
        if isinstance(present, LogctlError):
            raise present
        if settings := settings_to_release(present, wanted[name].held_back, wanted[name].settings):
            released[name] = settings
    return released
