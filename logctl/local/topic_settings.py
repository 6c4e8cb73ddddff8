"""Checks a topic's setting without a cluster, against the settings of Apache Kafka that the engine knows."""

from __future__ import annotations

from difflib import get_close_matches
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.controller.topic_configs import CATALOGUE, parse
from logctl.wire.errors import WireError

_REMOVED: Final = ("message.format.version", "message.timestamp.difference.max.ms", "message.downconversion.enable")
_FORMER_SEGMENT_BYTES: Final = range(14, 1 << 20)


def check_topic_setting(name: str, text: str, where: str) -> str:
    """Return a warning if only some clusters accept the setting, and otherwise ''. Raises UsageError for a wrong value
    or a misspelt name."""
    is_small_segment = name == "segment.bytes" and text.isdecimal() and int(text[:20]) in _FORMER_SEGMENT_BYTES
    if name in _REMOVED or is_small_segment:
        return f"logctl and Apache Kafka 4 refuse {name}={text}; earlier releases accept the setting"
    if name not in CATALOGUE:
        if not name.startswith(("confluent.", "redpanda.")) and (near := get_close_matches(name, CATALOGUE, 1, 0.8)):
            raise UsageError(f"topics have no setting {name}", f"did you mean {near[0]}?", where=where)
        return f"logctl and Apache Kafka have no topic setting {name}; another vendor's cluster may have the setting"
    try:
        parse(name, text)
    except WireError as error:
        raise UsageError(error.message[0].lower() + error.message[1:], where=where) from None
    return ""
