"""`logctl node`: single nodes of this machine, started, stopped, prepared and looked at."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Annotated, TypedDict

import typer

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain, size
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.units import time_text
from logctl.admin.nodes.start_warnings import config_cluster_id, config_losses, note_config_start
from logctl.cli.local.foreground import run_bundled
from logctl.cli.local.terminal import TERMINAL, confirm_start
from logctl.cli.local.up import (
    Controllers,
    Count,
    Data,
    EngineName,
    Heap,
    KafkaHome,
    KafkaVersion,
    LogFormat,
    Port,
    Settings,
)
from logctl.cli.node.join import join_command
from logctl.cli.node.remote import LocalBootstrap, exec_command, logs_command, ssh_check_command
from logctl.cli.node.start import start_local
from logctl.cli.node.stop import stop_nodes
from logctl.cli.shell.command import StartingOptions, local_listing, starting
from logctl.cli.shell.output import note, warn
from logctl.cli.shell.registered import add_changes, add_reads
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.common.unused_options import warn_of_unused
from logctl.local import lifecycle, local_nodes
from logctl.local.start_flags import StartFlags, check_format
from logctl.local.start_options import StartOptions, load
from logctl.local.start_plan import NodeStatus
from logctl.security.secrets import Secret

node_app = typer.Typer(
    name="node", help="Run, format and inspect nodes, on this machine and on others.", no_args_is_help=True
)
add_reads(node_app, "node")
node_app.command("join")(join_command)
node_app.command("ssh-check")(ssh_check_command)
node_app.command("exec")(exec_command)
node_app.command("logs")(logs_command)
add_changes(node_app, "node", own=("start", "stop"))

Config = Annotated[
    Path | None,
    typer.Option(
        "--config",
        metavar="FILE",
        help="File of broker settings, by their Apache Kafka names: YAML or Java .properties.",
    ),
]
Translate = Annotated[
    bool,
    typer.Option(
        "--translate",
        help="With --engine apache: convert the settings of a --config file written for a logctl node to Apache "
        "Kafka's settings.",
    ),
]
FromEnv = Annotated[
    bool,
    typer.Option(
        "--from-env",
        help="Run a node as the image apache/kafka does: with the settings in KAFKA_* variables and "
        "/mnt/shared/config, and the files in /etc/kafka/secrets. New log directories are formatted for CLUSTER_ID. "
        "LOGCTL_CONTAINER_ROOT replaces / in these paths and in the default log directory.",
    ),
]
StartedNodes = Annotated[
    list[str] | None, typer.Argument(metavar="[NODE]...", help="Ids of the nodes to start, or names of their machines.")
]
DetachNode = Annotated[
    bool, typer.Option("--detach", help="With NODE given: run in the background; return when the node is ready.")
]
InitialControllers = Annotated[
    str | None,
    typer.Option(
        "--initial-controllers",
        metavar="ID@HOST:PORT:DIRECTORY,...",
        help="Initial voters of the metadata quorum; DIRECTORY is the directory.id that you choose for the voter.",
    ),
]


def register(app: typer.Typer) -> None:
    app.add_typer(node_app)


@node_app.command()
@starting
def start(
    options: StartingOptions,
    nodes: StartedNodes = None,
    config: Config = None,
    settings: Settings = None,
    log_format: LogFormat = None,
    data: Data = None,
    detach: DetachNode = False,
    engine: EngineName = None,
    kafka_version: KafkaVersion = None,
    kafka_home: KafkaHome = None,
    heap: Heap = None,
    translate: Translate = False,
    from_env: FromEnv = False,
) -> int | None:
    """Start nodes that are down, here or over SSH, or run one node in the foreground for a service manager.

    NODE is the id of a node that `logctl up` created. Replaces kafka-server-start.

    Details:
    The node starts with the options stored in its data folder; a suspended node process is resumed. The command waits
    until the node has joined the cluster, and records the start for `logctl audit`.

    NODE is looked up in the folder given with --data, or in the data folder of the cluster named with -b or -C, even if
    that cluster is down. Without these options, NODE is looked up in the default data folder, and then in the folder of
    the current cluster. If you give only one NODE, from --data or the default data folder, it runs in the foreground
    unless you add --detach, -b or -C. In other cases, nodes start in the background. A single NODE with --data starts
    even if the audit journal cannot be written.

    A machine in the `nodes` list of the context is started through its systemd unit, also while the whole cluster is
    down. Its name always means that machine; its id does unless the default data folder has a node with that id.

    With --config, the node's directory must have been formatted.

    \b
    Examples:
      logctl node start 2 -b localhost:9092
      logctl node start 2 --detach
      logctl node start kafka-1 kafka-2 -C prod
      logctl node start --config server.properties
      logctl node start --from-env
    """
    if sum((config is not None, from_env, bool(nodes) or options.plan_file is not None)) != 1:
        raise UsageError("give either --config FILE or the id of a node in the data folder, or only --from-env")
    flags = StartFlags(
        settings=settings or (), log_format=log_format, detach=detach,
        engine=engine, kafka_version=kafka_version, kafka_home=kafka_home, heap=heap,
    )  # fmt: skip
    check_format(log_format)
    if translate and (config is None or engine != "apache"):
        raise UsageError("--translate requires --config and --engine apache")
    if config is None and not from_env:
        if settings or engine or flags.of_apache():
            raise UsageError(
                "`node start NODE` uses the options that `logctl up` stored, and cannot override them",
                f"to change a setting, run {Command('node restart --rolling -c NAME=VALUE')}; to use -c, --engine, "
                "--heap, --kafka-version or --kafka-home, start the node with `logctl up` or "
                f"`logctl node start --config FILE`",
            )
        return start_local(options, nodes or [], data, flags)
    _refuse_options_of_node_ids(options, "--from-env" if from_env else "--config", detach, data)
    if config is not None:
        _confirm_losses(str(config), flags, options)
    _run_in_foreground(None if config is None else str(config), flags, translate=translate)
    return None


def _confirm_losses(config: str, flags: StartFlags, options: StartingOptions) -> None:
    if losses := config_losses(config, flags):
        from logctl.admin.contexts.protection import ReachedCluster

        cluster, given = ReachedCluster(config_cluster_id(config), ()), options.common.flags
        confirm_start("start with settings that delete records", losses, cluster, yes=given.yes, name=given.confirmed)


def _run_in_foreground(config: str | None, flags: StartFlags, *, translate: bool) -> None:
    require_posix("a local node")
    if not _is_apache(flags):
        run_bundled(config, flags)
    elif config is None:
        raise UsageError("--from-env runs only logctl's engine", "leave out --engine, or use the image apache/kafka")
    else:
        from logctl.local.apache import foreground

        note_config_start(config, flags)
        foreground.run_config(config, flags, TERMINAL, translate=translate)


def _refuse_options_of_node_ids(options: StartingOptions, source: str, detach: bool, data: Path | None) -> None:
    """`source`: the option that gives the node's settings."""
    if options.typed - ({"yes", "confirm"} if source == "--config" else set()):
        raise UsageError(
            f"`node start {source}` does not accept options that connect to a cluster (such as -b and -C) "
            "or control a change (such as --dry-run)",
            f"with {source}, leave out the options that connect to a cluster (-b, -C, --trace) or control a change "
            "(--dry-run)",
        )
    if detach:
        raise UsageError(
            f"`node start {source}` does not accept --detach",
            f"leave out --detach: with {source} the node runs in the foreground, for a service manager",
        )
    if data is not None:
        raise UsageError(
            f"`node start {source}` does not accept --data",
            f"leave out --data: with {source}, the setting log.dirs names the log directories",
        )


