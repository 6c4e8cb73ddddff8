"""Apache's real worker under `logctl up --service-logins`."""

from __future__ import annotations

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
    options = "--secure", "--service-logins", "--with", "registry,connect", "-c", "group.initial.rebalance.delay.ms=0"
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
