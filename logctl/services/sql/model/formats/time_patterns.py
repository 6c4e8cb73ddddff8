"""Prints and parses dates and times by Java's patterns, as DuckDB expressions. Pure.

A pattern is a constant, or an expression whose text DuckDB interprets for each row by the same tables.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from string import ascii_letters
from typing import Final, Literal, NamedTuple

from logctl.common.errors import UsageError
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.expression_text import filled, once, switch, unless

TimeZone = int | str
"""A fixed offset from UTC in minutes, or the name of a time zone."""
TimeKind = Literal["TIMESTAMP", "DATE", "TIME", "LENIENT_DATE"]
"""What a text or value holds. In a LENIENT_DATE, numbers have any width and roll over, and any text may follow."""


class TimePattern(NamedTuple):
    """`text`: None unless the pattern is a constant."""

    sql: str
    text: str | None


class _Part(NamedTuple):
    """`printed`: SQL, with `{0}` for the local time and `{1}` for its offset. `field`: empty if never parsed."""

    printed: str
    field: str = ""
    regex: str = ""


_MONTHS: Final = [
    "jan(?:uary)?",
    "feb(?:ruary)?",
    "mar(?:ch)?",
    "apr(?:il)?",
    "may",
    "june?",
    "july?",
    "aug(?:ust)?",
    "sep(?:tember)?",
]
_MONTHS.extend(["oct(?:ober)?", "nov(?:ember)?", "dec(?:ember)?"])
_WEEKDAYS: Final = "(?:sun|mon|fri)(?:day)?|tue(?:sday)?|wed(?:nesday)?|thu(?:rsday)?|sat(?:urday)?"
_ZONE_NAMES: Final = {
    "America/Los_Angeles": (-480, "PST", "PDT"),
    "America/Denver": (-420, "MST", "MDT"),
    "America/Chicago": (-360, "CST", "CDT"),
    "America/New_York": (-300, "EST", "EDT"),
    "Europe/London": (0, "GMT", "BST"),
    "Europe/Paris": (60, "CET", "CEST"),
    "Europe/Berlin": (60, "CET", "CEST"),
    "Asia/Tokyo": (540, "JST", "JDT"),
}
"""The standard offset in minutes, and the abbreviations for winter and summer."""
_SATURDAY: Final = "({0} + to_days(CAST(6 - dayofweek({0}) AS INTEGER)))"  # Java's weeks start on Sunday
_OFFSET: Final = "printf('%s%02d:%02d', if({1} < 0, '-', '+'), abs({1}) // 60, abs({1}) % 60)"
_OFFSETS: Final = (
    (f"replace(replace({_OFFSET}, ':00', ''), ':', '')", r"[+-]\d\d(?:\d\d)?"),
    (f"replace({_OFFSET}, ':', '')", r"[+-]\d{4}"),
    (_OFFSET, r"[+-]\d\d:\d\d"),
)


def _numbers(letters: str, field: str, value: str, widths: tuple[int, ...] = (1, 2)) -> dict[str, _Part]:
    return {
        letter * width: _Part(f"printf('%0{width}d', {value})", field, rf"\d{{{width}}}" if width > 1 else r"\d+")
        for letter in letters
        for width in widths
    }


def _names(parts: str, code: str, field: str, regex: str) -> dict[str, _Part]:
    return dict.fromkeys(parts.split(), _Part(f"strftime({{0}}, '{code}')", field, regex))


_PARTS: Final[dict[str, _Part]] = {
    **_numbers("yu", "year", "year({0})", (1, 4)),
    **_numbers("yu", "short_year", "year({0}) % 100", (2,)),
    **_numbers("Y", "", f"year({_SATURDAY})", (1, 4)),
    **_numbers("Y", "", f"year({_SATURDAY}) % 100", (2,)),
    **_numbers("Q", "", "quarter({0})"),
    **_numbers("ML", "month", "month({0})"),
    **_names("MMM", "%b", "month_name", "|".join(_MONTHS)),
    **_names("MMMM", "%B", "month_name", "|".join(_MONTHS)),
    **_numbers("d", "day", "day({0})"),
    **_numbers("D", "day_of_year", "dayofyear({0})", (1, 3)),
    **_names("E EE EEE", "%a", "weekday", _WEEKDAYS),
    **_names("EEEE", "%A", "weekday", _WEEKDAYS),
    **_numbers("H", "hour", "hour({0})"),
    **_numbers("k", "clock_hour", "(hour({0}) + 23) % 24 + 1"),
    **_numbers("h", "half_day_hour", "(hour({0}) + 11) % 12 + 1"),
    **_numbers("K", "half_day_hour", "hour({0}) % 12"),
    **_names("a", "%p", "half_day", "[ap]m"),
    **_numbers("m", "minute", "minute({0})"),
    **_numbers("s", "second", "second({0})"),
    **{"S" * n: _Part(f"rpad(strftime({{0}}, '%g'), {n}, '0')", "fraction", rf"\d{{{n}}}") for n in range(1, 10)},
    **{"x" * n: _Part(printed, "zone", regex) for n, (printed, regex) in enumerate(_OFFSETS, 1)},
    **{
        "X" * n: _Part(f"if({{1}} = 0, 'Z', {text})", "zone", f"z|{regex}")
        for n, (text, regex) in enumerate(_OFFSETS, 1)
    },
    **{"Z" * n: _Part(_OFFSETS[1][0], "zone", r"z|[+-]\d\d(?::?\d\d)?") for n in (1, 2, 3)},
    **{"z" * n: _Part("{2}", "zone", r"[a-z]{3,4}|z|[+-]\d\d:\d\d") for n in (1, 2, 3)},
    "[": _Part("''"),
    "]": _Part("''"),
}
_CODES: Final = {"yyyy": "%Y", "MM": "%m", "dd": "%d", "HH": "%H", "mm": "%M", "ss": "%S", "SSS": "%g"}
"""The most common parts, which DuckDB's own functions print and parse ten times as fast."""
_LOOSE_PAIRS: Final = (
    "uuuu:%Y yy:%y MMMM:%B MMM:%b M:%-m d:%-d EEEE:%A EEE:%a H:%-H hh:%I h:%-I a:%p m:%-M s:%-S SSSSSS:%f "
    "X:%z XX:%z XXX:%z Z:%z"
)
_LOOSE_CODES: Final = _CODES | dict(pair.split(":") for pair in _LOOSE_PAIRS.split())
_TIME_FIELDS: Final = ("hour", "clock_hour", "half_day_hour", "half_day", "minute", "second", "fraction")
_FIELDS: Final = tuple(dict.fromkeys(part.field for part in _PARTS.values() if part.field))
_TOKEN: Final = "(?s)'(?:[^']|'')+'|''|" + "|".join(f"{letter}+" for letter in ascii_letters) + "|."
_RESERVED: Final = "[A-Za-z]+|['{}#]"
_UNQUOTED: Final = "replace(regexp_replace(_p, '(?s)^''(.+)''$', '\\1'), '''''', '''')"
# Java takes the century that ends 20 years from today. A fixed century gives the same result in a replay.
_LENIENT_YEAR: Final = "{n} + CASE WHEN {n} < 50 THEN 2000 WHEN {n} < 100 THEN 1900 ELSE 0 END"
_LENIENT_WIDTHS: Final = ((r"\+<(\d)>\)\(\\d", r"{\1})(\\d"), (r"\(\\d\+<\d>", r"\\s*(\\d+"))
"""Replacements in a regular expression: a number keeps its width only if another number follows directly."""


