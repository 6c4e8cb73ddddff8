"""The simulated idempotent producer keeps to what a leader remembers."""

from types import SimpleNamespace

from logctl.engine.simulation.clients import IN_FLIGHT_MAX, Queue


def test_only_the_acknowledgement_of_the_oldest_batch_makes_room() -> None:
    queue = Queue(is_known=True)
    for value in range(IN_FLIGHT_MAX):
        assert not queue.is_full
        queue.add(SimpleNamespace(values=[value]))
    queue.batches.pop()
    assert queue.is_full
    queue.batches.pop(0)
    assert not queue.is_full
