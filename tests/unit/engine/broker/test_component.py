"""Every component of a broker is ticked when its deadline has come."""

from __future__ import annotations

from pathlib import Path

from support.fakes.assembled import Assembled

from logctl.engine.broker.component import ComponentList


class Timer:
    """Due once, at `due_ms`."""

    def __init__(self, due_ms: int) -> None:
        self.due_ms: int | None = due_ms

    def tick(self, now_ms: int) -> None:
        if self.due_ms is not None and self.due_ms <= now_ms:
            self.due_ms = None

    def next_deadline_ms(self) -> int | None:
        return self.due_ms


def test_timed_and_exchanging_components_are_ticked_at_their_deadline() -> None:
    components = ComponentList()
    timers = [components.add(Timer(10)), components.add(Timer(20), exchanges=True)]
    for due_ms in (10, 20):
        assert components.next_deadline_ms() == due_ms
        components.tick(due_ms)
        components.exchange(due_ms)
    assert [timer.due_ms for timer in timers] == [None, None]
    assert components.next_deadline_ms() is None


def test_every_part_of_the_broker_with_a_deadline_is_a_component(tmp_path: Path) -> None:
    broker = Assembled(tmp_path).broker
    with_deadline = {name: part for name, part in vars(broker).items() if hasattr(part, "next_deadline_ms")}
    del with_deadline["components"]
    assert {"metadata", "groups", "lifecycle", "isr_manager"} < with_deadline.keys()
    assert [name for name, part in with_deadline.items() if part not in broker.components] == []


def test_an_exchange_changes_the_deadline_of_its_components() -> None:
    components = ComponentList()
    timer = components.add(Timer(20), exchanges=True)
    components.add(Timer(30))
    assert components.next_deadline_ms() == 20
    components.exchange(20)
    assert (timer.due_ms, components.next_deadline_ms()) == (None, 30)
