"""What a parser has to say about a schema that it can read."""

from __future__ import annotations

from typing import Final

_MAX_WARNINGS: Final = 20


class SchemaRemarks:
    """Collects the `faults` and the `warnings` of a Schema."""

    def __init__(self) -> None:
        self.faults: dict[str, str] = {}
        self._warnings: dict[str, None] = {}

    def fault(self, key: str, message: str) -> None:
        self.faults.setdefault(key, message)

    def warn(self, message: str) -> None:
        self._warnings[message] = None

    @property
    def warnings(self) -> tuple[str, ...]:
        messages = list(self._warnings)
        if len(messages) > _MAX_WARNINGS:
            messages[_MAX_WARNINGS:] = [f"and {len(messages) - _MAX_WARNINGS:,} more warnings"]
        return tuple(messages)
