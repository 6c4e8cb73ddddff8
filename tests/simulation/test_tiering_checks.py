"""The tiering simulation accepts what a real consumer and a continued log do, and no more."""

from contextlib import nullcontext
from random import Random
from types import SimpleNamespace

import pytest

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.cluster_invariants import ClusterInvariants
from logctl.engine.simulation.tiering_clients import HistoryReader
from logctl.engine.simulation.tiering_invariants import TieringLedger
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData

PARTITION = (b"id", 0)


@pytest.mark.parametrize(("leader_start", "is_leader_kept"), [(0, False), (6, True)])
def test_a_reader_looks_up_the_leader_when_the_leaders_start_is_out_of_range(leader_start, is_leader_kept) -> None:
    """A former leader serves consumers as a follower, and its retention may be ahead of the new leader's."""
    ledger, callbacks, leaders = TieringLedger(), [], {PARTITION}
    ledger.leader_starts[PARTITION] = leader_start
    session = SimpleNamespace(
        ask_leader=lambda partition, request, version, answered: callbacks.append(answered),
        reaches_leader=leaders.__contains__,
        wrong_node=lambda code: leaders.clear(),
    )
    reader = HistoryReader(SimpleNamespace(random=Random(0), ledger=ledger, new_session=lambda *_: session), "reader")
    reader._fetch(PARTITION)
    refusal = PartitionData(0, error_code=errors.OFFSET_OUT_OF_RANGE)
    callbacks[0](FetchResponse(responses=[FetchableTopicResponse(topic_id=PARTITION[0], partitions=[refusal])]))
    assert bool(leaders) == is_leader_kept


@pytest.mark.parametrize(
    ("is_lossy", "high_watermark", "holds"), [(True, 179, True), (True, 180, False), (False, 179, False)]
)
def test_followers_may_lack_only_the_remote_records_behind_which_a_log_continues(
    is_lossy, high_watermark, holds
) -> None:
    ledger = TieringLedger()
    ledger.is_lossy = lambda partition: is_lossy
    invariants = ClusterInvariants(ledger, [1, 2])
    invariants.replicas_durable = {(1, *PARTITION): high_watermark, (2, *PARTITION): 126}
    log = SimpleNamespace(has_remote_part=True, local_start_offset=179)
    leader = SimpleNamespace(topic="orders", partition=0, leader_epoch=3, isr=(1, 2), durable=True, log=log)
    with nullcontext() if holds else pytest.raises(InvariantViolation, match=r"replicas \[2\] have not flushed"):
        invariants._move_watermark(1, PARTITION, leader, high_watermark)
