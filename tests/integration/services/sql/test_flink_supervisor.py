"""`up --with flink` and the supervisor, with a script in place of the JVM."""

from __future__ import annotations

import json
import os
import signal
from pathlib import Path

import pytest
from support.clients.scrape import get, scrape
from support.clients.service_metrics import wait_for_readiness
from support.clusters.node import running_node
from support.clusters.services import PATIENCE_S, PATIENT, is_alive, jvm_pids, log_of, logctl, service_named, states
from support.fakes.scripted_http import scripted_http
from support.waiting import wait_until

from logctl.local.jvm.flink_jars import FLINK_VERSION
from logctl.local.services import service_folder

_JAVA = """\
#!/bin/sh
[ "$1" = -version ] && echo 'openjdk version "21.0.2"' >&2 && exit
[ -e "$0.fails" ] && exit 1
if [ -n "$NO_COMPILER" ]; then
    echo 'Exception in thread "main" java.lang.InternalError: Module jdk.compiler not in boot Layer'; exit 1
fi
echo "'properties.sasl.jaas.config'='Module required password=s3cret;'"
echo "READY gateway port 1, JobManager port ${JOB_MANAGER_PORT:-2}"
exec sleep 600
"""


@pytest.fixture(autouse=True)
def scripted_flink(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    java = tmp_path / "jdk/bin/java"
    java.parent.mkdir(parents=True)
    java.write_text(_JAVA)
    java.chmod(0o755)
    (tmp_path / "share/logctl/flink" / FLINK_VERSION / "lib").mkdir(parents=True)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "jdk"))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "share"))


def test_a_killed_jvm_is_restarted_and_down_leaves_nothing(folder: Path) -> None:
    logctl("up", "--detach", "--port", 0, "--with", "flink", *PATIENT)
    engines = json.loads(logctl("engine", "list", "-o", "json").out)["engines"]
    assert [engine["state"] for engine in engines if engine["engine"] == "flink"] == ["ready"]
    os.kill(jvm_pids("flink")[0], signal.SIGKILL)
    wait_until(lambda: log_of("flink").count("is ready at") == 2, "the restart", PATIENCE_S)
    assert service_named("flink").problem is None
    logctl("down")
    assert (states(), [pid for pid in jvm_pids("flink") if is_alive(pid)]) == ({}, [])
    assert "all Flink jobs are lost" in log_of("flink")
    assert "s3cret" not in log_of("flink")
    assert not (service_folder("flink") / "work").exists()


def test_jobs_are_absent_while_the_job_manager_fails_and_a_dead_jvm_is_not_ready(folder, tmp_path, monkeypatch) -> None:
    jobs = [{"status": status} for status in ("RUNNING", "RUNNING", "CANCELLING")]
    responses = [(200, {"jobs": jobs}), (500, {"jobs": []}), (200, {"jobs": [None]})]
    with scripted_http(lambda _: responses.pop(0)) as manager, running_node(tmp_path / "node") as node:
        monkeypatch.setenv("JOB_MANAGER_PORT", manager.url.rpartition(":")[2])
        logctl("flink", "run", "-b", node.address, "--port", 0, "--metrics-port", 0, "--detach", *PATIENT)
        url = service_named("flink").metrics_url
        seen = scrape(url)
        counts = [seen.value("logctl_flink_jobs", state=state) for state in ("running", "cancelling", "failed")]
        assert counts == [2, 1, 0]
        for errors in (1, 2):
            seen = scrape(url)
            assert (seen.select("logctl_flink_jobs"), seen.value("logctl_service_scrape_errors_total")) == ([], errors)
        assert log_of("flink").count("The logctl service cannot fetch some of its metrics") == 1

        (tmp_path / "jdk/bin/java.fails").touch()
        os.kill(jvm_pids("flink")[0], signal.SIGKILL)
        wait_for_readiness(url, 503, "JVM")
        assert get(url, "/health")[0] == 200
        wait_until(lambda: scrape(url).value("logctl_service_jvm_up") == 0, "the JVM to be down", PATIENCE_S)


def test_a_runtime_without_a_compiler_is_named_as_the_cause(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NO_COMPILER", "1")
    assert "install a JDK" in logctl("up", "--detach", "--port", 0, "--with", "flink", *PATIENT, code=1).err
