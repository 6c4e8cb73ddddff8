"""Finds the Connect workers that run on the target while a mirror copies to their topics."""

from __future__ import annotations

import re
from typing import Final

from logctl.client.admin.group_states import has_members, listed_groups
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.common.errors import Declined
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.service_selection import stored_names

_SUFFIXES: Final = ("-configs", "-offsets")


def refuse_workers(target: Cluster, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline) -> None:
    """Raise Declined for a worker group with members whose config or offset topic the mirror selects.

    Brokers do not report a worker's topics. Those of logctl's workers are named after the group; any other group may
    use any topic with a customary name."""
    # A pattern alone selects no topic of a service: see service_selection.py.
    named = (topic for topic in {*definition.topics, *stored_names(control)} if is_selected(definition, topic))
    copies = {topic for topic in map(definition.target_topic, named) if topic.endswith(_SUFFIXES) or _is_usual(topic)}
    if not copies:
        return
    existing = {topic.name for topic in target.refresh(deadline, None).topics}
    groups = listed_groups(target, lambda _: True, {}, deadline)
    for name, group in sorted(groups.items()):
        if group.protocol_type != "connect" or not has_members(group.state):
            continue
        own = existing & {re.sub(r"[^A-Za-z0-9._-]", "-", name) + suffix for suffix in _SUFFIXES}
        if topics := copies & (own or set(filter(_is_usual, existing))):
            raise Declined(
                f"a Connect worker of group {name} runs on the target cluster, and {'uses' if own else 'may use'} "
                f"{' and '.join(sorted(topics))}, which the mirror copies: connectors would run on both clusters, and "
                "sinks would write each record twice",
                "stop the target's workers until the failover, for example with `logctl service stop connect`",
            )


def _is_usual(topic: str) -> bool:
    """Return whether the name is customary for a worker's config or offset topic."""
    known = customary_format(topic)
    return known is not None and known.role in ("config", "offset")
