"""The order of fields in a stored array, stated apart from the class that holds them in memory."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import Any


class StoredFields[Record]:
    """Converts between a record and its stored values. `names`: two or more fields, separated by spaces. Their order
    is the stored format, so a new field goes last."""

    def __init__(self, make: Callable[..., Record], names: str) -> None:
        self._make = make
        self._names = names.split()
        self.values: Callable[[Record], tuple[Any, ...]] = attrgetter(*self._names)

    def read(self, values: Iterable[Any], **converted: object) -> Record:
        """Build a record; `converted` takes precedence. Missing values get their defaults, and the further values of a
        later release are ignored. Raises TypeError if a required value is missing."""
        return self._make(**dict(zip(self._names, values, strict=False), **converted))
