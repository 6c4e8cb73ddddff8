"""Encodes why a topic is closed, and the settings that the closing has replaced, in the topic's marker.

The 19 digits are: 8, the kind (1), compression.type (1), max.message.bytes (10) and flush.ms (6). Zero stands for a
setting that the topic inherits. So any machine can reopen the topic with its own settings.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal, NamedTuple

from logctl.common.errors import Unsupported
from logctl.wire.closed_topics import MARKER_SETTING, SEAL_SETTINGS, is_marked

Purpose = Literal["restore", "deletion"]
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
    """`own`: the topic's own value of each replaced setting, or None if the topic inherits the setting."""

    purpose: Purpose
    closure: Closure
    own: Mapping[str, str | None]


def marker_of(configs: Mapping[str, str]) -> Marker | None:
    """Return the marker among the settings of a topic."""
    if not is_marked(configs):
        return None
    digits = configs[MARKER_SETTING]
    purpose, closure = _KINDS[int(digits[1]) - 1]
    codec, size, flush = int(digits[2]), int(digits[3:13]), int(digits[13:])
    own = {MARKER_SETTING: _NEVER if flush == _NEVER_CODE else _decoded(flush)}
    if closure == "sealed":
        earlier = {"max.message.bytes": _decoded(size), "compression.type": dict(enumerate(_CODECS)).get(codec)}
        own |= {name: value for name, value in earlier.items() if configs.get(name) == SEAL_SETTINGS[name]}
    return Marker(purpose, closure, own)


def unmarking(configs: Mapping[str, str]) -> Mapping[str, str | None]:
    """Return the changes that remove a topic's marker and seal."""
    return marker.own if (marker := marker_of(configs)) else {}


def unmarked(configs: Mapping[str, str]) -> dict[str, str]:
    """Return a topic's settings as they are without a marker and a seal."""
    return {name: value for name, value in {**configs, **unmarking(configs)}.items() if value is not None}


def marked(configs: Mapping[str, str], purpose: Purpose, closure: Closure = "closed") -> dict[str, str]:
    """Return a topic's settings with a marker. Raises Unsupported if the marker cannot keep the topic's own values."""
    own, is_sealed = unmarked(configs), closure == "sealed"
    replaced = own if is_sealed else {}
    flush, codec = own.get(MARKER_SETTING), replaced.get("compression.type")
    if codec not in _CODECS or (flush != _NEVER and _encoded(flush) >= _NEVER_CODE):
        name = MARKER_SETTING if codec in _CODECS else "compression.type"
        raise Unsupported(f"a topic with {name}={own[name]} cannot be closed to producers", f"unset {name} first")
    kind, size = _KINDS.index((purpose, closure)) + 1, _encoded(replaced.get("max.message.bytes"))
    digits = f"8{kind}{_CODECS.index(codec)}{size:010}{_NEVER_CODE if flush == _NEVER else _encoded(flush):06}"
    return {**own, **(SEAL_SETTINGS if is_sealed else {}), MARKER_SETTING: digits}


def _encoded(value: str | None) -> int:
    return 0 if value is None else int(value) + 1


def _decoded(code: int) -> str | None:
    return str(code - 1) if code else None
