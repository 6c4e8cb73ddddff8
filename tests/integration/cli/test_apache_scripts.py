"""`logctl apache` as a process: executables under Apache's names, waiting for a broker, following, guards, the journal.

What the scripts print is compared with Apache's classes in tests/interop/behaviour/test_apache_scripts.py.
"""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path

import pytest
from integration.cli.test_live import line_from, running
from support.clusters.node import running_node
from support.fixtures.cli import Logctl, command, environment, run
from support.ports import free_port

TOPICS = "apache", "kafka-topics.sh", "--bootstrap-server"


def test_executables_under_apaches_names_run_logctl(bootstrap: str, topic: str, tmp_path: Path) -> None:
    done = run("apache", "link", str(tmp_path / "bin"))
    assert (done.code, done.out) == (0, "")
    for name in ("kafka-topics.sh", "kafka-topics"):
        words = [tmp_path / "bin" / name, "--bootstrap-server", bootstrap, "--list", "--topic", topic]
        assert subprocess.run(words, capture_output=True, text=True, check=True).stdout == f"{topic}\n"


def test_link_replaces_its_own_files_alone(tmp_path: Path) -> None:
    assert run("apache", "link", str(tmp_path)).code == 0
    assert run("apache", "link", str(tmp_path)).code == 0
    other = tmp_path / "kafka-configs.sh"
    other.write_text("#!/bin/sh\n")
    refused = run("apache", "link", str(tmp_path))
    assert (refused.code, other.read_text()) == (5, "#!/bin/sh\n")
    assert "kafka-configs.sh exists already" in refused.err


def test_the_first_call_waits_for_the_broker(tmp_path: Path) -> None:
    port = free_port()
    address = f"127.0.0.1:{port}"
    script = subprocess.Popen(
        command(*TOPICS, address, "--create", "--topic", "early"),
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment(None),
    )  # fmt: skip
    assert script.stderr is not None
    assert "waiting up to 60 s in total" in script.stderr.readline()
    with running_node(tmp_path, port=port):
        out, _ = script.communicate(timeout=60)
    assert (script.returncode, out) == (0, "Created topic early.\n")


def test_a_consumer_waits_for_new_records_and_ends_on_a_signal(logctl: Logctl, topic: str, bootstrap: str) -> None:
    logctl("record", "produce", topic, stdin="old\n")
    words = "apache", "kafka-console-consumer.sh", "--bootstrap-server", bootstrap, "--topic", topic
    with running(bootstrap, *words, "--from-beginning") as reader:
        assert line_from(reader) == b"old\n"
        logctl("record", "produce", topic, stdin="new\n")
        assert line_from(reader) == b"new\n"
        reader.send_signal(signal.SIGTERM)
        _, err = reader.communicate(timeout=30)
    assert (reader.returncode, err) == (143, b"Processed a total of 2 messages\n")


def test_changes_are_refused_where_everything_is_read_only(logctl: Logctl, name: str, bootstrap: str) -> None:
    done = logctl(*TOPICS, bootstrap, "--create", "--topic", name, env={"LOGCTL_READ_ONLY": "1"})
    assert (done.code, "LOGCTL_READ_ONLY" in done.out) == (1, True)
    assert logctl(*TOPICS, bootstrap, "--list", "--topic", name).out == "\n"


def test_a_change_can_be_undone(logctl: Logctl, topic: str, bootstrap: str, tmp_path: Path) -> None:
    home = {"XDG_STATE_HOME": str(tmp_path)}
    configs = "apache", "kafka-configs.sh", "--bootstrap-server", bootstrap, "--topic", topic
    assert logctl(*configs, "--alter", "--add-config", "retention.ms=60000", env=home).code == 0
    assert "retention.ms=60000" in logctl(*configs, "--describe").out
    assert logctl("audit", "undo", "last", "-y", env=home).code == 0
    assert "retention.ms" not in logctl(*configs, "--describe").out


def test_a_script_without_a_replacement_is_named() -> None:
    done = run("apache", "kafka-mirror-maker.sh", "--frob")
    said = "kafka-mirror-maker.sh: logctl has no replacement for this script; see docs/reference/apache-scripts.md\n"
    assert (done.code, done.out, done.err) == (1, "", said)


def test_a_closed_pipe_ends_a_script_quietly(bootstrap: str) -> None:
    shell = f"{' '.join(command(*TOPICS, bootstrap, '--list'))} | true"
    done = subprocess.run(["sh", "-c", shell], capture_output=True, env=dict(os.environ), check=False)
    assert done.stderr == b""


@pytest.mark.parametrize("word", ["--broker-list", "--bootstrap-servers"])
def test_older_names_of_options_work(logctl: Logctl, topic: str, bootstrap: str, word: str) -> None:
    done = logctl("apache", "kafka-get-offsets.sh", word, bootstrap, "--topic", topic, "--time", "-1", "--offsets", "1")
    assert (done.code, done.out) == (0, f"{topic}:0:0\n")


def test_a_password_is_not_repeated_in_a_complaint(logctl: Logctl, bootstrap: str) -> None:
    """Too few iterations are refused, and Apache's message holds the command line."""
    words = "--alter", "--user", "app", "--add-config", "SCRAM-SHA-256=[iterations=1,password=plum-7]"
    done = logctl("apache", "kafka-configs.sh", "--bootstrap-server", bootstrap, *words)
    assert (done.code, "plum-7" in done.err) == (1, False)
    assert "with args '--bootstrap-server" in done.err
