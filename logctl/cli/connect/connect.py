"""logctl service connect run: Apache's distributed worker, set up from the context."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.cli.connect import plugin
from logctl.cli.connect.plugin import PluginFolder
from logctl.cli.service.run_command import ServiceCall, check_heap, service_command
from logctl.cli.shell.command import add_group
from logctl.cli.shell.output import warn
from logctl.common.errors import UsageError
from logctl.services.connect.server import KAFKA_VERSION

if TYPE_CHECKING:
    from logctl.services.runtime.process import ServiceMain

_Host = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS",
        help="Listen address of the Connect worker's REST API. Default: 127.0.0.1. "
        "A non-loopback address needs TLS and a login.",
    ),
]
_Port = Annotated[
    int | None,
    typer.Option(
        "--port",
        metavar="PORT",
        min=0,
        max=65535,
        help="Port of the Connect worker's REST API; 0 picks a free port. Default: 8083.",
    ),
]
_Settings = Annotated[
    list[str] | None,
    typer.Option("-c", metavar="NAME=VALUE", help="A Connect worker setting, by its Kafka name. May be repeated."),
]
_Config = Annotated[
    str | None,
    typer.Option(metavar="FILE", help="File of Connect worker settings; settings given with -c override the file."),
]
_Logins = Annotated[
    list[str] | None,
    typer.Option(
        "--login",
        metavar="USER=SOURCE",
        help="Require basic authentication for the REST API, and admit this user; repeatable. The password's source is "
        "env:NAME, file:PATH, keyring:SERVICE/USER or prompt:. Give all workers of a group the same logins.",
    ),
]
_RegistryConfig = Annotated[
    Path | None,
    typer.Option(
        metavar="FILE",
        help="File with schema.registry.url and basic.auth.user.info. Converters without a login of their own use this "
        "login at that URL. The file is read whenever a server asks for a login.",
    ),
]
_Heap = Annotated[str, typer.Option(metavar="SIZE", help="Maximum JVM heap of the Connect worker, such as 512m or 2g.")]
_LogLevel = Annotated[str, typer.Option(metavar="warn|info|debug", help="Log level of the worker and its connectors.")]
_Version = Annotated[
    str | None,
    typer.Option(metavar="X.Y.Z", help=f"Apache Kafka release of the Connect worker. Default: {KAFKA_VERSION}."),
]
_Home = Annotated[
    Path | None, typer.Option(metavar="DIR", help="Run the worker from this unpacked Apache Kafka distribution.")
]


def register(app: typer.Typer) -> None:
    """Add `logctl service connect`."""
    help_text = "Run Kafka Connect workers on this machine, and install plugins."
    plugin.register(add_group(app, "connect", help_text, run=run_command))


@service_command("connect")
def run_command(
    call: ServiceCall,
    host: _Host = None,
    port: _Port = None,
    logins: _Logins = None,
    registry_config: _RegistryConfig = None,
    settings: _Settings = None,
    config: _Config = None,
    plugins: PluginFolder = None,
    heap: _Heap = "1g",
    log_level: _LogLevel = "warn",
    kafka_version: _Version = None,
    kafka_home: _Home = None,
) -> ServiceMain:
    """Run a distributed worker of Apache's Kafka Connect for a cluster.

    The worker uses the cluster's TLS settings and login for itself and its connectors. Workers with the same group.id
    (logctl-connect by default) share their connectors. The worker needs Java 17, and Maven for the first start.

    \b
    Examples (a worker, a second worker of the same group, and a systemd unit for a worker of another group):
      logctl service connect run --detach
      logctl service connect run --detach --port 8084
      logctl service connect run -C prod -c group.id=billing --systemd-unit
    """
    from logctl.admin.contexts.java_properties import java_properties
    from logctl.cli.local.terminal import TERMINAL
    from logctl.cli.service.port_logins import api_passwords, secured_folder_of
    from logctl.local.folder_logins import registry_properties
    from logctl.local.jvm.install import jars_of
    from logctl.security.secret_sources import from_file
    from logctl.services.connect.model.masked_texts import embedded_secrets
    from logctl.services.connect.server.plugins import plugins_home
    from logctl.services.connect.server.rest_logins import with_basic_auth, with_extension
    from logctl.services.connect.server.setting_sources import read_settings
    from logctl.services.connect.server.settings import check_bootstrap, check_listeners, has_logins, with_listener
    from logctl.services.connect.server.worker import WorkerSetup, run_worker

    _check_jvm_options(heap, log_level, kafka_version, kafka_home)
    given = with_listener(read_settings(config, settings or (), call.ask, warn, embedded_secrets), host, port)
    if passwords := api_passwords(call, "connect", logins or (), has_other_login=has_logins(given)):
        given = with_basic_auth(given, os.environ.get("KAFKA_OPTS", ""))
    if registry_config is not None:
        from_file(str(registry_config), "--registry-config")
    elif (folder := secured_folder_of(call)) and registry_properties(folder).exists():
        registry_config = registry_properties(folder)
    check_listeners(given, insecure=call.insecure)
    bootstrap = ",".join(map(str, call.connection_settings.addresses))
    check_bootstrap(given, bootstrap)
    security, home = java_properties(call.target, call.connection_settings, call.ask), plugins_home(plugins)
    jars = jars_of(kafka_version or KAFKA_VERSION, kafka_home, TERMINAL)
    jars = with_extension(jars, kafka_version or KAFKA_VERSION) if passwords else jars
    secrets = {secret for value in given.values() for secret in embedded_secrets(value)}
    setup = WorkerSetup(
        given, call.connection_settings.servers_for_java(), security, jars, home, heap, log_level, secrets
    )
    setup = setup._replace(passwords=passwords, registry_config=registry_config)
    return lambda service: run_worker(service, setup)


def _check_jvm_options(heap: str, log_level: str, kafka_version: str | None, kafka_home: Path | None) -> None:
    check_heap(heap)
    if log_level not in ("warn", "info", "debug"):
        raise UsageError(f"--log-level must be warn, info or debug, not {log_level!r}")
    if kafka_version and kafka_home:
        raise UsageError("--kafka-version cannot be combined with --kafka-home")
