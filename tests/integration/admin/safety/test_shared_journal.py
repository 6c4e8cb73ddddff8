"""A colleague's plan is confirmed and checked anew, leases exclude each other, and the team's topics are spared."""

import re
from contextlib import ExitStack, suppress
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from support.allowances import FIRST_ACL, NO_LOGINS
from support.change_laws.operator import Crash
from support.waiting import wait_until

from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.lease import leased
from logctl.admin.journal.merged import MergedJournal
from logctl.admin.journal.publishing import PublishingJournal
from logctl.admin.journal.tables import DocumentTable
from logctl.admin.journal.team_topics import LEASE_PREFIX
from logctl.admin.runner import plan_or_continue
from logctl.admin.team.closing import close_settled
from logctl.admin.team.stopped_work import abandoned_work
from logctl.admin.topics.changes import CreateTopic
from logctl.client.consuming.group_member import GroupOccupied, ask_coordinator, leave_request
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.common.errors import Declined, OperationFailed
from logctl.wire.errors import ERRORS

pytestmark = pytest.mark.smoke

SAFE_CHANGE, CHANGED = "config set --topic @ segment.ms=1d -y", {"segment.ms": "86400000"}


@pytest.fixture
def ann(new_colleague):
    return new_colleague()


@pytest.fixture
def bob(new_colleague):
    return new_colleague()


@pytest.fixture
def session(ann):
    with open_session(ClusterTarget(ann.bootstrap), 60) as opened:
        yield opened


def finished(operator, line):
    operator(line)
    return operator.plan_id


def interrupted(operator, line):
    with pytest.raises(Crash):
        operator(line, crash_after=1)
    return operator.plan_id


def test_a_colleagues_safe_plan_is_resumed_and_undone_only_after_a_confirmation(ann, bob):
    plan_id = interrupted(ann, SAFE_CHANGE)
    for verb, settings in ("resume", CHANGED), ("undo", {}):
        bob(f"audit {verb} {plan_id}", code=5)
        assert bob.writes == []
        bob(f"audit {verb} {plan_id} -y")
        assert ann.settings() == settings


def test_a_plan_that_a_colleague_has_undone_is_neither_undone_nor_resumed(ann, bob):
    plan_id = finished(ann, SAFE_CHANGE)
    bob(f"audit undo {plan_id} -y")
    ann(SAFE_CHANGE)
    for verb in "undo", "resume":
        ann(f"audit {verb} {plan_id} -y", code=5)


def test_last_never_means_a_colleagues_change(ann, bob):
    ann(SAFE_CHANGE)
    bob(SAFE_CHANGE)
    ann("audit undo last -y")
    assert (ann.settings(), bob.settings()) == ({}, CHANGED)


def test_a_colleagues_undo_spares_a_later_value(ann, bob):
    plan_id = finished(ann, SAFE_CHANGE)
    ann("config set --topic @ segment.ms=2d -y")
    bob(f"audit undo {plan_id} -y", code=9)


def test_a_colleague_deletes_no_later_topic_of_the_same_name(ann, bob):
    creation = ann.plan_id
    deletion = interrupted(ann, "topic delete @ -y")
    ann("topic delete @ -y")
    ann("topic create @ --partitions 2")
    for line in f"audit undo {creation} -y", f"audit resume {deletion} -y":
        bob.run(line)
        assert "DeleteTopics" not in bob.writes


def test_a_repeated_command_never_continues_another_machines_plan(session):
    class Repeated(CreateTopic):
        def interrupted(self, session):
            return SimpleNamespace(is_foreign=True, refuse_unsettled=lambda _: pytest.fail("the plan is continued"))

    run = plan_or_continue(session, Repeated("repeated"))
    assert (run.origin.resumes, [step.action for step in run.plan.steps]) == (None, ["topic.create"])


def test_a_plan_whose_lease_is_held_is_not_taken_over(ann, bob, session):
    plan_id = interrupted(ann, SAFE_CHANGE)
    with leased(session, LEASE_PREFIX + plan_id, "carl", 60, 60):
        bob(f"audit undo {plan_id} -y", code=5)
    bob(f"audit resume {plan_id} -y")


def test_work_stays_open_until_its_temporary_settings_are_restored(ann, session):
    ann("config set --topic @ cleanup.policy=compact -y")
    ann.write("ab")
    with pytest.raises(Crash):
        ann("topic trim @:0 --before-offset 1 -y", crash_after=3)
    plan_id = ann.plan_id
    close_settled(session, Plan(""), plan_id)
    assert plan_id in journal_to_read(session.cluster).open_ids
    ann(f"audit resume {plan_id} -y")
    assert plan_id not in journal_to_read(session.cluster).open_ids


def test_work_is_closed_on_request_only_while_nobody_holds_its_lease(ann, bob, session):
    plan_id = interrupted(ann, SAFE_CHANGE)
    with leased(session, LEASE_PREFIX + plan_id, "carol", 30, 60):
        bob(f"audit close {plan_id} -y", code=5)
    bob(f"audit close {plan_id} -y")
    assert plan_id not in journal_to_read(session.cluster).open_ids


