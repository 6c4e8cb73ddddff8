"""A topic counts as idle only without a sign of use, and without a doubt."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.snapshot import Topic
from logctl.admin.topics import idle_topics
from logctl.admin.topics.topic_use import doubt_since, topic_use

NOW_MS, SINCE_MS = 10_000_000, 9_000_000


@pytest.mark.parametrize(
    ("facts", "verdict"),
    [
        ({}, "idle"),
        ({"written_ms": SINCE_MS}, "used"),
        ({"committed_ms": SINCE_MS}, "used"),
        ({"running": True}, "used"),
        ({"internal": True}, "used"),
        ({"growing": True}, "used"),
        ({"is_certain": True}, "used"),
        ({"is_certain": False}, "unchecked"),
        ({"searched": set()}, "unchecked"),
    ],
)
def test_a_write_a_commit_a_reader_or_a_service_keeps_a_topic_in_use(monkeypatch, facts, verdict):
    """`is_certain`: whether a service is known to own the topic, or only may."""
    reader = {"group": "g", "last_commit_ms": None, "running": facts.get("running"), "at_end": True}
    usage = {"readers": [reader], "readers_complete": True, "application": None}
    usage["last_write_ms"] = facts.get("written_ms", SINCE_MS - 1)
    held = {"t": SimpleNamespace(is_certain=facts["is_certain"], reason="a service")} if "is_certain" in facts else {}
    commits = {("g", "t"): facts.get("committed_ms", SINCE_MS - 1)}
    activity = SimpleNamespace(commits_ms=commits, changed={}, searched=facts.get("searched", {"g"}))
    growing = {"t": NOW_MS} if "growing" in facts else {}
    fix_results(monkeypatch, idle_topics, protected_topics=held, group_activity=activity, observed_writes=growing)
    monkeypatch.setattr(idle_topics, "time", SimpleNamespace(time=lambda: NOW_MS / 1000))
    found = idle_topics.idle_topics(
        offline_session(), [Topic("t", b"", "internal" in facts, ())], {"t": usage}, 1000, 0
    )
    assert [list(names) for names in found] == [["t"] * (verdict == kind) for kind in ("idle", "unchecked")]


def use_of(at_ends=(), changed=None, **facts):
    readers = [
        {"group": f"g{number}", "last_commit_ms": None, "running": False, "at_end": at_end}
        for number, at_end in enumerate(at_ends)
    ]
    usage = {"readers": readers, "readers_complete": True, "application": None, "last_write_ms": NOW_MS - 100}
    usage |= {"retention_ms": 99, "cleanup_policy": "delete", "timestamp_type": "CreateTime"} | facts
    activity = SimpleNamespace(commits_ms={}, changed=changed or {}, searched={"g0", "g1"})
    return topic_use("t", usage, activity, NOW_MS)


@pytest.mark.parametrize(
    ("facts", "is_doubted"),
    [
        ({}, True),
        ({"retention_ms": 0}, True),
        ({"retention_ms": 100}, False),
        ({"cleanup_policy": "compact"}, False),
        ({"at_ends": [False, True]}, False),
    ],
)
def test_timestamps_beyond_the_retention_are_doubted_unless_a_group_is_at_the_end(facts, is_doubted):
    assert len(use_of(**facts)["doubts"]) == is_doubted


def test_a_topic_of_an_application_is_in_use_now():
    assert use_of(application="billing")["last_use_ms"] == NOW_MS


@pytest.mark.parametrize(("since_ms", "is_doubted"), [(9, True), (10, False)])
def test_the_latest_change_of_any_group_is_a_doubt(since_ms, is_doubted):
    assert bool(doubt_since(use_of([True, True], {"g0": 1, "g1": 9}), since_ms)) == is_doubted


@pytest.mark.parametrize(("since_ms", "last_use_ms"), [(0, NOW_MS - 1), (SINCE_MS, SINCE_MS)])
def test_commits_are_searched_without_a_limit_or_for_a_topic_that_is_quiet_since_it(monkeypatch, since_ms, last_use_ms):
    reader = {"group": "g", "last_commit_ms": None, "running": False, "at_end": True}
    usage = {"readers": [reader], "readers_complete": True, "application": None, "last_write_ms": SINCE_MS}
    activity = SimpleNamespace(commits_ms={("g", "t"): NOW_MS - 1}, changed={}, searched={"g"})
    fix_results(monkeypatch, idle_topics, protected_topics={}, group_activity=activity, observed_writes={})
    monkeypatch.setattr(idle_topics, "time", SimpleNamespace(time=lambda: NOW_MS / 1000))
    assert idle_topics.topic_uses(offline_session(), {"t": usage}, since_ms, 0)["t"]["last_use_ms"] == last_use_ms