def constant_pattern(text: str) -> TimePattern:
    return TimePattern(quote_text(text), text)


def local_time(utc: str, zone: TimeZone) -> str:
    if isinstance(zone, str):
        return f"timezone({quote_text(zone)}, timezone('UTC', {utc}))"
    return f"({utc} + to_minutes({zone}))" if zone else utc


def _utc_time(local: str, zone: TimeZone) -> str:
    """A local time that occurs twice is the earlier instant, as in Java. DuckDB takes the later instant."""
    if not isinstance(zone, str):
        return local_time(local, -zone)
    converted = f"timezone('UTC', timezone({quote_text(zone)}, {{}}))"
    by_former_offset = f"({converted.format('{0} - to_hours(24)')} + to_hours(24))"
    is_valid = f"{local_time(by_former_offset, zone)} = {{0}}"
    return filled(f"CASE WHEN {is_valid} THEN {by_former_offset} ELSE {converted.format('{0}')} END", local)


def _tokens(text: str, supported: Mapping[str, str]) -> list[str]:
    """Raises UsageError."""
    tokens: list[str] = re.findall(_TOKEN, text)
    for token in tokens:
        if token not in supported and re.fullmatch(_RESERVED, token):
            letters = " ".join(dict.fromkeys(part[0] for part in supported if part.isalpha()))
            raise UsageError(
                f"the date and time pattern has the unsupported part {token}",
                f"write the date and time pattern with the letters {letters}, and put other letters in single quotes",
            )
    return tokens


