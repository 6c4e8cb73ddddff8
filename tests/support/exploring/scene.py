"""The cluster of the monkey and the crawler, and the confined process in which each of them runs."""

import gc
import json
import multiprocessing
import os
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from support.allowances import NO_LOGINS
from support.clusters.metadata_barrier import MetadataBarrier
from support.clusters.real_cluster import LOOPBACK, running_nodes
from support.clusters.registry_process import NODE_SETTINGS, RegistryProcess
from support.command_runner import run_command

from logctl.engine.config.authorizer_settings import STANDARD

TOPICS = {"orders": 3, "payments": 2, "prices": 1, "empty": 1, "odd": 1, "shop.eu-west-1.order-events.v2.dlq": 12}
GROUPS = ("billing", "archive", "app [blue]", '注文/reader:1,"a"')

_ODD = (None, b"", b"\0\xff\x1b[31m", b"[/bold] [x", "日本語 🙂\n\t", b"x" * 70_000, b'{"a":[{"b":null}],"n":1e400}')
_ORDERS = [json.dumps({"customer": f"c{number % 7}", "amount": number}) for number in range(60)]
_SETTINGS = NODE_SETTINGS | {
    "authorizer.class.name": STANDARD,
    "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": "3",
    "broker.session.timeout.ms": "60000",
}
_CONTENTS = (
    "user create alice --password env:ALICE_PASSWORD",
    "acl preset consumer --principal User:alice --topic orders --group billing",
    f"quota set producer_byte_rate=1MiB --user alice {NO_LOGINS}",
    "schema register orders-value order.avsc",
    "config set --topic prices cleanup.policy=compact",
)
_SAMPLING_TIMES = (
    "lag.monitor._MAX_SETTLING_S",
    "lag.sampling.BRIEF_S",
    "moves.facts._SAMPLE_S",
    "timeline.end_evidence._WATCH_S",
    "topics.byte_rates._SAMPLE_S",
)
"""The waits between two samples, below `logctl.admin`. The scene has no producers, so the waits are cut short."""


class Scene(NamedTuple):
    """Three nodes and a registry. `last_pid`: the process of node 3."""

    folder: Path
    ports: list[int]
    registry_port: int
    last_pid: int

    @property
    def address(self):
        return f"{LOOPBACK}:{self.ports[0]}"

    def explore(self, function, *arguments):
        """Fill the cluster, and return the result of `function(scene, *arguments)`, both in a confined process."""
        with multiprocessing.get_context("spawn").Pool(1) as pool:
            return pool.apply(_explore, (self, function, arguments))


@contextmanager
def running_scene(folder):
    (folder / "home").mkdir()
    with running_nodes(folder, 3, _SETTINGS) as nodes, RegistryProcess(folder, nodes[1].address) as registry:
        ports = [node.port for node in nodes.values()]
        yield Scene(folder / "home", ports, int(registry.url.rpartition(":")[2]), nodes[3].pid)


def logctl(line, *words):
    """Run a command that must succeed, and return its output."""
    done = run_command(*line.split(), *words)
    assert done.code == 0, f"{line}: {done.err}"
    return done.out


def log_step(step):
    """Print a step before it is taken, so that the output of a failed test shows a hang."""
    print(f"{time.monotonic() % 1000:.2f} {step!a}", flush=True)


def _explore(scene, function, arguments):
    gc.set_threshold(50_000)
    for name in _SAMPLING_TIMES:
        patch(f"logctl.admin.{name}", 0.01).start()
    _confine(scene)
    _fill(scene)
    return function(scene, *arguments)


def _confine(scene):
    """Keep this process from starting programs, writing outside its folder, and connecting to other servers."""
    os.chdir(scene.folder)
    home = tempfile.tempdir = os.getcwd()
    for name in [name for name in os.environ if name.startswith(("LOGCTL_", "XDG_"))]:
        del os.environ[name]
    os.environ.update(HOME=home, ALICE_PASSWORD="oranges")
    sys.dont_write_bytecode = True
    addresses = {(LOOPBACK, port) for port in (*scene.ports, scene.registry_port)}

    def check(event, details):
        if event == "socket.getaddrinfo":
            is_allowed = details[0] in (LOOPBACK, LOOPBACK.encode())
        elif event == "socket.connect":
            is_allowed = details[1] in addresses
        elif event == "open" and not isinstance(details[0], int) and details[2] & (os.O_WRONLY | os.O_RDWR):
            is_allowed = os.path.abspath(os.fsdecode(details[0])).startswith((home, os.devnull))
        else:
            is_allowed = event not in ("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.fork")
        if not is_allowed:
            raise PermissionError(13, "confined by the test")

    sys.addaudithook(check)


def _fill(scene):
    barrier = MetadataBarrier(scene.ports)
    logctl(f"context add local --use -b {scene.address} -X schema.registry.url=http://{LOOPBACK}:{scene.registry_port}")
    for name, partitions in TOPICS.items():
        logctl(f"topic create {name} -y --replica-assignment", ",".join((["1:2", "2:3", "3:1"] * 4)[:partitions]))
    barrier.wait()
    producer = Producer({"bootstrap.servers": scene.address, "log_level": 0})
    first_ms = int(time.time() * 1000) - len(_ORDERS)  # a fast machine would give all records one timestamp
    for name in TOPICS:
        for number, value in enumerate({"odd": _ODD, "empty": ()}.get(name, _ORDERS)):
            headers = [("trace", str(number)), ("none", None)]
            producer.produce(name, value, f"k{number % 9}", headers=headers, timestamp=first_ms + number)
    assert producer.flush(60) == 0
    admin = AdminClient({"bootstrap.servers": scene.address, "log_level": 0})
    for offset, group in enumerate(GROUPS, 1):
        offsets = [TopicPartition("orders", partition, offset) for partition in range(3)]
        admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, offsets)])[group].result()
    Path("order.avsc").write_text('{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}')
    for line in _CONTENTS:
        logctl(line, "-y")
    barrier.wait()
