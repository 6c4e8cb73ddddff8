"""The Kafka Streams application tests/interop/streams/java/Shop.java: its JVM, input and expected output."""

from __future__ import annotations

import json
import os
import random
import shutil
import subprocess
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any, Final, Self

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from support.clusters.apache import classpath, quick_jvm
from support.clusters.stream_libraries import streams_jars
from support.command_runner import CommandResult, run_command
from support.java import compile_java
from support.waiting import wait_until

from logctl.local import apache

SOURCE: Final = Path(__file__).parents[2] / "interop" / "streams" / "java" / "Shop.java"
PATIENCE_S: Final = 150.0
DIES_WITH_PARENT: Final = ("setpriv", "--pdeathsig", "KILL") if shutil.which("setpriv") else ()
NODE_SETTINGS: Final = {
    "group.initial.rebalance.delay.ms": "0",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.min.heartbeat.interval.ms": "500",
    "group.streams.heartbeat.interval.ms": "500",
    "group.streams.min.session.timeout.ms": "6000",
    "group.streams.session.timeout.ms": "6000",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
    "log.cleaner.backoff.ms": "500",
}
_CONFIG: Final = {
    "processing.guarantee": "exactly_once_v2",
    "statestore.cache.max.bytes": "0",  # every input record gives an output record
}
_CLASSIC: Final = {"session.timeout.ms": "6000", "heartbeat.interval.ms": "500"}
_OUTPUTS: Final = ("totals", "windows", "paid", "regions")
_CUSTOMERS: Final = {f"customer{number}": f"region{number % 3}" for number in range(20)}
_MINUTE_MS: Final = 60_000


def logctl(bootstrap: str, *arguments: str, code: int = 0) -> CommandResult:
    done = run_command(*arguments, "-b", bootstrap)
    assert done.code == code, f"logctl {' '.join(arguments)} ended with {done.code}:\n{done.out}{done.err}"
    return done


class Jvm:
    """A Java process whose warnings go to a file in `folder`. Leaving the block kills it."""

    def __init__(self, folder: Path, main_class: str, jars: Sequence[Path | str], *arguments: str) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self._log = folder, folder / "jvm.log"
        logging = folder / "log4j2.properties"
        logging.write_text(
            "rootLogger=WARN,err\nappender.err.type=Console\nappender.err.name=err\nappender.err.target=SYSTEM_ERR\n"
            "appender.err.layout.type=PatternLayout\nappender.err.layout.pattern=%d %p %c{1} %m%n\n"
        )
        # RocksDB unpacks its library into the temporary folder, and a killed JVM leaves it there.
        flags = [f"-Djava.io.tmpdir={folder}", f"-Dlog4j2.configurationFile={logging}"]
        command = [*DIES_WITH_PARENT, apache.java(), "-Xmx256m", *quick_jvm(), *flags]
        command += ["-cp", os.pathsep.join(map(str, jars)), main_class, *arguments]
        with self._log.open("ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1
            )

    @property
    def log_tail(self) -> str:
        return self._log.read_text(errors="replace")[-6000:]

    def kill(self) -> None:
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.kill()
        if kind is not None:
            print(self.log_tail)


class ShopJvm(Jvm):
    """Runs instances by name. An instance keeps its state in the folder of its name."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, "Shop", [classpath(), *streams_jars(), compile_java([SOURCE], streams_jars())])

    def start(self, instance: str, shop: Shop, application: str, config: Mapping[str, str] | None = None) -> None:
        settings = {
            **_CONFIG,
            **({} if "group.protocol" in (config or {}) else _CLASSIC),
            "bootstrap.servers": shop.bootstrap,
            "application.id": application,
            "state.dir": str(self.folder / instance),
            **(config or {}),
        }
        self._ask("start", instance, topology=shop.topology, topics=shop.prefix, config=settings)

    def stop(self, instance: str) -> None:
        self._ask("stop", instance)

    def leave(self, instance: str) -> None:
        """Stop the instance without leaving its members in the group."""
        self._ask("leave", instance)

    def threads(self, instance: str) -> dict[str, dict[str, list[str]]]:
        """The tasks of each thread; empty unless the instance is running. Fails if the instance has failed."""
        status = self._ask("status", instance)
        assert "ERROR" not in status["state"], self.log_tail
        return status["threads"]

    def query(self, instance: str, customer: str) -> dict[str, Any]:
        """An interactive query: the ports of the `active` and `standby` hosts of a customer's total, and the `total`
        in this instance's own copy. Empty while the instance cannot answer."""
        return self._ask("query", instance, key=customer)

    def _ask(self, verb: str, instance: str, **more: Any) -> dict[str, Any]:
        self.process.stdin.write(json.dumps({"do": verb, "instance": instance, **more}) + "\n")
        answer = self.process.stdout.readline()
        assert answer, self.log_tail
        return json.loads(answer)


