"""Client CPU time and memory of searches with `logctl record consume`, beside `kcat | grep` and `kcat | jq`.

    search.py --records 2000000 --rounds 1

One logctl node holds JSON orders of about 260 bytes, in six partitions and lz4 batches of 64 KiB. A second topic has a
fortieth as many orders of 10 KiB. A third has a tenth as many in Avro, which logctl decodes with a schema file, and
has no peer. A figure is the user and system time of all processes of a command, with their start. Every count of
matches is compared with that of the generated orders. kcat's queue is so large that kcat never pauses. grep neither
ignores case nor decodes escapes, so it does less than logctl.

Memory is the peak of a search for one field, in the first topic and in a topic that has the same orders ten times.
With the default size, the files take about 3 GB.
"""

from __future__ import annotations

import argparse
import json
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.brokers import broker  # noqa: E402
from bench.process import children_cpu_s, peak_rss_mib  # noqa: E402
from bench.table import Goal, Samples, in_turn, render, verdict  # noqa: E402
from confluent_kafka import Producer  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402

from logctl.schemas.codecs.avro_codec import AvroCodec  # noqa: E402

PEER = "kcat"
PARTITIONS = 6
BATCHES = {"compression.type": "lz4", "batch.size": "65536", "linger.ms": "100"}
NO_PAUSES = "-X fetch.wait.max.ms=10 -X queued.min.messages=5000000 -X queued.max.messages.kbytes=1000000"
STATES = ("new", "paid", "packed", "shipped", "delivered", "returned", "failed")
COUNTRIES = ("Spain", "France", "Germany", "Italy", "Poland", "Sweden", "Portugal")
WORDS = ("please", "leave", "parcel", "at", "the", "door", "ring", "twice", "gift", "wrap", "call", "before", "noon")
Order = dict[str, Any]


class Search(NamedTuple):
    """`peer`: what reads kcat's output and prints the count; empty if the search has no peer."""

    options: tuple[str, ...]
    matches: Callable[[Order], bool]
    peer: str = ""
    goal: float = 0


def is_customer(order: Order) -> bool:
    return bool(order["customer"]["id"] == 4711)


SEARCHES = {
    "a text": Search(("--search", '"id": 4711,'), is_customer, "grep -c '\"id\": 4711,'", 1.0),
    "one field": Search(
        ("--search", "$.customer.id=4711"), is_customer, "jq -c 'select(.customer.id == 4711)' | wc -l", 0.25
    ),
    "two fields, with a range": Search(
        ("--search", "$.total>490 $.state=failed"),
        lambda order: order["total"] > 490 and order["state"] == "failed",
        "jq -c 'select(.total > 490 and .state == \"failed\")' | wc -l",
        0.25,
    ),
    "a key": Search(("--key", "order-4711"), lambda order: order["number"] == 4711),
    "no filter": Search((), lambda order: True),
}
ROWS = [("orders", name) for name in SEARCHES] + [("large", "a text"), ("large", "one field"), ("avro", "one field")]
TITLES = {"orders": "JSON", "large": "JSON of 10 KiB", "avro": "Avro"}
GOALS = [Goal(f"{TITLES[topic]}, {name}: CPU s", f"{topic} {name}", SEARCHES[name].goal, True) for topic, name in ROWS]


def orders(count: int, lines: int = 0) -> Iterator[Order]:
    """Yield orders, each with so many further lines of about 100 bytes."""
    chance = random.Random(1)
    notes = [" ".join(chance.choices(WORDS, k=9)) for _ in range(1009)]
    items = [{"sku": f"SKU-{at:05}", "quantity": at % 9, "note": note} for at, note in enumerate(notes)]
    for number in range(count):
        customer = chance.randrange(50_000)
        yield {
            "number": number,
            "customer": {"id": customer, "name": f"Customer {customer}", "country": COUNTRIES[customer % 7]},
            "total": chance.randrange(50_000) / 100,
            "state": chance.choice(STATES),
            "created": 1_760_000_000_000 + 37 * number,
            "trace": f"{chance.getrandbits(64):016x}",
            "note": chance.choice(notes),
            **({"lines": chance.choices(items, k=lines)} if lines else {}),
        }


def avro_type(name: str, example: Any) -> Any:
    if not isinstance(example, dict):
        return {int: "long", float: "double", str: "string"}[type(example)]
    fields = [{"name": field, "type": avro_type(field, value)} for field, value in example.items()]
    return {"type": "record", "name": name, "fields": fields}


