"""logctl service: list, logs, start, restart, stop. These commands work with the files of this machine."""

from __future__ import annotations

import time
from contextlib import suppress
from typing import Annotated, Final, TypedDict

import typer

from logctl.admin.listings.columns import DETAIL, USEFUL, moment, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell.command import add_group, local_listing
from logctl.cli.shell.output import flush, note, warn, write_remote
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import NotFound, OperationFailed, UsageError
from logctl.common.times import parse_age_s
from logctl.local import services

_POLL_S: Final = 0.2


def register(app: typer.Typer) -> None:
    """Add `logctl service`."""
    help_text = "Run, list and stop the services of this machine, and read their logs."
    add_group(
        app,
        "service",
        help_text,
        list=list_command,
        logs=logs_command,
        start=start_command,
        restart=restart_command,
        stop=stop_command,
    )


class ListedService(TypedDict):
    name: str
    kind: Annotated[str, "the kind of service, such as registry or connect"]
    state: Annotated[
        str,
        "state of the service: starting, running, stopping, died (ended unexpectedly), or failed (`logctl up` could "
        "not start the service)",
    ]
    pid: Annotated[int | None, "process id; null if the service does not run"]
    url: Annotated[str | None, "the URL at which the service listens; null until the service is ready"]
    cluster_id: Annotated[
        str | None, "id of the Kafka cluster that the logctl service uses; null until the cluster has answered"
    ]
    bootstrap: Annotated[str, "bootstrap addresses of the cluster"]
    context: Annotated[str | None, "the context (saved cluster connection) that the logctl service was started with"]
    data: Annotated[
        str | None, "the data folder of the `logctl up` command that started the service (such as a schema registry)"
    ]
    started_ms: Annotated[int | None, "start time of the service's process, ms since 1970"]
    log: Annotated[str, "path of the service's log file"]
    problem: Annotated[str | None, "the service's current problem, such as why it failed to start or is restarting"]
    advice: Annotated[str | None, "what to do about the service's problem"]
    metrics_url: Annotated[
        str | None, "the URL of the service's metrics for Prometheus; null for a service without metrics"
    ]


LISTED: Final = Listing(
    "services",
    ListedService,
    (
        plain("NAME", "name"),
        plain("KIND", "kind", spare=DETAIL),
        plain("STATE", "state"),
        plain("URL", "url"),
        plain("BOOTSTRAP", "bootstrap", spare=USEFUL),
        plain("PID", "pid", number=True, spare=DETAIL),
        moment("STARTED", "started_ms", wide=True),
        plain("CLUSTER", "cluster_id", wide=True),
        plain("CONTEXT", "context", wide=True),
        plain("DATA", "data", wide=True),
        plain("LOG", "log", wide=True),
        plain("PROBLEM", "problem", wide=True, prose=True),
        plain("ADVICE", "advice", wide=True, prose=True),
        plain("METRICS", "metrics_url", wide=True),
    ),
)


@local_listing(LISTED)
def list_command(_: None) -> View:
    """List this user's services on this machine, such as schema registries, Connect workers and mirrors.

    A service that ended without being asked to is listed as died, until `logctl service stop` removes the entry.

    \b
    Example:
      logctl service list
    """
    found = services.all_services()
    for service in found:
        if service.problem:
            warn(f"service '{service.name}': {service.problem}; {service.advice}")
    return LISTED.view([_item(service) for service in found])


def _item(service: services.LocalService) -> dict[str, object]:
    log = str(services.service_log(service.name))
    fields = {name: value for name, value in service._asdict().items() if name in ListedService.__annotations__}
    return {**fields, "url": service.url or None, "started_ms": service.started_ms or None, "log": log}


