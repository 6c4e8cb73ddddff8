"""A librdkafka application that runs until a line arrives on its standard input.

    live_application.py produce BOOTSTRAP FIRST_VALUE TOPIC...
    live_application.py consume BOOTSTRAP GROUP TOPIC...

It prints the topic, key and value of each acknowledged or consumed record. A key's values are rising numbers.
"""

from __future__ import annotations

import itertools
import select
import sys
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, Producer


def is_stopped(wait_s):
    return select.select([sys.stdin], [], [], wait_s)[0]


def report(error, message):
    if error is None:
        print(message.topic(), message.key().decode(), message.value().decode(), flush=True)


def produce(bootstrap, first, *topics):
    # If a lagging broker denies a recreated topic that librdkafka has already seen, librdkafka refuses records for that
    # topic until a periodic refresh, by default for five minutes (see its rd_kafka_topic_set_exists).
    refresh = {"topic.metadata.refresh.interval.ms": 20_000}
    producer = Producer({"bootstrap.servers": bootstrap, "max.in.flight": 1, **refresh})
    for number in itertools.count(int(first)):
        for topic in topics:
            with suppress(KafkaException):  # the topic is unknown
                producer.produce(topic, str(number), f"librdkafka-{number % 40}", on_delivery=report)
        producer.poll(0)
        if is_stopped(0.02):
            break
    producer.flush(1)


def consume(bootstrap, group, *topics):
    settings = {"bootstrap.servers": bootstrap, "group.id": group, "auto.commit.interval.ms": 200}
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe(list(topics))
        while not is_stopped(0):
            if (message := consumer.poll(0.1)) is not None:
                report(message.error(), message)


if __name__ == "__main__":
    {"produce": produce, "consume": consume}[sys.argv[1]](*sys.argv[2:])
