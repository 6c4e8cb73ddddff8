"""Apache Kafka 3.7 in KRaft mode: three brokers in one JVM, the first of which is also the controller.

PYTHONPATH=tests python tests/support/clusters/kraft_3_cluster.py      fetches the jars ahead of the tests
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from support.clusters.apache import QUICK_FLAGS
from support.clusters.zookeeper_cluster import SETTINGS, release_classpath
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.identifiers import new_cluster_id
from logctl.local import apache

RELEASE: Final = "3.7.2"
BROKERS: Final = (1, 2, 3)


@contextmanager
def kraft_3_cluster(folder: Path, classpath: str) -> Iterator[str]:
    """Run the cluster, and yield the address of broker 1."""
    controller, cluster_id = f"127.0.0.1:{free_port()}", new_cluster_id()
    addresses = {broker: f"127.0.0.1:{free_port()}" for broker in BROKERS}
    files = [_format_node(folder, broker, addresses[broker], controller, cluster_id) for broker in BROKERS]
    guard = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
    jvm = [apache.java(), "-Xmx512m", *QUICK_FLAGS, "-cp", classpath, Path(__file__).with_name("KRaftNodes.java")]
    log = folder / "nodes.log"
    with log.open("ab") as output, subprocess.Popen([*guard, *jvm, *files], stdout=output, stderr=output) as process:

        def lists_all_brokers(address: str) -> bool:
            assert process.poll() is None, log.read_text()
            if not apache.answers(address, 2.0):
                return False
            with open_session(ClusterTarget(address), 30) as session:
                return set(session.cluster.refresh(session.deadline).brokers) == set(BROKERS)

        try:
            wait_until(lambda: all(map(lists_all_brokers, addresses.values())), "three brokers", 150)
            yield addresses[1]
        finally:
            process.kill()


def _format_node(folder: Path, node_id: int, address: str, controller: str, cluster_id: str) -> Path:
    """Write the node's log directory, and return the file of its settings."""
    data = folder / f"node-{node_id}"
    data.mkdir()
    (data / "meta.properties").write_text(f"version=1\ncluster.id={cluster_id}\nnode.id={node_id}\n")
    settings = {
        **SETTINGS,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "node.id": node_id,
        "process.roles": "broker,controller" if node_id == 1 else "broker",
        "listeners": f"PLAINTEXT://{address}" + (f",CONTROLLER://{controller}" if node_id == 1 else ""),
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@{controller}",
        "broker.heartbeat.interval.ms": 300,
        "broker.session.timeout.ms": 120_000,
        "transaction.state.log.num.partitions": 2,
        "log.dirs": data,
    }
    file = folder / f"node-{node_id}.properties"
    file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return file


if __name__ == "__main__":
    print(len(release_classpath(RELEASE).split(os.pathsep)), "jars of Apache Kafka", RELEASE)
