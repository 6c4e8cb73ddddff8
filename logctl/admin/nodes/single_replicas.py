"""What a start does about partitions with one replica: it offers more replicas after growth, and names lost records."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from logctl.admin.changes.snapshot import Topic
from logctl.admin.listings.wording import join_names, with_noun
from logctl.admin.nodes.cluster_view import look
from logctl.client.admin.configs import topic_configs, topic_overrides
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC
from logctl.client.admin.groups import list_broker_groups
from logctl.client.admin.offsets import fetch_offsets
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

MIN_ISR: Final = "min.insync.replicas"
_SHOWN: Final = 10
_PATIENCE_S: Final = 10.0
_COORDINATOR_TOPICS: Final = (TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC)


def replication_arguments(node_count: int) -> dict[str, object]:
    """Return the arguments of `reassign execute` that replicate all topics of a grown cluster, and balance leaders."""
    return {"topic": ["*"], "replication_factor": {"*": str(min(node_count, 3))}, "leaders": True}


def topics_with_minimum_of_one(cluster: Cluster) -> list[str]:
    """Return the coordinators' topics that have min.insync.replicas=1 as a setting of their own."""
    described, _ = topic_configs(cluster, _COORDINATOR_TOPICS, Deadline(_PATIENCE_S), [MIN_ISR])
    return [name for name, configs in sorted(described.items()) if topic_overrides(configs).get(MIN_ISR) == "1"]


def held_only_by(topics: Mapping[str, Topic], node_ids: Collection[int]) -> dict[str, list[int]]:
    """Return, by topic, the partitions that have no replica on another node."""
    found = {
        name: [one.number for one in topic.partitions if one.replicas and set(one.replicas).issubset(node_ids)]
        for name, topic in sorted(topics.items())
    }
    return {name: numbers for name, numbers in found.items() if numbers}


def loss_warnings(cluster: Cluster, emptied: Collection[int]) -> list[str]:
    """Return sentences about the records that were only in the lost log directories of these nodes, and about the
    groups that have read those records. Raises LogctlError if the partitions cannot be listed."""
    view = look(cluster, Deadline(_PATIENCE_S), ("topics",))
    lost = held_only_by(view.topics, emptied)
    if not lost:
        return []
    nodes = with_noun("node", [str(node_id) for node_id in sorted(emptied)], _SHOWN)
    places = [f"{name}:{_numbers_text(numbers)}" for name, numbers in lost.items()]
    warnings = [
        f"all records of these partitions are gone, because their only replicas were in the lost log directory of "
        f"{nodes}; the partitions continue empty from offset 0: {join_names(places, _SHOWN)}"
    ]
    if OFFSETS_TOPIC in lost:
        warnings.append(
            f"the groups that were stored in those partitions of {OFFSETS_TOPIC} have lost their offsets, and continue "
            "as their auto.offset.reset says"
        )
    readers, is_complete = _readers(cluster, view.brokers, lost)
    warnings += [
        f"group {group} has offsets from before the loss, and skips new records below those offsets; stop its "
        f"consumers, and run {Command(t'group reset {group} {options} --to-earliest')}"
        for group, options in readers.items()
    ]
    if not is_complete:
        warnings.append(f"not all groups could be checked for offsets in those partitions; see {Command('group list')}")
    return warnings


def _numbers_text(numbers: Sequence[int]) -> str:
    ordered = sorted(numbers)
    if len(ordered) > 2 and ordered[-1] - ordered[0] == len(ordered) - 1:
        return f"{ordered[0]}-{ordered[-1]}"
    return ",".join(map(str, ordered))


def _readers(
    cluster: Cluster,
    brokers: Collection[int],
    lost: Mapping[str, list[int]],
) -> tuple[dict[str, list[str]], bool]:
    """Return the groups with offsets in the partitions, each with the options that select those partitions, and
    whether all groups were read."""
    failures: dict[str, LogctlError] = {}
    deadline = Deadline(_PATIENCE_S)
    try:
        listed = list_broker_groups(cluster, brokers, deadline)
        groups = [group.name for answer in listed.answers.values() for group in answer.groups if group.kind != "share"]
        offsets = fetch_offsets(cluster, groups, failures, deadline)
    except LogctlError:
        return {}, False
    readers = {}
    for group, committed in sorted(offsets.items()):
        read = {
            topic: [number for number in numbers if (topic, number) in committed] for topic, numbers in lost.items()
        }
        if places := [f"{topic}:{','.join(map(str, numbers))}" for topic, numbers in read.items() if numbers]:
            readers[group] = [word for place in places for word in ("--topic", place)]
    is_loading = any(answer.error_code for answer in listed.answers.values())
    return readers, listed.complete and not failures and not is_loading