def _unquoted(token: str) -> str:
    return re.sub(r"(?s)^'(.+)'$", r"\1", token).replace("''", "'")


def _native_format(text: str, codes: Mapping[str, str] = _CODES) -> str | None:
    """Return the pattern as a quoted format of `strftime`, or None if the pattern has a rarer part."""
    tokens = re.findall(_TOKEN, text)
    if not tokens or any(token in _PARTS and token not in codes for token in tokens):
        return None
    return quote_text("".join(codes.get(token) or _unquoted(token).replace("%", "%%") for token in tokens))


def _translated(pattern: str, parts: Mapping[str, str], plain: str) -> str:
    """Return the text that DuckDB makes of a pattern in each row. `plain`: the result for the plain text `_p`."""
    plain = unless(f"regexp_full_match(_p, {quote_text(_RESERVED)})", plain, "the pattern has an unsupported part")
    tokens = f"regexp_extract_all({pattern}, {quote_text(_TOKEN)})"
    return f"array_to_string(list_transform({tokens}, lambda _p: {switch('_p', parts, plain)}), '')"


def printed_time(utc: str, pattern: TimePattern, zone: TimeZone, kind: TimeKind, utc_name: str = "UTC") -> str:
    """Return the text of a TIMESTAMP. Raises UsageError. `utc_name`: what `z` prints for the offset 0."""

    def text(instant: str, local: str) -> str:
        offset = f"date_diff('minute', {instant}, {local})" if isinstance(zone, str) else f"({zone})"
        name = _zone_name(zone, offset, utc_name)
        parts = {
            token: part.printed.format(local, offset, name)
            for token, part in _PARTS.items()
            if name or not token.startswith("z")
        }
        if pattern.text is None:
            parts = {token: sql for token, sql in parts.items() if _has_field(kind, token)}
            joined = _translated(pattern.sql, parts, _UNQUOTED)
        else:
            texts = [parts.get(token) or quote_text(_unquoted(token)) for token in _tokens(pattern.text, parts)]
            if native := _native_format(pattern.text):
                return f"strftime({local}, {native})"
            joined = f"concat('', {', '.join(texts) or 'NULL'})"
        return f"CASE WHEN {local} IS NOT NULL THEN {joined} END"

    return once(utc, lambda instant: once(local_time(instant, zone), lambda local: text(instant, local)))


def _has_field(kind: TimeKind, token: str) -> bool:
    field = _PARTS[token].field
    return (
        kind == "TIMESTAMP" or not token.isalpha() or (field != "zone" and (field in _TIME_FIELDS) == (kind == "TIME"))
    )


def _zone_name(zone: TimeZone, offset: str, utc_name: str) -> str | None:
    if not isinstance(zone, str):
        return _OFFSET.replace("{1}", offset) if zone else quote_text(utc_name)
    if zone not in _ZONE_NAMES:
        return None
    standard, winter, summer = _ZONE_NAMES[zone]
    return f"if({offset} = {standard}, '{winter}', '{summer}')"


