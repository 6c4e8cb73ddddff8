"""The `run` command of a service: the options that all services have, and the three ways to run.

    @service_command("registry")
    def run_command(call: ServiceCall, host: Host = "127.0.0.1", port: Port = 8081) -> ServiceMain:
        ...                                     # check options and extras, read secrets with call.ask
        return lambda service: serve(service)   # see services/runtime/process.py

With --detach the command is repeated in a new process, so the function is called twice: it must not start anything
itself. `call.ask` prompts in the first process, and gives the same answers in the second. A service that
names its clusters with options of its own uses `service_command_with_own_clusters`.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import typer

from logctl.cli.shell.command import CONNECTION_FLAGS, TRACE_FLAG, Command, Flags, target_of, with_flags
from logctl.cli.shell.output import note, warn, write
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import Declined, LogctlError, UsageError

if TYPE_CHECKING:
    from pathlib import Path

    from logctl.admin.contexts.contexts import Context
    from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
    from logctl.security.secrets import Secret
    from logctl.services.runtime.process import Service, ServiceMain, ServiceSetup

Host = Annotated[
    str,
    typer.Option(
        "--host",
        metavar="ADDRESS",
        help="Address to listen on. A non-loopback address needs TLS and a login, or --insecure.",
    ),
]
Port = Annotated[
    int, typer.Option("--port", metavar="PORT", min=0, max=65535, help="Port to listen on; 0 picks a free port.")
]
_Insecure = Annotated[
    bool,
    typer.Option(
        "--insecure",
        help="Allow a port without a login on a secured cluster, and a non-loopback address without TLS and a login.",
    ),
]
_Name = Annotated[
    str | None,
    typer.Option(
        "--name",
        metavar="NAME",
        help="Name of the service in `logctl service` commands. "
        "Default: the kind of service, with a number if that name is in use.",
    ),
]
_Detach = Annotated[bool, typer.Option("--detach", help="Run in the background; return when the service is ready.")]
_Unit = Annotated[
    bool, typer.Option("--systemd-unit", help="Print a systemd unit that runs this command, and start nothing.")
]
_Timeout = Annotated[
    str,
    typer.Option("--timeout", metavar="DURATION", help="With --detach: how long to wait for the service to start."),
]
_LogFormat = Annotated[str, typer.Option("--log-format", metavar="text|json", help="Format of the service's log.")]
_MetricsPort = Annotated[
    int | None,
    typer.Option(
        "--metrics-port",
        metavar="PORT",
        min=0,
        max=65535,
        help="Serve /metrics for Prometheus, /health and /ready on this port; 0 picks a free port.",
    ),
]
_MetricsHost = Annotated[
    str | None,
    typer.Option(
        "--metrics-host",
        metavar="ADDRESS",
        help="Listen address of the metrics endpoint (--metrics-port), which has no TLS. Default: 127.0.0.1.",
    ),
]
_MetricsPassword = Annotated[
    str | None,
    typer.Option(
        "--metrics-password-file",
        metavar="FILE",
        help="Require basic authentication for /metrics: the user metrics, with the password in this file.",
    ),
]
_METRICS_FLAGS: Final[Flags] = {"metrics_port": (_MetricsPort, None), "metrics_host": (_MetricsHost, None)}
_FLAGS: Final[Flags] = {
    "name": (_Name, None),
    "detach": (_Detach, False),
    "systemd_unit": (_Unit, False),
    "log_format": (_LogFormat, "text"),
    **_METRICS_FLAGS,
    "metrics_password_file": (_MetricsPassword, None),
    "insecure": (_Insecure, False),
    **CONNECTION_FLAGS,
    "timeout": (_Timeout, "60s"),
    "announce": (Annotated[int | None, typer.Option("--announce", hidden=True)], None),
    "again": (Annotated[bool, typer.Option("--again", hidden=True)], False),
    "place": (typer.Context, None),
}
_NOT_REPEATED: Final = ("detach", "systemd_unit", "timeout", "announce", "again")


class ServiceCall(NamedTuple):
    """The cluster that the options name. `ask` reads a secret that must be typed. `timeout_s`: for a dry run.
    `writes`: the service writes to the cluster. `insecure`: --insecure was given."""

    target: ClusterTarget
    connection_settings: ConnectionSettings
    ask: Callable[[str], str]
    timeout_s: float = 60.0
    writes: bool = False
    insecure: bool = False


class ServiceLaunch(NamedTuple):
    """`mode`: the option --detach or --systemd-unit if one was given. `timeout_s`: the value of --timeout.
    `has_metrics`: --metrics-port was given."""

    ask: Callable[[str], str]
    mode: str | None
    timeout_s: float
    has_metrics: bool = False

    def call(self, target: ClusterTarget, *, writes: bool = True) -> ServiceCall:
        """Resolve a cluster. `writes`: a read-only context is refused."""
        return _call(target, self.ask, writes)


PreparedService = tuple[ServiceCall, "ServiceMain"]
"""The cluster that holds the service's state, and the main function."""


