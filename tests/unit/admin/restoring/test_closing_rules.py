"""The marker of a closed topic, the choice of temporary ACLs, and what health makes of both."""

from __future__ import annotations

import pytest

from logctl.admin.acls.rules import Rule
from logctl.admin.configs.closing_marker import marked, marker_of, unmarked
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.closed_topics import closed_topic_cause
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.journal import _error_entry
from logctl.admin.restoring.denials import other_writers, temporary_rules
from logctl.admin.restoring.interim import INTERIM_TIMESTAMP_LIMIT, KEPT_SETTINGS
from logctl.admin.restoring.left_closed import ClosedTopic, with_stopped_plan
from logctl.admin.restoring.left_transaction import blocked_partitions
from logctl.admin.restoring.other_producers import OtherProducer
from logctl.common.advice import advising
from logctl.common.errors import Unsupported
from logctl.wire.closed_topics import SEAL_SETTINGS


@pytest.mark.parametrize("closure", ["closed", "draining"])
@pytest.mark.parametrize(
    "own",
    [
        {},
        {"flush.ms": "0", "max.message.bytes": "0", "compression.type": "gzip"},
        {"flush.ms": str(2**63 - 1), "max.message.bytes": str(2**31 - 1), "compression.type": "zstd"},
    ],
)
def test_a_marker_keeps_the_own_settings_also_when_set_twice(own, closure):
    closed = marked(marked(own, "restore"), "deletion", closure)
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


def orders(configs):
    return ClosedTopic("orders", configs, marker_of(configs))


def cause_of(topic, plans):
    stopped = with_stopped_plan(topic, plans)
    return stopped and closed_topic_cause(stopped)


def test_a_seal_with_the_marker_of_an_earlier_release_is_reopened_with_its_own_values():
    [remedy] = cause_of(orders({**SEAL_SETTINGS, "flush.ms": "8450000005001000000"}), [])["remedies"]
    assert remedy["arguments"]["settings"] == {"max.message.bytes": "5000", "compression.type": "lz4"}
    assert remedy["arguments"]["delete_config"] == ["flush.ms"]


def test_half_a_seal_without_a_marker_is_critical_and_can_be_reopened():
    cause = cause_of(orders({"max.message.bytes": "78", "compression.type": "lz4"}), [])
    assert cause["severity"] == "critical"
    assert cause["remedies"][0]["command"] == "logctl config unset max.message.bytes --topic orders"


def test_health_is_silent_only_while_the_restore_runs():
    topic = orders(marked({}, "restore"))
    step = {"action": "restore.copy", "arguments": {}, "about": [{"kind": "records", "name": "of topic orders"}]}
    plan = JournalledPlan("abc", {"plan": {"steps": [step]}})
    commands = [remedy["command"] for remedy in cause_of(topic, [plan])["remedies"]]
    assert commands == ["logctl audit resume abc", "logctl config unset flush.ms --topic orders"]
    plan.running = True
    assert cause_of(topic, [plan]) is None
    assert cause_of(topic._replace(name="other"), [plan])


@pytest.mark.parametrize(
    "error", [{"message": "another producer writes to partition 0"}, _error_entry(OtherProducer("reworded"))]
)
def test_giving_up_never_leaves_the_cleanup_policy_to_a_guess(error):
    topic = orders({**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT})
    [template] = cause_of(topic, [])["remedies"]
    assert "cleanup.policy=POLICY retention.ms=DURATION" in template["command"]

    final = {"cleanup.policy": "compact"}
    arguments = {"topic": {"name": "orders", "configs": final}, "interim_configs": topic.configs}
    step = {"arguments": arguments, "about": [{"kind": "records", "name": "of topic orders"}]}
    plan = JournalledPlan("abc", {"plan": {"steps": [step]}})
    plan.add({"event": "outcome", "at": "", "step": 0, "outcomes": [{"error": error}]})
    finish, give_up = cause_of(topic, [plan])["remedies"]
    assert finish["command"] == "logctl backup restore --topic orders --replace"
    assert give_up["arguments"]["settings"] == final
    assert set(give_up["arguments"]["delete_config"]) == topic.configs.keys() - final.keys()


@pytest.mark.parametrize("replaces", [False, True])
def test_giving_up_a_replacement_says_where_the_newest_records_are(replaces):
    interim = {**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT}
    topic = orders({**interim, **marked({}, "restore")})
    arguments = {"topic": {"name": "orders", "configs": {}}, "interim_configs": interim, "replace": replaces}
    step = {"arguments": arguments, "about": [{"kind": "records", "name": "of topic orders"}]}
    _, give_up = cause_of(topic, [JournalledPlan("abc", {"plan": {"steps": [step]}})])["remedies"]
    assert ("only in the backup" in str(give_up)) == replaces
    assert "after --replace" in str(cause_of(topic, [])["remedies"])


def test_the_command_in_the_hint_names_the_cluster():
    topic = orders({**KEPT_SETTINGS, "message.timestamp.before.max.ms": INTERIM_TIMESTAMP_LIMIT})
    with advising(ClusterTarget(context="prod")):
        cause = cause_of(topic, [])
    assert "`logctl backup restore --topic orders --replace -C prod`" in cause["hint"]


@pytest.mark.parametrize(
    ("stable", "end", "stable_later", "is_blocked"), [(0, 5, 0, True), (0, 5, 6, False), (5, 5, 5, False)]
)
def test_only_a_transaction_that_stays_open_counts_as_left_by_a_restore(stable, end, stable_later, is_blocked):
    place = "orders", 0
    assert blocked_partitions({place: stable}, {place: end}, {place: stable_later}) == [place] * is_blocked
