"""KSQL's functions for JSON in strings.

DuckDB reads a fraction as a DOUBLE, and would turn 1.50 into 1.5. So a document's fractions are first turned into
strings that start with a noncharacter, and are restored in the result.

Unlike in ksqlDB, the functions take the first value of a repeated key, and keep exponents as written.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.expression_text import filled, once, unless
from logctl.services.sql.model.ksql.array_functions import map_of
from logctl.services.sql.model.ksql.casts import refusal_at, string_literal
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.type_rules import INTEGER_TYPES, NULL_TYPE
from logctl.services.sql.model.ksql.value_texts import json_text

_STRING: Final = r'"(?:[^"\\]|\\.)*"'
_MARK: Final = "\ufdd0"
_STEP: Final = r"""\.([^.\[\]"*\\]+)|\[(-?\w+)\]|\["((?:[^"\\]|\\["\\])*)"\]|\['([^'"\\]+)'\]"""
_PATH: Final = rf"\$(?:{_STEP})*"
_FIRST_VALUE: Final = (
    rf"left({{0}}, list_reduce(regexp_extract_all({{0}}, '{_STRING}|\s+|[\w.+-]+|.'),"
    " lambda _s, _t: CASE WHEN _s[2] > 0 AND _s[1] = 0 THEN _s"
    " ELSE [_s[1] + CASE WHEN _t IN ('[', '{{') THEN 1 WHEN _t IN (']', '}}') THEN -1 ELSE 0 END, _s[2] + length(_t)]"
    " END, CAST([0, 0] AS BIGINT[]))[2])"
)
_EXTENSION: Final = r"'(?i),\s*[\]}}]|nan|inf'"  # DuckDB also accepts NaN and a comma after the last item
_IS_STANDARD: Final = (
    f"CASE WHEN regexp_matches({{0}}, {_EXTENSION}) THEN json_valid({{0}})"
    f" AND NOT regexp_matches(regexp_replace({{0}}, '{_STRING}', '0', 'g'), {_EXTENSION}) ELSE json_valid({{0}}) END"
)
_LOSES_DIGITS: Final = r"regexp_matches({0}, '\.\d+0\b|\.0000|\d[eE][+-]?\d+\s*($|[,\]}}])|[\d.]{{17}}')"


def _valid(text: str) -> str:
    """Return the first JSON value in the text, or null. As in Java, the text after that value is ignored."""

    def first(value: str) -> str:
        start = filled(_FIRST_VALUE, f"regexp_replace({value}, '^\\s+', '')")
        return f"CASE WHEN json_valid({value}) THEN {value} ELSE {start} END"

    return filled(f"CASE WHEN {_IS_STANDARD} THEN {{0}} END", once(text, first))


def _protected(document: str) -> str:
    fraction = r"-?\d+(?:\.\d+(?:[eE][+-]?\d+)?|[eE][+-]?\d+)"
    marked = f"regexp_replace({{0}}, '({_STRING})|({fraction})', '\\1\x01\\2\x02', 'g')"
    quoted = f"replace(replace(replace({marked}, '\x01\x02', ''), '\x01', '\"{_MARK}'), '\x02', '\"')"
    return filled(f"CASE WHEN {_LOSES_DIGITS} THEN {quoted} ELSE {{0}} END", document)


def _restored(json: str) -> str:
    return f"""regexp_replace(CAST({json} AS VARCHAR), '"{_MARK}([^"]*)"', '\\1', 'g')"""


def _content(json: str) -> str:
    """Return a JSON string without its quotes, and any other value as JSON."""
    return filled("CASE WHEN starts_with({0}, '\"') THEN json_extract_string({0}, '$') ELSE {0} END", json)


def _document(text: SqlExpression) -> str:
    """Return the document with protected fractions. Text that is not JSON fails the row, unless it is blank."""

    def checked(value: str, document: str) -> str:
        return unless(f"{document} IS NULL AND trim({value}) <> ''", _protected(document), "the text is not JSON")

    return once(text.sql, lambda value: once(_valid(value), lambda document: checked(value, document)))


def _pointer(path: SqlExpression) -> str:
    """Return the path as a JSON pointer, in which a number names both an element and a field."""
    written = string_literal(path)
    if written is None:
        step = f"regexp_replace(regexp_replace(_p, {quote_text(_STEP)}, '\\1\\2\\3\\4'), '\\\\(.)', '\\1', 'g')"
        escaped = f"replace(replace({step}, '~', '~0'), '/', '~1')"
        steps = f"list_transform(regexp_extract_all({{0}}, {quote_text(_STEP)}), lambda _p: '/' || {escaped})"
        pointer = f"CASE WHEN {{0}} = '$' THEN '$' ELSE array_to_string({steps}, '') END"
        return filled(unless(f"NOT regexp_full_match({{0}}, {quote_text(_PATH)})", pointer, "bad JSON path"), path.sql)
    if not re.fullmatch(_PATH, written):
        hint = "Write the JSON path like '$.items[0].name'."
        raise refusal_at(path, f"The JSON path {written[:80]!r} is not supported.", hint)
    names = (re.sub(r"\\(.)", r"\1", "".join(groups)) for groups in re.findall(_STEP, written))
    return quote_text("".join("/" + name.replace("~", "~0").replace("/", "~1") for name in names) or "$")


