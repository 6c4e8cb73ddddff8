"""The cluster of `logctl dash --demo`, seen from the dashboard: a process that runs it, in a temporary folder.

That process (`process.py`) stops when the pipe to it is closed, which the kernel does however the dashboard ends, and
removes the folder. The user's contexts, journal and data are in that folder too while the demo runs.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.ports import distinct_ports
from logctl.common.system.folders import user_folders
from logctl.local import known_folders, local_nodes
from logctl.sandbox.demo.parts import EVERY_VIEW, PARTS, DemoPart

NODES: Final = 3
PAST_S: Final = 930
"""A little more than the charts show at first."""
READY: Final = "ready"
FEATURES: Final = "features"
COMPLETE: Final = "complete"
VIEW: Final = "view"
WAREHOUSE: Final = "warehouse"
INCIDENTS: Final = {"broker": "Stop a broker", "group": "Stall a group"}
_NEEDS_JVM: Final = {
    "connectors": "the demo has no Kafka Connect, which needs a JDK; to see connectors, quit, run "
    "`logctl up --detach --with connect` and then `logctl dash connectors`",
    "streams": "the demo has no Kafka Streams application, which needs a JDK; start an application, such as the word "
    "count in docs/guides/streams.md, with bootstrap.servers={address}",
}
_KEPT_VARIABLES: Final = ("LOGCTL_THEME",)
_END_TIMEOUT_S: Final = 30.0


class DemoCluster:
    """Starts the process at once. `addresses` answer after `wait`; `on_progress` gets a line for each stage.
    `incidents`: the names that `stage` takes, with their labels. `notices`: why views are empty, by their names."""

    incidents: Mapping[str, str] = INCIDENTS

    def __init__(self, past_s: int) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="logctl-demo-"))
        self.on_progress: Callable[[str], object] = lambda sentence: None
        self.sentence = f"starting {NODES} nodes"
        choose = distinct_ports()
        ports = [str(choose(0)) for _ in range(NODES)]
        self.addresses = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.notices = {view: text.format(address=f"127.0.0.1:{ports[0]}") for view, text in _NEEDS_JVM.items()}
        self._ready, self._complete = threading.Event(), threading.Event()
        self._failure = ""
        self._wanted: set[DemoPart] = set()
        command = [sys.executable, "-P", "-m", "logctl.sandbox.demo.process", str(self.folder), str(past_s), *ports]
        with open(self.folder / "demo.log", "wb") as log:
            self._process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
                start_new_session=True,
                env=_environment(self.folder),
            )
        self._listener = threading.Thread(target=self._listen, name="demo", daemon=True)
        self._listener.start()

    @property
    def is_ready(self) -> bool:
        return self._ready.is_set()

    def wait(self) -> None:
        """Until it answers. Raises OperationFailed when it does not start."""
        self._ready.wait()
        if self._failure:
            raise OperationFailed(self._failure)

    def wait_for_features(self) -> None:
        """Wait until the first `add_features` has tried its parts. Raises OperationFailed if the demo ends before."""
        self._complete.wait()
        self.wait()

    def stage(self, name: str) -> None:
        """Stage an incident as soon as the cluster runs; returns at once. Raises UsageError for an unknown name."""
        check_incident(name)
        self._request(name)

    def add_features(self, view: str = EVERY_VIEW) -> None:
        """Add the parts of `features.py` that the view shows, unless they were asked for before; returns at once."""
        if new := [part for part in PARTS if view in (EVERY_VIEW, *part.views) and part not in self._wanted]:
            self._wanted.update(new)
            for part in new:
                self.notices |= dict.fromkeys(part.views, f"the demo is starting {part.label}…")
            self._request(f"{FEATURES} {view}")

    def _request(self, name: str) -> None:
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):
            print(name, file=self._process.stdin, flush=True)

    def close(self) -> None:
        """Stop it and remove everything."""
        assert self._process.stdin is not None
        with suppress(BrokenPipeError):
            self._process.stdin.close()
        try:
            self._process.wait(_END_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._listener.join()
        stop_nodes(self.folder)
        shutil.rmtree(self.folder, ignore_errors=True)

    def _listen(self) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as lines:
            for line in lines:
                kind, _, rest = line.strip().partition(" ")
                if line.strip() == READY:
                    self._ready.set()
                elif line.strip() == COMPLETE:
                    self._complete.set()
                elif kind == VIEW:
                    view, _, reason = rest.partition(" ")
                    self.notices[view] = reason
                else:
                    self.sentence = line.strip()
                    self.on_progress(self.sentence)
        if not self._ready.is_set():
            self._failure = f"the demo did not start: its process ended early (its last output: {self.sentence})"
        elif self._wanted and not self._complete.is_set():
            self._failure = "the demo's process ended while setting up sample services, such as the schema registry"
        self._ready.set()
        self._complete.set()


def check_incident(name: str) -> None:
    """Raises UsageError."""
    if name not in INCIDENTS:
        why = "simulating a full disk in the demo would fill this machine's real disk; " if name == "disk" else ""
        raise UsageError(
            f"--incident: {name!r} is not a failure that the demo cluster can simulate",
            f"{why}choose a demo incident from: {', '.join(INCIDENTS)}",
        )


def stop_nodes(folder: Path) -> None:
    """Kill the demo's nodes, whichever process started them: their data is about to be removed."""
    for node in (*known_folders.nodes_of(folder / "nodes"), *known_folders.nodes_of(folder / WAREHOUSE)):
        if local_nodes.kill(node):
            with suppress(LogctlError):
                local_nodes.wait_for_end(node, _END_TIMEOUT_S)


@contextmanager
def demo_cluster(past_s: int = PAST_S) -> Iterator[DemoCluster]:
    """The cluster, with this process's XDG folders in its folder. `past_s`: the length of the past that is played."""
    before = dict(os.environ)
    cluster = None
    try:
        cluster = DemoCluster(past_s)
        environment = _environment(cluster.folder)
        for name in os.environ.keys() - environment.keys():
            del os.environ[name]
        os.environ.update(environment)
        yield cluster
    finally:
        os.environ.clear()
        os.environ.update(before)
        if cluster is not None:
            cluster.close()


def _environment(folder: Path) -> dict[str, str]:
    """Without the user's clusters, and with the user's folders inside the demo's folder."""
    names = (name for name in os.environ if not name.startswith("LOGCTL_") or name in _KEPT_VARIABLES)
    kept = {name: os.environ[name] for name in names}
    return {**kept, **user_folders(folder)}