def logs_command(
    name: Annotated[str, typer.Argument(metavar="SERVICE", help="Name of a running or stopped service.")],
    follow: Annotated[bool, typer.Option("-f", "--follow", help="Keep printing new log lines until Ctrl-C.")] = False,
    since: Annotated[
        str | None,
        typer.Option(
            "--since",
            metavar="TIME",
            help="Show only log lines since this time or age, such as 10m.",
        ),
    ] = None,
    lines: Annotated[
        int, typer.Option("-n", "--lines", metavar="N", min=0, help="Show the last N lines of the log.")
    ] = 100,
) -> None:
    """Show the log of a service of this machine.

    \b
    Example:
      logctl service logs connect --since 10m --follow
    """
    from logctl.local.node_logs import LogFileReader

    since_s = None if since is None else time.time() - parse_age_s(since)
    path = services.service_log(name)
    if not path.exists():
        raise _unknown(name)
    reader = LogFileReader(str(path), f"service {name}")
    write_remote(reader.last_lines(lines, since_s), to_stderr=False)
    with suppress(KeyboardInterrupt):
        while follow:
            flush()
            time.sleep(_POLL_S)
            write_remote(reader.new_lines(), to_stderr=False)


_Service = Annotated[str, typer.Argument(metavar="SERVICE", help="Name of a service that has run on this machine.")]
_Timeout = Annotated[str, typer.Option(metavar="DURATION", help="How long to wait for the service.")]


def start_command(name: _Service, timeout: _Timeout = "60s") -> None:
    """Start a stopped or dead service in the background, with its previous options, working folder and context.

    Secrets are not stored: set the variables that hold them, and answer prompts again.

    \b
    Example:
      logctl service start mirror
    """
    parse_timeout_s(timeout)
    service = services.find_service(name)
    if service is not None and service.is_running:
        note(f"service '{name}' is already running ({service.state}); `logctl service restart {name}` restarts it")
    else:
        restart_command(name, timeout)


def restart_command(name: _Service, timeout: _Timeout = "60s") -> None:
    """Stop a service, and start it in the background with its previous options, working folder and context.

    The service keeps running if its options are refused, for example because a variable with a secret is not set.

    \b
    Example:
      logctl service restart connect
    """
    from logctl.cli.service.again import run_again

    parse_timeout_s(timeout)
    if not services.service_folder(name).exists():
        raise _unknown(name)
    if code := run_again(name, services.find_service(name), timeout):
        raise typer.Exit(code if code > 0 else 1)


def stop_command(
    names: Annotated[
        list[str] | None, typer.Argument(metavar="[SERVICE]...", help="Names of the services to stop.")
    ] = None,
    every: Annotated[bool, typer.Option("--all", help="Stop all of this user's services on this machine.")] = False,
    force: Annotated[bool, typer.Option("--force", help="Kill the services at once, with SIGKILL.")] = False,
    timeout: Annotated[
        str, typer.Option(metavar="DURATION", help="How long to wait for each service to stop.")
    ] = "60s",
) -> None:
    """Stop services of this machine gracefully, and wait until they have exited.

    \b
    Examples:
      logctl service stop registry
      logctl service stop --all
    """
    from logctl.cli.service.background import stop_services

    timeout_s = parse_timeout_s(timeout)
    if bool(names) == every:
        raise UsageError(
            "name the services to stop, or give --all",
            "`logctl service list` shows the logctl services on this machine",
        )
    found = {name: services.find_service(name) for name in names or ()}
    for name in (name for name, service in found.items() if service is None):
        if not services.service_folder(name).exists():
            raise _unknown(name)
        note(f"service '{name}' is not running")
    chosen = services.all_services() if every else [service for service in found.values() if service]
    if every and not chosen:
        note("no logctl service is running on this machine")
    stop_services(chosen, timeout_s, force=force)


def _unknown(name: str) -> OperationFailed:
    known = ", ".join(service.name for service in services.all_services())
    hint = (
        f"the logctl services on this machine are: {known}"
        if known
        else "no logctl service (such as a schema registry or Connect worker) is running on this machine"
    )
    return NotFound(f"there is no logctl service named {name} on this machine", hint)
