"""Components of the broker: parts with periodic work, timeouts, or messages of their own to other nodes."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from logctl.engine.log.disk import DiskFault


class Component(Protocol):
    """Does its work in `tick`, and reports when it next has some."""

    def tick(self, now_ms: int) -> None:
        """Do what is due."""

    def next_deadline_ms(self) -> int | None:
        """When `tick` is due if nothing else happens before; None: not before something else happens."""


class ComponentList:
    """All components of one broker, in the order in which they run.

    The server calls `exchange` at the end of each of its ticks. When a deadline has come, it calls `tick`, and then
    `exchange` as after every tick. So each component needs only one of the two. A DiskFault that a component
    does not handle goes to `on_disk_fault`, and the other components run.
    """

    def __init__(self) -> None:
        self.on_disk_fault: Callable[[DiskFault], None] = _raise
        self._timed: list[Component] = []
        self._exchanging: list[Component] = []
        self._exchange_due_ms: int | None = None
        self._has_exchanged = True
        """Since the deadline of the next exchange was determined: only an exchange changes it."""

    def add[Added: Component](self, component: Added, *, exchanges: bool = False) -> Added:
        """`exchanges`: it communicates with other nodes, so that any request or response may give it work."""
        (self._exchanging if exchanges else self._timed).append(component)
        self._has_exchanged = True
        return component

    def __contains__(self, component: object) -> bool:
        return any(one is component for one in (*self._timed, *self._exchanging))

    def tick(self, now_ms: int) -> None:
        """A deadline has come."""
        self._tick(self._timed, now_ms)

    def exchange(self, now_ms: int, only: list[Component] | None = None) -> None:
        """A tick of the server ends."""
        self._tick(only or self._exchanging, now_ms)
        self._has_exchanged = True

    def _tick(self, components: list[Component], now_ms: int) -> None:
        for component in components:
            try:
                component.tick(now_ms)
            except DiskFault as fault:
                self.on_disk_fault(fault)

    def next_deadline_ms(self) -> int | None:
        """The earliest deadline of all components."""
        if self._has_exchanged:
            self._exchange_due_ms = _earliest(self._exchanging)
            self._has_exchanged = False
        due_ms = _earliest(self._timed)
        if due_ms is None or self._exchange_due_ms is None:
            return self._exchange_due_ms if due_ms is None else due_ms
        return min(due_ms, self._exchange_due_ms)


def _raise(fault: DiskFault) -> None:
    raise fault


def _earliest(components: list[Component]) -> int | None:
    return min([due for one in components if (due := one.next_deadline_ms()) is not None], default=None)