def parsed_time(text: str, pattern: TimePattern, zone: TimeZone = 0, kind: TimeKind = "TIMESTAMP") -> str:
    """Return the TIMESTAMP in UTC that a text holds. A text that does not fit fails the row. Raises UsageError.

    Missing fields are those of 1970-01-01 00:00. An offset or a zone in the text wins over `zone`."""
    is_lenient = kind == "LENIENT_DATE"
    groups = {token: f"({part.regex})" for token, part in _PARTS.items() if part.field} | {"[": "(?:", "]": ")?"}
    if is_lenient:
        groups |= {token: rf"(\d+<{len(token)}>)" for token, group in groups.items() if group.startswith(r"(\d")}
    end = "" if is_lenient else "$"
    if pattern.text is None:
        return once(text, lambda name: _parsed_by_rows(name, pattern.sql, groups, end, zone, kind))
    tokens = _tokens(pattern.text, groups)
    if tokens.count("[") != tokens.count("]") or re.match(r"[^\[]*\]", "".join(t for t in tokens if t in "[]")):
        raise UsageError("the date and time pattern has an unmatched bracket", "close each [ with ]")
    regex = "".join(groups.get(token) or re.escape(_unquoted(token)) for token in tokens)
    for old, new in _LENIENT_WIDTHS:
        regex = re.sub(old, new, regex)
    fields = ["whole", *(_PARTS[token].field for token in tokens if token in groups and token.isalpha())]
    names = ", ".join(f"'f{number}'" for number in range(len(fields)))

    def time(match: str) -> str:
        return _assembled({field: f"nullif({match}.f{n}, '')" for n, field in enumerate(fields)}, zone, kind)

    def parsed(value: str) -> str:
        match = f"regexp_extract({value}, {quote_text(f'(?i)^({regex}){end}')}, [{names}])"
        return once(match, lambda name: f"CASE WHEN {name} IS NOT NULL THEN {time(name)} END")

    native, parts = _native_format(pattern.text), [token for token in tokens if token in _CODES]
    if native is None or kind == "TIME" or len(set(parts)) < len(parts) or not {"yyyy", "MM", "dd"} <= set(parts):
        return parsed(text)
    # DuckDB accepts more texts than Java, so its result counts only if that result prints as the same text.
    template = "CASE WHEN strftime({0}, {1}) = {2} THEN {0} END"

    def quickly(value: str) -> str:
        local = filled(template, f"try_strptime({value}, {native})", native, value)
        return f"coalesce({_utc_time(local, zone)}, {parsed(value)})"

    return once(text, quickly)


def loosely_parsed_time(text: str, pattern: TimePattern, zone: TimeZone = 0) -> str | None:
    """Return the TIMESTAMP in UTC as DuckDB parses it, which also takes `2024-3-1` for `yyyy-MM-dd`. A text that does
    not fit fails the row. None for a pattern that DuckDB has no format for."""
    if pattern.text is None or (native := _native_format(pattern.text, _LOOSE_CODES)) is None:
        return None
    codes = re.findall("%.", native)
    formats = f"[{native}, {native.replace('%z', 'Z')}]" if "%z" in codes else native
    time = f"strptime({text}, {formats})"
    if not {"%Y", "%y"} & set(codes):
        time = f"({time} + to_years(70))"  # DuckDB assumes 1900
    return f"epoch_ms(epoch_ms({time if '%z' in codes else _utc_time(time, zone)}))"


def _parsed_by_rows(
    text: str, pattern: str, groups: Mapping[str, str], end: str, zone: TimeZone, kind: TimeKind
) -> str:
    def time(pattern: str) -> str:
        regex = _translated(
            pattern, {t: quote_text(group) for t, group in groups.items()}, f"regexp_escape({_UNQUOTED})"
        )
        for old, new in _LENIENT_WIDTHS:
            regex = f"regexp_replace({regex}, {quote_text(old)}, {quote_text(new)}, 'g')"
        field = switch("_p", {token: quote_text(part.field) for token, part in _PARTS.items() if part.field})
        fields = f"list_transform(regexp_extract_all({pattern}, {quote_text(_TOKEN)}), lambda _p: {field})"
        fields = f"list_prepend('whole', list_filter({fields}, lambda _p: _p IS NOT NULL))"

        def values(regex: str, fields: str) -> str:
            matches = (
                f"list_transform({fields}, lambda _p, _n: regexp_extract_all({text}, {regex}, CAST(_n AS INT))[1])"
            )
            return once(matches, lambda name: _assembled(_looked_up(name, fields), zone, kind))

        result = once(f"'(?i)^(' || {regex} || '){end}'", lambda name: once(fields, lambda names: values(name, names)))
        return f"CASE WHEN {text} IS NOT NULL AND {pattern} IS NOT NULL THEN {result} END"

    return once(pattern, time)


def _looked_up(values: str, fields: str) -> dict[str, str]:
    return {field: f"{values}[list_position({fields}, '{field}')]" for field in ("whole", *_FIELDS)}


