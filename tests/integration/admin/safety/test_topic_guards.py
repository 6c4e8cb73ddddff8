"""Trims touch only the planned topic and offsets, and previews cover every partition and topic."""

import json

import pytest
from support.change_laws.operator import Crash
from support.sessions import session_of

from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.topics import trim_policy
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import StalePlan

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

SET = "config set --topic @ -y"
COMPACT = {"cleanup.policy": "compact"}
OWN = COMPACT | {"retention.ms": None, "retention.bytes": None}
UNLIMITED = {"cleanup.policy": "compact,delete", "retention.ms": "-1", "retention.bytes": "-1"}
TRIM = "topic trim @:0 --before-offset 1 -y"


@pytest.fixture
def session(logctl):
    logctl(f"{SET} cleanup.policy=compact")
    with Client(parse_addresses(logctl.bootstrap)) as client:
        yield session_of(Cluster(client), Deadline(30))


def test_a_restore_spares_another_topic_of_the_name_and_a_dry_run_changes_nothing(logctl, session):
    [found] = trim_policy.compacted_topics(session, [logctl.topic]).values()
    arguments = trim_policy.restoring_step(logctl.topic, found).arguments
    with trim_policy.deletion_allowed(session, logctl.topic, OWN):
        with pytest.raises(StalePlan):
            trim_policy.restore_policy(session, arguments | {"id": "another"}, False)
        trim_policy.restore_policy(session, arguments, True)
        assert logctl.settings() == UNLIMITED
        trim_policy.restore_policy(session, arguments, False)
        assert logctl.settings() == COMPACT


def test_values_set_before_or_during_a_cancelled_trim_stay(logctl, session):
    trim_policy.check_policy_change(session, logctl.topic, OWN)
    logctl(f"{SET} retention.ms=99999999")
    with pytest.raises(StalePlan):
        trim_policy.check_policy_change(session, logctl.topic, OWN)
    with trim_policy.deletion_allowed(session, logctl.topic, OWN):
        logctl(f"{SET} retention.bytes=5000000")
        session.deadline.cancel()
    assert logctl.settings() == COMPACT | {"retention.ms": "99999999", "retention.bytes": "5000000"}


def test_the_policy_of_an_internal_topic_is_never_changed(logctl, session):
    logctl("topic create __@ --config cleanup.policy=compact")
    assert trim_policy.compacted_topics(session, [f"__{logctl.topic}"]) == {}


@pytest.mark.parametrize("is_recreated", [False, True])
def test_a_finished_trim_or_that_of_a_deleted_topic_restores_nothing_later(logctl, session, is_recreated):
    logctl.write("ab")
    if is_recreated:
        with pytest.raises(Crash):
            logctl(TRIM, crash_after=3)
        logctl("topic delete @ -y")
        logctl("topic create @")
    else:
        logctl(TRIM)
    logctl(f"{SET} {' '.join(map('='.join, UNLIMITED.items()))}")
    assert not any("restore" in json.dumps(step) for step in logctl.plan("topic trim @ --to-latest")["steps"])


def test_unknown_readers_make_a_loss_a_warning(logctl, monkeypatch):
    logctl.write("abc")
    logctl(TRIM)
    for doubt, severity in (("", "note"), ("you lack permission", "warning")):
        monkeypatch.setattr(GroupPositions, "doubt", doubt)
        for line in ("topic delete @", "topic trim @ --to-latest"):
            [row] = (
                row
                for row in logctl.consequences(line).values()
                if row["kind"].endswith("-deleted") and row["source"] == "estimate"
            )
            assert (row["severity"], row["fields"]["records"]) == (severity, 2)


def test_a_recent_commit_makes_a_deletion_a_warning_without_lag(logctl):
    logctl("group reset @ --topic @ --to-latest -y")
    assert logctl.consequences("topic delete @")["topic-deleted"]["severity"] == "warning"


def test_a_retention_preview_counts_the_stricter_limit_and_limits_that_a_policy_activates(logctl):
    logctl.write("abcd")
    logctl(f"{SET} cleanup.policy=compact retention.ms=150min")
    for line, records in (
        ("config unset --topic @ cleanup.policy", 2),
        (f"{SET} cleanup.policy=compact,delete retention.bytes=1GiB", 2),
        (f"{SET} cleanup.policy=delete retention.bytes=0", 4),
    ):
        assert logctl.consequences(line)["records-deleted"]["fields"]["records"] == records
    assert "retention-unused" in logctl.consequences(f"{SET} retention.bytes=1GiB")
