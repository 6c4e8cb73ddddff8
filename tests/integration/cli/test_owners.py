"""The owners of resources, and changes that another tool has reverted."""

from __future__ import annotations

import csv
import json
from collections import Counter
from unittest import mock

import pytest
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from support.allowances import NO_LOGINS
from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.node import running_node
from support.dashboard import dashboard
from support.team import Operator, share, team_table
from support.waiting import wait_until

from logctl import api
from logctl.admin.changes.operation import Change
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.tables import DocumentTable
from logctl.admin.journal.team_topics import DECLARATIONS
from logctl.admin.team.field_values import changed_values
from logctl.common.errors import AccessDenied, DeadlineExceeded

SETTINGS = OUR_SETTINGS | {"super.users": "User:ANONYMOUS", "allow.everyone.if.no.acl.found": "false"}
SHOP = """
owner: shop
topics:
  - {name: orders, partitions: 1, description: "Paid [bold]orders[/]", configs: {retention.ms: 3d}}
  - {name: prices, configs: {cleanup.policy: compact, segment.ms: 1d}}
acls: [{principal: 'User:mail', operation: [read], resource_type: topic, resource_name: orders}]
quotas: [{user: mail, limits: {consumer_byte_rate: 1048576}}]
users: [{name: mail, mechanisms: [SCRAM-SHA-512], password: 'env:MAIL_PASSWORD'}]
"""
OWNER_LINE = "owner shop (shop.yaml): Paid [bold]orders[/]"


def apply(operator, text, file="shop.yaml"):
    path = operator.home / file
    path.write_text(text)
    operator.env["MAIL_PASSWORD"] = "a-password"
    return operator("state", "apply", path, "-y")


@pytest.fixture(scope="module")
def job(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as node:
        operator = Operator(node.address, tmp_path_factory.mktemp("job"))
        share(operator)
        apply(operator, SHOP)
        yield operator


@pytest.fixture
def bob(job, tmp_path):
    return Operator(job.bootstrap, tmp_path)


def consequences(operator, line, kind="declared-in-file"):
    plan = operator.json(*line.split(), "--dry-run")
    return [entry for entry in plan.get("consequences", ()) if entry["kind"] == kind]


def described(operator, topic):
    return operator.json("topic", "describe", topic)["topics"][0]


def shown(operator, plan_id="last"):
    return operator.json("audit", "show", plan_id)["plans"][0]


def reconcile(operator, topic, retention):
    """Set the retention with another client."""
    admin = AdminClient({"bootstrap.servers": operator.bootstrap})
    entry = ConfigEntry("retention.ms", retention, incremental_operation=AlterConfigOpType.SET)
    [future] = admin.incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=[entry])]).values()
    future.result(30)
    wait_until(lambda: described(operator, topic)["configs"]["retention.ms"] == retention, "the revert")


def test_every_format_has_the_owner(bob):
    wanted = {"owner": "shop", "file": "shop.yaml", "description": "Paid [bold]orders[/]"}
    assert described(bob, "orders").items() >= wanted.items()
    assert OWNER_LINE in bob("topic", "describe").out.splitlines()
    _, row = csv.reader(bob("topic", "describe", "orders", "--usage", "-o", "csv").out.splitlines())
    assert row[-3:] == [*wanted.values()]
    with api.connect(bootstrap=bob.bootstrap) as kafka:
        assert kafka.topic.describe("orders")[0]["owner"] == "shop"


def test_the_dashboard_has_the_owner_in_the_pane_and_on_the_page(bob):
    with dashboard(bob.bootstrap, "topics", size=(120, 40)) as dash:
        dash.wait_for(OWNER_LINE)
        dash.press("enter")
        dash.wait_for("RF 1")
        dash.wait_for(OWNER_LINE)


def test_forged_texts_are_one_printable_line(bob):
    bob("topic", "create", "untrusted")
    texts = dict.fromkeys(("owner", "file", "description"), "a\x1b[2J\n\u202e{0}" * 1000)
    entry = {"name": "topic/untrusted", "values": {"exists": "true"}, "declared": ["exists"], "by": "x", **texts}
    with team_table(bob.bootstrap, DECLARATIONS) as (cluster, table):
        table.write(cluster, {"applied-values/topic/untrusted": entry})
    topic = described(bob, "untrusted")
    assert all(topic[field].isprintable() for field in texts)
    [warning] = consequences(bob, "topic delete untrusted")
    assert warning["message"].isprintable()
    assert len(warning["message"]) < 300


