"""Schemas and connectors in state files and in the health of a cluster. The worker is scripted."""

from __future__ import annotations

import json
from functools import partial

import pytest
import yaml
from support.clusters.registry import avro_record, running_registry
from support.fakes.scripted_http import scripted_http
from support.ports import free_port

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.health import checks
from logctl.admin.playbooks.facts import observed
from logctl.local.services import LocalService, claimed_name, publish_service, withdraw_service

TRACE = "java.lang.RuntimeException: no\n\tat a.B\nCaused by: java.sql.SQLException: login with hunter2 refused\n"


class Worker:
    """The connectors are stopped, except those that have `failed`."""

    def __init__(self):
        self.configs, self.failed = {}, set()

    def __call__(self, request):
        kind, name, part, *_ = *request.path.partition("?")[0].split("/")[1:], "", ""
        if kind == "connector-plugins":
            return 200, {"configs": []} if request.method == "PUT" else []
        if request.method == "POST":
            name = request.body["name"]
            self.configs[name] = request.body["config"]
        if not name:
            expanded = {name: {"status": self.status(name), "info": self.info(name)} for name in self.configs}
            return 200, expanded if "expand" in request.path or not kind else list(self.configs)
        if name not in self.configs:
            return 404, {"message": "not found"}
        if request.method == "DELETE":
            return 200, self.configs.pop(name)
        if request.method == "PUT":
            self.configs[name] = request.body
        return 200, self.status(name) if part == "status" else self.info(name)

    def info(self, name):
        return {"name": name, "config": self.configs[name], "tasks": []}

    def status(self, name):
        if name in self.failed:
            return {"connector": {"state": "RUNNING"}, "tasks": [{"id": 0, "state": "FAILED", "trace": TRACE}]}
        return {"connector": {"state": "STOPPED"}, "tasks": []}


@pytest.fixture
def worker():
    scripted = Worker()
    with scripted_http(scripted) as server:
        scripted.url = server.url
        yield scripted


@pytest.fixture
def registry():
    with running_registry() as running:
        yield running


def state(logctl, verb, document, *flags, **more):
    given = document if isinstance(document, str) else json.dumps({"owner": "shop", **document})
    return logctl("state", verb, "-", *flags, stdin=given, **more)


def order(*more):
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": "c", "type": "Customer"}, *more]})


def test_schemas_are_registered_behind_their_references_and_exported(logctl, registry, tmp_path):
    (tmp_path / "order.avsc").write_text(order())
    (tmp_path / "customer.avsc").write_text(avro_record("a", name="Customer"))
    path = tmp_path / "shop.yaml"
    path.write_text(
        "owner: shop\nregistry: {compatibility: forward}\nschemas:\n"
        "  - {subject: orders-value, file: order.avsc, references: {Customer: customer}, compatibility: FULL}\n"
        "  - {subject: customer, file: customer.avsc}\n"
    )
    run = partial(logctl, "state", env={"LOGCTL_REGISTRY_URL": registry.url})
    for version, fields in enumerate(("a", "ab"), 1):
        (tmp_path / "customer.avsc").write_text(avro_record(*fields, name="Customer"))
        done = run("apply", str(path), "-y")
        assert (done.code, "warning" in done.err) == (0, False), done.err
        assert registry.get("/subjects/orders-value/versions/latest")["references"][0]["version"] == version
        assert run("plan", str(path), "--exit-code").code == 0
    exported = run("export", "--kind", "schemas").out
    assert state(logctl, "plan", exported, "--exit-code", "--delete", "--registry", registry.url).code == 0
    with running_registry() as other:
        assert state(logctl, "apply", exported, "-y", "--registry", other.url).code == 0
        assert run("export", "--kind", "schemas", "--registry", other.url).out == exported
        levels = [other.get(path)["compatibilityLevel"] for path in ("/config", "/config/orders-value")]
    assert levels == ["FORWARD", "FULL"]


