"""A clone gets the operator's settings, and none that logctl has made for a while."""

import pytest

from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.configs.closing_marker import marked
from logctl.admin.topics.clone import CloneTopic


@pytest.mark.parametrize("closure", ["closed", "sealed", "draining"])
@pytest.mark.parametrize("own", [{}, {"flush.ms": "500", "max.message.bytes": "2000000"}])
def test_the_clone_of_a_closed_topic_is_open(own, closure):
    source = Topic("a", bytes(16), False, (Partition(0, 1, 0, (1,), (1,), ()),), marked(own, "restore", closure))
    [step] = CloneTopic("a", "b", original=source).plan(Snapshot()).steps
    assert step.arguments["configs"] == own
