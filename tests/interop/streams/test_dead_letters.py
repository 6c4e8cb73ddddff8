"""Dead letters of real Spring and Connect applications go back through five kills, and each arrives once."""

import signal
from pathlib import Path

import pytest
from support.clients.shop import Jvm
from support.clusters.stream_libraries import connect_jars, spring_jars
from support.command_runner import run_command
from support.java import compile_java
from support.ports import free_port
from support.shared.record_copies import MOMENTS, numbered, read, signalled, write
from support.waiting import wait_until


def spring(folder, bootstrap, topic):
    classes = compile_java([Path(__file__).parent / "spring" / "SpringOrders.java"], spring_jars())
    return Jvm(folder, "SpringOrders", [*spring_jars(), classes], bootstrap, topic)


def connect(folder, bootstrap, topic):
    worker = {
        "bootstrap.servers": bootstrap,
        "listeners": f"http://127.0.0.1:{free_port()}",
        "plugin.discovery": "service_load",
        "offset.storage.file.filename": folder / "offsets",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "value.converter": "org.apache.kafka.connect.json.JsonConverter",
        "value.converter.schemas.enable": "false",
    }
    sink = {
        "name": "sink",
        "connector.class": "FileStreamSink",
        "topics": topic,
        "file": folder / "out",
        "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": f"{topic}-dlt",
        "errors.deadletterqueue.context.headers.enable": "true",
    }
    files = {folder / "worker.properties": worker, folder / "sink.properties": sink}
    for path, settings in files.items():
        path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    return Jvm(folder, "org.apache.kafka.connect.cli.ConnectStandalone", connect_jars(), *map(str, files))


@pytest.mark.on_both
@pytest.mark.parametrize("application", [spring, connect])
def test_dead_letters_go_back_through_five_kills(bootstrap, application, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    topic, letters = application.__name__, f"{application.__name__}-dlt"
    assert run_command("topic", "create", topic, letters, "--partitions", "3", "-b", bootstrap).code == 0
    bad = [record._replace(value=b"{\xff" + record.value) for record in numbered(200, 3)]
    write(bootstrap, topic, [record for pair in zip(numbered(200, 3), bad, strict=True) for record in pair])
    with application(tmp_path, bootstrap, topic):
        wait_until(lambda: len(read(bootstrap, letters)) >= len(bad), "the dead letters", 180)

    words = ["record", "copy", letters, "--to-origin", "--rate", "60", "-y", "-b", bootstrap, "--timeout", "60s"]
    for moment in MOMENTS:
        assert signalled(words, moment, 1 if moment == "group deleted" else 3, signal.SIGKILL) == -signal.SIGKILL
    assert run_command(*words).code == 0

    def by_key(records, fields):
        return [record[fields] for record in sorted(records, key=lambda record: record.key)]

    returned = [record for record in read(bootstrap, topic) if record.headers]
    assert by_key(returned, slice(3)) == by_key(bad, slice(3))
    assert by_key(returned, slice(1, None)) == by_key(read(bootstrap, letters), slice(1, None))