def test_an_incompatible_schema_stops_the_whole_plan_unless_the_file_changes_the_level(logctl, registry, name):
    registry.register("s", '"int"')
    subject = {"subject": "s", "format": "avro", "schema": '"string"'}
    flags = "-y", "--registry", registry.url
    refused = state(logctl, "apply", {"topics": [{"name": name}], "schemas": [subject]}, *flags)
    assert (refused.code, "is not BACKWARD compatible with subject s" in refused.err) == (1, True)
    assert name not in logctl("topic", "list").out
    subject["compatibility"] = "NONE"
    done = state(logctl, "apply", {"topics": [{"name": name}], "schemas": [subject]}, *flags)
    assert done.code == 0, done.err
    assert registry.get("/subjects/s/versions") == [1, 2]


def test_deleting_needs_the_flag_the_scope_and_the_section(logctl, registry, worker):
    for name in ("shop-old", "foreign"):
        registry.register(name, '"int"')
        worker.configs[name] = {"connector.class": "Sink", "name": name}
    flags = "--registry", registry.url, "--connect", worker.url
    scope, sections = {"scope": {"schemas": "shop-*", "connectors": "shop-*"}}, {"schemas": [], "connectors": []}
    lacking = state(logctl, "apply", scope, "--delete", "-y", *flags)
    assert "that owner's state files have no section `connectors`" in lacking.err
    kept = state(logctl, "apply", scope | sections, *flags)
    assert "subject shop-old, which is in the scope of owner shop (`scope.schemas`), is not declared" in kept.err
    assert state(logctl, "apply", sections, "--delete", "-y", *flags).code == 0
    assert state(logctl, "apply", scope | sections, "--delete", *flags).code == 5
    assert registry.get("/subjects") == sorted(worker.configs) == ["foreign", "shop-old"]
    plan = json.loads(state(logctl, "plan", scope | sections, "--delete", "-o", "json", *flags).out)
    assert [(step["action"], step["risk"]) for step in plan["steps"]] == [
        ("connector.delete", "destructive"),
        ("subject.delete", "destructive"),
    ]
    assert state(logctl, "apply", scope | sections, "--delete", "-y", *flags).code == 0
    assert registry.get("/subjects") == list(worker.configs) == ["foreign"]
    assert registry.get("/subjects?deleted=true") == ["foreign", "shop-old"]


def test_a_connector_s_secret_is_given_by_reference_and_never_shown(logctl, worker, tmp_path):
    config = {"connector.class": "Sink", "password": "env:SINK", "token": "${env:ON_WORKER}", "topics": "a"}
    document = {"connectors": [{"name": "sink", "state": "stopped", "config": config}]}
    flags, env = ("--connect", worker.url), {"XDG_STATE_HOME": str(tmp_path)}
    assert "password was not compared" in state(logctl, "plan", document, *flags).err
    assert (state(logctl, "apply", document, "-y", *flags).code, worker.configs) == (2, {})
    done = state(logctl, "apply", document, "-y", *flags, env=env | {"SINK": "hunter2"})
    stored = config | {"name": "sink", "password": "hunter2"}
    assert (done.code, worker.configs) == (0, {"sink": stored}), done.err
    exported = logctl("state", "export", "--connector", "s*", *flags)
    journal = [path.read_text() for path in tmp_path.rglob("*") if path.is_file()]
    assert journal
    assert "hunter2" not in "".join([done.out, done.err, exported.out, exported.err, *journal])
    assert state(logctl, "plan", exported.out, "--exit-code", "--delete", *flags).code == 0

    fewer = exported.out.replace("topics: a", "")
    assert "setting topics of connector sink is not declared" in state(logctl, "apply", fewer, "-y", *flags).err
    assert worker.configs == {"sink": stored}
    assert state(logctl, "apply", fewer, "-y", "--delete", *flags).code == 0
    assert worker.configs == {"sink": {key: value for key, value in stored.items() if key != "topics"}}


