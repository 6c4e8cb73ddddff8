"""DescribeDamage (20005), version 0: the records that this node has found damaged or missing in its logs.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each damaged replica: the first
offsets that cannot be read, and what is wrong there. A replica that was set aside and copied again stays listed, as
replaced, until the node stops. Log directories that refuse writes or are closed are listed with their fault.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.wire.messages.describe_damage import (
    DamagedPartition,
    DescribeDamageRequest,
    DescribeDamageResponse,
    FaultyLogDir,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20005
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeDamageRequest], now_ms: int) -> DescribeDamageResponse:
    partitions = [
        DamagedPartition(
            topic.name, one.partition, one.offset, one.end_offset, one.description, one.places, one.is_replaced
        )
        for one in broker.replicas.damages.reports()
        if (topic := broker.image.topic_by_id(one.topic_id)) is not None
    ]
    log_dirs = [
        FaultyLogDir(directory.path, directory.failed, fault.message, fault.hint)
        for directory in broker.directory_watch.directories
        if (fault := directory.obstacle or directory.fault) is not None
    ]
    return DescribeDamageResponse(partitions=partitions, log_dirs=log_dirs)
