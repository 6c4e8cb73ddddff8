"""Supervises the JVM of a Connect worker: starts it, copies its log, restarts it after a crash, and stops it."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from logctl.client.routing import Cluster
from logctl.common.detached import describe_exit
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.common.files.properties import escaped
from logctl.local.jvm.jdk import java_command, performance_flags
from logctl.local.jvm.reasons import failure_line
from logctl.local.jvm.relay import OutputRelay
from logctl.local.jvm.watchdog import start_watched
from logctl.local.local_nodes import write_private
from logctl.security.secrets import HIDDEN
from logctl.services.connect.server.plugins import installed_plugins
from logctl.services.connect.server.settings import (
    is_secret_setting,
    listeners_in,
    requires_passwords,
    worker_identity,
    worker_properties,
)
from logctl.services.connect.server.topic_watch import TopicWatch
from logctl.services.runtime.jvm_state import SupervisedJvm
from logctl.services.runtime.listening import listening_socket, local_url
from logctl.services.runtime.process import Problem, Service

PLUGINS_FILE: Final = "plugins.txt"
"""In the service's folder: the folder of the worker's plugins."""
_MAIN_CLASS: Final = "org.apache.kafka.connect.cli.ConnectDistributed"
_LISTENING: Final = re.compile(r"^INFO REST server listening at \S+:(\d+)/?,")
_READY_LINES: Final = ("REST resources initialized", "Finished starting connectors and tasks")
_READ_REQUEST: Final = re.compile(r'^INFO \S+ - \S+ \[[^]]*\] "GET ')
_FATAL: Final = re.compile(
    r"^ERROR (\[Worker .*\] )?(Uncaught exception in herder work thread|Stopping due to error)", re.MULTILINE
)
"""After these lines the JVM serves nothing, but its shutdown hook waits a minute for the failed thread."""
_STACK_TRACE_S: Final = 1.0
_TOPIC_CHECK_INTERVAL_S: Final = 10.0
_TOPIC_CHECK_TIMEOUT_S: Final = 3.0
_POLL_S: Final = 0.1
_STOP_S: Final = 30.0
_MAX_PAUSE_S: Final = 30.0
_STABLE_S: Final = 60.0
_LOG4J: Final = """\
rootLogger.level = {level}
rootLogger.appenderRef.out.ref = out
logger.herder.name = org.apache.kafka.connect.runtime.distributed.DistributedHerder
logger.herder.level = INFO
logger.rest.name = org.apache.kafka.connect.runtime.rest.RestServer
logger.rest.level = INFO
logger.jersey.name = org.glassfish.jersey
logger.jersey.level = ERROR
appender.out.type = Console
appender.out.name = out
appender.out.layout.type = PatternLayout
appender.out.layout.pattern = %p %X{{connector.context}}%m (%c{{1}})%n
"""


class WorkerSetup(NamedTuple):
    """`settings`: the operator's, with `listeners`. `security`: client properties for the cluster.
    `embedded_secrets`: the passwords inside the values of settings, such as URLs."""

    settings: Mapping[str, str]
    bootstrap: str
    security: Mapping[str, str]
    jars: Sequence[Path]
    plugins: Path
    heap: str
    log_level: str
    embedded_secrets: Collection[str] = ()


def run_worker(service: Service, setup: WorkerSetup) -> None:
    """Returns after an orderly stop. Raises OperationFailed if the first start fails although the cluster answers."""
    for listener in listeners_in(setup.settings):
        listening_socket(listener.host, listener.port).close()
    write_private(service.folder / PLUGINS_FILE, str(setup.plugins))
    service.identify(*worker_identity(setup.settings))
    supervised = SupervisedJvm()
    if service.has_metrics:
        from logctl.services.connect.server.metrics import ConnectMetrics

        service.metrics = ConnectMetrics(supervised)
    pause_s = 1.0
    while True:
        brokers = len(service.wait_for_cluster().brokers)
        begun_s = time.monotonic()
        jvm = _WorkerJvm(service, setup, brokers, supervised)
        cause = jvm.run()
        if service.stopping.is_set():
            return
        if not service.was_ready and _cluster_answers(service):
            raise OperationFailed(
                f"the Connect worker ended while it was starting: {cause}",
                f"read the Connect worker's log with `logctl service logs {service.name}`",
            )
        setup = setup._replace(settings={**setup.settings, "listeners": ",".join(map(str, jvm.listeners))})
        pause_s = 1.0 if time.monotonic() - begun_s > _STABLE_S else min(_MAX_PAUSE_S, pause_s * 2)
        service.not_ready()
        advice = "logctl restarts the Connect worker's JVM automatically"
        service.report_problem(Problem(f"the Connect worker's JVM ended: {cause}", advice))
        service.log("restart", f"The Connect worker's JVM ended ({cause}); restarting it in {pause_s:g} s")
        service.stopping.wait(pause_s)


def _cluster_answers(service: Service) -> bool:
    try:
        service.cluster_metadata()
    except (Unreachable, DeadlineExceeded):
        return False
    return True


class _WorkerJvm:
    """One run of the JVM. It is ready once its log reports both the REST API and the first assignment: a request to
    /health could need a login that the supervisor does not have."""

    def __init__(self, service: Service, setup: WorkerSetup, brokers: int, supervised: SupervisedJvm) -> None:
        self._supervised = supervised
        self._service = service
        self._setup = setup
        plugins = installed_plugins(setup.plugins)
        self._properties = worker_properties(setup.settings, setup.bootstrap, setup.security, brokers, plugins)
        self._secrets = {text for name, text in self._properties.items() if is_secret_setting(name) and len(text) > 5}
        self._secrets |= {text for text in setup.embedded_secrets if len(text) > 5}
        self._awaited = set(_READY_LINES)
        self._has_failed = False
        self.listeners = listeners_in(setup.settings)

    def run(self) -> str:
        """Returns the cause of the JVM's end."""
        file = self._service.folder / "worker.properties"
        lines = (f"{_escaped_name(name)}={escaped(value)}\n" for name, value in self._properties.items())
        write_private(file, "".join(lines))
        try:
            process = start_watched([*self._command(), _MAIN_CLASS, str(file)])
            self._supervised.note_start(process)
            assert process.stdin is not None
            assert process.stdout is not None
            with process.stdin:
                self._service.log("start", f"Started the Connect worker's JVM (process {process.pid})", pid=process.pid)
                relay = OutputRelay(process.stdout, self._take_line)
                code = self._wait(process)
        finally:
            file.unlink(missing_ok=True)
        output = relay.drain()
        if fatal := _FATAL.search(output):
            failure = failure_line(output[fatal.start() :])
        else:
            failure = None if code < 0 else failure_line(output) or output.rpartition("\n")[2]
        return self._concealed(failure or describe_exit(code))

    def _command(self) -> list[str]:
        logging = self._service.folder / "log4j2.properties"
        write_private(logging, _LOG4J.format(level=self._setup.log_level.upper()))
        flags = [*performance_flags(default=["-XX:+UseG1GC"]), "-XX:+ExitOnOutOfMemoryError"]
        flags.append(f"-Dlog4j2.configurationFile={logging}")
        if endpoint := self._setup.security.get("sasl.oauthbearer.token.endpoint.url"):
            flags.append(f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={endpoint}")
        flags += shlex.split(os.environ.get("KAFKA_OPTS", ""))
        return java_command(self._setup.heap, self._setup.jars, flags)

    def _wait(self, process: subprocess.Popen[bytes]) -> int:
        while self._awaited and self._keeps_running(process, _POLL_S):
            pass
        if not self._awaited and self._keeps_running(process, 0):
            self._serve(process)
        if self._has_failed:
            with suppress(subprocess.TimeoutExpired):
                process.wait(_STACK_TRACE_S)
            process.kill()
        process.terminate()
        with suppress(subprocess.TimeoutExpired):
            return process.wait(_STOP_S)
        self._service.log("stop", f"The Connect worker's JVM has not stopped in {_STOP_S:g} s; killing it")
        process.kill()
        return process.wait()

    def _keeps_running(self, process: subprocess.Popen[bytes], pause_s: float) -> bool:
        return not self._service.stopping.wait(pause_s) and process.poll() is None and not self._has_failed

    def _serve(self, process: subprocess.Popen[bytes]) -> None:
        scheme, host, port = self.listeners[0]
        url = local_url(host, port, has_tls=scheme == "https")
        watch = TopicWatch(worker_identity(self._setup.settings)[1], url)
        self._service.report_problem(None)
        self._check_topics(watch)
        self._supervised.status_url = self._open_url()
        self._service.ready(url)
        checked_s = time.monotonic()
        while self._keeps_running(process, _POLL_S):
            if time.monotonic() - checked_s > _TOPIC_CHECK_INTERVAL_S:
                self._check_topics(watch)
                checked_s = time.monotonic()

    def _open_url(self) -> str | None:
        """Of a listener that needs neither a certificate nor a password; the supervisor has neither."""
        urls = [local_url(host, port) for scheme, host, port in self.listeners if scheme == "http" and port]
        return urls[0] if urls and not requires_passwords(self._setup.settings) else None

    def _check_topics(self, watch: TopicWatch) -> None:
        """While the cluster does not answer, the last result holds."""
        with suppress(LogctlError), self._service.new_client() as client:
            self._service.report_problem(watch.check(Cluster(client), self._service.deadline(_TOPIC_CHECK_TIMEOUT_S)))

    def _take_line(self, line: str) -> None:
        if _FATAL.match(line):
            self._has_failed = True
        if not _READ_REQUEST.match(line):  # dashboards poll every second
            self._service.log("kafka", self._concealed(line))
        if not self._awaited:
            return
        if (match := _LISTENING.match(line)) and self.listeners[0].port == 0:
            self.listeners[0] = self.listeners[0]._replace(port=int(match[1]))
        self._awaited = {text for text in self._awaited if text not in line}

    def _concealed(self, text: str) -> str:
        for secret in self._secrets:
            text = text.replace(secret, HIDDEN)
        return text


def _escaped_name(name: str) -> str:
    return re.sub(r"[ \t=:#!]", r"\\\g<0>", escaped(name))
