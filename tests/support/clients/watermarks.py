"""The first and the end offset of a partition whose leader may just have changed."""

from __future__ import annotations

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from support.waiting import wait_until

_OF_A_NEW_LEADER = (KafkaError.NOT_LEADER_FOR_PARTITION, KafkaError.OFFSET_NOT_AVAILABLE)


def watermarks(consumer: Consumer, topic: str, partition: int) -> tuple[int, int]:
    """A new leader withholds offsets until its high watermark has caught up (KIP-207), and metadata may name a leader
    before that broker knows. Clients must repeat the request; this call of librdkafka does not."""
    found: list[tuple[int, int]] = []

    def answered() -> bool:
        try:
            found.append(consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=30))
        except KafkaException as error:
            if not error.args[0].retriable() and error.args[0].code() not in _OF_A_NEW_LEADER:
                raise
        return bool(found)

    wait_until(answered, f"the offsets of {topic}-{partition}")
    return found[0]
