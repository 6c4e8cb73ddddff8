"""`up --with flink` and the supervisor, with a script in place of the JVM."""

from __future__ import annotations

import json
import os
import signal
from pathlib import Path

import pytest
from support.services import PATIENCE_S, PATIENT, is_alive, jvm_pids, log_of, logctl, service_named, states
from support.waiting import wait_until

from logctl.jvm.flink_jars import FLINK_VERSION
from logctl.local.services import service_folder

pytestmark = pytest.mark.integration

_JAVA = """\
#!/bin/sh
[ "$1" = -version ] && echo 'openjdk version "21.0.2"' >&2 && exit
if [ -n "$NO_COMPILER" ]; then
    echo 'Exception in thread "main" java.lang.InternalError: Module jdk.compiler not in boot Layer'; exit 1
fi
echo "'properties.sasl.jaas.config'='Module required password=s3cret;'"
echo 'READY gateway port 1, JobManager port 2'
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
    assert "without its jobs" in log_of("flink")
    assert "s3cret" not in log_of("flink")
    assert not (service_folder("flink") / "work").exists()


def test_a_runtime_without_a_compiler_is_named_as_the_cause(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NO_COMPILER", "1")
    assert "install a JDK" in logctl("up", "--detach", "--port", 0, "--with", "flink", *PATIENT, code=1).err
