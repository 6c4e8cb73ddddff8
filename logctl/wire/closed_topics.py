"""The marker of a topic that is closed to producers, which brokers and administration commands both read.

Apache Kafka refuses unknown settings, so the marker is a value of flush.ms. The value is as good as the default,
"never", and its digits keep the topic's own values (`admin/configs/closing_marker.py`). A logctl broker appends
to a marked topic only the batches of a restore. This prevents accidents, and is no access control.

During a restore, coordinators also withhold the topic's committed offsets from consumers. No consumer gets a position,
so the restore may set the offsets of a group with members (`engine/broker/groups/commits.py`).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

MARKER_SETTING: Final = "flush.ms"
MARKER_VALUES: Final = range(81 * 10**17, 87 * 10**17)
DRAINING_VALUES: Final = range(85 * 10**17, 87 * 10**17)
"""The first phase of closing a used topic. Coordinators let no further transaction join a marked topic, and in this
phase leaders still accept the transactions that have joined, which could otherwise end only by their timeout."""
RESTORE_EPOCH: Final = -0x52535452
"""The partition leader epoch in a restore's batches. Other producers send -1 or 0, and the leader overwrites it."""
WITHHELD_OFFSET: Final = -1000
"""Accompanies the error for a withheld offset. If its assignment changes during the request, librdkafka uses the offset
despite the error: -1 would apply auto.offset.reset, whereas this value, its OFFSET_STORED, repeats the request."""
SEAL_SETTINGS: Final = {"max.message.bytes": "78", "compression.type": "gzip"}
"""Closes a topic on other brokers, which get no marker.

A transaction marker has 78 bytes and must pass, or Apache Kafka could not end the transaction. Brokers compress no
marker, and every batch of records is larger than that with gzip."""


def is_marked(configs: Mapping[str, str]) -> bool:
    """Return whether a topic with these settings has a marker."""
    digits = configs.get(MARKER_SETTING, "")
    return len(digits) == 19 and digits.isdecimal() and int(digits) in MARKER_VALUES


def is_sealed(configs: Mapping[str, str]) -> bool:
    """Return whether a topic has the size limit of a seal. A cluster may have ignored the seal's compression.type."""
    return configs.get("max.message.bytes") == SEAL_SETTINGS["max.message.bytes"]


def is_restoring(configs: Mapping[str, str]) -> bool:
    """Return whether a topic with these settings is closed or draining for a restore, and not for a deletion."""
    return is_marked(configs) and configs[MARKER_SETTING].startswith(("81", "85"))
