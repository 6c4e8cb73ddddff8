"""`logctl backup create` to a folder against `kcat -C` to a file, from the same broker.

    .venv/bin/python tests/bench/backup.py [--mb 1000,10000] [--rounds 3] [--broker logctl] [--folder DIR]

The topic has four partitions with batches of about 1 MB, of records of 1,000 bytes. The folder needs twice the largest
size. Times include the start of the process; the backup flushes its objects, and kcat does not flush its file.

Goals: at least kcat's speed, at most 200 MiB, and no added byte in a run without new records.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path
from statistics import median

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.brokers import BROKERS, broker  # noqa: E402
from confluent_kafka import Producer  # noqa: E402

LOGCTL = sys.executable, "-m", "logctl"
TOPIC, PARTITIONS, RECORD_BYTES, RECORDS_PER_MB = "saved", 4, 1000, 1000


def fill(address: str, megabytes: int) -> None:
    producer, value = Producer({"bootstrap.servers": address, "linger.ms": 100}), os.urandom(RECORD_BYTES)
    for number in range(megabytes * RECORDS_PER_MB):
        producer.produce(TOPIC, value, partition=number % PARTITIONS)
        if number % 15_000 == 0:  # keeps this process small: a child's peak memory begins at its parent's
            producer.flush()
    producer.flush()


def timed(command: list[str], output: Path) -> tuple[float, float, float]:
    """Return the command's seconds, CPU seconds and peak MiB."""
    os.sync()
    began_s = time.monotonic()
    with output.open("wb") as file, subprocess.Popen(command, stdout=file, stderr=subprocess.DEVNULL) as child:
        _, status, usage = os.wait4(child.pid, 0)
    assert status == 0, command
    return time.monotonic() - began_s, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def measure(address: str, folder: Path, megabytes: int, rounds: int) -> None:
    store, output, records, samples = folder / "store", folder / "output", megabytes * RECORDS_PER_MB, defaultdict(list)
    create = [*LOGCTL, "backup", "create", "-b", address, "--store", str(store), "-o", "json"]
    kcat = ["kcat", "-C", "-b", address, "-t", TOPIC, "-q", "-o", "beginning", "-c", str(records)]
    # By default, librdkafka pauses for a second whenever its queue is full.
    peers = {
        "kcat -C": kcat,
        "kcat -C, larger queue": [
            *kcat,
            "-X",
            "queued.min.messages=1000000",
            "-X",
            "queued.max.messages.kbytes=1000000",
        ],
    }
    for _ in range(rounds):
        store.mkdir()
        for name, adds in (("backup create", True), ("backup create, no new records", False)):
            samples[name].append(timed(create, output))
            point = json.loads(output.read_bytes())["changes"][0]["now"]
            assert (point["records"], point["added_bytes"] > 0) == (records, adds), point
        shutil.rmtree(store)
        for name, command in peers.items():
            samples[name].append(timed(command, output))
            assert output.stat().st_size == records * (RECORD_BYTES + 1)
            output.unlink()
    for name, results in samples.items():
        seconds, cpu_s, peak_mib = zip(*results, strict=True)
        spread = f"{median(seconds):.2f} ({min(seconds):.2f} to {max(seconds):.2f})"
        print(f"| {megabytes:,} | {name} | {spread} | {median(cpu_s):.2f} | {max(peak_mib):.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mb", default="1000,10000")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--broker", choices=BROKERS, default="logctl")
    parser.add_argument("--folder")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.folder) as name:
        folder, filled = Path(name), 0
        os.environ.update(XDG_STATE_HOME=str(folder / "state"), XDG_CONFIG_HOME=str(folder / "config"))
        node = broker(options.broker, folder / "broker", "os")
        try:
            node.start()
            create = "topic", "create", TOPIC, "--partitions", str(PARTITIONS), "-b", node.address
            unlimited = "--config", "retention.ms=-1", "--config", "retention.bytes=-1"
            subprocess.run([*LOGCTL, *create, *unlimited], check=True, capture_output=True)
            print("| MB | Command | Seconds | CPU seconds | Peak MiB |\n| --- | --- | --- | --- | --- |")
            for megabytes in sorted(map(int, options.mb.split(","))):
                fill(node.address, megabytes - filled)
                filled = megabytes
                measure(node.address, folder, megabytes, options.rounds)
        finally:
            node.stop()


if __name__ == "__main__":
    main()
