"""SQL that converts the fields of JSON documents to typed values. Pure.

DuckDB's own conversions round numbers, match names by case, and give NULL for a value of another type. So fields are
extracted as text, and only the plain form of each type is converted here. Any other form is a misfit:
`json_rewriting` then brings the document into the plain form or says why the record is unreadable.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.formats.column_types import INTEGER_BITS, ColumnType

FieldPath = tuple[str, ...]
Spellings = Mapping[FieldPath, str]
"""The name that a field has in the documents, by the declared names that lead to the field."""

LONG_NUMBER: Final = "-?(?:{}|[0-9]{{16,}}[.eE]|[0-9.]+[eE][-+]?[0-9]{{3}})".format(
    "|".join(rf"[0-9]{{{digits}}}\.[0-9]{{{16 - digits}}}" for digits in range(1, 16))
)
"""The start of a number that may lose digits in DuckDB's JSON parser, which reads it as a double."""

_DATE: Final = "[0-9]{4}-[0-9]{2}-[0-9]{2}"
_TIME: Final = r"([01][0-9]|2[0-3]):[0-9]{2}:[0-9]{2}(\.[0-9]{1,6})?"
_BASE64: Final = "([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?"
MILLISECONDS_PER_DAY: Final = 86_400_000
DAYS: Final = range(-719_162, 2_932_897)
"""The years 1 to 9999, in days since 1970."""


def extracted_fields(document: str, struct: ColumnType, spellings: Spellings, path: FieldPath = ()) -> str:
    """A STRUCT with the text of each field. The expression fails for a document that is not JSON."""
    structure = {spellings.get((*path, name), name): _text_type(member) for name, member in struct.fields()}
    return f"json_transform({document}, {quote_text(json.dumps(structure))})"


def field_texts(fields: str, struct: ColumnType) -> list[str]:
    """The members of `extracted_fields`."""
    return [f"struct_extract_at({fields}, {index + 1})" for index in range(len(struct.names))]


def has_other_spelling(document: str, fields: str, struct: ColumnType, spellings: Spellings, path: FieldPath) -> str:
    """Whether a field is missing only because the document writes its name in another case."""
    is_missing = " OR ".join(f"{text} IS NULL" for text in field_texts(fields, struct))
    spelled = ", ".join(quote_text(spellings.get((*path, name), name)) for name in struct.names)
    folded = ", ".join(f"lower({quote_text(name)})" for name in struct.names)
    others = f"list_filter(json_keys({document}), lambda k: k NOT IN ({spelled}) AND lower(k) IN ({folded}))"
    return f"CASE WHEN {is_missing} THEN len({others}) > 0 ELSE false END"


def has_long_number(document: str, fields: str, struct: ColumnType) -> str:
    """Whether a field may have lost digits. The document is searched only if a field's text could stem from a
    fraction."""
    signs = []
    for text, member in zip(field_texts(fields, struct), struct.members, strict=True):
        if member.kind in INTEGER_BITS:
            signs.append(f"contains({text}, '.')")
        elif member.kind == "VARCHAR":
            signs.append(f"{text} < ':' OR starts_with({text}, '[') OR starts_with({text}, '{{')")
        elif member.kind == "DECIMAL" or member.is_nested:
            signs.append(f"{text} IS NOT NULL")
    pattern = quote_text(rf"[:,\[]\s*{LONG_NUMBER}")
    return f"CASE WHEN {' OR '.join(signs) or 'false'} THEN regexp_matches({document}, {pattern}) ELSE false END"


def typed_value(text: str, column_type: ColumnType, spellings: Spellings, path: FieldPath, depth: int = 0) -> str:
    """The value of a text for which `is_misfit` is false. The expression never fails."""
    if not column_type.is_nested:
        return _scalar(text, column_type)
    item, member = f"item{depth}", column_type.members[0]
    parts, texts = _parts(text, column_type, spellings, path, item)
    values = [typed_value(part, of, spellings, part_path, depth + 1) for part, of, part_path in texts]
    if column_type.kind == "ARRAY":
        return parts if member.kind == "VARCHAR" else f"list_transform({parts}, lambda {item}: {values[0]})"
    if column_type.kind == "MAP":
        entry = f"{{'key': struct_extract({item}, 'key'), 'value': {values[0]}}}"
        return f"map_from_entries(list_transform({parts}, lambda {item}: {entry}))"
    fields = ", ".join(f"{quote_name(name)} := {value}" for name, value in zip(column_type.names, values, strict=True))
    return _where(f"{text} IS NOT NULL", f"list_transform({parts}, lambda {item}: struct_pack({fields}))[1]")


