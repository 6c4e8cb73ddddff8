"""Which readers keep a topic from being idle."""

from types import SimpleNamespace

import pytest

from logctl.admin.topics.topic_use import topic_use


@pytest.mark.parametrize(("running", "is_used"), [((), False), ((False, False), False), ((False, True), True)])
def test_one_running_reader_keeps_a_topic_in_use(running, is_used):
    readers = [{"group": "g", "running": is_running, "last_commit_ms": 1, "at_end": True} for is_running in running]
    usage = {"last_write_ms": 1, "application": None, "readers": readers, "readers_complete": True}
    usage |= {"retention_ms": None, "cleanup_policy": "delete"}
    activity = SimpleNamespace(commits_ms={}, searched={"g"}, changed={})
    assert topic_use("t", usage, activity, now_ms=5)["last_use_ms"] == (5 if is_used else 1)
