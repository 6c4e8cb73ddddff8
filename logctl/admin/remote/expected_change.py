"""Checks that a restart gave a node another certificate or version (`logctl node restart --expect-new`).

The old values are read for the plan, and stored in its steps. They cannot be read just before each restart: a logctl
node loads a changed keystore at once, and a resumed step may find its node restarted already.

An unchanged node after a command is either a repetition or a command that installs to the wrong place. To tell them
apart, each verified change leaves a digest beside the journal: of the command, of what the node serves, and of what is
installed on its machine. A later run that finds the same digest after the command is a repetition.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, Literal, TypedDict

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.served import running_versions, served_certificates
from logctl.admin.remote.machines import machines_of, query_machine
from logctl.admin.remote.node_settings import NodeListener, all_tls_listeners
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed
from logctl.common.system.private_folders import make_private_folder

Subject = Literal["certificate", "version"]
_QUERY_S: Final = 60.0
_STORES: Final = ("ssl.keystore.location", "ssl.truststore.location")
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
                f"to install files and restart the nodes, run {Command('node restart --rolling --before COMMAND')}",
            )
    return {name: ExpectedChange(subject=subject, old=values, is_required=is_required) for name, values in old.items()}


def verify_change(session: Session, nodes: RemoteNodes, host: RemoteHost, expected: ExpectedChange) -> bool:
    """Return whether a change was seen, and warn of what cannot be verified. Raises OperationFailed if the restarted
    node is unchanged."""
    new = _served(session, nodes, host, expected["subject"])
    if warning := compare(f"node {host.node_id} on {host.name}", expected, new):
        session.cluster.warn_operator(warning)
    return any(new.get(name, old) != old for name, old in expected["old"].items())


def remember_change(
    session: Session, nodes: RemoteNodes, host: RemoteHost, subject: Subject, command: Sequence[str], pid: str
) -> None:
    """Record that the command has changed the node. Without a writable journal, nothing is recorded."""
    if digest := _state_digest(session, nodes, host, subject, command, pid):
        file = _digest_file(session, host, subject)
        with suppress(OSError):
            make_private_folder(file.parent)
            file.write_text(digest, encoding="ascii")


def is_repetition(
    session: Session, nodes: RemoteNodes, host: RemoteHost, subject: Subject, command: Sequence[str], pid: str
) -> bool:
    """Return whether the command, which has just run, has left the node as `remember_change` saw it."""
    try:
        remembered = _digest_file(session, host, subject).read_text(encoding="ascii", errors="replace")
    except OSError:
        return False
    return remembered == _state_digest(session, nodes, host, subject, command, pid)


def _digest_file(session: Session, host: RemoteHost, subject: Subject) -> Path:
    name = hashlib.sha256(f"{session.cluster.cluster_id} {host.node_id} {subject}".encode()).hexdigest()[:32]
    return Journal().folder / "installed" / name


def _state_digest(
    session: Session, nodes: RemoteNodes, host: RemoteHost, subject: Subject, command: Sequence[str], pid: str
) -> str | None:
    """Return None if what is installed cannot be read, as for the version of Apache Kafka."""
    session.deadline.renew()
    served = _served(session, nodes, host, subject)
    stores = _stores(session, host) if subject == "certificate" else []
    if not stores and (subject == "certificate" or "logctl" not in served):
        return None
    try:
        words = [script_text("installed_digest"), pid, host.service, *stores]
        installed = query_machine(nodes, host, words, Deadline(_QUERY_S, whole=session.deadline))["digest"]
    except OperationFailed:  # the machine may have no Python
        return None
    finally:
        session.deadline.renew()
    if installed is None:
        return None
    return hashlib.sha256(json.dumps([list(command), served, installed], sort_keys=True).encode()).hexdigest()


def _stores(session: Session, host: RemoteHost) -> list[str]:
    """Return the paths of the broker's keystores and truststores; none unless the broker reports a keystore."""
    if host.node_id not in session.cluster.refresh(session.deadline).brokers:
        return []
    broker = Entity("broker", str(host.node_id))
    configs = describe_each(session.cluster, [broker], session.deadline).answers.get(broker, ())
    paths = {config.name: config.value for config in configs if config.name.endswith(_STORES) and config.value}
    return sorted(set(paths.values())) if any(name.endswith(_STORES[0]) for name in paths) else []


def _served(session: Session, nodes: RemoteNodes, host: RemoteHost, subject: Subject) -> dict[str, str]:
    if subject == "version":
        return _versions(session).get(host.node_id, {})
    return _fingerprints(session, nodes, host)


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
