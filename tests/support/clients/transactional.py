"""The transactions of client libraries behind one interface.

A library has `producer(bootstrap, transactional_id, timeout_ms)`, which returns a producer that is not initialised, and
`read(bootstrap, topic, isolation)`, which returns the values of partition 0 before the record LAST. `send` waits for
the acknowledgement. Failures are the library's own exceptions; `Refused` carries those of Java and Go.
"""

from __future__ import annotations

import itertools
import json
import subprocess
import time
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Any

import aiokafka
import confluent_kafka
import kafka
from support.clients import PATIENCE_S
from support.clients.aiokafka_client import Aiokafka
from support.clients.go import sarama_program
from support.java import JavaProgram, compile_java

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.coordinators import GroupMetadata
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster
from logctl.wire.records import NewRecord

LAST = "last"


class Refused(Exception):
    pass


def _before_last(polls: Iterable[Iterable[bytes]]) -> list[str]:
    values, deadline = [], Deadline(PATIENCE_S)
    for polled in polls:
        values += [value.decode() for value in polled]
        if LAST in values:
            return values[: values.index(LAST)]
        assert not deadline.expired, f"the last record did not arrive after {values}"
    raise AssertionError(values)


# -- Java and Sarama: programs that take one JSON call a line ----------------------------------------------------------


class _Program:
    _handles = itertools.count(1)

    def ask(self, call: dict[str, Any]) -> dict[str, Any]:
        raise NotImplementedError

    def call(self, do: str, **fields: Any) -> dict[str, Any]:
        result = self.ask({"do": do, **fields})
        if "error" in result:
            raise Refused(result["error"])
        return result

    def producer(self, bootstrap: str, transactional_id: str, timeout_ms: int) -> _ProgramProducer:
        handle = next(self._handles)
        return _ProgramProducer(self, handle=handle, bootstrap=bootstrap, id=transactional_id, timeout_ms=timeout_ms)

    def read(self, bootstrap: str, topic: str, isolation: str) -> list[str]:
        return self.call("read", bootstrap=bootstrap, topic=topic, isolation=isolation, until=LAST)["values"]


class _ProgramProducer:
    def __init__(self, program: _Program, **fields: Any) -> None:
        self._call = lambda do, **more: program.call(do, **fields, **more)
        for do in ("init", "begin", "commit", "abort", "close"):
            setattr(self, do, lambda do=do: self._call(do))

    def send(self, topic: str, partition: int, value: str) -> None:
        self._call("send", topic=topic, partition=partition, value=value)

    def send_offset(self, group: str, topic: str, offset: int) -> None:
        self._call("send_offset", group=group, topic=topic, offset=offset)


class Java(_Program):
    def __init__(self) -> None:
        source = Path(__file__).parents[2] / "interop" / "clients" / "java" / "Transactions.java"
        program = JavaProgram("Transactions", compile_java([source]))
        self.ask, self.close = program.ask, program.close


class Sarama(_Program):
    def __init__(self) -> None:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self._process = subprocess.Popen([sarama_program(), "transactions"], text=True, bufsize=1, **pipes)

    def ask(self, call: dict[str, Any]) -> dict[str, Any]:
        self._process.stdin.write(json.dumps(call) + "\n")
        return json.loads(self._process.stdout.readline())

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()


# -- librdkafka --------------------------------------------------------------------------------------------------------


