"""KSQL's functions for strings, bytes, regular expressions, JSON and URLs."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.ksql.casts import refusal_at, string_literal
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.signatures import duckdb_refusal

_JSON_STEP: Final = re.compile(r"""\.([^.\[\]"*\\]+)|\[([0-9]{1,9})\]|\["([^"\\]+)"\]|\['([^'"\\]+)'\]""")
_ENCODINGS: Final = {
    "utf8": ("encode({})", "decode({})"),
    "hex": ("unhex({})", "hex({})"),
    "base64": ("from_base64({})", "to_base64({})"),
}
_URL: Final = (
    r"^(?:([^:/?#]+):)?(?://(?:[^/?#@]*@)?(\[[^\]]*\]|[^/?#:]*)(?::([0-9]*))?)?([^?#]*)(?:\?([^#]*))?(?:#(.*))?"
)
_URL_GROUPS: Final = {"PROTOCOL": 1, "HOST": 2, "PORT": 3, "PATH": 4, "QUERY": 5, "FRAGMENT": 6}


def _checked_pattern(pattern: SqlExpression) -> str:
    text = string_literal(pattern)
    if text is not None and (reason := duckdb_refusal("SELECT regexp_matches('', ?)", text)):
        hint = "Regular expressions have RE2's syntax, without lookaround and backreferences."
        raise refusal_at(pattern, f"The regular expression is not valid: {reason}.", hint)
    return pattern.sql


def _checked_group(pattern: SqlExpression, group: SqlExpression | None) -> str:
    if group is not None and not re.fullmatch("[0-9]", group.sql):
        raise refusal_at(group, "A capture group number must be a constant from 0 to 9.")
    number = "0" if group is None else group.sql
    text = string_literal(pattern)
    probe = f"SELECT regexp_extract_all('', '(?:' || ? || ')|', {number})"
    if text is not None and number != "0" and duckdb_refusal(probe, text):
        raise refusal_at(group or pattern, f"The regular expression has no capture group {number}.")
    return number


def _extract_all(pattern: SqlExpression, text: SqlExpression, group: SqlExpression | None = None) -> str:
    return f"regexp_extract_all({text.sql}, {_checked_pattern(pattern)}, {_checked_group(pattern, group)})"


def _regexp_replace(text: SqlExpression, pattern: SqlExpression, replacement: SqlExpression) -> str:
    r"""Java writes a group as $1 and a dollar as \$. RE2 writes them as \1 and $."""

    def convert(found: re.Match[str]) -> str:
        if found[2]:
            return "\\" + _checked_group(pattern, replacement._replace(sql=found[2]))
        if found[1] is None:
            message = r"In REGEXP_REPLACE's replacement, write a group as $1, a dollar as \$, a backslash as \\."
            raise refusal_at(replacement, message)
        return "\\\\" if found[1] == "\\" else found[1]

    checked = _checked_pattern(pattern)
    converted = re.sub(r"\\(.)|\$([0-9])|[$\\]", convert, string_literal(replacement) or "", flags=re.DOTALL)
    return f"regexp_replace({text.sql}, {checked}, {quote_text(converted)}, 'g')"


def _extract_json_field(text: SqlExpression, path: SqlExpression) -> str:
    written = string_literal(path) or ""
    steps = list(_JSON_STEP.finditer(written))
    if written != "$" + "".join(step.group() for step in steps):
        hint = "Write the JSON path like '$.items[0].name'."
        raise refusal_at(path, f"The JSON path {written[:80]!r} is not supported.", hint)
    converted = "".join(f"[{step[2]}]" if step[2] else f'."{step[1] or step[3] or step[4]}"' for step in steps)
    return f"json_extract_string(TRY_CAST({text.sql} AS JSON), {quote_text('$' + converted)})"


def _recoding(direction: int) -> Callable[[SqlExpression, SqlExpression], str]:
    def sql(value: SqlExpression, encoding: SqlExpression) -> str:
        name = (string_literal(encoding) or "").lower()
        if name not in _ENCODINGS:
            hint = "Use the encoding 'utf8', 'hex' or 'base64'."
            raise refusal_at(encoding, f"The encoding {name!r} is not supported.", hint)
        return _ENCODINGS[name][direction].format(value.sql)

    return sql


def _masked(text: str, masks: tuple[SqlExpression, ...]) -> str:
    """`masks`: for upper case, lower case, digits and all else. NULL leaves those characters as they are."""
    upper, lower, digit, other = [mask.sql for mask in masks] or ["'X'", "'x'", "'n'", "'-'"]
    tests = {r"\p{Lu}": upper, r"\p{Ll}": lower, r"\p{Nd}": digit}
    branches = " ".join(f"WHEN regexp_matches(_c, '{pattern}') THEN {mask}" for pattern, mask in tests.items())
    character = f"coalesce(left(CASE WHEN _c = '' THEN '' {branches} ELSE {other} END, 1), _c)"
    return f"array_to_string(list_transform(string_split({text}, ''), lambda _c: {character}), '')"


def _partial_mask(*, counts_from_left: bool, masks_left: bool) -> list[Form]:
    def sql(text: SqlExpression, count: SqlExpression, *masks: SqlExpression) -> str:
        # A negative count gives null, so that no text is shown unmasked by mistake.
        length = f"CASE WHEN {count.sql} >= 0 THEN CAST({count.sql} AS BIGINT) END"
        cut = length if counts_from_left else f"length(_s) - length(right(_s, {length}))"
        left, right = f"left(_s, {cut})", f"substring(_s, {cut} + 1)"
        joined = f"{_masked(left, masks)} || {right}" if masks_left else f"{left} || {_masked(right, masks)}"
        return f"list_transform([{text.sql}], lambda _s: {joined})[1]"

    return [Form("STRING INT" + masks, "VARCHAR", sql) for masks in ("", " STRING" * 4)]


def _url_part(part: str) -> list[Form]:
    def sql(url: SqlExpression) -> str:
        found = f"regexp_extract({url.sql}, {quote_text(_URL)}, {_URL_GROUPS[part]})"
        found = found if _URL_GROUPS[part] < _URL_GROUPS["PATH"] else f"url_decode({found})"
        return found if part == "PATH" else f"nullif({found}, '')"

    return [Form("STRING", "INTEGER" if part == "PORT" else "VARCHAR", sql)]


_START: Final = "CASE WHEN {1} < 0 AND {1} < -length({0}) OR {1} = 0 THEN 1 ELSE {1} END"
_PADDED: Final = "pad({0}, CASE WHEN {1} >= 0 THEN {1} END, nullif({2}, ''))"
_INITCAP: Final = (
    r"array_to_string(list_transform(regexp_extract_all({0}, '\s+|\S+'),"
    " lambda _w: upper(left(_w, 1)) || lower(substring(_w, 2))), '')"
)
_PARAMETER: Final = (
    "list_transform(list_filter(string_split(regexp_extract({0}, '^[^?#]*[?]([^#]*)', 1), '&'),"
    " lambda _p: starts_with(_p, {1} || '=')), lambda _p: url_decode(substring(_p, length({1}) + 2)))[1]"
)

TEXT_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "UCASE": [Form("STRING", "VARCHAR", "upper({0})")],
    "LCASE": [Form("STRING", "VARCHAR", "lower({0})")],
    "INITCAP": [Form("STRING", "VARCHAR", _INITCAP)],
    "TRIM": [Form("STRING", "VARCHAR", r"regexp_replace({0}, '^[\x00-\x20]+|[\x00-\x20]+$', '', 'g')")],
    "LEN": [Form("STRING", "INTEGER", "length({0})"), Form("BYTES", "INTEGER", "octet_length({0})")],
    "CONCAT": [Form("STRING...", "VARCHAR", "concat({all})")],
    "CONCAT_WS": [Form("STRING STRING...", "VARCHAR", "concat_ws({all})")],
    "SUBSTRING": [
        Form("STRING INT", "VARCHAR", f"substring({{0}}, {_START})"),
        Form("STRING INT INT", "VARCHAR", f"substring({{0}}, {_START}, CASE WHEN {{2}} < 0 THEN 0 ELSE {{2}} END)"),
    ],
    "REPLACE": [Form("STRING STRING STRING", "VARCHAR", "replace({all})")],
    "INSTR": [Form("STRING STRING", "INTEGER", "coalesce(instr({all}), 0)")],
    "LPAD": [Form("STRING INT STRING", "VARCHAR", "l" + _PADDED)],
    "RPAD": [Form("STRING INT STRING", "VARCHAR", "r" + _PADDED)],
    "CHR": [Form("INT", "VARCHAR", "chr({0})")],
    "SPLIT": [Form("STRING STRING", "VARCHAR[]", "CASE WHEN {1} IS NOT NULL THEN string_split({all}) END")],
    "REGEXP_EXTRACT": [
        Form("STRING STRING" + group, "VARCHAR", lambda *arguments: _extract_all(*arguments) + "[1]")
        for group in ("", " INT")
    ],
    "REGEXP_EXTRACT_ALL": [Form("STRING STRING" + group, "VARCHAR[]", _extract_all) for group in ("", " INT")],
    "REGEXP_REPLACE": [Form("STRING STRING LITERAL", "VARCHAR", _regexp_replace)],
    "REGEXP_SPLIT_TO_ARRAY": [
        Form("STRING STRING", "VARCHAR[]", lambda text, by: f"string_split_regex({text.sql}, {_checked_pattern(by)})")
    ],
    "MASK": [
        Form("STRING" + masks, "VARCHAR", lambda text, *masks: _masked(text.sql, masks))
        for masks in ("", " STRING" * 4)
    ],
    "MASK_LEFT": _partial_mask(counts_from_left=True, masks_left=True),
    "MASK_RIGHT": _partial_mask(counts_from_left=False, masks_left=False),
    "MASK_KEEP_LEFT": _partial_mask(counts_from_left=True, masks_left=False),
    "MASK_KEEP_RIGHT": _partial_mask(counts_from_left=False, masks_left=True),
    "TO_BYTES": [Form("STRING LITERAL", "BLOB", _recoding(0))],
    "FROM_BYTES": [Form("BYTES LITERAL", "VARCHAR", _recoding(1))],
    "EXTRACTJSONFIELD": [Form("STRING LITERAL", "VARCHAR", _extract_json_field)],
    "IS_JSON_STRING": [Form("STRING", "BOOLEAN", "coalesce(json_valid({0}), false)")],
    "JSON_ARRAY_LENGTH": [
        Form("STRING", "INTEGER", "CASE WHEN json_type({0}) = 'ARRAY' THEN json_array_length({0}) END")
    ],
    "JSON_KEYS": [Form("STRING", "VARCHAR[]", "CASE WHEN json_type({0}) = 'OBJECT' THEN json_keys({0}) END")],
    "TO_JSON_STRING": [Form("ANY", "VARCHAR", "coalesce(CAST(to_json({0}) AS VARCHAR), 'null')")],
    **{f"URL_EXTRACT_{part}": _url_part(part) for part in _URL_GROUPS},
    "URL_EXTRACT_PARAMETER": [Form("STRING STRING", "VARCHAR", _PARAMETER)],
    "URL_ENCODE_PARAM": [Form("STRING", "VARCHAR", "replace(url_encode({0}), '%20', '+')")],
    "URL_DECODE_PARAM": [Form("STRING", "VARCHAR", "url_decode(replace({0}, '+', ' '))")],
}
