"""Recording a cluster without a screen: the sources of all views that are about the whole cluster."""

from __future__ import annotations

import threading
import time
from pathlib import Path
from typing import Final

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import size_text, time_text
from logctl.admin.listings.wording import counted
from logctl.common.errors import LogctlError, UsageError
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector, PolledSource, Reading
from logctl.tui.data.sources import HEALTH, TOPICS
from logctl.tui.data.store import ReadingStore
from logctl.tui.recordings.recorder import ReadingRecorder
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS

EVERY_S: Final = 5.0
_WITH_FIGURES: Final = ("partitions", "compacted topics")
"""Sources for whose items others read figures."""
_FIGURES_OF: Final = 500
"""Of so many of their items each; a screen reads those of the items in its window."""


def main_sources(every_s: float = EVERY_S) -> list[PolledSource]:
    """What the views read that show a cluster as a whole, each source at most once in `every_s`."""
    found = {HEALTH.name: HEALTH}
    for name in VIEWS:
        try:
            view = view_class(name)(ReadingStore())
        except UsageError:
            continue  # it is about one thing, which is to be named
        if not getattr(view, "local", False):
            found |= {source.name: source for source in view.sources()}
    return [source._replace(interval_s=max(source.interval_s, every_s), state=None) for source in found.values()]


class ClusterObserver:
    """Records until `close`. Raises UsageError where the file exists."""

    def __init__(self, cluster: ShownCluster, path: Path, every_s: float = EVERY_S) -> None:
        self.answered = threading.Event()
        """The health was read once, or could not be."""
        self.recorder = ReadingRecorder(path, cluster.label)
        self._newest: dict[str, Reading] = {}
        self._collector = Collector(cluster.connect, self._take)
        self._collector.watch(main_sources(every_s))

    def choose_items(self) -> None:
        """Have figures read of the items that are known by now. Called now and then by the thread that made this."""
        readings = [self._newest.get(source) for source in _WITH_FIGURES]
        each = [one.value.items[:_FIGURES_OF] for one in readings if one is not None and one.value is not None]
        topics = self._newest.get(TOPICS.name)
        names = list(topics.value.by_name)[:_FIGURES_OF] if topics and topics.value else []
        self._collector.choose_rows([item["name"] for items in each for item in items], {"topic figures": names})

    def close(self) -> None:
        """Stop reading and end the file."""
        self._collector.close()
        self.recorder.close()

    @property
    def error(self) -> LogctlError | None:
        """Why the cluster never answered; None where it did."""
        health = self._newest.get(HEALTH.name)
        return health.error if health is not None and health.value is None else None

    def progress(self) -> str:
        """How it goes, as a line."""
        now = (time_text(int(time.time() * 1000)) or "")[:19]
        return f"{now}Z  {counted(self.recorder.readings, 'reading')}, {self._size()}: {self._health()}"

    def _size(self) -> str:
        return size_text(self.recorder.size_bytes)

    def _take(self, reading: Reading) -> None:
        self.recorder.put(reading)
        self._newest[reading.source] = reading
        if reading.source == HEALTH.name:
            self.answered.set()

    def _health(self) -> str:
        reading = self._newest.get(HEALTH.name, Reading(HEALTH.name))
        if reading.error is not None:
            return f"health check got no answer: {neutral(reading.error.message)}"
        if reading.value is None:
            return "no answer from the cluster yet"
        serious = [item for item in reading.value.items if item["severity"] != "info"]
        said = f"{reading.value.facts['verdict']}, {counted(reading.value.facts['brokers'], 'broker')}"
        return f"{said}, {counted(len(serious), 'finding')}" if serious else said
