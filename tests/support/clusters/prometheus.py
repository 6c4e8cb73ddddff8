"""Prometheus and promtool of the distribution. The server listens on a free loopback port."""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
from contextlib import contextmanager
from urllib.parse import urlencode

import pytest
from support.clients.scrape import get
from support.waiting import wait_until

needs_prometheus = pytest.mark.skipif(
    not (shutil.which("prometheus") and shutil.which("promtool")), reason="Prometheus is not installed"
)


def promtool(*arguments, stdin="", cwd=None):
    """The exit code, and both outputs."""
    done = subprocess.run(
        ["promtool", *arguments], input=stdin, cwd=cwd, text=True, timeout=120,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )  # fmt: skip
    return done.returncode, done.stdout


class PrometheusServer:
    def __init__(self, address):
        self.address = address

    def api(self, path, **parameters):
        status, text = get(self.address, f"/api/v1/{path}?{urlencode(parameters)}")
        assert status == 200, (parameters, text)
        return json.loads(text)["data"]

    def query(self, expression, *labels):
        """The values, by the tuple of the named labels."""
        series = self.api("query", query=expression)["result"]
        return {tuple(one["metric"].get(label) for label in labels): float(one["value"][1]) for one in series}

    def alerts(self):
        """The pending and the firing alerts."""
        return self.api("alerts")["alerts"]

    def is_ready(self):
        try:
            return get(self.address, "/-/ready")[0] == 200
        except OSError:
            return False


@contextmanager
def running_prometheus(command, folder):
    """Run a command line that ends with --web.listen-address=127.0.0.1:PORT."""
    words = shlex.split(command)
    server, log = PrometheusServer(words[-1].removeprefix("--web.listen-address=")), folder / "prometheus.log"
    with log.open("w") as output, subprocess.Popen(words, cwd=folder, stderr=output) as process:
        try:
            wait_until(lambda: process.poll() is not None or server.is_ready(), "Prometheus")
            assert process.poll() is None, log.read_text()
            yield server
        finally:
            process.kill()
