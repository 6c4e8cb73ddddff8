"""Previews that must allow for the user's rights and the brokers' defaults."""

import pytest

pytestmark = pytest.mark.smoke


def test_no_offset_is_promised_for_a_group_that_the_user_may_only_describe(logctl):
    logctl("group reset @ --topic @ --to-earliest -y")
    assert "groups-started" in logctl.consequences("topic alter @ --partitions 3")
    logctl("acl grant --principal User:ANONYMOUS --group @ --operation describe -y")
    kinds = logctl.consequences("topic alter @ --partitions 3")
    logctl("audit undo last -y")
    assert ("groups-started" in kinds, "records-skipped" in kinds) == (False, True)


def test_more_replicas_than_brokers_are_named_without_the_clusters_validation(logctl):
    assert "only 1 running broker" in logctl("topic create @-wide --replication-factor 2", code=1).err


def test_a_default_in_hours_is_converted(logctl):
    logctl("config set --topic @ segment.ms=1h")
    assert "segment.ms is 7 d" in logctl("config unset --topic @ segment.ms --dry-run").out
