"""Apache Kafka's nodes on the command line: the engine of a folder, and starting nodes.

Flags and messages are those of bundled nodes. A folder stores its engine, and may change it, because both engines read
the same directories.
"""

from __future__ import annotations

import itertools
import signal
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.wording import ENGINE_NAMES
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.local import local_nodes
from logctl.local.engine_choice import checked_for_tier, reported_choice, with_tier
from logctl.local.metrics_ports import without_kept_metrics
from logctl.local.node_engines import ENGINES, NodeEngines, engine_of, is_switched, load_engines, save_engines
from logctl.local.start_flags import (
    FOREGROUND_PATIENCE_S,
    StartChoice,
    StartFlags,
    StartProgress,
    choose,
    next_steps,
    no_such_node,
)
from logctl.local.start_options import StartOptions, remembered_if_started, save

if TYPE_CHECKING:
    from logctl.common.node_description import LocalNode
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.by_config import ByConfig
    from logctl.local.apache.cluster import ApacheNodes, LogEvent
    from logctl.local.apache.layout import ApacheLayout, ApacheMember, ApacheOptions


class ApacheFlags(NamedTuple):
    """Options of Apache Kafka's nodes only; None where not given."""

    nodes: int | None = None
    controllers: str | None = None
    kafka_version: str | None = None
    kafka_home: Path | None = None
    heap: str | None = None

    def given(self) -> list[str]:
        """The flags that were given, as they are spelt."""
        alone = self.nodes in (None, 1)
        spelt = [f"--{name.replace('_', '-')}" for name, value in self._asdict().items() if value is not None]
        return [flag for flag in spelt if not (flag == "--nodes" and alone)]


# -- which engine ------------------------------------------------------------------------------------------------------


def engine_for(folder: Path, named: str | None, flags: ApacheFlags) -> str:
    """The engine whose layout the folder is to be started from; `named` becomes the engine of all its nodes. Raises
    UsageError and Declined when that cannot be."""
    if named is not None and named not in ENGINES:
        raise UsageError(f"--engine must be logctl or apache, not {named!r}")
    remembered, engines = engine_of(folder), load_engines(folder)
    others = [node for node in local_nodes.nodes_in(folder) if node.is_running and named not in (None, node.engine)]
    if others:
        raise Declined(
            f"cannot change the broker implementation (--engine) of the nodes in {folder} "
            f"while node {others[0].node_id} runs with {ENGINE_NAMES[others[0].engine]}",
            f"stop the nodes first with `logctl down{local_nodes.data_flag(folder)}`",
        )
    engine = named or engines.engine
    if engine == "logctl" and (named or not engines.exceptions):
        _check_bundled(flags)
    if _has_several_nodes(folder):
        _switch_several(folder, engines, named, flags)
        return remembered
    if (engine, remembered) == ("logctl", "apache"):
        _back_to_bundled(folder)
    return engine


def _has_several_nodes(folder: Path) -> bool:
    from logctl.local import local_cluster

    if engine_of(folder) == "apache":
        from logctl.local.apache import layout

        laid = layout.load(folder)
        return is_switched(folder) or (laid is not None and len(laid.members) > 1)
    return local_cluster.load_layout(folder) is not None


def _switch_several(folder: Path, before: NodeEngines, named: str | None, flags: ApacheFlags) -> None:
    """The folder keeps its layout; only the engine of its nodes is stored."""
    from logctl.cli.shell.output import note

    if flags.controllers == "separate" and engine_of(folder) == "logctl":
        raise UsageError(
            f"--controllers separate applies only to a new cluster, and {folder} already holds a cluster",
            "leave out --controllers",
        )
    after = before._replace(engine=named, exceptions={}) if named else before
    if is_switched(folder) or after != before:
        asked = wish(None, (), flags)
        after = after.with_kafka(asked.version, asked.kafka_home)
    if after == before:
        return
    if after.engine == "apache":
        have_artifacts(after.kafka_version or _default_version(), after.kafka_home)
    save_engines(folder, after)
    if after.engine != before.engine:
        back = f"logctl up --engine {before.engine}{local_nodes.data_flag(folder)}"
        note(f"switching the data in {folder} to {ENGINE_NAMES[after.engine]}; switch back with `{back}`")
        if after.engine == "apache":
            note("Apache Kafka acknowledges a write before the write is on disk, regardless of log.flush.policy")


def _default_version() -> str:
    from logctl.local.jvm.kafka_jars import VERSION

    return VERSION