class Librdkafka:
    def close(self) -> None:
        pass

    class producer:  # noqa: N801 - called like the methods of the other libraries
        def __init__(self, bootstrap: str, transactional_id: str, timeout_ms: int) -> None:
            settings = {"transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms}
            self._producer = confluent_kafka.Producer(_rdkafka(bootstrap) | settings | {"retry.backoff.ms": 10})
            self.begin = self._producer.begin_transaction

        def init(self) -> None:
            self._producer.list_topics(timeout=PATIENCE_S)  # without a connection it waits 500 ms for a coordinator
            self._producer.init_transactions(PATIENCE_S)

        def send(self, topic: str, partition: int, value: str) -> None:
            results = []
            self._producer.produce(topic, value, partition=partition, callback=lambda error, _: results.append(error))
            self._producer.flush(PATIENCE_S)
            if results != [None]:
                raise confluent_kafka.KafkaException(*results)

        def send_offset(self, group: str, topic: str, offset: int) -> None:
            with closing(confluent_kafka.Consumer({"group.id": group, "log_level": 0})) as consumer:
                metadata = consumer.consumer_group_metadata()
            offsets = [confluent_kafka.TopicPartition(topic, 0, offset)]
            self._producer.send_offsets_to_transaction(offsets, metadata, PATIENCE_S)

        def commit(self) -> None:
            self._producer.commit_transaction(PATIENCE_S)

        def abort(self) -> None:
            self._producer.abort_transaction(PATIENCE_S)

        def close(self) -> None:
            del self._producer, self.begin

    def read(self, bootstrap: str, topic: str, isolation: str) -> list[str]:
        settings = {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        settings |= _rdkafka(bootstrap) | {"isolation.level": isolation}
        with closing(confluent_kafka.Consumer(settings)) as client:
            client.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
            return _before_last([each.value() for each in client.consume(1, 0.1)] for _ in itertools.count())


def _rdkafka(bootstrap: str) -> dict[str, Any]:
    return {"bootstrap.servers": bootstrap, "log_level": 0}


# -- kafka-python ------------------------------------------------------------------------------------------------------


class KafkaPython:
    def close(self) -> None:
        pass

    class producer:  # noqa: N801
        def __init__(self, bootstrap: str, transactional_id: str, timeout_ms: int) -> None:
            self._producer = producer = kafka.KafkaProducer(
                bootstrap_servers=bootstrap,
                transactional_id=transactional_id,
                transaction_timeout_ms=timeout_ms,
                retry_backoff_ms=10,
            )
            self.init, self.begin = producer.init_transactions, producer.begin_transaction
            self.commit, self.abort = producer.commit_transaction, producer.abort_transaction

        def send(self, topic: str, partition: int, value: str) -> None:
            self._producer.send(topic, value.encode(), partition=partition).get(PATIENCE_S)

        def send_offset(self, group: str, topic: str, offset: int) -> None:
            offsets = {kafka.TopicPartition(topic, 0): kafka.OffsetAndMetadata(offset, "", -1)}
            self._producer.send_offsets_to_transaction(offsets, group)

        def close(self) -> None:
            self._producer.close(timeout=1)

    def read(self, bootstrap: str, topic: str, isolation: str) -> list[str]:
        partition = kafka.TopicPartition(topic, 0)
        settings = {"bootstrap_servers": bootstrap, "isolation_level": isolation, "fetch_max_wait_ms": 10}
        with closing(kafka.KafkaConsumer(**settings)) as consumer:
            consumer.assign([partition])
            consumer.seek(partition, 0)
            polls = (consumer.poll(100) for _ in itertools.count())
            return _before_last([each.value for each in polled.get(partition, ())] for polled in polls)


# -- aiokafka ----------------------------------------------------------------------------------------------------------


class AiokafkaTransactions(Aiokafka):
    def producer(self, bootstrap: str, transactional_id: str, timeout_ms: int) -> _AiokafkaProducer:
        async def create() -> aiokafka.AIOKafkaProducer:
            settings = {"transactional_id": transactional_id, "transaction_timeout_ms": timeout_ms}
            return aiokafka.AIOKafkaProducer(bootstrap_servers=bootstrap, retry_backoff_ms=10, **settings)

        return _AiokafkaProducer(self, self.run(create()))

    def read(self, bootstrap: str, topic: str, isolation: str) -> list[str]:
        partition = aiokafka.TopicPartition(topic, 0)

        async def start() -> aiokafka.AIOKafkaConsumer:
            settings = {"bootstrap_servers": bootstrap, "isolation_level": isolation, "fetch_max_wait_ms": 10}
            consumer = aiokafka.AIOKafkaConsumer(**settings)
            await consumer.start()
            consumer.assign([partition])
            consumer.seek(partition, 0)
            return consumer

        consumer = self.run(start())
        try:
            polls = (self.run(consumer.getmany(timeout_ms=100)) for _ in itertools.count())
            return _before_last([each.value for each in polled.get(partition, ())] for polled in polls)
        finally:
            self.run(consumer.stop())


class _AiokafkaProducer:
    def __init__(self, library: Aiokafka, producer: aiokafka.AIOKafkaProducer) -> None:
        self._run, self._producer = library.run, producer
        self.init = lambda: library.run(producer.start())
        self.begin = lambda: library.run(producer.begin_transaction())
        self.commit = lambda: library.run(producer.commit_transaction())
        self.abort = lambda: library.run(producer.abort_transaction())
        self.close = lambda: library.run(producer.stop())

    def send(self, topic: str, partition: int, value: str) -> None:
        self._run(self._producer.send_and_wait(topic, value.encode(), partition=partition))

    def send_offset(self, group: str, topic: str, offset: int) -> None:
        self._run(self._producer.send_offsets_to_transaction({aiokafka.TopicPartition(topic, 0): offset}, group))


# -- logctl's own client -----------------------------------------------------------------------------------------------


class Logctl:
    def close(self) -> None:
        pass

    class producer:  # noqa: N801
        def __init__(self, bootstrap: str, transactional_id: str, timeout_ms: int) -> None:
            client = Client(parse_addresses(bootstrap))
            self._producer = producer = TransactionalProducer(
                Cluster(client), transactional_id, ProduceOptions(), lambda: int(time.time() * 1000), timeout_ms
            )
            self.init = lambda: producer.init(Deadline(PATIENCE_S))
            self.begin, self.commit, self.abort = producer.begin, producer.commit, producer.abort
            self.close = client.close

        def send(self, topic: str, partition: int, value: str) -> None:
            self._producer.topic(topic, Deadline(PATIENCE_S)).add(NewRecord(None, value.encode()), 1, partition)
            self._producer.flush()

        def send_offset(self, group: str, topic: str, offset: int) -> None:
            self._producer.send_offsets(GroupMetadata(group), {(topic, 0): offset})

    def read(self, bootstrap: str, topic: str, isolation: str) -> list[str]:
        options = ConsumeOptions(stop=None, partitions=(0,), committed=isolation == "read_committed", idle_s=PATIENCE_S)
        with Client(parse_addresses(bootstrap)) as client:
            consumer = Consumer(Cluster(client), [topic], options)
            consumer.open(Deadline(PATIENCE_S))
            polls = (event.records if isinstance(event, Delivered) else () for event in consumer.read())
            return _before_last([record.value for record in records] for records in polls)


LIBRARIES = {
    "java": Java,
    "librdkafka": Librdkafka,
    "kafka-python": KafkaPython,
    "aiokafka": AiokafkaTransactions,
    "sarama": Sarama,
    "logctl": Logctl,
}
