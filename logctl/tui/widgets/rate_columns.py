"""Columns of the bytes in and out of topics and brokers, which are facts of the health source."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logctl.admin.listings.units import rate_text
from logctl.tui.data.collect import Item
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import MUTED, TableColumn

_DIRECTIONS: Final = ("in", "out")


def topic_rate(store: ReadingStore, direction: str, topic: str) -> float | None:
    """Return the bytes a second 'in' or 'out'; None if unknown."""
    rates = store.fact(HEALTH.name, f"bytes_{direction}_by_topic")
    rate: float | None = None if rates is None else rates.get(topic, 0)
    return rate


def topic_rate_columns(store: ReadingStore, spares: tuple[int, int]) -> list[TableColumn]:
    return _columns(store, lambda direction, topic: topic_rate(store, direction, topic["name"]), spares)


def broker_rate_columns(store: ReadingStore, spares: tuple[int, int]) -> list[TableColumn]:
    return _columns(store, lambda direction, broker: broker_figure(store, broker, f"bytes_{direction}_per_s"), spares)


def broker_figure(store: ReadingStore, broker: Item, field: str) -> float | None:
    figures = store.fact(HEALTH.name, "broker_figures") or ()
    return next((entry.get(field) for entry in figures if entry["id"] == broker["id"]), None)


def _columns(
    store: ReadingStore, rate: Callable[[str, Item], float | None], spares: tuple[int, int]
) -> list[TableColumn]:
    """Return IN and OUT, each of which takes no room while the cluster does not report it."""

    def column(direction: str, spare: int) -> TableColumn:
        return TableColumn(
            direction.upper(),
            lambda item: rate_text(rate(direction, item)),
            lambda item: rate(direction, item),
            number=True,
            unit="bytes",
            spare=spare,
            style=lambda item: MUTED if store.is_stale(HEALTH) else "",
            is_known=lambda: store.fact(HEALTH.name, f"bytes_{direction}_per_s") is not None,
        )

    return [column(direction, spare) for direction, spare in zip(_DIRECTIONS, spares, strict=True)]
