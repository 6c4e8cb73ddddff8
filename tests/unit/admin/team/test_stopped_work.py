"""Which of a team's work is closed, settled or abandoned."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.configs.closing_marker import marked, marker_of
from logctl.admin.health.causes.unfinished import abandoned_cause
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.history import DONE, FAILED, INTERRUPTED, UNDONE, UNKNOWN
from logctl.admin.journal.open_work import closed_by
from logctl.admin.restoring.left_closed import ClosedTopic
from logctl.admin.team import stopped_work
from logctl.admin.topics.trim_policy import OpenTrim

QUOTA = Resource("quota", "user=alice")


def plan(outcome=None, action="quota.change", resource=QUOTA, **fields):
    wants = SnapshotRequest(resources=(resource, Resource("machine", "db1")))
    content = Plan(
        "a change", (Change(resource, {"n": 1}, {"n": 2}),), (Step(action, "do", {}),), cluster_id="here", wants=wants
    )
    entries = [{"event": "planned", "plan": content.document(), **fields}, {"event": "begun", "step": 0}]
    return [{"id": "p", **entry} for entry in entries + [{"event": "ended", "outcome": outcome}] * bool(outcome)]


def run(outcome):
    return [{"id": "r", "event": "playbook", "at": ""}, {"id": "r", "event": "playbook-ended", "outcome": outcome}]


def journal_of(entries, running="", **fields):
    usual = {"fault": "", "open_ids": {"p", "r"}, "closed_ids": (), "unread_leases": ()}
    return Mock(entries=lambda: entries, is_running=running.__contains__, **usual | fields)


@pytest.mark.parametrize(
    ("entries", "closed"),
    [
        (plan(DONE), "p"),
        (plan(FAILED), "p"),
        (plan(UNKNOWN), ""),
        (plan(FAILED, "throttles.set"), ""),
        (plan(DONE, part_of="r:1"), ""),
        (run(UNDONE), "r"),
        (run(FAILED), ""),
    ],
)
def test_work_closes_itself_only_if_nothing_can_be_left(entries, closed):
    assert closed_by(entries) == set(closed)


@pytest.mark.parametrize(
    ("journal", "now", "settled"),
    [
        (journal_of(plan()), 1, {"p": False}),
        (journal_of(plan()), 2, {"p": True}),
        (journal_of(plan()), 3, {"p": False}),
        (journal_of(plan(FAILED)), 1, {"p": True}),
        (journal_of(plan(resource=Resource("machine", "db1"))), 2, {"p": False}),
        (journal_of(plan(), running="p"), 1, {}),
        (journal_of(plan(), unread_leases={"p"}), 1, {}),
        (journal_of(plan(), fault="offline"), 1, {}),
        (journal_of(run(FAILED)), 1, {"r": True}),
        (journal_of(run(INTERRUPTED)), 1, {"r": False}),
        (journal_of(run(FAILED) + plan(DONE, part_of="r:1")), 2, {"r": False}),
        (journal_of(run(FAILED)[:1] + plan(DONE, part_of="r:1"), running="r"), 2, {}),
    ],
)
def test_stopped_work_is_settled_when_nothing_is_left_to_do(monkeypatch, journal, now, settled):
    def observe(session, wants):
        assert wants.resources == (QUOTA,)
        return Snapshot(states={QUOTA: {"n": now}})

    monkeypatch.setattr(stopped_work, "observe", observe)
    found = stopped_work.stopped_work(Mock(cluster=Mock(cluster_id="here")), journal)
    assert {work.work_id: work.is_settled for work in found} == settled


def test_plans_of_other_clusters_and_plans_that_a_colleague_closed_are_left_out():
    assert len(plans_in(journal_of(plan()), "here")) == 1
    assert plans_in(journal_of(plan()), "there") == plans_in(journal_of(plan(), closed_ids={"p"}), "here") == []


@pytest.mark.parametrize(("policy", "restored"), [("delete", ("delete", "-1")), ("compact,delete", ("compact", "1"))])
def test_a_forged_trim_cannot_put_a_retention_into_force(policy, restored):
    trim = OpenTrim("p", {"cleanup.policy": "delete", "retention.ms": "1"}, has_ended=False, is_foreign=True)
    own = trim.own_settings({"cleanup.policy": policy, "retention.ms": "-1"})
    assert (own["cleanup.policy"], own["retention.ms"]) == restored


def test_health_offers_no_resume_that_needs_a_password():
    [record] = plans_in(journal_of(plan(action="user.set", foreign=True)), "here")
    cause = abandoned_cause(stopped_work.StoppedWork("p", "", "ann", "", INTERRUPTED, record=record))
    assert [remedy["command"] for remedy in cause["remedies"]] == ["logctl audit close p"]
    assert "repeat its command" in cause["hint"]


def test_health_offers_the_reopening_in_place_of_an_undo_that_would_be_refused():
    step = {"action": "topic.delete", "arguments": {"name": "t"}, "undo": {"action": "topic.create"}}
    record = SimpleNamespace(document={"steps": [step]}, done=(), is_foreign=False)
    work = stopped_work.StoppedWork("p", "", "ann", "", INTERRUPTED, record=record)
    configs = marked({}, "deletion")
    remedies = abandoned_cause(work, [ClosedTopic("t", configs, marker_of(configs))])["remedies"]
    assert [" ".join(remedy["command"].split()[1:3]) for remedy in remedies] == [
        "audit resume",
        "config unset",
        "audit close",
    ]
