"""Starts and stops services in the background, and reports both."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Final

from logctl.admin.command_nesting import unnested
from logctl.cli.shell.output import note, warn
from logctl.cli.shell.session import waiting
from logctl.common.detached import Detached
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.local import services
from logctl.local.jvm.reasons import failure_line
from logctl.local.services import LocalService

_STOP_S: Final = 30.0
_STACK_TRACE_LINES: Final = 1000


@contextmanager
def starting_service(
    words: Sequence[str], answers: Mapping[str, str] | None = None, data: Path | None = None
) -> Iterator[Callable[[float], LocalService]]:
    """Run `logctl NOUN run ...` in a session of its own. `answers` to prompts go through a pipe.

    Gives a function that takes a timeout, and returns the service when it is ready, or raises LogctlError. A service
    that this function has not seen ready is stopped."""
    with tempfile.TemporaryFile() as early_output, ExitStack() as unless_ready:
        started = _spawn(words, json.dumps({"answers": answers or {}, "data": data and str(data)}), early_output)
        unless_ready.callback(started.stop, _STOP_S)

        def wait(timeout_s: float) -> LocalService:
            with unless_ready:
                name = _wait_until_ready(started, timeout_s, early_output)
                unless_ready.pop_all()
            return _report_ready(name, started.pid)

        yield wait


def start_in_background(
    words: Sequence[str], timeout_s: float, answers: Mapping[str, str], data: Path | None = None
) -> LocalService:
    """Start one service, and return it when it is ready. Raises LogctlError."""
    with starting_service(words, answers, data) as wait:
        return wait(timeout_s)


def _report_ready(name: str, pid: int) -> LocalService:
    service = services.find_service(name)
    if service is None or service.pid != pid:
        raise OperationFailed(
            f"service '{name}' ended right after its start", f"see the service's log: `logctl service logs {name}`"
        )
    where = f" at {service.url}" if service.url else ""
    note(f"service '{name}' is ready{where} (process {service.pid}, log in {services.service_log(name)})")
    if service.metrics_url:
        note(f"metrics of service '{name}' are at {service.metrics_url}")
    return service


def _spawn(words: Sequence[str], handed: str, output: IO[bytes]) -> Detached:
    reading, writing = os.pipe()
    noun, verb, *options = unnested(words)
    command = [sys.executable, "-P", "-m", "logctl", noun, verb, f"--announce={writing}", *options]
    # The words name the cluster; these variables would override the choice of `logctl up`.
    env = {name: text for name, text in os.environ.items() if name not in ("LOGCTL_BOOTSTRAP_SERVER", "LOGCTL_CONTEXT")}
    try:
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=output, stderr=output, env=env, start_new_session=True,
            pass_fds=(writing,),
        )  # fmt: skip
    finally:
        os.close(writing)
    assert process.stdin is not None
    with suppress(BrokenPipeError), process.stdin:
        process.stdin.write(handed.encode())
    return Detached(process, reading, "the service")


def _wait_until_ready(started: Detached, timeout_s: float, early_output: IO[bytes]) -> str:
    """Returns the name that the service has taken."""
    name, cause = "", ""
    last_error: list[str] = []
    try:
        with waiting() as show:
            for entry in started.events(timeout_s):
                if entry["kind"] == "name":
                    name = entry["message"]
                elif entry["kind"] == "waiting":
                    cause = entry["message"][0].lower() + entry["message"][1:]
                    show(cause)
                elif entry["kind"] == "warning":
                    warn(entry["message"])
                elif entry["kind"] == "start":
                    cause = ""
                elif entry["kind"] == "error":
                    last_error = [f"ERROR {entry['message']}"]
                elif entry["message"].startswith(("ERROR ", "FATAL ")):
                    last_error = [entry["message"]]
                elif 0 < len(last_error) < _STACK_TRACE_LINES:
                    last_error.append(entry["message"])
    except DeadlineExceeded:
        details = f"; its last status: {cause}" if cause else ""
        if failure := failure_line("\n".join(last_error)):
            details += f"; the last error in its log: {failure}"
        subject = f"service '{name}'" if name else "the service being started"
        raise DeadlineExceeded(
            f"{subject} was not ready after {timeout_s:g} s, and was stopped{details}",
            "give the service more time to start with --timeout"
            f"{f', or read its log with `logctl service logs {name}`' if name else ''}",
        ) from None
    except LogctlError as error:
        early_output.seek(0)
        printed = "; ".join(early_output.read().decode(errors="replace").splitlines()[-2:])
        error.hint = error.hint or (
            f"see the service's log: `logctl service logs {name}`"
            if name
            else printed and f"the service's last output: {printed}"
        )
        raise
    return name


def stop_services(chosen: Sequence[LocalService], timeout_s: float, *, force: bool = False) -> None:
    """Stop the services together. A service that has died is only taken off the list. Raises LogctlError."""
    begun_s = time.monotonic()
    running = [service for service in chosen if service.is_running]
    for service in running:
        if force:
            services.kill_service(service)
        else:
            services.ask_service_to_stop(service)
    for service in chosen:
        if service.is_running:
            services.wait_for_service_end(service, timeout_s)
            note(f"service '{service.name}' (process {service.pid}) stopped in {time.monotonic() - begun_s:.1f} s")
        else:
            end = "had already ended unexpectedly" if service.state == "died" else "had failed to start"
            note(f"service '{service.name}' {end}; `logctl service logs {service.name}` shows its log")
        services.forget_service(service)