def _check_bundled(flags: ApacheFlags) -> None:
    if flags.nodes is not None and flags.nodes < 1:
        raise UsageError(f"--nodes {flags.nodes}: a cluster has at least one node")
    flags = flags._replace(nodes=None)
    if flags.given():
        raise UsageError(
            f"{flags.given()[0]} applies only to Apache Kafka nodes",
            f"add --engine apache to run Apache Kafka instead of logctl's own broker, or leave out {flags.given()[0]}",
        )


def _back_to_bundled(folder: Path) -> None:
    """Run a single node's directory with the bundled engine from now on."""
    from logctl.cli.shell.output import note
    from logctl.local.apache import layout

    before = layout.load(folder)
    assert before is not None
    layout.save(folder, replace(before, engine="logctl"))
    back = f"logctl up --engine apache{local_nodes.data_flag(folder)}"
    note(f"switching the data in {folder} from Apache Kafka to logctl's own broker; switch back with `{back}`")


# -- up ----------------------------------------------------------------------------------------------------------------


def run_nodes(folder: Path, asked: StartFlags, flags: ApacheFlags) -> None:
    """Run what does not run yet of the folder's nodes in the foreground, until stopped."""
    wanted = _wanted(folder, asked, flags)
    _report_running(folder)
    if wanted.members:
        _run_members(folder, wanted)


def _run_members(folder: Path, wanted: _Wanted) -> None:
    from logctl.local.apache.cluster import ApacheNodes

    if _has_bundled_nodes(folder):
        _start_switched(folder, wanted, FOREGROUND_PATIENCE_S, detach=False)
        return
    nodes = ApacheNodes(folder, wanted.layout, _log_to_stderr(wanted.chosen.log_format), logs_to_files=False)
    if wanted.taken_over:
        nodes.log_event("settings", wanted.taken_over, 0)
    attend(nodes, wanted.members, remembered_if_started(folder, wanted.options))


def attend(
    nodes: ApacheNodes, members: Sequence[ApacheMember], while_starting: AbstractContextManager[None] | None = None
) -> None:
    """Start these nodes, stay with them, and stop them when a signal asks for it."""
    write_entry, begun = nodes.log_event, time.monotonic()
    report = _every_fifth(lambda sentence: write_entry("start", sentence, 0))
    with _Signals() as signals:
        with while_starting or nullcontext():
            nodes.bring_up(members, FOREGROUND_PATIENCE_S, report, signals.asked)
        addresses = [node.address for member, node in zip(members, nodes.started.values(), strict=True)
                     if member.is_broker]  # fmt: skip
        took_ms = int((time.monotonic() - begun) * 1000)
        next_step = f"; next: logctl topic create NAME -b {addresses[0]}" if addresses else ""
        write_entry("ready", f"Ready at {' and '.join(addresses)} after {took_ms} ms{next_step}", 0)
        if nodes.wait_for_end(signals.asked):
            write_entry("stop", f"Stopping cleanly ({signals.asked()})", 0)
            nodes.stop(signals.asked)


def start_detached(folder: Path, asked: StartFlags, wait_s: float, flags: ApacheFlags) -> None:
    """Start what does not run yet of the folder's nodes in the background, and return when all of it answers."""
    wanted = _wanted(folder, asked, flags)
    _report_running(folder)
    if wanted.members:
        _start_in_background(folder, wanted, wait_s)


def _start_in_background(folder: Path, wanted: _Wanted, wait_s: float) -> None:
    """Start these nodes, report the progress, and return when they answer."""
    from logctl.cli.shell.output import note
    from logctl.local.apache.cluster import ApacheNodes, log_file_of

    if _has_bundled_nodes(folder):
        _start_switched(folder, wanted, wait_s, detach=True)
        return
    if wanted.taken_over:
        note(wanted.taken_over)
    patience = StartProgress()
    node_ids = [member.node_id for member in wanted.layout.members]
    log_event = log_to_files(folder, node_ids, wanted.chosen.log_format)
    nodes = ApacheNodes(folder, wanted.layout, log_event, logs_to_files=True)
    try:
        with remembered_if_started(folder, wanted.options):
            nodes.bring_up(wanted.members, wait_s, patience.show)
    finally:
        patience.clear()
    for member in wanted.members:
        node = nodes.started[member.node_id]
        where = f"process {node.pid}, log in {log_file_of(node.data)}, Apache Kafka's log in {node.log}"
        note(f"node {member.node_id} is ready at {node.address} ({where})")
    _announce(folder, wanted)


