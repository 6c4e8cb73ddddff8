"""What a node reports about uploads that hang, wait for the copy quota, or fail."""

from __future__ import annotations

import pytest
from support.fakes.tier_node import TierNode

from logctl.tier.names import TierTask


@pytest.fixture
def node():
    """The upload of partition 0 is about to run, and that of partition 1 is queued behind it."""
    node = TierNode(remote_log_manager_copier_thread_pool_size="1")
    node.tiered(2)
    node.store.is_away = True
    node.write(4, 0)
    node.store.is_away = False
    node.holds_jobs = True
    node.write(4, 1)
    for partition in node.broker.tier.partitions.values():
        partition.uploader.fault.forget()
    return node


def reported(node, after_ms):
    node.run(after_ms)
    states = node.described().topics[0].partitions
    return [(node.now_ms - one.waiting_since_ms, [failure.task for failure in one.failures]) for one in states]


def test_an_upload_that_hangs_is_reported_with_those_queued_behind_it_until_it_goes_on(node):
    seen, put = [], node.store.put

    def hanging(key, parts, size_bytes):
        if key.endswith(".log"):
            seen.extend([reported(node, 44_000), reported(node, 1000)])
        put(key, parts, size_bytes)

    node.store.put = hanging
    node.jobs.run_next()
    assert seen == [[(44_000, [])] * 2, [(45_000, [TierTask.UPLOAD])] * 2]
    node.store.put, node.holds_jobs = put, False
    node.run()
    assert (len(node.store.named()), node.state().failures, node.state().waiting_since_ms) == (2, [], -1)


def test_waiting_for_the_quota_is_progress(node):
    seen = []
    node.jobs.popleft().run(lambda size_bytes: size_bytes and seen.append(reported(node, 600_000)))()
    assert seen == [[(0, [])] * 2]


def test_a_failed_upload_names_the_longest_pause():
    node = TierNode()
    node.tiered()
    node.store.is_away = True
    node.write(4)
    assert [one.hint for one in node.state().failures] == [
        "The broker retries the failed tiered storage task, with pauses of at most 30 s"
    ]
