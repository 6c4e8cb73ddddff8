"""The services that run on this machine for this user, such as schema registries and Connect workers.

    $XDG_STATE_HOME/logctl/services/NAME/    only the user may enter it
      .lock           held by the service's process
      service.json    its description
      launch.json     its last command: see service_launches.py
      service.log     its log, and service.log.1 before that
    $XDG_STATE_HOME/logctl/services/.clusters/HASH/HASH.json
                      by cluster, the last description of each registry and Connect cluster; it outlives the service

As for nodes, only the lock decides whether a service runs, and names the process. A description without a lock holder
belongs to a service that did not stop in order.
"""

from __future__ import annotations

import json
import os
import re
import signal
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import chain, count
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import DeadlineExceeded, Declined, OperationFailed, UsageError
from logctl.common.system import folders
from logctl.common.system.private_folders import make_private_folder
from logctl.common.system.process_lock import lock_holder, take_lock
from logctl.local.local_nodes import write_private

DEFAULT_IDENTITIES: Final = {"registry": "_schemas", "connect": "logctl-connect", "flink": "flink", "sql": "sql"}
_DESCRIPTION: Final = "service.json"
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_POLL_S: Final = 0.02
_claimed: Final[set[Path]] = set()
"""The folders that this process has locked. Opening their lock files a second time would release the locks."""


class LocalService(NamedTuple):
    """`state`: starting, running, stopping, died, or failed (to start). `url`: empty until the service is ready, and
    for a service that does not listen. `bootstrap`: host:port, separated by commas. `data`: the data folder whose
    `logctl up` started the service. `identity`: equal for interchangeable instances; a registry's topic, or a worker's
    group.id. `topics`: the role (schemas, config, offset or status) of each topic that holds the service's state."""

    name: str
    kind: str
    state: str = "starting"
    pid: int | None = None
    url: str = ""
    cluster_id: str | None = None
    bootstrap: str = ""
    context: str | None = None
    data: str | None = None
    started_ms: int = 0
    identity: str = ""
    topics: Mapping[str, str] | None = None
    problem: str | None = None
    """Why the service failed to start, restarts, or is about to lose its state."""
    advice: str | None = None
    metrics_url: str | None = None
    """Of `/metrics`; `/health` and `/ready` are beside it."""
    has_launch: bool = False
    """Whether the stored launch is that of this service. Release 0.7.0 and single passes store none."""

    @property
    def is_running(self) -> bool:
        return self.pid is not None


def services_home() -> Path:
    return folders.state_home() / "services"


def service_folder(name: str) -> Path:
    """Raises UsageError."""
    if not _NAME.fullmatch(name):
        raise UsageError(
            f"{name!r} cannot be the name of a logctl service",
            "a service name has at most 64 letters, digits, dots, hyphens and underscores, and begins with a letter "
            "or a digit",
        )
    return services_home() / name


def service_log(name: str) -> Path:
    return service_folder(name) / "service.log"


def all_services() -> list[LocalService]:
    """The services that run, have died or have failed to start, by name."""
    try:
        names = sorted(path.name for path in services_home().iterdir() if _NAME.fullmatch(path.name))
    except OSError, folders.NoHome:
        return []
    return [service for name in names if (service := find_service(name))]


def find_service(name: str) -> LocalService | None:
    folder = service_folder(name)
    holder = _holder(folder)
    if (described := _read_description(folder / _DESCRIPTION)) is None:
        return None if holder is None else LocalService(name, "", pid=holder)
    if holder is None:
        return described._replace(state="failed" if described.state == "failed" else "died", pid=None)
    is_current = holder in (described.pid, 0)  # 0: the process is in another container
    return described._replace(pid=holder) if is_current else LocalService(name, "", pid=holder)


def _read_description(path: Path) -> LocalService | None:
    try:
        fields = json.loads(path.read_text(encoding="utf-8"))
        return LocalService(**{key: fields[key] for key in LocalService._fields if key in fields})
    except OSError, ValueError, TypeError:
        return None


def remembered_services(cluster_id: str | None) -> list[LocalService]:
    """A description for each kind and identity that was ever ready for the cluster. States and pids are outdated."""
    try:
        paths = [] if cluster_id is None else sorted(_cluster_folder(cluster_id).glob("*.json"))
    except OSError, folders.NoHome:
        return []
    return [service for path in paths if (service := _read_description(path))]


