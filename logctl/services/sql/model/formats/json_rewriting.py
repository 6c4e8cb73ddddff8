"""Brings the few JSON documents that `json_reading` does not take into its plain form, or says why a record is
unreadable. Also learns how the documents spell the names of their fields. Pure."""

from __future__ import annotations

import base64
import json
import math
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from logctl.services.sql.model.formats.column_types import INTEGER_BITS, TEMPORAL, ColumnType
from logctl.services.sql.model.formats.json_reading import LONG_NUMBER, MILLISECONDS_PER_DAY, FieldPath

_LONG_NUMBER: Final = re.compile(LONG_NUMBER)
_NUMBER: Final = re.compile(r"\s*[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?\s*")
_BELOW_MICROSECONDS: Final = re.compile(r"[.,][0-9]{6}0*[1-9]")
_DIGITS_MAX: Final = 38
_EPOCH: Final = datetime(1970, 1, 1)


class _NumberText(str):
    """A JSON number as it was written."""


class _Members(list[tuple[str, Any]]):
    """A JSON object, whose names may repeat."""


_DECODER: Final = json.JSONDecoder(
    object_pairs_hook=_Members, parse_int=_NumberText, parse_float=_NumberText, parse_constant=_NumberText
)


class DocumentRewriter:
    """For documents that are objects with the fields of `struct`. Reasons never quote data, which may be masked.

    `mask`: the text that stands for a masked value, which is NULL in a field that cannot hold text."""

    def __init__(self, struct: ColumnType, mask: str | None = None) -> None:
        self._struct = struct
        self._mask = mask
        self.spellings: dict[FieldPath, str] = {}

    def learn(self, documents: Iterable[bytes], *, replace: bool) -> bool:
        """Note the spelling of fields that were not seen before; with `replace`, of all. True if one has changed."""
        found: dict[FieldPath, str] = {}
        for document in documents:
            with suppress(ValueError):
                _note_spellings(_parse(document), self._struct, (), found)
        adopted = {path: name for path, name in found.items() if replace or path not in self.spellings}
        has_changed = any(self.spellings.get(path, path[-1]) != name for path, name in adopted.items())
        self.spellings.update(adopted)
        return has_changed

    def rewrite(self, document: bytes) -> bytes:
        """Raises ValueError with the reason, which completes "the key ..." or "the value ..."."""
        parsed = _parse(document)
        if not isinstance(parsed, _Members):
            raise ValueError("is not a JSON object")
        try:
            return self._plain(parsed, self._struct, ()).encode()
        except RecursionError:
            raise ValueError("is nested too deeply") from None
        except UnicodeEncodeError:
            raise ValueError("has an unpaired Unicode surrogate, which UTF-8 cannot encode") from None

    def _plain(self, value: Any, column_type: ColumnType, path: FieldPath) -> str:
        kind = column_type.kind
        if value is None or (value == self._mask and kind != "VARCHAR"):
            return "null"
        if kind == "STRUCT" and isinstance(value, _Members):
            return _object(
                (self.spellings.get((*path, name), name), self._plain(_field(value, name)[1], member, (*path, name)))
                for name, member in column_type.fields()
            )
        if kind == "MAP" and type(value) is list and column_type.has_connect_form:
            value = _from_entries(value, path)
        if kind == "MAP" and isinstance(value, _Members):
            if len(dict(value)) < len(value):
                raise ValueError(f"has a map with a repeated key in the field {'.'.join(path)}")
            return _object((key, self._plain(item, column_type.members[0], path)) for key, item in value)
        if kind == "ARRAY" and type(value) is list:
            return f"[{','.join(self._plain(item, column_type.members[0], path) for item in value)}]"
        if kind == "VARCHAR":
            text = _written(value)
            is_exact = type(value) is str or not _LONG_NUMBER.search(text)
            return text if is_exact else _quoted(text)
        if isinstance(value, str | bool) and not column_type.is_nested:
            with suppress(ValueError, OverflowError, InvalidOperation):
                return _quoted(_scalar(str(value), column_type))
        field = ".".join(path)
        if kind == "DECIMAL" and isinstance(value, str) and _NUMBER.fullmatch(value):
            raise ValueError(f"has a decimal in the field {field} that is too long for the type {column_type}")
        raise ValueError(f"has {_kind(value)} in the field {field}, which does not fit the declared type {column_type}")


def is_json(document: bytes) -> bool:
    try:
        _parse(document)
    except ValueError:
        return False
    return True


def _parse(document: bytes) -> Any:
    if document.startswith(b"\0"):
        raise ValueError("is not JSON; if it begins with a schema id, use the format AVRO, PROTOBUF or JSON_SR")
    try:
        return _DECODER.decode(document.decode().removeprefix("\ufeff"))
    except UnicodeDecodeError:
        raise ValueError("is not UTF-8") from None
    except RecursionError:
        raise ValueError("is nested too deeply") from None
    except ValueError:
        raise ValueError("is not JSON") from None


