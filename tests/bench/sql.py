"""SQL over topics: logctl beside `kcat | jq` and Apache Flink, on one node, in one run.

    .venv/bin/python tests/bench/sql.py [--records 1000000] [--rounds 3] [--parts adhoc,latency] [--without-flink]

Orders are JSON objects of 200 bytes in 4 partitions, of 1,000 customers. Every engine computes the count and the sum of
the paid orders of each customer, and its result is checked. CPU time is that of the engine, without the node:

  adhoc        the whole command with its start, in turn with the pipeline of kcat, jq and awk; and Flink's warm JVM
  masked       the same command with a masking rule for one field, in turn with the command without the rule
  avro         the same query on the same orders in Avro
  large        the query on ten times the records (one run); the time per record is without the start
  continuous   the SQL service and Flink's warm JVM, from CREATE TABLE until the committed result is complete; both
               write every update
  latency      from producing an order to reading a committed result that includes it, at 1,000 orders a second
"""

from __future__ import annotations

import argparse
import csv
import io
import json
import os
import random
import statistics
import string
import subprocess
import sys
import tempfile
import time
from collections import defaultdict, deque
from contextlib import ExitStack, closing
from functools import cached_property, partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:1] = [str(HERE.parents[1]), str(HERE.parent)]

import fastavro  # noqa: E402
from bench import process  # noqa: E402
from bench.brokers import broker  # noqa: E402
from bench.table import Goal, in_turn, render  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition  # noqa: E402
from support.clients.transaction_requests import produce_error  # noqa: E402
from support.clusters.flink import running_flink  # noqa: E402
from support.clusters.registry import running_registry  # noqa: E402
from support.clusters.sql_service import SqlServiceProcess  # noqa: E402

from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

PARTS = ("adhoc", "masked", "avro", "large", "continuous", "latency")
PARTITIONS = 4
CUSTOMERS = 1000
RECORD_BYTES = 200
BATCH_RECORDS = 1000
DISTINCT_BATCHES = 50
LATENCY_RECORDS_PER_S = 1000
LATENCY_WARM_UP_S = 3.0
PATIENCE_S = 600.0