class Bench:
    """`program` starts logctl."""

    def __init__(self, address: str, directory: Path, program: Sequence[str]) -> None:
        self.address, self.directory, self.program = address, directory, program
        self.admin = AdminClient({"bootstrap.servers": address})
        self.expected: dict[str, Counter[str]] = defaultdict(Counter)
        self.schema = directory / "order.avsc"

    def fill(self, count: int) -> None:
        names = ("orders", "large", "avro", "tenfold")
        for created in self.admin.create_topics([NewTopic(name, PARTITIONS, 1) for name in names]).values():
            created.result()
        self.fill_with_json("large", orders(count // 40, lines=100), {"large": 1})
        self.fill_with_json("orders", orders(count), {"orders": 1, "tenfold": 10})
        self.expected["tenfold"].update({name: 10 * found for name, found in self.expected["orders"].items()})
        self.schema.write_text(json.dumps(avro_type("order", next(orders(1)))))
        codec, producer = AvroCodec([self.schema.read_text()]), Producer({"bootstrap.servers": self.address, **BATCHES})
        for order in self.counted("avro", orders(count // 10)):
            producer.produce("avro", codec.encode(order), f"order-{order['number']}")
            if order["number"] % 50_000 == 0:
                producer.flush()
        assert producer.flush(60) == 0

    def counted(self, topic: str, source: Iterator[Order]) -> Iterator[Order]:
        expected = self.expected[topic]
        for order in source:
            for name, search in SEARCHES.items():
                expected[name] += search.matches(order)
            yield order

    def fill_with_json(self, name: str, source: Iterator[Order], copies: dict[str, int]) -> None:
        path = self.directory / "input"
        with path.open("w") as file:
            file.writelines(f"order-{order['number']}|{json.dumps(order)}\n" for order in self.counted(name, source))
        settings = [word for setting in BATCHES.items() for word in ("-X", "=".join(setting))]
        for topic in Counter(copies).elements():
            subprocess.run([PEER, "-P", "-b", self.address, "-t", topic, "-K|", *settings, "-l", path], check=True)
        path.unlink()

    def command(self, side: str, topic: str, name: str) -> list[str]:
        search = SEARCHES[name]
        if side == PEER:
            return [
                "sh",
                "-c",
                f"{PEER} -C -b {shlex.quote(self.address)} -t {topic} -e -q {NO_PAUSES} | {search.peer}",
            ]
        schema = ["--schema-file", str(self.schema)] if topic == "avro" else []
        words = ["record", "consume", topic, "--count", *search.options, *schema]
        return [*self.program, *words, "--bootstrap-server", self.address]

    def run(self, side: str, topic: str, name: str) -> tuple[float, float]:
        """Return the CPU seconds, and the first process's peak MiB, to which `getrusage` would add this script's."""
        before_s, peak_mib = children_cpu_s(), 0.0
        with subprocess.Popen(self.command(side, topic, name), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
            while child.poll() is None:
                with suppress(StopIteration):  # the process has just ended
                    peak_mib = peak_rss_mib(child.pid)
                time.sleep(0.02)
            output, errors = child.communicate()
        assert output.strip() == b"%d" % self.expected[topic][name], (side, topic, name, output, errors)
        return children_cpu_s() - before_s, peak_mib

    def measure(self, rounds: int) -> Samples:
        samples: Samples = defaultdict(lambda: defaultdict(list))
        for number in range(rounds):
            for topic, name in ROWS:
                for side in in_turn(("logctl", PEER), number):
                    if side != PEER or (SEARCHES[name].peer and topic != "avro"):
                        samples[f"{topic} {name}"][side].append(self.run(side, topic, name)[0])
        return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--records", type=int, default=2_000_000)
    options = parser.parse_args()
    if missing := [name for name in (PEER, "jq") if not shutil.which(name)]:
        parser.error(f"install {' and '.join(missing)} first")
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as name:
        node = broker("logctl", Path(name) / "node", "os")
        try:
            node.start()
            bench = Bench(node.address, Path(name), node.program)
            bench.fill(options.records)
            samples = bench.measure(options.rounds)
            once_mib, tenfold_mib = (bench.run("logctl", topic, "one field")[1] for topic in ("orders", "tenfold"))
        finally:
            node.stop()
    count = options.records
    print(f"{count:,} orders in JSON, {count // 40:,} of 10 KiB, {count // 10:,} in Avro; {options.rounds} rounds\n")
    print(render(samples, GOALS, PEER, "kcat with grep or jq"), end="\n\n")
    print(verdict(f"peak memory for {10 * count:,} orders: MiB", tenfold_mib, 200))
    print(verdict(f"the same against {once_mib:.0f} MiB for {count:,} orders: ratio", tenfold_mib / once_mib, 1.2))


if __name__ == "__main__":
    main()
