"""The clusters that the behaviour tests run on: logctl and Apache Kafka, each with one node and with three.

    cluster.bootstrap, cluster.nodes    its address, its number of brokers
    cluster.offers("DescribeQuorum")    whether it serves that API

Every cluster has an authorizer, so that ACLs can be created and listed, and allows every operation to everybody
nevertheless, so that no test depends on its principal.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Final

import pytest
from kafka.admin import KafkaAdminClient
from support.clients.java import Java
from support.clients.tools import CONSUMER_GROUPS, Tools
from support.clusters.apache import apache_cluster, apache_node
from support.clusters.engines import started
from support.clusters.local_cluster import several_up, start_again
from support.clusters.metadata_barrier import MetadataBarrier

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.local import local_nodes

OURS, OURS3, APACHE, APACHE3 = "ours", "ours3", "apache", "apache3"
CLUSTERS: Final = (OURS, OURS3, APACHE, APACHE3)
BESIDE_OTHER_TESTS = ("--allow", "moving", "--allow", "under-replicated")
"""For a move on a shared cluster, where the moves of earlier tests may still be copying."""
OF_ENGINE: Final = {"logctl": (OURS, OURS3), "apache": (APACHE, APACHE3), "both": CLUSTERS}

only = pytest.mark.clusters
"""`@only("apache", "apache3")`: the test runs on these clusters only."""
ONE_NODE = only(OURS, APACHE)
"""For tests to which more brokers would add nothing but time."""

QUICK: Final = {
    "log.cleaner.backoff.ms": "500",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "4",
    "transaction.state.log.num.partitions": "2",
    "share.coordinator.state.topic.num.partitions": "2",
    "transaction.max.timeout.ms": "600000",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
    "auto.leader.rebalance.enable": "false",  # the tests elect leaders
}
OUR_SETTINGS: Final = {
    **QUICK,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "super.users": "User:ANONYMOUS",
}
APACHE_SETTINGS: Final = {
    **OUR_SETTINGS,
    "log.cleaner.dedupe.buffer.size": "8388608",
}
HEAP: Final = "256m"


@dataclass(frozen=True)
class MatrixCluster:
    """A running cluster. `nodes`: how many brokers it has, with the ids from 1 on. Their data is in `folder`."""

    name: str
    bootstrap: str
    nodes: int
    folder: Path
    _down: set[int] = field(default_factory=set, compare=False)

    def settle(self) -> None:
        """Wait until every broker has applied all changes so far, unless a broker is down."""
        if self.nodes > 1 and not self._down:
            self.barrier.wait()

    @cached_property
    def barrier(self) -> MetadataBarrier:
        return MetadataBarrier([address.port for address in parse_addresses(self.bootstrap)])

    def offers(self, api: str) -> bool:
        """Whether it serves the API of that name (`AlterClientQuotas`)?"""
        return api in _served(self.bootstrap)

    @contextmanager
    def killed(self, node_id: int) -> Iterator[None]:
        """One of logctl's three nodes is killed, and started again at the end."""
        self.settle()
        self._down.add(node_id)
        os.kill(self._pid(node_id), signal.SIGKILL)
        try:
            yield
        finally:
            start_again(self.folder, OUR_SETTINGS)
            self._down.remove(node_id)

    @contextmanager
    def suspended(self, node_id: int) -> Iterator[None]:
        """One of logctl's three nodes is suspended until the end."""
        pid = self._pid(node_id)
        self.settle()
        self._down.add(node_id)
        os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)
            self._down.remove(node_id)

    def _pid(self, node_id: int) -> int:
        pid = local_nodes.describe(local_nodes.log_dir_of(self.folder, node_id)).pid
        assert pid is not None, f"node {node_id} does not run"
        return pid

    def __str__(self) -> str:
        return self.name


@cache
def _served(bootstrap: str) -> frozenset[str]:
    from logctl.wire.api import BY_NAME

    with Client(parse_addresses(bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30.0))
        return frozenset(name for name in BY_NAME if cluster.offers(name))


@contextmanager
def start_cluster(name: str, folder: Path) -> Iterator[MatrixCluster]:
    """That cluster, started, and stopped at the end."""
    if name == OURS:
        with started("logctl", folder, OUR_SETTINGS) as node:
            yield MatrixCluster(name, node.address, 1, folder)
    elif name == OURS3:
        with several_up(folder, OUR_SETTINGS, 3) as bootstrap:
            yield MatrixCluster(name, bootstrap, 3, folder)
    elif name == APACHE:
        with apache_node(folder, APACHE_SETTINGS, heap=HEAP, voters_in_log=True) as apache:
            yield MatrixCluster(name, apache.address, 1, folder)
    else:
        with apache_cluster(folder, APACHE_SETTINGS, nodes=3, heap=HEAP) as bootstrap:
            yield MatrixCluster(name, bootstrap, 3, folder)


class ReferenceClients:
    """Clients that are not part of logctl: they read back what it changed, and change what it then reads.

    `tools` and `clients` are shared by all clusters of a process; each starts a JVM on first use.
    """

    def __init__(self, cluster: MatrixCluster, tools: Callable[[], Tools], clients: Callable[[], Java]) -> None:
        self._cluster = cluster
        self._tools = tools
        self._clients = clients

    @property
    def admin(self) -> Any:
        """kafka-python's admin client, typed as anything: it ships no types."""
        self._cluster.settle()
        return self._admin

    @cached_property
    def _admin(self) -> Any:
        return KafkaAdminClient(bootstrap_servers=self._cluster.bootstrap, client_id="reference")

    def script(self, script: str, *args: str, code: int = 0) -> str:
        """What Apache's script (`kafka-topics`) prints. It must end with `code`."""
        self._cluster.settle()
        main = SCRIPTS[script]
        where = "--bootstrap-server", self._cluster.bootstrap
        subcommands_first = script == "kafka-cluster"
        done = self._tools().run(main, *((*args, *where) if subcommands_first else (*where, *args)))
        assert done.code == code, f"{script} {' '.join(args)} ended with {done.code}: {done.stdout}{done.stderr}"
        return done.stdout

    def java(self, do: str, **question: Any) -> dict[str, Any]:
        """Ask tests/interop/clients/java/Clients.java (`send`, `open`, `join`, ...). Settings are the caller's, but
        for the address: `settings` gets `bootstrap.servers`."""
        self._cluster.settle()
        settings = {"bootstrap.servers": self._cluster.bootstrap, **question.pop("settings", {})}
        return self._clients().ask(do, settings=settings, **question)

    def close(self) -> None:
        if "_admin" in self.__dict__:
            self._admin.close()


SCRIPTS: Final = {
    "kafka-topics": "TopicCommand",
    "kafka-configs": "ConfigCommand",
    "kafka-consumer-groups": CONSUMER_GROUPS,
    "kafka-share-groups": "consumer.group.ShareGroupCommand",
    "kafka-acls": "AclCommand",
    "kafka-reassign-partitions": "reassign.ReassignPartitionsCommand",
    "kafka-leader-election": "LeaderElectionCommand",
    "kafka-log-dirs": "LogDirsCommand",
    "kafka-metadata-quorum": "MetadataQuorumCommand",
    "kafka-features": "FeatureCommand",
    "kafka-transactions": "TransactionsCommand",
    "kafka-delete-records": "DeleteRecordsCommand",
    "kafka-get-offsets": "GetOffsetShell",
    "kafka-groups": "GroupsCommand",
    "kafka-client-metrics": "ClientMetricsCommand",
    "kafka-cluster": "ClusterTool",
    "kafka-broker-api-versions": "BrokerApiVersionsCommand",
}
