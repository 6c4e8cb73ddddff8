"""`audit share` and `unshare`, and the front ends' view of a colleague's changes."""

import json
from datetime import timedelta

import pytest
from support.allowances import FIRST_ACL, LAST_ACL
from support.clusters.node import running_node
from support.dashboard import dashboard
from support.team import Operator, share, team_table

from logctl import api
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.journal import Invocation
from logctl.admin.journal.journals import journal_to_write
from logctl.admin.journal.team_topics import HISTORY, JOURNAL_TOPIC, STATE_TOPIC
from logctl.admin.runner import plan_change
from logctl.client.deadline import Deadline
from logctl.client.service_topics import recognise_topics
from logctl.tui.data.journal_feed import read_changes

WITH_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), WITH_ACLS) as running:
        yield running


@pytest.fixture
def ann(node, tmp_path):
    yield (operator := Operator(node.address, tmp_path / "ann"))
    operator("audit", "unshare", "-y", "--override-rules", "the test is over")


@pytest.fixture
def bob(node, tmp_path, monkeypatch):
    """The operator whose home the API and the dashboard use."""
    operator = Operator(node.address, tmp_path / "bob")
    for variable, folder in operator.env.items():
        monkeypatch.setenv(variable, folder)
    return operator


def states(operator, *filters):
    return {plan["title"]: plan["state"] for plan in operator.json("audit", "list", *filters)["plans"]}


def consequences(operator, *words):
    return {entry["kind"] for entry in operator.json(*words, "--dry-run").get("consequences", ())}


def test_sharing_is_confirmed_journalled_repeatable_and_reversible(ann, bob):
    assert "no secrets or records" in ann("audit", "share", "--dry-run").out
    ann("audit", "share", code=5)
    ann("audit", "share", "--retention", "90", "-y", code=2)
    assert "warning" not in ann("audit", "share", "-y").err
    assert states(bob) == {"share the journal": "done"}
    assert not bob.json("audit", "share")["changed"]
    assert [bob.json("audit", "share", "--retention", "forever")["changed"] for _ in range(2)] == [True, False]
    bob("audit", "undo", "last", "-y")
    ann("audit", "undo", "last", "-y")
    assert not bob.json("audit", "list")["shared"]


def test_an_existing_topic_is_used_only_if_it_fits(ann):
    ann("topic", "create", JOURNAL_TOPIC, STATE_TOPIC)
    assert f"topic delete {STATE_TOPIC}" in ann("audit", "share", "-y", code=1).err
    ann(
        "topic",
        "alter",
        STATE_TOPIC,
        "--partitions",
        "2",
        "--config",
        "cleanup.policy=compact",
        "-y",
        "--allow=service-state",
    )
    assert not ann.json("audit", "list")["shared"]
    share(ann)
    assert ann.json("audit", "list")["shared"]


def test_a_colleagues_change_is_undone_by_its_id_and_only_once(ann, bob):
    share(ann)
    made = ann.json("topic", "create", "orders")["id"]
    assert states(bob, "--topic", "orders", "-b", bob.bootstrap) == {"create topic orders": "done"}
    assert bob.json("audit", "show", made)["plans"][0]["foreign"]
    bob("audit", "undo", "last", "-y", code=2)
    bob("audit", "undo", made, "-y")
    assert ann.json("audit", "show", "last")["plans"][0]["state"] == "undone"
    ann("audit", "undo", "last", "-y", code=5)


def test_unfinished_work_is_named_by_unshare_and_resumed_by_a_colleague(ann, bob):
    share(ann)
    with open_session(ClusterTarget(bob.bootstrap), 30) as session:
        plan = plan_change(session, find("topic", "create").operation({"topics": ["late"]})).plan
        recording = journal_to_write(session).begin(plan._replace(title="\x1b[2J"), Invocation())
        recording.planned()
        assert ann.json("audit", "list", "--state", "running")["plans"][0]["running_by"]
        recording.ended("interrupted", None)
    assert "\x1b" not in ann("audit", "list").out + ann("audit", "show", recording.plan_id).out
    assert "unfinished-work" in consequences(ann, "audit", "unshare")
    ann("audit", "resume", recording.plan_id, "-y")
    assert not {"unfinished-work", "topic-written"} & consequences(ann, "audit", "unshare")


