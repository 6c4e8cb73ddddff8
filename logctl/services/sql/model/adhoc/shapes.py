"""The type of a JSON field, from the values seen so far. A type holds each value exactly, and changes only a few times.

integers                    BIGINT, then DECIMAL(38,0)
numbers with fractions      DOUBLE if that gives back the digits of each, else DECIMAL(38,s)
numbers and their texts     as the numbers: 9 and "25" are BIGINT
objects, arrays             STRUCT, LIST; names that differ only by case are one field, unless an object has both
everything else             VARCHAR: strings as they are, other values as JSON text
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Collection
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from logctl.services.sql.model.database import quote_name

MOST_NESTED_FIELDS: Final = 200
MOST_SPELLINGS: Final = 16
"""Of one field."""
MOST_DEPTH: Final = 8
DECIMAL_DIGITS: Final = 38
NUMBER_PATTERN: Final = r"-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?"
TIME_WITH_OFFSET: Final = re.compile(r"\d:\d\d(?:\.\d+)?(?: ?[-+]\d\d| (?!UTC\b)[A-Za-z]{2})")
_NUMBER: Final = re.compile(NUMBER_PATTERN)
_TIME: Final = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d")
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
    except ValueError, RecursionError:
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
        self.spellings: dict[bytes, list[str]] = {}
        """By the folded name of a field. The first spelling is the name in `fields`."""
        self.element: FieldShape | None = None
        self.scale = 0
        self._depth = depth
        self._has_only_number_strings = True
        self._has_times = False
        self._has_offsets = False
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
        elif kind == "strings":
            self._observe_string(value)
        elif self._is_opaque or len(self.kinds) > 1:
            return
        elif kind == "objects":
            self._observe_object(value, place)
        elif kind == "arrays":
            self.element = self.element or FieldShape(self._depth + 1)
            for element in value:
                self.element.observe(element, place)

    def _observe_object(self, value: dict[str, Any], place: tuple[int, int]) -> None:
        seen = set()
        for spelling, child in value.items():
            alike = self.spellings.setdefault(folded(spelling), [])
            if spelling not in alike:
                alike.append(spelling)
            is_full = len(self.spellings) > MOST_NESTED_FIELDS or len(alike) > MOST_SPELLINGS
            if is_full or alike[0] in seen or not is_plain_name(spelling):
                self._is_opaque = True
                return
            if alike[0] not in self.fields:
                self.fields[alike[0]] = FieldShape(self._depth + 1)
            seen.add(alike[0])
            self.fields[alike[0]].observe(child, place)

    def _observe_string(self, text: str) -> None:
        self._has_only_number_strings = self._has_only_number_strings and _NUMBER.fullmatch(text) is not None
        if self._has_only_number_strings:
            self._observe_number(text)
        elif _TIME.match(text):
            self._has_times = True
            self._has_offsets = self._has_offsets or TIME_WITH_OFFSET.search(text) is not None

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
    def has_quoted_numbers(self) -> bool:
        """Whether the values are numbers, and strings that all hold a number in JSON's syntax."""
        return self._has_only_number_strings and self.kinds.keys() == {"numbers", "strings"}

    @property
    def has_other_spellings(self) -> bool:
        """Whether the type has a field, at any depth, that the records spell in several ways."""
        is_merged = self.form == "STRUCT" and any(len(alike) > 1 for alike in self.spellings.values())
        return is_merged or any(child.has_other_spellings for child in self.children.values())

    @property
    def form(self) -> str:
        """NULL (no value was seen), BOOLEAN, BIGINT, DOUBLE, DECIMAL, STRUCT, LIST or VARCHAR."""
        if len(self.kinds) != 1 and not self.has_quoted_numbers:
            return "VARCHAR" if self.kinds else "NULL"
        kind = "numbers" if "numbers" in self.kinds else next(iter(self.kinds))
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
        """Why a field, or a field inside it, has another type or name than some of its values."""
        if len(self.kinds) > 1:
            kinds = [f"{kind} (partition {place[0]}, offset {place[1]})" for kind, place in self.kinds.items()]
            outcome = f"and each string holds a number, so its SQL type is {self.sql_type}"
            if self.form == "VARCHAR":
                outcome = "so its SQL type is VARCHAR, and its values are compared and sorted as text"
                outcome += "; TRY_CAST reads the numbers" if "numbers" in self.kinds else ""
            return [f"record field {path} has {' and '.join(kinds)}, {outcome}"]
        if self.form == "VARCHAR" and "numbers" in self.kinds:
            reason = f"has numbers that need more than {DECIMAL_DIGITS} digits"
            return [f"record field {path} {reason}, so its SQL type is VARCHAR"]
        if self.form == "VARCHAR" and "strings" not in self.kinds:
            reason = "a STRUCT cannot represent its member names or nesting depth"
            return [f"record field {path} is read as JSON text: {reason}; use ->> to read a member"]
        remarks = [
            f"the fields {', '.join(map(repr, alike))} of {path} differ only by case and are read as one field"
            for alike in self.spellings.values()
            if len(alike) > 1
        ]
        return remarks + [remark for suffix, child in self.children.items() for remark in child.remarks(path + suffix)]

    def order_remarks(self, path: str, names: Collection[str], has_time_with_offset: bool) -> list[str]:
        """About fields with numbers or times in strings, whose text has another order. The other arguments are
        `ordered_names` and `has_time_with_offset` of AdhocSyntax."""
        if self.kinds.keys() == {"strings"} and path.rpartition(".")[2].lower() in names:
            if self._has_only_number_strings:
                return [f"record field {path} is compared as text, where '9' follows '10'; write {path}::DOUBLE"]
            if self._has_offsets or (self._has_times and has_time_with_offset):
                return [f"record field {path} is compared as text, which ignores offsets; write {path}::TIMESTAMP"]
        inner = [child.order_remarks(path + part, names, has_time_with_offset) for part, child in self.children.items()]
        return [remark for remarks in inner for remark in remarks]


def folded(name: str) -> bytes:
    """Return the name in a form that is equal where SQL's names are. DuckDB ignores the case of ASCII letters only."""
    return name.encode().lower()


def is_plain_name(name: str) -> bool:
    """Whether a column or a field of a STRUCT can have the name."""
    return bool(name) and "\0" not in name
