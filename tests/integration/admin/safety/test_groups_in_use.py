"""A change of groups takes only the selected groups and members, and spares what is in use."""

from contextlib import closing, nullcontext

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.clients.librdkafka import SILENCE

from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.runner import Confirmation, plan_change
from logctl.common.errors import StalePlan

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.fixture(autouse=True)
def group_at_offset_one(logctl):
    logctl.write("abcd")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")


@pytest.mark.parametrize(("selection", "count"), [("--matching *@", 1), ("--all-groups --idle 1d", 0)])
def test_a_deletion_takes_only_matching_or_idle_groups(logctl, selection, count):
    logctl("group clone-offsets @ @-copy -y")
    assert len(logctl.plan(f"group delete {selection}")["steps"]) == count


def test_a_reset_creates_no_group_from_a_pattern(logctl):
    assert "--matching" in logctl("group reset @* --topic @ --to-latest -y", code=1).err


def test_an_undo_is_refused_after_a_later_commit(logctl):
    logctl("group reset @ --all-topics --to-offset 2 -y")
    plan_id = logctl.plan_id
    logctl("group reset @ --all-topics --to-offset 3 -y")
    assert "would skip or repeat records" in logctl.run(f"audit undo {plan_id} -y").err
    assert logctl.writes == []


@pytest.mark.parametrize("change", ["group reset @ --all-topics --to-latest -y", "group delete @ -y"])
def test_an_undo_resumes_at_the_log_start_if_the_earlier_records_are_deleted(logctl, change):
    logctl(change)
    plan_id = logctl.plan_id
    logctl("topic trim @:0 --before-offset 3 -y")
    assert "at 3 instead of 1" in logctl(f"audit undo {plan_id} -y").err
    assert logctl.offsets()[0] == 3


def test_a_copy_of_expired_offsets_warns(logctl):
    logctl("topic trim @:0 --before-offset 3 -y")
    assert "offsets-expired" in logctl.consequences("group clone-offsets @ @-copy")


def test_a_group_with_a_member_is_changed_only_by_removing_the_member(logctl):
    settings = {"group.id": logctl.topic, "client.id": "till", "enable.auto.commit": False, "logger": SILENCE}
    with closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as consumer:
        consumer.subscribe([logctl.topic])
        assert consumer.poll(30).offset() == 1
        reset = "group reset @ --topic @:0 --to-offset 2"
        for line in reset, "group delete @", "group delete-offsets @ --topic @", "group remove-members @ til":
            logctl(f"{line} --dry-run", code=1)
        for line, repeated in ("group remove-members @ till", 3), (f"{reset} --remove-members", 2):
            assert [step["risk"] for step in logctl.plan(line)["steps"]] == ["disruptive"]
            found = logctl.consequences(line)["members-removed"]
            assert (found["severity"], found["fields"]["repeated_at_most"]) == ("warning", repeated)
        assert "discard" not in found["message"]
        logctl("topic trim @:0 --before-offset 3 -y")
        found = logctl.consequences("group reset @ --topic @:0 --to-earliest --remove-members")["members-removed"]
        assert "discard up to 2 deleted records" in found["message"]


@pytest.mark.parametrize(("committed", "failure", "offset"), [(2, None, 4), (0, StalePlan, 0)])
def test_a_running_group_may_advance_between_the_preview_and_its_reset(logctl, committed, failure, offset):
    settings = {"group.id": logctl.topic, "enable.auto.commit": False, "logger": SILENCE}
    arguments = {"groups": [logctl.topic], "topic": [f"{logctl.topic}:0"], "to_offset": 4, "remove_members": True}
    with (
        closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as consumer,
        open_session(ClusterTarget(logctl.bootstrap), 30) as session,
    ):
        consumer.subscribe([logctl.topic])
        assert consumer.poll(30).offset() == 1
        run = plan_change(session, find("group", "reset").operation(arguments))
        consumer.commit(offsets=[TopicPartition(logctl.topic, 0, committed)], asynchronous=False)
        with pytest.raises(failure) if failure else nullcontext():
            list(run.events(Confirmation(yes=True)))
        assert logctl.offsets()[0] == offset


def test_a_reset_of_all_topics_names_the_filled_partitions_without_an_offset(logctl):
    assert logctl.plan("group reset @ --all-topics --to-earliest")["warnings"] == []
    logctl("record produce @ --partition 1 --value x")
    [warning] = logctl.plan("group reset @ --all-topics --to-earliest")["warnings"]
    assert f"no offset in {logctl.topic}:1" in warning
    assert warning.endswith(f"--topic {logctl.topic}")
    assert logctl.plan("group reset @ --topic @ --to-earliest")["warnings"] == []