def test_rules_hold_up_unshare_until_their_journalled_removal(ann, bob, tmp_path):
    (rules := tmp_path / "rules.yaml").write_text("protected: [{topics: [pay], message: ask first}]")
    ann("audit", "share", "--rules", rules, "-y")
    bob("audit", "unshare", "-y", code=5)
    bob("audit", "unshare", "--dry-run", "--override-rules", "retired")
    removal = bob.json("audit", "unshare", "--rules-only", "-y")["id"]
    ann("audit", "show", removal)
    bob("audit", "unshare", "-y")


def test_the_api_shares_lists_and_undoes(ann, bob):
    with api.connect(bob.bootstrap) as kafka:
        own = kafka.audit.share(retention=timedelta(days=7)).apply(yes=True).id
        ann("topic", "create", "prices")
        [made] = kafka.audit.list(topic="prices", since=timedelta(hours=1))
        assert kafka.audit.show("last")["name"] == own
        assert kafka.undo(made["name"]).apply(yes=True).changed


def test_the_dashboard_shows_and_undoes_a_colleagues_change(ann, bob):
    with dashboard(bob.bootstrap, "overview", size=(140, 40)) as dash:
        dash.wait_for("this machine only")
    share(ann)
    ann("topic", "create", "returns")
    with dashboard(bob.bootstrap, "audit") as dash:
        dash.wait_for("create topic returns")
        dash.press("enter")
        dash.wait_for("step 1, done: create topic returns")
        dash.press("escape", "u")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for("deleted topic returns")


def test_only_a_new_record_is_parsed_and_a_malformed_record_is_counted(ann, bob):
    share(ann)
    with team_table(ann.bootstrap, HISTORY) as (cluster, table):
        assert read_changes(cluster, cluster.cluster_id) is read_changes(cluster, cluster.cluster_id)
        table.write(cluster, {"junk": {"id": 1}})
        assert read_changes(cluster, cluster.cluster_id).facts["warnings"]
    done = bob("audit", "list", "-o", "json")
    assert (json.loads(done.out)["skipped_entries"], "malformed" in done.err) == (1, True)


def test_the_topics_count_as_a_services(ann):
    share(ann)
    assert "_logctl" not in ann("state", "export").out
    for words in (("delete",), ("alter", "--config", "retention.ms=1h")):
        assert ann.json("topic", *words, "--matching", "_logctl*", "--dry-run")["steps"] == []
    assert "--allow service-state" in ann("topic", "trim", JOURNAL_TOPIC, "--to-latest", "-y", code=5).err
    with team_table(ann.bootstrap, HISTORY) as (cluster, _):
        assert len(recognise_topics(cluster, [JOURNAL_TOPIC, STATE_TOPIC], Deadline(30))) == 2


def test_context_test_names_the_rights_that_the_preset_grants(ann):
    def journal():
        tested = ann.json("context", "test", "site")["contexts"][0]["journal"]
        return tested["shared"], len(tested["missing_rights"])

    ann("context", "add", "site", "-b", ann.bootstrap)
    assert journal() == (False, 0)
    share(ann)
    preset = "acl", "preset", "team", FIRST_ACL, "-y", "--principal"
    ann(*preset, "User:other")
    assert journal() == (None, 7)
    ann(*preset, "User:ANONYMOUS", "--read-only")
    assert journal() == (True, 4)
    ann(*preset, "User:ANONYMOUS")
    assert journal() == (True, 0)
    ann("audit", "unshare", "-y", code=8)
    ann(*preset, "User:ANONYMOUS", "--principal", "User:other", "--remove", LAST_ACL)


def test_a_stopped_cluster_causes_a_warning_only_where_it_may_be_shared(tmp_path):
    with running_node(tmp_path / "node") as node:
        unaware, member, new = (Operator(node.address, tmp_path / name) for name in ("a", "b", "c"))
        unaware("topic", "create", "early")
        share(member)
    assert ["warning" in operator("audit", "list").err for operator in (unaware, member, new)] == [False, True, True]
    assert member.json("audit", "show", "last")["shared_error"]
