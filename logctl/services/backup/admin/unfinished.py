"""Recognises an unfinished restore by its topic's settings, which a backup on any machine can read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.restoring.target import KEPT_SETTINGS

INTERIM_TIMESTAMP_LIMIT: Final = str((1 << 63) - 2)
"""Admits every timestamp, but differs from the largest value, which operators and other commands set."""


def has_interim_settings(configs: Mapping[str, str]) -> bool:
    return KEPT_SETTINGS.items() <= configs.items() and INTERIM_TIMESTAMP_LIMIT in configs.values()
