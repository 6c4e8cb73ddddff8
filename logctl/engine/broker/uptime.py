"""When this node started, and when it last saw a broker start. Health detects a rolling upgrade by these times."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from logctl.engine.controller.image import Image


class Uptime:
    """Monotonic times. Every broker registers at its start, so `registered_ms` also covers brokers of other releases
    and of Apache Kafka."""

    def __init__(self, clock: Callable[[], int]) -> None:
        self._clock = clock
        self.started_ms = self.registered_ms = clock()

    def image_changed(self, before: Image, after: Image, records: list[Any] | None) -> None:
        if before.brokers is not after.brokers and _newest_epoch(after) > _newest_epoch(before):
            self.registered_ms = self._clock()


def _newest_epoch(image: Image) -> int:
    return max((broker.epoch for broker in image.brokers.values()), default=-1)
