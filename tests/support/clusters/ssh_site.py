"""An inventory of nodes behind real SSH servers. Each node has its own folder, unit and ports; a script stands
for systemctl, and really runs the commands of the units."""

from __future__ import annotations

import getpass
import os
import shlex
import signal
import subprocess
import sys
import zipfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from support.clusters.ssh_server import SshServer
from support.command_runner import CommandResult, run_command
from support.ports import free_port

from logctl.admin.contexts.contexts import path
from logctl.admin.remote.file_edits import settings_in

CLUSTER = "4L6g3nShT-eMCtK--X86sw"

_SYSTEMCTL = """
cd {folder}
[ "$2" != --now ] || set -- "$1" "$3"
unit=${{2##*/}}
runs() {{ [ -e "$unit.pid" ] && ps -o stat= "$(cat "$unit.pid")" | grep -qv Z; }}
stop() {{ ! runs || kill "$(cat "$unit.pid")"; while runs; do sleep 0.05; done; rm -f "$unit.pid"; }}
start() {{
    env "$(sed -n s/^Environment=//p "$unit")" setsid runuser -u "$(sed -n s/^User=//p "$unit")" -- \\
        $(sed -n s/^ExecStart=//p "$unit") >>"$unit.log" 2>&1 </dev/null &
    echo $! >"$unit.pid"
}}
case $1 in
    is-active) runs && echo active || {{ echo inactive; exit 3; }} ;;
    enable) ln -sf "$2" "$unit"; touch "$unit.enabled" ;;
    is-enabled) [ -e "$unit.enabled" ] && echo enabled || echo disabled ;;
    start) runs || start ;;
    show) runs && echo "MainPID=$(cat "$unit.pid")" || echo MainPID=0 ;;
    restart) stop; start ;;
    stop) stop ;;
    disable) stop; rm -f "$unit.enabled" ;;
esac
"""


def executable(place: Path, library: str = "") -> Path:
    """One file that runs this checkout."""
    place.parent.mkdir(exist_ok=True)
    with place.open("wb") as file:
        file.write(b"#!/usr/bin/env python3\n")
        with zipfile.ZipFile(file, "w") as archive:
            start = f"import sys\nsys.path[:0] = {sys.path!r}\nfrom logctl.__main__ import main\nsys.exit(main())\n"
            archive.writestr("__main__.py", start)
            if library:
                archive.writestr(f"site-packages/{library}", b"")
    return place


class SshSite:
    """`folder` must be $HOME. `nodes` and `defaults` are the inventory, which `save` writes. Nodes are on the
    first server unless their fields name another. `environment`: of the services."""

    def __init__(self, servers: Sequence[SshServer], folder: Path, environment: Mapping[str, str] = {}) -> None:
        self.folder, self.systemd = folder, folder / "systemd"
        self.systemd.mkdir()
        exports = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in environment.items())
        for server in servers:
            server.program("systemctl", exports + _SYSTEMCTL.format(folder=self.systemd))
            server.program("runuser", 'shift 3; exec "$@"')
            server.program("python3", f'exec {sys.executable} "$@"')
        (folder / ".ssh").mkdir()
        (folder / ".ssh" / "known_hosts").write_text("".join(server.known_hosts.read_text() for server in servers))
        self.defaults: dict[str, Any] = {"host": servers[0].host, "port": servers[0].port, "key": str(servers[0].key)}
        self.nodes: dict[str, dict[str, Any]] = {}
        self.flags = ["--executable", str(executable(folder / "dist" / "logctl")), "--run-as", getpass.getuser()]

    def add(self, node_id: int, **fields: Any) -> None:
        """Add the machine kN to the inventory."""
        name, ports = f"k{node_id}", [free_port() for _ in range(3)]
        self.nodes[name] = {
            "node_id": node_id,
            "service": name,
            "home": str(self.folder / name / "opt"),
            "directories": [str(self.folder / name / "data")],
            "listeners": [f"CLIENTS://:{ports[0]}", f"CONTROLLER://:{ports[1]}", f"INTERNAL://:{ports[2]}"],
            **fields,
        }
        self.save()

    @property
    def addresses(self) -> dict[str, str]:
        """For clients, by machine."""
        nodes = {name: self.defaults | fields for name, fields in self.nodes.items()}
        return {name: f"{node['host']}:{node['listeners'][0].rpartition(':')[2]}" for name, node in nodes.items()}

    def pids(self) -> set[int]:
        """Of the services that run."""
        found = set()
        for file in self.systemd.glob("*.pid"):
            with suppress(FileNotFoundError, ValueError):  # while the script replaces the file
                found.add(int(file.read_text()))
        return found

    def save(self) -> None:
        servers = list(self.addresses.values())
        context = {"bootstrap_servers": servers, "cluster_id": CLUSTER, "node_defaults": self.defaults}
        path().parent.mkdir(parents=True, exist_ok=True)
        path().write_text(yaml.safe_dump({"current": "prod", "contexts": {"prod": {**context, "nodes": self.nodes}}}))
        path().chmod(0o600)

    def install(self, *words: str) -> CommandResult:
        return run_command("node", "install", *self.flags, "--timeout", "60", *words)

    def file(self, name: str, suffix: str) -> Path:
        return self.folder / name / "opt" / f"{name}.{suffix}"

    def settings(self, name: str) -> dict[str, str]:
        return settings_in(self.file(name, "properties").read_text(), name)

    def kill(self, *names: str) -> None:
        """End the nodes with all their descendants; all nodes, without names."""
        for file in [self.systemd / f"{name}.service.pid" for name in names] or list(self.systemd.glob("*.pid")):
            service = int(file.read_text())
            for pid in _suspended_tree(service):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            with suppress(ProcessLookupError):
                os.killpg(service, signal.SIGKILL)  # members whose parent has ended
            file.unlink()


def _suspended_tree(pid: int) -> list[int]:
    """Suspend a process and its descendants, so that none starts another, and return their ids. Apache Kafka's JVM has
    a process group of its own."""
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGSTOP)
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True, check=False).stdout.split()
    return [pid, *(found for child in children for found in _suspended_tree(int(child)))]
