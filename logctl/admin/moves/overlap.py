"""Moves that run at the same time. A broker has one rate for all of them.

A new move is planned with the lower rate, and a running move takes a lowered rate as it takes an operator's. A move
that ends leaves the rates that another move uses, so the last move restores them.

The journal shows the other moves of this machine and of a team. Any other move is seen while a wave is moving, because
its topics name the throttled replicas.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final

from logctl.admin.changes.automatic_rates import is_automatic
from logctl.admin.changes.config_values import entries_of
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.throttles import RATES, ThrottleSettings, throttle_settings
from logctl.client.admin.configs import Entity
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster

RESTORE_THROTTLES: Final = "throttles.restore"


def rates_in_use(cluster: Cluster, deadline: Deadline) -> set[tuple[str, str]]:
    """Return the broker and the setting of each rate that a move still needs."""
    moving = under_way(cluster, None, deadline)
    brokers = throttled_brokers(throttle_settings(cluster, (), by_topic(moving), deadline), moving) if moving else ()
    held = (rate for record in cluster_plans(cluster) if record.running for rate in _held_rates(record))
    return {*held, *((broker, name) for broker in brokers for name in RATES)}


def _held_rates(record: JournalledPlan) -> Iterator[tuple[str, str]]:
    """Yield the rates that a plan has yet to restore. A plan gives its rates up when that step begins, so two moves
    that end together do not leave the rates to each other."""
    has_begun = False
    for number, step in enumerate(record.document["steps"]):
        claim = step["arguments"].get("claim")
        if number in record.steps:
            has_begun |= step["action"] in ("throttles.set", "replicas.move")  # an undo may lack the first
        elif has_begun and step["action"] == RESTORE_THROTTLES and not claim.get("plan_id"):
            yield from ((broker, name) for broker, rates in claim["rates"].items() for name in rates)


def throttled_brokers(settings: ThrottleSettings, places: Iterable[TopicPartition]) -> set[str]:
    """Return the brokers on which the topics' settings name a replica of these partitions."""
    return {
        entry.partition(":")[2]
        for topic, numbers in by_topic(places).items()
        for text in settings.get(Entity("topic", topic), {}).values()
        for entry in entries_of(text or "")
        if entry.partition(":")[0] in map(str, numbers)
    }


def broker_rates(settings: ThrottleSettings) -> dict[str, int]:
    """Return the lower replication rate of each broker that has a rate."""
    return {
        entity.name: min(rates)
        for entity, values in settings.items()
        if (rates := [int(text) for name in RATES if (text := values.get(name))])
    }


def without_rates_of(places: Iterable[TopicPartition], settings: ThrottleSettings) -> ThrottleSettings:
    """Return the settings without the rates of the moves of these partitions. The brokers of their later waves are
    recognised by an equal rate."""
    rates = broker_rates(settings)
    used = {rates[broker] for broker in throttled_brokers(settings, places) & rates.keys()}
    brokers = [Entity("broker", broker) for broker, rate in rates.items() if rate in used]
    return settings | {broker: settings[broker] | dict.fromkeys(RATES) for broker in brokers}


def joint_limits(limits: MoveLimits, in_force: Mapping[str, int], planned: Collection[int]) -> MoveLimits:
    """Return the limits of a throttled move beside others. `in_force`: their rates by broker. `planned`: the rates that
    they were planned with, if known; any other fixed rate is an operator's, and outranks an automatic rate."""
    assert limits.bytes_per_s is not None
    other = min(in_force.values())
    if is_automatic(other):  # without its extra byte, the rate counts as fixed
        return limits._replace(bytes_per_s=min(limits.bytes_per_s, other - 1))
    is_chosen = limits.adapts and planned and other not in planned
    return limits._replace(bytes_per_s=other if is_chosen else min(limits.bytes_per_s, other), adapts=False)