def _cluster_folder(cluster_id: str) -> Path:
    return services_home() / ".clusters" / _file_name(cluster_id)


def _file_name(text: str) -> str:
    from hashlib import sha256

    return sha256(text.encode("utf-8", "replace")).hexdigest()[:32]


def _holder(folder: Path) -> int | None:
    return os.getpid() if folder in _claimed else lock_holder(folder)


@contextmanager
def claimed_name(kind: str, name: str | None) -> Iterator[str]:
    """Lock the name, or else the first free one of KIND, KIND-2 and so on. Raises UsageError, OperationFailed."""
    for candidate in [name] if name is not None else chain([kind], (f"{kind}-{number}" for number in count(2))):
        folder = service_folder(candidate)
        if (lock := _lock(folder)) is not None:
            _claimed.add(folder)
            try:
                yield candidate
            finally:
                _claimed.remove(folder)
                os.close(lock)
            return
    raise UsageError(
        f"a service named {name} is already running (process {_holder(folder)})",
        f"choose another --name, or stop the service with `logctl service stop {name}`",
    )


def _lock(folder: Path) -> int | None:
    try:
        make_private_folder(folder)
        return None if folder in _claimed else take_lock(folder)
    except OSError as error:
        hint = "set XDG_STATE_HOME to a writable folder"
        raise OperationFailed(f"cannot write to the service's folder {folder}: {error.strerror}", hint) from None


def publish_service(service: LocalService) -> None:
    """Write the description. The service does this itself, while it holds the lock."""
    text = json.dumps(service._asdict())
    if service.state == "running" and service.cluster_id is not None and service.identity:
        folder = _cluster_folder(service.cluster_id)
        make_private_folder(folder)
        write_private(folder / f"{_file_name(f'{service.kind} {service.identity}')}.json", text)
    write_private(service_folder(service.name) / _DESCRIPTION, text)


def withdraw_service(name: str) -> None:
    """Remove the description. The caller holds the lock."""
    (service_folder(name) / _DESCRIPTION).unlink(missing_ok=True)


def forget_service(service: LocalService) -> None:
    """Remove the description of a service that has died, unless the name is in use again."""
    with suppress(UsageError), claimed_name(service.kind, service.name):
        withdraw_service(service.name)


def signal_service(service: LocalService, signal_number: int) -> None:
    """Signal the service's process if that process still holds the lock. Raises Declined, OperationFailed."""
    assert service.pid is not None
    if service.pid <= 0:
        raise Declined(
            f"cannot stop service '{service.name}': its process is not visible here, for example in another container",
            "stop the service from the container or machine in which it runs",
        )
    try:
        with suppress(ProcessLookupError), _process_handle(service.pid) as handle:
            if _holder(service_folder(service.name)) != service.pid:
                return
            if handle is None:
                os.kill(service.pid, signal_number)
            else:
                signal.pidfd_send_signal(handle, signal_number)
    except PermissionError:
        raise OperationFailed(
            f"service '{service.name}' (process {service.pid}) belongs to another user",
            "stop the service as the user who started it",
        ) from None


@contextmanager
def _process_handle(pid: int) -> Iterator[int | None]:
    """A descriptor that keeps naming this process when the id is given to another; None where the system has none."""
    try:
        handle = os.pidfd_open(pid)
    except AttributeError, OSError:
        handle = None
    try:
        yield handle
    finally:
        if handle is not None:
            os.close(handle)


def kill_service(service: LocalService) -> None:
    signal_service(service, signal.SIGKILL)


def ask_service_to_stop(service: LocalService) -> None:
    """Send SIGTERM, unless the service is stopping: a second signal would end it at once."""
    if service.state != "stopping":
        signal_service(service, signal.SIGTERM)


def wait_for_service_end(service: LocalService, timeout_s: float) -> None:
    """Raises DeadlineExceeded."""
    deadline_s = time.monotonic() + timeout_s
    while _holder(service_folder(service.name)) == service.pid:
        if time.monotonic() > deadline_s:
            raise DeadlineExceeded(
                f"service '{service.name}' (process {service.pid}) is still stopping after {timeout_s:g} s",
                f"wait for the service to stop, or end it at once with `logctl service stop {service.name} --force`",
            )
        time.sleep(_POLL_S)
