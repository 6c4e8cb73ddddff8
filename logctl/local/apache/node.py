"""One Apache Kafka process: its settings, its directory, its start and its end.

`server.properties` is written at every start, and the storage is formatted at the first. The paths of a node's files
are a `NodeFiles`: by default all in one directory of the node, for a cluster beside the log directories (cluster.py),
for a config file in the log directory (by_config.py).
"""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import OperationFailed
from logctl.common.files.properties import escaped
from logctl.common.identifiers import new_cluster_id
from logctl.common.ports import refuse_taken
from logctl.common.system.private_folders import make_private_folder, open_private
from logctl.local.apache.flush_journals import replay_flush_journals
from logctl.local.apache.scripts import run_tool
from logctl.local.jvm.jdk import java_command, java_environment, performance_flags
from logctl.local.jvm.kafka_jars import VERSION, artifacts
from logctl.local.jvm.reasons import decisive_line, failure_line
from logctl.local.local_nodes import write_private
from logctl.local.probe import answers
from logctl.security.exposure import protocols_of

BOTH: Final = ("broker", "controller")
MAIN_CLASS: Final = "kafka.Kafka"
JVM_FLAGS: Final = ("-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20")
_CONSOLE: Final = """\
appender.out.type = Console
"""
_ROLLING: Final = """\
appender.out.type = RollingFile
appender.out.fileName = {path}
appender.out.filePattern = {pattern}.%i
appender.out.policies.type = Policies
appender.out.policies.size.type = SizeBasedTriggeringPolicy
appender.out.policies.size.size = {size_mb}MB
appender.out.strategy.type = DefaultRolloverStrategy
appender.out.strategy.max = {kept}
"""
_LOG4J_PROPERTIES: Final = """\
rootLogger.level = INFO
rootLogger.appenderRef.out.ref = out
{appender}appender.out.name = out
appender.out.layout.type = PatternLayout
appender.out.layout.pattern = [%d] %p %m (%c)%n
"""
_ALONE: Final = (
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
    "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.min.isr",
)
_COPIES: Final = (
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "share.coordinator.state.topic.replication.factor",
)
_COPIES_IN_SYNC: Final = (
    "min.insync.replicas",
    "transaction.state.log.min.isr",
    "share.coordinator.state.topic.min.isr",
)


class NodeFiles(NamedTuple):
    """The files of a node. `output`: of the JVM itself. `log`: what Kafka logs; the same file, unless the log is
    rolled."""

    properties: Path
    logging: Path
    output: Path
    log: Path
    data: Path

    @classmethod
    def inside(cls, directory: Path) -> NodeFiles:
        """Everything in one directory, the log directory in `data`."""
        log = directory / "node.log"
        return cls(directory / "server.properties", directory / "log4j2.properties", log, log, directory / "data")

    @property
    def log_is_rolled(self) -> bool:
        return self.log != self.output


