"""The rules, mutes and delays of a cluster, as operators on different machines meet them."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.clusters.local_cluster import several_up
from support.clusters.registry import avro_record, running_registry
from support.team import Operator, share, team_table

from logctl import api
from logctl.admin.journal.tables import DocumentTable
from logctl.admin.journal.team_topics import DECLARATIONS, RULES, RULES_TOPIC, SHARING_MARK
from logctl.client.routing import leaderless

PROTECTION = "protected:\n  - {topics: pay, message: Ask first.}\n"
DELETION = ("topic", "delete", "pay", "--dry-run")
STOPPED = "group-stopped group nightly"


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with several_up(tmp_path_factory.mktemp("node"), {"offsets.topic.num.partitions": "1"}, 1) as bootstrap:
        operator = Operator(bootstrap, tmp_path_factory.mktemp("home"))
        operator("topic", "create", "pay")
        operator("record", "produce", "pay", stdin=b"a\n")
        operator("group", "reset", "nightly", "--topic", "pay", "--to-earliest", "-y")
        share(operator)
        yield bootstrap


@pytest.fixture
def ann(address, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    operator = Operator(address, tmp_path / "ann")
    operator("topic", "delete", RULES_TOPIC, "--if-exists", "--internal", "-y", "--override-rules", "next test")
    return operator


@pytest.fixture
def job(address, tmp_path):
    return Operator(address, tmp_path / "job")


def publish(operator, text=PROTECTION, flag="-y", code=0):
    Path("rules.yaml").write_text(text)
    return operator("audit", "share", "--rules", "rules.yaml", flag, code=code)


def take_offline(monkeypatch):
    monkeypatch.setattr(DocumentTable, "refresh", lambda table, *_: leaderless([table.place]))


def test_published_rules_bind_a_new_home(ann, job, address, monkeypatch):
    publish(ann)
    assert job("audit", "rules").out == PROTECTION
    assert "Ask first. (the cluster's rules:2)" in job(*DELETION, code=5).err
    job(*DELETION, "--override-rules", "why")
    job("topic", "delete", RULES_TOPIC, "--internal", "-y", code=5)
    job("topic", "trim", RULES_TOPIC, "--to-latest", "--allow=service-state", "-y", code=5)
    job.env["LOGCTL_JOURNAL"] = "off"
    job("topic", "delete", "pay", "-y", code=5)
    monkeypatch.setenv("XDG_STATE_HOME", str(job.home))
    with api.connect(bootstrap=address) as cluster, pytest.raises(api.Declined, match="Ask first"):
        cluster.topic.delete("pay").preview()


@pytest.mark.smoke
def test_rules_are_previewed_checked_and_undone(ann, job):
    publish(ann)
    publish(ann, "protected: [{topcis: a}]", code=2)
    assert "-  - {topics: pay" in publish(ann, "protected: []", "--dry-run").out
    publish(ann, "protected: []")
    job(*DELETION)
    ann("audit", "undo", "last", "-y")
    job(*DELETION, code=5)


def test_the_undo_of_the_first_rules_deletes_their_topic(ann):
    publish(ann)
    ann("audit", "undo", "last", "-y")
    ann("topic", "describe", RULES_TOPIC, code=1)


@pytest.mark.smoke
def test_in_an_outage_the_last_rules_apply_and_unknown_rules_refuse(ann, job, monkeypatch):
    publish(ann)
    take_offline(monkeypatch)
    creation = ("topic", "create", "other", "--dry-run")
    ann(*DELETION, code=5)
    assert "read last" in ann(*creation).err
    job(*creation, code=5)
    job(*creation, "--override-rules", "outage")
    job("record", "produce", "pay", stdin=b"a\n")


@pytest.mark.parametrize("documents", [{}, {"rules": {"text": 1}}, {"rules": {"text": "topics: !include /a"}}])
@pytest.mark.smoke
def test_unusable_rules_refuse_until_they_are_replaced(ann, address, documents):
    ann("topic", "create", RULES_TOPIC)
    with team_table(address, RULES) as (cluster, table):
        table.write(cluster, documents)
    ann(*DELETION, code=5)
    publish(ann, "protected: []")
    ann(*DELETION)


@pytest.mark.smoke
def test_the_rules_of_another_cluster_bind_nothing(ann, address):
    ann("topic", "create", RULES_TOPIC)
    with team_table(address, RULES) as (cluster, _):
        DocumentTable(RULES, "other").write(cluster, {"rules": {"text": PROTECTION}})
    ann(*DELETION)


@pytest.mark.parametrize(
    ("declare", "remove", "metric"),
    [
        (("cluster", "mute", STOPPED), ("cluster", "unmute", STOPPED), "logctl_health_mute{"),
        (("group", "delay", "set", "nightly", "1d"), ("group", "delay", "unset", "nightly"), "allowed_delay_seconds{"),
    ],
)
def test_a_declaration_holds_for_jobs_and_exporters(ann, job, declare, remove, metric):
    def progress(operator):
        return operator.json("group", "lag", "nightly")["groups"][0]["progress"]

    undeclared = progress(job)
    ann(*declare)
    assert progress(job) == progress(ann) != undeclared
    assert metric in job("metrics", "show").out
    job(*remove)
    assert progress(ann) == undeclared


def test_an_outage_keeps_a_delay_local_and_a_removal_takes_both(ann, job, monkeypatch):
    job("group", "delay", "set", "nightly", "1h")
    with monkeypatch.context() as outage:
        take_offline(outage)
        assert "on this machine only" in ann("group", "delay", "set", "nightly", "2h").err
        assert "nothing was removed" in job("group", "delay", "unset", "nightly", code=1).err
    delays = ann.json("group", "delay", "list")["delays"]
    assert [(delay["scope"], bool(delay["by"])) for delay in delays] == [("cluster", True), ("local", False)]
    ann("group", "delay", "unset", "nightly")
    assert ann.json("group", "delay", "list")["delays"] == []


def test_malformed_mutes_are_skipped_and_expired_mutes_dropped(ann, address):
    mute = {"until_ms": 2**42, "severity": "warning", "extent": 1, "reason": "", "by": "x"}
    faults = [{"until_ms": 1}, {"until_ms": 10**30}, {"by": None}, {"extent": "1"}, {"name": "b"}, {"reason": "\ud800"}]
    with team_table(address, DECLARATIONS) as (cluster, table):
        table.write(cluster, {f"mutes/{at}": {"name": str(at), **mute, **fault} for at, fault in enumerate(faults)})
        ann("cluster", "mute", STOPPED)
        assert ann("cluster", "mutes", "-o", "name").out == f"{STOPPED}\n"
        table.refresh(cluster)
        assert "mutes/0" not in table.names()
    ann("cluster", "unmute", "--all")


def test_published_rules_bind_the_change_of_a_service_which_is_journalled_too(ann, job, address):
    publish(ann, "protected:\n  - {subjects: pay-value, message: Ask first.}\n")
    Path("order.avsc").write_text(avro_record("id"))
    with running_registry() as registry:
        job("schema", "register", "pay-value", "order.avsc", "--registry", registry.url)
        job("schema", "delete", "pay-value", "--registry", registry.url, "-y", code=5)
    assert "pay-value" in ann("audit", "list", "-b", address).out


@pytest.mark.smoke
def test_a_removed_mark_is_warned_of_and_the_rules_stay(ann, job, address):
    publish(ann)
    with team_table(address, DECLARATIONS) as (cluster, table):
        table.remove(cluster, [SHARING_MARK])
    job(*DELETION, code=5)
    warnings = job("audit", "list", "-b", address).err, job("topic", "create", "unseen").err
    share(ann)
    assert all("sharing is off" in text for text in warnings), warnings


def test_the_change_that_repairs_the_journal_publishes_the_earlier_entries(ann, job, address):
    ann("config", "set", "--topic", "_logctl_journal", "max.message.bytes=20", "-y", "--allow=batches-refused")
    assert "cannot be written" in ann("topic", "create", "meanwhile").err
    ann("config", "unset", "--topic", "_logctl_journal", "max.message.bytes", "-y")
    assert "create topic meanwhile" in job("audit", "list", "-b", address).out


def test_the_journal_is_not_asked_to_be_compacted(ann):
    for policy in ("compact", "delete"):
        assert (
            "service needs"
            not in ann("config", "set", "--topic", "_logctl_journal", f"cleanup.policy={policy}", "-y").err
        )
