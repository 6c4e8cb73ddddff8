"""A restore takes the chosen points, topics and settings, and spares an existing topic that differs from them."""

import json
import re
from unittest.mock import patch

import pytest
from support.allowances import FIRST_ACL, LAST_ACL, NO_LOGINS

from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.restoring.target import awaited_topic
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin.joining import TopicJoin

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules"), pytest.mark.usefixtures("brief_watches")]

OWN = {"segment.ms": "86400000", "compression.type": "gzip"}


@pytest.fixture
def save(logctl, tmp_path):
    """Save the records a and b and a group at offset 1, and yield the command that saves a further point."""
    logctl("config set --topic @ -y " + " ".join(map("=".join, OWN.items())))
    logctl.write("ab")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    logctl(line := f"backup create --store {tmp_path} --topic @")
    yield line
    logctl("topic delete @ @-copy @-other --if-exists -y")


@pytest.fixture
def restore(save, tmp_path):
    return f"backup restore --store {tmp_path} -y"


def produce(logctl, key):
    line = f"record produce {logctl.topic} --partition 0 --key-separator :"
    assert logctl.run(line, stdin=f"{key}:new\n".encode()).code == 0


def recreate(logctl, partitions=2):
    logctl("topic delete @ -y")
    logctl(f"topic create @ --partitions {partitions}")


def arguments(logctl, line):
    [step] = logctl.plan(line)["steps"]
    return step["arguments"]


def test_a_named_point_hides_later_points_and_a_damaged_point_is_not_passed_over(logctl, save, restore, tmp_path):
    restore += " --as @-copy"
    first = arguments(logctl, restore)["source"]["base"]
    logctl.write("c")
    logctl(save)
    second = arguments(logctl, restore)["source"]["base"]
    assert second > first == arguments(logctl, f"{restore} --point {first}")["source"]["base"]
    for path in tmp_path.glob(f"points/{second}*"):
        path.write_text("damaged")
    for option in "", f"--point {second}":
        logctl(f"{restore} {option}", code=1)
    logctl(f"{restore} --point {first}")
    assert logctl.keys("@-copy") == "ab"


def test_topics_are_selected_and_a_refused_topic_is_left_out_on_request(logctl, save, restore):
    logctl("topic create @-other")
    logctl(f"{save} --topic @-other")
    for option, code in ("--as @-copy", 2), ("--end-offset 0=1", 2), ("--exclude '*'", 1):
        logctl(f"{restore} {option}", code)
    logctl("topic delete @-other -y")
    assert arguments(logctl, f"{restore} --exclude @")["topic"]["name"] == f"{logctl.topic}-other"
    assert "--allow restore-refused" in logctl(restore, code=5).err
    logctl(f"{restore} --allow restore-refused")
    logctl("topic delete @-other -y")
    logctl(save)
    assert arguments(logctl, f"{restore} --as @-copy")["source"]["topic"] == logctl.topic


def test_given_settings_replace_or_drop_the_saved_settings_and_are_never_raised(logctl, restore):
    for option, configs in (
        ("segment.ms=7200000", OWN | {"segment.ms": "7200000"}),
        ("segment.ms=", {"compression.type": "gzip"}),
        ("retention.ms=1000", OWN | {"retention.ms": "1000"}),
    ):
        assert arguments(logctl, f"{restore} --as @-copy --config {option}")["topic"]["configs"] == configs
    logctl(f"{restore} --as @-copy --config cleanup.policy=never", code=1)
    assert logctl.writes == []


def test_a_topic_keeps_a_value_that_it_inherited_from_another_default(logctl, save, restore):
    logctl("config set --broker-defaults log.retention.ms=30d -y")
    try:
        logctl(save)
    finally:
        logctl("config unset --broker-defaults log.retention.ms -y")
    assert arguments(logctl, f"{restore} --as @-copy")["topic"]["configs"] == OWN | {"retention.ms": "2592000000"}


def test_acls_and_quotas_return_only_on_request_and_last(logctl, save, restore):
    acl = "--principal User:@ --operation read --topic @-unused -y"
    logctl(f"acl grant {FIRST_ACL} {acl}")
    logctl(f"quota set producer_byte_rate=10MiB --user @ -y {NO_LOGINS}")
    logctl(save)
    logctl(f"acl revoke {LAST_ACL} {acl}")
    logctl("quota unset producer_byte_rate --user @ -y")
    for option, later in ("", []), ("--acls", ["acl.grant"]), ("--acls --quotas", ["quota.change", "acl.grant"]):
        steps = logctl.plan(f"{restore} --as @-copy {option} {FIRST_ACL}")["steps"]
        assert [step["action"] for step in steps] == ["backup-topic.restore", *later]


def test_missing_records_are_skipped_only_on_request_and_never_count_as_restored(logctl, save, restore, tmp_path):
    [path] = tmp_path.glob("data/*/*.log")
    logctl.write("c")
    logctl(save)
    path.unlink()
    assert "--allow backup-damaged" in logctl(f"{restore} --as @-copy", code=5).err
    assert logctl.writes == []
    for option in "--skip-damaged", "--allow backup-damaged":
        logctl(f"{restore} --as @-copy {option}", code=4)
    assert logctl.keys("@-copy") == "c"


