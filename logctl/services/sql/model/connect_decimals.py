"""Turns the base64 decimals of Kafka Connect's JSON Schema converter into JSON numbers. Pure."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable
from contextlib import suppress
from decimal import Decimal
from typing import Any

from logctl.common.files import exact_json
from logctl.services.sql.model.formats.column_types import ColumnType

_Conversion = Callable[[Any], Any]


def decimal_reader(registered: ColumnType, declared: ColumnType | None) -> Callable[[str], str] | None:
    """Return a function of a document's text, or None if the schema has no such decimal. A decimal that is declared as
    BYTES stays. Invalid text stays too, so that the reader of the columns gives the reason."""
    if (convert := _conversion(registered, declared)) is None:
        return None

    def with_numbers(text: str) -> str:
        with suppress(ValueError):
            document = exact_json.compact(convert(exact_json.loads(text)))
            document.encode()  # an unpaired surrogate must keep its escape
            return document
        return text

    return with_numbers


def _conversion(registered: ColumnType, declared: ColumnType | None) -> _Conversion | None:
    if (scale := registered.base64_scale) is not None:
        return None if declared is not None and declared.kind == "BLOB" else lambda value: _number(value, scale)
    if registered.kind == "STRUCT":
        return _of_fields(registered, declared)
    item = (
        declared.members[0] if declared is not None and declared.kind == registered.kind and declared.members else None
    )
    if not registered.members or (convert := _conversion(registered.members[0], item)) is None:
        return None

    def of_items(items: Any) -> Any:
        if isinstance(items, dict):
            return {key: convert(value) for key, value in items.items()}
        return list(map(convert, items)) if isinstance(items, list) else items

    return of_items


def _of_fields(registered: ColumnType, declared: ColumnType | None) -> _Conversion | None:
    members = {name.lower(): of for name, of in declared.fields()} if declared is not None and declared.names else {}
    fields = [
        (name, convert) for name, of in registered.fields() if (convert := _conversion(of, members.get(name.lower())))
    ]

    def of_object(value: Any) -> Any:
        if isinstance(value, dict):
            value.update((name, convert(value[name])) for name, convert in fields if name in value)
        return value

    return of_object if fields else None


def _number(value: Any, scale: int) -> Any:
    """The bytes are the unscaled number in two's complement."""
    if isinstance(value, str) and value:
        with suppress(ValueError):
            unscaled = int.from_bytes(b64decode(value, validate=True), signed=True)
            return exact_json.Number(f"{Decimal(f'{unscaled}E{-scale}'):f}")
    return value
