"""A scripted cluster of two brokers with many partitions, of which a share gets another leader every second."""

from __future__ import annotations

import time
from typing import Any, Final

from support.fakes.scripted import ScriptedCluster, topic_id

from logctl.wire.messages.metadata import (
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)

PARTITIONS_OF_TOPIC: Final = 100
_CHANGE_EVERY_S: Final = 0.9
"""Less than a second, so that each of the reads a second apart finds a change."""


class ManyPartitions(ScriptedCluster):
    """`changing`: every so many-th partition changes, behind the first `still` ones; 0: none."""

    def __init__(self, partitions: int) -> None:
        super().__init__(1, 2)
        self.partitions = partitions
        self.changing = 0
        self.still = 0
        self._leads_second: set[int] = set()
        self._rounds = 0
        self._changed_s = 0.0

    def name(self, place: int) -> str:
        """As the dashboard shows the partition."""
        topic, number = divmod(place, PARTITIONS_OF_TOPIC)
        return f"load-{topic:04}:{number}"

    def _metadata(self, request: Any, version: int) -> MetadataResponse:
        if request.topics is None:
            self._change()
        wanted = range(self.partitions // PARTITIONS_OF_TOPIC) if request.topics is None else ()
        return MetadataResponse(
            cluster_id="many",
            controller_id=1,
            brokers=[
                MetadataResponseBroker(node_id=node_id, host="127.0.0.1", port=broker.port)
                for node_id, broker in self.brokers.items()
            ],
            topics=[self._of_number(number) for number in wanted],
        )

    def _change(self) -> None:
        if self.changing and time.monotonic() - self._changed_s > _CHANGE_EVERY_S:
            self._changed_s = time.monotonic()
            self._rounds += 1
            self._leads_second ^= set(range(self.still + self._rounds % self.changing, self.partitions, self.changing))

    def _of_number(self, number: int) -> MetadataResponseTopic:
        name = f"load-{number:04}"
        first = number * PARTITIONS_OF_TOPIC
        replicas = [[2, 1] if first + index in self._leads_second else [1, 2] for index in range(PARTITIONS_OF_TOPIC)]
        return MetadataResponseTopic(
            name=name,
            topic_id=topic_id(name),
            partitions=[
                MetadataResponsePartition(partition_index=index, leader_id=one[0], replica_nodes=one, isr_nodes=one)
                for index, one in enumerate(replicas)
            ],
        )
