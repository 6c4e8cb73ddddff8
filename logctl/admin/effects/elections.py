"""Which brokers lead after an election, and what an unclean election puts at risk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, note, notes_only, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.nodes.leaderless import LeaderlessPartition, leaderless_partitions
from logctl.admin.partitions.elections import loss_sentence
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.storage import describe_damage

_NAMED_MAX: Final = 10


@notes_only
def preferred_election_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the number of leaderships that each broker gains or loses."""
    balance = Counter[int]()
    for resource, before, after in plan.changes:
        old, new = (before or {}).get("leader"), (after or {}).get("leader")
        if resource.kind == "partition" and new is not None and new != old:
            balance[new] += 1
            balance.subtract([] if old is None else [old])
    if changed := {broker: count for broker, count in sorted(balance.items()) if count}:
        texts = (
            f"broker {broker} {'takes over' if count > 0 else 'gives up'} {counted(abs(count), 'partition')}"
            for broker, count in changed.items()
        )
        by_broker = {str(broker): count for broker, count in changed.items()}
        yield note("leaders-change", f"as leader, {join_names(texts, 10)}", by_broker=by_broker)


def unclean_election_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the partitions that can lose records, and the stopped brokers that have all of their records."""
    places = [
        (topic, number)
        for step in plan.steps
        if step.action == "partition.elect" and step.arguments["kind"] == "unclean"
        for topic, number in step.arguments["partitions"]
    ]
    if not places:
        return
    metadata = session.cluster.refresh(session.deadline, sorted({topic for topic, _ in places}))
    topics, _ = topics_of(session.cluster, metadata)
    wanted = set(places)
    complete = {
        broker
        for name, topic in topics.items()
        for partition in topic.partitions
        if (name, partition.number) in wanted
        for broker in {*partition.isr, *(partition.elr or ())} - metadata.brokers.keys() or partition.replicas
    }
    stopped = sorted(complete - metadata.brokers.keys())
    brokers = with_noun("broker", stopped, 10)
    advice = f"to keep the records, start {brokers} instead" if stopped else ""
    partitions = list(map(place_text, places))
    yield warning("unclean-election", loss_sentence(places), advice, partitions=partitions, stopped_brokers=stopped)
    if session.cluster.offers("DescribeDamage"):
        addresses = {broker: session.cluster.address(broker) for broker in metadata.brokers}
        responses = describe_damage(session.cluster, addresses, session.deadline).answers
        compared = leaderless_partitions(responses, topics)
        yield from _losses([partition for partition in compared if (partition.topic, partition.number) in wanted])


def _losses(partitions: list[LeaderlessPartition]) -> Iterator[Consequence]:
    """Yield the new leader of each partition, and the offset from which records would be lost."""
    for partition in partitions[:_NAMED_MAX]:
        text = f"{partition.sentence}; records from that offset on are lost, if there were any"
        yield note(
            "longest-replica",
            text,
            partition=partition.place,
            broker=partition.longest,
            end_offset=partition.end_offset,
        )
    if others := partitions[_NAMED_MAX:]:
        ends = {partition.place: partition.end_offset for partition in others}
        text = f"the longest running replica also leads {counted(len(others), 'more partition')}"
        yield note("longest-replicas", text, end_offsets=ends)
