"""Warns where a move or an election gives a partition to a broker whose defaults keep fewer records than its leader's.

Each broker applies its own defaults to its replicas, and the followers of a leader drop what that leader has deleted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.changes.consequence import Consequence, Urgency, guards_records, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.topic_transition import TopicState, TopicTransition
from logctl.admin.configs.inheritance import BROKER_SETTINGS, BrokerDefaults
from logctl.admin.configs.losses import LIMITS, POLICY, record_losses
from logctl.admin.contexts.session import Session
from logctl.admin.effects.topic_reader import TopicReader
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.partitions.partitions import partitions_now
from logctl.client.admin.configs import Entity
from logctl.common.advice import Command

LEADER_DELETES_RECORDS: Final = "leader-deletes-records"
_SETTINGS: Final = (*LIMITS, POLICY)


@guards_records
def moved_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the warnings for the brokers that get a replica, or become the preferred leader."""
    receivers = {
        move.place: {*move.after[:1], *(broker for broker in move.after if broker not in move.before)}
        for move in grid_moves(plan)
    }
    reader = TopicReader(session)
    if receivers and _defaults_differ(reader):
        partitions, _ = partitions_now(session.cluster, receivers, session.deadline)
        handovers = {
            (topic, partition.leader, broker)
            for (topic, number), partition in partitions.items()
            for broker in receivers[topic, number]
            if partition.leader is not None
        }
        yield from handover_warnings(handovers, reader)


def elected_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the warnings for the brokers that a preferred election makes leaders. They do not refuse the election,
    because the controller by default makes the same election within minutes."""
    handovers = {
        (resource.name.rpartition(":")[0], before["leader"], after["leader"])
        for resource, before, after in plan.changes
        if resource.kind == "partition" and before and after
        if before.get("leader") is not None and after.get("leader") is not None
    }
    reader = TopicReader(session)
    if handovers and _defaults_differ(reader):
        yield from (entry._replace(kind=LEADER_DELETES_RECORDS) for entry in handover_warnings(handovers, reader))


def _in_force(defaults: BrokerDefaults) -> dict[str, str]:
    return {name: next(iter(defaults[name].values())) for name in _SETTINGS if defaults.get(name)}


def _defaults_differ(reader: TopicReader) -> bool:
    readable = [values for values in map(_in_force, reader.defaults(reader.running).values()) if values]
    return any(values != readable[0] for values in readable)


def handover_warnings(handovers: set[tuple[str, int, int]], reader: TopicReader) -> Iterator[Consequence]:
    """Yield a warning for each receiving broker that would delete records. A handover is a topic, the present leader
    and the receiving broker."""
    defaults = {broker: _in_force(values) for broker, values in reader.defaults(reader.running).items()}
    reader.load({topic for topic, _, _ in handovers}, list(_SETTINGS))
    losing: dict[tuple[int, str], dict[str, int]] = {}
    for topic, leader, receiver in sorted(handovers):
        if state := reader.topics.get(topic):
            for name in _deleting_defaults(state, defaults.get(leader, {}), defaults.get(receiver, {})):
                losing.setdefault((receiver, name), {})[topic] = leader
    for (receiver, name), leaders in losing.items():
        leader, setting = next(iter(leaders.values())), BROKER_SETTINGS[name]
        lower, kept = defaults[receiver][name], defaults[leader][name]
        message = with_units(
            f"broker {receiver} will permanently delete records of {with_noun('topic', list(leaders))} that the "
            f"present leader keeps: broker {receiver} has {setting}={lower} and broker {leader} has {setting}={kept}"
        )
        agree = Command(t"config set --broker {receiver} {setting}={kept}")
        advice = f"first make the brokers agree, such as with {agree}"
        fields = {"broker": receiver, "setting": setting, "value": lower, "topics": list(leaders)}
        yield warning("receiver-deletes-records", message, advice, **fields)._replace(urgency=Urgency.FIRST)


def _deleting_defaults(topic: TopicState, of_leader: Mapping[str, str], of_receiver: Mapping[str, str]) -> list[str]:
    """Return the inherited settings with which the receiver deletes more of the topic than the leader does."""
    before, after = topic._replace(inherited=of_leader), topic._replace(inherited=of_receiver)
    differing = (name for name in of_leader if name in of_receiver and name not in topic.own)
    source = Entity("topic", topic.name)
    return [name for name in differing if any(record_losses(TopicTransition(before, after, source, frozenset([name]))))]