def _announce(folder: Path, wanted: _Wanted) -> None:
    from logctl.cli.local.agreement import wait_until_listed
    from logctl.cli.shell.output import note

    brokers = wanted.layout.brokers
    if len(brokers) > 1:
        wait_until_listed(folder, {broker.node_id: broker.port for broker in brokers if broker in wanted.members})
    note(next_steps(folder, [f"127.0.0.1:{broker.port}" for broker in brokers]))


def _has_bundled_nodes(folder: Path) -> bool:
    engines = load_engines(folder)
    return is_switched(folder) and "logctl" in (engines.engine, *engines.exceptions.values())


def _start_switched(folder: Path, wanted: _Wanted, wait_s: float, *, detach: bool) -> None:
    """Start nodes of Apache Kafka's layout, each with its own engine."""
    from logctl.cli.shell.output import note
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.cluster import ApacheNodes, log_file_of
    from logctl.local.bundled.engine import NodeStart, bring_up, parent_pipe, stay

    if wanted.taken_over:
        note(wanted.taken_over)
    starts = []
    formatter = ApacheNodes(folder, wanted.layout, lambda kind, message, node_id: note(message), logs_to_files=False)
    for member, node in formatter.prepare(wanted.members).items():
        settings = [ConfigFileEntry(name, text, "logctl up") for name, text in node.properties().items()]
        starts.append(NodeStart(member.node_id, settings, node.data, log_file_of(node.data)))
    with parent_pipe(detach) as reading:
        with remembered_if_started(folder, wanted.options):
            bring_up(starts, wanted.chosen.log_format, wait_s, reading)
        _announce(folder, wanted)
        if not detach:
            stay(starts)


def _every_fifth(report: Callable[[str], None]) -> Callable[[str], None]:
    """Passes on every fifth call: progress arrives every second."""
    seconds = itertools.count(1)
    return lambda sentence: report(sentence) if next(seconds) % 5 == 0 else None


class _Wanted(NamedTuple):
    """The nodes of a folder, which of them are to be started, and with what."""

    layout: ApacheLayout
    members: list[ApacheMember]
    chosen: StartChoice
    taken_over: str = ""

    @property
    def options(self) -> StartOptions:
        return self.chosen.options._replace(port=self.layout.brokers[0].port)


def _wanted(folder: Path, asked: StartFlags, flags: ApacheFlags, cluster_id: str | None = None) -> _Wanted:
    """The layout of the folder, and which of its nodes are to be started: those that do not run."""
    from logctl.common.ports import distinct_ports
    from logctl.local.apache import layout

    chosen = choose(folder, asked)
    before = layout.load(folder)
    running = [node for node in local_nodes.nodes_in(folder) if node.is_running]
    port = asked.port
    if not running and port is None and (before is None or len(before.brokers) == 1):
        port = chosen.options.port  # of the bundled engine, which ran the node before
    decided = layout.decide(
        wish(port, without_kept_metrics(chosen), flags._replace(heap=chosen.options.heap)),
        layout.ApacheFolderState(before, _cluster_there(folder, before), tuple(node.node_id for node in running)),
        lambda: cluster_id or _new_id(),
        distinct_ports(),
    )
    left = [member for member in decided.members if member.node_id not in {node.node_id for node in running}]
    for member in left:
        decided.node(folder, member).refuse_taken_ports()
    if any(load_engines(folder).of(member.node_id) == "apache" for member in left) or not is_switched(folder):
        have_artifacts(decided.version, decided.kafka_home)
    if left and not _has_bundled_nodes(folder):
        log_dir = local_nodes.log_dir_of(folder, left[0].node_id)
        decided = replace(decided, tier=reported_choice(decided.settings, decided.version, log_dir))
    return _Wanted(decided, left, chosen, chosen.taken_over(asked))


def wish(port: int | None, settings: Sequence[ConfigFileEntry], flags: ApacheFlags) -> ApacheOptions:
    """The flags as the engine understands them."""
    from logctl.local.apache.layout import ApacheOptions

    if flags.nodes is not None and flags.nodes < 1:
        raise UsageError(f"--nodes {flags.nodes}: a cluster has at least one node")
    home = str(flags.kafka_home.absolute()) if flags.kafka_home else None
    version = flags.kafka_version
    if home is not None and version is None:
        from logctl.local.jvm.kafka_jars import distribution_version

        version = distribution_version(Path(home))
    return ApacheOptions(flags.nodes, flags.controllers, port, version, home, flags.heap, settings)


def _new_id() -> str:
    from logctl.local.apache import new_cluster_id

    return new_cluster_id()


