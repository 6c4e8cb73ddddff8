"""The topics of a target cluster that other mirrors write."""

from __future__ import annotations

from contextlib import suppress

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.control_json import UnreadableControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import mirror_names
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics


def copies_of_other_sources(
    target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> dict[bytes | None, str]:
    """Return, by topic id, the active mirror that copies from another cluster to the topic. A mirror whose state cannot
    be read is left out: its records stop this mirror as foreign records."""
    owners: dict[bytes | None, str] = {}
    for name in set(mirror_names(topic.name for topic in target.refresh(deadline, None).topics)) - {definition.name}:
        with suppress(AccessDenied, UnreadableControl):
            control = read_control(target, name, deadline)
            other = control.definition
            if other and other.source_cluster_id != definition.source_cluster_id and not control.phase.is_failed_over:
                stored = stored_topics(control)
                owners |= {stored[topic].target_id: name for topic in stored if is_selected(other, topic)}
    return owners