def test_an_open_topic_with_fewer_or_more_records_is_left_as_it_is(logctl, save, restore):
    logctl(f"{restore} --as @-copy")
    logctl(f"{restore} --as @-copy --replication-factor 2", code=5)
    logctl.write("c")
    logctl(save)
    logctl(f"{restore} --as @-other")
    logctl(f"{restore} --as @-copy", code=5)
    logctl(f"{restore} --as @-other --end-offset 0=2", code=5)
    assert (logctl.keys("@-copy"), logctl.keys("@-other")) == ("ab", "abc")


def test_a_repeated_restore_adds_the_groups_and_then_accepts_new_records(logctl, restore):
    logctl("topic delete @ -y")
    logctl(f"{restore} --no-groups")
    logctl(restore)
    produce(logctl, "x")
    assert (logctl.plan(restore)["steps"], logctl.offsets(), logctl.settings()) == ([], {0: 1}, OWN)


def test_filling_a_topic_overwrites_the_offsets_of_its_readers(logctl, restore):
    recreate(logctl)
    logctl("group reset @ --topic @ --to-earliest -y")
    logctl(f"{restore} --replication-factor 2", code=5)
    logctl(restore)
    assert logctl.offsets() == {0: 1, 1: 0}


def test_a_saved_plan_spares_records_that_came_after_the_preview(logctl, restore):
    recreate(logctl)
    plan = json.dumps(logctl.plan(restore)).encode()
    produce(logctl, "x")
    assert logctl.run("backup restore --plan - -y", stdin=plan).code == 5
    assert (logctl.keys(), logctl.settings()) == ("x", {})


def test_a_larger_topic_is_replaced_only_after_its_records_are_saved(logctl, restore):
    def fail(_):
        settings.append(awaited_topic(session.cluster, logctl.topic, session.deadline).configs)
        raise OperationFailed("the store is full")

    recreate(logctl, 3)
    produce(logctl, "x")
    settings = []
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session, patch.object(TopicJoin, "commit", fail):
        logctl(f"{restore} --topic @ --replace", code=1)
    assert (marker_of(*settings).closure, logctl.keys(), logctl.settings()) == ("closed", "x", {})
    assert [step["risk"] for step in logctl.plan(f"{restore} --topic @ --replace")["steps"]] == ["destructive"]
    logctl(f"{restore} --topic @ --replace")
    assert (sorted(logctl.keys()), logctl.settings()) == ([*"abx"], OWN)


def test_the_rules_judge_each_lasting_effect_of_a_restore(logctl, restore, tmp_path_factory):
    recreate(logctl)
    logctl("group reset @ --topic @ --to-earliest -y")
    (rules := tmp_path_factory.mktemp("site") / "rules.yaml").write_text("protected: []")
    logctl(f"context add site -b {logctl.bootstrap} --rules {rules}")
    for text, refused, allowed in (
        ("protected: [{topics: @, against: deletion, message: m}]", "--replace", ""),
        ("protected: [{topics: @, message: m}]", "", "--as @-copy"),
        ("protected: [{groups: @, message: m}]", "", "--no-groups"),
        ("topics: [{require: topic.name.endsWith('copy'), message: m}]", "--as @-other", "--as @-copy"),
    ):
        rules.write_text(text.replace("@", logctl.topic))
        logctl(f"{restore} {refused} -C site", code=5)
        logctl.plan(f"{restore} {allowed} -C site")
    rules.write_text("protected: []")


def test_an_inherited_retention_that_would_delete_restored_records_is_raised(logctl, save, restore):
    line = f"record produce {logctl.topic} --partition 0 --allow copies-expire --timestamp 2020-01-01T00:00Z"
    assert logctl.run(line, stdin=b"old\n").code == 0
    logctl(save)
    configs = arguments(logctl, f"{restore} --as @-copy")["topic"]["configs"]
    assert int(configs.get("retention.ms", 0)) > 365 * 86_400_000


def test_no_advice_offers_a_topic_that_was_saved_empty(logctl, save, tmp_path):
    with_records = arguments(logctl, f"backup restore --store {tmp_path} --as @-copy")["source"]["base"]
    recreate(logctl)
    logctl(f"context add saving -b {logctl.bootstrap} --backup-store {tmp_path}")
    deletion = logctl("topic delete @ -y -C saving -o json").json["id"]
    logctl("topic create @ --partitions 2")
    produce(logctl, "x")
    for advice in logctl(f"audit undo {deletion} -C saving", code=9).err, logctl(save).err:
        assert re.findall(r"--point (\S+)", advice) == [with_records]
    warnings = logctl.plan("backup restore -C saving --as @-copy")["warnings"]
    assert set(re.findall(r"--point (\S+)", " ".join(warnings))) == {with_records}


@pytest.mark.parametrize("name", ["@", "@-other"])
def test_a_backup_is_silent_after_the_undo_of_an_empty_topics_deletion(logctl, save, tmp_path, name):
    logctl("topic delete @ -y")
    logctl(f"context add saving -b {logctl.bootstrap} --backup-store {tmp_path}")
    logctl(f"topic create {name} --partitions 2")
    logctl(f"topic delete {name} -y -C saving")
    logctl("audit undo last -y -C saving")
    assert "remaining" not in logctl(f"backup create -C saving --topic {name} --no-schemas -o json").json
