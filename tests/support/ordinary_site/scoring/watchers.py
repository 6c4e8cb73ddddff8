"""Watches a site through installed programs, and saves each output as a line of JSON."""

from __future__ import annotations

import json
import os
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from http.client import HTTPException
from pathlib import Path
from typing import Any, Final
from urllib.error import HTTPError

from support.ordinary_site.hosts import running_process
from support.ports import free_port

_TIMER_PAUSE_S: Final = 90
_SCRAPE_PAUSE_S: Final = 15
_SAVED_METRICS: Final = ("logctl_consumergroup_", "logctl_sharegroup_", "logctl_health_", "logctl_exporter_")
_HEALTH: Final = ("cluster", "health", "-o", "json")
_LAG: Final = ("group", "lag", "--summary", "-o", "json")


class Watchers:
    """Writes observations.jsonl and the programs' logs to `folder`, until `close`."""

    def __init__(self, folder: Path, bootstrap: str, interval_s: int = 10) -> None:
        self._folder, self._bootstrap, self._interval_s = folder, bootstrap, interval_s
        self._output = (folder / "observations.jsonl").open("ab", buffering=0)
        self._closing, self._lock = threading.Event(), threading.Lock()
        self._servers = ExitStack()
        self._commands: list[subprocess.Popen] = []
        self._threads: list[threading.Thread] = []

    def watch_logctl(self, monitor: str, program: Sequence[str]) -> None:
        """Start the watchers of a logctl program, with a home of its own in which the batch job is declared."""
        home = self._folder / monitor
        home.mkdir()
        env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
        env |= {f"XDG_{kind}_HOME": str(home / kind.lower()) for kind in ("CONFIG", "STATE", "DATA", "CACHE")}

        def start(source: str, *words: object, **options: Any) -> Any:
            return running_process(
                [*program, *words, "-b", self._bootstrap], home / f"{source}.log", env=env, **options
            )

        with start("mute", "cluster", "mute", "group-stopped group batch-job", "--for", "1d") as process:
            if process.wait():
                print(f"{monitor} cannot declare the batch job as usual; see {home / 'mute.log'}", flush=True)
        watch = "--watch", f"{self._interval_s}s"
        for source, words, pause_s in (
            ("health", (*_HEALTH, *watch), self._interval_s),
            ("lag", (*_LAG, *watch), self._interval_s),
            ("health-once", _HEALTH, _TIMER_PAUSE_S),
            ("lag-once", (*_LAG, "--fail-on", "warning"), _TIMER_PAUSE_S),
        ):
            command = partial(start, source, *words, stdout=subprocess.PIPE)
            self._repeat(partial(self._run_command, monitor, source, command), pause_s)
        port = free_port()
        self._servers.enter_context(start("exporter", "metrics", "run", "--port", port))
        self._repeat(partial(self._request, monitor, "exporter", partial(_scrape, port)), _SCRAPE_PAUSE_S)

    def watch_burrow(self, program: str) -> None:
        """Start Burrow on loopback. Its configuration has only addresses, so its evaluator has the default settings."""
        home, address = self._folder / "burrow", f"127.0.0.1:{free_port()}"
        home.mkdir()
        kafka = f'class-name="kafka"\nservers={json.dumps(self._bootstrap.split(","))}\n'
        (home / "burrow.toml").write_text(
            f'[cluster.site]\n{kafka}[consumer.site]\n{kafka}cluster="site"\n[httpserver.default]\naddress="{address}"\n'
        )
        self._servers.enter_context(running_process([program, "--config-dir", home], home / "burrow.log", cwd=home))
        read = partial(_burrow_statuses, f"http://{address}/v3/kafka/site/consumer")
        self._repeat(partial(self._request, "burrow", "burrow", read), self._interval_s)

    def close(self) -> None:
        with self._lock:
            self._closing.set()
            self._output.close()
        for process in self._commands:
            process.kill()
        self._servers.close()
        for thread in self._threads:
            thread.join()

    def _repeat(self, observe: Callable[[], None], pause_s: float) -> None:
        def run() -> None:
            while not self._closing.is_set():
                observe()
                self._closing.wait(pause_s)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        self._threads.append(thread)

    def _run_command(self, monitor: str, source: str, start: Callable[[], Any]) -> None:
        """Save a command's documents. The end of a command with --watch is saved as a failure."""
        started_s = time.time()
        with start() as process:
            self._commands.append(process)
            if self._closing.is_set():
                return
            if not source.endswith("-once"):
                for line in process.stdout:
                    self._save(monitor, source, started_s, _document(line))
                    started_s = time.time()
            self._save(monitor, source, started_s, _document(process.stdout.read()), exit_code=process.wait())

    def _request(self, monitor: str, source: str, read: Callable[[], object]) -> None:
        started_s = time.time()
        try:
            self._save(monitor, source, started_s, read())
        except (OSError, HTTPException) as error:
            self._save(monitor, source, started_s, None, error=str(error))

    def _save(self, monitor: str, source: str, started_s: float, output: object, **more: object) -> None:
        observation = {"monitor": monitor, "source": source, "started_s": started_s, "at_s": time.time(), **more}
        with self._lock:
            if not self._closing.is_set():
                self._output.write(json.dumps({**observation, "output": output}).encode() + b"\n")


def _document(text: bytes) -> object:
    try:
        return json.loads(text)
    except ValueError:
        return None


def _get(url: str) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as response:
        return response.read().decode()


def _scrape(port: int) -> list[str]:
    lines = _get(f"http://127.0.0.1:{port}/metrics").splitlines()
    return [line for line in lines if line.startswith(_SAVED_METRICS) and 'partition="' not in line]


def _burrow_statuses(url: str) -> dict[str, list[str]]:
    """Return the status of each group except Burrow's own, followed by the statuses of its faulty partitions."""
    statuses = {}
    for group in set(json.loads(_get(url))["consumers"]) - {"burrow-site"}:
        try:
            status = json.loads(_get(f"{url}/{group}/status"))["status"]
        except HTTPError as error:  # the status NOTFOUND comes with 404
            status = json.load(error)["status"]
        statuses[group] = [status["status"], *sorted({entry["status"] for entry in status["partitions"] or ()})]
    return statuses
