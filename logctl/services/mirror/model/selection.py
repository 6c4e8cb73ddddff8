"""Which topics of the source a mirror copies, as far as their names decide."""

from __future__ import annotations

from typing import Final

from logctl.client.service_records import is_query_outbox
from logctl.common.patterns import matches
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import mirror_of_topic
from logctl.tier.names import METADATA_TOPIC

_BROKER_TOPICS: Final = ("__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata")


def is_requested(definition: MirrorDefinition, topic: str) -> bool:
    """Whether the patterns select the topic. `skip_reason` may still leave the topic out."""
    return matches(topic, definition.topics) and not matches(topic, definition.excluded_topics)


def is_never_copied(topic: str) -> bool:
    """The records of these topics hold offsets, producer ids or topic ids that are valid on one cluster only."""
    return topic in (*_BROKER_TOPICS, METADATA_TOPIC) or mirror_of_topic(topic) is not None or is_query_outbox(topic)


def is_prefixed_copy(definition: MirrorDefinition, topic: str) -> bool:
    """Whether a mirror with a prefix takes the topic for a copy from its own target."""
    return definition.has_prefix and f".{definition.target_alias}." in f".{topic}"


def skip_reason(definition: MirrorDefinition, topic: str) -> str | None:
    """Why a requested topic is left out by its name. `service_selection.py` judges the contents."""
    if is_never_copied(topic):
        return "the topic is internal, and its records are valid on one cluster only"
    if is_prefixed_copy(definition, topic):
        return (
            f"the topic's name marks it as mirrored from the target cluster (alias {definition.target_alias}); "
            "copying it back would be a loop"
        )
    return None


def is_selected(definition: MirrorDefinition, topic: str) -> bool:
    return is_requested(definition, topic) and skip_reason(definition, topic) is None
