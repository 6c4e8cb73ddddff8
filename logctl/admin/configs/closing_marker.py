"""Encodes why a topic is closed, and the settings that the closing has replaced, in the topic's marker.

The 19 digits are: 8, the kind (1), compression.type (1), max.message.bytes (10) and flush.ms (6). Zero stands for a
setting that the topic inherits. So any machine can reopen the topic with its own settings.

Only logctl brokers get a marker. Other brokers get a seal, whose earlier values `admin/topics/seals.py` stores. Release
0.6.0 marked its seals too, and only those markers use the digits of compression.type and max.message.bytes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal, NamedTuple

from logctl.common.advice import Command
from logctl.common.errors import Unsupported
from logctl.wire.closed_topics import MARKER_SETTING, SEAL_SETTINGS, is_marked, is_sealed

Purpose = Literal["restore", "deletion", "failover"]
Closure = Literal["closed", "sealed", "draining"]

_KINDS: Final[tuple[tuple[Purpose, Closure], ...]] = (
    ("restore", "closed"),
    ("restore", "sealed"),
    ("deletion", "closed"),
    ("deletion", "sealed"),
    ("restore", "draining"),
    ("deletion", "draining"),
)
_CODECS: Final = (None, "producer", "uncompressed", "gzip", "snappy", "lz4", "zstd")
_NEVER: Final = str((1 << 63) - 1)
_NEVER_CODE: Final = 999_999


class Marker(NamedTuple):
    """`own`: the topic's own value of each replaced setting, or None if the topic inherits the setting. `purpose` is
    None for a seal whose purpose and earlier values are unknown."""

    purpose: Purpose | None
    closure: Closure
    own: Mapping[str, str | None]

    @property
    def purpose_text(self) -> str:
        return self.purpose or "deletion, restore or failover"

    @property
    def error_name(self) -> str:
        return "MESSAGE_TOO_LARGE" if self.closure == "sealed" else "NOT_ENOUGH_REPLICAS"

    def explanation(self, topic: str) -> str:
        """Return why the topic refuses writes, and what to do."""
        return (
            f"topic {topic} is closed for its {self.purpose_text}, so producers get {self.error_name}; if that "
            f"command has stopped, {Command('cluster health')} shows how to finish it or reopen the topic"
        )


def marker_of(configs: Mapping[str, str]) -> Marker | None:
    """Return the marker or the seal among the settings of a topic."""
    if not is_marked(configs):
        replaced = (name for name, value in SEAL_SETTINGS.items() if configs.get(name) == value)
        return Marker(None, "sealed", dict.fromkeys(replaced)) if is_sealed(configs) else None
    digits = configs[MARKER_SETTING]
    purpose, closure = _KINDS[int(digits[1]) - 1]
    codec, size, flush = int(digits[2]), int(digits[3:13]), int(digits[13:])
    own = {MARKER_SETTING: _NEVER if flush == _NEVER_CODE else _decoded(flush)}
    if closure == "sealed":
        earlier = {"max.message.bytes": _decoded(size), "compression.type": dict(enumerate(_CODECS)).get(codec)}
        own |= {name: value for name, value in earlier.items() if configs.get(name) == SEAL_SETTINGS[name]}
    return Marker(purpose, closure, own)


def unmarked(configs: Mapping[str, str], marker: Marker | None = None) -> dict[str, str]:
    """Return a topic's settings without a marker and a seal. `marker`: a seal with its stored values."""
    marker = marker or marker_of(configs)
    return {name: value for name, value in {**configs, **(marker.own if marker else {})}.items() if value is not None}


def marked(
    configs: Mapping[str, str], purpose: Purpose, closure: Literal["closed", "draining"] = "closed"
) -> dict[str, str]:
    """Return a topic's settings with a marker. Raises Unsupported if the marker cannot keep the topic's flush.ms."""
    own = unmarked(configs)
    flush = own.get(MARKER_SETTING)
    if flush != _NEVER and _encoded(flush) >= _NEVER_CODE:
        message = f"a topic with {MARKER_SETTING}={flush} cannot be closed to producers"
        raise Unsupported(message, f"unset {MARKER_SETTING} first")
    kind = _KINDS.index((purpose, closure)) + 1
    return {**own, MARKER_SETTING: f"8{kind}{_NEVER_CODE if flush == _NEVER else _encoded(flush):017}"}


def _encoded(value: str | None) -> int:
    return 0 if value is None else int(value) + 1


def _decoded(code: int) -> str | None:
    return str(code - 1) if code else None
