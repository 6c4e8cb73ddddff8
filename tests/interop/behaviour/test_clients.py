"""logctl cluster clients, and the previews of quotas, with a real producer and a real consumer."""

from __future__ import annotations

from contextlib import closing

from confluent_kafka import Consumer, Producer
from support.clusters.engine_matrix import only
from support.waiting import wait_until


@only("ours", "apache")
def test_the_clients_of_a_topic_are_listed_and_compared_with_a_quota(logctl, fresh, cluster):
    topic, group, writer, reader = map(fresh, ("orders", "billing", "writer", "reader"))
    logctl("topic", "create", topic, "--partitions", "1")
    target = {"bootstrap.servers": cluster.bootstrap}
    producer = Producer(target | {"client.id": writer, "enable.idempotence": True})
    producer.produce(topic, bytes(600_000))
    assert producer.flush(30) == 0
    producer.close()
    with closing(
        Consumer(target | {"client.id": reader, "group.id": group, "auto.offset.reset": "earliest"})
    ) as consumer:
        consumer.subscribe([topic])
        wait_until(lambda: consumer.poll(0.1), "the record")
        document = logctl("cluster", "clients", "--topic", topic, "-o", "json").json
        limit = "quota", "set", "--client", reader, "consumer_byte_rate=42KiB"
        plan = logctl(*limit, "--dry-run", "-o", "json", code=0 if str(cluster) == "ours" else 5).json
    clients, is_ours = {item["client_id"]: item for item in document["clients"]}, str(cluster) == "ours"
    assert clients.keys() == {reader, writer if is_ours else None}
    assert (clients[reader]["groups"], clients[reader]["topics"]) == ([group], [topic])
    assert ("confluent-kafka-python" in (clients[reader]["software"] or "")) is is_ours
    assert bool(document["unknown"]) is not is_ours
    fields = {entry["kind"]: entry["fields"] for entry in plan["consequences"]}
    assert (fields.get("quota-slows") or fields["quota-covers"])["groups"] == [group]
    assert ("quota-below-batch" in fields) is not is_ours


@only("ours", "apache")
def test_a_user_quota_without_logins_is_refused_also_with_nothing_to_do(logctl, fresh):
    user = fresh("billing")
    for _ in range(2):
        limit = "quota", "set", "--user", user, "producer_byte_rate=1MiB"
        assert logctl(*limit, code=5).err.count("limits no client") == 1
        assert logctl(*limit, "--allow=quota-without-logins").err.count("limits no client") == 1
    assert "limits no client" not in logctl("quota", "unset", "--user", user, "producer_byte_rate").err
