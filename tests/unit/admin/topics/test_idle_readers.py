"""Which readers keep a topic from being idle."""

import pytest

from logctl.admin.topics.idle_topics import _is_used


@pytest.mark.parametrize(("running", "is_used"), [((), False), ((False, False), False), ((False, True), True)])
def test_one_running_reader_keeps_a_topic_in_use(running, is_used):
    readers = [{"running": is_running, "last_commit_ms": 1} for is_running in running]
    assert _is_used({"last_write_ms": 1, "application": None, "readers": readers}, since_ms=2) is is_used