def is_misfit(text: str, column_type: ColumnType, spellings: Spellings, path: FieldPath, depth: int = 0) -> str:
    """Whether the text, or a part of it, is neither NULL nor in the plain form of its type."""
    if not column_type.is_nested:
        value = _scalar(text, column_type)
        return "false" if value == text else f"{text} IS NOT NULL AND {value} IS NULL"
    item = f"item{depth}"
    parts, texts = _parts(text, column_type, spellings, path, item)
    misfits = [is_misfit(part, of, spellings, part_path, depth + 1) for part, of, part_path in texts]
    if column_type.kind == "STRUCT":
        misfits += [f"NOT starts_with({text}, '{{')", has_other_spelling(text, item, column_type, spellings, path)]
    found = f"list_contains(list_transform({parts}, lambda {item}: {' OR '.join(misfits)}), true)"
    return f"CASE WHEN {text} IS NULL THEN false ELSE coalesce({found}, true) END"


def _parts(
    text: str, nested: ColumnType, spellings: Spellings, path: FieldPath, item: str
) -> tuple[str, list[tuple[str, ColumnType, FieldPath]]]:
    """A list of an array's items, a map's entries, or the one STRUCT of field texts; NULL for a text that is no array
    or map. And for the list's element `item`, the text, type and path of each value in it."""
    member = nested.members[0]
    if nested.kind == "ARRAY":
        return f"""json_transform({text}, '["{_text_type(member)}"]')""", [(item, member, path)]
    if nested.kind == "MAP":
        entries = f"""map_entries(json_transform({text}, '"MAP(VARCHAR, {_text_type(member)})"'))"""
        if nested.has_connect_form:
            entries = (
                f"CASE WHEN starts_with({text}, '[') THEN {_listed_entries(text, member, item)} ELSE {entries} END"
            )
        return entries, [(f"struct_extract({item}, 'value')", member, path)]
    fields = zip(field_texts(item, nested), nested.fields(), strict=True)
    texts = [(field, of, (*path, name)) for field, (name, of) in fields]
    return f"[{extracted_fields(text, nested, spellings, path)}]", texts


def _listed_entries(text: str, member: ColumnType, item: str) -> str:
    """The entries of a map in Connect's form; NULL if a key is missing or repeated."""
    entries = f"""json_transform({text}, '[{{"key": "VARCHAR", "value": "{_text_type(member)}"}}]')"""
    keys = f"list_transform({item}s, lambda {item}: struct_extract({item}, 'key'))"
    return f"list_filter([{entries}], lambda {item}s: list_unique({keys}) = len({item}s))[1]"


def _text_type(column_type: ColumnType) -> str:
    return "JSON" if column_type.is_nested else "VARCHAR"


def _scalar(text: str, column_type: ColumnType) -> str:
    kind, cast = column_type.kind, f"TRY_CAST({text} AS {column_type})"
    if kind == "VARCHAR":
        return text
    if kind == "BOOLEAN":
        return f"CASE {text} WHEN 'true' THEN true WHEN 'false' THEN false END"
    if kind in INTEGER_BITS:
        return _where(_matches(text, r"-?[0-9]+(\.0)?"), cast)
    if kind == "DOUBLE":
        is_plain = f"isfinite({cast}) AND NOT contains({text}, '_') OR {text} IN ('NaN', 'Infinity', '-Infinity')"
        return _where(is_plain, cast)
    if kind == "DECIMAL":
        return _where(_matches(text, rf"-?[0-9]+(\.[0-9]{{0,{column_type.scale}}}0*)?"), cast)
    if kind == "BLOB":
        return _where(_matches(text, _BASE64), f"from_base64({text})")
    return _temporal(text, kind)


def _temporal(text: str, kind: str) -> str:
    """ISO 8601, or a number: days since 1970, milliseconds since midnight, or milliseconds since 1970."""
    number = f"TRY_CAST({text} AS BIGINT)"
    if kind == "DATE":
        pattern, numbers, converted = _DATE, DAYS, f"DATE '1970-01-01' + CAST({number} AS INTEGER)"
    elif kind == "TIME":
        pattern, numbers, converted = _TIME, range(MILLISECONDS_PER_DAY), f"CAST(epoch_ms({number}) AS TIME)"
    else:
        pattern, converted = rf"{_DATE}[T ]{_TIME}(Z|\+00:00)?", f"epoch_ms({number})"
        numbers = range(DAYS.start * MILLISECONDS_PER_DAY, DAYS.stop * MILLISECONDS_PER_DAY)
    in_range = _where(f"{number} BETWEEN {numbers.start} AND {numbers.stop - 1}", converted)
    from_text = _where(f"{_matches(text, pattern)} AND {text} NOT LIKE '0000%'", f"TRY_CAST({text} AS {kind})")
    return f"CASE WHEN {_matches(text, '-?[0-9]+')} THEN {in_range} ELSE {from_text} END"


def _matches(text: str, pattern: str) -> str:
    return f"regexp_full_match({text}, {quote_text(pattern)})"


def _where(condition: str, value: str) -> str:
    return f"CASE WHEN {condition} THEN {value} END"
