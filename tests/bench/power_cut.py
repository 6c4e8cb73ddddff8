"""Cuts a real file system under a node with the wide load of ordinary.py, and looks for every acknowledged record.

    sudo .venv/bin/python tests/bench/power_cut.py [--cuts 5] [--file-system ext4]

The node runs on a loop device. A cut is the kernel's forced shutdown of the file system, which discards all that was
not synced. The drive's own cache is not cut. `--discard-journal` removes the flush journal after each cut: records must
be lost then, which shows that the cuts do discard data.
"""

from __future__ import annotations

import argparse
import fcntl
import itertools
import os
import random
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.brokers import OurNode  # noqa: E402
from bench.ordinary import SHAPES, logctl  # noqa: E402
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.engine.log.journal_files import FOLDER  # noqa: E402

WIDE = SHAPES["wide"]
SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
"""The ioctl of ext4 and XFS, and its flag."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cuts", type=int, default=5)
    parser.add_argument("--file-system", choices=("ext4", "xfs"), default="ext4")
    parser.add_argument("--discard-journal", action="store_true")
    options, lost = parser.parse_args(), 0
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch:
        os.environ["XDG_STATE_HOME"] = scratch
        image, volume = Path(scratch, "image"), Path(scratch, "volume")
        volume.mkdir()
        subprocess.run(["truncate", "--size", "8G", image], check=True)
        subprocess.run([f"mkfs.{options.file_system}", "-q", image], check=True)
        node = OurNode(Path(scratch), free_port(), {"log.dirs": f"{volume}/data"})
        for topic in (f"cut-{number}" for number in range(options.cuts)):
            with running(node, image, volume):
                logctl("topic", "create", topic, "-p", WIDE.partitions, "-b", node.address)
                acknowledged = produce_until_cut(node, topic, volume)
            with running(node, image, volume, options.discard_journal):
                missing = acknowledged - stored(node, topic)
            print(f"{topic}: {len(acknowledged):,} records acknowledged, {len(missing):,} lost", flush=True)
            lost += len(missing)
    return bool(lost)


@contextmanager
def running(node: OurNode, image: Path, volume: Path, discards_journal: bool = False) -> Iterator[None]:
    subprocess.run(["mount", "-o", "loop", image, volume], check=True)
    try:
        if discards_journal:
            shutil.rmtree(volume / "data" / FOLDER)
        node.start()
        yield
    finally:
        node.stop()
        subprocess.run(["umount", volume], check=True)


def identity(message) -> tuple[int, int, int]:
    return message.partition(), message.offset(), hash(message.value())


def produce_until_cut(node: OurNode, topic: str, volume: Path) -> set:
    """Return the acknowledged records."""
    acknowledged = set()
    settings = {"bootstrap.servers": node.address, "acks": "all", "log_level": 0}
    settings["on_delivery"] = lambda error, message: error or acknowledged.add(identity(message))
    producers = [Producer(settings) for _ in range(WIDE.producers)]
    began_s, count = time.monotonic(), int(WIDE.rate * random.uniform(4, 12))
    for number, producer in zip(range(count), itertools.cycle(producers)):
        if (ahead_s := began_s + number / WIDE.rate - time.monotonic()) > 0:
            time.sleep(ahead_s)
        producer.produce(topic, random.randbytes(random.randint(200, 1000)), str(number))
        producer.poll(0)
    descriptor = os.open(volume, os.O_RDONLY)
    fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
    os.close(descriptor)
    node.process.kill()
    for producer in producers:
        producer.flush(0.1)
        producer.purge()
    return acknowledged


def stored(node: OurNode, topic: str) -> set:
    settings = {"bootstrap.servers": node.address, "group.id": "check", "enable.auto.commit": False}
    records, ended = set(), set()
    with closing(Consumer(settings | {"enable.partition.eof": True, "check.crcs": True})) as consumer:
        consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in range(WIDE.partitions)])
        while len(ended) < WIDE.partitions:
            message = consumer.poll(30)
            if message.error() is None:
                records.add(identity(message))
            else:
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                ended.add(message.partition())
    return records


if __name__ == "__main__":
    sys.exit(main())