@pytest.mark.parametrize("error", [AccessDenied("denied"), DeadlineExceeded("late")])
def test_an_unreadable_store_fails_nothing(bob, monkeypatch, error):
    def fail(*_):
        raise error

    monkeypatch.setattr(DocumentTable, "_fetch", fail)
    listing = bob.json("topic", "describe", "orders")
    assert (listing["topics"][0]["owner"], listing["owners_error"]) == (None, error.message)
    assert not consequences(bob, "topic delete orders")


@pytest.mark.parametrize(
    ("line", "fields"),
    [
        ("config set --topic orders retention.ms=9d segment.ms=2d", ["retention.ms"]),
        ("config unset --topic orders retention.ms", ["retention.ms"]),
        ("topic alter orders --partitions 2", ["partitions"]),
        ("topic delete orders prices", ["exists", "exists"]),
        ("acl revoke --principal User:mail --operation read --topic orders", ["exists"]),
        (f"quota set --user mail consumer_byte_rate=2MiB {NO_LOGINS}", ["consumer_byte_rate"]),
        ("user delete mail --allow user-keeps-access", ["exists"]),
        ("config set --topic orders segment.ms=2d", []),
        ("compact trigger prices", []),
    ],
)
def test_a_change_of_declared_values_has_one_warning(bob, line, fields):
    warnings = consequences(bob, line)
    assert len(warnings) == bool(fields)
    assert [name for entry in warnings for part in entry["fields"]["declared"] for name in part["fields"]] == fields


def test_a_move_changes_a_declared_value_only_with_the_replication_factor():
    def changed(brokers):
        return [*changed_values(Change(Resource("replicas", "orders:0"), {"brokers": [1]}, {"brokers": brokers}))]

    assert changed([2]) == []
    assert changed([1, 2]) == [(Resource("topic", "orders"), "replication_factor", "1", "2")]


def test_only_a_change_away_from_the_applied_value_warns(bob):
    apply(bob, "{owner: web, topics: [{name: visits, configs: {retention.ms: 1d}}]}")
    assert "must follow" not in apply(bob, "{owner: web, topics: [{name: visits, configs: {retention.ms: 2d}}]}").err
    assert consequences(bob, "audit undo last")
    assert "web (shop.yaml) must follow" in bob("config", "set", "--topic", "visits", "retention.ms=9d", "-y").err
    assert not consequences(bob, "audit undo last")
    apply(bob, "{owner: web, topics: [{name: views}]}")
    assert described(bob, "visits")["owner"] is None
    assert not consequences(bob, "topic delete visits")


def test_a_change_fetches_the_declarations_once(bob):
    with mock.patch.object(DocumentTable, "_fetch", autospec=True, side_effect=DocumentTable._fetch) as fetch:
        bob("quota", "set", NO_LOGINS, "--user", "counted", "producer_byte_rate=1MiB", "-y")
    assert [call.args[0].place for call in fetch.call_args_list].count(DECLARATIONS) == 1


def test_a_playbook_names_the_file_and_takes_its_own_steps_for_no_revert(bob):
    steps = [
        {
            "name": f"keep {days} days",
            "change": "config set",
            "with": {"topic": ["orders"], "settings": {"retention.ms": f"{days}d"}},
        }
        for days in (9, 3)
    ]
    (path := bob.home / "twice.yaml").write_text(json.dumps({"name": "twice", "description": "Twice.", "steps": steps}))
    bob("playbook", "run", path, "-y")
    done = bob("playbook", "run", path, "--dry-run")
    assert (done.out + done.err).count("must follow") == 1
    assert "reverted" not in done.out + done.err