class Shop:
    """The topics PREFIX + `orders` and so on, with the orders written so far. `topology`: `shop`, or only `totals`."""

    def __init__(self, bootstrap: str, prefix: str, topology: str = "shop", *topic_flags: str) -> None:
        self.bootstrap, self.prefix, self.topology = bootstrap, prefix, topology
        self.orders: list[tuple[str, str, str, int, int]] = []
        self._random = random.Random(1)
        self._began_ms = int(time.time() * 1000) - 12 * 60 * _MINUTE_MS  # brokers refuse times in the future
        names = ("orders", "payments", "customers", *_OUTPUTS) if topology == "shop" else ("orders", "totals")
        logctl(bootstrap, "topic", "create", *(prefix + name for name in names), "--partitions", "2", *topic_flags)
        self.connect({"bootstrap.servers": bootstrap})
        self._failures: list[KafkaError] = []
        for customer, region in _CUSTOMERS.items() if topology == "shop" else ():
            self._send("customers", customer, region, self._began_ms)

    def connect(self, cluster: Mapping[str, Any]) -> None:
        """Write the next orders to the cluster that these properties of librdkafka reach."""
        self.bootstrap = cluster["bootstrap.servers"]
        config = {"enable.idempotence": True, "partitioner": "murmur2", "log_level": 0}
        self._producer = Producer({**cluster, **config, "reconnect.backoff.max.ms": 500})

    def order(self, count: int) -> None:
        """Write orders; every second order is paid."""
        for number in range(len(self.orders), len(self.orders) + count):
            customer, product = self._random.choice(list(_CUSTOMERS)), f"product{self._random.randrange(5)}"
            amount, time_ms = self._random.randrange(1, 1000), self._began_ms + number * 200
            self.orders.append((f"order{number}", customer, product, amount, time_ms))
            self._send("orders", f"order{number}", f"{customer},{product},{amount}", time_ms)
            if self.topology == "shop" and number % 2 == 0:
                self._send("payments", f"order{number}", "card", time_ms + 1000)
        self._producer.poll(0)

    def flush(self) -> None:
        assert (self._producer.flush(PATIENCE_S), self._failures) == (0, [])

    def _send(self, topic: str, key: str, value: str, time_ms: int) -> None:
        def note(error: KafkaError | None, _: object) -> None:
            self._failures.extend([error] if error else [])

        self._producer.produce(self.prefix + topic, value, key, timestamp=time_ms, on_delivery=note)

    def check_output(self, check_application: Callable[[], object]) -> None:
        """Wait for the output of every order, and compare it with the computed result."""
        self.flush()
        wanted = self._expected()

        def is_complete() -> bool:
            check_application()
            topics = ((read_topic(self.bootstrap, self.prefix + name), count) for name, count in sizes.items())
            return all(len(records) >= count for records, count in topics)

        sizes = {name: sum(map(len, values.values())) for name, values in wanted.items()}
        wait_until(is_complete, "the application's output", PATIENCE_S)
        for name, values in wanted.items():
            found = _by_key(read_topic(self.bootstrap, self.prefix + name))
            if name == "totals":  # the orders of a customer come from two partitions, in any interleaving
                found = {key: sorted(_differences(totals)) for key, totals in found.items()}
            assert found == values, name

    def _expected(self) -> dict[str, dict[str, list[Any]]]:
        amounts = _by_key(sorted((customer, amount) for _, customer, _, amount, _ in self.orders))
        if self.topology != "shop":
            return {"totals": amounts}
        windows = Counter(f"{product}@{ms - ms % _MINUTE_MS}" for _, _, product, _, ms in self.orders)
        return {
            "totals": amounts,
            "windows": {window: [str(n) for n in range(1, count + 1)] for window, count in windows.items()},
            "paid": {key: [f"{who},{product},{amount},card"] for key, who, product, amount, _ in self.orders[::2]},
            "regions": {key: [_CUSTOMERS[customer]] for key, customer, *_ in self.orders},
        }


def _by_key(records: Sequence[tuple[str, Any]]) -> dict[str, list[Any]]:
    values = defaultdict(list)
    for key, value in records:
        values[key].append(value)
    return dict(values)


def _differences(totals: Sequence[str]) -> list[int]:
    return [int(total) - int(before) for before, total in zip(["0", *totals], totals, strict=False)]


def read_topic(bootstrap: str, topic: str, isolation: str = "read_committed") -> list[tuple[str, str]]:
    """The keys and values up to the present end, read with librdkafka."""
    config = {"bootstrap.servers": bootstrap, "group.id": "reader", "enable.auto.commit": False, "log_level": 0}
    config |= {"enable.partition.eof": True, "isolation.level": isolation, "fetch.wait.max.ms": 10}
    records, deadline_s = [], time.monotonic() + PATIENCE_S
    with closing(Consumer({**config, "auto.offset.reset": "earliest"})) as consumer:
        unread = set(consumer.list_topics(topic, PATIENCE_S).topics[topic].partitions)
        consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in unread])
        while unread:
            assert time.monotonic() < deadline_s, f"partitions {unread} of {topic} were not read to their end"
            for message in consumer.consume(10_000, 0.05):
                if message.error() is None:
                    records.append((_text(message.key()), _text(message.value())))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    unread.discard(message.partition())
    return records


def _text(data: bytes | None) -> str:
    return (data or b"").decode(errors="replace")
