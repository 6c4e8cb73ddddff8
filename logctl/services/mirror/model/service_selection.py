"""Which selected topics a mirror leaves behind, because they hold a service's state, or may hold it.

A topic is judged only until the mirror has stored its record: a topic that is copied stays copied, whatever is written
to it later. A topic that the definition names exactly is not judged.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.service_records import CHECKPOINTS_ROLE, HEARTBEATS_ROLE, ServiceFormat, customary_format
from logctl.client.service_topics import RecognisedTopic, recognise_topics
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_selected

_LOCAL_ROLES: Final = ("sql status", "sql changelog")
"""These records hold offsets and topic ids. A query that is restarted on the target has new records."""


def is_local_state(topic: str) -> bool:
    """Return whether the name is reserved for state that is valid on one cluster only."""
    customary = customary_format(topic)
    return customary is not None and customary.role in _LOCAL_ROLES


def is_mirror_signal(content: ServiceFormat | None) -> bool:
    """Return whether the format is that of heartbeats or checkpoints, which describe a mirror to one cluster."""
    return content is not None and content.role in (HEARTBEATS_ROLE, CHECKPOINTS_ROLE)


def stored_names(control: MirrorControl) -> Collection[str]:
    """Return the source topics that the mirror has begun to copy, without decoding their records."""
    return control.with_prefix("topic/").keys()


def judge_topics(
    source: Cluster, definition: MirrorDefinition, topics: Iterable[str], copied: Collection[str], deadline: Deadline
) -> dict[str, RecognisedTopic]:
    """Return those of the topics that are not to be copied now. `copied`: the topics that have a stored record."""
    named = set(definition.topics)
    new = [topic for topic in topics if topic not in copied and topic not in named and is_selected(definition, topic)]
    return recognise_topics(source, new, deadline)


def withheld_topics(
    source: Cluster, definition: MirrorDefinition, topics: Iterable[str], copied: Collection[str], deadline: Deadline
) -> dict[str, RecognisedTopic]:
    """Return those of the topics that the mirror skips. An unreadable topic without any sign of a service is not among
    them: the mirror reports that topic as stopped."""
    judged = judge_topics(source, definition, topics, copied, deadline)
    return {topic: recognised for topic, recognised in judged.items() if recognised.has_sign}


def holds_schemas(recognised: RecognisedTopic) -> bool:
    return recognised.format is not None and recognised.format.role == "schemas"


def withheld_reason(recognised: RecognisedTopic) -> str:
    """Return the cause and the remedy. A registry's topic must not be copied onto that of a running registry."""
    if holds_schemas(recognised):
        return f"{recognised.reason}; the topic counts as copied once --schemas has copied its registry"
    if recognised.format is not None and recognised.format.role in _LOCAL_ROLES:
        return f"{recognised.reason}, which no other cluster can use; leave the topic out with --exclude or --leave"
    return f"{recognised.reason}; to copy it, name it with --topic"
