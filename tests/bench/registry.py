"""The schema registry: its start, a lookup by id, and its start with many schemas.

    .venv/bin/python tests/bench/registry.py [--times 3] [--lookups 20000] [--schemas 5000 50000]

A start lasts until the ready message; its CPU time and memory are read after the first lookup. The cost of a lookup is
the server's CPU time, beside that of an empty aiohttp handler; the two servers take turns, with the same client.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from process import cpu_s, rss_mib  # noqa: E402
from support.clusters.registry import avro_record  # noqa: E402
from support.clusters.registry_process import RegistryProcess  # noqa: E402
from support.ports import free_port  # noqa: E402
from table import spread, verdict  # noqa: E402

from logctl.client.connection.client import Client, parse_addresses  # noqa: E402
from logctl.client.deadline import Deadline  # noqa: E402
from logctl.client.routing import Cluster  # noqa: E402
from logctl.client.topic_table import TableWriter, create_table  # noqa: E402
from logctl.embedded import Node  # noqa: E402
from logctl.services.registry.model.records import BARRIER, Content, Key, Version, encode_value  # noqa: E402
from logctl.wire.records import NewRecord  # noqa: E402

EMPTY_SERVER = """
import sys
from aiohttp import web

async def empty(request):
    return web.Response()

app = web.Application()
app.router.add_get("/schemas/ids/{id}", empty)
web.run_app(app, host="127.0.0.1", port=int(sys.argv[1]), access_log=None, print=lambda _: print(flush=True))
"""
LINEAR_TOLERANCE = 1.25


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--times", type=int, default=3, help="rounds of each measurement")
    parser.add_argument("--lookups", type=int, default=20_000, help="requests in a round")
    parser.add_argument("--schemas", type=int, nargs=2, default=(5_000, 50_000), help="the two sizes of the registry")
    options = parser.parse_args()
    few, many = options.schemas
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as folder, Node() as node:
        os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # load bytecode, as an installed package does
        os.environ["PYTHONPYCACHEPREFIX"] = folder
        registries = {count: filled(node, Path(folder), count) for count in (0, few, many)}
        start(registries[0])
        rounds = {count: [start(registry) for _ in range(options.times)] for count, registry in registries.items()}
        ours, empty = lookup_costs_us(registries[few], few, options.lookups, options.times)
    print("| schemas | ready after, s | CPU s | MiB |\n| --- | --- | --- | --- |")
    for count, starts in rounds.items():
        print(f"| {count:,} | {' | '.join(spread(list(values)) for values in zip(*starts, strict=True))} |")
    print(f"\nCPU µs for a lookup by id: {spread(ours)}; for an empty handler: {spread(empty)}\n")
    _, cpu, memory = ({count: statistics.median(s[i] for s in rounds[count]) for count in rounds} for i in range(3))
    print(verdict("CPU s until ready", cpu[0], 1))
    print(verdict("MiB when ready", memory[0], 80))
    print(verdict("lookup / empty handler", statistics.median(ours) / statistics.median(empty), 2))
    growth = ((cpu[many] - cpu[0]) / many) / (max(cpu[few] - cpu[0], 0.01) / few)
    print(verdict(f"start's CPU time per schema, at {many:,} / at {few:,}", growth, LINEAR_TOLERANCE))
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}, {options.times} rounds, {time.strftime('%Y-%m-%d')}")
    return 0


def filled(node: Node, folder: Path, count: int) -> RegistryProcess:
    """Ten versions a subject, of ten fields each. Each has a transaction of its own, as after a registration."""
    topic = f"schemas-{count}"
    with Client(parse_addresses(node.bootstrap_servers)) as client:
        cluster = Cluster(client)
        create_table(cluster, topic, Deadline(30))
        writer = TableWriter(cluster, topic, topic, Deadline(30))
        for number in range(count):
            content = Content("AVRO", avro_record(*(f"field_{number}_{field}" for field in range(10))))
            version = Version(f"subject-{number // 10}", number % 10 + 1, number + 1, content, "")
            key = Key("SCHEMA", version.subject, version.version)
            position = writer.write([(key.encode(), encode_value(version))])
            writer.cover_marker(position, NewRecord(BARRIER.encode(), b"{}"))
    return RegistryProcess(folder, node.bootstrap_servers, "--topic", topic)


def start(registry: RegistryProcess) -> tuple[float, float, float]:
    """Seconds, CPU seconds and MiB."""
    began_s = time.monotonic()
    with registry:
        ready_s = time.monotonic() - began_s
        registry.client.send("GET", "/schemas/ids/1")
        return ready_s, cpu_s(registry.process.pid), rss_mib(registry.process.pid)


@contextmanager
def empty_server() -> Iterator[tuple[int, int]]:
    """Its process id and port."""
    port = free_port()
    with subprocess.Popen([sys.executable, "-c", EMPTY_SERVER, str(port)], stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield process.pid, port
        finally:
            process.kill()


def lookup_costs_us(registry: RegistryProcess, ids: int, lookups: int, times: int) -> tuple[list[float], list[float]]:
    with registry, empty_server() as empty:
        servers = (registry.process.pid, int(registry.url.rpartition(":")[2])), empty
        rounds = [[lookup_cost_us(*server, ids, lookups) for server in servers] for _ in range(times)]
    return [ours for ours, _ in rounds], [theirs for _, theirs in rounds]


def lookup_cost_us(pid: int, port: int, ids: int, lookups: int) -> float:
    with closing(HTTPConnection("127.0.0.1", port)) as connection:
        before_s = cpu_s(pid)
        for number in range(lookups):
            connection.request("GET", f"/schemas/ids/{number % ids + 1}")
            with connection.getresponse() as response:
                response.read()
                assert response.status == 200
        return (cpu_s(pid) - before_s) / lookups * 1e6


if __name__ == "__main__":
    sys.exit(main())
