"""Recognises an unfinished restore by its topic's settings, which any machine can read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

KEPT_SETTINGS: Final = {
    "retention.ms": "-1",
    "retention.bytes": "-1",
    "cleanup.policy": "delete",
    "message.timestamp.type": "CreateTime",
}
"""With other values the cluster could delete restored records, or replace their timestamps."""

INTERIM_TIMESTAMP_LIMIT: Final = str((1 << 63) - 2)
"""Admits every timestamp, but differs from the largest value, which operators and other commands set."""


def has_interim_settings(configs: Mapping[str, str]) -> bool:
    return KEPT_SETTINGS.items() <= configs.items() and INTERIM_TIMESTAMP_LIMIT in configs.values()
