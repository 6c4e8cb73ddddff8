"""Apache's real worker under `logctl up --secure`."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from support.clients.http_status import status_of
from support.clusters.connect_plugins import worker_environment
from support.clusters.services import PATIENCE_S, PATIENT, log_of, logctl, service_named
from support.command_runner import run_command
from support.waiting import wait_until

pytestmark = pytest.mark.timeout(900)


def test_the_worker_requires_a_login_and_its_converters_log_in_to_the_registry(folder, tmp_path, monkeypatch) -> None:
    for name, value in worker_environment("file", "avro").items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    options = "--secure", "--with", "registry,connect", "-c", "group.initial.rebalance.delay.ms=0"
    logctl("up", "--detach", "--port", 0, *options, *PATIENT)
    avro = (
        "value.converter: io.confluent.connect.avro.AvroConverter, "
        f"value.converter.schema.registry.url: '{service_named('registry').url}'"
    )
    Path("in.txt").write_text("one\ntwo\n")
    Path("files.yaml").write_text(f"""
- {{name: in, connector.class: FileStreamSource, file: {tmp_path}/in.txt, topic: lines, {avro},
    topic.creation.default.partitions: 1, topic.creation.default.replication.factor: 1}}
- {{name: out, connector.class: FileStreamSink, file: {tmp_path}/out.txt, topics: lines, {avro}}}
""")
    applied = run_command("connector", "apply", "files.yaml", "-y", *PATIENT)
    assert applied.code == 0, applied.err
    wait_until(lambda: Path("out.txt").exists() and Path("out.txt").read_text() == "one\ntwo\n", "the copy", PATIENCE_S)
    url, login = service_named("connect").url, (folder / "logins/connect.login").read_text()
    for path in ("/connectors/in/config", "/admin/loggers"):
        assert [status_of(url + path, given) for given in (None, "admin:wrong", login)] == [401, 401, 200]
    assert status_of(f"{url}/connectors/in/tasks", None, "POST", "[]") == 400, "workers sign this request instead"
    assert not any(path.read_text() in log_of("connect") for path in (folder / "logins").glob("*.password"))


def test_a_sink_that_is_restored_into_another_cluster_writes_nothing_unasked(folder, tmp_path, monkeypatch):
    for name, value in worker_environment("file").items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    up = "up", "--detach", "--port", 0, "-c", "group.initial.rebalance.delay.ms=0", *PATIENT
    logctl(*up, "--with", "connect")
    logctl("topic", "create", "lines")
    assert run_command("record", "produce", "lines", stdin=b"one\n").code == 0
    Path("sink.yaml").write_text(
        f"{{name: out, connector.class: FileStreamSink, file: {tmp_path}/out.txt, topics: lines, "
        "value.converter: org.apache.kafka.connect.storage.StringConverter}"
    )
    logctl("connector", "apply", "sink.yaml", "-y", *PATIENT)
    wait_until(lambda: Path("out.txt").exists() and Path("out.txt").read_text(), "the sink", PATIENCE_S)
    Path("store").mkdir()
    logctl("backup", "create", "--store", "store")
    logctl("down", *PATIENT)
    shutil.rmtree(folder)

    logctl(*up)
    topics = "--topic", "lines", "--topic", "logctl-connect-configs"
    logctl("backup", "restore", "--store", "store", *topics, "--no-groups", "-y", *PATIENT)
    logctl("up", "--detach", "--with", "connect", *PATIENT)

    def states():
        return [one["state"] for one in logctl("connector", "list", "-o", "json", *PATIENT).json["connectors"]]

    wait_until(lambda: states() == ["paused"], "the paused connector", PATIENCE_S)
    assert Path("out.txt").read_text() == "one\n"
    logctl("connector", "resume", "out", "-y", *PATIENT)
    wait_until(lambda: Path("out.txt").read_text() == "one\none\n", "the resumed sink", PATIENCE_S)
