"""`logctl up` and `logctl down`: the nodes of a data folder on this machine, in one word."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from logctl.admin.nodes.start_warnings import factor_warnings, folder_losses
from logctl.cli.local.folder_services import stop_services_of, up_with_services
from logctl.cli.local.foreground import run_ephemeral
from logctl.cli.local.terminal import TERMINAL, cluster_of_folder, confirm_start
from logctl.cli.shell.output import warn
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError
from logctl.local import known_folders, lifecycle, local_nodes
from logctl.local.folder_copies import refuse_unsafe_copy
from logctl.local.metrics_ports import with_metrics
from logctl.local.missing_cluster import missing_cluster_warnings
from logctl.local.start_flags import StartFlags, given_settings
from logctl.local.start_options import load
from logctl.local.tier_store import prepare_store, with_store
from logctl.local.volumes import check_volumes

Data = Annotated[
    Path | None,
    typer.Option("--data", metavar="DIR", help="Data folder of the local nodes. Default: ~/.local/share/logctl."),
]
LogFormat = Annotated[
    str | None,
    typer.Option(
        "--log-format", metavar="text|json", help="Format of the node's log. Default for a new data folder: text."
    ),
]
Settings = Annotated[
    list[str] | None,
    typer.Option("-c", metavar="NAME=VALUE", help="A broker setting, by its Apache Kafka name. May be repeated."),
]
Unset = Annotated[
    list[str] | None,
    typer.Option("--unset", metavar="NAME", help="Remove a setting stored in the data folder. May be repeated."),
]
Port = Annotated[
    int | None,
    typer.Option(
        help="Loopback port of the first node (9092 for a new data folder); several nodes use the next ports, and "
        "also listen 10,000 above. The higher ports are for traffic between the nodes. 0 picks free ports.",
        min=0, max=65535, show_default=False,
    ),
]  # fmt: skip
EngineName = Annotated[
    str | None,
    typer.Option(
        "--engine",
        metavar="logctl|apache",
        help="Broker engine to run: logctl's own broker, or Apache Kafka. "
        "Default: the engine that the data folder last used.",
    ),
]
Count = Annotated[
    int | None,
    typer.Option(
        "--nodes",
        metavar="N",
        help="Number of nodes, at most 9 unless --engine is apache. Default: as at the last start, or 1.",
    ),
]
Controllers = Annotated[
    str | None,
    typer.Option(
        "--controllers",
        metavar="combined|separate",
        help="With --engine apache: run controllers inside the brokers or as separate nodes.",
    ),
]
KafkaVersion = Annotated[
    str | None, typer.Option("--kafka-version", metavar="X.Y.Z", help="With --engine apache: the Kafka version to run.")
]
KafkaHome = Annotated[
    Path | None,
    typer.Option(
        "--kafka-home",
        metavar="DIR",
        help="With --engine apache: folder of an unpacked Apache Kafka distribution to run.",
    ),
]
Heap = Annotated[
    str | None,
    typer.Option(
        "--heap",
        metavar="SIZE",
        help="With --engine apache: heap size of each JVM. Default: the size last used with the data folder, or 1g.",
    ),
]
_Detach = Annotated[bool, typer.Option("--detach", help="Run in the background; return when the node is ready.")]
Ephemeral = Annotated[
    bool, typer.Option("--ephemeral", help="Keep data in a temporary folder that is deleted when the node stops.")
]
UntilEof = Annotated[bool, typer.Option("--until-eof", help="With --ephemeral: stop the node when stdin ends.")]
Secure = Annotated[
    bool,
    typer.Option(
        "--secure", help="Set up a new data folder with TLS, passwords and ACLs, and add a context for the cluster."
    ),
]
ServiceLogins = Annotated[
    bool | None,
    typer.Option(
        "--service-logins/--no-service-logins",
        help="The registry, Connect and all metrics endpoints require generated logins, which the context stores. "
        "Default: on for a secured data folder.",
        show_default=False,
    ),
]
Insecure = Annotated[
    bool,
    typer.Option(
        "--insecure",
        help="Allow a listener without a login for other machines, and Flink, which has no login, in a secured folder.",
    ),
]
With = Annotated[
    str | None,
    typer.Option(
        "--with",
        metavar="SERVICE[:PORT],...",
        help="Also run these services: registry, connect, sql, flink, metrics; or none. "
        "Default: the services that the cluster was last started with.",
    ),
]
Tier = Annotated[
    str | None,
    typer.Option(
        "--tier",
        metavar="URL",
        help="Bucket or folder for tiered storage: s3://BUCKET/PREFIX?region=REGION&endpoint=URL, gs://BUCKET/PREFIX, "
        "az://CONTAINER/PREFIX?account=NAME, or a path. Default: as at the last start.",
    ),
]
ChangeTier = Annotated[
    bool,
    typer.Option(
        "--change-tier",
        help="Allow changing or unsetting the location of tiered storage after the nodes have used it; records in the "
        "old location may become unreadable.",
    ),
]
_AsCopy = Annotated[
    bool,
    typer.Option(
        "--as-copy", help="Start a copy of another data folder as a cluster of its own, with a new cluster id."
    ),
]
MetricsPort = Annotated[
    int | None,
    typer.Option(
        "--metrics-port",
        metavar="PORT",
        help="Serve the first node's /metrics, /health and /ready on this loopback port. Other nodes use the following "
        "ports, and services started by --with use the preceding ports. 0 picks free ports. Default: as at the last "
        "start, or none.",
        min=0, max=65535,
    ),
]  # fmt: skip


_Yes = Annotated[bool, typer.Option("-y", "--yes", help="Accept the losses and risks that are shown.")]
_Confirm = Annotated[
    str | None,
    typer.Option(
        "--confirm", metavar="NAME", help="In place of -y, if context NAME protects the cluster with --guard type-name."
    ),
]


def register(app: typer.Typer) -> None:
    app.command()(up)
    app.command()(down)


def up(
    data: Data = None,
    port: Port = None,
    detach: _Detach = False,
    settings: Settings = None,
    unset: Unset = None,
    log_format: LogFormat = None,
    timeout: Annotated[
        str, typer.Option(metavar="DURATION", help="With --detach: how long to wait for a node to be ready.")
    ] = "60s",
    ephemeral: Ephemeral = False,
    until_eof: UntilEof = False,
    engine: EngineName = None,
    nodes: Count = None,
    controllers: Controllers = None,
    kafka_version: KafkaVersion = None,
    kafka_home: KafkaHome = None,
    heap: Heap = None,
    secure: Secure = False,
    service_logins: ServiceLogins = None,
    insecure: Insecure = False,
    with_services: With = None,
    tier: Tier = None,
    change_tier: ChangeTier = False,
    as_copy: _AsCopy = False,
    metrics_port: MetricsPort = None,
    yes: _Yes = False,
    confirmed: _Confirm = None,
) -> None:
    """Run a local broker node in the foreground, on 127.0.0.1; the first start formats its log directory.

    --nodes starts several nodes on consecutive ports; nodes that are already running are left running. The data folder
    stores the port and the settings, and the next `logctl up` reuses and prints them.

    Details:
    With --ephemeral, stdout has only the node's address. With --engine apache, the nodes are Apache Kafka brokers.

    \b
    Examples:
      logctl up --ephemeral --port 0
      logctl up --nodes 3 --detach -c num.partitions=6
      logctl up --nodes 3 --detach --secure
      logctl up --detach --with registry,connect
      logctl up --detach --secure --with registry,connect
      logctl up --detach --metrics-port 9404
      logctl up --detach --tier 's3://archive/kafka?region=eu-west-1'
      logctl up --engine apache --nodes 3 --detach
    """
    flags = StartFlags(
        port=port, settings=settings or (), unset=unset or (), log_format=log_format, change_tier=change_tier,
        engine=engine, nodes=nodes, controllers=controllers, kafka_version=kafka_version, kafka_home=kafka_home,
        heap=heap, detach=detach, timeout_s=parse_timeout_s(timeout), yes=yes, as_copy=as_copy,
    )  # fmt: skip
    _check_switches(engine, until_eof=until_eof, detach=detach, ephemeral=ephemeral, secure=secure)
    folder = None if ephemeral else _normalised(data or local_nodes.data_home())
    flags = with_store(flags, tier)
    _confirm_harms(folder and folder.absolute(), flags, confirmed, insecure=insecure)
    flags = with_metrics(folder, flags, metrics_port, TERMINAL)
    if folder is None:
        _check_ephemeral(flags, data, secure=secure or bool(service_logins), with_services=with_services)
        _warn_of_factors(None, flags)
        prepare_store(None, flags, TERMINAL)
        run_ephemeral(flags, until_eof)
    else:
        _warn_of_factors(folder, flags)
        up_with_services(
            folder.absolute(), flags, with_services, secure=secure, logins=service_logins, insecure=insecure
        )


def _warn_of_factors(folder: Path | None, flags: StartFlags) -> None:
    for warning in factor_warnings(folder, flags):
        warn(warning)


def _check_switches(engine: str | None, *, until_eof: bool, detach: bool, ephemeral: bool, secure: bool) -> None:
    if until_eof and (detach or not ephemeral):
        raise UsageError("--until-eof requires --ephemeral and cannot be combined with --detach")
    if secure and engine == "apache":
        raise UsageError("--secure works only with logctl's own broker, not with --engine apache")


def _normalised(folder: Path) -> Path:
    """Return the path without '..', so that a folder has one name from all working directories."""
    return folder.resolve() if ".." in folder.parts else folder


def _check_ephemeral(flags: StartFlags, data: Path | None, *, secure: bool, with_services: str | None) -> None:
    if flags.engine not in (None, "logctl") or flags.beyond_one_bundled_node():
        raise UsageError(
            "--ephemeral works only with logctl's own broker, not with Apache Kafka",
            "with --ephemeral, leave out --engine and the options for Apache Kafka, such as --kafka-version",
        )
    if flags.unset or secure:
        raise UsageError(
            "--service-logins, --unset and --secure need a permanent data folder and cannot be combined with "
            "--ephemeral"
        )
    if with_services not in (None, "none"):
        raise UsageError("--with needs a permanent data folder and cannot be combined with --ephemeral")
    if data is not None:
        raise UsageError(
            "--data cannot be combined with --ephemeral, which creates its own temporary data folder",
            "leave out --data; set TMPDIR to choose where --ephemeral creates its temporary data folder",
        )


def _confirm_harms(folder: Path | None, flags: StartFlags, name: str | None, *, insecure: bool) -> None:
    """Have a start confirmed, once, for all that it would lose or expose. Raises Declined."""
    harms = {"open a listener without a login": [] if insecure else _listener_warnings(folder, flags.settings)}
    if folder is not None:
        check_volumes(folder, yes=flags.yes)  # before anything is written to the folder
        refuse_unsafe_copy(folder, flags)
        harms["start an empty cluster"] = missing_cluster_warnings(folder)
        harms["start with settings that delete records"] = folder_losses(folder, flags)
    what = " and ".join(harm for harm, warnings in harms.items() if warnings)
    if warnings := [warning for found in harms.values() for warning in found]:
        confirm_start(what, warnings, cluster_of_folder(folder), yes=flags.yes, name=name)


def _listener_warnings(folder: Path | None, settings: Sequence[str]) -> list[str]:
    """Return a warning if the settings open a new listener beyond loopback that needs no login."""
    if not settings:
        return []
    from logctl.admin.nodes.open_listeners import open_listeners

    before = {} if folder is None else dict(load(folder).settings)
    after = before | {entry.name: entry.text for entry in given_settings(settings)}
    opened = [one for one in open_listeners(after) if one not in open_listeners(before)]
    if not opened:
        return []
    return [
        f"the nodes are about to listen on {', '.join(opened)}, which lets other machines read and delete all data "
        "without a login; docs/reference/security.md shows how to require a login, and --insecure accepts this risk"
    ]


def down(
    data: Data = None,
    timeout: Annotated[str, typer.Option(metavar="DURATION", help="How long to wait for the nodes to stop.")] = "60s",
) -> None:
    """Stop all nodes of a data folder gracefully, after the services that `logctl up --with` started.

    \b
    Example:
      logctl down
    """
    wait_s = parse_timeout_s(timeout)
    folder = _normalised(data or local_nodes.data_home()).absolute()
    is_idle_default = data is None and not local_nodes.running_in(folder)
    stop_services_of(folder, wait_s)
    lifecycle.stop(folder, wait_s, TERMINAL)
    if is_idle_default:
        _name_running_folders()


def _name_running_folders() -> None:
    """Print each known data folder that has running nodes, with the command that stops those nodes."""
    for folder in known_folders.candidates():
        if any(node.is_running for node in known_folders.nodes_of(folder)):
            TERMINAL.note(f"nodes are running in {folder}; stop them with `logctl down{local_nodes.data_flag(folder)}`")
