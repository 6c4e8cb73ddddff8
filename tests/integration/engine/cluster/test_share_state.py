"""A share group whose partition, share coordinator and dead-letter topic are on three different nodes."""

from __future__ import annotations

from contextlib import closing

from confluent_kafka import AcknowledgeType, ShareConsumer
from support.clusters.fault_injection import ask, fetch_request, produce_request, produced
from support.waiting import wait_until

from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from logctl.wire.records import iter_batches, iter_records

GROUP_CONFIGS = {
    "share.auto.offset.reset": "earliest",
    "share.delivery.count.limit": "2",
    "errors.deadletterqueue.topic.name": "dlq.jobs",
    "errors.deadletterqueue.copy.record.enable": "true",
}
VERDICTS = (AcknowledgeType.ACCEPT, AcknowledgeType.REJECT, AcknowledgeType.RELEASE)
"""By the offset modulo 3."""


def letters_on(node):
    """The source offset, delivery count and value of each dead letter. A letter may be written twice."""
    data = ask(node, fetch_request("dlq.jobs"), 12).responses[0].partitions[0].records
    letters = set()
    for batch in iter_batches(bytes(data or b"")):
        for record in iter_records(batch):
            offset, count = (dict(record.headers)[f"__dlq.errors.{name}"] for name in ("offset", "delivery.count"))
            letters.add((int(offset), int(count), int(record.value)))
    return letters


def test_acknowledgements_and_dead_letters_go_on_when_the_share_coordinator_is_killed(room):
    room.create("__share_group_state", replicas=[2, 3, 1], min_insync_replicas="2")
    configs = [AlterableConfig(name, 0, value) for name, value in GROUP_CONFIGS.items()]
    request = IncrementalAlterConfigsRequest([AlterConfigsResource(32, "workers", configs)])
    assert ask(room.nodes[1], request, 1).responses[0].error_code == 0
    room.create("jobs", replicas=[1, 3, 2])
    room.create("dlq.jobs", replicas=[3, 1, 2], errors_deadletterqueue_group_enable="true")
    deliveries = []

    def work_until(count):
        def has_letters():
            for message in consumer.poll(0.1):
                deliveries.append(message.offset())
                consumer.acknowledge(message, VERDICTS[message.offset() % 3])
            assert not any(consumer.commit_sync().values())
            return len(letters_on(room.nodes[3])) == count

        wait_until(has_letters, f"{count} dead letters")

    settings = {"bootstrap.servers": room.bootstrap, "group.id": "workers", "share.acknowledgement.mode": "explicit"}
    with closing(ShareConsumer(settings)) as consumer:
        consumer.subscribe(["jobs"])
        assert produced(ask(room.nodes[1], produce_request("jobs", *range(9)), 9))[0] == "NONE"
        work_until(6)
        room.nodes[2].kill()
        assert produced(ask(room.nodes[1], produce_request("jobs", *range(9, 18)), 9))[0] == "NONE"
        work_until(12)
    assert sorted(deliveries) == sorted([*range(18), *range(2, 18, 3)])
    assert letters_on(room.nodes[3]) == {(offset, offset % 3, offset) for offset in range(18) if offset % 3}
