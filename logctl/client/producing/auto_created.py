"""Topics that a cluster makes by itself when a client asks for them (auto.create.topics.enable)."""

from __future__ import annotations

from typing import Any, Final

from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire import errors

_SETTING: Final = "auto.create.topics.enable"
_PATIENCE_S: Final = 10.0
_PATIENCE_WITHOUT_A_WORD_S: Final = 2.0
"""How long to wait for the topic if the cluster does not report whether it creates topics."""


def request_creation(cluster: Cluster, topic: str, deadline: Deadline) -> Any | None:
    """The wire's metadata of a topic that did not exist and that the cluster has now created; None where it does
    not."""
    enabled = creates_topics(cluster, deadline)
    if enabled is False:
        return None
    patience = deadline.at_most(_PATIENCE_S if enabled else _PATIENCE_WITHOUT_A_WORD_S)
    backoff = Backoff()
    cluster.refresh(patience, (topic,), create=True)
    while not patience.expired:
        found = cluster.refresh(deadline, (topic,)).topics[0]
        if found.error_code == errors.NONE:
            return found
        if found.error_code not in (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.LEADER_NOT_AVAILABLE):
            return None
        backoff.pause(patience)
    return None


def creates_topics(cluster: Cluster, deadline: Deadline) -> bool | None:
    """Return auto.create.topics.enable of one broker, or None if the setting is not reported."""
    from logctl.client.admin.configs import Entity, describe_settings

    if not cluster.brokers:
        return None
    broker = Entity("broker", str(min(cluster.brokers)))
    try:
        configs = describe_settings(cluster, broker, deadline.at_most(deadline.left_s / 3), [_SETTING])
    except LogctlError:
        return None
    return configs[0].value == "true" if configs else None
