"""The nodes of a data folder, run by `logctl up` in processes of their own."""

import json
import os
import signal
import subprocess
import sys
from contextlib import contextmanager

from support.command_runner import run_command
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes


class DataFolder:
    def __init__(self, path):
        self.path = path
        self.port = free_ports_in_a_row(5)
        self.address = ",".join(f"127.0.0.1:{self.port + index}" for index in range(3))

    @property
    def target(self):
        properties = self.path / "tls" / "admin.properties"
        return ("-b", self.address, *(("--command-config", str(properties)) if properties.exists() else ()))

    def manage(self, *words, code=0, **env):
        """A command that takes --data. Returns its standard error."""
        command = [sys.executable, "-P", "-m", "logctl", *map(str, words), "--data", str(self.path)]
        done = subprocess.run(command, capture_output=True, text=True, env=os.environ | env, stdin=subprocess.DEVNULL)
        assert done.returncode == code, done.stderr
        return done.stderr

    def up(self, *words, **options):
        return self.manage("up", "--detach", "--port", self.port, *words, **options)

    def admin(self, *words, code=0, stdin=b"", **env):
        """A command to the cluster, as its administrator."""
        done = run_command(*map(str, words), *self.target, stdin=stdin, env=os.environ | env)
        assert code in (None, done.code), done.out + done.err
        return done

    def login(self, user, password):
        """Properties of librdkafka."""
        tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(self.path / "tls" / "ca.pem")}
        return tls | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password}

    def add_user(self, name, password, *resources):
        self.admin("user", "create", name, "--mechanism", "SCRAM-SHA-512", "--password", "env:P", P=password)
        if resources:
            self.admin("acl", "grant", "--principal", f"User:{name}", "--operation", "all", *resources, "-y")
        return self.login(name, password)

    def topics_seen_by(self, login):
        """None where the login is refused."""
        options = [word for pair in (login | {"sasl.password": "env:P"}).items() for word in ("-X", "=".join(pair))]
        env = os.environ | {"P": login["sasl.password"]}
        done = run_command("topic", "list", "-o", "name", "-b", self.address, *options, env=env)
        assert done.code in (0, 8), done.err
        return None if done.code else done.out.split()

    def controller_port(self, node_id):
        return json.loads((self.path / "nodes.json").read_text())["nodes"][node_id - 1]["inner_port"]

    def log(self, node_id):
        return (self.path / f"node-{node_id}.log").read_text()

    def kill(self, node_id):
        log_dir = local_nodes.log_dir_of(self.path, node_id)
        os.kill(local_nodes.describe(log_dir).pid, signal.SIGKILL)
        wait_until(lambda: not local_nodes.describe(log_dir).is_running, f"node {node_id} to end")

    def wait_in_sync(self):
        words = ("partition", "list", "--under-replicated", "-o", "name")
        wait_until(lambda: not self.admin(*words).out.strip(), "all replicas to be in sync")


@contextmanager
def data_folder(path):
    folder = DataFolder(path)
    try:
        yield folder
    finally:
        folder.manage("down")
