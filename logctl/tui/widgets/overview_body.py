"""The body of the overview: counters and the produce rate in lines of their own, then the table."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from rich.text import Text
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widgets import Static

from logctl.admin.listings.cells import counted
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text, rate_count_text
from logctl.tui.data.collect import PolledSource
from logctl.tui.data.sources import CHANGES, HEALTH, LAG, PRODUCE_RATE
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.table import ItemTable

_BARS: Final = "▁▂▃▄▅▆▇█"
_FAULTS: Final = (
    ("offline", "offline"), ("under_replicated", "under-replicated"), ("under_min_isr", "under min ISR")
)  # fmt: skip


def sparkline(values: Sequence[float], width: int) -> str:
    """The newest values as bars from zero up, one cell each."""
    shown = values[-width:] if width > 0 else ()
    most = max(shown, default=0.0)
    if most <= 0:
        return _BARS[0] * len(shown)
    return "".join(_BARS[min(len(_BARS) - 1, int(value / most * len(_BARS)))] for value in shown)


class OverviewBody(Vertical):
    """Repainted when readings arrive."""

    def __init__(self, store: ReadingStore) -> None:
        super().__init__(classes="live")
        self._store = store

    def compose(self) -> ComposeResult:
        yield Static(classes="figures", markup=False)
        yield ItemTable(id="table")

    def on_mount(self) -> None:
        self.refresh_from_store()

    def on_resize(self) -> None:
        self.refresh_from_store()

    def refresh_from_store(self) -> None:
        text = Text("\n").join([self._counters(), self._rate(), *self._old()])
        figures = self.query_one(".figures", Static)
        before = figures.content
        if before != text:
            same_height = isinstance(before, Text) and before.plain.count("\n") == text.plain.count("\n")
            figures.update(text, layout=not same_height)

    def _counters(self) -> Text:
        value = self._store.reading(HEALTH.name).value
        if value is None:
            return Text(neutral(getattr(self.app, "waits_for", "")), "dim")
        facts = value.facts
        sizes = ("brokers", "topics", "partitions")
        text = Text("  ".join(counted(facts[name], name.removesuffix("s")) for name in sizes))
        faults = Text()
        for name, title in _FAULTS:
            faults.append(f"{facts[name]} {title}", "bold reverse" if facts[name] else "dim")
            faults.append("  ")
        fits = text.cell_len + faults.cell_len < self.size.width - 2
        return Text.assemble(text, "  " if fits else "\n", faults)

    def _rate(self) -> Text:
        rate, trend = (self._store.fact(PRODUCE_RATE.name, name) for name in ("records_per_s", "trend"))
        if rate is None:
            return Text("produce rate: waiting for the second sample", "dim")
        about = "about " if self._store.fact(PRODUCE_RATE.name, "partial") else ""
        text = Text.assemble("produced ", (f"{about}{rate_count_text(round(rate, 1), 'records')}", "bold"), "  ")
        most = f"  at most {rate_count_text(max(trend, default=0.0))}"
        text.append(sparkline(trend, min(60, self.size.width - text.cell_len - len(most) - 2)))
        return text.append(most, "dim")

    def _old(self) -> list[Text]:
        """A line for each part whose last read failed: its rows are older than the others."""
        return [self._old_line(one) for one in (HEALTH, PRODUCE_RATE, LAG, CHANGES) if self._failed(one)]

    def _failed(self, source: PolledSource) -> bool:
        return self._store.reading(source.name).error is not None

    def _old_line(self, source: PolledSource) -> Text:
        reading, age_s = self._store.reading(source.name), self._store.age_s(source.name)
        age = "never read" if age_s is None else f"{duration_text(int(age_s) * 1000)} old"
        text = Text(f"{source.name}: {age}, {neutral(reading.error.message) if reading.error else ''}", "bold")
        text.truncate(max(1, self.size.width - 2), overflow="ellipsis")
        return text
