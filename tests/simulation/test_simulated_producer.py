"""The simulated idempotent producer keeps to what a leader remembers."""

from random import Random
from types import SimpleNamespace

import pytest

from logctl.engine.simulation.client_ledger import ClientLedger
from logctl.engine.simulation.clients import IN_FLIGHT_MAX, IdempotentProducer, Queue
from logctl.wire import errors


def test_only_the_acknowledgement_of_the_oldest_batch_makes_room() -> None:
    queue = Queue(is_known=True)
    for value in range(IN_FLIGHT_MAX):
        assert not queue.is_full
        queue.add(SimpleNamespace(values=[value]))
    queue.batches.pop()
    assert queue.is_full
    queue.batches.pop(0)
    assert not queue.is_full


@pytest.mark.parametrize("is_lost", [False, True])
def test_only_a_lost_log_excuses_a_gap_in_the_sequences(is_lost) -> None:
    partition, batch, ledger = (b"id", 0), SimpleNamespace(values=[1]), ClientLedger()
    ledger.is_lossy = lambda partition: is_lost
    ledger.replica_count = lambda partition: 2
    session = SimpleNamespace(close=lambda: None)
    producer = IdempotentProducer(SimpleNamespace(random=Random(0), ledger=ledger, new_session=lambda *_: session), "p")
    producer.producer_id, producer._queues = 7, {partition: Queue([batch])}
    producer.refused(partition, batch, errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
    assert producer.producer_id == (-1 if is_lost else 7)
