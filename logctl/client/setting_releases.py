"""The releases of Apache Kafka that added settings, for the errors of clusters that lack a setting."""

from __future__ import annotations

from typing import Final

_SINCE: Final = {
    "message.timestamp.before.max.ms": "3.6",
    "message.timestamp.after.max.ms": "3.6",
    "compression.gzip.level": "3.8",
    "compression.lz4.level": "3.8",
    "compression.zstd.level": "3.8",
    "remote.log.copy.disable": "3.9",
    "remote.log.delete.on.disable": "3.9",
    "cordoned.log.dirs": "4.3",
    "errors.deadletterqueue.group.enable": "4.4",
    "max.decompressed.message.bytes": "4.4",
    "remote.copy.lag.bytes": "4.4",
    "remote.copy.lag.ms": "4.4",
}


def release_hint(setting: str) -> str:
    """Return a sentence with the release that added the setting; empty for an older or unknown setting."""
    return f"the setting {setting} needs Apache Kafka {_SINCE[setting]} or later" if setting in _SINCE else ""
