"""Waits until the process of a service that `node install` has started listens.

The listeners are probed from the node's own machine, because the operator may not reach them. Apache Kafka opens a
broker's listeners only after its registration, so without a quorum only its controller listener can be awaited.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.remote.events import last_event
from logctl.admin.remote.fatal_line import with_fatal_line
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.client.admin.quorum import describe_quorum
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed

_LISTEN_TIMEOUT_S: Final = 300.0
_QUORUM_CHECK_S: Final = 3.0
_UNCHECKED_WATCH_S: Final = 10.0


Listeners = Sequence[Sequence[Any]]
"""Name, host and port of each."""


class ServiceEnded(OperationFailed):
    """The process that was started has ended."""


def _probe(nodes: RemoteNodes, host: RemoteHost, listeners: Listeners) -> tuple[str, list[str]]:
    """Return the id of the service's process, '0' without a process; and the listeners that accept connections."""
    command = ["python3", "-c", script_text("listeners"), host.service, json.dumps(listeners)]
    done = last_event(nodes.run([host.name], command))
    if done.code:
        raise OperationFailed(f"{host.name}: cannot read the state of systemd unit {host.service}")
    pid, listening = json.loads(done.stdout)
    return pid, listening


def refuse_taken_ports(nodes: RemoteNodes, host: RemoteHost, listeners: Listeners) -> None:
    """Refuse to start a node whose port is taken, because another process at a port would pass for the node. Raises
    OperationFailed."""
    pid, listening = _probe(nodes, host, listeners)
    for name, address, port in listeners:
        if pid == "0" and name in listening:
            raise OperationFailed(
                f"{host.name}: another process listens at {address}:{port}, the address of listener {name}",
                f"stop the process that uses port {port}, or give the node other `listeners` in the inventory",
            )


def wait_until_listening(
    cluster: Cluster, nodes: RemoteNodes, host: RemoteHost, start: Mapping[str, Any], deadline: Deadline
) -> list[str]:
    """Wait until the node's listeners accept connections. `start` has the node's `listeners`, and in `need_quorum` the
    names of those that open only with a quorum. Returns the names of the listeners that were not awaited. Raises
    ServiceEnded, and OperationFailed for a timeout."""
    first_pid, _ = _probe(nodes, host, [])
    skipped = list(start["need_quorum"]) if start["need_quorum"] and not _has_quorum(cluster, deadline) else []
    closed = [listener for listener in start["listeners"] if listener[0] not in skipped]
    deadline.renew()
    deadline.extend(_LISTEN_TIMEOUT_S)
    watch, backoff = deadline.at_most(0 if closed else _UNCHECKED_WATCH_S), Backoff()
    hint = f"read the node's log with {Command(t'node logs {host.name}')}"
    while True:
        pid, listening = _probe(nodes, host, closed)
        if pid == "0" or pid != first_pid:
            message = f"{host.name}: the process of systemd unit {host.service} ended during startup"
            raise ServiceEnded(with_fatal_line(message, nodes, host), hint)
        closed = [listener for listener in closed if listener[0] not in listening]
        if not closed and watch.expired:
            return skipped
        if deadline.expired:
            names = ", ".join(listener[0] for listener in closed)
            subject = f"listener {names} is" if len(closed) == 1 else f"listeners {names} are"
            message = f"{host.name}: systemd unit {host.service} runs, but {subject} not open yet"
            raise OperationFailed(message, hint)
        backoff.pause(deadline)


def _has_quorum(cluster: Cluster, deadline: Deadline) -> bool:
    deadline.renew()
    try:
        return has_listening_server(cluster) and (
            describe_quorum(cluster, deadline.at_most(_QUORUM_CHECK_S)).leader_id is not None
        )
    except LogctlError:
        return False
