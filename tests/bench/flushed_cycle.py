"""The requests of a Java producer and consumer at a low rate, without the cost of those clients.

A cycle is one idempotent Produce with acks=all to some of 100 partitions, with one record of 600 bytes each, and the
parked incremental Fetch that it wakes. Every fetched batch is compared with the batch that was sent.
"""

from __future__ import annotations

import time
from itertools import count
from random import Random

from support.fakes.live_server import Client

from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

PARTITIONS = 100
STAMPED_BYTES = 16
"""The start of a batch, in which the broker sets the offset and the leader epoch."""


class Cycles:
    """Creates the topic, and warms the node up until it has a flush journal."""

    def __init__(self, port: int) -> None:
        self.producer, self._consumer = Client(port), Client(port)
        creation = CreateTopicsRequest(topics=[CreatableTopic("cycles", PARTITIONS, 1)], timeout_ms=10_000)
        self._topic_id = self.producer.ask(creation, 7).topics[0].topic_id
        self._producer_id = self.producer.ask(InitProducerIdRequest(transactional_id=None), 4).producer_id
        self._random, self._epochs, self._session_id = Random(1), count(), 0
        self._offsets = [0] * PARTITIONS
        self._fetch(range(PARTITIONS))
        for batches in [PARTITIONS] * 12 + [1] * 500:
            self.run(batches)

    def close(self) -> None:
        self.producer.close()
        self._consumer.close()

    def run(self, batches: int) -> None:
        """Run one cycle, and leave the next fetch parked."""
        records = [NewRecord(None, self._random.randbytes(600), (), int(time.time() * 1000))]
        unread = {
            number: build_batch(
                records, producer_id=self._producer_id, producer_epoch=0, base_sequence=self._offsets[number]
            )
            for number in self._random.sample(range(PARTITIONS), batches)
        }
        data = TopicProduceData("", self._topic_id, [PartitionProduceData(*entry) for entry in unread.items()])
        [topic] = self.producer.ask(ProduceRequest(acks=-1, timeout_ms=30_000, topic_data=[data]), 13).responses
        assert not any(partition.error_code for partition in topic.partition_responses), topic
        while unread:
            _, response = self._consumer.receive()
            self._session_id = response.session_id
            fetched = [partition for topic in response.responses for partition in topic.partitions if partition.records]
            for partition in fetched:
                assert partition.records[STAMPED_BYTES:] == unread.pop(partition.partition_index)[STAMPED_BYTES:]
                self._offsets[partition.partition_index] += 1
            self._fetch([partition.partition_index for partition in fetched])

    def _fetch(self, numbers) -> None:
        wanted = [FetchPartition(number, 0, self._offsets[number], partition_max_bytes=1 << 20) for number in numbers]
        request = FetchRequest(
            max_wait_ms=500,
            min_bytes=1,
            session_id=self._session_id,
            session_epoch=next(self._epochs),
            topics=[FetchTopic("", self._topic_id, wanted)] if wanted else [],
        )
        self._consumer.send(request, 18)
