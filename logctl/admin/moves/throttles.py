"""Throttles of replication: what a reassignment with a throttle sets, and what remains of it until it is removed.

A throttle has two halves. Brokers have a rate, in bytes per second, for what throttled replicas send (leader) and take
(follower); topics name the replicas that are throttled. `kafka-reassign-partitions --throttle` sets both and removes
them only with `--verify`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster

RATES: Final = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
REPLICAS: Final = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
LOG_DIR_RATE: Final = "replica.alter.log.dirs.io.max.bytes.per.second"
_EVERY_BROKER: Final = "all brokers"


class Throttles(NamedTuple):
    """`topics`: the settings of each topic that name throttled replicas. `brokers`: the rates of each broker in bytes
    per second, by setting; `every_broker`: those that are set for all brokers together."""

    topics: Mapping[str, tuple[str, ...]]
    brokers: Mapping[int, Mapping[str, int]]
    every_broker: Mapping[str, int]

    @property
    def slowest(self) -> int | None:
        """The lowest rate that is set anywhere."""
        every = (self.every_broker, *self.brokers.values())
        return min((rate for rates in every for rate in rates.values()), default=None)

    def between(self, leader: int, followers: Iterable[int]) -> int | None:
        """Return the lowest rate that holds back a copy from the leader to these followers."""
        sides = (leader, RATES[0]), *((follower, RATES[1]) for follower in followers)
        rates = (self.brokers.get(broker, {}).get(name, self.every_broker.get(name)) for broker, name in sides)
        return min((rate for rate in rates if rate is not None), default=None)


NO_THROTTLES: Final = Throttles({}, {}, {})


def replication_throttles(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> Throttles:
    """Return the throttles on all brokers and on these topics. What a broker does not answer is left out; raises
    LogctlError when no broker answers."""
    running = [Entity("broker", str(broker)) for broker in sorted(cluster.brokers)]
    described, named = together(
        cluster,
        lambda: describe_each(cluster, running, deadline, RATES),
        lambda: describe_each(cluster, [Entity("topic", topic) for topic in topics], deadline, REPLICAS),
    )
    if described.missing and not described.answers:
        raise next(iter(described.missing.values()))
    brokers: dict[int, dict[str, int]] = {}
    every_broker: dict[str, int] = {}
    for entity, configs in described.answers.items():
        rates = {one.name: int(one.value) for one in configs if one.is_set and one.value}
        if rates:
            brokers[int(entity.name)] = rates
        every_broker |= {one.name: int(one.value) for one in configs if one.source == _EVERY_BROKER and one.value}
    throttled = {
        entity.name: tuple(one.name for one in configs if one.is_set and one.value)
        for entity, configs in named.answers.items()
    }
    return Throttles({topic: settings for topic, settings in throttled.items() if settings}, brokers, every_broker)


ThrottleSettings = dict[Entity, dict[str, str | None]]
"""Texts by name; None for what is not set on the broker or topic itself."""


def throttle_settings(
    cluster: Cluster, brokers: Iterable[int], topics: Iterable[str], deadline: Deadline
) -> ThrottleSettings:
    """Return the throttle settings of the brokers and topics that exist and answer."""
    running = [Entity("broker", str(broker)) for broker in sorted(cluster.brokers.keys() & brokers)]
    found: ThrottleSettings = {}
    for entities, names in ((running, (*RATES, LOG_DIR_RATE)), ([Entity("topic", one) for one in topics], REPLICAS)):
        for entity, configs in describe_each(cluster, entities, deadline, names).answers.items():
            # The strongest layer is nearer to the text that was set than the value, which is normalised.
            texts = {one.name: one.layers[0].value if one.layers else one.value for one in configs if one.is_set}
            found[entity] = dict.fromkeys(names) | texts
    return found
