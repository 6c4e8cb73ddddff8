"""The warning for a tiered topic whose local size is below the size of its segments."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.listings.units import size_text
from logctl.tier.names import TOPIC_SWITCH

LOCAL_SIZE_SETTINGS: Final = (TOPIC_SWITCH, "local.retention.bytes", "segment.bytes")


def local_size_warnings(topic: str, values: Mapping[str, str | None]) -> Iterator[str]:
    """Yield the warning if it applies. `values`: the settings of the topic that will be in effect."""
    switch, local, segment = ((values.get(name) or "").strip().lower() for name in LOCAL_SIZE_SETTINGS)
    if switch == "true" and local.isdecimal() and segment.isdecimal() and int(local) < int(segment):
        yield (
            f"the local size of topic {topic} ({size_text(int(local))}) is below its segment.bytes "
            f"({size_text(int(segment))}): only closed segments are uploaded and removed, so each partition can keep "
            f"up to {size_text(int(segment))} on the disks alone; lower the segment size with "
            f"`logctl config set --topic {topic} segment.bytes=SIZE`"
        )
