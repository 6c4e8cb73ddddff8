"""The `simple` assignor of share groups: every member has work, and every partition has the same number of members.

A *pool* is a set of partitions and the members that read them. Each of its partitions gets as few members as leave no
member idle, the members' loads differ by at most one partition, and members keep their partitions where that allows.
As in Apache Kafka, all topics are one pool if all members read the same topics, and otherwise each topic is a pool.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping

from logctl.engine.broker.groups.assignors import MemberSubscription, Partitions

_Partition = tuple[bytes, int]


def assign_shared(members: Mapping[str, MemberSubscription], assignable: Partitions) -> dict[str, Partitions]:
    """Return the target of every member. `assignable` has the partitions whose state is initialized."""
    targets: dict[str, dict[bytes, set[int]]] = {member_id: {} for member_id in sorted(members)}
    for topic_ids, readers in _pools(members):
        partitions = [(topic_id, number) for topic_id in topic_ids for number in sorted(assignable.get(topic_id, ()))]
        previous = {member_id: _listed(members[member_id].previous, topic_ids) for member_id in readers}
        for member_id, load in _assign_pool(partitions, previous).items():
            for topic_id, number in load:
                targets[member_id].setdefault(topic_id, set()).add(number)
    return {
        member_id: {topic_id: frozenset(numbers) for topic_id, numbers in target.items()}
        for member_id, target in targets.items()
    }


def _pools(members: Mapping[str, MemberSubscription]) -> list[tuple[list[bytes], list[str]]]:
    """The topic ids and the member ids of each pool."""
    subscriptions = {member.topics for member in members.values()}
    if len(subscriptions) == 1:
        return [(sorted(subscriptions.pop()), sorted(members))]
    readers: dict[bytes, list[str]] = {}
    for member_id in sorted(members):
        for topic_id in members[member_id].topics:
            readers.setdefault(topic_id, []).append(member_id)
    return [([topic_id], readers[topic_id]) for topic_id in sorted(readers)]


def _listed(target: Partitions, topic_ids: list[bytes]) -> list[_Partition]:
    return [(topic_id, number) for topic_id in topic_ids for number in sorted(target.get(topic_id, ()))]


def _assign_pool(partitions: list[_Partition], previous: dict[str, list[_Partition]]) -> dict[str, set[_Partition]]:
    loads: dict[str, set[_Partition]] = {member_id: set() for member_id in previous}
    if not partitions:
        return loads
    members_per_partition = -(-len(loads) // len(partitions))
    vacancies = dict.fromkeys(partitions, members_per_partition)
    least_load, spare = divmod(members_per_partition * len(partitions), len(loads))

    def keep(member_id: str, most: int) -> None:
        load = loads[member_id]
        for partition in previous[member_id]:
            if len(load) < most and vacancies.get(partition) and partition not in load:
                load.add(partition)
                vacancies[partition] -= 1

    for member_id in sorted(loads, key=lambda member_id: len(previous[member_id])):
        keep(member_id, least_load)
    for member_id, load in loads.items():
        if spare:
            keep(member_id, least_load + 1)
            spare -= len(load) > least_load
    _fill(loads, vacancies, least_load)
    return loads


def _fill(loads: dict[str, set[_Partition]], vacancies: dict[_Partition, int], least_load: int) -> None:
    """Bring every member to the least load, then give each remaining vacancy to a member with only that load."""
    by_turns = sorted((turn, partition) for partition, count in vacancies.items() for turn in range(count))
    vacant = deque(partition for _, partition in by_turns)
    needy = deque(load for load in loads.values() if len(load) < least_load)
    while needy:
        load = needy.popleft()
        load.add(vacant.popleft())  # new to the member: where partitions are shared, the least load is 1
        if len(load) < least_load:
            needy.append(load)
    candidates = deque(load for load in loads.values() if len(load) == least_load)
    for partition in vacant:
        # More members are at the least load than can have this partition already.
        while partition in candidates[0]:
            candidates.rotate(-1)
        candidates.popleft().add(partition)
