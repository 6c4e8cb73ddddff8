"""Previews that must allow for the user's rights, the brokers' defaults and the operator's files."""

import json

import pytest
from support.allowances import FIRST_ACL, LAST_ACL
from support.change_laws.operator import Operator

from logctl.admin.groups.unread_records import GroupPositions

pytestmark = pytest.mark.smoke


def test_no_offset_is_promised_for_a_group_that_the_user_may_only_describe(logctl):
    logctl("group reset @ --topic @ --to-earliest -y")
    assert "groups-started" in logctl.consequences("topic alter @ --partitions 3")
    logctl(f"acl grant {FIRST_ACL} --principal User:ANONYMOUS --group @ --operation describe -y")
    logctl("topic alter @ --partitions 3 -y", code=5)
    kinds = logctl.consequences("topic alter @ --partitions 3 --allow first-records-skipped")
    logctl(f"audit undo last {LAST_ACL} -y")
    assert ("groups-started" in kinds, "first-records-skipped" in kinds) == (False, True)


def test_a_written_topic_gets_no_partitions_while_its_readers_are_unknown(logctl, monkeypatch):
    monkeypatch.setattr(GroupPositions, "doubt", "you lack permission")
    assert "readers-unknown" in logctl.consequences("topic alter @ --partitions 3")
    logctl.write("a")
    assert "--allow unchecked" in logctl("topic alter @ --partitions 3 -y", code=5).err
    logctl("topic alter @ --partitions 3 --start-groups empty -y")


def test_more_replicas_than_brokers_are_named_without_the_clusters_validation(logctl):
    assert "only 1 running broker" in logctl("topic create @-wide --replication-factor 2", code=1).err


def test_a_default_in_hours_is_converted(logctl):
    logctl("config set --topic @ segment.ms=1h")
    assert "segment.ms is 7 d" in logctl("config unset --topic @ segment.ms --dry-run").out


@pytest.mark.parametrize(("retention", "risk"), [("9d", "destructive"), ("11d", "safe")])
def test_a_cluster_wide_retention_is_compared_with_the_ten_days_of_the_brokers_file(logctl, retention, risk):
    [step] = logctl.plan(f"config set --broker-defaults log.retention.ms={retention}")["steps"]
    assert step["risk"] == risk


def test_an_unset_tombstone_age_is_judged_by_the_inherited_day(logctl):
    logctl.write("a" * 30)
    logctl("config set --topic @ cleanup.policy=compact delete.retention.ms=7d -y")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    assert "tombstones-missed" in logctl.consequences("config unset --topic @ delete.retention.ms")


def test_the_plan_of_a_state_file_names_the_only_topic_that_changes(logctl, tmp_path):
    (file := tmp_path / "a.yaml").write_text(
        f"owner: a\ntopics: [{{name: {logctl.topic}, configs: {{segment.ms: 1h}}}}]"
    )
    assert logctl.topic in logctl(f"state plan {file}").out


def test_topic_selects_among_the_offsets_of_a_reset_file(logctl, tmp_path):
    (file := tmp_path / "a.csv").write_text(f"{logctl.topic},0,0\n{logctl.topic},1,0\n")
    [change] = logctl.plan(f"group reset @ --topic @:1 --from-file {file}")["changes"]
    assert change["after"]["offsets"] == {f"{logctl.topic}-1": 0}
    logctl(f"group reset @ --topic other --from-file {file}", code=2)
    assert "topic other" in logctl(f"group reset @ --topic @ --topic other --from-file {file} -y").err


def test_a_group_without_a_matching_topic_is_named_without_a_preview_too(logctl):
    logctl("topic create @-b")
    for name in ("@", "@-b"):
        logctl(f"group reset {name} --topic {name} --to-earliest -y")
    logctl.write("a")
    assert f"group {logctl.topic}-b" in logctl("group reset @ @-b --topics-matching @ --to-latest -y").err


def test_offset_zero_in_a_trim_file_deletes_nothing(logctl, tmp_path):
    logctl.write("abc")
    cuts = {"version": 1, "partitions": [{"topic": logctl.topic, "partition": 0, "offset": 0}]}
    (file := tmp_path / "a.json").write_text(json.dumps(cuts))
    assert logctl.plan(f"topic trim --offset-json-file {file}")["steps"] == []


def test_a_deletion_warns_of_the_offsets_that_this_user_cannot_save(logctl, tmp_path):
    logctl("group reset @ --topic @ --to-earliest -y")
    saving = Operator(tmp_path / "home", logctl.bootstrap, LOGCTL_BACKUP_STORE=str(tmp_path))

    def warns():
        of_topic = saving.run(f"topic delete {logctl.topic} --dry-run -o json").json["warnings"]
        return "are not saved" in str(of_topic), "hidden-offsets" in logctl.consequences("group delete @")

    assert warns() == (False, False)
    logctl(
        f"acl grant {FIRST_ACL} --deny-principal User:ANONYMOUS --group logctl-probe --topic logctl-probe "
        "--operation describe -y"
    )
    limited = warns()
    logctl(f"audit undo last {LAST_ACL} -y")
    assert limited == (True, True)