def _is_apache(flags: StartFlags) -> bool:
    if flags.engine not in (None, "logctl", "apache"):
        raise UsageError(f"--engine must be logctl or apache, not {flags.engine!r}")
    if flags.engine != "apache" and (given := flags.beyond_one_bundled_node()):
        raise UsageError(
            f"{given[0]} applies only to Apache Kafka nodes", f"add --engine apache, or leave out {given[0]}"
        )
    return flags.engine == "apache"


@node_app.command()
@starting
def stop(
    options: StartingOptions,
    nodes: Annotated[
        list[str], typer.Argument(metavar="NODE...", help="Ids of the nodes, or names of their machines.")
    ],
    data: Data = None,
    blocking: Annotated[
        bool, typer.Option("--blocking", help="Stop a node even if partitions or the quorum become unavailable.")
    ] = False,
) -> int | None:
    """Stop some nodes gracefully, here or over SSH; `logctl down` stops all nodes of a data folder.

    Replaces kafka-server-stop.

    Details:
    A machine in the `nodes` list of the context is stopped through its systemd unit, after a preview and the checks of
    `logctl node restart`. The unit starts again at a boot. A name always means that machine; an id does unless the
    default data folder has a node with that id and neither -b nor -C is given.

    Local nodes stop without a preview. If the nodes that keep running would lose the quorum or partitions, the stop
    needs --blocking or an answer at the terminal; -y is not enough. Local nodes are looked up in the folder given with
    --data, in the data folder of the cluster named with -b or -C, or else in the default data folder and then in the
    folder of the current context.

    \b
    Examples:
      logctl node stop kafka-2 -C prod
      logctl node stop 2
    """
    return stop_nodes(options, nodes, data, blocking=blocking)