def test_any_masked_setting_of_a_connector_takes_a_reference_and_survives_an_export(logctl, worker, tmp_path):
    secrets = {"HEADERS": "Api-Key:SECRET-1", "HOOK": "https://hooks.invalid/a/SECRET-2", "TENANT": "SECRET-3"}
    given = {"http.headers": "env:HEADERS", "hook": "env:HOOK", "tenant.name": "env:TENANT", "tags": "env:prod"}
    document = {"name": "sink", "state": "stopped", "config": {"connector.class": "Sink", "topics": "a", **given}}
    flags = "--connect", worker.url, "-X", "logctl.connector.mask=tenant.*", "-X", "logctl.connector.show=tags"

    def run(*words, stdin=""):
        done = logctl(*words, *flags, stdin=stdin, env={"XDG_STATE_HOME": str(tmp_path), **secrets})
        written = [path.read_text() for path in tmp_path.rglob("*") if path.is_file()]
        assert (done.code, "SECRET" in "".join([done.out, done.err, *written])) == (0, False), done.err
        return done.out

    run("connector", "apply", "-", "--dry-run", "-o", "json", stdin=json.dumps(document))
    run("connector", "apply", "-", stdin=json.dumps(document))
    stored = dict(worker.configs["sink"])
    assert [stored[name] for name in given] == [*secrets.values(), "env:prod"]
    exported = run("connector", "export")
    assert "tags: env:prod" in exported
    assert "hook, http.headers, tenant.name" in logctl("connector", "export", *flags).err
    masked_less = exported.replace("hooks.invalid/(not shown)", "hooks.invalid/a/(not shown)")
    for text in (exported, masked_less, json.dumps(document)):
        run("connector", "apply", "-", "--dry-run", "--exit-code", stdin=text)
    run("connector", "set", "sink", "topics=b")
    run("audit", "undo", "last", "-y")
    assert worker.configs == {"sink": stored}


def test_an_export_has_no_scope_for_a_service_that_is_unknown_or_down(logctl, topic):
    plain = logctl("state", "export")
    down = logctl("state", "export", "--registry", f"http://127.0.0.1:{free_port()}")
    assert (plain.code, down.code, "schemas are not exported" in down.err) == (0, 4, True)
    for done in (plain, down):
        assert {"schemas", "connectors"}.isdisjoint(yaml.safe_load(done.out)["scope"])
    assert logctl("state", "export", "--kind", "schemas").code == 2


def health(logctl, *flags):
    done = logctl("cluster", "health", *flags, "-o", "json")
    return done.code, json.loads(done.out)["clusters"][0]


def test_health_names_the_root_cause_of_a_failed_task(logctl, bootstrap, registry, worker):
    worker.configs = {name: {"connector.class": "Sink", "password": "hunter2"} for name in ("good", "bad")}
    flags = "registry", "connect", "--registry", registry.url, "--connect", worker.url
    assert health(logctl, *flags)[0] == 0
    worker.failed.add("bad")
    code, found = health(logctl, *flags)
    [cause] = found["causes"]
    assert (code, found["verdict"], cause["title"]) == (1, "degraded", "Connector bad has failed")
    assert cause["detail"] == "task 0 failed: SQLException: login with (not shown) refused"
    restart = f"logctl connector restart bad --failed -b {bootstrap} --connect {worker.url}"
    assert cause["remedies"][0]["command"] == restart


def test_a_service_that_is_down_is_a_cause_but_closes_no_gate(logctl, bootstrap):
    url = f"http://127.0.0.1:{free_port()}"
    assert health(logctl)[1]["checks"] == list(checks.CHECKS)
    assert logctl("cluster", "health", "registry").code == 2
    code, found = health(logctl, "--registry", url, "--connect", url)
    down = [cause["title"] for cause in found["causes"] if cause["kind"] == "service-down"]
    assert (code, down) == (1, ["The schema registry does not answer", "The Connect cluster does not answer"])
    with open_session(ClusterTarget(bootstrap, services={"registry": url, "connect": url}), 60) as session:
        assert url not in repr([checks.find(session.cluster, (), session.deadline)])
        facts = observed(session, ["health", "causes"])
    for cause in facts["causes"]:  # another test's stopped group has a remedy that repeats --registry
        del cause["remedies"]
    assert url not in repr(facts)


