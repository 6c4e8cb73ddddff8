"""A CI job applies a state file, while an operator changes the same cluster directly."""

from __future__ import annotations

import json
import re
import shlex

import pytest
from support.clusters.local_cluster import several_up
from support.team import Operator, share, team_table

from logctl import api
from logctl.admin.journal.team_topics import DECLARATIONS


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
        assert name in state(job, "hot", "3d", code=5).err
        job("audit", "undo", name, "-y")
    assert "already matches" in state(job, "hot", "3d").err
    assert "reverts" not in state(job, "hot", "20d").err


def follow_advice(operator, refused):
    for command in re.findall("`logctl (.*?)`", refused.err):
        operator(*shlex.split(command), "-y")


def test_the_advice_spares_the_other_topics_of_a_change(bob, job):
    state(job, "pair.a", "3d")
    bob("topic", "create", "pair.b")
    bob("config", "set", "--topics-matching", "pair.*", "retention.ms=20d", "-y")
    follow_advice(bob, state(job, "pair.a", "3d", code=5))
    assert "already matches" in state(job, "pair.a", "3d").err
    assert "already matches" in state(job, "pair.b", "20d").err


def test_delete_is_carried_out_and_names_the_creation_that_it_reverts(bob, job):
    bob("topic", "create", "s.new", "-y")
    applied = state(job, "s.own", "3d", "apply", "--delete", "-y", scope={"topics": ["s.*"]})
    assert "(created topic s.new)" in applied.err
    assert "s.new" not in bob("topic", "list").out.split()


@pytest.mark.parametrize("topic", ["adopted", "saved"])
def test_edits_after_an_adopted_hotfix_are_no_reverts(bob, job, topic):
    state(job, topic, "3d")
    hotfix(bob, topic, "20d")
    if topic == "saved":
        job("state", "apply", "--plan", "-", "-y", stdin=state(job, topic, "20d", "plan", "-o", "json").out.encode())
    else:
        state(job, topic, "20d")
    assert "state files" not in newest(bob)["title"]
    assert "reverts" not in state(bob, topic, "3d").err


def test_adoptions_are_saved_among_the_aims_and_stored_once_for_each_field(bob, job, address):
    state(job, "again", "3d")
    for retention in ("20d", "30d"):
        adoption = {"name": "topic/again/retention.ms", "plan_id": hotfix(bob, "again", retention)}
        plan = json.loads(state(job, "again", retention, "plan", "-o", "json").out)
        assert "adoptions" not in plan  # release 0.5.0 would refuse the plan
        assert plan["aims"] == {"adoptions": [adoption]}
        state(job, "again", retention)
    with team_table(address, DECLARATIONS) as (_, table):
        assert [entry["plan_id"] for name, entry in table.documents() if "/again/" in name] == [adoption["plan_id"]]


def test_an_adopted_topic_can_be_deleted(bob, job):
    bob("topic", "create", "m.hand", "-y")
    job("state", "apply", "-", "-y", stdin=b"owner: shop\ntopics: [{name: m.hand}]")
    assert "reverts" not in state(job, "m.own", "3d", "apply", "--delete", "-y", scope={"topics": ["m.*"]}).err


def test_a_hotfix_is_protected_from_any_value_until_an_apply_declares_it(bob, job, monkeypatch):
    state(job, "pending", "12h")
    hotfix(bob, "pending", "10d")
    earlier = state(job, "pending", "10d", "plan", "-o", "json").out
    name = hotfix(bob, "pending", "30d")
    job("state", "apply", "--plan", "-", "-y", stdin=earlier.encode())
    state(job, "another-file", "30d")
    job("state", "apply", "-", "-y", stdin=b"owner: shop\ntopics: [{name: pending, configs: {}}]")
    state(job, "pending", "30d", "apply", "--dry-run")
    with monkeypatch.context() as patch:
        patch.setattr("logctl.admin.contexts.session.is_read_only_shell", lambda: True)
        state(job, "pending", "30d")
    refused = state(job, "pending", "2d", code=5)
    assert name in refused.err
    follow_advice(bob, refused)
    assert "already matches" in state(job, "pending", "2d").err


def test_a_run_of_many_owners_has_a_short_description(job):
    text = "---\n".join(f"owner: team-{n}\ntopics: [{{name: events-of-team-{n}}}]\n" for n in range(9))
    job("state", "apply", "-", "-y", stdin=text.encode())
    assert len(newest(job)["description"]) < 160


def test_the_undo_of_a_run_is_a_hotfix(bob, job):
    state(job, "undone", "20d")
    state(job, "undone", "3d")
    run = newest(bob)
    assert "retention.ms" in run["description"]
    assert run["title"] == "make the cluster match the resources declared in the state files of owner shop"
    assert f"{run['name']},{run['title']}" in bob("audit", "list", "-o", "csv", "--columns", "id,what").out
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
        hotfix(bob, "hot", "20d")
        state(bob, "hot", "20d")
        assert "reverts" not in state(bob, "hot", "3d").err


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


def test_a_hotfix_that_was_set_back_protects_only_from_its_own_value(bob, job):
    state(job, "back", "30d")
    hotfix(bob, "back", "1d")
    hotfix(bob, "back", "30d")
    state(job, "back", "1d", code=5)
    assert "reverts" not in state(job, "back", "20d").err


def test_the_retention_of_a_topic_from_the_shell_is_protected_until_it_is_adopted(bob, job):
    bob("topic", "create", "by-hand", "--config", "retention.ms=30d")
    state(job, "by-hand", "1d", code=5)
    state(job, "by-hand", "30d")
    assert "reverts" not in state(job, "by-hand", "1d").err


def test_a_deletion_names_the_hotfix_of_its_topic(bob, job):
    state(job, "d.old", "3d")
    name = hotfix(bob, "d.old", "20d")
    assert name in state(job, "d.new", "3d", "apply", "--delete", "-y", scope={"topics": ["d.*"]}).err


def test_the_advice_sets_policy_and_retention_together(bob, job):
    state(job, "both", "1d")
    bob("config", "set", "--topic", "both", "cleanup.policy=compact", "-y")
    file = b"owner: shop\ntopics: [{name: both, configs: {cleanup.policy: 'compact,delete', retention.ms: 30d}}]"
    refused = job("state", "apply", "-", "-y", stdin=file, code=5)
    assert refused.err.count("`logctl ") == 1
    follow_advice(bob, refused)
    assert "already matches" in job("state", "apply", "-", "-y", stdin=file).err
