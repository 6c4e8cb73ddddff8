"""The cost of the backup commands as a store gains points.

    .venv/bin/python tests/bench/backup_points.py [--points 17,170] [--topics 20] [--rounds 3] [--folder DIR]

Each topic has six partitions. Each partition gets a record before each point, and nothing expires. The prune removes
the oldest point, and the restore takes one topic. Each command runs on a copy of the store: as a process, and without
the start inside this process. The logctl of the given Python is measured, so another release can be compared.

Goal: ten times the points cost at most twelve times the CPU and the index bytes.
"""

from __future__ import annotations

import argparse
import io
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from statistics import median
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.brokers import broker
from confluent_kafka import Producer

from logctl.cli.main import main as logctl
from logctl.tier.folder_store import FolderStore

PARTITIONS = 6


def run_here(arguments: list[str]) -> float:
    """Return the CPU seconds of a command in this process."""
    began_s = time.process_time()
    with io.TextIOWrapper(io.BytesIO()) as output, redirect_stdout(output), redirect_stderr(output):
        assert logctl(arguments) == 0, output.buffer.getvalue()
    return time.process_time() - began_s


def run_process(arguments: list[str]) -> float:
    """Return the CPU seconds of a command in its own process."""
    began_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run([sys.executable, "-Pm", "logctl", *arguments], check=True, capture_output=True)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - began_s


@contextmanager
def on_copy(store: Path, command: str) -> Iterator[list[str]]:
    """Yield the arguments that run a command on a copy of the store."""
    copy = shutil.copytree(store, store.with_name("copy"), copy_function=os.link)
    options = {
        "verify": "",
        "prune": f"--point {min(os.listdir(store / 'points')).removesuffix('.json.gz')} -y",
        "create": "--topic events-*",
        "restore": f"--topic events-0 --as restored-{time.time_ns()} -y",
    }
    yield ["backup", command, *options[command].split(), "--store", str(copy)]
    shutil.rmtree(copy)


def measure(store: Path, rounds: int) -> dict[str, float]:
    documents = (path for folder in ("indexes", "extents") for path in (store / folder).rglob("*.gz"))
    figures = {"indexes and extent lists: MB": sum(path.stat().st_size for path in documents) / 1e6}
    for command in ("verify", "prune", "create", "restore"):
        counting = patch.object(FolderStore, "get", autospec=True, side_effect=FolderStore.get)
        with on_copy(store, command) as arguments, counting as get:
            run_here(arguments)  # also loads the modules
            figures[f"{command}: read requests"] = len(get.mock_calls)
            get.reset_mock()
        for name, run in (("CPU s", run_process), ("CPU s without the start", run_here)):
            samples = []
            for _ in range(rounds):
                with on_copy(store, command) as arguments:
                    samples.append(run(arguments))
            figures[f"{command}: {name}"] = median(samples)
    return figures


def add_points(producer: Producer, topics: list[str], store: Path, total: int) -> None:
    for _ in range(len(list(store.glob("points/*"))), total):
        for topic in topics:
            for partition in range(PARTITIONS):
                producer.produce(topic, os.urandom(200), partition=partition)
        assert producer.flush(120) == 0
        run_here(["backup", "create", "--topic", "events-*", "--store", str(store)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--points", default="17,170")
    parser.add_argument("--topics", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--folder")
    options = parser.parse_args()
    few, many = map(int, options.points.split(","))
    topics, figures = [f"events-{number}" for number in range(options.topics)], {}
    with tempfile.TemporaryDirectory(dir=options.folder) as name:
        folder, store = Path(name), Path(name, "store")
        store.mkdir()
        os.environ.update(XDG_STATE_HOME=str(folder / "state"), XDG_CONFIG_HOME=str(folder / "config"))
        node = broker("logctl", folder / "broker", "os")
        try:
            node.start()
            os.environ["LOGCTL_BOOTSTRAP_SERVER"] = node.address
            run_here(["topic", "create", *topics, "--partitions", str(PARTITIONS)])
            producer = Producer({"bootstrap.servers": node.address, "log_level": 0})
            for total in (few, many):
                add_points(producer, topics, store, total)
                figures[total] = measure(store, options.rounds)
        finally:
            node.stop()
    print(f"| Figure | {few} points | {many} points | Ratio |\n| --- | --- | --- | --- |")
    for figure, before in figures[few].items():
        after = figures[many][figure]
        print(f"| {figure} | {round(before, 3):,} | {round(after, 3):,} | {after / before:.1f} |")


if __name__ == "__main__":
    main()
