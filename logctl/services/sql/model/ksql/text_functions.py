"""KSQL's functions for strings, regular expressions and URLs. Some of them also take bytes."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.expression_text import filled, once, unless
from logctl.services.sql.model.ksql.array_functions import map_of
from logctl.services.sql.model.ksql.casts import TRIMMED, refusal_at, string_literal
from logctl.services.sql.model.ksql.regular_expressions import re2_pattern
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.signatures import MAX_BUILT_LENGTH, duckdb_refusal
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form

URL_PATTERN: Final = (
    r"^(?:([^:/?#]+):)?(?://(?:[^/?#@]*@)?(\[[^\]]*\]|[^/?#:]*)(?::([0-9]*))?)?([^?#]*)(?:\?([^#]*))?(?:#(.*))?"
)
URL_GROUPS: Final = {"PROTOCOL": 1, "HOST": 2, "PORT": 3, "PATH": 4, "QUERY": 5, "FRAGMENT": 6}
_BAD_ESCAPE: Final = "%(?:.?$|[^0-9a-fA-F]|.[^0-9a-fA-F])"
_BAD_URL: Final = rf'[\x00-\x20"<>\\^`{{|}}]|#.*#|^[^:/?#]*:(?://)?$|^(?:[^a-zA-Z/?#][^/?#]*)?:|{_BAD_ESCAPE}'
_OPAQUE_URL: Final = "^[^:/?#]+:[^/]"  # such as mailto:a@example.org
PARTIAL_MASKS: Final = ("MASK_LEFT", "MASK_RIGHT", "MASK_KEEP_LEFT", "MASK_KEEP_RIGHT")
_REPLACEMENT_PART: Final = r"\\.|\$[0-9]|."


def _checked_pattern(rules: QueryRules, pattern: SqlExpression) -> str:
    if (written := string_literal(pattern)) is None:
        return pattern.sql
    text, _, has_class_operators = re2_pattern(written)
    if has_class_operators and not rules.keeps(FormerRule.RE2_CLASSES):
        message = "Nested character classes and their intersection with && are not supported."
        raise refusal_at(
            pattern, message, r"List the characters in one class. Write [ as \[, and [:alpha:] as \p{Alpha}."
        )
    if reason := duckdb_refusal("SELECT regexp_matches('', ?)", text):
        hint = "Regular expressions have RE2's syntax, without lookaround and backreferences."
        raise refusal_at(pattern, f"The regular expression is not valid: {reason}.", hint)
    return pattern.sql if text == written else quote_text(text)


def _extract_all(
    rules: QueryRules, pattern: SqlExpression, text: SqlExpression, group: SqlExpression | None = None
) -> str:
    """A group that the pattern lacks gives null."""
    if group is None:
        return f"regexp_extract_all({text.sql}, {_checked_pattern(rules, pattern)})"
    has_group = "{2} >= 0 AND try(regexp_extract_all('', '(?:' || {1} || ')|', {2})) IS NOT NULL"
    template = f"CASE WHEN {has_group} THEN regexp_extract_all({{0}}, {{1}}, {{2}}) END"
    return filled(template, text.sql, _checked_pattern(rules, pattern), group.sql)


def _regexp_replace(rules: QueryRules, text: SqlExpression, pattern: SqlExpression, replacement: SqlExpression) -> str:
    r"""Java writes a group as $1 or ${name}, and a dollar as \$. RE2 writes them as \1 and $."""
    checked, written = _checked_pattern(rules, pattern), string_literal(replacement)
    regex = None if (literal := string_literal(pattern)) is None else re2_pattern(literal)

    def convert(match: re.Match[str]) -> str:
        part, probe = match[0], f"SELECT regexp_extract_all('', '(?:' || ? || ')|', {match[0][1:]})"
        if part in "$\\":
            message = r"In REGEXP_REPLACE's replacement, write a group as $1, a dollar as \$, a backslash as \\."
            raise refusal_at(replacement, message)
        if part[0] != "$":
            return part if part == "\\\\" else part[-1]
        if part[1] == "{":
            if regex is None or (number := regex.groups.get(part[2:-1], 10)) > 9:
                raise refusal_at(replacement, f"{part} must name one of the first 9 groups of a literal pattern.")
            return f"\\{number}"
        if regex is not None and duckdb_refusal(probe, regex.text):
            raise refusal_at(replacement, f"The regular expression has no capture group {part[1]}.")
        return "\\" + part[1]

    if written is None:
        part = r"CASE WHEN _p = '\\' THEN _p WHEN starts_with(_p, '$') THEN '\' || _p[2] ELSE right(_p, 1) END"
        part = unless(r"_p IN ('$', '\')", part, "the replacement is not valid")
        parts = f"regexp_extract_all({replacement.sql}, {quote_text('(?s)' + _REPLACEMENT_PART)})"
        converted = f"array_to_string(list_transform({parts}, lambda _p: {part}), '')"
    else:
        converted = quote_text(re.sub(rf"(?s)\$\{{\w+\}}|{_REPLACEMENT_PART}", convert, written))
    return f"regexp_replace({text.sql}, {checked}, {converted}, 'g')"


def _regexp_split(rules: QueryRules, text: SqlExpression, pattern: SqlExpression) -> str:
    """If the pattern matches the empty string, the empty parts at the end are dropped, as in Java."""
    parts = "string_split_regex({0}, {1})"
    trimmed = (
        f"list_transform([{parts}], lambda _a: list_filter(_a, lambda _e, _i: array_to_string(_a[_i:], '') <> ''))[1]"
    )
    template = (
        f"CASE WHEN {{1}} IS NULL THEN NULL WHEN {{0}} = '' THEN [''] WHEN regexp_full_match('', {{1}}) THEN {trimmed}"
        f" ELSE {parts} END"
    )
    return filled(template, text.sql, _checked_pattern(rules, pattern))


def _split_to_map(text: SqlExpression, between_entries: SqlExpression, in_entry: SqlExpression) -> str:
    entries = (
        "CASE WHEN {1} <> '' AND {2} <> '' AND {1} <> {2} THEN list_transform(list_filter(string_split({0}, {1}),"
        " lambda _p: contains(_p, {2})), lambda _p: struct_pack(key := split_part(_p, {2}, 1),"
        " value := split_part(_p, {2}, 2))) END"
    )
    return map_of(filled(entries, text.sql, between_entries.sql, in_entry.sql))


def masked(text: str, masks: Sequence[str]) -> str:
    """`masks`: for upper case, lower case, digits and all else. NULL leaves those characters as they are."""
    upper, lower, digit, other = masks or ["'X'", "'x'", "'n'", "'-'"]
    tests = {r"\p{Lu}": upper, r"\p{Ll}": lower, r"\p{Nd}": digit}
    branches = " ".join(f"WHEN regexp_matches(_c, '{pattern}') THEN {mask}" for pattern, mask in tests.items())
    character = f"coalesce(CASE WHEN _c = '' THEN '' {branches} ELSE {other} END, _c)"
    return f"array_to_string(list_transform(string_split({text}, ''), lambda _c: {character}), '')"


def _checked_mask(text: str, masks: Sequence[SqlExpression]) -> str:
    sql = masked(text, [mask.sql for mask in masks])
    is_invalid = " OR ".join(f"length({mask.sql}) <> 1" for mask in masks)
    return unless(is_invalid, sql, "a mask must be one character") if masks else sql


def partly_masked(name: str, mask: Callable[[str, Sequence[SqlExpression]], str]) -> Callable[..., str]:
    """Return the function that writes a call of one of PARTIAL_MASKS."""
    counts_from_left, masks_left = name.endswith("LEFT"), name in ("MASK_LEFT", "MASK_KEEP_RIGHT")

    def sql(text: SqlExpression, count: SqlExpression, *masks: SqlExpression) -> str:
        # A negative count gives null, so that no text is shown unmasked by mistake.
        length = f"CASE WHEN {count.sql} >= 0 THEN CAST({count.sql} AS BIGINT) END"
        cut = length if counts_from_left else f"length(_s) - length(right(_s, {length}))"
        left, right = f"left(_s, {cut})", f"substring(_s, {cut} + 1)"
        joined = f"{mask(left, masks)} || {right}" if masks_left else f"{left} || {mask(right, masks)}"
        return f"list_transform([{text.sql}], lambda _s: {joined})[1]"

    return sql


def _url_part(url: str, part: str) -> str:
    """A text that Java does not accept as a URI fails the row."""

    def extract(name: str) -> str:
        def group(part: str) -> str:
            return f"regexp_extract_all({name}, {quote_text(URL_PATTERN)}, {URL_GROUPS[part]})[1]"

        value = f"nullif({group(part)}, '')" if URL_GROUPS[part] < URL_GROUPS["PATH"] else f"url_decode({group(part)})"
        if part in ("HOST", "PORT"):
            value = rf"CASE WHEN regexp_full_match({group('HOST')}, '[A-Za-z0-9.-]+|\[.*') THEN {value} END"
        elif part in ("PATH", "QUERY"):
            value = f"CASE WHEN NOT regexp_matches({name}, '{_OPAQUE_URL}') THEN {value} END"
        return unless(f"regexp_matches({name}, {quote_text(_BAD_URL)})", value, "the text is no URL")

    return once(url, extract)


def _url_function(part: str) -> list[Form]:
    return [Form("STRING", "INTEGER" if part == "PORT" else "VARCHAR", lambda url: _url_part(url.sql, part))]


def _url_parameter(url: SqlExpression, name: SqlExpression) -> str:
    pairs = "list_filter(string_split({0}, '&'), lambda _p: split_part(_p, '=', 1) = {1})"
    return filled(f"regexp_replace({pairs}[1], '^[^=]*=?', '')", _url_part(url.sql, "QUERY"), name.sql)


def _substring(length: str, value: str, scale: int = 1) -> tuple[str, str]:
    """Return the templates without and with a length. `scale`: the characters of `value` for each position."""
    start = f"CASE WHEN {{1}} < 0 THEN greatest({length} + {{1}}, 0) WHEN {{1}} = 0 THEN 0 ELSE {{1}} - 1 END"
    start = f"CAST({start} AS BIGINT) * {scale} + 1"
    count = f"CAST(CASE WHEN {{2}} < 0 THEN 0 ELSE {{2}} END AS BIGINT) * {scale}"
    return f"substring({value}, {start})", f"substring({value}, {start}, {count})"


def _padding(function: str) -> list[Form]:
    def template(text: str, length: str, padding: str) -> str:
        checked = unless(f"{{1}} > {MAX_BUILT_LENGTH}", length, "the result is too long")
        return f"{function}({text}, CASE WHEN {{1}} >= 0 THEN {checked} END, nullif({padding}, ''))"

    return [
        Form("STRING INT STRING", "VARCHAR", template("{0}", "{1}", "{2}")),
        Form("BYTES INT BYTES", "BLOB", f"unhex({template('hex({0})', '{1} * 2', 'hex({2})')})"),
    ]


def _joined_bytes(function: str) -> Form:
    parameters = "BYTES BYTES..." if function == "concat_ws" else "BYTES..."
    return Form(
        parameters, "BLOB", lambda *parts: f"unhex({function}({', '.join(f'hex({part.sql})' for part in parts)}))"
    )


def _element(number: SqlExpression, *texts: SqlExpression) -> str:
    return filled("CASE WHEN {0} > 0 THEN {1}[{0}] END", number.sql, f"[{', '.join(text.sql for text in texts)}]")


def _position(sought: SqlExpression, *texts: SqlExpression) -> str:
    template = "coalesce(CASE WHEN {0} IS NOT NULL THEN list_position({1}, {0}) END, 0)"
    return filled(template, sought.sql, f"[{', '.join(text.sql for text in texts)}]")


_UPPER: Final = "upper(replace({0}, 'ß', 'SS'))"
_INITCAP: Final = (
    r"array_to_string(list_transform(regexp_extract_all(lower({0}), '\S+\s*'), lambda _w: upper(_w[1]) || _w[2:]), '')"
)
_REPLACE: Final = (
    "CASE WHEN {1} = '' THEN {2} || array_to_string(list_transform(regexp_extract_all({0}, '(?s).'),"
    " lambda _c: _c || {2}), '') ELSE replace({0}, {1}, {2}) END"
)
_MATCHES: Final = "list_filter(range(1, length({0}) + 1), lambda _i: substring({0}, _i, length({1})) = {1} AND "
_INSTR: Final = (
    f"coalesce(CASE WHEN {{2}} > 0 AND {{3}} > 0 THEN {_MATCHES}_i >= {{2}})[{{3}}]"
    f" WHEN {{2}} < 0 AND {{3}} > 0 THEN {_MATCHES}_i + length({{1}}) - 2 <= length({{0}}) + {{2}})[-{{3}}] END, 0)"
)
_ESCAPED_CHARACTERS: Final = (  # JSON has Java's escapes
    r"""CASE WHEN starts_with({0}, '\u') AND length({0}) >= 6 THEN json_extract_string('"' || {0} || '"', '$') END"""
)
_SPACED_HEX: Final = r"regexp_replace(hex({}), '..', '\0 ', 'g')"
_SPLIT_BYTES: Final = (
    "list_transform(CASE WHEN {1} IS NULL THEN NULL WHEN octet_length({0}) = 0 THEN ['']"
    " WHEN octet_length({1}) = 0 THEN regexp_extract_all(hex({0}), '..')"
    f" ELSE string_split({_SPACED_HEX.format('{0}')}, {_SPACED_HEX.format('{1}')}) END,"
    " lambda _h: unhex(replace(_h, ' ', '')))"
)
_SPLIT: Final = "CASE WHEN {1} IS NULL THEN NULL WHEN {0} = '' THEN [''] ELSE string_split({0}, {1}) END"
_URL_ENCODED: Final = "replace(replace(replace(url_encode({0}), '%20', '+'), '%2A', '*'), '~', '%7E')"
_URL_DECODED: Final = unless(
    f"regexp_matches({{0}}, '{_BAD_ESCAPE}')", "url_decode(replace({0}, '+', ' '))", "bad escape"
)

TEXT_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "UCASE": [Form("STRING", "VARCHAR", _UPPER)],
    "LCASE": [Form("STRING", "VARCHAR", "lower({0})")],
    "INITCAP": [Form("STRING", "VARCHAR", _INITCAP)],
    "TRIM": [Form("STRING", "VARCHAR", TRIMMED)],
    "LEN": [Form("STRING", "INTEGER", "length({0})"), Form("BYTES", "INTEGER", "octet_length({0})")],
    "CONCAT": [Form("STRING...", "VARCHAR", "concat({all})"), _joined_bytes("concat")],
    "CONCAT_WS": [Form("STRING STRING...", "VARCHAR", "concat_ws({all})"), _joined_bytes("concat_ws")],
    "SUBSTRING": [
        *(Form("STRING" + " INT" * n, "VARCHAR", sql) for n, sql in enumerate(_substring("length({0})", "{0}"), 1)),
        *(
            Form("BYTES" + " INT" * n, "BLOB", f"unhex({sql})")
            for n, sql in enumerate(_substring("octet_length({0})", "hex({0})", 2), 1)
        ),
    ],
    "REPLACE": [Form("STRING STRING STRING", "VARCHAR", _REPLACE)],
    "INSTR": [
        Form("STRING STRING", "INTEGER", "coalesce(instr(nullif({0}, ''), {1}), 0)"),
        Form("STRING STRING INT", "INTEGER", _INSTR.replace("{3}", "1")),
        Form("STRING STRING INT INT", "INTEGER", _INSTR),
    ],
    "LPAD": _padding("lpad"),
    "RPAD": _padding("rpad"),
    "CHR": [Form("INT", "VARCHAR", "try(chr({0}))"), Form("STRING", "VARCHAR", _ESCAPED_CHARACTERS)],
    "ELT": [Form(parameters, "VARCHAR", _element) for parameters in ("INT", "INT STRING...")],
    "FIELD": [Form("STRING...", "INTEGER", _position)],
    "SPLIT": [Form("STRING STRING", "VARCHAR[]", _SPLIT), Form("BYTES BYTES", "BLOB[]", _SPLIT_BYTES)],
    "SPLIT_TO_MAP": [Form("STRING STRING STRING", "MAP(VARCHAR, VARCHAR)", _split_to_map)],
    "REGEXP_EXTRACT": [
        Form(
            "STRING STRING" + group, "VARCHAR", lambda *arguments: f"({_extract_all(*arguments)})[1]", takes_rules=True
        )
        for group in ("", " INT")
    ],
    "REGEXP_EXTRACT_ALL": [
        Form("STRING STRING" + group, "VARCHAR[]", _extract_all, takes_rules=True) for group in ("", " INT")
    ],
    "REGEXP_REPLACE": [Form("STRING STRING STRING", "VARCHAR", _regexp_replace, takes_rules=True)],
    "REGEXP_SPLIT_TO_ARRAY": [Form("STRING STRING", "VARCHAR[]", _regexp_split, takes_rules=True)],
    "MASK": [
        Form("STRING" + masks, "VARCHAR", lambda text, *masks: _checked_mask(text.sql, masks))
        for masks in ("", " STRING" * 4)
    ],
    **{
        name: [
            Form("STRING INT" + masks, "VARCHAR", partly_masked(name, _checked_mask)) for masks in ("", " STRING" * 4)
        ]
        for name in PARTIAL_MASKS
    },
    **{f"URL_EXTRACT_{part}": _url_function(part) for part in URL_GROUPS},
    "URL_EXTRACT_PARAMETER": [Form("STRING STRING", "VARCHAR", _url_parameter)],
    "URL_ENCODE_PARAM": [Form("STRING", "VARCHAR", _URL_ENCODED)],
    "URL_DECODE_PARAM": [Form("STRING", "VARCHAR", _URL_DECODED)],
}