def _cluster_there(folder: Path, before: ApacheLayout | None) -> str | None:
    """The cluster of `node-1`, when the bundled engine has made it and Apache Kafka is to take it over; reported
    then."""
    properties = local_nodes.read_properties(local_nodes.log_dir_of(folder, 1) / "meta.properties")
    if not properties:
        return None
    if before is None or before.engine != "apache":
        from logctl.cli.shell.output import note

        back = f"logctl up --engine logctl{local_nodes.data_flag(folder)}"
        note(f"switching the data in {folder} to Apache Kafka; switch back with `{back}`")
    return properties.get("cluster.id")


def have_artifacts(version: str, kafka_home: str | None) -> None:
    """Fetch that version if it is not on this machine, and report it. Raises LogctlError if it cannot run here."""
    from logctl.local.apache import installed, jdk
    from logctl.local.jvm.kafka_jars import distribution_jars

    jdk()
    if kafka_home is not None:
        distribution_jars(Path(kafka_home))
    elif installed(version) is None:
        from logctl.cli.local.engine import fetch_with_progress

        fetch_with_progress(version)


def _report_running(folder: Path) -> None:
    for node in local_nodes.nodes_in(folder):
        if not node.is_running:
            continue
        where = f" at {', '.join(node.addresses)}" if node.addresses else ""
        sentence = f"node {node.node_id} is already {node.state}{where} (process {node.pid}, data in {node.log_dir})"
        print(sentence, file=sys.stderr)


# -- single nodes ------------------------------------------------------------------------------------------------------


def start_member(folder: Path, node_id: int, asked: StartFlags, detach: bool, wait_s: float) -> None:
    """Start one node of a folder that is down, as the others were started."""
    from logctl.cli.shell.output import note

    wanted = _wanted(folder, asked, ApacheFlags())
    ids = [member.node_id for member in wanted.layout.members]
    if node_id not in ids:
        raise no_such_node(folder, node_id, ids)
    wanted = wanted._replace(members=[member for member in wanted.members if member.node_id == node_id])
    if not wanted.members:
        note(f"node {node_id} is already running")
    if wanted.members and detach:
        _start_in_background(folder, wanted, wait_s)
    elif wanted.members:
        _run_members(folder, wanted)


def start_by_config(
    config: str, settings: Sequence[ConfigFileEntry], form: str, flags: ApacheFlags, *, translate: bool
) -> None:
    """Run the node of a config file with Apache Kafka, in the foreground. `translate`: the file is a logctl node's."""
    from logctl.local.apache.by_config import ConfiguredNode, start_lock_of
    from logctl.local.apache.cluster import ApacheNodes
    from logctl.local.apache.tiering import refuse_untranslated

    laid = _by_config(config, settings, flags, translate=translate)
    refuse_untranslated(laid.settings)
    log_dir = laid.log_dirs[0]
    if not laid.cluster_id:
        raise UsageError(
            f"{log_dir} has no meta.properties",
            "format the log directory with `logctl node format --engine apache --config FILE`",
        )
    have_artifacts(laid.version, laid.kafka_home)
    log_event, lock, node_id = _log_to_stderr(form), start_lock_of(log_dir), laid.members[0].node_id
    laid = replace(laid, write_line=lambda line: log_event("kafka", line, node_id))
    nodes = ApacheNodes(log_dir if lock else log_dir.parent, laid, log_event, logs_to_files=False, lock=lock)
    try:
        attend(nodes, laid.members)
    finally:
        if isinstance(node := nodes.started.get(node_id), ConfiguredNode):
            node.clean_up()


def format_by_config(
    config: str, cluster_id: str | None, settings: Sequence[ConfigFileEntry], flags: ApacheFlags, options: Sequence[str]
) -> None:
    """Let Apache's own tool prepare the directories of a config file. `options`: more arguments of that tool."""
    from logctl.cli.shell.output import note, warn
    from logctl.common.private_folders import close_all_if_unused

    laid = _by_config(config, settings, flags)
    log_dir = laid.log_dirs[0]
    properties = local_nodes.read_properties(log_dir / "meta.properties")
    _refuse_another(log_dir, properties, cluster_id)
    if properties:
        owner = f"node {properties.get('node.id')} of cluster {properties.get('cluster.id')}"
        note(f"{log_dir} was already formatted for {owner}")
        return
    have_artifacts(laid.version, laid.kafka_home)
    cluster_id = cluster_id or _new_id()
    if any(option.startswith("--add-scram") for option in options):
        for warning in close_all_if_unused(dict.fromkeys([*laid.log_dirs, laid.metadata_dir])):
            warn(warning)
    laid.format(cluster_id, options)
    note(f"{log_dir} is formatted for node {laid.members[0].node_id} of cluster {cluster_id}")


