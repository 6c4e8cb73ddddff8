"""Commands that start services, each in a process of its own, and the processes that they leave."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from support.command_runner import CommandResult
from support.waiting import wait_until

from logctl.local import local_nodes, services

PATIENCE_S: Final = 170
PATIENT: Final = ("--timeout", f"{PATIENCE_S}s")


def logctl(*words: object, code: int = 0) -> CommandResult:
    done = subprocess.run(_command(words), stdin=subprocess.DEVNULL, capture_output=True, check=False)
    result = CommandResult(done.returncode, done.stdout, done.stderr.decode())
    assert result.code == code, result.err + "".join(map(log_of, _names()))[-6000:]
    return result


@contextmanager
def in_foreground(*words: object) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(_command(words), stdin=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def _command(words: tuple[object, ...]) -> list[str]:
    return [sys.executable, "-m", "logctl", *map(str, words)]


def _names() -> list[str]:
    return [path.parent.name for path in services.services_home().glob("*/service.log")]


def log_of(name: str) -> str:
    path = services.service_log(name)
    return path.read_text(encoding="utf-8") if path.exists() else ""


def states() -> dict[str, str]:
    return {service.name: service.state for service in services.all_services()}


def wait_for_states(**expected: str) -> None:
    wait_until(lambda: states() == expected, f"the services to be {expected}", PATIENCE_S)


def service_named(name: str) -> services.LocalService:
    service = services.find_service(name)
    assert service is not None
    return service


def jvm_pids(name: str) -> list[int]:
    lines = (line for line in log_of(name).splitlines() if "'s JVM (process" in line)
    return [int(line.rpartition(" ")[2].rstrip(")")) for line in lines]


def is_alive(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def kill_everything(folder: Path) -> None:
    """The services of this test, and the nodes of the folder."""
    for service in services.all_services():
        if service.is_running:
            services.signal_service(service, signal.SIGKILL)
    for node in local_nodes.nodes_in(folder):
        if node.pid is not None:
            with suppress(ProcessLookupError):
                os.kill(node.pid, signal.SIGKILL)