@node_app.command("format")
def format_(
    config: Config = None,
    data: Data = None,
    cluster_id: Annotated[
        str | None,
        typer.Option("--cluster-id", "-t", metavar="ID", help="Cluster id to format with. Default: a new id."),
    ] = None,
    settings: Settings = None,
    engine: EngineName = None,
    nodes: Count = None,
    controllers: Controllers = None,
    port: Port = None,
    kafka_version: KafkaVersion = None,
    kafka_home: KafkaHome = None,
    standalone: Annotated[
        bool, typer.Option("--standalone", help="Make this node the only initial voter of the metadata quorum.")
    ] = False,
    first: InitialControllers = None,
    users: Annotated[
        list[str] | None,
        typer.Option(
            "--user",
            metavar="NAME=SECRET",
            help="Initial user of a new cluster; SECRET is the password's source: env:VAR, file:PATH or 'prompt:'.",
        ),
    ] = None,
    joining: Annotated[
        bool, typer.Option("--no-initial-controllers", help="Join an existing quorum, or wait for all fixed voters.")
    ] = False,
) -> None:
    """Format the log directories of a node. Directories already formatted for this cluster and node are kept.

    Without --standalone or --initial-controllers, the voters are fixed by controller.quorum.voters, or the node joins
    an existing quorum. With --engine apache and --data, all nodes of the data folder are formatted for `logctl up`.
    Replaces kafka-storage format.

    \b
    Examples:
      logctl node format --config server.properties
      logctl node format --config server.properties --user admin=file:/etc/logctl/admin.password
    """
    if (config is None) == (data is None):
        raise UsageError("select the log directories to format with either --config FILE or --data DIR")
    flags = StartFlags(
        port=port, settings=settings or (), nodes=nodes,
        engine=engine, controllers=controllers, kafka_version=kafka_version, kafka_home=kafka_home,
    )  # fmt: skip
    if sum((standalone, first is not None, joining)) > 1:
        raise UsageError("--standalone, --initial-controllers and --no-initial-controllers exclude each other")
    if config is not None:
        warn_of_unused(warn, "with --config, whose listeners have the ports", {"--port": port})
    if not _is_apache(flags):
        voters = "standalone" if standalone else "joining" if joining else first or ""
        _format_bundled(config, data, flags, cluster_id, voters, users)
    elif data is None:
        _format_apache_config(str(config), flags, cluster_id, _quorum_options(standalone, first, joining), users)
    elif standalone or first is not None or users:
        raise UsageError(
            "for an Apache Kafka node, the options --standalone, --initial-controllers and --user require --config",
            "give --config FILE instead of --data, or leave out --standalone, --initial-controllers and --user",
        )
    else:
        from logctl.local.apache.engine import format_folder

        format_folder(data.absolute(), flags, cluster_id, TERMINAL)


def _format_bundled(
    config: Path | None,
    data: Path | None,
    flags: StartFlags,
    cluster_id: str | None,
    voters: str,
    users: list[str] | None,
) -> None:
    from logctl.local.bundled.single_node import format_storage

    for message in format_storage(
        config, data and data.absolute(), flags, cluster_id, voters, lambda: _passwords(users)
    ):
        note(message)


def _quorum_options(standalone: bool, first: str | None, joining: bool) -> list[str]:
    """Return the same options for Apache's kafka-storage."""
    options = ["--standalone"] if standalone else ["--no-initial-controllers"] if joining else []
    return options + ([] if first is None else ["--initial-controllers", first])


def _format_apache_config(
    config: str, flags: StartFlags, cluster_id: str | None, options: list[str], users: Sequence[str] | None
) -> None:
    from logctl.local.apache.foreground import format_config
    from logctl.local.apache.scripts import scram_options

    format_config(config, flags, cluster_id, options + scram_options(_passwords(users)), TERMINAL)


def _passwords(users: Sequence[str] | None) -> dict[str, Secret]:
    from logctl.cli.shell.prompts import ask_unseen
    from logctl.security.first_users import from_flags

    return from_flags(users or (), ask_unseen)