def _extract_field(text: SqlExpression, path: SqlExpression) -> str:
    """Most documents are valid and most fields hold no fraction, so the document is rewritten only for the others."""

    def field(value: str, pointer: str) -> str:
        exact = _restored(f"json_extract({_protected(_valid(value))}, {pointer})")
        plain = f"CAST(json_extract(TRY_CAST({value} AS JSON), {pointer}) AS VARCHAR)"
        has_fraction = f"""regexp_matches({{0}}, '^([^"].*)?[0-9][.e]') AND {_LOSES_DIGITS.replace("{0}", "{1}")}"""
        needs_rewriting = f"CASE WHEN {{0}} IS NULL THEN NOT json_valid({{1}}) ELSE {has_fraction} END"
        return filled(f"CASE WHEN {needs_rewriting} THEN {{2}} ELSE {{0}} END", plain, value, exact)

    return _content(once(text.sql, lambda value: once(_pointer(path), lambda pointer: field(value, pointer))))


def _items(document: str) -> str:
    return f"CAST(json_extract({document}, '$[*]') AS VARCHAR[])"


def _members(document: str) -> str:
    """Return the keys of an object with their values as JSON."""
    pairs = "list_zip(json_keys({0}), CAST(json_extract({0}, '$.*') AS VARCHAR[]))"
    return filled(f"list_transform({pairs}, lambda _m: struct_pack(key := _m[1], value := _m[2]))", document)


def _of_type(json_type: str, text: SqlExpression, template: str) -> str:
    return filled(f"CASE WHEN json_type({{0}}) = '{json_type}' THEN {template} END", _document(text))


def _records(text: SqlExpression) -> str:
    entry = f"struct_pack(key := _r.key, value := {_content(_restored('_r.value'))})"
    return _of_type("OBJECT", text, map_of(f"list_transform({_members('{0}')}, lambda _r: {entry})"))


def _concat(*texts: SqlExpression) -> str:
    """Objects are merged. If any value is no object, all are joined into an array."""

    def joined(documents: str) -> str:
        members = map_of(f"flatten(list_transform({documents}, lambda _d: {_members('_d')}))")
        pairs = (
            f"list_transform(map_entries({members}), lambda _m: CAST(to_json(_m.key) AS VARCHAR) || ':' || _m.value)"
        )
        elements = f"if(json_type(_d) = 'ARRAY', {_items('_d')}, [CAST(json(_d) AS VARCHAR)])"
        return (
            f"CASE WHEN list_position({documents}, NULL) IS NOT NULL THEN NULL"
            f" WHEN len({documents}) = 1 THEN CAST(json({documents}[1]) AS VARCHAR)"
            f" WHEN len(list_filter({documents}, lambda _d: json_type(_d) <> 'OBJECT')) = 0"
            f" THEN '{{' || array_to_string({pairs}, ',') || '}}'"
            f" ELSE '[' || array_to_string(flatten(list_transform({documents}, lambda _d: {elements})), ',') || ']' END"
        )

    document = _document(SqlExpression("_j", "VARCHAR"))
    return _restored(once(f"list_transform([{', '.join(text.sql for text in texts)}], lambda _j: {document})", joined))


def _array_contains(text: SqlExpression, value: SqlExpression) -> str:
    """An element matches only a value of its own kind: 1 does not match 1.0 or '1'."""
    tests = {
        **dict.fromkeys(INTEGER_TYPES, "_i = CAST({0} AS VARCHAR)"),
        "BOOLEAN": "_i = CAST({0} AS VARCHAR)",
        "DOUBLE": "regexp_matches(_i, '[.e]') AND TRY_CAST(_i AS DOUBLE) = {0}",
        "VARCHAR": "_i = CAST(to_json({0}) AS VARCHAR)",
    }
    test = "if({0} IS NULL, _i = 'null', " + tests.get(value.type, "false") + ")"
    sought = "CAST(NULL AS INTEGER)" if value.type == NULL_TYPE else value.sql
    matches = filled(f"list_filter({{1}}, lambda _i: {test})", sought, f"coalesce({_items(_valid('_j'))}, [])")
    return f"list_transform([{text.sql}], lambda _j: CASE WHEN _j IS NOT NULL THEN len({matches}) > 0 END)[1]"


def _json_items(text: SqlExpression) -> str:
    items = f"list_transform({_items('{0}')}, lambda _i: {_restored('_i')})"
    return filled(unless("json_type({0}) <> 'ARRAY'", items, "the text is no JSON array"), _document(text))


JSON_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "EXTRACTJSONFIELD": [Form("STRING STRING", "VARCHAR", _extract_field)],
    "IS_JSON_STRING": [Form("STRING", "BOOLEAN", lambda text: f"{_valid(text.sql)} IS NOT NULL")],
    "JSON_ARRAY_CONTAINS": [Form("STRING ANY", "BOOLEAN", _array_contains)],
    "JSON_ARRAY_LENGTH": [Form("STRING", "INTEGER", lambda text: _of_type("ARRAY", text, "json_array_length({0})"))],
    "JSON_CONCAT": [Form("STRING...", "VARCHAR", _concat)],
    "JSON_ITEMS": [Form("STRING", "VARCHAR[]", _json_items)],
    "JSON_KEYS": [Form("STRING", "VARCHAR[]", lambda text: _of_type("OBJECT", text, "json_keys({0})"))],
    "JSON_RECORDS": [Form("STRING", "MAP(VARCHAR, VARCHAR)", _records)],
    "TO_JSON_STRING": [
        Form("ANY", "VARCHAR", lambda rules, value: json_text(value.sql, value.type, rules), takes_rules=True)
    ],
}
