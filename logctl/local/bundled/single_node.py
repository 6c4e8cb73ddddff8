"""One node of the bundled engine: the only node of a data folder, or the node of a config file."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.ports import refuse_taken
from logctl.common.process_log import ProcessLog
from logctl.engine.config.config_file import ConfigFileEntry, read_config
from logctl.engine.config.settings import Settings
from logctl.local import folder_copies, local_nodes
from logctl.local.bundled.process import local_entries, run_node
from logctl.local.bundled.settings import check_log_dirs, with_client_listener
from logctl.local.reporter import Reporter
from logctl.local.secured_folder import TLS_FOLDER, first_users
from logctl.local.start_flags import (
    DEFAULT_PORT,
    StartChoice,
    StartFlags,
    check_format,
    choose,
    given_settings,
    make_folder,
    no_such_node,
    refuse_other_port,
)
from logctl.local.start_options import save
from logctl.local.start_plan import NodeStart, OnReady, ReadyNodes, StartPlan, report_running
from logctl.security.secrets import Secret


def plan_single(folder: Path, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
    """Return the plan for the node of a folder; None if the node runs."""
    known = [node.node_id for node in local_nodes.nodes_in(folder)]
    if flags.node_id is not None and flags.node_id not in known:
        raise no_such_node(folder, flags.node_id, known)
    chosen = choose(folder, flags)
    if running := local_nodes.running_in(folder):
        for node in running:
            if node.addresses:
                refuse_other_port(folder, flags.port, int(node.addresses[0].rpartition(":")[2]))
            report_running(node, reporter)
        return None
    start = _checked_start(folder, flags, chosen)
    if is_secured := (folder / TLS_FOLDER).exists():
        from logctl.engine.node import format_node

        format_node(start.settings, None, users=first_users(folder))

    def store_port(addresses: Sequence[str]) -> None:
        used = None if "listeners" in chosen.options.settings else int(addresses[0].rpartition(":")[2])
        save(folder, chosen.options._replace(port=used))

    def waves() -> Iterator[list[NodeStart]]:
        yield [start]
        store_port(start.node.addresses)

    def run_in_foreground(on_ready: OnReady) -> None:
        def ready(addresses: list[str]) -> None:
            store_port(addresses)
            with suppress(OperationFailed):  # a new folder has its cluster id only now
                folder_copies.note_location(folder)
            if is_secured:  # otherwise the node's log has all that a client needs
                on_ready(ReadyNodes(addresses))

        node_log = reporter.node_log(chosen.log_format)
        if message := chosen.taken_over(flags):
            node_log.log_event("settings", message)
        run_node(start.settings, node_log, ready)

    return StartPlan(chosen, waves(), flags.detach, run_in_foreground=run_in_foreground)


def _checked_start(folder: Path, flags: StartFlags, chosen: StartChoice) -> NodeStart:
    """Return the node at the port that is asked for, or else at its last port. Raises UsageError."""
    log_dir, port = local_nodes.log_dir_of(folder, 1), 0 if flags.port == 0 else chosen.options.port or DEFAULT_PORT
    entries = with_client_listener(local_entries(log_dir, port) + chosen.entries(1))
    start = NodeStart(Settings.of(entries).node_id, entries, log_dir, is_alone=True)
    if "listeners" not in chosen.options.settings:
        refuse_taken(port)
    elif flags.port is not None:
        raise UsageError(
            "--port and the broker setting `listeners` both set the node's address",
            "leave out --port, or remove the broker setting `listeners` with `--unset listeners`",
        )
    if flags.detach:
        check_findable(start)
        make_folder(folder)
    return start


def check_findable(start: NodeStart) -> None:
    """Raise UsageError unless `logctl down` would find the node."""
    check_log_dirs(Settings.of(start.settings), start.log_dir)


def run_config(config: str, flags: StartFlags, reporter: Reporter, *, as_in_file: bool = False) -> None:
    """Run the node of a config file until the node is stopped. `as_in_file`: an unknown name in the settings of the
    flags is a warning."""
    check_format(flags.log_format)
    given = [entry._replace(from_file=as_in_file) for entry in given_settings(flags.settings)]
    run_entries(read_config(config) + given, reporter.node_log(flags.log_format or "text"))


def run_entries(
    entries: Sequence[ConfigFileEntry], node_log: ProcessLog, on_ready: Callable[[list[str]], None] | None = None
) -> None:
    """Run a node on formatted log directories until the node is stopped. The settings may be Apache Kafka's."""
    from logctl.engine.node import run

    texts = {entry.name: entry.text for entry in entries}
    if "remote.log.storage.manager.class.name" in texts:  # the file is Apache Kafka's
        from logctl.local.apache.tiering import refuse_unreadable_by_logctl

        refuse_unreadable_by_logctl(texts, Path(Settings.of(entries).metadata_dir))
    run(entries, node_log=node_log, ready=on_ready)


def format_storage(
    config: Path | None,
    folder: Path | None,
    flags: StartFlags,
    cluster_id: str | None,
    voters: str,
    read_users: Callable[[], Mapping[str, Secret]],
) -> list[str]:
    """Format the log directories of a config file, or of the node of a data folder; returns what was done."""
    from logctl.engine.node import format_node

    if folder is None:
        return format_node(read_config(str(config)) + given_settings(flags.settings), cluster_id, voters, read_users())
    chosen = choose(folder, flags)
    entries = local_entries(local_nodes.log_dir_of(folder, 1), chosen.options.port or DEFAULT_PORT) + chosen.entries(1)
    done = format_node(entries, cluster_id, voters, read_users())
    save(folder, chosen.options)  # for `logctl up`
    return done
