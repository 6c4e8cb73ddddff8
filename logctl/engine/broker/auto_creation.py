"""Creating topics that a client asked about and that do not exist (`auto.create.topics.enable`).

Internal topics get the replication factor that is configured for them, or are not created: a broker that is down gets
its replica all the same, and while too few brokers are registered the client asks again, as with Apache Kafka. Where
nothing is configured, the default of 3 is lowered to the size of the cluster.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.names import SHARE_STATE_TOPIC, TRANSACTION_TOPIC
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

_INTERNAL: Final = {
    "__consumer_offsets": "offsets.topic",
    TRANSACTION_TOPIC: "transaction.state.log",
    SHARE_STATE_TOPIC: "share.coordinator.state.topic",
    METADATA_TOPIC: "rlmm.config.remote.log.metadata.topic",
}
"""Internal topics are made with settings of their own."""

_LATER: Final = (errors.TOPIC_ALREADY_EXISTS,)


def create_missing(broker: Broker, names: list[str], done: Callable[[dict[str, int]], None]) -> None:
    """Calls `done` with the error of each topic that could not be created, once the others exist."""

    def answered(response: Any) -> None:
        if response is None:
            done(dict.fromkeys(names, errors.NOT_CONTROLLER))
            return
        refused = {one.name: one for one in response.topics if one.error_code and one.error_code not in _LATER}
        for name in _INTERNAL.keys() & names:
            _note_internal(broker, name, refused.get(name))
        done({name: one.error_code for name, one in refused.items()})

    broker.ask_controller(CreateTopicsRequest(topics=[_topic(broker, name) for name in names]), answered)


def _note_internal(broker: Broker, name: str, refused: Any | None) -> None:
    """Clients ask again and again for a coordinator; the reason why there is none is logged once."""
    if refused is None:
        broker.not_created.pop(name, None)
        return
    reason = f"Topic {name} cannot be created: {refused.error_message}"
    if refused.error_code == errors.INVALID_REPLICATION_FACTOR:
        reason += f". Start more brokers, or lower {_INTERNAL[name]}.replication.factor"
    if broker.not_created.get(name) != reason:
        broker.not_created[name] = reason
        broker.log_event("metadata", reason)


def _topic(broker: Broker, name: str) -> CreatableTopic:
    prefix = _INTERNAL.get(name)
    if prefix is None:
        # A separate controller has other settings; its defaults hold only where this broker has none.
        partitions, replicas = (
            broker.settings.integer(setting) if setting in broker.settings.given_texts() else -1
            for setting in ("num.partitions", "default.replication.factor")
        )
        return CreatableTopic(name=name, num_partitions=partitions, replication_factor=replicas)
    if name == METADATA_TOPIC:
        return _remote_log_metadata(broker, prefix)
    factor = _replication_factor(broker, f"{prefix}.replication.factor")
    configs = {
        "cleanup.policy": "compact",
        "compression.type": "producer",
        "segment.bytes": str(broker.settings.integer(f"{prefix}.segment.bytes")),
    }
    if name == TRANSACTION_TOPIC:
        configs |= {
            "compression.type": "uncompressed",
            "min.insync.replicas": str(_min_in_sync(broker, f"{prefix}.min.isr", factor)),
            "unclean.leader.election.enable": "false",
        }
    elif name == SHARE_STATE_TOPIC:
        configs |= {
            "cleanup.policy": "delete",
            "min.insync.replicas": str(_min_in_sync(broker, f"{prefix}.min.isr", factor)),
            "retention.ms": "-1",
        }
    return CreatableTopic(
        name=name,
        num_partitions=broker.settings.integer(f"{prefix}.num.partitions"),
        replication_factor=factor,
        configs=[CreatableTopicConfig(key, value) for key, value in configs.items()],
    )


def _remote_log_metadata(broker: Broker, prefix: str) -> CreatableTopic:
    """With the defaults of Apache Kafka, lowered as for the other internal topics."""
    names = "num.partitions", "replication.factor", "min.isr"
    count, factor, minimum = (broker.settings.plugin_integer(f"{prefix}.{name}") for name in names)
    factor = factor or min(3, _cluster_size(broker))
    configs = {
        "cleanup.policy": "delete",
        "flush.messages": "1",
        "min.insync.replicas": str(minimum or max(1, min(2, factor - 1))),
        "retention.bytes": "-1",
        "retention.ms": "-1",
        "unclean.leader.election.enable": "false",
    }
    return CreatableTopic(
        name=METADATA_TOPIC,
        num_partitions=count or 50,
        replication_factor=factor,
        configs=[CreatableTopicConfig(key, value) for key, value in configs.items()],
    )


def _min_in_sync(broker: Broker, setting: str, factor: int) -> int:
    """The default of 2 is lowered where the topic would otherwise need all its replicas."""
    minimum = broker.settings.integer(setting)
    return minimum if setting in broker.settings.given_texts() else max(1, min(minimum, factor - 1))


def _replication_factor(broker: Broker, setting: str) -> int:
    factor = broker.settings.integer(setting)
    return factor if setting in broker.settings.given_texts() else min(factor, _cluster_size(broker))


def _cluster_size(broker: Broker) -> int:
    image = broker.metadata.image
    return len({*image.brokers, *(one for one in broker.metadata.voters.voters.ids if one not in image.controllers)})
