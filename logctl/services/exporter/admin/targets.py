"""The endpoints that Prometheus scrapes for a cluster: the given ones, and those of local nodes and services."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.admin.contexts import contexts
from logctl.client.connection.client import parse_addresses
from logctl.common import metrics_listener
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.node_description import LocalNode
from logctl.common.system import shell_words
from logctl.local import folder_logins, known_folders, local_nodes, start_options
from logctl.local.local_cluster import load_layout
from logctl.local.secured_folder import admin_properties, is_secured
from logctl.local.services import LocalService, all_services
from logctl.services.exporter.admin.prometheus import MonitoredCluster, ScrapeTarget, TargetRole

_CLUSTER_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
_ENDPOINT: Final = re.compile(r"(?:http://)?([\w.-]+|\[[0-9A-Fa-f:.]+\]):([0-9]{1,5})(?:/|/metrics)?", re.ASCII)
_LOOPBACK_OF_WILDCARD: Final = {"0.0.0.0": "127.0.0.1", "[::]": "[::1]"}
_BOOTSTRAP_NODES: Final = 3
"""The label `bootstrap` names this many nodes, so that the label stays the same when a cluster grows."""


def given_targets(texts: Mapping[TargetRole, Sequence[str]]) -> list[ScrapeTarget]:
    """The values of --node, --exporter and --service. Raises UsageError."""
    return [
        ScrapeTarget(role, _address(part.strip(), f"--{role}"))
        for role, values in texts.items()
        for value in values
        for part in value.split(",")
    ]


def _address(text: str, source: str) -> str:
    found = _ENDPOINT.fullmatch(text)
    if not found or not 0 < int(found[2]) < 65536:
        problem = f"{text!r} is not the HOST:PORT of a metrics endpoint"
        if "@" in text:
            problem = "a metrics endpoint must not contain a user name or a password"
        raise UsageError(f"{source}: {problem}", "write the endpoint as HOST:PORT, such as kafka1:9404")
    return f"{_LOOPBACK_OF_WILDCARD.get(found[1], found[1])}:{int(found[2])}"


def monitored_cluster(
    name: str | None, data: Path | None, given: Sequence[ScrapeTarget]
) -> tuple[MonitoredCluster, list[str]]:
    """The cluster with warnings. Local endpoints are included with `data`, or if none is given. Raises UsageError."""
    folder = None if given and data is None else (data or local_nodes.data_home()).resolve()
    label = _cluster_label(name, folder)
    local, warnings = _local_targets(folder) if folder else ([], [])
    targets = _distinct([*local, *given])
    if not targets:
        hint = (
            "to serve metrics, start the nodes with `logctl up --metrics-port 9404`, or start the metrics exporter "
            f"with {Command('metrics run')}"
        )
        raise UsageError(f"no local node or service that keeps its data in {folder} serves metrics", hint)
    if not any(target.role == "exporter" for target in targets):
        warnings.append(
            "Prometheus scrapes no exporter, so it gets no consumer lag or health findings; start an exporter with "
            f"{Command('metrics run')}"
        )
    if name is not None and name in contexts.load().contexts:
        return MonitoredCluster(label, targets), warnings
    ports = known_folders.ports_of(folder)[:_BOOTSTRAP_NODES] if folder else []
    bootstrap = ",".join(f"127.0.0.1:{port}" for port in ports)
    if folder and is_secured(folder) and start_options.load(folder).settings.get("ssl.mode") != "allow":
        return MonitoredCluster(label, targets, context=_context_of(folder, label, bootstrap)), warnings
    if not ports:
        warnings.append(
            f"the Prometheus alerts suggest commands that need context {label}: create it with `logctl context add`"
        )
    return MonitoredCluster(label, targets, bootstrap), warnings


def _context_of(folder: Path, label: str, bootstrap: str) -> str:
    """The context that has the login of a secured folder. Raises UsageError."""
    properties, known = admin_properties(folder), contexts.load().contexts
    for name, context in known.items():
        if context.command_config and Path(context.command_config).resolve() == properties.resolve():
            return name
    name = "NAME" if label in known else label
    raise UsageError(
        f"no logctl context has the Kafka login of the cluster in {folder}; the commands that the generated "
        "Prometheus alerts suggest need such a context",
        f"run `logctl context add {name} -b {bootstrap} --command-config {shell_words.quote(str(properties))}`, "
        "or name a "
        "context of the cluster with --cluster",
    )


def _cluster_label(name: str | None, folder: Path | None) -> str:
    if name is None and folder is None:
        raise UsageError(
            "--cluster is missing: logctl needs a cluster name for the `cluster` label of the metrics from the "
            "endpoints given with --node, --exporter or --service",
            "add --cluster NAME",
        )
    label = folder.name if name is None and folder else name or ""
    if not _CLUSTER_NAME.fullmatch(label):
        hint = "give --cluster a name of at most 63 letters, digits, '.', '_' and '-', starting with a letter or digit"
        raise UsageError(f"{label!r} cannot be the name of a cluster in metric labels", hint)
    return label


def _distinct(targets: Sequence[ScrapeTarget]) -> list[ScrapeTarget]:
    """An endpoint that is scraped twice would count twice in every sum."""
    by_address: dict[str, ScrapeTarget] = {}
    for target in targets:
        first = by_address.setdefault(target.address.lower().replace("localhost:", "127.0.0.1:"), target)
        if first.role != target.role:
            problem = f"metrics endpoint {target.address} is given with both --{first.role} and --{target.role}"
            raise UsageError(problem, "do not repeat an endpoint across --node, --exporter and --service")
    return list(by_address.values())


def _local_targets(folder: Path) -> tuple[list[ScrapeTarget], list[str]]:
    nodes = known_folders.nodes_of(folder)
    if not nodes:
        hint = "name a data folder with --data, or give endpoints with --node, --exporter or --service"
        raise UsageError(f"there are no local nodes in {folder}", hint)
    targets, warnings = [], []
    layout, stored = load_layout(folder), start_options.load(folder)
    of_services = str(folder_logins.password_file(folder, "metrics")) if folder_logins.has_logins(folder) else ""
    for node in nodes:
        name = f"node {node.node_id}"
        if layout and not node.is_running and all(member.node_id != node.node_id for member in layout.members):
            continue  # the directory of a node that has left the cluster
        if node.engine == "apache":
            warnings.append(f"Prometheus will not scrape {name}: Apache Kafka has no metrics endpoint")
        elif address := _endpoint_of(node, folder):
            password_file = stored.of(node.node_id).get(metrics_listener.PASSWORD_SETTING, "")
            targets.append(ScrapeTarget("node", _address(address, name), str(node.node_id), password_file))
        else:
            warnings.append(f"Prometheus will not scrape {name}: start the nodes with `logctl up --metrics-port 9404`")
    for service in all_services():
        if not _serves(service, folder, nodes[0].cluster_id):
            continue
        role: TargetRole = "exporter" if service.kind == "metrics" else "service"
        if service.metrics_url:
            address = _address(service.metrics_url, f"service {service.name}")
            targets.append(
                ScrapeTarget(role, address, service.name, of_services if service.data == str(folder) else "")
            )
        else:
            warnings.append(
                f"Prometheus will not scrape the {service.name} service: start that service with --metrics-port"
            )
    return targets, warnings


def _endpoint_of(node: LocalNode, folder: Path) -> str | None:
    """None for a node without metrics. A node that is down has the address of its next start. Raises UsageError if that
    address is unknown, because leaving the node out would end its alert."""
    if node.metrics_address or (node.is_running and node.state != "starting"):
        return node.metrics_address
    if (folder / start_options.FILE).exists():
        text = start_options.load(folder).metrics_listener(node.node_id).strip()
        if not text:
            return None
        with suppress(OSError, ValueError):  # ValueError also for a reference to a config provider
            port = metrics_listener.parse_address(text)[1] or metrics_listener.last_port(Path(node.log_dir))
            return f"{text.rpartition(':')[0]}:{port}"
    hint = f"start the nodes with `logctl up{local_nodes.data_flag(folder)}`, and repeat this command"
    raise UsageError(f"node {node.node_id} is not running, so its metrics endpoint is unknown", hint)


def _serves(service: LocalService, folder: Path, cluster_id: str) -> bool:
    """An exporter does not wait for its cluster at the start, so its description may lack the cluster's id."""
    if service.cluster_id is not None or not service.bootstrap:
        return service.cluster_id == cluster_id
    return folder in map(Path.resolve, known_folders.folders_at(parse_addresses(service.bootstrap)))
