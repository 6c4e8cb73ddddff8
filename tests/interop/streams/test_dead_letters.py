"""Dead letters of real Spring and Connect applications go back as their originals, also through five kills."""

import signal
from collections import Counter
from pathlib import Path

import pytest
from support.clients.shop import Jvm
from support.clusters.stream_libraries import connect_jars, spring_jars
from support.command_runner import run_command
from support.java import compile_java
from support.ports import free_port
from support.shared.record_copies import MOMENTS, Stored, numbered, read, signalled, write
from support.waiting import wait_until

OWN = [("trace", b"7")]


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
    bad = [record._replace(value=b"{\xff" + record.value, headers=OWN) for record in numbered(200, 3)]
    write(bootstrap, topic, [record for pair in zip(numbered(200, 3), bad, strict=True) for record in pair])
    with application(tmp_path, bootstrap, topic):
        wait_until(lambda: len(read(bootstrap, letters)) >= len(bad), "the dead letters", 180)

    words = ["record", "copy", letters, "--to-origin", "--rate", "60", "-y", "-b", bootstrap, "--timeout", "60s"]
    for moment in MOMENTS:
        assert signalled(words, moment, 1 if moment == "group deleted" else 3, signal.SIGKILL) == -signal.SIGKILL
    assert run_command(*words).code == 0

    failed = [record for record in read(bootstrap, topic) if record.headers]
    for key in {record.key for record in bad}:
        records = [record for record in failed if record.key == key]
        assert [record[:4] for record in records] == [record[:4] for record in bad if record.key == key] * 2
        assert records[len(records) // 2 :] == records[: len(records) // 2]  # also the timestamps


def test_a_redrive_gives_spring_all_attempts_and_a_later_failure_its_own_origin(bootstrap, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    topics = "invoices", "invoices-dlt", "parcels", "parcels-dlt", "attempts"
    assert run_command("topic", "create", *topics, "--partitions", "1", "-b", bootstrap).code == 0
    write(bootstrap, "invoices", [Stored(0, b"k", b"invoice", OWN)])
    [invoice] = read(bootstrap, "invoices")

    def attempts_after(topic, count):
        wait_until(lambda: len(read(bootstrap, topic)) >= count, f"{count} dead letters in {topic}", 180)
        return Counter(record.value for record in read(bootstrap, "attempts"))

    def redrive(topic):
        done = run_command("record", "copy", topic, "--to-origin", "--group", topic, "-y", "-b", bootstrap)
        assert done.code == 0, done.err

    classes = compile_java([Path(__file__).parent / "spring" / "SpringRetries.java"], spring_jars())
    with Jvm(tmp_path, "SpringRetries", [*spring_jars(), classes], bootstrap, str(tmp_path / "repaired")):
        assert attempts_after("invoices-dlt", 1) == {b"invoice": 3}
        redrive("invoices-dlt")
        assert attempts_after("invoices-dlt", 2) == {b"invoice": 6}
        (tmp_path / "repaired").touch()
        redrive("invoices-dlt")
        assert attempts_after("parcels-dlt", 1) == {b"invoice": 7, b"parcel": 2}
        redrive("parcels-dlt")
        assert read(bootstrap, "invoices") == [invoice] * 3
        assert attempts_after("parcels-dlt", 2) == {b"invoice": 7, b"parcel": 4}
    parcel, returned = read(bootstrap, "parcels")
    assert returned == parcel
