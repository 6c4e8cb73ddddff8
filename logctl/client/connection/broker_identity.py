"""Finds advertised addresses that lead to another broker of the same cluster, as swapped mappings do.

No response names its sender. But a broker describes only its own settings, and only a partition's leader lists the
partition's offsets. The second test serves users who may not read the settings of brokers.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.metadata_request import metadata_request
from logctl.client.read_requests import entries_request, settings_request
from logctl.common.errors import OperationFailed
from logctl.wire.messages.list_offsets import ListOffsetsPartition

_BROKER_RESOURCE: Final = 4
_LATEST: Final = -1
_PATIENCE_S: Final = 4.0


def identity_errors(
    client: Client, addresses: Mapping[int, Address], asked: Iterable[int], deadline: Deadline
) -> dict[int, OperationFailed | None]:
    """Return an entry for each asked broker whose address answers: an error if another broker is there, else None."""
    answering = _by_settings(client, addresses, {broker: [broker] for broker in asked}, deadline)
    suspects = {broker: addresses.keys() - {broker} for broker, ids in answering.items() if not ids}
    answering |= _by_settings(client, addresses, suspects, deadline)
    if unknown := {broker: addresses[broker] for broker, ids in answering.items() if not ids}:
        answering |= _by_leadership(client, unknown, deadline)
    failures: dict[int, OperationFailed | None] = dict.fromkeys(answering)
    for broker, ids in answering.items():
        if len(ids) == 1 and addresses.get(ids[0]) != addresses[broker]:
            failures[broker] = OperationFailed(
                f"advertised address {addresses[broker]} of broker {broker} leads to broker {ids[0]}",
                "give each broker its own forwarded port and --map-address, or correct advertised.listeners",
            )
    return failures


def _share_of(deadline: Deadline) -> Deadline:
    return deadline.at_most(min(_PATIENCE_S, deadline.left_s / 3))


def _by_settings(
    client: Client, addresses: Mapping[int, Address], candidates: Mapping[int, Iterable[int]], deadline: Deadline
) -> dict[int, list[int]]:
    """Return, for each broker's address, the candidates whose settings are described there."""
    requests = {}
    for broker, ids in candidates.items():
        resources = [(_BROKER_RESOURCE, str(node_id)) for node_id in ids]
        requests[broker] = addresses[broker], settings_request(resources, ["broker.id"])
    return {
        broker: [int(result.resource_name) for result in response.results if not result.error_code]
        for broker, response in client.scatter(requests, _share_of(deadline)).answers.items()
    }


def _by_leadership(client: Client, addresses: Mapping[int, Address], deadline: Deadline) -> dict[int, list[int]]:
    """Return, for each broker's address, the brokers whose partitions are served there.

    The leader epoch keeps an election from looking like a swap. Where a cluster serves every partition at all
    addresses, as behind a gateway, nothing is concluded."""
    metadata = client.ask_one_of(list(addresses.values()), metadata_request(None), deadline)
    samples = {
        partition.leader_id: (topic.name, partition)
        for topic in metadata.topics
        for partition in topic.partitions
        if topic.name and partition.leader_id >= 0 and partition.leader_epoch >= 0
    }
    topics: dict[str, list[ListOffsetsPartition]] = {}
    leaders = {}
    for leader, (name, partition) in samples.items():
        number, epoch = partition.partition_index, partition.leader_epoch
        leaders[name, number] = leader
        entry = ListOffsetsPartition(partition_index=number, current_leader_epoch=epoch, timestamp=_LATEST)
        topics.setdefault(name, []).append(entry)
    request = entries_request(topics, committed=False, timeout_ms=deadline.left_ms)
    requests = {broker: (address, request) for broker, address in addresses.items()}
    served = {
        broker: [
            leaders[topic.name, partition.partition_index]
            for topic in response.topics
            for partition in topic.partitions
            if not partition.error_code
        ]
        for broker, response in client.scatter(requests, _share_of(deadline)).answers.items()
    }
    is_served_everywhere = all(len(ids) == len(samples) for ids in served.values())
    return {} if is_served_everywhere else served