def test_a_lease_has_one_owner_until_its_release(session):
    with leased(session, "one", "ann", 60, 60), pytest.raises(GroupOccupied), leased(session, "one", "bob", 60, 60):
        pass
    with leased(session, "one", "bob", 60, 60):
        assert not session.deadline.cancelled


def test_a_run_stops_when_it_loses_its_lease(ann, session):
    def is_taken():
        """Remove the owner as an expiry would, and try to join before the owner's next heartbeat."""
        leave = leave_request(GroupMetadata("lost", "", -1, "ann"))
        ask_coordinator(Coordinators(successor.cluster), "lost", leave, successor.deadline, ERRORS)
        with suppress(GroupOccupied):
            leases.enter_context(leased(successor, "lost", "bob", 60, 60))
            return True

    with open_session(ClusterTarget(ann.bootstrap), 60) as successor, ExitStack() as leases:
        leases.enter_context(leased(session, "lost", "ann", 6, 60))
        wait_until(lambda: ann("group list lost -o json").json["groups"][0]["state"] == "Stable", "the first owner")
        wait_until(is_taken, "the second owner")
        wait_until(lambda: session.deadline.cancelled, "the first run to be cancelled", 30)


@pytest.mark.parametrize(
    "line",
    [
        "topic delete --matching",
        "topic trim --to-latest --matching",
        "topic alter --partitions 5 --matching",
        "compact trigger --matching",
    ],
)
def test_a_pattern_selects_neither_the_teams_topics_nor_internal_topics(ann, line):
    assert ann.plan(f"{line} '_*'")["steps"] == []


def test_a_state_file_deletes_none_of_the_teams_topics(ann):
    state = b"{owner: shop, scope: {topics: ['_*']}, topics: []}"
    assert ann.run("state plan - --delete -o json", stdin=state).json["steps"] == []


def test_readers_see_no_password_and_no_address(ann):
    ann("user create @-user --password env:PASSWORD --mechanism SCRAM-SHA-512 -y")
    published = ann("record consume _logctl_journal --from beginning").out
    assert f"{ann.topic}-user" in published
    assert [text for text in ("correct horse", "env:PASSWORD", ann.bootstrap) if text in published] == []


def test_a_state_file_does_not_shorten_a_colleagues_retention_unasked(ann, bob, tmp_path):
    path = tmp_path / "shop.yaml"
    path.write_text(f"owner: shop\ntopics: [{{name: {ann.topic}, configs: {{retention.ms: 20d}}}}]")
    bob(f"state apply {path} -y")
    ann("config set --topic @ retention.ms=-1 -y")
    bob(f"state apply {path} -y", code=5)


def test_published_rules_bind_colleagues_and_protect_themselves(ann, bob, tmp_path):
    creation, path = ann.plan_id, tmp_path / "rules.yaml"
    path.write_text(f"protected: [{{topics: [{ann.topic}], message: Keep the topic.}}]")
    bob("audit unshare", code=5)
    ann(f"audit share --rules {path} -y")
    for line in (
        f"topic delete {ann.topic}",
        f"audit undo {creation}",
        "topic delete _logctl_rules --internal",
        "topic trim _logctl_rules --to-latest --allow service-state",
        "audit unshare",
    ):
        bob(f"{line} -y", code=5)
    plan_id = finished(bob, f"topic delete {ann.topic} -y --override-rules OPS-7")
    ann("audit unshare --rules-only -y")
    assert "OPS-7" in ann(f"audit show {plan_id} -o json").out


def test_entries_that_an_outage_held_back_are_published_by_the_next_change(ann, bob, session):
    with patch.object(DocumentTable, "write", side_effect=OperationFailed("no leader")):
        plan_id = finished(ann, SAFE_CHANGE)
    ann("config set --topic @ retention.ms=-1")
    assert plan_id not in journal_to_read(session.cluster).open_ids
    bob(f"audit undo {plan_id} -y")
    assert ann.settings() == {"retention.ms": "-1"}


def test_closed_work_is_open_again_only_when_it_is_resumed(ann, bob, session):
    plan_id = interrupted(ann, SAFE_CHANGE)
    assert plan_id in {work.work_id for work in abandoned_work(session)}
    bob(f"audit close {plan_id} -y")
    ann("config set --topic @ retention.ms=-1")
    assert plan_id not in journal_to_read(session.cluster).open_ids
    interrupted(bob, f"audit resume {plan_id} -y")
    assert plan_id in {work.work_id for work in abandoned_work(session)}
    bob(f"audit resume {plan_id} -y")


def test_a_later_change_closes_only_the_work_whose_aim_is_reached(ann, bob, session, monkeypatch):
    monkeypatch.setattr("logctl.admin.team.closing.PATIENCE_S", 60.0)
    reached, left = interrupted(ann, SAFE_CHANGE), interrupted(bob, SAFE_CHANGE)
    bob(SAFE_CHANGE.replace("@", ann.topic))
    close_settled(session, Plan(""), "another")
    assert journal_to_read(session.cluster).open_ids & {reached, left} == {left}
    bob(f"audit close {left} -y")


