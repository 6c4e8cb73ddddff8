"""logctl metrics setup: the files with which Prometheus and Grafana monitor a cluster."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final

import typer

from logctl.cli.shell.output import note, warn, write
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.system import shell_words

_DEFAULT_INTERVAL_S: Final = 15
_MAX_INTERVAL_S: Final = 120
"""Prometheus's queries look back five minutes, and must find a sample even after one failed scrape."""

_Endpoints = list[str] | None
_Cluster = Annotated[
    str | None,
    typer.Option(
        "--cluster",
        metavar="NAME",
        help="Value of the Prometheus label `cluster`. If the value is the name of a logctl context, the commands "
        "suggested in alerts use that context. Default: the name of the data folder.",
    ),
]
_Data = Annotated[
    Path | None,
    typer.Option(
        "--data",
        metavar="DIR",
        help="Scrape the local nodes of this data folder, and the local services of their cluster. Default: "
        "~/.local/share/logctl, unless --node, --exporter or --service is given.",
    ),
]
_Interval = Annotated[
    str | None,
    typer.Option(
        metavar="DURATION",
        help="Time between scrapes, from 1s to 2m. The `for` durations of alerts are multiples of the interval. "
        "Default: the interval last used for the output folder, or 15s.",
    ),
]
_Nodes = Annotated[
    _Endpoints,
    typer.Option("--node", metavar="HOST:PORT,...", help="Metrics endpoints of the nodes to scrape. May be repeated."),
]
_Exporters = Annotated[
    _Endpoints,
    typer.Option(
        "--exporter",
        metavar="HOST:PORT,...",
        help="Endpoints of the exporters (`logctl metrics run`) to scrape. May be repeated.",
    ),
]
_Services = Annotated[
    _Endpoints,
    typer.Option(
        "--service",
        metavar="HOST:PORT,...",
        help="Metrics endpoints of the logctl services to scrape. May be repeated.",
    ),
]


def setup_command(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="Folder for the Prometheus and Grafana files; created if missing.")
    ],
    cluster: _Cluster = None,
    data: _Data = None,
    nodes: _Nodes = None,
    exporters: _Exporters = None,
    services: _Services = None,
    interval: _Interval = None,
    strimzi_labels: Annotated[
        bool,
        typer.Option("--strimzi-labels", help="Add the Prometheus labels that Strimzi's Grafana dashboards filter on."),
    ] = False,
    overwrite: Annotated[
        bool,
        typer.Option(
            "--overwrite",
            help="Replace files that were edited or that logctl did not write, after saving each as NAME.bak.",
        ),
    ] = False,
) -> None:
    """Write a Prometheus configuration, alert rules and a Grafana dashboard into a folder.

    Prints the command that starts Prometheus. Each cluster has its own file of targets: repeat the command to add a
    cluster, or after a cluster's nodes or services have changed. A running Prometheus reloads the target files.

    \b
    Examples:
      logctl metrics setup monitoring
      logctl metrics setup monitoring --cluster prod --node kafka1:9404,kafka2:9404 --exporter tools:9308
    """
    from logctl.services.exporter.admin.files import monitoring_files, read_manifest, write_files
    from logctl.services.exporter.admin.targets import given_targets, monitored_cluster

    interval_s = read_manifest(folder).interval_s or _DEFAULT_INTERVAL_S if interval is None else _interval_s(interval)
    given = given_targets({"node": nodes or (), "exporter": exporters or (), "service": services or ()})
    monitored, warnings = monitored_cluster(cluster, data, given)
    texts = monitoring_files(folder, monitored, interval_s, strimzi_labels=strimzi_labels)
    for line in write_files(folder, texts, interval_s, overwrite=overwrite):
        note(line)
    targets = ", ".join(f"{target.role} {target.address}" for target in monitored.targets)
    note(f"scrape targets of cluster {monitored.name}: {targets}")
    for warning in warnings:
        warn(warning)
    note(
        f"import {folder}/grafana-dashboard.json into Grafana; send a running Prometheus SIGHUP to load new alert "
        f"rules and logins, or start Prometheus with {folder}/prometheus.yml"
    )
    flags = (f"--config.file={folder / 'prometheus.yml'}", f"--storage.tsdb.path={folder / 'data'}")
    write(f"{shell_words.join(('prometheus', *flags))} --web.listen-address=127.0.0.1:9090\n")


def _interval_s(text: str) -> int:
    interval_s = parse_duration_s(text)
    if interval_s % 1 or interval_s > _MAX_INTERVAL_S:
        raise UsageError(
            f"--interval {text} is not a valid scrape interval", "give --interval in whole seconds, from 1s to 2m"
        )
    return int(interval_s)
