"""Cases of transactions that random seeds rarely reach, step by step in a simulated cluster of three nodes."""

from __future__ import annotations

from typing import Any

import pytest
from support.clients.transaction_requests import Identity, RawProducer, produce_error
from support.fakes.scripted_cluster import TOPIC, Script, ScriptedCluster, find_first_coordinator, start_with_topic

from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest

PRODUCER = Identity(7, 0)


@pytest.mark.parametrize("uncommitted", [1, 2])
def test_no_transaction_hangs_on_a_former_leader_that_has_missed_a_deleted_marker(uncommitted: int) -> None:
    """Its uncommitted records lie where the next leader wrote the marker, and the logs cannot be compared there."""
    cluster = ScriptedCluster({"transaction.partition.verification.enable": "false", "min.insync.replicas": "1"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2])
        partition = cluster.ledger.topics[TOPIC].topic_id, 0
        cluster.ledger.sending(partition, [0])
        begun = cluster.ask(
            1, RawProducer(None, "billing", TOPIC, cluster.now_ms()).produce_request(PRODUCER, 0, b"0"), 11
        )
        yield lambda: begun
        assert produce_error(begun[0]) == "NONE"
        resume = cluster.stop_fetches(2, 1)
        for value in range(uncommitted):
            cluster.produce(1, 1 + value, acks=1)
        yield lambda: cluster.replica(1).log.flushed_end == 1 + uncommitted
        cluster.keep_down(1)
        cluster.machines[1].end("power")
        yield lambda: cluster.leads(2)
        marker = WritableTxnMarker(*PRODUCER, True, [WritableTxnMarkerTopic(TOPIC, [0])])
        marked = cluster.ask(2, WriteTxnMarkersRequest([marker]), 1)
        yield lambda: marked
        cluster.ledger.cut_at_most[partition] = 2
        deleted = cluster.ask(
            2, DeleteRecordsRequest([DeleteRecordsTopic(TOPIC, [DeleteRecordsPartition(0, 2)])], 5000), 2
        )
        yield lambda: deleted
        assert deleted[0].topics[0].partitions[0].low_watermark == 2
        resume()
        cluster.allow_start(1)
        yield lambda: len(cluster.partition.isr) == 2
        cluster.produce(2, 10)
        yield lambda: cluster.replica(1).high_watermark == 3
        assert cluster.replica(1).last_stable_offset == 3

    cluster.run_script(script())


@pytest.mark.slow
@pytest.mark.parametrize("step_ms", [-600_000, 600_000])
def test_a_timeout_runs_on_at_a_new_coordinator_whose_clock_differs(step_ms: int) -> None:
    cluster = ScriptedCluster(
        {
            "transaction.state.log.num.partitions": "1",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
        }
    )

    def coordinators() -> dict[int, Any]:
        nodes = {node_id: machine.node for node_id, machine in cluster.machines.items() if machine.node is not None}
        found = {node_id: node.broker.transactions._coordinators.get(0) for node_id, node in nodes.items()}
        return {node_id: one.shard for node_id, one in found.items() if one is not None and not one.loading}

    def is_ongoing() -> bool:
        return any(shard.transactions["billing"].state.label == "Ongoing" for shard in coordinators().values())

    def script() -> Script:
        yield cluster.all_unfenced
        yield from find_first_coordinator(cluster, 1)
        cluster.ask(1, FindCoordinatorRequest(key_type=1, coordinator_keys=["billing"]), 6)
        yield 1.0
        [first] = coordinators()
        cluster.machines[first].clock.step(step_ms)
        given = cluster.ask(first, InitProducerIdRequest("billing", 6000), 5)
        yield lambda: given
        cluster.ask(first, AddOffsetsToTxnRequest("billing", given[0].producer_id, given[0].producer_epoch, "g"), 3)
        yield 3.0
        cluster.keep_down(first)
        cluster.machines[first].end("kill")
        yield 2.7
        assert is_ongoing()
        yield 0.9
        assert not is_ongoing()
        cluster.allow_start(first)

    cluster.run_script(script())
