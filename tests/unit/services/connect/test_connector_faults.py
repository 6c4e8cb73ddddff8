"""Changes against a scripted worker: one that is replaced, refuses half of a request, or stays silent."""

from __future__ import annotations

import json
import os
import socket
from contextlib import contextmanager

import pytest
from support.clusters.registry import running_registry
from support.command_runner import run_command
from support.fakes.scripted_http import scripted_http

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import read_remedy
from logctl.common.advice import advising
from logctl.local.services import LocalService, claimed_name, publish_service


class Worker:
    """Has the stopped sink `out`, whose plugin declares the password `pin`. Only the topic `t` exists."""

    def __init__(self):
        self.cluster_id, self.offsets = "first", {"t": 100}
        self.config = {"name": "out", "connector.class": "Sink"}

    def __call__(self, request):
        path = request.path.partition("?")[0]
        if path == "/":
            return 200, {"kafka_cluster_id": self.cluster_id}
        if path.startswith("/connector-plugins"):
            return 200, {"configs": []} if request.method == "PUT" else [{"name": "pin", "type": "PASSWORD"}]
        if path.endswith("/offsets"):
            return self.serve_offsets(request)
        if request.method == "PUT":
            self.config = request.body
        info = {"name": "out", "config": self.config, "tasks": [], "type": "sink"}
        status = {"connector": {"state": "STOPPED"}, "tasks": [], "type": "sink"}
        if path == "/connectors":
            return 200, {"out": {"info": info, "status": status}} if "expand" in request.path else ["out"]
        return 200, status if path.endswith("/status") else info

    def serve_offsets(self, request):
        if request.method == "PATCH":
            given = {entry["partition"]["kafka_topic"]: entry["offset"] for entry in request.body["offsets"]}
            self.offsets["t"] = given.pop("t")["kafka_offset"]
            return (500, {"message": "Failed to alter consumer group offsets"}) if given else (200, {})
        partition = {"kafka_topic": "t", "kafka_partition": 0}
        return 200, {"offsets": [{"partition": partition, "offset": {"kafka_offset": self.offsets["t"]}}]}

    def logctl(self, line, stdin=b""):
        return run_command(*line.split(), "--connect", self.url, stdin=stdin)


@pytest.fixture
def worker(tmp_path, monkeypatch):
    for name in ("CONFIG", "STATE", "DATA"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name))
    scripted = Worker()
    with scripted_http(scripted) as server:
        scripted.url = server.url
        yield scripted


def test_previews_and_results_name_the_service(worker):
    line = f"Connect cluster: {worker.url}\n"
    assert line in worker.logctl("connector set out a=1 --dry-run").out
    assert line in worker.logctl("connector set out a=1").err
    unchanged = worker.logctl("connector set out a=1 -o json")
    assert (line in unchanged.err, unchanged.json["services"]) == (True, {"connect": worker.url})


def test_a_plan_refuses_a_worker_of_another_kafka_cluster_even_if_the_brokers_are_the_same(worker):
    plan = worker.logctl("connector set out a=1 --dry-run -o json").json | {"cluster_id": None}
    worker.cluster_id = "second"
    refused = worker.logctl("connector set --plan -", json.dumps(plan).encode())
    assert (refused.code, "a" in worker.config) == (2, False)
    assert f"with cluster first, but the connect service at {worker.url} has cluster second" in refused.err


@contextmanager
def local_service(kind, url, identity):
    with claimed_name(kind, None) as name:
        publish_service(LocalService(name, kind, "running", os.getpid(), url, "first", identity=identity))
        yield


def test_undo_resume_and_plan_files_refuse_another_local_group_at_the_same_url(worker):
    with local_service("connect", worker.url, "billing"):
        assert f"{worker.url} (group billing)" in worker.logctl("connector set out a=1").err
        plan = worker.logctl("connector set out a=2 --dry-run -o json").data
    with local_service("connect", worker.url, "shop"):
        for line in ("audit undo last -y", "audit resume last -y", "connector set --plan -"):
            refused = worker.logctl(line, plan)
            assert (refused.code, worker.config["a"]) == (2, "1")
            assert f"with group billing, but the connect service at {worker.url} has group shop" in refused.err
    with local_service("connect", worker.url, "billing"):
        assert (worker.logctl("audit undo last -y").code, "a" in worker.config) == (0, False)


def test_undo_refuses_a_local_registry_with_another_topic_at_the_same_url(worker):
    with running_registry() as registry:
        with local_service("registry", registry.url, "_schemas"):
            done = run_command("schema", "compatibility", "FULL", "--global", "-y", "--registry", registry.url)
            assert f"schema registry: {registry.url} (topic _schemas)" in done.err
        with local_service("registry", registry.url, "_others"):
            assert "has topic _others" in run_command("audit", "undo", "last", "-y").err
        assert registry.get("/config")["compatibilityLevel"] == "FULL"


