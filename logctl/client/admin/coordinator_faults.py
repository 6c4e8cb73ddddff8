"""Finds partitions of the coordinators' topics that no broker serves.

A broker lists the groups of the partitions that it has loaded, and does not mention the others. A partition without a
leader shows in the metadata. One that its leader could not load shows only in the answer about one of its groups, so
each leader is asked to describe an unused group id for each of its partitions. That creates nothing. Where
it is unknown how a cluster places groups, a fault counts only if FindCoordinator names the same broker.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cache
from itertools import count
from typing import Final, NamedTuple

from logctl.client.deadline import Backoff, Deadline
from logctl.client.description import Trait, description_of
from logctl.client.routing import Cluster, Metadata
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.offsets_topic import partition_for

OFFSETS_TOPIC: Final = "__consumer_offsets"
TRANSACTIONS_TOPIC: Final = "__transaction_state"
SHARE_STATE_TOPIC: Final = "__share_group_state"
_HANDOVER_S: Final = 2.0
"""How long a new leader may take to become the coordinator."""
_FAULT_CODES: Final = (errors.NOT_COORDINATOR, errors.COORDINATOR_NOT_AVAILABLE, errors.COORDINATOR_LOAD_IN_PROGRESS)


class CoordinatorFault(NamedTuple):
    """Why a partition of a coordinator's topic is not served."""

    leader: int | None
    is_loading: bool = False

    def __str__(self) -> str:
        state = "still loading" if self.is_loading else "not loaded"
        return "without a leader" if self.leader is None else f"{state} on broker {self.leader}"


CoordinatorFaults = dict[CoordinatorFault, list[int]]
"""A fault -> the partitions that have it."""


def leaders_of(metadata: Metadata, topic: str) -> dict[int, int | None]:
    """Return the leader of each partition; empty if the topic does not exist or the user may not describe it."""
    return {
        partition.partition_index: partition.leader_id if partition.leader_id in metadata.brokers else None
        for listed_topic in metadata.topics
        if listed_topic.name == topic
        for partition in listed_topic.partitions
    }


def offline_coordinators(leaders: Mapping[int, int | None]) -> CoordinatorFaults:
    offline = sorted(number for number, leader in leaders.items() if leader is None)
    return {CoordinatorFault(None): offline} if offline else {}


def group_coordinator_faults(
    cluster: Cluster,
    leaders: Mapping[int, int | None],
    skipped: Collection[int],
    deadline: Deadline,
    must_answer: bool = False,
) -> CoordinatorFaults:
    """Return the partitions of `__consumer_offsets` that no coordinator serves, after a short wait for new leaders.

    `leaders`: the leader of each partition. `skipped`: brokers whose failure the caller already reports.
    `must_answer`: raise the error of any other leader that does not answer, unless a fault was found.
    """
    handover, backoff = deadline.at_most(min(_HANDOVER_S, deadline.left_s / 2)), Backoff()
    while (faults := probe_coordinators(cluster, leaders, skipped, deadline, must_answer)) and not handover.expired:
        backoff.pause(handover)
        leaders = leaders_of(cluster.refresh(deadline, [OFFSETS_TOPIC]), OFFSETS_TOPIC)
    return offline_coordinators(leaders) | faults


def probe_coordinators(
    cluster: Cluster,
    leaders: Mapping[int, int | None],
    skipped: Collection[int],
    deadline: Deadline,
    must_answer: bool = False,
) -> CoordinatorFaults:
    """Ask each leader once, and return the partitions that it does not serve."""
    from logctl.client.admin.group_kinds import describe_classic_request

    if description_of(cluster, deadline).fact(Trait.GROUP_HASH).obstacle:
        return {}
    groups: dict[int, list[str]] = {}
    for number, leader in sorted(leaders.items()):
        if leader is not None and leader in cluster.brokers and leader not in skipped:
            groups.setdefault(leader, []).append(_probe_ids(len(leaders))[number])
    requests = {broker: describe_classic_request(ids) for broker, ids in groups.items()}
    gathered = cluster.scatter(requests, deadline.at_most(deadline.left_s / 2))
    faults: CoordinatorFaults = {}
    for broker, response in sorted(gathered.answers.items()):
        for group in response.groups:
            if group.error_code in _FAULT_CODES:
                fault = CoordinatorFault(broker, group.error_code == errors.COORDINATOR_LOAD_IN_PROGRESS)
                faults.setdefault(fault, []).append(partition_for(group.group_id, len(leaders)))
    if must_answer and gathered.missing and not (faults or offline_coordinators(leaders)):
        raise next(iter(gathered.missing.values()))
    if not faults or description_of(cluster, deadline).fact(Trait.GROUP_HASH).is_offered:
        return faults
    return _confirmed(cluster, faults, _probe_ids(len(leaders)), deadline)


def _confirmed(
    cluster: Cluster, faults: CoordinatorFaults, group_ids: Mapping[int, str], deadline: Deadline
) -> CoordinatorFaults:
    """Return the faults, except those of a broker that was asked about another coordinator's group."""
    from logctl.client.coordinators import GROUP, find_coordinators

    by_group = {group_ids[numbers[0]]: fault for fault, numbers in faults.items()}
    coordinators = find_coordinators(cluster, GROUP, list(by_group), {}, {}, deadline)
    misplaced = {by_group[group] for group, broker in coordinators.items() if broker.node_id != by_group[group].leader}
    return {fault: numbers for fault, numbers in faults.items() if fault not in misplaced}


@cache
def _probe_ids(partition_count: int) -> dict[int, str]:
    """Return, for each partition, a group id that hashes to that partition."""
    ids: dict[int, str] = {}
    candidates = (f"logctl-probe-{number * 2654435761:x}" for number in count())
    while len(ids) < partition_count:
        group_id = next(candidates)
        ids.setdefault(partition_for(group_id, partition_count), group_id)
    return ids


def listing_failures(noun: str, topic: str, faults: CoordinatorFaults) -> dict[str, LogctlError]:
    """Return the failure that explains why a list of groups or transactions (`noun`) is incomplete, if it is."""
    if not faults:
        return {}
    reasons = "; ".join(f"{fault}: {', '.join(map(str, numbers))}" for fault, numbers in faults.items())
    sentence = f"{noun} may be missing from the list, because topic {topic} has partitions {reasons}"
    return {f"topic {topic}": OperationFailed(sentence, f"run {Command('cluster health')} to check the partitions")}
