"""kafka-cluster."""

from __future__ import annotations

import sys

from logctl.admin.contexts.session import Session
from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import change, connected
from logctl.common.errors import LogctlError

PURPOSE = "usage: kafka-cluster {cluster-id,unregister,list-endpoints} --bootstrap-server HOST:PORT ..."
OPTIONS = """
--bootstrap-controller, -C <String>      Not supported: name a broker with --bootstrap-server.
--bootstrap-server, -b <String>          A broker, as HOST:PORT. Required.
--command-config, --config, -c <String>  File of client properties.
--help, -h                               Show this help.
--id, -i <Integer>                       With unregister: the id of the broker.
--include-fenced-brokers                 With list-endpoints: also list fenced brokers.
--version                                Show the version.
"""
COMMANDS = {"cluster-id": (), "unregister": ("id",), "list-endpoints": ("include-fenced-brokers",)}


def run(given: GivenOptions) -> int:
    if not given.plain:
        raise Misused("kafka-cluster: error: a command is required")
    if given.plain[0] not in COMMANDS:
        supported = ", ".join(COMMANDS)
        raise Misused(f"kafka-cluster: error: unsupported command {given.plain[0]!r}; choose from {supported}")
    given.need("bootstrap-server")
    with connected(given, "describeCluster") as session:
        metadata = session.cluster.refresh(session.deadline)
        if given.plain[0] == "cluster-id":
            print(f"Cluster ID: {metadata.cluster_id}")
        elif given.plain[0] == "unregister":
            given.need("id")
            _refuse_unknown(session, given.number("id") or 0)
            change(session, "node decommission", {"node": given.number("id")})
            print(f"Broker {given.number('id')} is no longer registered.")
        else:
            brokers = [(one, "unfenced") for one in metadata.brokers.values()]
            if "include-fenced-brokers" in given:
                from logctl.client.admin.cluster import fenced_brokers

                brokers += [(one, "fenced") for one in fenced_brokers(session.cluster, session.deadline).values()]
            width = max([len("HOST"), *(len(one.address.host) for one, _ in brokers)])
            print(f"{'ID':<10} {'HOST':<{width}} {'PORT':<10} {'RACK':<10} {'STATE':<10} {'ENDPOINT_TYPE':<15}")
            for one, state in sorted(brokers):
                (host, port), rack = one.address, one.rack or "null"
                print(f"{one.node_id:<10} {host:<{width}} {port:<10} {rack:<10} {state:<10} {'broker':<15}")
    return 0


def _refuse_unknown(session: Session, node: int) -> None:
    from logctl.admin.nodes.nodes import observe_brokers

    if str(node) not in observe_brokers(session, (str(node),)).states:
        java = "org.apache.kafka.common.errors.BrokerIdNotRegisteredException"
        raise ScriptFailure(f"Broker ID {node} is not currently registered", java)


def failed(error: LogctlError) -> int:
    print(f"{java_class(error)}: {sentence(error)}", file=sys.stderr)
    return 1
