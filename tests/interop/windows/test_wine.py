"""A Windows Python under Wine administers four secured Linux nodes. librdkafka, on Linux, checks the results."""

from __future__ import annotations

import json
import re
import shlex
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient
from support.manual import new_user
from support.readme import duties, example, inline_command
from support.waiting import wait_until
from support.wine import USER, windows_path, windows_user

pytestmark = pytest.mark.timeout(900)

GROUP = "Zürich-請求"
"""The code page 1252 has the umlaut, but not the last two letters."""


@pytest.fixture(scope="module")
def linux(tmp_path_factory):
    with new_user(tmp_path_factory.mktemp("linux")) as shell:
        started = shell.run("logctl up --nodes 4 --secure --detach --data nodes -c log.cleaner.backoff.ms=200")
        assert started.returncode == 0
        yield shell


@pytest.fixture(scope="module")
def client_settings(linux):
    tls = linux.folder / "nodes" / "tls"
    return {
        "bootstrap.servers": linux.with_free_ports("127.0.0.1:9092"),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(tls / "ca.pem"),
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": re.search(r'password="(.*)"', (tls / "admin.properties").read_text())[1],
    }


@pytest.fixture
def witness(client_settings):
    return AdminClient(client_settings)


@pytest.fixture(scope="module")
def windows(tmp_path_factory, linux):
    """A user who has saved the cluster's files with Windows PowerShell, and has connected as the README says."""
    tls = linux.folder / "nodes" / "tls"
    with windows_user(tmp_path_factory.mktemp("windows")) as user:
        save(user, "ca.pem", (tls / "ca.pem").read_text(), "utf-8-sig")
        properties = (tls / "admin.properties").read_text().replace(str(tls), f"C:/users/{USER}")
        save(user, "client.properties", properties, "utf-8-sig")
        for line in example("context add").splitlines():
            run(user, linux.with_free_ports(line.replace("kafka-1", "127.0.0.1")))
        yield user


def save(windows, name, text, encoding="utf-16"):
    """Write a file as Windows PowerShell does, with `>` or with `Set-Content -Encoding utf8`."""
    (windows.home / name).write_text(text, encoding=encoding, newline="\r\n")


def run(windows, line, **options):
    return windows.logctl(*shlex.split(line)[1:], **options).stdout.decode()


def replicas(witness, topic):
    found = witness.list_topics(timeout=30).topics.get(topic)
    return [sorted(partition.replicas) for partition in found.partitions.values()] if found else []


def offsets(witness, group):
    answer = witness.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result()
    return [partition.offset for partition in answer.topic_partitions]


def test_the_duties_of_the_readme(windows, linux, witness):
    create, *changes, lag = duties()
    run(windows, create)
    run(windows, "logctl record produce prices --key-separator :", stdin=b"apples:1\r\napples:2\r\n")
    run(windows, "logctl group reset billing --topic prices --to-earliest -y")
    for change in changes:
        run(windows, f"{change} -y")

    assert "prices" in run(windows, lag)
    wait_until(lambda: replicas(witness, "prices") == [[2, 3, 4]] * 6, "the moved replicas")
    assert "billing" in linux.run("logctl quota list").stdout
    assert "User:billing" in linux.run("logctl acl list").stdout
    assert run(windows, "logctl record consume prices").split() == ["2"]


def test_the_playbook_of_the_readme(windows, witness):
    save(windows, "new-topic.yaml", example("steps:"))
    run(windows, f"{inline_command('logctl playbook run')} -y")
    wait_until(lambda: len(replicas(witness, "payments")) == 6, "the playbook's topic")


def test_the_python_example_of_the_readme(windows, witness):
    (windows.home / "script.py").write_text(example("import api"))
    topic = re.search(r"create topic (\w+)", windows.python("script.py").stdout.decode("cp1252"))[1]
    wait_until(lambda: not replicas(witness, topic), "the undo of the topic")


def test_a_change_with_a_name_outside_ascii_is_undone(windows, witness):
    run(windows, "logctl topic create invoices")
    run(windows, "logctl record produce invoices", stdin=b"1\r\n2\r\n3\r\n")
    run(windows, f"logctl group reset {GROUP} --topic invoices --to-offset 1 -y")
    run(windows, f"logctl group reset {GROUP} --topic invoices --to-latest -y")
    assert offsets(witness, GROUP) == [3]
    assert GROUP in run(windows, "logctl group list")

    run(windows, "logctl audit undo last -y")
    assert offsets(witness, GROUP) == [1]


def test_records_keep_their_bytes(windows, client_settings):
    value = f"{GROUP} \x1a ends a file in text mode"
    run(windows, "logctl topic create notes")
    run(windows, "logctl record produce notes", stdin=f"{value}\r\n".encode())
    with closing(Consumer(client_settings | {"group.id": "witness"})) as consumer:
        consumer.assign([TopicPartition("notes", 0, 0)])
        assert consumer.poll(60).value() == value.encode()
    assert run(windows, "logctl record consume notes") == f"{value}\n"


def test_an_exported_state_file_repairs_a_change_from_linux(windows, linux):
    run(windows, f"logctl quota set --user {GROUP} producer_byte_rate=1MiB -y --allow quota-without-logins")
    save(windows, "state.yaml", run(windows, "logctl state export"))
    assert (
        linux.run(f"logctl quota set --user {GROUP} producer_byte_rate=2MiB -y --allow quota-without-logins").returncode
        == 0
    )
    run(windows, "logctl state plan state.yaml --exit-code", code=3)
    run(windows, "logctl state apply state.yaml -y")
    run(windows, "logctl state plan state.yaml --exit-code")


@pytest.mark.parametrize("line", ["up --detach", "down", "dash --demo"])
def test_local_nodes_are_refused(windows, line):
    message = windows.logctl(*line.split(), code=2).stderr.decode()
    assert "WSL" in message
    assert "image" in message


def test_the_dashboard_shows_every_view(windows):
    run(windows, "logctl topic create visits")
    run(windows, "logctl record produce visits", stdin="Grüße\r\n".encode())
    run(windows, "logctl group reset Gäste --topic visits --to-earliest -y")
    walk = windows_path(Path(__file__).with_name("walk_dashboard.py"))
    seen = json.loads(windows.python(walk, "prod", "visits", "Gäste").stdout)

    errors = {view: shown["errors"] for view, shown in seen.items() if shown["errors"]}
    assert errors == {"tiers": ["topic visits does not use tiered storage"]}
    expected = {"topics": "visits", "groups": "Gäste", "messages": "Grüße", "audit": "Gäste", "users": "admin"}
    assert [view for view, word in expected.items() if word not in seen[view]["screen"]] == []