def format_folder(folder: Path, cluster_id: str | None, asked: StartFlags, flags: ApacheFlags) -> None:
    """Prepare the directories of all nodes of a folder that is new; `logctl up` then starts them as asked for here."""
    from logctl.cli.shell.output import note
    from logctl.local.apache.cluster import ApacheNodes

    log_dir = local_nodes.log_dir_of(folder, 1)
    _refuse_another(log_dir, local_nodes.read_properties(log_dir / "meta.properties"), cluster_id)
    wanted = _wanted(folder, asked, checked_for_tier(folder, "apache", flags, asked), cluster_id)
    ApacheNodes(folder, wanted.layout, lambda kind, sentence, node_id: note(sentence), logs_to_files=False).prepare(
        wanted.members
    )
    save(folder, wanted.options)


def _refuse_another(log_dir: Path, properties: Mapping[str, str], cluster_id: str | None) -> None:
    theirs = properties.get("cluster.id")
    if theirs and cluster_id and theirs != cluster_id:
        raise UsageError(
            f"{log_dir} belongs to cluster {theirs}, not to cluster {cluster_id}",
            "nothing was changed; check the value of --cluster-id, or use an empty log directory",
        )


def _by_config(
    config: str, settings: Sequence[ConfigFileEntry], flags: ApacheFlags, *, translate: bool = False
) -> ByConfig:
    from logctl.engine.config.config_file import read_config
    from logctl.local.apache.by_config import ByConfig
    from logctl.local.apache.tiering import default_version
    from logctl.local.apache.translation import for_apache

    asked = wish(None, (), flags)
    entries = [*read_config(config), *settings]
    if not translate:
        return ByConfig.of(entries, asked.version, asked.kafka_home, asked.heap)
    laid = ByConfig.checked(for_apache(entries), asked.version, asked.kafka_home, asked.heap)
    version = asked.version or default_version(laid.settings, laid.metadata_dir) or laid.version
    return with_tier(replace(laid, version=version))


# -- log ---------------------------------------------------------------------------------------------------------------


def _log_to_stderr(form: str) -> LogEvent:
    from logctl.common.process_log import ProcessLog

    node_log = ProcessLog(sys.stderr, form)

    def write_entry(kind: str, sentence: str, node_id: int) -> None:
        node_log.log_event(kind, sentence, **({"node": node_id} if node_id else {}))

    return write_entry


def log_to_files(folder: Path, node_ids: Sequence[int], form: str) -> LogEvent:
    """Each node's entries go to its own file; what concerns all of them to every file."""
    from logctl.common.process_log import ProcessLog
    from logctl.local.apache.cluster import log_file_of

    def write_entry(kind: str, sentence: str, node_id: int) -> None:
        for one in [node_id] if node_id else node_ids:
            path = log_file_of(local_nodes.log_dir_of(folder, one))
            try:
                with path.open("a", encoding="utf-8") as file:
                    ProcessLog(file, form).log_event(kind, sentence)
            except OSError as error:
                raise OperationFailed(f"cannot write the log file {path}: {error.strerror}") from error

    return write_entry


# -- down --------------------------------------------------------------------------------------------------------------


def stop_nodes(nodes: Sequence[LocalNode], timeout_s: float) -> None:
    """Stop running nodes of Apache Kafka in order, whichever process started them, and report it."""
    from logctl.cli.shell.output import note
    from logctl.local.apache import cluster

    for node in nodes:
        _write_down(node, "Stopping cleanly (logctl)")

    def report(node: LocalNode, took_s: float) -> None:
        _write_down(node, f"Node {node.node_id} stopped cleanly in {took_s:.1f} s")
        note(f"node {node.node_id} (process {node.pid}) stopped in {took_s:.1f} s")

    cluster.stop(nodes, timeout_s, report, progress=note)


def _write_down(node: LocalNode, sentence: str) -> None:
    from logctl.common.process_log import ProcessLog

    if node.diary:
        try:
            with open(node.diary, "a", encoding="utf-8") as file:
                ProcessLog(file).log_event("stop", sentence)
        except OSError:
            pass  # a node stops even if its log cannot be written


class _Signals:
    """SIGINT, SIGTERM and SIGHUP, kept until they are handled."""

    def __enter__(self) -> _Signals:
        self._asked = ""
        self._before = {number: signal.signal(number, self._take) for number in _ENDING}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def asked(self) -> str:
        """The name of the signal, with 'again' behind it when there was more than one."""
        return self._asked

    def _take(self, number: int, frame: FrameType | None) -> None:
        name = signal.Signals(number).name
        self._asked = f"{name} again" if self._asked else name


_ENDING: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
