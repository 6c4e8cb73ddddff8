"""`logctl up --with registry,connect`: services that start after the nodes of a data folder, and stop before them.

Nodes and services run in the background, also without --detach. The command then waits, and stops the processes that it
has started, in order. A keeper process (`python -m logctl.cli.local.folder_services FOLDER`) does that if the command
is killed.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.admin.command_nesting import run_command_of
from logctl.cli.local import service_logins
from logctl.cli.local.terminal import TERMINAL, carry_out_change, offer_change
from logctl.cli.shell.output import note, warn
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import LogctlError, MetricsPortUnavailable, PortUnavailable, UsageError
from logctl.common.system.signals import TERMINATION_SIGNALS
from logctl.local import lifecycle, local_nodes
from logctl.local.folder_logins import has_logins, publish_registry
from logctl.local.metrics_ports import stored_metrics_address
from logctl.local.secured_folder import is_secured, login_properties
from logctl.local.start_flags import SERVICES_FILE, StartFlags
from logctl.local.start_plan import FOREGROUND_TIMEOUT_S

if TYPE_CHECKING:
    from logctl.local.services import LocalService

DEFAULT_PORTS: Final = {"registry": 8081, "connect": 8083, "flink": 8085, "sql": 0, "metrics": 9308}
"""The services that --with can name, in the order of their start. The SQL service does not listen."""
_BELOW_METRICS_PORT: Final = {"registry": 1, "connect": 2, "flink": 3, "sql": 4}
"""The nodes of a folder take the metrics port and the ports above it, so services take the ports below it."""
_PICKED_PORTS_FILE: Final = "service-ports.txt"
"""Of a data folder: the ports that `--port 0` has picked for services, written as for --with."""
_STOP_S: Final = 60.0
_POLL_S: Final = 0.2

Wanted = dict[str, int | None]
"""Kind of service -> its port, if one was given."""


def up_with_services(
    folder: Path, flags: StartFlags, given: str | None, *, secure: bool, logins: bool | None, insecure: bool
) -> None:
    """Start the nodes, and then the services. `given`: the value of --with. `logins`: that of --service-logins."""
    from logctl.admin.nodes.local_start import bring_folder_up

    wanted = parse_services(_remembered(folder / SERVICES_FILE) if given is None else given)
    if needs_logins := service_logins.wants_logins(folder, logins, secure=secure):
        service_logins.refuse_flink(() if insecure else wanted)
        flags = service_logins.with_logins(folder, flags)
    if given is not None:
        _forget_ended(folder, DEFAULT_PORTS.keys() - wanted.keys())
    if not wanted:
        if given is not None and folder.is_dir():
            (folder / SERVICES_FILE).unlink(missing_ok=True)
        bring_folder_up(folder, flags, TERMINAL, carry_out_change, secure=secure, offer=offer_change)
        if needs_logins:
            service_logins.announce_logins(folder)
        return
    if given is None:
        note(f"services kept from the last start: {_text(wanted)}; give `--with none` to start only the nodes")
    _prepare(wanted, logins=needs_logins)

    def start_all(timeout_s: float) -> None:
        detached = flags._replace(detach=True, timeout_s=timeout_s)
        bring_folder_up(folder, detached, TERMINAL, carry_out_change, secure=secure, offer=offer_change)
        # Written first: if a service fails to start, the next `logctl up` must try all services again.
        _remember(folder / SERVICES_FILE, wanted)
        ports = _stop_services_without_logins(folder, wanted) if needs_logins else {}
        options = _cluster_options(folder, wanted, timeout_s, logins=needs_logins)
        _start_services(folder, wanted | ports, options, timeout_s, free_ports=flags.port == 0)
        if needs_logins:
            service_logins.announce_logins(folder)

    if flags.detach:
        start_all(flags.timeout_s)
        return
    with suppress(KeyboardInterrupt), _stopped_at_exit(folder) as earlier:
        start_all(FOREGROUND_TIMEOUT_S)
        if _processes(folder) - earlier:
            note(
                "press Ctrl-C to stop the nodes and services that this command started; `node logs` and "
                "`logctl service logs` show their logs"
            )
        while _processes(folder) - earlier:
            time.sleep(_POLL_S)


def parse_services(text: str) -> Wanted:
    """Raises UsageError."""
    wanted: Wanted = {}
    for item in () if text == "none" else text.split(","):
        kind, colon, port = item.strip().partition(":")
        if kind not in DEFAULT_PORTS:
            raise UsageError(
                f"--with: {kind!r} is not a service that `logctl up` can start",
                f"give --with 'none', or a comma-separated list of these services: {', '.join(DEFAULT_PORTS)}",
            )
        if kind in wanted:
            command = f"{run_command_of(kind)}{' --port PORT' if DEFAULT_PORTS[kind] else ''}"
            raise UsageError(
                f"--with names service '{kind}' twice", f"start more instances of service '{kind}' with `{command}`"
            )
        if colon and not DEFAULT_PORTS[kind]:
            raise UsageError(f"--with: service '{kind}' does not take a port", f"write `--with {kind}` without a port")
        if colon and not (port.isascii() and port.isdecimal() and len(port) <= 5 and int(port) <= 65535):
            raise UsageError(
                f"--with: {port!r} is not a port", f"write SERVICE:PORT, such as `--with {kind}:{DEFAULT_PORTS[kind]}`"
            )
        wanted[kind] = int(port) if colon else None
    return {kind: wanted[kind] for kind in DEFAULT_PORTS if kind in wanted}


def _text(wanted: Wanted) -> str:
    return ",".join(kind if port is None else f"{kind}:{port}" for kind, port in wanted.items())


def _remember(path: Path, wanted: Wanted) -> None:
    """Write the list of services only if it has changed, because the volume may be full."""
    if _remembered(path) != _text(wanted):
        atomic_write(path, f"{_text(wanted)}\n", 0o600)


def _remembered(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="replace").strip() or "none"
    except OSError:
        return "none"


def _picked_ports(folder: Path) -> Wanted:
    try:
        return parse_services(_remembered(folder / _PICKED_PORTS_FILE))
    except UsageError:
        return {}


def _remember_port(folder: Path, service: LocalService) -> None:
    from urllib.parse import urlsplit

    if port := urlsplit(service.url).port:
        with suppress(OSError):
            _remember(folder / _PICKED_PORTS_FILE, _picked_ports(folder) | {service.kind: port})


def _prepare(wanted: Wanted, *, logins: bool) -> None:
    """Missing packages and programs are reported before a node starts, and downloads have no time limit."""
    if "registry" in wanted:
        from logctl.services.registry.model.packages import require_registry_packages

        require_registry_packages()
    if "connect" in wanted:
        from logctl.local.jvm.install import jars_of
        from logctl.services.connect.server import KAFKA_VERSION
        from logctl.services.connect.server.rest_logins import with_extension

        jars = jars_of(KAFKA_VERSION, None, TERMINAL)
        if logins:
            with_extension(jars, KAFKA_VERSION)
    if "sql" in wanted:
        from logctl.services.sql.model.packages import require_sql_packages

        require_sql_packages()
    if "flink" in wanted:
        from logctl.local.jvm.install import install_flink

        install_flink(TERMINAL)


def _stop_services_without_logins(folder: Path, wanted: Wanted) -> Wanted:
    """Stop the wanted services that run without the folder's current logins. Returns the ports that they had, where
    --with gives none."""
    from urllib.parse import urlsplit

    from logctl.cli.service.background import stop_services

    running = [service for service in _services_of(folder) if service.is_running and service.kind in wanted]
    chosen = [service for service in running if service_logins.needs_restart(folder, service)]
    if chosen:
        note(f"restarting these services with logins: {', '.join(service.name for service in chosen)}")
        stop_services(chosen, _STOP_S)
    return {service.kind: wanted[service.kind] or urlsplit(service.url).port for service in chosen}


def _start_services(
    folder: Path, wanted: Wanted, cluster: Mapping[str, list[str]], wait_s: float, free_ports: bool
) -> None:
    """Start the services side by side, and report on them in order. If a service fails, those after it are stopped.
    `cluster`: the options with which each kind reaches the nodes."""
    from logctl.cli.service.background import starting_service

    running = {service.kind: service for service in _services_of(folder) if service.is_running}
    starts: dict[str, Callable[[float], LocalService]] = {}
    picked = _picked_ports(folder)

    def finish(kind: str) -> None:
        try:
            service = starts.pop(kind)(wait_s)
        except LogctlError as error:
            _correct_port_hint(folder, wanted, kind, error)
            _record_failed_start(folder, kind, error)
            raise
        if wanted[kind] is None and (free_ports or kind in picked):
            _remember_port(folder, service)
        _publish_registry(folder, service)

    with ExitStack() as stack:
        for kind, port in wanted.items():
            if "registry" in starts and _needs_registry_at_start(folder, kind):
                finish("registry")
            metrics = _metrics_options(folder, kind)
            if kind in running:
                _report_running(running[kind], port, wants_metrics=bool(metrics))
                _publish_registry(folder, running[kind])
                continue
            if port is None:
                usual = picked.get(kind) or DEFAULT_PORTS[kind]
                port = 0 if free_ports or not _is_free(usual) else usual
            _forget_ended(folder, [kind])
            options = ["--state-dir", str(folder.resolve() / "sql")] if kind == "sql" else ["--port", str(port)]
            words = [kind, "run", *options, *metrics, *cluster[kind]]
            starts[kind] = stack.enter_context(starting_service(words, data=folder.resolve()))
        for kind in list(starts):
            finish(kind)


def _needs_registry_at_start(folder: Path, kind: str) -> bool:
    """Connectors and continuous queries resume at once, and may look up schemas."""
    return kind == "connect" or (kind == "sql" and (folder / "sql").exists())


def _correct_port_hint(folder: Path, wanted: Wanted, kind: str, error: LogctlError) -> None:
    """The hints name flags of the service; for `up`, these flags give the ports of the nodes."""
    if isinstance(error, PortUnavailable) or (kind == "metrics" and isinstance(error, MetricsPortUnavailable)):
        choice = ",".join(f"{kind}:PORT" if name == kind else _text({name: wanted[name]}) for name in wanted)
        error.hint = f"choose another port for service '{kind}' with `--with {choice}`"
    elif isinstance(error, MetricsPortUnavailable) and (metrics := _metrics_options(folder, kind)):
        error.hint = (
            f"the {kind} service serves its metrics on port {metrics[-1]} "
            f"(--metrics-port minus {_BELOW_METRICS_PORT[kind]}): free that port, "
            f"or run `logctl down{local_nodes.data_flag(folder)}` and start with another --metrics-port"
        )


def _publish_registry(folder: Path, service: LocalService) -> None:
    if has_logins(folder) and service.kind == "registry" and service.url:
        publish_registry(folder, service.url)


def _cluster_options(folder: Path, kinds: Collection[str], wait_s: float, *, logins: bool) -> dict[str, list[str]]:
    """Return the options with which each service reaches the nodes. In a secured folder, its user is set up first."""
    options = ["--bootstrap-server", ",".join(local_nodes.addresses_in(folder))]
    if not is_secured(folder):
        return dict.fromkeys(kinds, options)
    for service in _services_of(folder):
        if (
            service.is_running
            and service.kind in kinds
            and not login_properties(folder, f"logctl-{service.kind}").exists()
        ):
            stop = f"`logctl service stop {service.name}`"
            warn(f"service '{service.name}' keeps its former user on the cluster: run {stop}, and repeat this command")
    return {
        kind: [*options, "--command-config", str(path), *([] if logins and kind != "flink" else ["--insecure"])]
        for kind, path in service_logins.create_users(folder, kinds, wait_s).items()
    }


def _metrics_options(folder: Path, kind: str) -> list[str]:
    """From the setting that --metrics-port has stored in the folder, so that a later `up` gives the same ports.
    The exporter serves its metrics on its own port."""
    if kind not in _BELOW_METRICS_PORT or (address := stored_metrics_address(folder)) is None:
        return []
    host, port = address
    return ["--metrics-host", host, "--metrics-port", str(max(0, port - _BELOW_METRICS_PORT[kind]))]


def _record_failed_start(folder: Path, kind: str, error: LogctlError) -> None:
    """`service list` and `cluster health` show the entry until the next start or stop."""
    from logctl.local.services import DEFAULT_IDENTITIES, LocalService, claimed_name, publish_service

    cluster_id = next((node.cluster_id for node in local_nodes.nodes_in(folder) if node.cluster_id), None)
    bootstrap, data = ",".join(local_nodes.addresses_in(folder)), folder.resolve()
    advice = f"fix what kept the {kind} service from starting, then repeat `logctl up{local_nodes.data_flag(data)}`"
    with suppress(LogctlError, OSError), claimed_name(kind, None) as name:
        failed = LocalService(name, kind, "failed", cluster_id=cluster_id, bootstrap=bootstrap, data=str(data))
        identity = DEFAULT_IDENTITIES.get(kind, "")
        publish_service(failed._replace(identity=identity, problem=error.message, advice=advice))


def _forget_ended(folder: Path, kinds: Collection[str]) -> None:
    from logctl.local.services import forget_service

    for service in _services_of(folder):
        if service.kind in kinds and not service.is_running:
            forget_service(service)


def _report_running(service: LocalService, port: int | None, *, wants_metrics: bool) -> None:
    if port and service.url and not service.url.endswith(f":{port}"):
        raise UsageError(
            f"service '{service.name}' is already running at {service.url}, and cannot move to port {port}",
            f"stop the service first: `logctl service stop {service.name}`",
        )
    where = f" at {service.url}" if service.url else ""
    note(f"service '{service.name}' is already {service.state}{where} (process {service.pid})")
    if service.metrics_url:
        note(f"metrics of service '{service.name}' are at {service.metrics_url}")
    elif wants_metrics:
        warn(
            f"service '{service.name}' was started without metrics; "
            f"run `logctl service stop {service.name}`, and repeat this command"
        )


def _is_free(port: int) -> bool:
    from logctl.services.runtime.listening import listening_socket

    try:
        listening_socket("127.0.0.1", port).close()
    except UsageError:
        return False
    return True


def _services_of(folder: Path) -> list[LocalService]:
    from logctl.local.services import all_services

    return [service for service in all_services() if service.data == str(folder.resolve())]


def stop_services_of(folder: Path, wait_s: float, spared: Collection[int] = ()) -> None:
    """Stop the services that `logctl up` has started for the folder, except those with these process ids."""
    if chosen := [service for service in _services_of(folder) if service.pid not in spared]:
        from logctl.cli.service.background import stop_services

        stop_services(chosen, wait_s)


def _processes(folder: Path) -> set[int]:
    found = [node.pid for node in local_nodes.nodes_in(folder)] + [service.pid for service in _services_of(folder)]
    return {pid for pid in found if pid is not None}


def _stop_started(folder: Path, earlier: Collection[int]) -> None:
    try:
        stop_services_of(folder, _STOP_S, earlier)
    finally:
        nodes = local_nodes.nodes_in(folder)
        started = [node for node in nodes if node.pid and node.pid > 0 and node.pid not in earlier]
        lifecycle.stop_nodes(started, _STOP_S, TERMINAL)


@contextmanager
def _stopped_at_exit(folder: Path) -> Iterator[set[int]]:
    """Yields the processes of the folder that ran before; only these outlive the block."""

    earlier = _processes(folder)
    command = [sys.executable, "-P", "-m", "logctl.cli.local.folder_services", str(folder), *map(str, earlier)]
    quiet = subprocess.DEVNULL
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=quiet, stderr=quiet, start_new_session=True) as keeper:
        numbers = {signal.SIGTERM, signal.SIGINT}
        numbers |= {number for number in TERMINATION_SIGNALS if signal.getsignal(number) is signal.SIG_DFL}
        handlers = {number: signal.signal(number, signal.default_int_handler) for number in numbers}
        try:
            yield earlier
        finally:
            for number in numbers:
                signal.signal(number, signal.SIG_IGN)
            try:
                _stop_started(folder, earlier)
            finally:
                keeper.kill()
                for number, handler in handlers.items():
                    signal.signal(number, handler)


def _keep(folder: Path, earlier: Collection[int]) -> None:
    """Standard input ends when the command is killed."""
    os.read(0, 1)
    _stop_started(folder, earlier)


if __name__ == "__main__":
    _keep(Path(sys.argv[1]), [int(pid) for pid in sys.argv[2:]])