def _assembled(texts: Mapping[str, str], zone: TimeZone, kind: TimeKind) -> str:
    """`texts`: for each field that the pattern can have, its text or null."""

    def first(default: str, **templates: str) -> str:
        values = [
            template.format(texts[field], n=f"CAST({texts[field]} AS INTEGER)")
            for field, template in templates.items()
            if field in texts
        ]
        return f"coalesce({', '.join(values)}, {default})" if values else default

    months = ", ".join(f"'{month[:3]}'" for month in _MONTHS)
    afternoon = first("0", half_day="if(lower({0}) = 'pm', 12, 0)")
    numbers = (
        first("1970", year="{n}", short_year=_LENIENT_YEAR if kind == "LENIENT_DATE" else "2000 + {n}"),
        first("1", month="{n}", month_name=f"list_position([{months}], lower(left({{0}}, 3)))"),
        first("1", day="{n}", day_of_year="{n}"),
        first(afternoon, hour="{n}", clock_hour="{n} % 24", half_day_hour=f"{{n}} % 12 + {afternoon}"),
        first("0", minute="{n}"),
        first("0", second="{n}"),
        first("0", fraction="CAST(rpad({0}, 3, '0') AS INTEGER)"),
    )
    year, month, day, hour, minute, second, millisecond = numbers
    time_ms = f"(({hour} * 60 + {minute}) * CAST(60 AS BIGINT) + {second}) * 1000 + {millisecond}"
    faults = [f"{texts['whole']} IS NULL"]
    if kind == "LENIENT_DATE":
        date = f"make_date({year}, 1, 1) + to_months(CAST({month} AS INTEGER) - 1) + to_days({day} - 1)"
    else:
        start = f"make_date({year}, {month}, 1)"
        days = first(
            "0", day=f"if({{n}} > day(last_day({start})), day(last_day({start})), {{n}}) - 1", day_of_year="{n} - 1"
        )
        date = f"{start} + to_days(CAST({days} AS INTEGER))"
        faults += _range_faults(texts, first, kind, f"{time_ms} > 86400000 OR {minute} > 59 OR {second} > 59", date)
    local = unless(" OR ".join(faults), f"{date} + to_milliseconds({time_ms})", "the text does not fit the pattern")
    return _in_written_zone(local, texts["zone"], zone) if "zone" in texts else _utc_time(local, zone)


def _range_faults(
    texts: Mapping[str, str], first: Callable[..., str], kind: TimeKind, bad_time: str, date: str
) -> list[str]:
    """Return the conditions under which Java's strict parser refuses the fields."""

    def has(*fields: str) -> str:
        return f"({first('NULL', **dict.fromkeys(fields, '{0}'))} IS NOT NULL)"

    is_date = (
        f"({has('year', 'short_year')} AND ({has('month', 'month_name')} AND {has('day')} OR {has('day_of_year')}))"
    )
    faults = [
        bad_time,
        first("false", day="{n} NOT BETWEEN 1 AND 31", day_of_year=f"{{n}} <> dayofyear({date})"),
        first("false", clock_hour="{n} > 24", half_day_hour="{n} > 12"),
    ]
    if "weekday" in texts:
        faults.append(f"{is_date} AND lower(left({texts['weekday']}, 3)) <> lower(strftime({date}, '%a'))")
    if kind == "DATE":
        faults.append(f"NOT {is_date}")
    if kind == "TIME":
        faults.append(has(*(field for field in _FIELDS if field not in (*_TIME_FIELDS, "zone"))))
        faults.append(f"NOT ({has('hour', 'clock_hour')} OR {has('half_day_hour')} AND {has('half_day')})")
    return [fault for fault in faults if fault != "false"]


def _in_written_zone(local: str, written: str, zone: TimeZone) -> str:
    """`written`: an offset, an abbreviation or null."""

    def utc(local: str, name: str) -> str:
        digits = f"rpad(replace(substring({name}, 2), ':', ''), 4, '0')"
        minutes = (
            f"CAST(left({name}, 1) || '1' AS INT) * (CAST({digits}[1:2] AS INT) * 60 + CAST({digits}[3:4] AS INT))"
        )
        regions = {
            abbreviation: f"timezone('UTC', timezone('{region}', {local}))"
            for region, (_, *abbreviations) in _ZONE_NAMES.items()
            for abbreviation in abbreviations
        }
        zones = {**regions, **dict.fromkeys(("Z", "UTC", "GMT"), local), "": _utc_time(local, zone)}
        by_offset = unless(f"left({name}, 1) NOT IN ('+', '-')", f"{local} - to_minutes({minutes})", "unknown zone")
        return switch(name, zones, by_offset)

    return once(local, lambda time: once(f"upper(coalesce({written}, ''))", lambda name: utc(time, name)))
