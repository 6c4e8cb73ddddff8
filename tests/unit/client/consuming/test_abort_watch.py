"""Whether the records that a reader with read_uncommitted has shown were aborted."""

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs, ScriptedPartition

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.abort_watch import AbortWatch
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.messages.fetch import AbortedTransaction
from logctl.wire.records import read_header

PLACE = ("t", 0)


def fill(log):
    """Offsets: 0 and 6 commit, 2 aborts, 3 is another producer's and commits, and 8 is still open."""
    for step in ("1", "1 commit", "1", "2", "2 commit", "1 abort", "1", "1 commit", "1"):
        producer, _, outcome = step.partition(" ")
        if outcome:
            log.end_transaction(int(producer), commit=outcome == "commit")
        else:
            log.add(b"v", producer_id=int(producer), transactional=True)
    log.stable, log.aborted = 8, [AbortedTransaction(1, 2)]
    return [(memoryview(batch), read_header(batch), True) for batch in log.batches]


@pytest.mark.parametrize(("shown", "is_aborted"), [(0, False), (2, True), (3, False), (6, False), (8, False)])
@pytest.mark.parametrize("is_split", [False, True])
def test_the_producers_next_marker_decides_also_in_a_later_response(shown, is_aborted, is_split):
    walked, calls = fill(ScriptedPartition()), []
    watch, end = AbortWatch(lambda: calls.append(1)), shown + 1 if is_split else len(walked)
    watch.walked(PLACE, walked[:end])
    for _ in range(2):
        watch.shown(PLACE, walked[shown][1])
    watch.walked(PLACE, walked[end:])
    assert (watch.has_aborted, len(calls)) == (is_aborted, int(is_aborted))


@pytest.mark.parametrize(
    ("shown", "trouble", "expected"),
    [
        ([0, 3], None, (False, False)),
        ([0, 2], None, (True, False)),
        ([0, 8], None, (False, True)),
        ([2], errors.TOPIC_AUTHORIZATION_FAILED, (False, True)),
    ],
)
def test_the_broker_settles_the_outcomes_whose_markers_were_not_read(shown, trouble, expected):
    with ScriptedCluster(1, topics={"t": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        logs, watch, cluster = ScriptedLogs(scripted), AbortWatch(), Cluster(client)
        walked, logs.troubles = fill(logs.partitions[0]), [trouble]
        cluster.refresh(Deadline(10), ["t"])
        for offset in shown:
            watch.shown(PLACE, walked[offset][1])
        watch.settle(cluster)
    assert (watch.has_aborted, watch.has_undecided) == expected


def test_a_marker_before_a_shown_batch_does_not_decide_it():
    walked, watch = fill(ScriptedPartition()), AbortWatch()
    watch.shown(PLACE, walked[6][1])
    watch.walked(PLACE, walked[5:6])
    assert not watch.has_aborted


@pytest.mark.parametrize(("shown", "expected"), [([8], (False, True)), ([0, 2], (True, False))])
def test_settling_reaches_the_last_shown_batch_also_over_several_fetches(monkeypatch, shown, expected):
    with ScriptedCluster(1, topics={"t": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        logs, watch, cluster = ScriptedLogs(scripted), AbortWatch(), Cluster(client)
        walked, answer = fill(logs.partitions[0]), logs._one

        def one_batch(asked, trouble):
            asked.partition_max_bytes = 1
            return answer(asked, trouble)

        monkeypatch.setattr(logs, "_one", one_batch)
        cluster.refresh(Deadline(10), ["t"])
        for offset in shown:
            watch.shown(PLACE, walked[offset][1])
        watch.settle(cluster)
    assert (watch.has_aborted, watch.has_undecided) == expected
