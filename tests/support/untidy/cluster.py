"""The untidy cluster, as confluent-kafka changes and reads it. `contents.py` lists what the cluster holds."""

import time
from contextlib import closing, suppress
from itertools import count

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
    admin,
)
from support.clients.librdkafka import SILENCE
from support.clients.watermarks import watermarks
from support.untidy.live_clients import live_clients
from support.untidy.nodes import UntidyNodes
from support.waiting import wait_until

ADMIN, APPLICATION = "admin", "shop"
TIMEOUT_S = 120
_BARRIER_SETTING = "log.cleaner.delete.retention.ms"
_barrier_values = count(86_400_001)


class UntidyCluster(UntidyNodes):
    """Each method has its own client, so no reading comes from cached metadata."""

    def client_settings(self, user=ADMIN, password=None, mechanism="SCRAM-SHA-512"):
        """Return librdkafka's properties for the user."""
        settings = {"bootstrap.servers": self.bootstrap, "logger": SILENCE, "reconnect.backoff.max.ms": 500}
        if not self.secure:
            return settings
        return settings | {
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(self.data / "tls" / "ca.pem"),
            "sasl.mechanism": mechanism,
            "sasl.username": user,
            "sasl.password": password or self.password,
        }

    def live_clients(self, *topics, user=APPLICATION, password=None, **options):
        """Return a context in which the user writes to and reads the topics, by default `orders`."""
        return live_clients(self.client_settings(user, password), topics or ("orders",), **options)

    def ask(self, method, *arguments, **options):
        """Call a method of AdminClient. Return the result, or a list if the method has a result for each item."""
        client = admin.AdminClient(self.client_settings())
        futures = getattr(client, method)(*arguments, **options)
        if isinstance(futures, dict):
            return [future.result(TIMEOUT_S) for future in futures.values()]
        return futures.result(TIMEOUT_S)

    def settle(self):
        """Wait until every running broker has applied all changes so far: brokers apply changes in order."""
        client, value = admin.AdminClient(self.client_settings()), str(next(_barrier_values))
        entry = admin.ConfigEntry(_BARRIER_SETTING, value, incremental_operation=admin.AlterConfigOpType.SET)
        brokers = [admin.ConfigResource("broker", str(node_id), incremental_configs=[entry]) for node_id in self.pids()]

        def shows_value(broker):
            return client.describe_configs([broker])[broker].result(TIMEOUT_S)[_BARRIER_SETTING].value == value

        for future in [client.incremental_alter_configs([broker])[broker] for broker in brokers]:
            future.result(TIMEOUT_S)
        wait_until(lambda: all(map(shows_value, brokers)), "every broker to apply the metadata log")

    def metadata(self):
        return admin.AdminClient(self.client_settings()).list_topics(timeout=TIMEOUT_S)

    def partitions(self, *topics):
        """Return `leader`, `replicas` and `isrs` by topic and partition, by default of all topics."""
        return {
            (name, number): partition
            for name, topic in self.metadata().topics.items()
            for number, partition in topic.partitions.items()
            if name in topics or not topics
        }

    def await_in_sync(self):
        def is_in_sync():
            return all(p.leader >= 0 and set(p.isrs) == set(p.replicas) for p in self.partitions().values())

        wait_until(is_in_sync, "every replica to be in sync", TIMEOUT_S)

    def await_fenced(self, node_id):
        def is_fenced():
            with suppress(KafkaException):
                return node_id not in self.metadata().brokers

        wait_until(is_fenced, f"broker {node_id} to be fenced", TIMEOUT_S)

    def create_topic(self, name, replicas, settings=None):
        """Create a topic that the application may use. `replicas` has the brokers of each partition."""
        self.ask("create_topics", [new_topic(name, replicas, settings or {})])
        self.add_acls(APPLICATION, f"read topic {name}", f"write topic {name}")
        self.settle()

    def topic_settings(self, topic):
        [entries] = self.ask("describe_configs", [admin.ConfigResource("topic", topic)])
        return {name: entry.value for name, entry in entries.items()}

    def add_user(self, name, *rights, password=None, mechanism=admin.ScramMechanism.SCRAM_SHA_512):
        credential, secret = admin.ScramCredentialInfo(mechanism, 4096), (password or self.password).encode()
        self.ask("alter_user_scram_credentials", [admin.UserScramCredentialUpsertion(name, credential, secret)])
        self.add_acls(name, *rights)
        self.settle()

    def add_acls(self, user, *rights):
        """Allow rights such as `read topic orders`, or `read group live-*` for a prefix."""
        acls = []
        for operation, kind, name in map(str.split, rights):
            prefix = name[:-1] if name.endswith("*") else ""
            pattern = "prefixed" if prefix else "literal"
            acls.append(admin.AclBinding(kind, prefix or name, pattern, f"User:{user}", "*", operation, "allow"))
        if acls and self.secure:
            self.ask("create_acls", acls)

    def write(self, topic, records, age_ms=0):
        """Write records, each a tuple of partition, key and value."""
        errors, at_ms = [], int(time.time() * 1000) - age_ms
        with closing(Producer(self.client_settings() | {"max.in.flight": 1})) as producer:
            producer.list_topics(topic, TIMEOUT_S)
            for partition, key, value in records:
                producer.produce(topic, value, key, partition, lambda error, _: errors.append(error), timestamp=at_ms)
            assert producer.flush(TIMEOUT_S) == 0
        assert not any(errors), errors

    def records(self, *topics):
        """Return the key and the value of every record by topic, partition and offset."""
        records, unfinished = {}, set(self.partitions(*topics))

        def is_read():
            for message in consumer.consume(10_000, 0.05):
                if message.error() is None:
                    records[message.topic(), message.partition(), message.offset()] = message.key(), message.value()
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    unfinished.discard((message.topic(), message.partition()))
            return not unfinished

        with self._consumer() as consumer:
            consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in unfinished])
            wait_until(is_read, lambda: f"the end of {unfinished}", TIMEOUT_S)
        return records

    def watermarks(self, topic):
        """Return the first and the end offset by partition."""
        with self._consumer() as consumer:
            return {number: watermarks(consumer, topic, number) for _, number in self.partitions(topic)}

    def commit(self, group, topic, offsets):
        """Commit offsets, given by partition, for a group without members."""
        with self._consumer(group) as consumer:
            partitions = [TopicPartition(topic, *entry) for entry in offsets.items()]
            consumer.committed(partitions, TIMEOUT_S)  # waits for the coordinator
            assert not any(result.error for result in consumer.commit(offsets=partitions, asynchronous=False))

    def committed(self, group):
        """Return the group's offsets by topic and partition."""
        [result] = self.ask("list_consumer_group_offsets", [ConsumerGroupTopicPartitions(group)])
        return {(entry.topic, entry.partition): entry.offset for entry in result.topic_partitions}

    def _consumer(self, group="judge"):
        own = {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50}
        return closing(Consumer(self.client_settings() | own))


def new_topic(name, replicas, settings):
    texts = {setting: str(value) for setting, value in settings.items()}
    return admin.NewTopic(name, len(replicas), replica_assignment=[list(ids) for ids in replicas], config=texts)