def test_a_revert_by_another_tool_is_shown_and_warned_of(bob, job):
    line = "config set --topic reconciled retention.ms=30d"
    bob("topic", "create", "reconciled")
    bob(*line.split(), "-y")
    bob("audit", "undo", "last", "-y")
    assert not consequences(bob, line, "reverted-before")
    bob(*line.split(), "-y")
    plan = shown(bob)
    assert plan["changed_since"] == []
    reconcile(bob, "reconciled", "86400000")
    sentence = "no longer holds: topic reconciled now has retention.ms=86400000 (1 d)"
    assert all(sentence in operator("audit", "show", plan["name"]).out for operator in (bob, job))
    with api.connect(bootstrap=bob.bootstrap) as kafka:
        assert kafka.audit.show(plan["name"])["changed_since"][0]["present"] == "86400000"
    [warning] = consequences(bob, line, "reverted-before")
    assert warning["fields"] == {"plan_id": plan["name"]}
    assert not consequences(bob, line.replace("30d", "20d"), "reverted-before")


@pytest.mark.parametrize(
    ("line", "field"),
    [
        ("topic create short-lived --config retention.ms=1d", "exists"),
        ("acl grant --principal User:x --operation read --topic x", "exists"),
        (f"quota set --user x producer_byte_rate=1MiB {NO_LOGINS}", "producer_byte_rate"),
        ("config set --broker 1 log.retention.ms=90d", "log.retention.ms"),
    ],
)
def test_each_kind_is_compared(bob, job, line, field):
    bob(*line.split(), "-y")
    plan = shown(bob)
    assert plan["changed_since"] == shown(job, plan["name"])["changed_since"] == []
    unjournalled = Operator(bob.bootstrap, bob.home)
    unjournalled.env["LOGCTL_JOURNAL"] = "off"
    unjournalled("audit", "undo", "last", "-y")
    assert [value["field"] for value in shown(bob)["changed_since"]] == [field]


def test_without_sharing_and_then_without_the_cluster(tmp_path):
    with running_node(tmp_path, SETTINGS) as node:
        alone = Operator(node.address, tmp_path)
        apply(alone, SHOP)
        assert described(alone, "orders")["owner"] == "shop"
        assert consequences(alone, "topic delete orders")
        assert shown(alone)["changed_since"] == []
        (tmp_path / "state/logctl/applied-values.json").write_text("{")
        assert "damaged" in alone("topic", "describe", "orders").err
    plan = shown(alone)
    assert (plan["state"], plan["changed_since"]) == ("done", None)
    assert plan["comparison_error"]


def test_a_revocation_names_every_owner_of_the_acl(bob):
    acl = "{principal: 'User:both', operation: [read], resource_type: topic, resource_name: both}"
    for owner in ("first", "second"):
        apply(bob, f"{{owner: {owner}, acls: [{acl}]}}", f"{owner}.yaml")
    [warning] = consequences(bob, "acl revoke --principal User:both --operation read --topic both")
    assert all(owner in warning["message"] for owner in ("first", "second"))


def test_a_state_plan_examines_every_change(bob):
    names = [f"many-{number}" for number in range(28)]
    state = {"owner": "many", "scope": {"topics": ["many-*"]}, "topics": [{"name": name} for name in names]}
    apply(bob, json.dumps(state))
    read = {"operation": ["read"], "resource_type": "topic", "resource_name": "orders"}
    state["topics"] = [{"name": name, "configs": {"retention.ms": "1h"}} for name in names[:7]]
    state["acls"] = [{"principal": f"User:{name}", **read} for name in names]
    state["quotas"] = [{"user": name, "limits": {"request_percentage": 50}} for name in names]
    (path := bob.home / "shop.yaml").write_text(json.dumps(state))
    kinds = Counter(row["kind"] for row in bob.json("state", "apply", path, "--delete", "--dry-run")["consequences"])
    wanted = {"topic-deleted": 21, "records-deleted": 7, "access-gained": 28, "quota-scope": 28}
    assert {kind: kinds[kind] for kind in wanted} == wanted


def test_drift_from_a_state_file_is_no_reverted_direct_change(bob):
    apply(bob, "{owner: drifting, topics: [{name: drifting}]}")
    apply(bob, "{owner: drifting, topics: [{name: drifting, configs: {retention.ms: 30d}}]}")
    reconcile(bob, "drifting", "86400000")
    assert not consequences(bob, "config set --topic drifting retention.ms=30d", "reverted-before")