def service_command(
    kind: str, *, writes: bool = True, without: Collection[str] = (), has_metrics_port: bool = True
) -> Callable[[Callable[..., ServiceMain]], Command]:
    """(ServiceCall, ...) -> the service's main function. `writes`: a read-only context refuses the service. `without`:
    as in `with_flags`. `has_metrics_port`: False for a service whose own port serves metrics. A
    command with the option `dry_run` raises typer.Exit when it has done that."""
    flags = {name: flag for name, flag in _FLAGS.items() if has_metrics_port or name not in _METRICS_FLAGS}

    def decorate(command: Callable[..., ServiceMain]) -> Command:
        def run(common: dict[str, Any], own: dict[str, Any]) -> None:
            def prepare(ask: Callable[[str], str]) -> PreparedService:
                call = _call(target_of(common), ask, writes and not own.get("dry_run"))
                call = call._replace(timeout_s=parse_timeout_s(common["timeout"]), insecure=common["insecure"])
                return call, command(call, **own)

            for name in ("detach", "systemd_unit", "metrics_port") if own.get("dry_run") else ():
                if common.get(name) is not None and common[name] is not False:
                    raise UsageError(f"--dry-run starts no service, so it cannot have --{name.replace('_', '-')}")
            _run(kind, common, prepare)

        return with_flags(command, flags, run, without)

    return decorate


def service_command_with_own_clusters(
    kind: str, timeout_help: str
) -> Callable[[Callable[..., PreparedService]], Command]:
    """For a service whose own options name its clusters, in place of the connection flags:
    (ServiceLaunch, ...) -> PreparedService. A command that has done its work without a service raises typer.Exit."""
    flags = {name: flag for name, flag in _FLAGS.items() if name not in CONNECTION_FLAGS} | TRACE_FLAG
    flags["timeout"] = Annotated[str, typer.Option("--timeout", metavar="DURATION", help=timeout_help)], "60s"

    def decorate(command: Callable[..., PreparedService]) -> Command:
        def run(common: dict[str, Any], own: dict[str, Any]) -> None:
            mode = "--detach" if common["detach"] else "--systemd-unit" if common["systemd_unit"] else None
            timeout_s, has_metrics = parse_timeout_s(common["timeout"]), common["metrics_port"] is not None
            _run(kind, common, lambda ask: command(ServiceLaunch(ask, mode, timeout_s, has_metrics), **own))

        return with_flags(command, flags, run)

    return decorate


_Prepare = Callable[[Callable[[str], str]], PreparedService]


def _run(kind: str, common: dict[str, Any], prepare: _Prepare) -> None:
    def guarded(ask: Callable[[str], str]) -> PreparedService:
        from logctl.cli.service.port_logins import metrics_password_file

        call, main = prepare(ask)
        has_metrics = "metrics_port" not in common or common["metrics_port"] is not None
        if has_metrics and common["metrics_password_file"] is None:
            common["metrics_password_file"] = metrics_password_file(call._replace(insecure=common["insecure"]), kind)
        return call, _with_guard(call, main)

    _check(common)
    if common["announce"] is not None:
        _run_detached(kind, common, guarded)
    elif common["systemd_unit"]:
        _print_unit(kind, common, guarded)
    else:
        _start(kind, common, guarded)


