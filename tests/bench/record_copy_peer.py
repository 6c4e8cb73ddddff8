"""The other side of record_copy.py: a loop on confluent-kafka, with a transaction every half second.

record_copy_peer.py ADDRESS SOURCE TARGET RECORDS
"""

import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition


def main() -> None:
    address, source, target, count = sys.argv[1:]
    common = {"bootstrap.servers": address}
    # By default, librdkafka pauses for a second whenever its queue of fetched records is full.
    consumer = Consumer({**common, "group.id": target, "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
    producer = Producer(
        {**common, "transactional.id": target, "partitioner": "murmur2", "queue.buffering.max.messages": 0}
    )
    partitions = consumer.list_topics(source).topics[source].partitions
    keeps_partitions = len(producer.list_topics(target).topics[target].partitions) == len(partitions)
    producer.init_transactions()
    consumer.assign([TopicPartition(source, number, OFFSET_BEGINNING) for number in partitions])
    left = int(count)
    while left:
        producer.begin_transaction()
        commit_at_s = time.monotonic() + 0.5
        while left and time.monotonic() < commit_at_s:
            records = consumer.consume(min(left, 1000), 1)
            for record in records:
                partition = record.partition() if keeps_partitions else -1
                producer.produce(
                    target,
                    record.value(),
                    record.key(),
                    partition,
                    timestamp=record.timestamp()[1],
                    headers=record.headers(),
                )
            producer.poll(0)
            left -= len(records)
        producer.send_offsets_to_transaction(
            consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
        )
        producer.commit_transaction()
    consumer.close()


if __name__ == "__main__":
    main()
