"""Keeps the seal of a deleted topic off a later topic of the same name.

A topic is deleted with its seal, so that no record is acknowledged after the last save. A broker of Apache Kafka that
restarts before its next metadata snapshot replays the seal and the deletion in one step, and keeps the seal for that
name. Only later records for the same settings remove the seal, and the other brokers do not show it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.topics.seals import deletion_seals, forget_seal
from logctl.client.admin.configs import (
    DELETE,
    SET,
    Alterations,
    Entity,
    TopicSettings,
    alter_configs,
    topic_configs_by_broker,
)
from logctl.client.deadline import Deadline
from logctl.client.description import description_of
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.closed_topics import SEAL_SETTINGS, is_sealed


class ReturnedSeal(NamedTuple):
    """`brokers` refuse the topic's writes. `inherited`: the values that the seal hides there."""

    brokers: tuple[int, ...]
    inherited: Mapping[str, str]


def overwrite_deleted_seal(cluster: Cluster, name: str, settings: TopicSettings, deadline: Deadline) -> None:
    """Set and unset a seal's settings on a new topic whose namesake was deleted with a seal. Warns on a failure."""
    entity, inherited = Entity("topic", name), [key for key in SEAL_SETTINGS if key not in settings.overrides]
    try:
        if name not in deletion_seals(cluster) or not description_of(cluster, deadline).is_standard:
            return
        if missing := [key for key in inherited if key not in settings.values]:
            raise LogctlError(f"the cluster does not report {' and '.join(missing)}")
        setting: Alterations = {key: (SET, settings.values[key]) for key in inherited}
        unsetting: Alterations = dict.fromkeys(inherited, (DELETE, None))
        for alterations in (setting, unsetting) if inherited else ():
            outcome = alter_configs(cluster, {entity: alterations}, deadline)
            if error := outcome.missing.get(entity) or outcome.answers[entity]:
                raise error
    except LogctlError as error:
        cluster.warn_operator(
            f"topic {name} may refuse writes after a broker's restart, because a deleted topic's seal could not be "
            f"overwritten ({error.message}); give the topic its own {' and '.join(SEAL_SETTINGS)}"
        )
        return
    forget_seal(cluster, name)


def returned_seals(cluster: Cluster, topics: Mapping[str, Topic], deadline: Deadline) -> dict[str, ReturnedSeal]:
    """Return the topics to which a broker applies the seal of their deleted namesake. Raises LogctlError."""
    sealed_ids = deletion_seals(cluster)
    names = [name for name, topic_id in sealed_ids.items() if name in topics and topics[name].id_text != topic_id]
    returned: dict[str, ReturnedSeal] = {}
    for (broker, name), configs in sorted(topic_configs_by_broker(cluster, names, [*SEAL_SETTINGS], deadline).items()):
        if is_sealed({config.name: config.value or "" for config in configs}):
            hidden = (config for config in configs if config.value == SEAL_SETTINGS[config.name])
            inherited = {config.name: config.layers[1].value or "" for config in hidden if config.layers[1:]}
            earlier = returned[name].brokers if name in returned else ()
            returned[name] = ReturnedSeal((*earlier, broker), inherited)
    return returned