def test_a_local_service_that_died_is_reported_for_its_own_cluster(logctl):
    for kind, cluster_id in (("registry", health(logctl, "controller")[1]["name"]), ("connect", "another")):
        with claimed_name(kind, None) as name:
            publish_service(LocalService(name, kind, "running", cluster_id=cluster_id))
    down = [cause["detail"] for cause in health(logctl)[1]["causes"] if cause["kind"] == "service-down"]
    assert down == ["the local service named registry has died"]
    listed, exported = logctl("schema", "list"), logctl("state", "export", "--owner", "shop")
    assert (listed.code, exported.code) == (7, 4)
    assert "the local service named registry has died" in listed.err
    assert "schemas are not exported" in exported.err


@pytest.fixture
def service_topics(logctl):
    """A topic with Connect's customary name, and the topic of a local registry that was stopped."""
    names, cluster_id = ["held-connect-offsets", "held-schemas"], health(logctl, "controller")[1]["name"]
    with claimed_name("registry", None) as name:
        service = LocalService(name, "registry", "running", cluster_id=cluster_id)
        publish_service(service._replace(identity=names[1], topics={names[1]: "schemas"}))
        withdraw_service(name)
    for name in names:
        logctl("topic", "create", name, "--partitions", "1", "--config", "cleanup.policy=compact", "--if-not-exists")
    return names


def test_state_files_include_the_topics_of_services_only_by_name(logctl, service_topics):
    for scope, expected in ((["held-*"], []), (service_topics, service_topics)):
        plan = state(logctl, "plan", {"scope": {"topics": scope}, "topics": []}, "--delete", "-o", "json").out
        exported = logctl("state", "export", "--owner", "shop", *(f"--topic={name}" for name in scope)).out
        assert [change["name"] for change in json.loads(plan)["changes"] if change["after"] is None] == expected
        assert [topic["name"] for topic in yaml.safe_load(exported)["topics"]] == expected


def test_state_files_judge_a_topic_by_its_records(logctl):
    offset = '["files",{"filename":"a"}]|{"position":3}\n'
    for name, records in {"judged-connect-status": "vpn-1|up\n", "judged-positions": offset}.items():
        logctl("topic", "create", name, "--config", "cleanup.policy=compact")
        logctl("record", "produce", name, "--key-separator", "|", stdin=records)
    exported = logctl("state", "export", "--owner", "shop", "--topic", "judged-*")
    assert [topic["name"] for topic in yaml.safe_load(exported.out)["topics"]] == ["judged-connect-status"]
    assert "judged-positions (the topic holds Kafka Connect's source offsets)" in exported.err
    plan = state(logctl, "plan", {"scope": {"topics": ["judged-*"]}, "topics": []}, "--delete", "--exit-code")
    assert (plan.code, "topic judged-connect-status" in plan.err, "judged-positions" in plan.out) == (0, True, False)
    plan = state(logctl, "plan", {"scope": {"topics": ["judged-connect-status"]}, "topics": []}, "--delete")
    assert "delete topic judged-connect-status" in plan.out
    for name, is_warned in {"judged-connect-status": False, "judged-positions": True}.items():
        assert ("Connect cluster" in logctl("topic", "delete", name, "--dry-run").out) == is_warned


def test_previews_name_what_a_service_loses_with_its_topic(logctl, service_topics):
    def preview(verb, *flags, topic="held-schemas"):
        return logctl("topic", verb, topic, *flags, "--dry-run").out

    holds = "topic held-schemas holds the schemas of a schema registry: "
    assert f"{holds}if the topic is deleted, schemas are lost" in preview("delete")
    assert "source connectors lose their source offsets" in preview("delete", topic="held-connect-offsets")
    grown = preview("alter", "--partitions", "2")
    harm = "adding partitions is harmful: the schema registry needs this topic to have exactly one partition"
    assert f"{holds}{harm}" in grown
    assert f"{holds}the service needs cleanup.policy=compact" in preview("alter", "--config", "cleanup.policy=delete")
    assert logctl("topic", "delete", "held-schemas", "-y").code == 5
    assert holds not in preview("alter", "--config", "segment.ms=600000")
    logctl("topic", "alter", "held-schemas", "--config", "cleanup.policy=delete", "-y", "--allow=service-state")
    logctl("record", "produce", "held-schemas", stdin="a\n")
    assert f"{holds}if its records are deleted, schemas are lost" in preview("trim", "--to-latest")


