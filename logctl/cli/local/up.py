"""`logctl up` and `logctl down`: the nodes of a data folder on this machine, in one word."""

from __future__ import annotations

import signal
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.nodes.local_start import close_outer_folders, confirm_open_listeners, secured
from logctl.cli.local.folder_services import stop_services_of, up_with_services
from logctl.cli.local.foreground import (
    entries_of_one,
    prepare_secured,
    remember_port,
    run_ephemeral,
    run_up,
    runs_already,
    sweep,
)
from logctl.cli.shell.output import note, write
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.local import local_nodes
from logctl.local.metrics_ports import with_metrics
from logctl.local.start_flags import (
    DEFAULT_PORT,
    StartFlags,
    StartProgress,
    check_format,
    choose,
    given_settings,
    make_folder,
    metrics_text,
    next_steps,
)
from logctl.local.start_options import remembered_if_started
from logctl.local.tier_store import prepare_store, warn_of_missing_folder, with_store

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.engine import ApacheFlags
    from logctl.local.bundled.ephemeral import Scratch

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
        help="Loopback port of the first node (9092 for a new data folder); other nodes use the next ports. "
        "0 picks free ports.",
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
Insecure = Annotated[
    bool, typer.Option("--insecure", help="Do not ask before opening an unauthenticated listener to other machines.")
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


def register(app: typer.Typer) -> None:
    app.command()(up)
    app.command()(down)


def up(
    data: Data = None,
    port: Port = None,
    detach: Annotated[
        bool, typer.Option("--detach", help="Run in the background; return when the node is ready.")
    ] = False,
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
    insecure: Insecure = False,
    with_services: With = None,
    tier: Tier = None,
    change_tier: ChangeTier = False,
    metrics_port: MetricsPort = None,
) -> None:
    """Run a local broker node in the foreground, on 127.0.0.1; the first start formats its log directory.

    --nodes starts several nodes on consecutive ports; nodes that are already running are left running. The data folder
    stores the port and the settings, and the next `logctl up` reuses and prints them. With --ephemeral, stdout has only
    the node's address. With --engine apache, the nodes are Apache Kafka brokers.

    \b
    Examples:
      logctl up --ephemeral --port 0
      logctl up --nodes 3 --detach -c num.partitions=6
      logctl up --nodes 3 --detach --secure
      logctl up --detach --with registry,connect
      logctl up --detach --metrics-port 9404
      logctl up --detach --tier 's3://archive/kafka?region=eu-west-1'
      logctl up --engine apache --nodes 3 --detach
    """
    from logctl.local.apache.engine import ApacheFlags

    wait_s = parse_timeout_s(timeout)
    _check_switches(engine, until_eof=until_eof, detach=detach, ephemeral=ephemeral, secure=secure)
    flags = ApacheFlags(nodes, controllers, kafka_version, kafka_home, heap)
    if settings and not insecure:
        confirm_open_listeners(None if ephemeral else data or local_nodes.data_home(), settings)
    asked = with_store(StartFlags(port, settings or (), unset or (), log_format, heap, change_tier), tier)
    asked = with_metrics(None if ephemeral else data or local_nodes.data_home(), asked, metrics_port, engine)
    if ephemeral:
        _check_ephemeral(engine, flags, needs_folder=bool(unset or secure), with_services=with_services)
        _up_ephemeral(data, asked, detach, wait_s, until_eof)
        return
    folder = (data or local_nodes.data_home()).absolute()
    start_nodes = partial(_up_in, folder, asked, engine, flags, secure=secure)
    up_with_services(folder, with_services, start_nodes, wait_s, detach=detach, free_ports=port == 0)


def _check_switches(engine: str | None, *, until_eof: bool, detach: bool, ephemeral: bool, secure: bool) -> None:
    if until_eof and (detach or not ephemeral):
        raise UsageError("--until-eof requires --ephemeral and cannot be combined with --detach")
    if secure and engine == "apache":
        raise UsageError("--secure works only with logctl's own broker, not with --engine apache")


def _check_ephemeral(engine: str | None, flags: ApacheFlags, *, needs_folder: bool, with_services: str | None) -> None:
    if engine not in (None, "logctl") or flags.given():
        raise UsageError(
            "--ephemeral works only with logctl's own broker, not with Apache Kafka",
            "with --ephemeral, leave out --engine and the options for Apache Kafka, such as --kafka-version",
        )
    if needs_folder:
        raise UsageError("--unset and --secure need a permanent data folder and cannot be combined with --ephemeral")
    if with_services not in (None, "none"):
        raise UsageError("--with needs a permanent data folder and cannot be combined with --ephemeral")


def _up_in(
    folder: Path,
    asked: StartFlags,
    engine: str | None,
    flags: ApacheFlags,
    detach: bool,
    wait_s: float,
    *,
    secure: bool,
) -> None:
    """Start what the folder's engine has to run there."""
    from logctl.local.apache import engine as apache_nodes
    from logctl.local.engine_choice import checked_for_tier

    check_format(asked.log_format)
    flags = checked_for_tier(folder, engine, flags, asked)
    is_apache = apache_nodes.engine_for(folder, engine, flags) == "apache"
    prepare_store(folder, asked, folders_only=is_apache)
    if not is_apache:  # Apache Kafka is refused, or runs without tiered storage
        warn_of_missing_folder(folder, asked)
    if secure:
        asked = secured(folder, asked)
    close_outer_folders(folder, asked)
    if is_apache:
        if detach:
            apache_nodes.start_detached(folder, asked, wait_s, flags)
        else:
            apache_nodes.run_nodes(folder, asked, flags)
    elif several(folder, flags.nodes):
        from logctl.local.bundled.engine import start

        start(folder, flags.nodes, asked, wait_s, detach=detach)
    elif detach:
        start_one_detached(folder, asked, wait_s)
    else:
        run_up(folder, asked)


def several(folder: Path, count: int | None) -> bool:
    """Whether the folder holds, or is to hold, several nodes of the bundled engine."""
    return count not in (None, 1) or (folder / "nodes.json").exists()


def start_one_detached(folder: Path, asked: StartFlags, wait_s: float) -> None:
    """Start the one node of a folder in the background, unless it runs, and return when it answers."""
    from logctl.engine.config.settings import Settings
    from logctl.local.bundled import process as lifecycle
    from logctl.local.bundled.settings import check_log_dirs

    chosen = choose(folder, asked)
    if runs_already(folder, asked.port):
        return
    entries = entries_of_one(folder, asked, chosen)
    log_dir = local_nodes.log_dir_of(folder, 1)
    settings = Settings.of(entries)
    check_log_dirs(settings, log_dir)
    has_tls = (settings.listeners or settings.controller_listeners)[0].protocol.endswith("SSL")
    make_folder(folder)
    prepare_secured(folder, entries)
    if sentence := chosen.taken_over(asked):
        note(sentence)
    patience = StartProgress()
    with remembered_if_started(folder, chosen.options):
        started = lifecycle.start_detached(entries, folder / f"{log_dir.name}.log", chosen.log_format)
        try:
            for entry in started.events(wait_s):
                patience.show(entry["message"])
        finally:
            patience.clear()
        node = local_nodes.describe(log_dir)
        if not node.addresses or not lifecycle.answers(node.addresses[0], wait_s, has_tls=has_tls):
            started.end(signal.SIGTERM)
            raise OperationFailed(
                "the node started but did not answer requests, so logctl stopped the node", f"see {log_dir}.log"
            )
    remember_port(folder, chosen.options, node.addresses)
    process = f"process {node.pid}, log in {node.diary}"
    note(f"node {node.node_id} is ready at {node.addresses[0]} ({process}){metrics_text(node)}")
    note(next_steps(folder, node.addresses))


def _up_ephemeral(data: Path | None, asked: StartFlags, detach: bool, wait_s: float, until_eof: bool) -> None:
    port = DEFAULT_PORT if asked.port is None else asked.port
    settings, log_format = asked.settings, asked.log_format or "text"
    if data is not None:
        raise UsageError(
            "--data cannot be combined with --ephemeral, which creates its own temporary data folder",
            "leave out --data; set TMPDIR to choose where --ephemeral creates its temporary data folder",
        )
    prepare_store(None, asked)
    if not detach:
        run_ephemeral(port, settings, log_format, until_eof)
        return
    check_format(log_format)
    from logctl.engine.config.settings import Settings
    from logctl.local.bundled.ephemeral import Scratch, entries
    from logctl.local.bundled.settings import check_log_dirs

    given = given_settings(settings)
    sweep()
    scratch = Scratch.make()
    try:
        wanted = entries(scratch, port, "logctl up --ephemeral") + given
        check_log_dirs(Settings.of(wanted), scratch.log_dir)
        _wait_for_ephemeral(scratch, wanted, log_format, wait_s)
    except BaseException:
        scratch.remove()
        raise
    scratch.hand_over()


def _wait_for_ephemeral(scratch: Scratch, wanted: Sequence[ConfigFileEntry], log_format: str, wait_s: float) -> None:
    """Start it, and print its address when it is ready. A node that does not start in time is ended."""
    from logctl.local.bundled.process import start_detached

    started = start_detached(wanted, scratch.log_file, log_format, scratch=scratch)
    try:
        for _ in started.events(wait_s):
            pass
    except BaseException:
        started.end(signal.SIGKILL)
        raise
    node = local_nodes.describe(scratch.log_dir)
    write(f"{','.join(node.addresses)}\n")
    note(
        f"stop the node with `logctl down{local_nodes.data_flag(scratch.path)}` (process {node.pid}); its data is "
        f"then deleted{metrics_text(node)}"
    )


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
    folder = (data or local_nodes.data_home()).absolute()
    stop_services_of(folder, wait_s)
    running = [node for node in local_nodes.nodes_in(folder) if node.is_running]
    if not running:
        note(f"no node is running in {folder}")
        return
    for node in running:
        if node.pid is None or node.pid <= 0:
            raise Declined(
                f"cannot stop node {node.node_id}: its log directory is locked by a process that is not visible here, "
                "for example in another container",
                f"stop node {node.node_id} from the container or machine that started it",
            )
    from logctl.local.bundled.engine import stop_all

    stop_all(running, wait_s)
