"""`state plan --fail-on-drift` lists what other tools have changed, added and deleted, and plans no revert."""

from __future__ import annotations

import json
import re
import shlex

import pytest
from integration.cli.test_services_state import Worker
from integration.cli.test_state_drift import SETTINGS
from support.allowances import NO_LOGINS
from support.clusters.local_cluster import several_up
from support.clusters.registry import avro_record, running_registry
from support.fakes.scripted_http import scripted_http
from support.team import Operator, share


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with several_up(tmp_path_factory.mktemp("node"), SETTINGS, 1) as bootstrap:
        share(Operator(bootstrap, tmp_path_factory.mktemp("home")))
        yield bootstrap


@pytest.fixture
def job(address, tmp_path):
    return Operator(address, tmp_path / "job")


def declare(job, owner, **sections):
    path = job.home.parent / f"{owner}.json"
    path.write_text(json.dumps({"owner": owner, **sections}))
    return path


def drift(job, path, *words):
    """Return the resource and the field of each drift, after checking that the plan has no step."""
    plan = job.json("state", "plan", path, "--fail-on-drift", *words, code=3)
    assert plan["steps"] == []
    kept = [json.dumps(entry) for entry in plan["consequences"] if entry["kind"] == "drift-kept"]
    return sorted(re.search(r'"name": "([^"]+)"}, "field": "([^"]+)"', entry).expand(r"\1 \2") for entry in kept)


def test_topics_that_were_changed_added_and_deleted(job):
    topics = [{"name": name, "partitions": 1} for name in ("t.grown", "t.gone", "t.dropped")]
    path = declare(job, "t", scope={"topics": ["t.*"]}, topics=topics)
    job("state", "apply", path, "-y")
    declare(job, "t", scope={"topics": ["t.*"]}, topics=[*topics[:2], {"name": "t.edit"}])
    job("state", "plan", path, "--fail-on-drift")
    declare(job, "t", scope={"topics": ["t.*"]}, topics=topics)
    job("topic", "alter", "t.grown", "--partitions", "2", "-y")
    job("topic", "delete", "t.gone", "-y")
    job("topic", "create", "t.new", "outside")
    for options in ((), ("--prune", "--delete", "--on-drift", "revert", "--revert-drift", "*")):
        assert drift(job, path, *options) == ["t.gone exists", "t.grown partitions", "t.new exists"]


def test_access_that_was_changed_added_and_deleted(job, tmp_path):
    (tmp_path / "password").write_text("secret")
    (tmp_path / "password").chmod(0o600)
    password = f"file:{tmp_path / 'password'}"
    path = declare(
        job,
        "a",
        scope={"acls": ["User:a*"], "quotas": ["user=a*"], "users": ["a*"]},
        acls=[{"principal": "User:a1", "operation": "read", "resource_type": "topic", "resource_name": "x"}],
        quotas=[{"user": name, "limits": {"producer_byte_rate": 1000}} for name in ("a1", "a2")],
        users=[{"name": name, "password": password, "iterations": 8192} for name in ("a1", "a2")],
    )
    assert "`logctl state plan -b" in job("state", "plan", path, "--fail-on-drift", code=1).err
    first = job("state", "apply", path, "--on-drift", "keep", "-y")
    assert re.search("so this plan creates .*User:a1 read.*user a2", " ".join((first.out + first.err).split()))
    job("acl", "revoke", "--principal", "User:a1", "--topic", "x", "--operation", "read", "-y")
    job("acl", "grant", "--principal", "User:a3", "--topic", "x", "--operation", "read", "-y")
    for name in ("a1", "a3"):
        job("quota", "set", NO_LOGINS, "--user", name, "producer_byte_rate=5", "-y")
    job("quota", "unset", "--user", "a2", "producer_byte_rate", "-y")
    job("user", "alter", "a1", "--password", password, "--iterations", "4096", "-y")
    job("user", "delete", "a2", "-y")
    job("user", "create", "a3", "--password", password)
    assert drift(job, path) == [
        "a1 iterations",
        "a2 exists",
        "a3 exists",
        *(f"allow User:{name} read on topic x exists" for name in ("a1", "a3")),
        *(f"user={name} producer_byte_rate" for name in ("a1", "a2", "a3")),
    ]
    shown = " ".join(job("state", "plan", path, "--fail-on-drift", code=3).out.split())
    job(*shlex.split(re.search("`logctl (state apply [^`]+ user/a3)`", shown)[1]), "-y")
    assert "a3 exists" not in drift(job, path)


def test_subjects_and_connectors_that_were_changed_added_and_deleted(job):
    worker, names = Worker(), ("changed", "gone")
    with running_registry() as registry, scripted_http(worker) as server:
        flags = "--registry", registry.url, "--connect", server.url
        registry.register("back", avro_record("a", "b"))
        path = declare(
            job,
            "s",
            scope={"schemas": ["*"], "connectors": ["*"]},
            schemas=[{"subject": name, "format": "avro", "schema": avro_record("a")} for name in (*names, "back")],
            connectors=[
                {"name": f"c-{name}", "state": "stopped", "config": {"connector.class": "Sink", "url": "a"}}
                for name in names
            ],
        )
        job("state", "apply", path, "--on-drift", "keep", "-y", *flags)
        job("state", "plan", path, "--fail-on-drift", *flags)
        job("schema", "compatibility", "NONE", "changed", "-y", *flags[:2])
        registry.register("changed", '"int"')
        shown = " ".join(job("state", "plan", path, *flags).out.split())
        assert "logctl schema delete changed --version 2" in shown
        assert not re.search("no differences found|already matches|declarations hold", shown)
        registry.register("new", '"int"')
        job("schema", "delete", "gone", "-y", *flags[:2])
        job("schema", "delete", "back", "--version", "2", "-y", *flags[:2])
        worker.configs["c-changed"]["url"] = "b"
        worker.configs["c-new"] = worker.configs.pop("c-gone") | {"name": "c-new"}
        assert drift(job, path, *flags) == [
            "back latest_version",
            "c-changed config.url",
            "c-gone exists",
            "c-new exists",
            "changed latest_version",
            "gone exists",
            "new exists",
        ]


def test_the_hint_to_adopt_a_value_names_the_overridden_rule(job, tmp_path):
    rule = {"require": "topic.retention_ms <= to_ms('30d')", "when": "topic.name == 'ruled'", "message": "Too long."}
    (tmp_path / "rules.yaml").write_text(json.dumps({"topics": [rule]}))
    job("audit", "share", "--rules", tmp_path / "rules.yaml", "-y")
    path = declare(job, "r", topics=[{"name": "ruled", "configs": {"retention.ms": "1d"}}])
    job("state", "apply", path, "-y")
    job("config", "set", "--topic", "ruled", "retention.ms=60d", "-y", "--override-rules", "incident")
    assert re.search("overrode the rules.*Too long.*`when`", job("state", "apply", path, "--on-drift", "keep").err)
