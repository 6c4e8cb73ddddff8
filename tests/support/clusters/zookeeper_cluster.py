"""A release of Apache Kafka before 4.0, with ZooKeeper and two brokers.

PYTHONPATH=tests python tests/support/clusters/zookeeper_cluster.py      fetches the jars ahead of the tests
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import pytest
from support.clusters.apache import QUICK_FLAGS
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.system import folders
from logctl.local import apache

RELEASE: Final = os.environ.get("ZOOKEEPER_KAFKA", "3.9.1")
BROKERS: Final = (1, 2)
_DATA_HOME: Final = folders.data_home().with_name("logctl-tests")
"""Apart from the user's engines, because `logctl up` cannot run these releases."""
SETTINGS: Final = {
    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "group.initial.rebalance.delay.ms": "0",
    "log.cleaner.backoff.ms": "500",
    "log.cleaner.dedupe.buffer.size": "8388608",
    "offsets.topic.num.partitions": "4",
    "offsets.topic.replication.factor": "1",
    "zookeeper.connection.timeout.ms": "120000",
}


def release_classpath(release: str = RELEASE) -> str:
    """The jars of the release, fetched by Maven on first use. Raises LogctlError."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_DATA_HOME", str(_DATA_HOME))
        return apache.classpath(release)


class ZooKeeperCluster:
    """`ports`: of ZooKeeper, then of each broker. Clients enter by broker 1."""

    def __init__(self, folder: Path, classpath: str, ports: Sequence[int]) -> None:
        self.bootstrap = f"127.0.0.1:{ports[1]}"
        self._folder = folder
        self._classpath = classpath
        self._ports = ports
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self) -> None:
        settings = {
            "dataDir": self._folder / "zookeeper",
            "clientPort": self._ports[0],
            "clientPortAddress": "127.0.0.1",
            "admin.enableServer": "false",
            "forceSync": "no",
        }
        self._launch("zookeeper", "org.apache.zookeeper.server.ZooKeeperServerMain", settings)
        for broker in BROKERS:
            self._launch_broker(broker)
        self._wait_for(BROKERS)

    def close(self) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()

    @contextmanager
    def without_broker_2(self) -> Iterator[None]:
        """Broker 2 is stopped, and started again at the end."""
        self._processes["broker-2"].terminate()
        self._processes["broker-2"].wait(120)
        del self._processes["broker-2"]
        try:
            self._wait_for((1,))
            yield
        finally:
            self._launch_broker(2)
            self._wait_for(BROKERS)

    def _launch_broker(self, broker: int) -> None:
        own = {
            "broker.id": broker,
            "listeners": f"PLAINTEXT://127.0.0.1:{self._ports[broker]}",
            "log.dirs": self._folder / f"broker-{broker}",
            "zookeeper.connect": f"127.0.0.1:{self._ports[0]}",
        }
        self._launch(f"broker-{broker}", "kafka.Kafka", {**SETTINGS, **own})

    def _launch(self, name: str, main_class: str, settings: Mapping[str, object]) -> None:
        file = self._folder / f"{name}.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        guard = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
        jvm = [apache.java(), "-Xmx256m", *QUICK_FLAGS, "-cp", self._classpath]
        with (self._folder / f"{name}.log").open("ab") as log:
            self._processes[name] = subprocess.Popen([*guard, *jvm, main_class, file], stdout=log, stderr=log)

    def _wait_for(self, brokers: Sequence[int]) -> None:
        def lists_them(broker: int) -> bool:
            for name, process in self._processes.items():
                assert process.poll() is None, (self._folder / f"{name}.log").read_text()
            address = f"127.0.0.1:{self._ports[broker]}"
            if not apache.answers(address, 2.0):
                return False
            with open_session(ClusterTarget(address), 30) as session:
                metadata = session.cluster.refresh(session.deadline)
            return set(metadata.brokers) == set(brokers) and metadata.controller_id in brokers

        wait_until(lambda: all(map(lists_them, brokers)), f"brokers {brokers} and a controller", 150)


if __name__ == "__main__":
    print(len(release_classpath().split(os.pathsep)), "jars of Apache Kafka", RELEASE)