@dataclass
class ApacheNode:
    """One process: broker and controller (KRaft, static voters) unless `roles` or `settings` differ.

    `port` is for clients, `controller_port` for the quorum, both on `host`. `brokers`: their number in the cluster,
    from which replication factors follow. `settings` have Apache's names and take precedence over what is derived here.
    With `dies_with_parent` the kernel kills the process when this process ends.
    """

    directory: Path
    port: int
    controller_port: int
    settings: Mapping[str, str] = field(default_factory=dict)
    node_id: int = 1
    cluster_id: str = ""
    voters: str = ""
    host: str = "127.0.0.1"
    heap: str = "1g"
    jvm_flags: Sequence[str] = JVM_FLAGS
    kafka_home: Path | None = None
    version: str = VERSION
    dies_with_parent: bool = False
    process: subprocess.Popen[bytes] | None = None
    roles: Sequence[str] = BOTH
    brokers: int = 0
    files: NodeFiles | None = None

    @property
    def address(self) -> str:
        """The address for clients, or for the quorum without broker role."""
        return f"{self.host}:{self.port if 'broker' in self.roles else self.controller_port}"

    @property
    def paths(self) -> NodeFiles:
        return self.files or NodeFiles.inside(self.directory)

    @property
    def data(self) -> Path:
        return self.paths.data

    @property
    def log(self) -> Path:
        return self.paths.log

    @property
    def pid(self) -> int:
        assert self.process is not None, "the node was not started"
        return self.process.pid

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    # -- settings ------------------------------------------------------------------------------------------------------

    def properties(self) -> dict[str, str]:
        """The content of `server.properties`: derived values, with `settings` over them."""
        derived = {
            "process.roles": ",".join(self.roles),
            "node.id": str(self.node_id),
            **self._listeners(),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "log.dirs": str(self.data),
            **self._quorum(),
            **self._copies(),
        }
        return derived | dict(self.settings)

    def _listeners(self) -> dict[str, str]:
        clients = f"PLAINTEXT://{self.host}:{self.port}"
        quorum = f"CONTROLLER://{self.host}:{self.controller_port}"
        if "broker" not in self.roles:
            return {"listeners": quorum}
        return {
            "listeners": f"{clients},{quorum}" if "controller" in self.roles else clients,
            "advertised.listeners": clients,
        }

    def _quorum(self) -> dict[str, str]:
        alone_votes = f"{self.node_id}@{self.host}:{self.controller_port}"
        return {"controller.quorum.voters": self.voters or alone_votes}

    def _copies(self) -> dict[str, str]:
        if self.brokers > 1:
            copies, in_sync = str(min(3, self.brokers)), "2" if self.brokers > 2 else "1"
            return dict.fromkeys(_COPIES, copies) | dict.fromkeys(_COPIES_IN_SYNC, in_sync)
        return {} if self.voters and not self.brokers else dict.fromkeys(_ALONE, "1")

    # -- start and stop ------------------------------------------------------------------------------------------------

    @property
    def is_formatted(self) -> bool:
        return (self.data / "meta.properties").exists()

    def format(self, options: Sequence[str] = (), timeout_s: float | None = None) -> None:
        """Prepare the data directory with the cluster id, unless it already belongs to a cluster. `options`: more
        arguments of kafka-storage; they may hold credentials, and are passed on stdin."""
        if self.is_formatted:
            return
        self.write_files()
        identity = self.cluster_id or new_cluster_id()
        properties = str(self.paths.properties)
        storage = ["format", "-t", identity, "-c", properties, *(["@/dev/stdin"] if options else [])]
        lines = "".join(f"{option}\n" for option in options)
        done = run_tool(
            "kafka.tools.StorageTool",
            *storage,
            timeout_s=timeout_s,
            stdin=lines,
            version=self.version,
            kafka_home=self.kafka_home,
            umask=0o077,
        )
        if done.code != 0:
            raise OperationFailed(f"Apache Kafka could not format {self.data}: {decisive_line(done.stderr)}")

    def launch(self) -> None:
        """Start the JVM; check `answers` and `why_ended` afterwards. Raises UsageError when a port is in use."""
        assert not self.running, "the node is already running"
        self.write_files()
        self.refuse_taken_ports()
        replay_flush_journals(self.properties().get("log.dirs", ""))
        paths = self.paths
        mark_start(paths.log)
        with open(paths.output, "wb" if paths.log_is_rolled else "ab", opener=open_private) as output:
            self.process = self._spawn(output.fileno())

    def _spawn(self, output: int) -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            self._command(), stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True,
            env=java_environment(), umask=0o077,
        )  # fmt: skip

    def answers(self, timeout_s: float = 2.0) -> bool:
        settings, port = self.properties(), self.address.rpartition(":")[2]
        at_port = (text.strip() for text in settings.get("listeners", "").split(",") if text.endswith(f":{port}"))
        name = next(at_port, "").partition("://")[0].upper()
        return answers(self.address, timeout_s, has_tls=protocols_of(settings).get(name, name).endswith("SSL"))

    def why_ended(self) -> str:
        """The decisive line in the log of the last run."""
        return why_failed(self.paths) or decisive_line(_last_run(self.paths.log))

    def kill(self) -> None:
        """SIGKILL, and wait until the process is gone."""
        assert self.process is not None, "the node was not started"
        if self.running:
            self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def write_files(self) -> None:
        """Write the files that the JVM reads: its settings, and the configuration of its log."""
        paths = self.paths
        for path in (paths.properties, paths.logging, paths.output, paths.log):
            make_private_folder(path.parent)
        lines = [f"{name}={escaped(value)}\n" for name, value in self.properties().items()]
        write_private(paths.properties, "".join(lines))
        write_private(paths.logging, self._log4j_properties())

    def _log4j_properties(self) -> str:
        paths = self.paths
        log = escaped(str(paths.log))
        size_mb, kept = (5, 1) if paths.log.parent == paths.data else (20, 5)  # the data's disk is for records
        rolling = _ROLLING.format(path=log, pattern=log.replace("%", "%%"), size_mb=size_mb, kept=kept)
        return _LOG4J_PROPERTIES.format(appender=rolling if paths.log_is_rolled else _CONSOLE)

    def refuse_taken_ports(self) -> None:
        """Raises UsageError when a port of this node is in use."""
        if "broker" in self.roles:
            refuse_taken(self.port, host=self.host)
        if "controller" in self.roles:
            refuse_taken(
                self.controller_port,
                f"stop the program that uses port {self.controller_port}: the controller quorum needs this port",
                self.host,
            )

    def _command(self) -> list[str]:
        logging = f"-Dlog4j2.configurationFile={self.paths.logging}"
        jars = artifacts(self.version, kafka_home=self.kafka_home)
        jvm = java_command(self.heap, jars, [*self.jvm_flags, logging])
        command = [*jvm, MAIN_CLASS, str(self.paths.properties)]
        return ending_with_parent(command) if self.dies_with_parent else command


def ending_with_parent(command: list[str]) -> list[str]:
    """The command, so that the kernel kills its process when this one ends; unchanged without setpriv."""
    guard = shutil.which("setpriv")
    return [guard, "--pdeathsig", "KILL", *command] if guard else command


# -- the log of one run ------------------------------------------------------------------------------------------------

_START: Final = b"-- start of a run --\n"
_LOOK_BACK_BYTES: Final = 4 << 20


def mark_start(log: Path) -> None:
    """Mark the beginning of a run, so that `why_ended` ignores earlier ones."""
    with open(log, "ab", opener=open_private) as file:
        file.write(_START)


def why_failed(paths: NodeFiles) -> str | None:
    """Return the failure of the last run, from the JVM's output or else from Kafka's log; None without a failure."""
    return failure_line(_last_run(paths.output)) or failure_line(_last_run(paths.log))


def _last_run(path: Path) -> str:
    try:
        with path.open("rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - _LOOK_BACK_BYTES))
            text = file.read()
    except OSError:
        return ""
    return text.rpartition(_START)[2].decode(errors="replace")


def flags_of_environment() -> list[str]:
    """Flags for the JVM from the variables of Apache's scripts: KAFKA_JVM_PERFORMANCE_OPTS instead of ours, and
    KAFKA_OPTS."""
    return performance_flags(default=JVM_FLAGS) + shlex.split(os.environ.get("KAFKA_OPTS", ""))
