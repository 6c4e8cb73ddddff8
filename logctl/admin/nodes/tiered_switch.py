"""Refuses a change of program after which a node could not read remote segments. No option overrides the refusal."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.nodes.cluster_view import look
from logctl.admin.nodes.features import list_features
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed
from logctl.tier.engines import (
    PLUGIN_CLASS,
    PLUGIN_PATH,
    TierObstacle,
    apache_obstacle,
    logctl_obstacle,
    needs_fetched_plugin,
    own_url,
    required_metadata_level,
    retention_obstacle,
)
from logctl.tier.metadata_configs import KEEPS_ALL
from logctl.tier.names import METADATA_TOPIC, TOPIC_SWITCH

_ON_MACHINES: Final = TierObstacle(
    "the node would be restarted on Apache Kafka without Aiven's tiered storage plugin, "
    "which logctl does not install on the inventory's machines",
    "unpack Aiven's tiered storage plugin into a folder DIR on each machine, "
    f"and set {PLUGIN_PATH}=DIR/* in the node's settings file",
)


class ClusterTiering(NamedTuple):
    """`topics`: the names of the tiered topics. `metadata_configs`: the retention of the metadata topic."""

    metadata_level: int
    topics: tuple[str, ...]
    metadata_configs: Mapping[str, str | None] = {}

    def consequences(
        self, settings: Mapping[str, str], kafka_version: str | None, *, is_local: bool
    ) -> tuple[Consequence, ...]:
        """Return the warnings for a node with these settings that is to run this Apache Kafka, or logctl for None.
        Raises Declined if a tiered topic would become unreadable."""
        if kafka_version is None:
            obstacle = logctl_obstacle(settings)
        else:
            obstacle = apache_obstacle(settings, kafka_version, self.metadata_level)
            if obstacle is None and not is_local and needs_fetched_plugin(settings):
                obstacle = _ON_MACHINES
            obstacle = obstacle or retention_obstacle(self.metadata_configs)
        if obstacle is not None and self.topics:
            raise obstacle.refusal(self.topics)
        if obstacle is None or not _names_store(settings):
            return ()
        message = f"no topic uses tiered storage now, and no topic can use it after this change: {obstacle.reason}"
        return (warning("tier-unusable", message),)


def _names_store(settings: Mapping[str, str]) -> bool:
    return bool(own_url(settings)) or PLUGIN_CLASS in settings


def cluster_tiering(cluster: Cluster, of_nodes: Iterable[Mapping[str, str]], deadline: Deadline) -> ClusterTiering:
    """`of_nodes`: the settings of the nodes that change; without a store in any of these, no request is sent. Raises
    OperationFailed if the configs of a topic cannot be read: that topic may be tiered."""
    if not any(map(_names_store, of_nodes)):
        return ClusterTiering(0, ())
    topics = [Entity("topic", name) for name in look(cluster, deadline, ("topics",)).topics]
    described = describe_each(cluster, topics, deadline, [TOPIC_SWITCH, *KEEPS_ALL])
    if unread := [topic for topic in topics if topic not in described.answers]:
        raise OperationFailed(
            f"cannot find out whether topic {unread[0].name} uses tiered storage: "
            f"{described.missing[unread[0]].message}",
            "repeat the command as a user who may describe the configs of all topics",
        )
    values = {topic.name: {one.name: one.value for one in configs} for topic, configs in described.answers.items()}
    tiered = (name for name, configs in values.items() if configs.get(TOPIC_SWITCH) == "true")
    levels = {feature.name: feature.level for feature in list_features(cluster, deadline).found}
    return ClusterTiering(required_metadata_level(levels), tuple(sorted(tiered)), values.get(METADATA_TOPIC, {}))
