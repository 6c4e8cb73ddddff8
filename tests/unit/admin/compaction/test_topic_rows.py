"""The row of a topic in `compact status`."""

from logctl.admin.compaction.compaction import CompactedReplica
from logctl.admin.compaction.listing import LISTED, by_topic, compaction_row


def test_a_failed_follower_adds_no_bytes_and_a_partial_sum_is_unknown():
    replicas = [
        CompactedReplica(("__internal", 0), 1, True, "clean", 5),
        CompactedReplica(("__internal", 1), -1, True, "no leader", None),
        CompactedReplica(("prices", 0), 1, True, "due", 70),
        CompactedReplica(("prices", 0), 2, False, "failed", 90, failure="damaged"),
    ]
    leaders = {("__internal", 0): 1, ("__internal", 1): -1, ("prices", 0): 1}
    topics = by_topic(LISTED.view([*map(compaction_row, replicas)]), leaders).items
    assert [(topic["name"], topic["state"], topic["size_bytes"], topic["failure"]) for topic in topics] == [
        ("prices", "failed", 70, "prices:0 on broker 2: damaged"),
        ("__internal", "no leader", None, None),
    ]
