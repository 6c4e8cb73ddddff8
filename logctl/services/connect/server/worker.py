"""The JVM of a Connect worker: its command line, its readiness, and the cause of its end."""

from __future__ import annotations

import re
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
from logctl.local.jvm.jdk import java_command
from logctl.local.jvm.reasons import failure_line
from logctl.local.local_nodes import write_private
from logctl.security.http_json import basic_authorization
from logctl.security.secrets import HIDDEN, Secret
from logctl.services.connect.server.mirror_guard import refuse_mirrored_topics
from logctl.services.connect.server.plugins import installed_plugins
from logctl.services.connect.server.rest_logins import PASSWORDS_FILE, write_logins
from logctl.services.connect.server.settings import (
    escaped_name,
    is_secret_setting,
    listeners_in,
    requires_passwords,
    worker_identity,
    worker_properties,
)
from logctl.services.connect.server.topic_watch import TopicWatch
from logctl.services.runtime.jvm_supervisor import JvmSupervisor, jvm_flags
from logctl.services.runtime.listening import listening_socket, local_url
from logctl.services.runtime.process import Service

PLUGINS_FILE: Final = "plugins.txt"
"""In the service's folder: the folder of the worker's plugins."""
_MAIN_CLASS: Final = "org.apache.kafka.connect.cli.ConnectDistributed"
_REGISTRY_LOGIN_SOURCE: Final = Path(__file__).with_name("RegistryLogin.java")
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
_STOP_S: Final = 30.0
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
    `embedded_secrets`: the passwords inside the values of settings, such as URLs. `passwords`: by user, for the REST
    API. `registry_config`: the client properties of the registry that converters log in to."""

    settings: Mapping[str, str]
    bootstrap: str
    security: Mapping[str, str]
    jars: Sequence[Path]
    plugins: Path
    heap: str
    log_level: str
    embedded_secrets: Collection[str] = ()
    passwords: Mapping[str, Secret] = {}
    registry_config: Path | None = None


def run_worker(service: Service, setup: WorkerSetup) -> None:
    """Run the worker until an orderly stop. Raises OperationFailed if the first start fails although the cluster
    answers."""
    for listener in listeners_in(setup.settings):
        listening_socket(listener.host, listener.port).close()
    write_private(service.folder / PLUGINS_FILE, str(setup.plugins))
    service.identify(*worker_identity(setup.settings))
    supervisor = JvmSupervisor(service, "the Connect worker's JVM", _STOP_S)
    if user := next(iter(setup.passwords), None):
        supervisor.status_headers = basic_authorization(f"{user}:{setup.passwords[user].reveal()}")
    if service.has_metrics:
        from logctl.services.connect.server.metrics import ConnectMetrics

        service.metrics = ConnectMetrics(supervisor)

    def run_once() -> str:
        nonlocal setup
        jvm = _WorkerJvm(service, setup, len(service.wait_for_cluster().brokers), supervisor)
        refuse_mirrored_topics(service, worker_identity(setup.settings)[1])
        cause = jvm.run()
        if not service.stopping.is_set() and not service.was_ready and _cluster_answers(service):
            raise OperationFailed(
                f"the Connect worker ended while it was starting: {cause}",
                f"read the Connect worker's log with `logctl service logs {service.name}`",
            )
        setup = setup._replace(settings={**setup.settings, "listeners": ",".join(map(str, jvm.listeners))})
        return cause

    supervisor.supervise(run_once, "logctl restarts the Connect worker's JVM automatically", "restarting it")


def _cluster_answers(service: Service) -> bool:
    try:
        service.cluster_metadata()
    except Unreachable, DeadlineExceeded:
        return False
    return True


class _WorkerJvm:
    """One run of the JVM. It is ready once its log reports both the REST API and the first assignment: a request to
    /health could need a login that the supervisor does not have."""

    def __init__(self, service: Service, setup: WorkerSetup, brokers: int, supervisor: JvmSupervisor) -> None:
        self._supervisor = supervisor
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
        lines = (f"{escaped_name(name)}={escaped(value)}\n" for name, value in self._properties.items())
        write_private(file, "".join(lines))
        try:
            code, output = self._supervisor.run(
                [*self._command(), _MAIN_CLASS, str(file)], self._take_line, self._watch
            )
        finally:
            file.unlink(missing_ok=True)
            file.with_name(PASSWORDS_FILE).unlink(missing_ok=True)
        if fatal := _FATAL.search(output):
            failure = failure_line(output[fatal.start() :])
        else:
            failure = None if code < 0 else failure_line(output) or output.rpartition("\n")[2]
        return self._concealed(failure or describe_exit(code))

    def _command(self) -> list[str]:
        logging = self._service.folder / "log4j2.properties"
        write_private(logging, _LOG4J.format(level=self._setup.log_level.upper()))
        endpoint = self._setup.security.get("sasl.oauthbearer.token.endpoint.url")
        flags = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={endpoint}"] if endpoint else []
        flags += [write_logins(self._service.folder, self._setup.passwords)] if self._setup.passwords else []
        command = java_command(self._setup.heap, self._setup.jars, jvm_flags(logging, flags))
        registry = self._setup.registry_config
        return command if registry is None else [*command, str(_REGISTRY_LOGIN_SOURCE), str(registry)]

    def _watch(self, process: subprocess.Popen[bytes]) -> None:
        while self._awaited and self._supervisor.keeps_running() and not self._has_failed:
            pass
        if not self._awaited and self._supervisor.keeps_running(0) and not self._has_failed:
            self._serve()
        if self._has_failed:
            with suppress(subprocess.TimeoutExpired):
                process.wait(_STACK_TRACE_S)
            process.kill()

    def _serve(self) -> None:
        scheme, host, port = self.listeners[0]
        url = local_url(host, port, has_tls=scheme == "https")
        watch = TopicWatch(worker_identity(self._setup.settings)[1], url)
        self._service.report_problem(None)
        self._check_topics(watch)
        self._supervisor.status_url = self._open_url()
        self._service.ready(url)
        checked_s = time.monotonic()
        while self._supervisor.keeps_running() and not self._has_failed:
            if time.monotonic() - checked_s > _TOPIC_CHECK_INTERVAL_S:
                self._check_topics(watch)
                checked_s = time.monotonic()

    def _open_url(self) -> str | None:
        """Of a listener that needs neither a certificate nor a password that the supervisor lacks."""
        urls = [local_url(host, port) for scheme, host, port in self.listeners if scheme == "http" and port]
        return urls[0] if urls and (self._setup.passwords or not requires_passwords(self._setup.settings)) else None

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
