"""Prometheus's configuration and files of targets, and the labels by which rules and panels select series.

Every target has the labels `cluster` and `logctl_role`. Every query selects by the role, so that the series of other
Kafka clusters in the same Prometheus, which have the same names, are left alone.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

import yaml

from logctl.admin.plugins import declaration, plugins
from logctl.common.metrics_listener import METRICS_USER

if TYPE_CHECKING:
    from logctl.services.exporter.admin.alerts import AlertRule
    from logctl.services.exporter.admin.panels import GrafanaPanel

RULES_FILE: Final = "alerts.yml"
TARGETS_FOLDER: Final = "targets"
ROLE_LABEL: Final = "logctl_role"
_PASSWORD_LABEL: Final = "__logctl_password_file"
"""Selects the job that has a target's login. Prometheus drops labels with this prefix before it scrapes."""

TargetRole = Literal["node", "exporter", "service"]
_SELECTION: Final = re.compile(r"@(node|exporter|service|any)\b")


class ScrapeTarget(NamedTuple):
    """`address`: HOST:PORT of the metrics endpoint. `name`: a local node's id or a local service's name.
    `password_file`: of an endpoint that requires a login."""

    role: TargetRole
    address: str
    name: str = ""
    password_file: str = ""


class MonitoredCluster(NamedTuple):
    """The commands of alerts use the addresses in `bootstrap`, or `context`, or else `name` as a context."""

    name: str
    targets: Sequence[ScrapeTarget]
    bootstrap: str = ""
    context: str = ""


def with_selection(query: str, *matchers: str) -> str:
    """Replace @node, @exporter, @service and @any by the matcher of that role, followed by `matchers`."""

    def selection(found: re.Match[str]) -> str:
        role = f'{ROLE_LABEL}!=""' if found[1] == "any" else f'{ROLE_LABEL}="{found[1]}"'
        return ", ".join((role, *matchers))

    return _SELECTION.sub(selection, query)


def configuration_text(interval_s: int, password_files: Collection[str] = ()) -> str:
    """A login belongs to a job, so each password file has a job that keeps only the targets with that file."""
    jobs = [_job("logctl")]
    if password_files:
        jobs[0]["relabel_configs"] = [{"source_labels": [_PASSWORD_LABEL], "regex": "", "action": "keep"}]
    for number, file in enumerate(sorted(password_files), 1):
        keep = {"source_labels": [_PASSWORD_LABEL], "regex": re.sub(r"[\\.+*?()|\[\]{}^$]", r"\\\g<0>", file)}
        relabel = [keep | {"action": "keep"}, {"target_label": "job", "replacement": "logctl"}]
        login = {"username": METRICS_USER, "password_file": file}
        jobs.append(_job(f"logctl-login-{number}") | {"basic_auth": login, "relabel_configs": relabel})
    return yaml_text(
        {
            "global": {"scrape_interval": f"{interval_s}s", "evaluation_interval": f"{interval_s}s"},
            "rule_files": [RULES_FILE],
            "scrape_configs": jobs,
        }
    )


def _job(name: str) -> dict[str, Any]:
    return {"job_name": name, "file_sd_configs": [{"files": [f"{TARGETS_FOLDER}/*.yml"]}]}


def password_files_in(targets: str) -> set[str]:
    """Return the password files that the text of a targets file names; none for a text that is no such file."""
    try:
        return {
            str(file) for group in yaml.safe_load(targets) if (file := group.get("labels", {}).get(_PASSWORD_LABEL))
        }
    except yaml.YAMLError, TypeError, AttributeError:
        return set()


def targets_text(cluster: MonitoredCluster, *, strimzi_labels: bool) -> str:
    groups = []
    for target in cluster.targets:
        labels = {"cluster": cluster.name, ROLE_LABEL: target.role, "bootstrap": cluster.bootstrap}
        labels["cli_context"] = cluster.context if cluster.context != cluster.name else ""
        labels["node" if target.role == "node" else "local_service"] = target.name
        labels[_PASSWORD_LABEL] = target.password_file
        labels |= _strimzi_labels(cluster.name, target) if strimzi_labels else {}
        groups.append({"targets": [target.address], "labels": {name: text for name, text in labels.items() if text}})
    return yaml_text(groups)


def _strimzi_labels(cluster: str, target: ScrapeTarget) -> Mapping[str, str]:
    """The labels that Kubernetes would give, by which Strimzi's dashboards select."""
    if target.role == "service":
        return {}
    name = f"{cluster}-kafka" if target.role == "node" else f"{cluster}-kafka-exporter"
    pod = f"{name}-{re.sub(r'[^A-Za-z0-9]+', '-', target.name or target.address)}"
    return {
        "namespace": "logctl",
        "strimzi_io_cluster": cluster,
        "strimzi_io_name": name,
        "kubernetes_pod_name": pod,
        "pod": pod,
        "container": "kafka" if target.role == "node" else name,
    }


def yaml_text(document: object) -> str:
    header = "# Written by logctl's `metrics setup`, which replaces an edited file only with --overwrite.\n"
    return header + yaml.safe_dump(document, sort_keys=False, width=1000)


class ServiceMetrics(NamedTuple):
    """The alert rules and dashboard panels of a service."""

    alerts: tuple[AlertRule, ...]
    panels: tuple[GrafanaPanel, ...]


def service_metrics() -> list[ServiceMetrics]:
    """Return the alert rules and panels of services, in alphabetical order."""
    return [declaration(name, ServiceMetrics) for name in sorted(plugin.metrics for plugin in plugins()) if name]
