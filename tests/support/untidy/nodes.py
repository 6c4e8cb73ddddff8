"""The nodes of the untidy cluster, in a data folder of `logctl up`, and the commands of the cluster's operator."""

import os
import re
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

from support.clusters.aiven import plugin_class_path
from support.clusters.apache import quick_environment
from support.clusters.engine_matrix import HEAP, QUICK
from support.command_runner import run_command
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes, start_options

MAX_NODES = 6
_SETTINGS = QUICK | {
    "auto.create.topics.enable": "false",
    "delegation.token.secret.key": "key of the untidy cluster",
    "offsets.topic.num.partitions": "3",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "10000",
    "broker.heartbeat.interval.ms": "500",
    "replica.fetch.backoff.ms": "100",
    "log.flush.policy": "os",
    "log.cleaner.dedupe.buffer.size": "8388608",
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "500",
    "remote.log.manager.task.interval.ms": "500",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
}


class UntidyNodes:
    """`name` is the cluster's context. Clusters with the same `home` share the operator's contexts and journal."""

    def __init__(self, engine, home, name, secure):
        self.engine, self.home, self.name, self.secure = engine, home, name, secure
        self.data = home / name
        self.env = {
            **os.environ,
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "XDG_STATE_HOME": str(home / "state"),
            "XDG_CONFIG_HOME": str(home / "config"),
        }
        self._first_port = free_ports_in_a_row(MAX_NODES)

    def run(self, *arguments, code=0, env=None, stdin=b""):
        """Run a command as the administrator, in this process. `code=None` accepts every exit code."""
        result = run_command(*map(str, arguments), env=self.env | (env or {}), stdin=stdin)
        assert code in (None, result.code), f"exit code {result.code}\n{result.out}{result.err}"
        return result

    def play(self, playbook, *options, code=0, env=None, **parameters):
        """Run a playbook with -y."""
        given = [word for name, value in parameters.items() for word in ("-p", f"{name}={value}")]
        return self.run("playbook", "run", playbook, *given, *options, "-y", code=code, env=env)

    def address(self, node_id):
        return f"127.0.0.1:{self._first_port + node_id - 1}"

    @property
    def bootstrap(self):
        return ",".join(map(self.address, self.pids()))

    @property
    def password(self):
        """The password of the administrator, and of the users that were created without their own password."""
        return re.search('password="(.*?)"', (self.data / "tls" / "admin.properties").read_text())[1]

    def pids(self):
        """Return the process of each running node by node id."""
        return {node.node_id: node.pid for node in local_nodes.running_in(self.data)}

    def add_broker(self, rack=None, voter=False):
        """Start a node with the next id, and return the id. Racks go round: node 4 shares the rack of node 1."""
        node_id = max(node.node_id for node in local_nodes.nodes_in(self.data)) + 1
        options = ["-c", f"broker.rack={rack or _rack(node_id)}", *(["--voter"] if voter else [])]
        self.run("node", "join", "--node-id", node_id, *options, *self._detached)
        return node_id

    def start(self, node_id):
        self.run("node", "start", node_id, *self._detached)

    def stop(self, node_id):
        """Stop a node gracefully, so that the controller fences the broker at once."""
        local_nodes.stop(local_nodes.describe(local_nodes.log_dir_of(self.data, node_id)), 120)

    def kill(self, node_id):
        """Kill a node. The controller fences the broker when its session has expired."""
        os.kill(self.pids()[node_id], signal.SIGKILL)
        wait_until(lambda: node_id not in self.pids(), f"node {node_id} to end")

    @contextmanager
    def running(self, nodes, settings):
        """Start the nodes, and kill all nodes at the end. A shell stops the nodes if the test run is killed."""
        down = ["sh", "-c", 'read _; exec "$@"', "sh", sys.executable, "-m", "logctl", "down", "--data", self.data]
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        with subprocess.Popen(down, stdin=subprocess.PIPE, start_new_session=True, **quiet) as watchdog:
            try:
                self._start_all(nodes, _SETTINGS | settings)
                yield
            finally:
                for pid in self.pids().values():
                    with suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                watchdog.kill()

    def _start_all(self, nodes, settings):
        """Apache Kafka takes over the empty cluster, because only logctl's layout has settings of single nodes."""
        racks = {node_id: {"broker.rack": _rack(node_id)} for node_id in range(1, nodes + 1)}
        start_options.save(self.data, start_options.StartOptions(of_nodes=racks))
        options = [word for name, value in settings.items() for word in ("-c", f"{name}={value}")]
        options += ["--tier", self.home / f"{self.name}-tier", *(["--secure"] if self.secure else [])]
        self.run("up", "--nodes", nodes, "--port", self._first_port, *options, *self._detached)
        if not self.secure:
            self.run("context", "add", self.name, "-b", self.bootstrap)
        self.env["LOGCTL_CONTEXT"] = self.name
        if self.engine == "apache":
            plugin_class_path()
            self.env |= quick_environment()
            self.run("down", "--data", self.data)
            self.run("up", "--engine", "apache", "--heap", HEAP, "--unset", "log.flush.policy", *self._detached)

    @property
    def _detached(self):
        return "--data", self.data, "--detach", "--timeout", "4m"


def _rack(node_id):
    return "abc"[(node_id - 1) % 3]
