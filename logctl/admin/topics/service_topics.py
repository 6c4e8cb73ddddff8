"""Topics that hold the state of a service or of tiered storage.

Brokers do not mark these topics as internal. They are recognised by their customary names, and by the descriptions of
the services that have run on this machine.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from logctl.admin.plugins import StateTopic, plugins
from logctl.tier.names import METADATA_TOPIC

_OF_TIER: Final = StateTopic(
    role="tier",
    pattern=METADATA_TOPIC,
    text="the metadata of the remote segments of tiered storage",
    loss="the records of tiered topics that are only in remote storage become unreadable",
    growth="brokers will look for the metadata of remote segments in the wrong partitions",
)
_TOPICS: Final = {topic.role: topic for topic in (*(t for plugin in plugins() for t in plugin.topics), _OF_TIER)}


def local_service_topics(cluster_id: str | None) -> dict[str, str]:
    """The role of each topic of the cluster's local services, also of stopped ones."""
    from logctl.local.services import remembered_services

    return {name: role for service in remembered_services(cluster_id) for name, role in (service.topics or {}).items()}


def service_content(topic: str, local: Mapping[str, str]) -> StateTopic | None:
    """Return what the topic holds, or None for an ordinary topic. `local`: from `local_service_topics`. Of several
    patterns that match, the pattern of the later service counts. Pure."""
    if topic in local:
        return _TOPICS.get(local[topic])
    return next((content for content in reversed(_TOPICS.values()) if re.fullmatch(content.pattern, topic)), None)
