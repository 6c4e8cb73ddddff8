"""The marker of a closed topic, the choice of temporary ACLs, and what health makes of both."""

from __future__ import annotations

import pytest

from logctl.admin.acls.rules import Rule
from logctl.admin.configs.closing_marker import marked, marker_of, unmarked
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.closed_topics import ClosedTopic, closed_topic_cause
from logctl.admin.health.causes.remedy_flags import with_target_flags
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.journal import _error_entry
from logctl.admin.restoring.denials import other_writers, temporary_rules
from logctl.admin.restoring.interim import INTERIM_TIMESTAMP_LIMIT, KEPT_SETTINGS
from logctl.admin.restoring.other_producers import OtherProducer
from logctl.common.errors import Unsupported


@pytest.mark.parametrize("closure", ["closed", "sealed", "draining"])
@pytest.mark.parametrize(
    "own",
    [
        {},
        {"flush.ms": "0", "max.message.bytes": "0", "compression.type": "gzip"},
        {"flush.ms": str(2**63 - 1), "max.message.bytes": str(2**31 - 1), "compression.type": "zstd"},
    ],
)
def test_a_marker_keeps_the_own_settings_also_when_set_twice(own, closure):
    closed = marked(marked(own, "restore", "sealed"), "deletion", closure)
    assert (marker_of(own), marker_of(closed)[:2], unmarked(closed)) == (None, ("deletion", closure), own)


def test_a_value_that_does_not_fit_is_refused():
    with pytest.raises(Unsupported):
        marked({"flush.ms": "3600000"}, "restore")


def acl(user, name="orders", pattern="literal", operation="write", permission="allow"):
    return Rule(f"User:{user}", "*", "topic", name, pattern, operation, permission)


def test_only_named_writers_are_denied_and_an_operators_denial_is_not_temporary():
    writers = [acl("a"), acl("b", "ord", "prefixed"), acl("c", "*", operation="all")]
    spared = [acl("me"), acl("*"), acl("d", operation="read"), acl("e", "ord"), acl("f"), acl("f", permission="deny")]
    temporary = [acl("a", permission="deny"), acl("logctl-restore/User:a", permission="deny")]
    rules = [*writers, *spared, *temporary]
    assert other_writers(rules, "orders", "User:me") == ["User:a", "User:b", "User:c"]
    assert temporary_rules(rules) == temporary


def test_health_is_silent_only_while_the_restore_runs():
    topic = ClosedTopic("orders", marked({}, "restore"))
    step = {"action": "restore.copy", "arguments": {}, "about": [{"kind": "records", "name": "of topic orders"}]}
    plan = JournalledPlan("abc", {"plan": {"steps": [step]}})
    commands = [remedy["command"] for remedy in closed_topic_cause(topic, [plan])["remedies"]]
    assert commands == ["logctl audit resume abc", "logctl config unset flush.ms --topic orders"]
    plan.running = True
    assert closed_topic_cause(topic, [plan]) is None
    assert closed_topic_cause(topic._replace(name="other"), [plan])


@pytest.mark.parametrize(
    "error", [{"message": "another producer writes to partition 0"}, _error_entry(OtherProducer("reworded"))]
)
def test_giving_up_never_leaves_the_cleanup_policy_to_a_guess(error):
    topic = ClosedTopic("orders", {**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT})
    [template] = closed_topic_cause(topic, [])["remedies"]
    assert "cleanup.policy=POLICY retention.ms=DURATION" in template["command"]

    final = {"cleanup.policy": "compact"}
    arguments = {"topic": {"name": "orders", "configs": final}, "interim_configs": topic.configs}
    step = {"arguments": arguments, "about": [{"kind": "records", "name": "of topic orders"}]}
    plan = JournalledPlan("abc", {"plan": {"steps": [step]}})
    plan.add({"event": "outcome", "at": "", "step": 0, "outcomes": [{"error": error}]})
    finish, give_up = closed_topic_cause(topic, [plan])["remedies"]
    assert finish["command"] == "logctl backup restore --topic orders --replace"
    assert give_up["arguments"]["settings"] == final
    assert set(give_up["arguments"]["delete_config"]) == topic.configs.keys() - final.keys()


@pytest.mark.parametrize("replaces", [False, True])
def test_giving_up_a_replacement_says_where_the_newest_records_are(replaces):
    interim = {**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT}
    topic = ClosedTopic("orders", {**interim, **marked({}, "restore")})
    arguments = {"topic": {"name": "orders", "configs": {}}, "interim_configs": interim, "replace": replaces}
    step = {"arguments": arguments, "about": [{"kind": "records", "name": "of topic orders"}]}
    _, give_up = closed_topic_cause(topic, [JournalledPlan("abc", {"plan": {"steps": [step]}})])["remedies"]
    assert ("only in the backup" in str(give_up)) == replaces
    assert "after --replace" in str(closed_topic_cause(topic, [])["remedies"])


def test_the_command_in_the_hint_names_the_cluster():
    topic = ClosedTopic("orders", {**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT})
    [cause] = with_target_flags([closed_topic_cause(topic, [])], ClusterTarget(context="prod"))
    assert "`logctl backup restore --topic orders --replace -C prod`" in cause["hint"]
