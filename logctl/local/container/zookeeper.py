"""Settings that were written for a broker with ZooKeeper. A single such broker runs as its own controller."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.config.addresses import ADVERTISED
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.config.config_file import ConfigFileEntry

CONNECT_VARIABLES: Final = ("KAFKA_ZOOKEEPER_CONNECT", "KAFKA_CFG_ZOOKEEPER_CONNECT")
RUNS_ALONE: Final = (
    "this broker starts on its own, without ZooKeeper: it keeps its metadata in its log directory, and forms no "
    "cluster with other brokers"
)
_AUTHORIZERS: Final = ("kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer")
_FIRST_IDS: Final = (0, 1, 1001)
"""The usual ids of a first broker. ZooKeeper's generated ids begin at 1001."""
_REPLICA_COUNTS: Final = (
    "default.replication.factor",
    "min.insync.replicas",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
)


def single_broker_entries(entries: Sequence[ConfigFileEntry], variable: str) -> list[ConfigFileEntry]:
    """Return the entries with KRaft's authorizer and without a request for a generated id. Raises UsageError if they
    suggest several brokers, each of which would become a separate cluster. `variable` names ZooKeeper."""
    by_name = {entry.name: entry for entry in entries}
    for name, entry in by_name.items():
        number = int(entry.text) if entry.text.strip().isdecimal() else 0
        if (name == "broker.id" and number not in _FIRST_IDS) or (name in _REPLICA_COUNTS and number > 1):
            raise UsageError(
                f"{entry.place}: {name}={number} suggests several brokers, but this node uses KRaft and cannot find "
                "other brokers through ZooKeeper",
                "for a cluster, set KAFKA_PROCESS_ROLES, KAFKA_NODE_ID and KAFKA_CONTROLLER_QUORUM_VOTERS on every "
                f"broker; for a single broker, remove {variable}",
            )
        if name in ("advertised.host.name", "advertised.port") and ADVERTISED not in by_name:
            raise UsageError(
                f"{entry.place}: the setting {name} no longer exists, so clients would get another address",
                "set KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://HOST:PORT",
            )
    return [
        entry._replace(text=STANDARD) if entry.text in _AUTHORIZERS else entry
        for entry in entries
        if (entry.name, entry.text) != ("broker.id", "-1")
    ]
