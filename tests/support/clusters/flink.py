"""A real Flink, as `logctl service flink run` starts it. The jars are fetched on first use.

PYTHONPATH=tests python tests/support/clusters/flink.py      fetches them ahead of the tests

with running_flink(bootstrap, folder) as flink:
    run_command("sql", "--engine", "flink", "--flink", flink.url, "-b", bootstrap, "SELECT ...")
    with flink.session({"execution.runtime-mode": "batch"}) as session:    # or Flink's own SQL
        rows = session.execute("SELECT 1", Deadline(60))
    flink.cpu_s()
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clusters.apache import QUICK_FLAGS

from logctl.client.deadline import Deadline
from logctl.common.errors import UsageError
from logctl.local.jvm import flink_jars, jdk
from logctl.security.http_json import JsonService
from logctl.services.sql.admin.flink.gateway import FlinkSession

_START_S = 180.0


class RunningFlink(NamedTuple):
    """`pid`: of the JVM. `state_home`: the XDG_STATE_HOME in which commands find the service without a URL."""

    url: str
    pid: int
    state_home: Path
    metrics_url: str | None = None

    @contextmanager
    def session(self, settings: Mapping[str, str] | None = None) -> Iterator[FlinkSession]:
        service = JsonService("Flink", [self.url])
        with closing(service), FlinkSession(service, settings or {}, Deadline(_START_S)) as session:
            yield session

    def cpu_s(self) -> float:
        """The CPU time that the JVM has used."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def log(self) -> str:
        return (self.state_home / "logctl/services/flink/service.log").read_text()


def require_flink() -> None:
    try:
        jdk.java()
    except UsageError as error:
        pytest.skip(error.message)
    if flink_jars.installed_flink() is None and shutil.which("mvn") is None:
        pytest.skip("there is no mvn on PATH")
    flink_jars.fetch_flink()


@contextmanager
def running_flink(
    bootstrap: str, folder: Path, *, is_quick: bool = True, options: Sequence[str] = ()
) -> Iterator[RunningFlink]:
    """`is_quick`: JVM flags for a quick start; benchmarks need False. `options`: more options of `flink run`."""
    require_flink()
    state_home = folder / "flink-state"
    env = {**os.environ, "XDG_STATE_HOME": str(state_home)}
    env["KAFKA_JVM_PERFORMANCE_OPTS"] = " ".join(QUICK_FLAGS) if is_quick else ""
    command = [sys.executable, "-m", "logctl", "flink", "run", "-b", bootstrap, "--port", "0", *options]
    folder.mkdir(parents=True, exist_ok=True)
    output = folder / "flink-output.txt"
    with output.open("w") as file, subprocess.Popen(command, env=env, stdout=file, stderr=file) as process:
        try:
            deadline = Deadline(_START_S)
            while "is ready at" not in output.read_text():
                assert process.poll() is None, output.read_text()
                assert not deadline.expired, output.read_text()
                deadline.pause(0.1)
            described = json.loads((state_home / "logctl/services/flink/service.json").read_text())
            pid = int(re.findall(r"JVM \(process (\d+)\)", output.read_text())[-1])
            yield RunningFlink(described["url"], pid, state_home, described["metrics_url"])
        finally:
            process.terminate()


if __name__ == "__main__":
    require_flink()
