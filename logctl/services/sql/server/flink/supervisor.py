"""The JVM of a local Flink: its settings, its readiness, and the cause of its end.

Jobs live as long as the JVM, so each start begins with an empty working folder.
"""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.detached import describe_exit
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.properties import escaped
from logctl.local.jvm.jdk import java_command
from logctl.local.jvm.reasons import decisive_line, failure_line
from logctl.local.local_nodes import write_private
from logctl.local.services import DEFAULT_IDENTITIES
from logctl.security.secrets import HIDDEN
from logctl.services.runtime.jvm_supervisor import JvmSupervisor, jvm_flags
from logctl.services.runtime.listening import listening_socket, local_url
from logctl.services.runtime.process import Service

_LOOPBACK: Final = "127.0.0.1"
_MAIN_SOURCE: Final = Path(__file__).with_name("LocalFlink.java")
_READY: Final = re.compile(r"^READY gateway port (\d+), JobManager port (\d+)")
_SECRET_OPTION: Final = re.compile(r"(properties\.(?:sasl\.jaas\.config|ssl\.keystore\.key)'?\s*=\s*).*")
_SETTING_NAME: Final = re.compile(r"[\w.-]+", re.ASCII)
_OPENED_PACKAGES: Final = (
    "lang", "lang.reflect", "net", "io", "nio", "text", "time", "util", "util.concurrent", "util.concurrent.atomic",
    "util.concurrent.locks",
)  # fmt: skip
_MANAGED_MIB_PER_SLOT: Final = 128
"""For sorting and joining in ad-hoc queries. It is allocated only while it is used."""
_STOP_S: Final = 20.0
_LISTENERS: Final = {
    "rest.address": _LOOPBACK,
    "rest.bind-address": _LOOPBACK,
    "rest.bind-port": "0",
    "jobmanager.rpc.address": _LOOPBACK,
    "jobmanager.bind-host": _LOOPBACK,
    "taskmanager.host": _LOOPBACK,
    "taskmanager.bind-host": _LOOPBACK,
}
_LOG4J: Final = """\
rootLogger.level = WARN
rootLogger.appenderRef.out.ref = out
appender.out.type = Console
appender.out.name = out
appender.out.layout.type = PatternLayout
appender.out.layout.pattern = %p %m (%c{1})%n
"""
_QUIET_LOGGERS: Final = (
    "runtime.security.token", "runtime.webmonitor.WebMonitorUtils", "metrics.MetricGroup", "runtime.metrics",
    "table.factories.WorkflowSchedulerFactoryUtil", "connector.kafka.source.KafkaSourceBuilder",
)  # fmt: skip
"""Their warnings come with every start, session or job."""


class FlinkSetup(NamedTuple):
    """`settings`: the operator's. `slots`: how many jobs with a parallelism of 1 can run at the same time."""

    jars: Sequence[Path]
    port: int
    heap: str
    slots: int
    settings: Mapping[str, str]


def parse_flink_settings(pairs: Sequence[str]) -> dict[str, str]:
    """From NAME=VALUE. Raises UsageError."""
    settings = {}
    for name, equals, value in (pair.partition("=") for pair in pairs):
        if not equals or not _SETTING_NAME.fullmatch(name):
            raise UsageError(f"-c {name!r} does not have the form name=value", "example: -c parallelism.default=2")
        if name in _LISTENERS or name in ("rest.port", "execution.target") or name.startswith("sql-gateway.endpoint."):
            raise UsageError(
                f"the setting {name} cannot be changed: a local Flink has no login, and listens on loopback only",
                "choose the port of the Flink SQL gateway with --port",
            )
        if name == "taskmanager.numberOfTaskSlots":
            hint = "set the number of Flink task slots with --slots"
            raise UsageError(f"the option -c does not accept the Flink setting {name}", hint)
        settings[name] = value
    return settings


def flink_settings(setup: FlinkSetup, work: Path) -> dict[str, str]:
    derived = {
        "taskmanager.numberOfTaskSlots": str(setup.slots),
        "taskmanager.memory.managed.size": f"{setup.slots * _MANAGED_MIB_PER_SLOT}m",
        "execution.checkpointing.dir": (work / "checkpoints").as_uri(),
        "io.tmp.dirs": str(work),
        "web.submit.enable": "false",
        "slot.request.timeout": "20s",
        "heartbeat.timeout": "1d",  # both sides are in one JVM, and a laptop may sleep
    }
    return derived | dict(setup.settings) | _LISTENERS


