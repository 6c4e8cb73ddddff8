"""DuckDB expressions that read JSON fields, and that check whether a value fits the type inferred so far.

A check may reject a value that fits, since `FieldShape` then decides. It never accepts a value that does not fit.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Mapping
from typing import Final

import numpy as np
from numpy.typing import NDArray

from logctl.services.sql.model.adhoc.shapes import DECIMAL_DIGITS, NUMBER_PATTERN, FieldShape
from logctl.services.sql.model.database import quote_text
from logctl.wire.record_chunk import BinaryColumn

_SCAN_BYTES: Final = 256 << 10
"""Scanned at once, so that the intermediate arrays stay in the processor's cache."""
_LONG_RUN: Final = 16
_EIGHT_TRUE: Final = 0x0101010101010101
_NAME_OR_TIME_TYPE: Final = re.compile(r'("[^"]*")|\b(?:DATE|TIME|TIMESTAMP|TIMESTAMP_NS)\b(?! )')


def transformed(text: str, types: str | Mapping[str, str] | list[str]) -> str:
    return f"json_transform({text}, {quote_text(json.dumps(types))})"


def loses_time(text: str, value: str, column_type: str) -> str | None:
    """Whether `value`, the converted JSON text, has NULL for a date or time. None for a type without these."""
    as_text = _NAME_OR_TIME_TYPE.sub(lambda match: match[1] or "VARCHAR", column_type)
    if as_text == column_type:
        return None
    if as_text != "VARCHAR":
        value = f"try(CAST({transformed(text, as_text)} AS {column_type}))"
    return f"{text} IS NOT NULL AND {value} IS NULL"


def has_only_names(document: str, names: Iterable[str]) -> str:
    known = f"CAST(CAST({quote_text(json.dumps(list(names)))} AS JSON) AS VARCHAR[])"
    return f"list_has_all({known}, json_keys({document}))"


def has_no_new_spelling(document: str, lower_names: Collection[str], known: Iterable[str]) -> str:
    """Whether each name of the document that is among `lower_names`, in any case, is spelt as a known one."""
    wanted = ", ".join(map(quote_text, sorted(lower_names)))
    spellings = ", ".join(quote_text(name) for name in known if name.lower() in lower_names)
    check = f"NOT list_contains([{wanted}]::VARCHAR[], lower(k)) OR list_contains([{spellings}]::VARCHAR[], k)"
    return _all(f"json_keys({document})", "k", check)


def pointer(name: str) -> str:
    """Return the JSON pointer to a member of an object. The name may have a NUL character."""
    return f"""({quote_text(json.dumps("/" + name.replace("~", "~0").replace("/", "~1")))} ->> '$')"""


def respelt(text: str, shape: FieldShape, depth: int = 0) -> str:
    """Return JSON text with the names of the shape in place of their other spellings. An object with an unknown name,
    or with two spellings of a name, stays as it is, and so does not fit."""
    if not shape.has_other_spellings:
        return text
    inner = f"r{depth}"
    if shape.element is not None:
        each = f"CAST({respelt(f'CAST({inner} AS VARCHAR)', shape.element, depth + 1)} AS JSON)"
        check = f"starts_with({text}, '[')"
        value = f"to_json(list_transform({transformed(text, ['JSON'])}, lambda {inner}: {each}))"
    else:
        names = [name for alike in shape.spellings.values() for name in alike]
        found = {name: f"{inner}[{number}]" for number, name in enumerate(names, 1)}
        members, checks = [], []
        for alike in shape.spellings.values():
            values = ", ".join(found[name] for name in alike)
            member = respelt(f"CAST(coalesce({values}) AS VARCHAR)", shape.fields[alike[0]], depth + 1)
            members.append(f"{quote_text(alike[0])}, CAST({member} AS JSON)")
            checks += [f"list_count([{values}]) < 2"] if len(alike) > 1 else []
        rebuilt = f"if({all_of(checks)}, json_object({', '.join(members)}), NULL)"
        check = f"starts_with({text}, '{{') AND {has_only_names(text, names)}"
        extracted = f"json_extract({text}, [{', '.join(map(pointer, names))}])"
        value = f"list_transform([{extracted}], lambda {inner}: {rebuilt})[1]"
    return f"coalesce(CASE WHEN {check} THEN CAST({value} AS VARCHAR) END, {text})"


def converted(text: str, shape: FieldShape) -> str:
    """The value of JSON text that fits the shape."""
    if shape.form in ("BIGINT", "DOUBLE", "BOOLEAN"):
        return f"TRY_CAST({_unquoted(text, shape)} AS {shape.form})"
    return transformed(text, shape.sql_type)


