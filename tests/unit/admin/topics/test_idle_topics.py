"""A topic counts as idle only without a sign of use, and without a doubt."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.snapshot import Topic
from logctl.admin.topics import idle_topics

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
    growing = {"t"} if "growing" in facts else set()
    fix_results(monkeypatch, idle_topics, protected_topics=held, group_activity=activity, _growing=growing)
    monkeypatch.setattr(idle_topics, "time", SimpleNamespace(time=lambda: NOW_MS / 1000))
    found = idle_topics.idle_topics(
        offline_session(), [Topic("t", b"", "internal" in facts, ())], {"t": usage}, 1000, 0
    )
    assert [list(names) for names in found] == [["t"] * (verdict == kind) for kind in ("idle", "unchecked")]