def test_the_drift_of_connectors_and_subjects_is_kept_until_it_is_reverted(logctl, worker, registry, name):
    config = {"connector.class": "Sink", "url": "db.internal", "tasks.max": "1", "password": "hunter2"}
    subject = {"subject": name, "format": "avro", "schema": '"int"', "compatibility": "FULL"}
    document = {"owner": name, "scope": {"connectors": ["*"]}, "schemas": [subject]}
    document["connectors"] = [{"name": name, "config": config, "state": "stopped"}]
    flags = "--connect", worker.url, "--registry", registry.url, "--delete", "--on-drift"
    saved = json.loads(state(logctl, "plan", document, *flags, "keep", "-o", "json").out)
    assert not any(text in json.dumps(saved["aims"]["state_files"]) for text in ("db.internal", "hunter2"))
    assert state(logctl, "apply", document, *flags, "keep", "-y").code == 0
    worker.configs[name] |= {"url": "standby", "batch.size": "5"}
    worker.configs["extra"] = {"name": "extra", "connector.class": "Sink"}
    assert logctl("schema", "compatibility", "NONE", name, "--registry", registry.url, "-y").code == 0
    config["tasks.max"] = "2"
    assert state(logctl, "apply", document, *flags, "refuse", "-y").code == 5
    for changes in ("1 change", "0 changes"):
        kept = state(logctl, "apply", document, *flags, "keep", "-y")
        assert kept.err.splitlines()[-1] == f"0 additions, {changes}, 0 deletions, 4 drifts kept"
        assert "standby" not in kept.err
        assert worker.configs[name] == {**config, "name": name, "url": "standby", "batch.size": "5"}
    assert ("extra" in worker.configs, registry.get(f"/config/{name}")["compatibilityLevel"]) == (True, "NONE")
    assert state(logctl, "apply", document, *flags, "revert", "-y").code == 0
    assert worker.configs == {name: {**config, "name": name}}
    assert registry.get(f"/config/{name}")["compatibilityLevel"] == "FULL"


def test_a_plan_warns_that_the_versions_of_a_deleted_subject_stay_deleted(logctl, registry, name):
    for schema in ('"int"', '"long"'):
        document = {"schemas": [{"subject": name, "format": "avro", "schema": schema}]}
        state(logctl, "apply", document, "--registry", registry.url, "-y")
    logctl("schema", "delete", name, "--registry", registry.url, "-y")
    plan = json.loads(state(logctl, "plan", document, "--registry", registry.url, "-o", "json").out)
    assert any("soft-deleted versions 1, 2" in warning for warning in plan["warnings"])
    logctl("audit", "undo", "last", "--registry", registry.url, "-y")
    assert registry.get(f"/subjects/{name}/versions") == [1, 2]


def test_a_plan_warns_that_an_edited_schema_supersedes_a_hotfix(logctl, registry, name, tmp_path):
    def applied(schema):
        document = {"schemas": [{"subject": name, "format": "avro", "schema": schema}]}
        return state(logctl, "apply", document, "--registry", registry.url, "--on-drift", "keep", "-y").err

    applied('["int"]')
    assert "outside the files" not in applied('["int", "long"]')
    (hotfix := tmp_path / "hotfix.avsc").write_text('["int", "long", "float"]')
    assert logctl("schema", "register", name, str(hotfix), "--registry", registry.url, "-y").code == 0
    assert "the latest version is 3" in applied('["int", "long"]')
    assert f"version 3 of subject {name} was registered outside the files" in applied('["int", "long", "double"]')