def test_an_unreadable_journal_or_lease_ends_no_work(ann, bob):
    plan_id = interrupted(ann, SAFE_CHANGE)
    with patch.object(DocumentTable, "refresh", return_value=OperationFailed("no leader")):
        bob(f"audit close {plan_id} -y", code=1)
    with patch("logctl.admin.journal.lease.describe_classic", side_effect=OperationFailed("no coordinator")):
        bob(f"audit close {plan_id} -y", code=5)
    bob(f"audit close {plan_id} -y")


def test_the_lease_of_a_finished_plan_stops_a_resume_and_an_undo(ann, bob, session):
    plan_id = finished(ann, SAFE_CHANGE)
    with leased(session, LEASE_PREFIX + plan_id, "carl", 60, 60):
        bob(f"audit undo {plan_id} -y", code=5)
        with pytest.raises(Declined):
            PublishingJournal(session).take(plan_id)
    assert ann.settings() == CHANGED


def test_a_colleague_sets_and_deletes_offsets_as_the_author_would(ann, bob):
    ann.write("ab")
    ann("group reset @ --topic @:0 --to-earliest -y")
    plan_id = interrupted(ann, "group reset @ --topic @ --to-latest -y")
    for verb, offsets in ("resume", {0: 2, 1: 0}), ("undo", {0: 0}):
        bob(f"audit {verb} {plan_id} -y")
        assert ann.offsets() == offsets


def test_a_colleague_plans_the_same_steps_as_the_author(ann, bob):
    def steps(plan):
        return [(step["action"], step["arguments"], step["risk"]) for step in plan["steps"]]

    ann.write("ab")
    ann("group reset @ --topic @ --to-earliest -y")
    for line in (
        "topic create @-new --partitions 3 --replication-factor 1 --config segment.ms=1d",
        "topic alter @ --partitions 3",
        "topic trim @:0 --before-offset 1",
        "config set --topic @ cleanup.policy=compact",
        "group delete @",
        f"acl grant {FIRST_ACL} --principal User:shop --operation read --topic @-new",
        f"quota set producer_byte_rate=10MiB --user @ {NO_LOGINS}",
    ):
        own, plan_id = ann.plan(line), interrupted(ann, f"{line} -y")
        assert steps(bob.plan(f"audit resume {plan_id} {FIRST_ACL} {NO_LOGINS}")) == steps(own)
        bob(f"audit close {plan_id} -y")


def test_held_back_entries_are_published_although_their_resume_was_published_first(ann, bob):
    with patch.object(DocumentTable, "write", side_effect=OperationFailed("no leader")):
        plan_id = interrupted(ann, SAFE_CHANGE)
    with patch("logctl.admin.journal.publishing._publish_work", side_effect=OperationFailed("no leader")):
        ann(f"audit resume {plan_id} -y")
    ann("config set --topic @ retention.ms=-1")
    bob(f"audit undo {plan_id} -y")
    assert ann.settings() == {"retention.ms": "-1"}


def test_no_work_counts_as_closed_while_the_journal_cannot_be_read(ann, session):
    plan_id = ann.plan_id
    assert plan_id in MergedJournal(session.cluster, whole=True).closed_ids
    with patch.object(DocumentTable, "refresh", return_value=OperationFailed("no leader")):
        assert not MergedJournal(session.cluster, whole=True).closed_ids


def test_the_undo_of_a_colleagues_saved_deletion_names_the_restore(ann, bob, tmp_path):
    def advice(plan_id, code):
        return re.findall("`logctl (backup restore [^`]+)`", bob(f"audit undo {plan_id} -y", code).err)

    ann(f"context add saving -b {ann.bootstrap} --backup-store {tmp_path}")
    ann.write("ab")
    trim = ann("topic trim @:0 --before-offset 1 -y -C saving -o json").json["id"]
    assert "--as NAME" in advice(trim, 1)[0]
    deletion = ann("topic delete @ -y -C saving -o json").json["id"]
    [command] = advice(deletion, 1)
    ann("topic create @")
    assert advice(deletion, 9) == [command]
    bob(f"{command} --store {tmp_path} -y")
    assert ann.keys() == "b"


def test_a_colleague_who_finishes_a_stopped_restore_closes_its_plan(ann, bob, session, tmp_path):
    restore = f"backup restore --store {tmp_path} --topic {ann.topic} -y"
    ann.write("a")
    ann(f"backup create --store {tmp_path} --topic @")
    ann("topic delete @ -y")
    with patch("logctl.services.backup.admin.restore_run.move_groups", side_effect=Crash), pytest.raises(Crash):
        ann(restore)
    session.cluster.refresh(session.deadline, None)
    wait_until(lambda: ann.plan_id in [work.work_id for work in abandoned_work(session)], "the lease to end")
    bob(restore)
    assert ann.plan_id not in [work.work_id for work in abandoned_work(session)]
