"""The type of a JSON field, from the values seen so far. A type only ever widens, and holds each value exactly.

integers                    BIGINT, then DECIMAL(38,0)
numbers with fractions      DOUBLE if that gives back the digits of each, else DECIMAL(38,s)
objects, arrays             STRUCT, LIST
everything else             VARCHAR: strings as they are, other values as JSON text
"""

from __future__ import annotations

import json
import math
import re
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from logctl.services.sql.model.database import quote_name

MOST_NESTED_FIELDS: Final = 200
MOST_DEPTH: Final = 8
DECIMAL_DIGITS: Final = 38
_DOUBLE_DIGITS: Final = 15
_STRING_OR_NUMBER: Final = re.compile(rb'"(?:[^"\\]++|\\.)*+"|(-?[0-9][0-9.eE+-]*+)')


class NumberText(str):
    """A JSON number as it was written."""

    __slots__ = ()


def _first_of_each_name(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """DuckDB reads the first value of a name that is given twice."""
    fields = dict(pairs)
    if len(fields) < len(pairs):
        fields.update(reversed(pairs))
    return fields


_DECODER: Final = json.JSONDecoder(
    parse_int=NumberText,
    parse_float=NumberText,
    parse_constant=NumberText,
    object_pairs_hook=_first_of_each_name,
)
_KINDS: Final = {NumberText: "numbers", str: "strings", bool: "booleans", dict: "objects", list: "arrays"}


def parse_object(document: bytes) -> dict[str, Any] | None:
    """None for anything but a JSON object in UTF-8."""
    try:
        parsed = _DECODER.decode(document.decode())
        if b"\\ud" in document or b"\\uD" in document:
            json.dumps(parsed, ensure_ascii=False).encode()  # half of a surrogate pair is no text
    except (ValueError, RecursionError):
        return None
    return parsed if isinstance(parsed, dict) else None


def with_long_numbers_quoted(document: bytes) -> bytes:
    """DuckDB's parser turns each number with a fraction into a double. As strings, long numbers keep their digits."""

    def quoted(found: re.Match[bytes]) -> bytes:
        text = (found[1] or b"0").decode()
        return found[0] if text.lstrip("-").isdecimal() or _is_shortest_double(text) else b'"%s"' % found[0]

    return _STRING_OR_NUMBER.sub(quoted, document)


def _is_shortest_double(text: str) -> bool:
    try:
        return Decimal(repr(float(text))) == Decimal(text)
    except InvalidOperation:
        return False


class FieldShape:
    """`kinds`: the JSON types seen, each with the partition and offset of its first record."""

    def __init__(self, depth: int = 1) -> None:
        self.kinds: dict[str, tuple[int, int]] = {}
        self.fields: dict[str, FieldShape] = {}
        self.element: FieldShape | None = None
        self.scale = 0
        self._depth = depth
        self._lower_names: set[str] = set()
        self._is_opaque = depth > MOST_DEPTH
        self._integer_digits = 1
        self._has_fraction = False
        self._fits_bigint = True
        self._fits_double = True

    def observe(self, value: Any, place: tuple[int, int]) -> None:
        """Widen the type for a value of `parse_object`."""
        if value is None:
            return
        kind = _KINDS[type(value)]
        self.kinds.setdefault(kind, place)
        if kind == "numbers":
            self._observe_number(value)
        elif self._is_opaque or len(self.kinds) > 1:
            return
        elif kind == "objects":
            self._observe_object(value, place)
        elif kind == "arrays":
            self.element = self.element or FieldShape(self._depth + 1)
            for element in value:
                self.element.observe(element, place)

    def _observe_object(self, value: dict[str, Any], place: tuple[int, int]) -> None:
        for name, child in value.items():
            if name not in self.fields:
                is_full = len(self.fields) == MOST_NESTED_FIELDS
                if is_full or not is_plain_name(name) or name.lower() in self._lower_names:
                    self._is_opaque = True
                    return
                self.fields[name] = FieldShape(self._depth + 1)
                self._lower_names.add(name.lower())
            self.fields[name].observe(child, place)

    def _observe_number(self, text: str) -> None:
        whole, point, fraction = text.lstrip("-").partition(".")
        if whole.isdecimal() and len(text) <= _DOUBLE_DIGITS and (not point or fraction.isdecimal()):
            self._has_fraction |= bool(point)
            self._integer_digits, self.scale = max(self._integer_digits, len(whole)), max(self.scale, len(fraction))
            return
        if whole.isdecimal() and not point:
            self._integer_digits = max(self._integer_digits, len(whole))
            self._fits_bigint &= len(whole) < 20 and -(1 << 63) <= int(text) < 1 << 63
            self._fits_double &= len(whole) < 17 and int(whole) <= 1 << 53
            return
        self._has_fraction = True
        try:
            number = Decimal(text)
        except InvalidOperation:  # an exponent of more than 18 digits
            self._fits_double, self._integer_digits = False, DECIMAL_DIGITS + 1
            return
        if not number.is_finite():
            self._integer_digits = DECIMAL_DIGITS + 1
            return
        self._integer_digits = max(self._integer_digits, number.adjusted() + 1)
        self.scale = max(self.scale, -int(number.as_tuple().exponent))
        double = float(text)
        self._fits_double &= math.isfinite(double) and number in (Decimal(repr(double)), Decimal(f"{double:.17g}"))

    @property
    def form(self) -> str:
        """NULL (no value was seen), BOOLEAN, BIGINT, DOUBLE, DECIMAL, STRUCT, LIST or VARCHAR."""
        if len(self.kinds) != 1:
            return "VARCHAR" if self.kinds else "NULL"
        [kind] = self.kinds
        if kind == "numbers":
            if self._fits_double if self._has_fraction else self._fits_bigint:
                return "DOUBLE" if self._has_fraction else "BIGINT"
            return "DECIMAL" if self._integer_digits + self.scale <= DECIMAL_DIGITS else "VARCHAR"
        if kind == "booleans":
            return "BOOLEAN"
        if kind == "strings" or self._is_opaque:
            return "VARCHAR"
        return "STRUCT" if kind == "objects" else "LIST"

    @property
    def sql_type(self) -> str:
        form = self.form
        if form == "DECIMAL":
            return f"DECIMAL({DECIMAL_DIGITS},{self.scale})"
        if form == "STRUCT" and self.fields:
            return f"STRUCT({', '.join(f'{quote_name(name)} {one.sql_type}' for name, one in self.fields.items())})"
        if form == "LIST" and self.element is not None:
            return f"{self.element.sql_type}[]"
        return "VARCHAR" if form in ("NULL", "STRUCT") else form

    @property
    def children(self) -> dict[str, FieldShape]:
        """By the suffix of their path."""
        if self.form == "LIST" and self.element is not None:
            return {"[]": self.element}
        return {f".{name}": child for name, child in self.fields.items()} if self.form == "STRUCT" else {}

    @property
    def is_undecided(self) -> bool:
        """Whether a part of the type is VARCHAR only because no value was seen for it."""
        is_empty = self.form == "NULL" or (self.form == "STRUCT" and not self.fields)
        return is_empty or any(child.is_undecided for child in self.children.values())

    def remarks(self, path: str) -> list[str]:
        """Why a field, or a field inside it, is text although it holds other values than strings."""
        if len(self.kinds) > 1:
            kinds = [f"{kind} (partition {place[0]}, offset {place[1]})" for kind, place in self.kinds.items()]
            return [f"record field {path} has {' and '.join(kinds)}, so its SQL type is VARCHAR"]
        if self.form == "VARCHAR" and "numbers" in self.kinds:
            reason = f"has numbers that need more than {DECIMAL_DIGITS} digits"
            return [f"record field {path} {reason}, so its SQL type is VARCHAR"]
        if self.form == "VARCHAR" and "strings" not in self.kinds:
            reason = "a STRUCT cannot represent its member names or nesting depth"
            return [f"record field {path} is read as JSON text: {reason}; use ->> to read a member"]
        return [remark for suffix, child in self.children.items() for remark in child.remarks(path + suffix)]


def is_plain_name(name: str) -> bool:
    """Whether a column or a field of a STRUCT can have the name."""
    return bool(name) and "\0" not in name
