"""When this node started, and when it last saw a broker start. Health tells a rolling upgrade by these times."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.controller.image import Image


class Uptime:
    """Monotonic times. Every broker registers at its start, so `registered_ms` also covers brokers of other releases
    and of Apache Kafka."""

    def __init__(self, metadata: MetadataLog) -> None:
        self._clock = metadata.clock
        self.started_ms = self.registered_ms = metadata.clock()
        metadata.listeners.append(self._image_changed)

    def _image_changed(self, before: Image, after: Image, records: list[Any] | None) -> None:
        if before.brokers is not after.brokers and _newest_epoch(after) > _newest_epoch(before):
            self.registered_ms = self._clock()


def _newest_epoch(image: Image) -> int:
    return max((broker.epoch for broker in image.brokers.values()), default=-1)