FIELDS = {"id": "long", "customer": "string", "amount": "long", "rate": "double", "status": "string", "note": "string"}
AVRO = {"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}
COLUMNS = "id BIGINT, customer VARCHAR, amount BIGINT, rate DOUBLE, status VARCHAR, note VARCHAR"
SELECT = "SELECT customer, COUNT(*) AS n, SUM(amount) AS total FROM {} WHERE status = 'paid' GROUP BY customer"
JQ = 'select(.status == "paid") | "\\(.customer) \\(.amount)"'
AWK = '{n[$1]++; total[$1] += $2} END {for (key in n) printf "%s,%.0f,%.0f\\n", key, n[key], total[key]}'
"""Adding up in jq would make the pipeline several times slower."""

BESIDE_JQ = "ad-hoc query, beside kcat and jq: records/CPU s"
BESIDE_FLINK = "ad-hoc query, beside Flink: records/CPU s"
ADHOC_TIME = "ad-hoc query: s"
MASKED_COST = "ad-hoc query with --mask, beside the query without: CPU s"
AVRO_RATE = "ad-hoc query on Avro: records/CPU s"
LARGE_COST = "ten times the records: CPU time per record, as a multiple"
LARGE_MEMORY = "ten times the records: MiB"
CONTINUOUS = "continuous aggregate, beside Flink: records/CPU s"
CONTINUOUS_TIME = "continuous aggregate, beside Flink: s"
P50, P99 = (f"produce to result at 1,000 records/s: {rank} ms" for rank in ("p50", "p99"))
GOALS = [
    Goal(BESIDE_JQ, BESIDE_JQ, 5, at_most=False),
    Goal(BESIDE_FLINK, BESIDE_FLINK, 3, at_most=False),
    Goal(ADHOC_TIME, ADHOC_TIME, 0, at_most=True),
    Goal(MASKED_COST, MASKED_COST, 2, at_most=True),
    Goal(AVRO_RATE, AVRO_RATE, 0, at_most=False),
    Goal(LARGE_COST, LARGE_COST, 1.2, at_most=True, ratio=False),
    Goal(LARGE_MEMORY, LARGE_MEMORY, 512, at_most=True, ratio=False),
    Goal(CONTINUOUS, CONTINUOUS, 1, at_most=False),
    Goal(CONTINUOUS_TIME, CONTINUOUS_TIME, 0, at_most=True),
    Goal(P50, P50, 0, at_most=True),
    Goal(P99, P99, 500, at_most=True, ratio=False),
]

Totals = dict[str, tuple[int, int]]
"""The count and the sum of each customer."""


class FinishedCommand(NamedTuple):
    out: str
    cpu_s: float
    wall_s: float
    peak_mib: float

    def check(self, expected: Totals) -> FinishedCommand:
        rows = [row for row in csv.reader(io.StringIO(self.out)) if row[0].lower() != "customer"]
        assert {customer: (int(n), int(total)) for customer, n, total in rows} == expected, self.out[:500]
        return self


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=1_000_000, help=f"a multiple of {BATCH_RECORDS}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=15.0, help="of the part latency")
    parser.add_argument("--parts", type=lambda text: text.split(","), default=PARTS)
    parser.add_argument("--without-flink", action="store_true")
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if options.records < 1 or options.records % BATCH_RECORDS or options.rounds < 1 or options.seconds < 1:
        parser.error(f"--records is a multiple of {BATCH_RECORDS}; --rounds and --seconds are at least 1")
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch, ExitStack() as running:
        benchmark = SqlBenchmark(Path(scratch), running, options)
        try:
            for part in options.parts:
                began = time.monotonic()
                getattr(benchmark, part)()
                print(f"{part} took {time.monotonic() - began:.0f} s", file=sys.stderr)
        finally:
            print(render(benchmark.samples, GOALS, "peer", "peer"))


def order(number: int, chance: random.Random) -> dict[str, object]:
    fields = {
        "id": number,
        "customer": f"customer-{chance.randrange(CUSTOMERS)}",
        "amount": chance.randrange(10_000),
        "rate": chance.randrange(1000) / 100,
        "status": chance.choice(["paid", "open"]),
        "note": "",
    }
    return fields | {"note": "".join(chance.choices(string.ascii_lowercase, k=RECORD_BYTES - len(as_json(fields))))}


def as_json(fields: dict[str, object]) -> bytes:
    return json.dumps(fields, separators=(",", ":")).encode()


class SqlBenchmark:
    """A method for each part. The topic `orders`, Flink and the SQL service are prepared by the first part that needs
    them."""

    def __init__(self, folder: Path, running: ExitStack, options: argparse.Namespace) -> None:
        self.samples = defaultdict(lambda: defaultdict(list))
        self._folder, self._running, self._options = folder, running, options
        self._tables = (f"TOTALS_{number}" for number in count())
        node = broker("logctl", folder / "node", "os")
        running.callback(node.stop)
        node.start()
        self._address = node.address
        self._environment = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
        self._environment |= {f"XDG_{kind}_HOME": str(folder / kind) for kind in ("CONFIG", "STATE")}

    def adhoc(self) -> None:
        expected, records = self._orders, self._options.records
        pipeline = 'kcat -C -b "$0" -t orders -e -q | jq -r "$1" | awk "$2"'
        commands = {
            "logctl": partial(self._ask, "orders"),
            "peer": partial(self._run, "sh", "-c", pipeline, self._address, JQ, AWK),
        }
        for number in range(self._options.rounds):
            for engine in in_turn(commands, number):
                done = commands[engine]().check(expected)
                self.samples[BESIDE_JQ][engine].append(records / done.cpu_s)
                if engine == "logctl":
                    self.samples[ADHOC_TIME][engine].append(done.wall_s)
                    self.samples[BESIDE_FLINK][engine].append(records / done.cpu_s)
        for run in range(0 if self._options.without_flink else 1 + self._options.rounds):
            before_s = self._flink.cpu_s()
            self._ask("orders", *self._flink_flags).check(expected)
            if run:  # the first run warms the JVM
                self.samples[BESIDE_FLINK]["peer"].append(records / (self._flink.cpu_s() - before_s))

    def masked(self) -> None:
        expected, flags = self._orders, {"logctl": ("--mask", "value:$.note"), "peer": ()}
        for number in range(self._options.rounds):
            for side in in_turn(flags, number):
                self.samples[MASKED_COST][side].append(self._ask("orders", *flags[side]).check(expected).cpu_s)

    def avro(self) -> None:
        with running_registry() as registry:
            header, schema = b"\0" + registry.register("avro-value", AVRO).to_bytes(4), fastavro.parse_schema(AVRO)

            def as_avro(fields: dict[str, object]) -> bytes:
                fastavro.schemaless_writer(data := io.BytesIO(), schema, fields)
                return header + data.getvalue()

            expected = self._fill("avro", self._options.records, as_avro)
            for _ in range(self._options.rounds):
                done = self._ask("avro", "--registry", registry.url).check(expected)
                self.samples[AVRO_RATE]["logctl"].append(self._options.records / done.cpu_s)

    def large(self) -> None:
        sizes = {"tiny": BATCH_RECORDS, "large": 10 * self._options.records}
        expected = {"orders": self._orders} | {topic: self._fill(topic, size, as_json) for topic, size in sizes.items()}
        usual, tiny, large = (self._ask(topic).check(totals) for topic, totals in expected.items())
        self.samples[LARGE_COST]["logctl"].append((large.cpu_s - tiny.cpu_s) / 10 / (usual.cpu_s - tiny.cpu_s))
        self.samples[LARGE_MEMORY]["logctl"].append(large.peak_mib)
        self._logctl("topic", "delete", "large")

    def continuous(self) -> None:
        expected = self._orders
        self._declare("order_stream", "orders")
        engines = {"logctl": (partial(process.cpu_s, self._service.process.pid), ())}
        if not self._options.without_flink:
            engines["peer"] = self._flink.cpu_s, self._flink_flags
        for run in range(1 + self._options.rounds):
            for engine, (cpu_s, flags) in engines.items():
                before_s, began = cpu_s(), time.monotonic()
                table = self._create_table("order_stream", *flags)
                assert self._await_totals(table, expected) == sum(n for n, _ in expected.values()), engine
                if run:
                    self.samples[CONTINUOUS][engine].append(self._options.records / (cpu_s() - before_s))
                    self.samples[CONTINUOUS_TIME][engine].append(time.monotonic() - began)
                self._logctl("sql", "TERMINATE ALL", *flags[2:])

    def latency(self) -> None:
        self._logctl("topic", "create", "live", "--partitions", str(PARTITIONS))
        self._declare("live_stream", "live")
        self._service.wait_for_log("ready")
        table, chance = self._create_table("live_stream"), random.Random(1)
        producer = Producer({"bootstrap.servers": self._address, "linger.ms": 5})
        first = order(0, chance) | {"customer": "first", "status": "paid", "amount": 0}
        producer.produce("live", as_json(first))
        self._await_totals(table, {"first": (1, 0)})
        total = int((LATENCY_WARM_UP_S + self._options.seconds) * LATENCY_RECORDS_PER_S)
        waiting, seen, delays_s = defaultdict(deque), defaultdict(int, first=1), []
        with closing(self._consumer(table)) as consumer:
            began, sent = time.monotonic(), 0
            while sum(seen.values()) <= total:
                assert time.monotonic() < began + PATIENCE_S, "results are missing"
                while sent < total and (due := began + sent / LATENCY_RECORDS_PER_S) <= time.monotonic():
                    fields = order(sent, chance) | {"status": "paid"}
                    producer.produce("live", as_json(fields), fields["customer"])
                    waiting[fields["customer"]].append(due)
                    sent += 1
                producer.poll(0)
                for customer, (n, _) in _updates(consumer, 0.005):
                    times = [waiting[customer].popleft() for _ in range(n - seen[customer])]
                    delays_s += [time.monotonic() - due for due in times if due >= began + LATENCY_WARM_UP_S]
                    seen[customer] = n
        ranks = statistics.quantiles(delays_s, n=100)
        self.samples[P50]["logctl"].append(1000 * ranks[49])
        self.samples[P99]["logctl"].append(1000 * ranks[98])
        self._logctl("sql", "TERMINATE ALL")

    @cached_property
    def _orders(self) -> Totals:
        return self._fill("orders", self._options.records, as_json)

    @cached_property
    def _flink(self):
        return self._running.enter_context(running_flink(self._address, self._folder / "flink", is_quick=False))

    @property
    def _flink_flags(self) -> tuple[str, ...]:
        return "--engine", "flink", "--flink", self._flink.url

    @cached_property
    def _service(self) -> SqlServiceProcess:
        service = SqlServiceProcess(self._folder / "service", self._address)
        service.launch()
        self._running.callback(service.kill)
        service.wait_for_log("ready")
        return service

    def _fill(self, topic: str, records: int, serialize) -> Totals:
        """The same batches are sent again and again: building them would take longer than the query."""
        self._logctl("topic", "create", topic, "--partitions", str(PARTITIONS))
        chance, now_ms, batches = random.Random(0), int(time.time() * 1000), records // BATCH_RECORDS
        totals: Totals = {}
        built = []
        for index in range(min(batches, DISTINCT_BATCHES)):
            orders = [order(index * BATCH_RECORDS + number, chance) for number in range(BATCH_RECORDS)]
            new = [NewRecord(one["customer"].encode(), serialize(one), (), now_ms) for one in orders]
            built.append(build_batch(new))
            repeats = len(range(index, batches, DISTINCT_BATCHES))
            for one in (one for one in orders if one["status"] == "paid"):
                n, total = totals.get(one["customer"], (0, 0))
                totals[one["customer"]] = n + repeats, total + repeats * one["amount"]
        with Conversation(self._address) as asking:
            for index in range(batches):
                data = [PartitionProduceData(index % PARTITIONS, built[index % DISTINCT_BATCHES])]
                request = ProduceRequest(None, -1, 30_000, [TopicProduceData(topic, bytes(16), data)])
                assert produce_error(asking.ask(request, 11)) == "NONE"
        return totals

    def _run(self, *command: str) -> FinishedCommand:
        with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
            began = time.monotonic()
            child = subprocess.Popen(command, env=self._environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err)
            _, child.returncode, used = os.wait4(child.pid, 0)
            wall_s = time.monotonic() - began
            out.seek(0)
            err.seek(0)
            assert child.returncode == 0, err.read()
            return FinishedCommand(out.read(), used.ru_utime + used.ru_stime, wall_s, used.ru_maxrss / 1024)

    def _logctl(self, *words: str) -> FinishedCommand:
        return self._run(sys.executable, "-m", "logctl", *words, "-b", self._address, "--yes", "--timeout", "10m")

    def _ask(self, topic: str, *flags: str) -> FinishedCommand:
        return self._logctl("sql", SELECT.format(topic), "-o", "csv", *flags)

    def _declare(self, stream: str, topic: str) -> None:
        self._logctl("sql", f"CREATE STREAM {stream} ({COLUMNS}) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON')")

    def _create_table(self, stream: str, *flags: str) -> str:
        table = next(self._tables)
        created = f"CREATE TABLE {table} WITH (KAFKA_TOPIC='{table}', PARTITIONS={PARTITIONS})"
        self._logctl("sql", f"{created} AS {SELECT.format(stream)} EMIT CHANGES", *flags)
        return table

    def _consumer(self, table: str) -> Consumer:
        settings = {"group.id": "bench", "enable.auto.commit": False, "isolation.level": "read_committed"}
        consumer = Consumer({"bootstrap.servers": self._address, "fetch.wait.max.ms": 100, **settings})
        consumer.assign([TopicPartition(table, number, OFFSET_BEGINNING) for number in range(PARTITIONS)])
        return consumer

    def _await_totals(self, table: str, expected: Totals) -> int:
        """Read the table until it is complete, and return the number of its updates."""
        totals, updates_count, began = {}, 0, time.monotonic()
        with closing(self._consumer(table)) as consumer:
            while totals != expected:
                assert time.monotonic() < began + PATIENCE_S, f"the table {table} is incomplete"
                totals.update(updates := _updates(consumer, 0.02))
                updates_count += len(updates)
        return updates_count


def _updates(consumer: Consumer, wait_s: float) -> list[tuple[str, tuple[int, int]]]:
    results = [(result.key().decode(), json.loads(result.value())) for result in consumer.consume(10_000, wait_s)]
    return [(customer, (value["N"], value["TOTAL"])) for customer, value in results]


if __name__ == "__main__":
    main()