def _check(common: dict[str, Any]) -> None:
    from logctl.local.services import service_folder

    parse_timeout_s(common["timeout"])
    if common["log_format"] not in ("text", "json"):
        raise UsageError(f"--log-format must be text or json, not {common['log_format']!r}")
    if common["detach"] and common["systemd_unit"]:
        raise UsageError("--systemd-unit cannot be combined with --detach: systemd runs the service in the foreground")
    if common["detach"] and common["trace"]:
        raise UsageError("--trace cannot be combined with --detach", "to trace the service, run it in the foreground")
    if common["name"] is not None:
        service_folder(common["name"])
    _metrics_address(common)
    _metrics_password(common)


def _metrics_password(common: dict[str, Any]) -> Secret | None:
    from logctl.security.secret_sources import password_in

    if (path := common["metrics_password_file"]) is None:
        return None
    if "metrics_port" in common and common["metrics_port"] is None:
        raise UsageError("--metrics-password-file requires --metrics-port", "add --metrics-port PORT")
    return password_in(path, "--metrics-password-file")


def _metrics_address(common: dict[str, Any]) -> tuple[str, int] | None:
    host, port = common.get("metrics_host"), common.get("metrics_port")
    if host is None:
        return None if port is None else ("127.0.0.1", port)
    if port is None:
        raise UsageError("--metrics-host requires --metrics-port", "add --metrics-port PORT")
    if not re.fullmatch(r"[\w.-]+|[\w.%]*:[\w.%]*:[\w:.%]*", address := host.strip("[]"), re.ASCII):
        raise UsageError(
            f"--metrics-host {host!r} is not a host name or an IP address",
            "give an address such as 127.0.0.1, without a port; 0.0.0.0 listens on all addresses",
        )
    return address, port


def _call(target: ClusterTarget, ask: Callable[[str], str], writes: bool) -> ServiceCall:
    from logctl.admin.contexts.target import is_read_only_shell, refuse_empty_variables, resolve_connection

    if writes and is_read_only_shell():
        raise Declined(
            "cannot start a service that writes to the cluster: LOGCTL_READ_ONLY=1 refuses every change",
            "unset LOGCTL_READ_ONLY to allow changes",
        )
    found = resolve_connection(target, ask)
    for warning in found.warnings:
        warn(warning)
    if writes and found.is_default:
        refuse_empty_variables("start a service that writes to the cluster")
    if writes:
        _refuse_read_only(found.context)
    return ServiceCall(target, found, ask, writes=writes)


def _refuse_read_only(context: Context | None) -> None:
    if context is not None and context.guard == "read-only":
        raise Declined(
            f"context {context.name} is read-only, and this service writes to the cluster",
            "run the service with a context that is not read-only",
        )


def _with_guard(call: ServiceCall, main: ServiceMain) -> ServiceMain:
    """Return `main` with a check of the cluster's guard, which is known only when the cluster has answered."""
    from logctl.admin.contexts.protection import guarding_context

    def guarded(service: Service) -> None:
        service.check_cluster_with(lambda: _refuse_read_only(guarding_context(call.target, call.connection_settings)))
        main(service)

    return guarded if call.writes else main


def _setup(kind: str, common: dict[str, Any], call: ServiceCall, data: str | None = None) -> ServiceSetup:
    from logctl.cli.service.again import launch_of
    from logctl.services.runtime.process import ServiceSetup

    context = call.connection_settings.context
    setup = ServiceSetup(
        kind, call.connection_settings.client, _bootstrap(call), common["name"], log_format=common["log_format"]
    )
    setup = setup._replace(metrics_address=_metrics_address(common), metrics_password=_metrics_password(common))
    if not common["place"].params.get("once"):
        launch = launch_of(_words(common, call), is_detached=common["announce"] is not None, data=data)
        setup = setup._replace(launch=launch)
    return setup._replace(context=context.name, expected_cluster_id=context.cluster_id) if context else setup


def _bootstrap(call: ServiceCall) -> str:
    return ",".join(map(str, call.connection_settings.addresses))


