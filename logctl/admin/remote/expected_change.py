"""Checks that a restart gave a node another certificate or version (`logctl node restart --expect-new`).

The old values are read for the plan, and stored in its steps. They cannot be read just before each restart: a logctl
node loads a changed keystore at once, and a resumed step may find its node restarted already.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final, Literal, TypedDict

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.served import running_versions, served_certificates
from logctl.admin.remote.machines import machines_of, query_machine
from logctl.admin.remote.node_settings import NodeListener, all_tls_listeners
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.client.admin.configs import Entity, describe_each
from logctl.common.errors import Declined, OperationFailed

Subject = Literal["certificate", "version"]
_UNVERIFIED: Final = {
    "certificate": "logctl cannot read the certificates of the node's listeners",
    "version": "Apache Kafka reports no patch release, and a separate controller may report no version",
}


class ExpectedChange(TypedDict):
    """`old`: fingerprints by listener, or the version by engine; empty if unknown. `is_required` is false if the
    nodes ran different builds, so that this node may have had the new build already."""

    subject: Subject
    old: dict[str, str]
    is_required: bool


def expected_changes(session: Session, hosts: Sequence[RemoteHost], subject: Subject) -> dict[str, ExpectedChange]:
    """Return the expectation by machine. Raises Declined for certificates of nodes that have no TLS listener."""
    if subject == "version":
        versions = _versions(session)
        is_required = len({version["logctl"] for version in versions.values() if "logctl" in version}) < 2
        old = {host.name: versions.get(host.node_id, {}) for host in hosts}
    else:
        with machines_of(session) as nodes:
            is_required, old = True, {host.name: _fingerprints(session, nodes, host) for host in hosts}
        if not any(old.values()) and all(_tls_listeners(session, host) == [] for host in hosts):
            raise Declined(
                "the nodes have no TLS listener, and so no certificate to replace",
                "to install files and restart the nodes, run `logctl node restart --rolling --before COMMAND`",
            )
    return {name: ExpectedChange(subject=subject, old=values, is_required=is_required) for name, values in old.items()}


def verify_change(session: Session, nodes: RemoteNodes, host: RemoteHost, expected: ExpectedChange) -> None:
    """Raise OperationFailed if the restarted node is unchanged, and warn of what cannot be verified."""
    if expected["subject"] == "version":
        new = _versions(session).get(host.node_id, {})
    else:
        new = _fingerprints(session, nodes, host)
    if warning := compare(f"node {host.node_id} on {host.name}", expected, new):
        session.cluster.warn_operator(warning)


def compare(node: str, expected: ExpectedChange, new: Mapping[str, str]) -> str:
    """Return a warning, or an empty text if all values are new. Raises OperationFailed if no value is new."""
    subject, old = expected["subject"], expected["old"]
    compared = old.keys() & new.keys()
    unchanged = sorted(name for name in compared if old[name] == new[name])
    if not compared or unchanged == ["apache"]:
        return f"cannot verify that {node} has a new {subject}: {_UNVERIFIED[subject]}"
    if not unchanged:
        return ""
    detail = new["logctl"] if subject == "version" else f"at {with_noun('listener', unchanged, 5)}"
    message = f"{node} has the same {subject} as before its restart, {detail}"
    if len(unchanged) < len(compared) or not expected["is_required"]:
        return message
    raise OperationFailed(
        message,
        f"no further node was stopped; unless the node had the new {subject} already, check that the {subject} is "
        "installed at the path that the node uses",
    )


def _versions(session: Session) -> dict[int | None, dict[str, str]]:
    entries = running_versions(session.cluster, session.deadline)
    return {
        entry["node"]: {entry["engine"]: entry["version"]} for entry in entries if entry["engine"] and entry["version"]
    }


def _fingerprints(session: Session, nodes: RemoteNodes, host: RemoteHost) -> dict[str, str]:
    """Read all TLS listeners from the node's machine, or else the listener that this client connects to."""
    assert host.node_id is not None
    session.deadline.renew()
    if listeners := _tls_listeners(session, host):
        with suppress(OperationFailed):  # the machine may have no Python
            probed = query_machine(
                nodes, host, [script_text("certificates"), "", json.dumps(listeners)], session.deadline
            )
            if presented := {name: fingerprint for name, fingerprint in probed["presented"].items() if fingerprint}:
                return presented
    served = served_certificates(session.cluster, session.deadline, [host.node_id])
    return {str(session.cluster.address(entry["broker"])): entry["fingerprint"] for entry in served}


def _tls_listeners(session: Session, host: RemoteHost) -> list[NodeListener] | None:
    """Return None if the node is no running broker, or its settings cannot be read."""
    if host.node_id not in session.cluster.refresh(session.deadline).brokers:
        return None
    broker, names = Entity("broker", str(host.node_id)), ("listeners", "listener.security.protocol.map")
    configs = describe_each(session.cluster, [broker], session.deadline, names).answers.get(broker)
    return all_tls_listeners({config.name: config.value or "" for config in configs}) if configs else None
