"""`node format|start --engine apache --config`, as a service runs them: only the log directory belongs to its user."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clusters.apache import quick_environment
from support.fixtures.cli import command, environment, run
from support.ports import free_port
from support.waiting import wait_until

from logctl.local import local_nodes


@pytest.fixture(scope="module")
def log_dir(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Formatted. Root could write to a read-only parent too, so the tests list the parent."""
    log_dir = tmp_path_factory.mktemp("machine") / "lib" / "jörg 100%d"
    log_dir.mkdir(parents=True)
    clients, quorum = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    settings = {
        "node.id": "1",
        "process.roles": "broker,controller",
        "log.dirs": str(log_dir).replace("ö", r"\u00f6"),
        "listeners": f"PLAINTEXT://{clients},CONTROLLER://{quorum}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@{quorum}",
        "log.cleaner.dedupe.buffer.size": "8388608",
        "ssl.key.password": "open sesame",
    }
    config_of(log_dir).write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    done = run("node", "format", *flags(log_dir), env=quick_environment())
    assert done.code == 0, done.err
    assert os.listdir(log_dir.parent) == [log_dir.name]
    return log_dir


def config_of(log_dir: Path) -> Path:
    return log_dir.parents[1] / "server.properties"


def flags(log_dir: Path) -> tuple[str, ...]:
    return "--engine", "apache", "--config", str(config_of(log_dir))


@contextmanager
def service(log_dir: Path, journal: Path) -> Iterator[subprocess.Popen[bytes]]:
    words = command("node", "start", *flags(log_dir), "--heap", "256m", "--log-format", "json")
    env = environment(None, quick_environment())
    with journal.open("wb") as output, subprocess.Popen(words, stdout=output, stderr=output, env=env) as process:
        try:
            wait_until(lambda: b'"ready"' in journal.read_bytes() or process.poll() is not None, "the node", 120)
            assert process.poll() is None, journal.read_text()[-2000:]
            yield process
        finally:
            process.kill()
            if (pid := local_nodes.describe(log_dir).pid) is not None:
                os.kill(pid, signal.SIGKILL)


def test_a_node_writes_only_to_its_log_directory_and_logs_to_its_output(log_dir: Path, tmp_path: Path) -> None:
    journal, generated = tmp_path / "journal", log_dir / ".logctl-apache.properties"
    with service(log_dir, journal) as process:
        assert generated.stat().st_mode & 0o777 == 0o600
        node = local_nodes.describe(log_dir)
        assert node.state == "running"
        assert local_nodes.is_apache_process(node)

        second = run("node", "start", *flags(log_dir))
        assert (second.code != 0, generated.exists()) == (True, True)
        assert "another node uses" in second.err

        process.terminate()
        assert process.wait(120) == 0
    assert os.listdir(log_dir.parent) == [log_dir.name]
    assert not generated.exists()
    entries = [json.loads(line) for line in journal.read_text().splitlines()]
    kafka_log = "\n".join(entry["message"] for entry in entries if entry["kind"] == "kafka")
    assert "Kafka Server started" in kafka_log
    assert "[BrokerServer id=1] shut down completed" in kafka_log
    assert "left out" not in kafka_log
    assert "open sesame" not in kafka_log


def test_a_failed_start_shows_kafkas_stack_trace_and_ends_with_the_reason(log_dir: Path) -> None:
    done = run("node", "start", *flags(log_dir), "-c", "num.io.threads=none", env=quick_environment())
    assert done.code == 1
    assert "    at kafka.Kafka" in done.err
    error = next(line for line in done.err.splitlines() if line.startswith("error: "))
    assert "Invalid value none for configuration num.io.threads" in error


def test_a_jvm_that_does_not_start_gives_its_reason(log_dir: Path) -> None:
    done = run("node", "start", *flags(log_dir), env={"KAFKA_OPTS": "-XX:+NoSuchOption"})
    assert done.code == 1
    assert "error: node 1 ended while it was starting: Unrecognized VM option 'NoSuchOption'" in done.err