class LocalNodeItem(TypedDict):
    name: str
    node_id: int
    cluster_id: str
    log_dir: str
    state: Annotated[str, "state of the node: starting, running, offline, stopping, stopped or died"]
    pid: int | None
    addresses: Annotated[
        list[str], "addresses of the node, as host:port; for a controller-only node, its quorum address"
    ]
    roles: list[str]
    log_dirs: list[str]
    started_ms: Annotated[int, "start time of the node, ms since 1970; 0 when unknown"]
    metrics_address: Annotated[str | None, "host:port of the node's metrics endpoint"]
    diary: Annotated[str | None, "path of the node's application log file"]
    engine: Annotated[str, "the broker engine that runs the node: logctl or apache"]
    metadata_end: Annotated[int | None, "end offset of the node's metadata log"]
    memory_bytes: Annotated[int | None, "memory used by the node's process, in bytes"]
    reason: Annotated[str | None, "why the node stopped, if its log has the reason"]
    settings: Annotated[
        dict[str, str], "settings given with -c and remembered for the next start; '(not shown)' for a secret"
    ]
    heap: Annotated[str | None, "heap size of the JVM, as given with --heap"]
    kafka_version: Annotated[str | None, "the Apache Kafka version that the node runs"]


STATUS = Listing(
    "nodes",
    LocalNodeItem,
    (
        plain("NODE", "node_id", number=True),
        plain("ENGINE", "engine", spare=DETAIL),
        plain("STATE", "state"),
        plain("PID", "pid"),
        plain("ADDRESS", "addresses"),
        plain("ROLES", "roles", spare=DETAIL),
        size("MEMORY", "memory_bytes", spare=USEFUL),
        plain("METADATA-END", "metadata_end", number=True, spare=DETAIL),
        plain("DATA", "log_dir", spare=USEFUL),
        plain("CLUSTER", "cluster_id", wide=True),
        plain("DIARY", "diary", wide=True),
        plain("REASON", "reason", wide=True, prose=True),
        plain("SETTINGS", "settings", spare=USEFUL),
        plain("HEAP", "heap", wide=True),
        plain("KAFKA-VERSION", "kafka_version", wide=True),
        Column("STARTED", lambda node: time_text(node["started_ms"] or None), unit="time", wide=True),
        plain("LOG-DIRS", "log_dirs", wide=True),
        plain("METRICS", "metrics_address", wide=True),
    ),
)


@node_app.command()
@local_listing(STATUS)
def status(
    session: None,
    data: Data = None,
    bootstrap: LocalBootstrap = None,
    context: Annotated[
        str | None, typer.Option("-C", "--context", metavar="NAME", help="Select the local nodes of this context.")
    ] = None,
) -> View:
    """Show each node of a data folder: id, engine, process, address, state, roles, memory, metadata offset, settings.

    Without --data, -b or -C, the default folder is shown; if that folder has no node, that of the current context.

    \b
    Example:
      logctl node status -o json
    """
    if bootstrap is not None or context is not None:
        from logctl.cli.node.local_logs import named_folder

        data = named_folder(bootstrap, context, data)
    folder = (data or local_nodes.data_home()).absolute()
    nodes = lifecycle.status(folder)
    about_machines = None
    if not (nodes or data):
        from logctl.cli.node.local_logs import folder_of_current_context, note_about_machines

        folder = folder_of_current_context() or folder
        nodes, about_machines = lifecycle.status(folder), note_about_machines()
    if about_machines:
        note(about_machines)
    elif not nodes:
        note(f"there is no node in {folder}; start a node with `logctl up`, or name another folder with --data DIR")
    options = load(folder)
    items = [_item(node, options) for node in nodes]
    for item in items:
        if item["reason"]:
            note(f"node {item['node_id']} died: {item['reason']}")
    return STATUS.view(items)


def _item(status: NodeStatus, options: StartOptions) -> LocalNodeItem:
    node = status.node
    return {
        "name": f"node-{node.node_id}",
        **asdict(node),  # type: ignore[typeddict-item]  # the same fields, as a test of the schema sees
        "metadata_end": local_nodes.metadata_end(node),
        "memory_bytes": None if node.pid is None else local_nodes.memory_bytes(node.pid),
        "reason": status.reason,
        "settings": options.shown(node.node_id),
        "heap": options.heap if node.engine == "apache" else None,
        "kafka_version": status.kafka_version,
    }