def _unquoted(text: str, shape: FieldShape) -> str:
    return f"""trim({text}, '"')""" if shape.has_quoted_numbers else text


def fits(text: str, shape: FieldShape, document: str, depth: int = 0, value: str = "") -> str:
    """Whether JSON text, or NULL, fits the shape. `document`: the whole JSON text as it was written. `value`: a column
    that has the converted text already."""
    form, inner, value = shape.form, f"v{depth}", value or converted(text, shape)
    if form == "VARCHAR":
        return "true"
    if form == "NULL":
        return f"{text} IS NULL"
    text = _unquoted(text, shape)
    if form == "BOOLEAN":
        check = f"{text} IN ('true', 'false')"
    elif form == "BIGINT":
        check = f"CAST({value} AS VARCHAR) = {text}"
    elif form == "DOUBLE":
        size = f"abs({value})"
        check = f"CASE WHEN {size} BETWEEN 1e-300 AND 9e15 THEN true WHEN {size} = 0 THEN NOT {_has_tiny(document)} END"
    elif form == "DECIMAL":
        fraction = rf"(\.[0-9]{{1,{shape.scale}}})?" if shape.scale else ""
        check = f"regexp_full_match({text}, '-?[0-9]{{1,{DECIMAL_DIGITS - shape.scale}}}{fraction}')"
    elif form == "LIST":
        assert shape.element is not None
        each = fits(f"CAST({inner} AS VARCHAR)", shape.element, document, depth + 1)
        check = f"starts_with({text}, '[') AND {_all(transformed(text, ['JSON']), inner, each)}"
    else:
        check = f"starts_with({text}, '{{') AND {has_only_names(text, shape.fields)}"
        checked = {name: child for name, child in shape.fields.items() if child.form != "VARCHAR"}
        if checked:
            each = all_of(
                fits(f"CAST(struct_extract_at({inner}, {number}) AS VARCHAR)", child, document, depth + 1)
                for number, child in enumerate(checked.values(), 1)
            )
            check += " AND " + _all(f"[{transformed(text, dict.fromkeys(checked, 'JSON'))}]", inner, each)
    if shape.has_quoted_numbers and form != "BIGINT":
        check += f" AND regexp_full_match({text}, '{NUMBER_PATTERN}')"
    return f"coalesce({check}, {text} IS NULL)"


def has_no_underflow(text: str, document: str) -> str:
    """DuckDB's parser turns a number that is too small for a double into 0.0."""
    return f"CASE WHEN contains({text}, '0.0') THEN NOT {_has_tiny(document)} ELSE true END"


def _has_tiny(document: str) -> str:
    return f"regexp_matches({document}, '[0-9][eE]-[0-9]{{3}}')"


def all_of(checks: Iterable[str]) -> str:
    return " AND ".join(check for check in checks if check != "true") or "true"


def _all(values: str, name: str, check: str) -> str:
    return f"len(list_filter({values}, lambda {name}: NOT ({check}))) = 0"


def has_only_doubles(document: str) -> str:
    """Whether each long number in the text is an integer, or the shortest text of a double."""
    numbers = f"regexp_extract_all({document}, '[0-9][0-9.]{{{_LONG_RUN - 1},}}([eE][-+]?[0-9]+)?')"
    check = "regexp_full_match(n, '[0-9]+') OR CAST(TRY_CAST(n AS DOUBLE) AS VARCHAR) IS NOT DISTINCT FROM n"
    return _all(numbers, "n", check)


def rows_with_long_numbers(documents: BinaryColumn) -> NDArray[np.bool_]:
    """The rows with 16 digits and points in succession. DuckDB's parser may round such a number and give no sign."""
    found = np.zeros(len(documents.is_present), np.bool_)
    for start in range(0, len(documents.data), _SCAN_BYTES):
        is_digit = documents.data[start : start + _SCAN_BYTES + _LONG_RUN] - np.uint8(ord(".")) < 12  # . / 0-9
        if not (is_digit[: len(is_digit) // 8 * 8].view(np.uint64) == _EIGHT_TRUE).any():
            continue  # each run of 16 covers an aligned word
        for width in (1, 2, 4, 8):
            is_digit = is_digit[:-width] & is_digit[width:]
        if is_digit.any():
            found[np.searchsorted(documents.bounds, np.flatnonzero(is_digit) + start, side="right") - 1] = True
    return found
