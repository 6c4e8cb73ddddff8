"""Whether a cluster stays calm when its machine is overloaded. Nodes have their default settings.

    .venv/bin/python tests/bench/overload.py busy [--minutes 10] [--partitions 5000]
    .venv/bin/python tests/bench/overload.py hundred [--nodes 100] [--partitions 1000]

    busy     three nodes beside eight busy loops, while records are written to every partition in turn. Then a broker
             and the active controller are killed (-9) in turn, still under that load
    hundred  a hundred node processes in three racks, three of them voters. A topic is created and written; a rack is
             killed and returns; `cluster health`, the dashboard and `node drain` run

Every loop and every node has a session of its own, so that Linux's automatic groups give each the same share.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Final

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.dash import Terminal  # noqa: E402
from bench.table import spread, verdict  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from support.clusters.node import Node  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.common.identifiers import new_cluster_id, new_uuid  # noqa: E402
from logctl.engine.log.disk import RealDisk  # noqa: E402
from logctl.engine.network.clock import wall_ms  # noqa: E402
from logctl.engine.storage.meta_properties import format_directories  # noqa: E402
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402
from logctl.wire.messages.elect_leaders import ElectLeadersRequest  # noqa: E402
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

TOPIC: Final = "many"
VOTERS: Final = (1, 2, 3)
BUSY_LOOPS: Final = 8
PARTITIONS_PER_REQUEST: Final = 200
PATIENCE_S: Final = 300.0
BATCH: Final = bytes(build_batch([NewRecord(None, b"x" * 200)]))


class Cluster:
    """Nodes 1 to `size`; node N is in rack N modulo 3."""

    def __init__(self, folder: Path, size: int, partitions: int) -> None:
        self.partition_count = partitions
        self.nodes: dict[int, Node] = {}
        cluster_id, inner = new_cluster_id(), {voter: free_port() for voter in VOTERS}
        for node_id in range(1, size + 1):
            port = free_port()
            controller = f",CONTROLLER://127.0.0.1:{inner[node_id]}" if node_id in VOTERS else ""
            settings = {
                "process.roles": "broker,controller" if controller else "broker",
                "listeners": f"PLAINTEXT://127.0.0.1:{port}{controller}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{voter}@127.0.0.1:{at}" for voter, at in inner.items()),
                "broker.rack": f"rack-{node_id % 3}",
            }
            node = self.nodes[node_id] = Node(folder, port, settings, node_id)
            format_directories(
                RealDisk(),
                [str(node.log_dir)],
                cluster_id=cluster_id,
                node_id=node_id,
                new_uuid=new_uuid,
                now_ms=wall_ms(),
            )

    def start(self, node_ids: Iterable[int]) -> None:
        with ThreadPoolExecutor(10) as pool:
            list(pool.map(lambda node_id: self.nodes[node_id].start(PATIENCE_S), node_ids))

    def kill(self, node_id: int) -> None:
        self.nodes[node_id].kill()

    @property
    def running(self) -> list[Node]:
        return [node for node in self.nodes.values() if node.running]

    def ask(self, request: Any, version: int) -> Any:
        with Conversation(self.running[-1].address) as line:
            return line.ask(request, version)

    def partitions(self) -> list[Any]:
        return self.ask(MetadataRequest(topics=[MetadataRequestTopic(name=TOPIC)]), 12).topics[0].partitions

    def controller(self) -> int:
        elected = re.findall(r"Node (\d+) leads quorum epoch (\d+)", self.logs())
        return int(max(elected, key=lambda found: int(found[1]))[0])

    def create_topic(self) -> None:
        topic = CreatableTopic(TOPIC, self.partition_count, 3)
        [result] = self.ask(CreateTopicsRequest(topics=[topic], timeout_ms=60_000), 7).topics
        assert not result.error_code, result
        self.wait_in_sync()

    def wait_in_sync(self) -> None:
        """Every replica on a running node."""

        def is_in_sync(partition: Any) -> bool:
            return set(partition.isr_nodes) == {one for one in partition.replica_nodes if self.nodes[one].running}

        wait(lambda: sum(map(is_in_sync, self.partitions())) == self.partition_count, "all replicas in sync", 1.0)

    def write_everywhere(self) -> int:
        """Write a record to each partition with acks=all; returns the number of records that were refused."""
        by_leader, refused = defaultdict(list), 0
        for partition in self.partitions():
            by_leader[partition.leader_id].append(PartitionProduceData(partition.partition_index, BATCH))
        for leader, data in by_leader.items():
            with Conversation(self.nodes[leader].address) as line:
                for first in range(0, len(data), PARTITIONS_PER_REQUEST):
                    topic = TopicProduceData(TOPIC, partition_data=data[first : first + PARTITIONS_PER_REQUEST])
                    [answer] = line.ask(ProduceRequest(acks=-1, timeout_ms=60_000, topic_data=[topic]), 7).responses
                    refused += sum(one.error_code != 0 for one in answer.partition_responses)
        return refused

    def logs(self) -> str:
        return "".join(node.diary for node in self.nodes.values())

    def report_calm(self) -> None:
        logs = self.logs()
        print(verdict("running brokers that were fenced:", logs.count("has sent no heartbeat for"), 0))
        print(f"controller elections: {len(re.findall(r'Node [0-9]+ leads quorum epoch', logs))}")
        print(f"followers removed from an in-sync set: {len(re.findall(r': follower [0-9, ]+ has', logs))}")

    def cpu_s(self) -> float:
        return sum(process.cpu_s(node.pid) for node in self.running)

    def logctl(self, *words: str) -> None:
        with timed(f"logctl {' '.join(words[:2])}"):
            command = [sys.executable, "-m", "logctl", *words, "-b", self.running[-1].address]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
        print(f"    exit code {done.returncode}", done.stdout + done.stderr if done.returncode else "")


def wait(is_done: Callable[[], Any], what: str, every_s: float) -> None:
    deadline_s = time.monotonic() + PATIENCE_S
    while not is_done():
        assert time.monotonic() < deadline_s, f"waited {PATIENCE_S:.0f} s in vain for {what}"
        time.sleep(every_s)


@contextmanager
def timed(what: str) -> Iterator[None]:
    began_s = time.monotonic()
    yield
    print(f"{what}: {time.monotonic() - began_s:.1f} s", flush=True)


@contextmanager
def busy_loops() -> Iterator[None]:
    with ExitStack() as stack:
        for _ in range(BUSY_LOOPS):
            loop = subprocess.Popen([sys.executable, "-c", "while True: pass"], start_new_session=True)
            stack.enter_context(loop)
            stack.callback(loop.kill)
        yield


def busy(cluster: Cluster, options: argparse.Namespace) -> None:
    cluster.start(cluster.nodes)
    with busy_loops():
        cluster.create_topic()
        ends_s, rounds, refused = time.monotonic() + 60 * options.minutes, 0, 0
        while time.monotonic() < ends_s:
            refused += cluster.write_everywhere()
            rounds += 1
        print(f"{rounds} records written to each partition, {refused} refused")
        cluster.report_calm()
        replaced_s = defaultdict(list)
        for number in range(2 * options.kills):
            role, controller = ("a broker", "the controller")[number % 2], cluster.controller()
            replaced_s[role].append(replace(cluster, controller if number % 2 else controller % 3 + 1))
        for role, seconds in replaced_s.items():
            print(verdict(f"{role} killed, s until replaced: {spread(seconds)}; worst", max(seconds), 1))
        cluster.report_calm()


def replace(cluster: Cluster, node_id: int) -> float:
    """Seconds from kill -9 until the metadata of another node no longer has the broker. The record that fences a broker
    is applied together with the new leaders; asking for all partitions would take a good part of the time measured."""
    other = next(node for one, node in cluster.nodes.items() if one != node_id)
    with Conversation(other.address) as line:
        began_s = time.monotonic()
        cluster.kill(node_id)
        wait(lambda: len(line.ask(MetadataRequest(topics=[]), 12).brokers) == 2, "the broker to be fenced", 0.02)
        passed_s = time.monotonic() - began_s
    cluster.wait_in_sync()
    with timed(f"node {node_id} was replaced after {passed_s:.2f} s; started again and in sync"):
        cluster.start([node_id])
        cluster.wait_in_sync()

    def leads_again() -> bool:
        cluster.ask(ElectLeadersRequest(election_type=0, topic_partitions=None, timeout_ms=60_000), 2)
        return all(one.leader_id == one.replica_nodes[0] for one in cluster.partitions())

    wait(leads_again, "preferred leaders", 1.0)
    time.sleep(3)
    cluster.write_everywhere()
    return passed_s


def hundred(cluster: Cluster, options: argparse.Namespace) -> None:
    with timed(f"{len(cluster.nodes)} nodes started"):
        cluster.start(cluster.nodes)
    with timed("topic created and in sync"):
        cluster.create_topic()
    with timed("a record in each partition"):
        print(f"refused: {cluster.write_everywhere()}")
    time.sleep(5)
    before_s = cluster.cpu_s()
    time.sleep(options.idle)
    print(f"idle: {(cluster.cpu_s() - before_s) / options.idle:.2f} cores")
    print(f"memory: {sum(process.rss_mib(node.pid) for node in cluster.running):,.0f} MiB resident")
    cluster.report_calm()
    rack = [node_id for node_id in cluster.nodes if node_id % 3 == cluster.controller() % 3]
    with timed(f"the controller's rack of {len(rack)} nodes killed, until every partition has a running leader"):
        for node_id in rack:
            cluster.kill(node_id)
        wait(lambda: all(one.leader_id not in (-1, *rack) for one in cluster.partitions()), "new leaders", 0.2)
    cluster.wait_in_sync()
    with timed("a record in each partition"):
        print(f"refused: {cluster.write_everywhere()}")
    with timed("the rack started and in sync"):
        cluster.start(rack)
        cluster.wait_in_sync()
    cluster.logctl("cluster", "health")
    dashboard(cluster)
    drained = max(cluster.nodes)
    cluster.logctl("node", "drain", str(drained), "-y")
    print(f"    replicas left on it: {sum(drained in one.replica_nodes for one in cluster.partitions())}")
    cluster.report_calm()


def dashboard(cluster: Cluster) -> None:
    terminal = Terminal([sys.executable, "-m", "logctl", "dash", "-b", cluster.running[-1].address])
    try:
        with timed("the dashboard shows all brokers"):
            terminal.until(f"{len(cluster.nodes)} brokers".encode())
    finally:
        terminal.end()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenario", choices=("busy", "hundred"))
    parser.add_argument("--nodes", type=int, default=100, help="of hundred (100)")
    parser.add_argument("--partitions", type=int, help="5,000 for busy, 1,000 for hundred")
    parser.add_argument("--minutes", type=float, default=10.0, help="of busy: writing under load (10)")
    parser.add_argument("--kills", type=int, default=5, help="of busy: of a broker, and of the controller (5)")
    parser.add_argument("--idle", type=float, default=20.0, help="of hundred: seconds of standing by (20)")
    parser.add_argument("--directory", type=Path, help="keep data and logs in this new folder")
    options = parser.parse_args()
    scenario, size, partitions = (busy, 3, 5000) if options.scenario == "busy" else (hundred, options.nodes, 1000)
    with ExitStack() as stack:
        folder = options.directory or Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="logctl-overload-")))
        cluster = Cluster(folder, size, options.partitions or partitions)
        for node in cluster.nodes.values():
            stack.callback(node.kill)
        scenario(cluster, options)


if __name__ == "__main__":
    main()
