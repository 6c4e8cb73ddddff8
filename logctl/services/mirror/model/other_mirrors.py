"""The topics and groups of a target cluster that other mirrors write."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import suppress

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.services.mirror.model.control_json import UnreadableControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupPartition, group_records
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.names import mirror_names
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics


def copies_of_other_sources(
    target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> dict[bytes | None, str]:
    """Return, by topic id, the active mirror that copies from another cluster to the topic. A mirror whose state cannot
    be read is left out: its records stop this mirror as foreign records."""
    owners: dict[bytes | None, str] = {}
    for other, control in _other_mirrors(target, definition, deadline):
        with suppress(UnreadableControl):
            if other.source_cluster_id != definition.source_cluster_id and not control.phase.is_failed_over:
                stored = stored_topics(control)
                owners |= {stored[topic].target_id: other.name for topic in stored if is_selected(other, topic)}
    return owners


def copies_of_same_source(
    target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> tuple[dict[str, str], dict[GroupPartition, str]]:
    """Return, by source topic and by group offset, the other mirror that has copied it to the name that this mirror
    would use. A topic with a stopped partition is left out."""
    topics: dict[str, str] = {}
    offsets: dict[GroupPartition, str] = {}
    for other, control in _other_mirrors(target, definition, deadline):
        if (other.source_cluster_id, other.target_topic("")) == (
            definition.source_cluster_id,
            definition.target_topic(""),
        ):
            with suppress(UnreadableControl):
                stopped = {topic for (topic, _), status in control.partitions.items() if status.stop}
                stored = {topic for topic, record in stored_topics(control).items() if record.target_id}
                copied = {topic for topic in stored - stopped if is_selected(other, topic)}
                topics |= dict.fromkeys(copied, other.name)
                offsets |= {
                    (group, partition): other.name
                    for (group, partition), record in group_records(control).items()
                    if record.carried is not None and partition[0] in copied and is_followed(other, group)
                }
    return topics, offsets


def earlier_mirrors(target: Cluster, control: MirrorControl, deadline: Deadline) -> dict[str, list[str]]:
    """Return, by source topic, the mirrors that made the same copy before this mirror, newest first."""
    own = {topic: (record.source_id, record.target_id) for topic, record in stored_topics(control).items()}
    copies = []
    for other, earlier in _other_mirrors(target, control.definition, deadline) if control.definition else ():
        with suppress(UnreadableControl):
            ended_ms = earlier.phase.failed_over_ms
            if ended_ms is not None and ended_ms < (control.phase.failed_over_ms or math.inf):
                stored = stored_topics(earlier).items()
                copies += [
                    (ended_ms, other.name, topic)
                    for topic, record in stored
                    if own.get(topic) == (record.source_id, record.target_id)
                ]
    names: dict[str, list[str]] = {}
    for _, name, topic in sorted(copies, reverse=True):
        names.setdefault(topic, []).append(name)
    return names


def _other_mirrors(
    target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> Iterator[tuple[MirrorDefinition, MirrorControl]]:
    for name in mirror_names(topic.name for topic in target.refresh(deadline, None).topics):
        if name != definition.name:
            with suppress(AccessDenied, UnreadableControl):
                control = read_control(target, name, deadline)
                if control.definition is not None:
                    yield control.definition, control