def test_offsets_that_a_refused_request_has_moved_are_reported_and_restored(worker):
    result = worker.logctl("connector set-offsets out t:0=5 nosuch:0=5 -y")
    assert (result.code, worker.offsets) == (4, {"t": 5})
    unchecked = "the partitions and offsets given for connector out were not checked against the brokers"
    assert f"{unchecked}: no Kafka cluster was named" in result.err
    assert "the request changed the offsets of connector out in only 1 of 2 partitions: t:0" in result.err
    assert "not changed: nosuch:0: the Connect worker refused" in result.err
    assert (worker.logctl("audit undo last -y").code, worker.offsets) == (0, {"t": 100})


def test_apply_reads_the_sources_of_secrets_and_warns_of_other_sources(worker, tmp_path, monkeypatch):
    (tmp_path / "pin").write_text("1234")
    (tmp_path / "pin").chmod(0o600)
    given = {"db.password": "env:MYPW", "pin": f"file:{tmp_path}/pin", "database.user": "env:ME", "dir": "file:///in"}
    document = json.dumps(worker.config | given).encode()
    refused = worker.logctl("connector apply -", document)
    assert (refused.code, "MYPW" in refused.err, "pin" in worker.config) == (2, True, False)
    monkeypatch.setenv("MYPW", "hunter2")
    result = worker.logctl("connector apply -", document)
    assert {key: worker.config[key] for key in given} == given | {"db.password": "hunter2", "pin": "1234"}
    assert "user is not a known secret setting" in result.err
    assert result.err.count("sent to the worker as literal text") == 1


def test_a_source_with_an_empty_value_is_refused(worker, monkeypatch):
    monkeypatch.setenv("BLANK", "")
    before = dict(worker.config)
    applied = worker.logctl("connector apply -", json.dumps(before | {"db.password": "env:BLANK"}).encode())
    changed = worker.logctl(f"connector set {before['name']} hook.url=env:BLANK")
    assert [(result.code, "env:BLANK" in result.err) for result in (applied, changed)] == [(2, True)] * 2
    assert worker.config == before


def test_an_empty_context_variable_does_not_stop_the_change_of_a_named_service(worker, monkeypatch):
    monkeypatch.setenv("LOGCTL_CONTEXT", "")
    assert worker.logctl(f"connector set {worker.config['name']} poll.interval.ms=7").code == 0


@pytest.mark.parametrize("setting", ["db.pass=hunter2", "pin=hunter2", "url=https://ann:hunter2@db/"])
def test_set_refuses_a_clear_secret(worker, setting):
    refused = worker.logctl(f"connector set out {setting}")
    assert (refused.code, len(worker.config), "hunter2" in refused.err) == (2, 2, False)
    assert "a secret on the command line can be read by other users of this machine" in refused.err


@pytest.mark.parametrize("setting", ["pin=${env:PIN}", "pin=", "sasl.jaas.config=M;password=${env:PIN};"])
def test_set_accepts_values_without_a_secret(worker, setting):
    assert worker.logctl(f"connector set out {setting}").code == 0


def test_a_silent_worker_points_to_its_brokers():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        result = run_command("connector", "describe", "out", "--connect", url, "--timeout", "200ms")
    assert (result.code, "while its Kafka cluster is down" in result.err) == (7, True)


@pytest.mark.parametrize(
    ("words", "command"),
    [
        ("connector describe -- -a", "connector describe -C pl -X a=b --connect http://c -- -a"),
        ("record consume t", "record consume t -C pl -X a=b --registry http://r"),
        ("cluster quorum", "cluster quorum -C pl -X a=b"),
        ("service list", "service list"),
    ],
)
def test_a_remedy_has_the_flags_that_its_command_takes(words, command):
    target = ClusterTarget(context="pl", properties=["a=b"], services={"registry": "http://r", "connect": "http://c"})
    with advising(target):
        assert read_remedy("", words.split())["command"] == f"logctl {command}"


def test_a_null_setting_stays_until_it_is_unset_and_comes_back_with_undo(worker):
    worker.config["topics.regex"] = None
    assert worker.logctl("connector set out batch.size=7").code == 0
    assert (worker.config["topics.regex"], worker.config["batch.size"]) == (None, "7")
    exported = worker.logctl("connector export").data
    assert worker.logctl("connector apply - --dry-run -o json", exported).json["steps"] == []
    assert "- topics.regex: null" in worker.logctl("connector set out --unset topics.regex --dry-run").out
    assert (worker.logctl("connector set out --unset topics.regex").code, "topics.regex" in worker.config) == (0, False)
    assert (worker.logctl("audit undo last -y").code, worker.config["topics.regex"]) == (0, None)


def test_a_field_for_strimzis_operator_is_named_in_a_warning(worker):
    resource = b"kind: KafkaConnector\nmetadata: {name: out}\nspec:\n  class: Sink\n  autoRestart: {enabled: true}\n"
    result = worker.logctl("connector apply - -y", resource)
    assert (result.code, "stdin:5: spec.autoRestart has no effect" in result.err) == (0, True)
