"""A CI job applies a state file, while an operator changes the same cluster directly."""

from __future__ import annotations

import json

import pytest
from support.clusters.local_cluster import several_up
from support.team import Operator, share

from logctl import api


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with several_up(tmp_path_factory.mktemp("node"), {"offsets.topic.num.partitions": "1"}, 1) as bootstrap:
        share(Operator(bootstrap, tmp_path_factory.mktemp("home")))
        yield bootstrap


@pytest.fixture
def bob(address, tmp_path):
    return Operator(address, tmp_path / "bob")


@pytest.fixture
def job(address, tmp_path):
    return Operator(address, tmp_path / "job")


def state(job, topic, retention, *words, code=0, partitions=1, **sections):
    topics = [{"name": topic, "partitions": partitions, "configs": {"retention.ms": retention}}]
    text = json.dumps({"owner": "shop", "topics": topics, **sections})
    return job("state", *(words or ("apply", "-y")), "-", stdin=text.encode(), code=code)


def newest(operator):
    return max(operator.json("audit", "list")["plans"], key=lambda plan: plan["at"])


def hotfix(bob, topic, retention):
    bob("config", "set", "--topic", topic, f"retention.ms={retention}", "-y")
    return newest(bob)["name"]


def test_a_revert_that_deletes_records_is_refused_until_the_hotfixes_are_undone(bob, job):
    state(job, "hot", "3d")
    first, second = hotfix(bob, "hot", "20d"), hotfix(bob, "hot", "30d")
    plan = state(job, "hot", "3d", "plan", "-o", "json").out
    assert [change["id"] for change in json.loads(plan)["consequences"][0]["fields"]["changes"]] == [second, first]
    job("state", "apply", "--plan", "-", "-y", stdin=plan.encode(), code=5)
    state(job, "hot", "3d", "apply", "--confirm", "hot", code=5)
    for name in (second, first):
        assert f"logctl audit undo {name}" in state(job, "hot", "3d", code=5).err
        job("audit", "undo", name, "-y")
    assert "already matches" in state(job, "hot", "3d").err
    assert "reverts" not in state(job, "hot", "20d").err


def test_edits_after_an_adopted_hotfix_are_no_reverts(bob, job):
    state(job, "adopted", "3d")
    hotfix(bob, "adopted", "20d")
    for retention in ("20d", "10d", "20d", "3d"):
        assert "reverts" not in state(job, "adopted", retention).err


def test_the_undo_of_a_run_is_a_hotfix(bob, job):
    state(job, "undone", "20d")
    state(job, "undone", "3d")
    run = newest(bob)
    assert "retention.ms" in run["title"]
    bob("audit", "undo", run["name"], "-y")
    state(job, "undone", "3d", code=5)


def test_other_reverts_are_named_in_one_line(bob, job):
    quotas = [{"client_id": "app", "limits": {"consumer_byte_rate": 9_000_000}}]
    assert "client-id=app: all clients" in state(job, "gone", "3d", "plan", quotas=quotas).out
    state(job, "gone", "3d", quotas=quotas)
    bob("topic", "delete", "gone", "-y")
    bob("quota", "unset", "consumer_byte_rate", "--client-id", "app", "-y")
    unset = newest(bob)
    (line,) = (line for line in state(job, "gone", "3d", quotas=quotas).err.splitlines() if "reverts" in line)
    assert all(text in line for text in (unset["name"], unset["by"], unset["at"], "topic gone", "client-id=app"))


def test_start_groups_reaches_the_step(job):
    state(job, "grown", "3d")
    plan = state(job, "grown", "3d", "plan", "--start-groups", "all", "-o", "json", partitions=2).out
    assert json.loads(plan)["steps"][0]["arguments"]["start_groups"] == "all"


def test_an_export_omits_the_topics_of_the_journal_silently(job):
    done = job("state", "export", "--kind", "topics")
    assert "_logctl" not in done.out + done.err


def test_a_declared_password_gives_one_line(job, monkeypatch):
    monkeypatch.setenv("MAIL_PASSWORD", "secret")
    users = [{"name": "mail", "password": "env:MAIL_PASSWORD"}]
    state(job, "mail", "3d", users=users)
    (line,) = state(job, "mail", "3d", users=users).err.splitlines()
    assert "not compared" in line


def test_a_local_journal_only_warns(tmp_path):
    with several_up(tmp_path, {}, 1) as bootstrap:
        bob = Operator(bootstrap, tmp_path / "bob")
        state(bob, "hot", "3d")
        assert hotfix(bob, "hot", "20d") in state(bob, "hot", "3d").err


def test_only_a_prompt_confirms_a_revert_that_deletes_records(bob, job, address, tmp_path, monkeypatch):
    path = tmp_path / "shop.yaml"
    path.write_text("owner: shop\ntopics: [{name: asked, configs: {retention.ms: 3d}}]")
    job("state", "apply", path, "-y")
    name = hotfix(bob, "asked", "20d")
    with api.connect(bootstrap=address) as cluster, pytest.raises(api.Declined, match=name):
        cluster.state.apply(str(path)).apply(yes=True)
    monkeypatch.setattr("logctl.cli.shell.confirm.can_ask", lambda: True)
    monkeypatch.setattr("logctl.cli.shell.confirm.ask_line", lambda question: "y")
    job("state", "apply", path, "-y", code=5)
    assert name in job("state", "apply", path).err
    job("state", "plan", path, "--exit-code")