def _start(kind: str, common: dict[str, Any], prepare: _Prepare) -> None:
    from logctl.cli.shell.prompts import ask_unseen

    answers: dict[str, str] = {}

    def ask(purpose: str) -> str:
        if purpose not in answers:
            answers[purpose] = ask_unseen(purpose)
        return answers[purpose]

    call, main = prepare(ask)
    if common["detach"]:
        from logctl.cli.service.background import start_in_background

        timeout_s = parse_timeout_s(common["timeout"])
        data = _stop_predecessor(common["name"], timeout_s) if common["again"] else None
        service = start_in_background(_words(common, call), timeout_s, answers, data)
        note(f"stop the service with `logctl service stop {service.name}`")
    else:
        from logctl.services.runtime.process import run_service

        run_service(_setup(kind, common, call), main)


def _stop_predecessor(name: str, timeout_s: float) -> Path | None:
    """Stop the service of this name if it runs. Return the data folder whose `logctl up` has started the service."""
    from pathlib import Path

    from logctl.cli.service.background import stop_services
    from logctl.local.service_launches import read_launch
    from logctl.local.services import find_service

    if (service := find_service(name)) and service.is_running:
        stop_services([service], timeout_s)
    launch = read_launch(name)
    return Path(launch.data) if launch and launch.data else None


def _run_detached(kind: str, common: dict[str, Any], prepare: _Prepare) -> None:
    """The process that `start_in_background` has started."""

    from logctl.admin.contexts.target import refuse_to_ask
    from logctl.common.detached import Announcer
    from logctl.services.runtime.process import run_service

    os.set_inheritable(common["announce"], False)
    announcer, handed = Announcer(common["announce"]), json.load(sys.stdin)
    answers = handed["answers"]
    try:
        call, main = prepare(lambda purpose: answers[purpose] if purpose in answers else refuse_to_ask(purpose))
        setup = _setup(kind, common, call, handed["data"])
        run_service(setup._replace(announcer=announcer, data=handed["data"]), main)
    except LogctlError as error:
        announcer.fail(error)
        raise


def _print_unit(kind: str, common: dict[str, Any], prepare: _Prepare) -> None:
    from logctl.cli.service.unit import unit_of

    def refuse_prompt(purpose: str) -> str:
        raise UsageError(
            f"{purpose}: a systemd unit cannot prompt for a secret",
            f"for a systemd unit, give the secret ({purpose}) as file:PATH",
        )

    call, _ = prepare(refuse_prompt)
    write(unit_of(common["name"] or kind, _words(common, call)))


def _words(common: dict[str, Any], call: ServiceCall) -> list[str]:
    """The command in the foreground, with the cluster named even where it was a default."""
    place = common["place"]
    words: list[str] = place.command_path.split()[1:]
    arguments: list[str] = []
    for parameter in place.command.params:
        name = parameter.name
        if name in _NOT_REPEATED or place.get_parameter_source(name).name == "DEFAULT":
            continue
        value = place.params[name]
        values = value if isinstance(value, list | tuple) else [value]
        if parameter.param_type_name == "argument":
            arguments += map(str, values)
        elif parameter.is_flag:
            words += parameter.opts[-1:] if value else parameter.secondary_opts[-1:]
        else:
            words += [word for item in values for word in (parameter.opts[-1], str(getattr(item, "value", item)))]
    for name, flag in (("bootstrap", "--bootstrap-server"), ("context", "--context")):
        if name in common and common[name] is None and (from_variable := getattr(call.target, name)):
            words += [flag, from_variable]
    if not (call.target.bootstrap or call.target.context):
        context = call.connection_settings.context
        words += ["--context", context.name] if context else ["--bootstrap-server", _bootstrap(call)]
    return [*words, "--", *arguments] if arguments else words


def check_heap(heap: str) -> None:
    """Refuse a --heap that is not the size of a JVM heap."""
    from logctl.local.jvm.jdk import heap_size

    if not heap_size(heap).lower().endswith(("m", "g")):
        raise UsageError(f"--heap {heap} is not a size", "give a JVM heap size such as 512m or 2g")
