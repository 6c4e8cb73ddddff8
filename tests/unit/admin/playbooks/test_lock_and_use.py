"""Which playbooks need the lock, and when a topic counts as unused."""

import pytest

from logctl.admin.groups.commit_times import GroupActivity
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.reader import read_playbook
from logctl.admin.playbooks.run_lock import needs_lock
from logctl.admin.topics.topic_use import doubt_since, topic_use

NOW_MS, SINCE_MS = 1000, 500
READER = {"group": "g", "running": False, "at_end": False, "last_commit_ms": None}
USAGE = {
    "last_write_ms": 100,
    "last_write_doubt": None,
    "retention_ms": -1,
    "cleanup_policy": "delete",
    "timestamp_type": "CreateTime",
    "readers": [READER],
    "readers_complete": True,
    "application": None,
}
QUIET = GroupActivity({("g", "t"): 200}, {"g": 300}, {"g"})
EMPTIED = {"last_write_ms": None, "last_write_doubt": "all records were deleted"}


@pytest.mark.parametrize("name", ["lock-out-credential", "disk-nearly-full", "fail-over-to-mirror"])
def test_an_emergency_needs_no_lock(name):
    assert not needs_lock(open_playbook(name).steps)


@pytest.mark.parametrize(
    "name",
    ["rolling-restart", "rolling-restart-ssh", "raise-replication-factor", "preferred-leaders", "replace-dead-broker"],
)
def test_restarts_and_moves_need_the_lock(name):
    assert needs_lock(open_playbook(name).steps)


@pytest.mark.parametrize(
    "place",
    [
        "STEP",
        "{pause: 1s, undo: [STEP]}",
        "{for_each: [a], steps: [STEP]}",
        "{for_each: [a], steps: [{pause: 1s, undo: [STEP]}]}",
    ],
)
@pytest.mark.parametrize(
    ("step", "is_needed"),
    [("{change: node restart, with: {rolling: true}}", True), ("{change: topic create, with: {topics: [t]}}", False)],
)
def test_a_restart_needs_the_lock_also_in_a_loop_or_an_undo(place, step, is_needed):
    text = f"name: trial\ndescription: A trial.\nsteps: [{place.replace('STEP', step)}]"
    assert needs_lock(read_playbook(text, "trial.yaml").steps) == is_needed


@pytest.mark.parametrize(
    ("usage", "activity", "verdict"),
    [
        ({}, {}, "idle"),
        ({"last_write_ms": 600}, {}, "used"),
        ({"readers": [READER | {"running": True}]}, {}, "used"),
        ({}, {"commits_ms": {("g", "t"): 600}}, "used"),
        (EMPTIED, {}, "doubt"),
        (EMPTIED | {"readers": [READER | {"at_end": True}]}, {}, "idle"),
        ({"last_write_ms": None}, {}, "doubt"),
        ({"retention_ms": 50}, {}, "doubt"),
        ({"retention_ms": 50, "timestamp_type": "LogAppendTime"}, {}, "idle"),
        ({"readers_complete": False}, {}, "doubt"),
        ({}, {"searched": set()}, "doubt"),
        ({}, {"changed": {"g": 600}}, "doubt"),
    ],
)
def test_a_topic_is_idle_only_without_a_sign_of_use_and_without_a_doubt(usage, activity, verdict):
    use = topic_use("t", USAGE | usage, QUIET._replace(**activity), NOW_MS)
    assert (use["last_use_ms"] >= SINCE_MS, bool(doubt_since(use, SINCE_MS))) == (verdict == "used", verdict == "doubt")