def run_flink(service: Service, setup: FlinkSetup) -> None:
    """Returns after an orderly stop. Raises OperationFailed if the first start fails."""
    listening_socket(_LOOPBACK, setup.port).close()
    # Each instance has its own jobs, so no two instances are interchangeable.
    is_default = service.name == DEFAULT_IDENTITIES["flink"] or service.data is not None
    service.identify(DEFAULT_IDENTITIES["flink"] if is_default else service.name, {})
    supervisor = JvmSupervisor(service, "Flink's JVM", _STOP_S)
    if service.has_metrics:
        from logctl.services.sql.server.flink.metrics import FlinkMetrics

        service.metrics = FlinkMetrics(supervisor)

    def run_once() -> str:
        nonlocal setup
        jvm = _FlinkJvm(service, setup, supervisor)
        cause = jvm.run()
        if not service.stopping.is_set() and not service.was_ready:
            hint = f"read Flink's log with `logctl service logs {service.name}`"
            raise OperationFailed(
                f"Flink ended while it was starting: {cause}",
                "install a JDK: Flink needs more than a Java runtime" if "jdk.compiler" in cause else hint,
            )
        setup = setup._replace(port=jvm.port or setup.port)
        return cause

    service.wait_for_cluster()
    advice = "Flink has exited, so all Flink jobs are lost; logctl restarts Flink automatically"
    supervisor.supervise(run_once, advice, "its jobs are lost; restarting")


class _FlinkJvm:
    """One run of the JVM. `port`: of the gateway, once it listens."""

    def __init__(self, service: Service, setup: FlinkSetup, supervisor: JvmSupervisor) -> None:
        self._supervisor = supervisor
        self._service = service
        self._setup = setup
        self._work = service.folder / "work"
        self.port = 0

    def run(self) -> str:
        """Returns the cause of the JVM's end."""
        shutil.rmtree(self._work, ignore_errors=True)
        self._work.mkdir(mode=0o700)
        try:
            code, output = self._supervisor.run(self._command(), self._take_line, self._watch)
        finally:
            shutil.rmtree(self._work, ignore_errors=True)  # the graphs of jobs hold the cluster's login
        if code < 0:
            return describe_exit(code)
        if self.port:  # earlier errors are those of jobs
            return _concealed(failure_line(output.rpartition("\n")[2]) or describe_exit(code))
        return decisive_line(output)

    def _command(self) -> list[str]:
        logging, file = self._work / "log4j2.properties", self._work / "flink.properties"
        quiet = (
            f"logger.quiet{number}.name = org.apache.flink.{name}\nlogger.quiet{number}.level = ERROR\n"
            for number, name in enumerate(_QUIET_LOGGERS)
        )
        write_private(logging, _LOG4J + "".join(quiet))
        settings = flink_settings(self._setup, self._work)
        write_private(file, "".join(f"{name}={escaped(value)}\n" for name, value in settings.items()))
        flags = [f"-Djava.io.tmpdir={self._work}", "-Duser.timezone=UTC"]
        flags += [f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in _OPENED_PACKAGES]
        command = java_command(self._setup.heap, self._setup.jars, jvm_flags(logging, flags))
        return [*command, str(_MAIN_SOURCE), str(file), str(self._setup.port)]

    def _watch(self, process: subprocess.Popen[bytes]) -> None:
        is_announced = False
        while self._supervisor.keeps_running():
            if self.port and not is_announced:
                is_announced = True
                self._service.report_problem(None)
                self._service.ready(local_url(_LOOPBACK, self.port))

    def _take_line(self, line: str) -> None:
        self._service.log("flink", _concealed(line))
        if not self.port and (match := _READY.match(line)):
            self._supervisor.status_url = local_url(_LOOPBACK, int(match[2]))
            self.port = int(match[1])


def _concealed(line: str) -> str:
    """Flink logs the options of a table that it cannot create."""
    return _SECRET_OPTION.sub(rf"\g<1>{HIDDEN}", line)
