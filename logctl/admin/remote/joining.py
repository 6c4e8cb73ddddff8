"""Waits until nodes that `node install` has started are members of their cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.admin.nodes.join import wait_until_in
from logctl.admin.nodes.listening import is_listening
from logctl.admin.remote.events import RemoteDone
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed

_JOIN_TIMEOUT_S: Final = 300.0
_ROUND_S: Final = 5.0


def wait_until_joined(session: Session, nodes: RemoteNodes, awaited: Mapping[str, Any]) -> bool:
    """Wait until the nodes have joined the cluster. `awaited` has `machines`: name -> whether the node is a broker. For
    a new cluster it also has `broker`: the machine, host and port of a client listener. Returns False if this machine
    cannot reach that listener.

    Raises OperationFailed, also for a timeout.
    """
    cluster, deadline = session.cluster, session.deadline
    deadline.extend(_JOIN_TIMEOUT_S)
    if "broker" not in awaited:
        _wait_for_each(cluster, nodes, awaited["machines"], deadline)
        return True
    name, host, port = awaited["broker"]
    backoff = Backoff()
    while not is_listening(cluster.client.route, host, port):
        if _succeeds(nodes, name, ["python3", "-c", script_text("reach"), host, str(port)]) and not is_listening(
            cluster.client.route, host, port
        ):
            return False
        _check_running(nodes, awaited["machines"])
        if deadline.expired:
            raise _failure(name, f"does not listen at {host}:{port}")
        backoff.pause(deadline)
    # The session's own connection was configured before the cluster's login existed.
    address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    with resolve_connection(ClusterTarget(address, session.context)).client() as client:
        _wait_for_each(Cluster(client), nodes, awaited["machines"], deadline)
    return True


def _wait_for_each(cluster: Cluster, nodes: RemoteNodes, machines: Mapping[str, bool], deadline: Deadline) -> None:
    for name, is_broker in machines.items():
        node_id = int(nodes.hosts[name].node_id or 0)
        while True:
            try:
                wait_until_in(cluster, node_id, deadline.at_most(_ROUND_S), is_broker=is_broker)
                break
            except DeadlineExceeded:
                _check_running(nodes, machines)
                if deadline.expired:
                    raise _failure(name, f"has not joined the cluster within {_JOIN_TIMEOUT_S:g} s") from None


def _check_running(nodes: RemoteNodes, machines: Mapping[str, bool]) -> None:
    for name in machines:
        if not _succeeds(nodes, name, ["systemctl", "is-active", nodes.hosts[name].service]):
            raise _failure(name, "does not run")


def _succeeds(nodes: RemoteNodes, name: str, command: list[str]) -> bool:
    return [event.code for event in nodes.run([name], command) if isinstance(event, RemoteDone)] == [0]


def _failure(name: str, problem: str) -> OperationFailed:
    return OperationFailed(f"the node on {name} {problem}", f"read the node's log with {Command(t'node logs {name}')}")
