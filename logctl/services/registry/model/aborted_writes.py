"""Aborted writes, which a registry that reads with read_uncommitted takes for real."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from logctl.services.registry.model.records import Entry, UnusableRecord, Version, decode, encode_value
from logctl.services.registry.model.state import RegistryState


def replace_aborted(state: RegistryState, aborted: Iterable[tuple[bytes | None, bytes | None]]) -> list[Entry]:
    """Returns the entries that give the keys of aborted records their committed values again. Raises the state's
    highest id to the aborted ids: such a registry may have served them, and ignores a second schema with one id."""
    entries: dict[bytes, bytes | None] = {}
    for key_bytes, value_bytes in aborted:
        with suppress(UnusableRecord):
            key, value = decode(key_bytes, value_bytes)
            if isinstance(value, Version):
                state.highest_id = max(state.highest_id, value.id)
            committed: dict[str, Version | dict[str, Any] | None] = {
                "SCHEMA": state.subjects.get(key.subject or "", {}).get(key.version or 0),
                "CONFIG": state.configs.get(key.subject),
                "MODE": {"mode": state.modes[key.subject]} if key.subject in state.modes else None,
            }
            if key_bytes and key.keytype in committed:
                entries[key_bytes] = encode_value(committed[key.keytype])
    return list(entries.items())