def _field(members: _Members, name: str) -> tuple[str | None, Any]:
    """The member with exactly this name, else the first whose name differs by case."""
    folded, found = name.lower(), None
    for member in members:
        if member[0] == name:
            return member
        if found is None and member[0].lower() == folded:
            found = member
    return found or (None, None)


def _from_entries(entries: list[Any], path: FieldPath) -> _Members:
    """Return the map of Connect's entries. As in Connect, the last entry of a key counts."""
    members = {}
    for entry in entries:
        key = _field(entry, "key")[1] if isinstance(entry, _Members) else None
        if not isinstance(key, str | bool):
            raise ValueError(f"has a map entry without a key in the field {'.'.join(path)}")
        members[_quoted(key) if isinstance(key, bool) else key] = _field(entry, "value")[1]
    return _Members(members.items())


def _note_spellings(value: Any, column_type: ColumnType, path: FieldPath, found: dict[FieldPath, str]) -> None:
    if column_type.kind == "STRUCT" and isinstance(value, _Members):
        for name, member in column_type.fields():
            spelled, item = _field(value, name)
            if spelled is not None:
                found.setdefault((*path, name), spelled)
                _note_spellings(item, member, (*path, name), found)
    elif column_type.kind in ("ARRAY", "MAP") and isinstance(value, list):
        if column_type.has_connect_form and type(value) is list:
            value = _from_entries(value, path)
        for item in dict(value).values() if isinstance(value, _Members) else value:
            _note_spellings(item, column_type.members[0], path, found)


def _scalar(text: str, column_type: ColumnType) -> str:
    kind = column_type.kind
    if kind == "BOOLEAN" and text.lower() in ("true", "false"):
        return text.lower()
    if kind in INTEGER_BITS:
        number, limit = _unscaled(text, 0), 1 << INTEGER_BITS[kind] - 1
        if -limit <= number < limit:
            return str(number)
    if kind == "DECIMAL" and abs(number := _unscaled(text, column_type.scale)) < 10**column_type.precision:
        return f"{Decimal(f'{number}E-{column_type.scale}'):f}"
    if kind == "DOUBLE" and text in ("NaN", "Infinity", "-Infinity"):
        return text
    if kind == "DOUBLE" and _NUMBER.fullmatch(text) and math.isfinite(float(text)):
        return repr(float(text))
    if kind == "BLOB":
        letters = text.rstrip("=").replace("-", "+").replace("_", "/")
        return base64.b64encode(base64.b64decode(letters + "=" * (-len(letters) % 4), validate=True)).decode()
    if kind in TEMPORAL:
        return _temporal(text, kind).isoformat()
    raise ValueError(kind)


def _unscaled(text: str, scale: int) -> int:
    """The number times 10 ** scale, if that is an integer of at most 38 digits."""
    if not _NUMBER.fullmatch(text):
        raise ValueError(text)
    sign, digits, exponent = Decimal(text).as_tuple()
    significant = "".join(map(str, digits)).rstrip("0")
    zeros = int(exponent) + len(digits) - len(significant) + scale
    if significant and (zeros < 0 or len(significant) + zeros > _DIGITS_MAX):
        raise ValueError(text)
    return int("-" * sign + significant + "0" * zeros) if significant else 0


def _temporal(text: str, kind: str) -> date | time:
    if _NUMBER.fullmatch(text):
        number = _unscaled(text, 0)
        if kind == "DATE":
            return _EPOCH.date() + timedelta(days=number)
        if kind == "TIME" and not 0 <= number < MILLISECONDS_PER_DAY:
            raise ValueError(text)
        moment = _EPOCH + timedelta(milliseconds=number)
        return moment.time() if kind == "TIME" else moment
    if _BELOW_MICROSECONDS.search(text):
        raise ValueError(text)
    if kind == "DATE":
        return date.fromisoformat(text)
    if kind == "TIME":
        if (of_day := time.fromisoformat(text)).utcoffset():
            raise ValueError(text)
        return of_day.replace(tzinfo=None)
    moment = datetime.fromisoformat(text)
    return moment if moment.tzinfo is None else moment.astimezone(UTC).replace(tzinfo=None)


def _written(value: Any) -> str:
    if isinstance(value, _Members):
        return _object((name, _written(item)) for name, item in value)
    if isinstance(value, list):
        return f"[{','.join(map(_written, value))}]"
    return value if isinstance(value, _NumberText) else _quoted(value)


def _object(members: Iterable[tuple[str, str]]) -> str:
    return "{" + ",".join(f"{_quoted(name)}:{text}" for name, text in members) + "}"


_quoted: Final = json.JSONEncoder(ensure_ascii=False).encode


def _kind(value: Any) -> str:
    kinds = {_Members: "an object", list: "an array", _NumberText: "a number", str: "a string", bool: "a boolean"}
    return kinds[type(value)]
