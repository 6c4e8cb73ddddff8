"""Values as the strings that Java makes of them, and as JSON."""

from __future__ import annotations

from typing import Final

from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.expression_text import filled, once
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.type_rules import TIME_TYPES, decimal_digits, element_type, family, struct_fields

# From DuckDB's shortest digits, such as 12300000.0, 0.000123 or 1.23e+22.
_MANTISSA: Final = "trim(replace(split_part({0}, 'e', 1), '.', ''), '0')"
_EXPONENT: Final = (
    "CASE WHEN contains({0}, 'e') THEN CAST(split_part({0}, 'e', 2) AS INTEGER)"
    " WHEN starts_with({0}, '0') THEN length(ltrim({0}, '0.')) - length({0}) + 1 ELSE instr({0}, '.') - 2 END"
)
_SCIENTIFIC: Final = f"left({_MANTISSA}, 1) || '.' || coalesce(nullif({_MANTISSA}[2:], ''), '0') || 'E' || {_EXPONENT}"
_TEXTS: Final = {
    "DOUBLE": (
        "CASE WHEN {0} = 0 OR abs({0}) >= 1e-3 AND abs({0}) < 1e7 THEN CAST({0} AS VARCHAR) WHEN isnan({0}) THEN 'NaN'"
        " ELSE if({0} < 0, '-', '') || if(isinf({0}), 'Infinity', list_transform([CAST(abs({0}) AS VARCHAR)],"
        f" lambda _d: {_SCIENTIFIC.format('_d')})[1]) END"
    ),
    "TIMESTAMP": "strftime({0}, '%Y-%m-%dT%H:%M:%S.%g')",
    "TIME": "regexp_replace(left(CAST({0} AS VARCHAR), 8), ':00$', '')",
    "BLOB": "to_base64({0})",
}
_NESTED_TEXTS: Final = {
    "TIMESTAMP": "regexp_replace(strftime({0}, '%Y-%m-%d %H:%M:%S.%g'), '00?$', '')",
    "TIME": "left(CAST({0} AS VARCHAR), 8)",
}


def value_text(sql: str, type_: str, rules: QueryRules) -> str:
    """Return the value as CAST to STRING gives it."""

    def inner(value: str, part: str) -> str:
        return _NESTED_TEXTS[part].format(value) if part in _NESTED_TEXTS else value_text(value, part, rules)

    def item(value: str, part: str) -> str:
        return f"coalesce({inner(value, part)}, 'null')"

    match family(type_):
        case "ARRAY":
            return _joined("[", sql, item("_e", element_type(type_)), ", ", "]")
        case "MAP":
            entry = "_e.key || '=' || " + item("_e.value", element_type(type_))
            return _joined("{", f"map_entries({sql})", entry, ", ", "}")
        case "STRUCT":

            def struct(value: str) -> str:
                fields = (
                    f"{quote_text(name + '=')} || {inner(_field(value, name), part)}"
                    for name, part in struct_fields(type_).items()
                )
                return (
                    f"CASE WHEN {value} IS NOT NULL THEN 'Struct{{' || concat_ws(',', {', '.join(fields)}) || '}}' END"
                )

            return once(sql, struct)
        case "DECIMAL" if len(set(decimal_digits(type_))) == 1:  # DuckDB would write .5
            return rf"regexp_replace(CAST({sql} AS VARCHAR), '^(-?)\.', '\10.')"
        case "DOUBLE" if rules.keeps(FormerRule.DOUBLE_TEXT):
            return f"CAST({sql} AS VARCHAR)"
    return filled(_TEXTS.get(type_, "CAST({0} AS VARCHAR)"), sql)


def json_text(sql: str, type_: str, rules: QueryRules) -> str:
    """Return the value as JSON, with the keys of each object in order."""
    match family(type_):
        case "ARRAY":
            text = _joined("[", sql, json_text("_e", element_type(type_), rules), ",", "]")
        case "MAP":
            entry = f"{_json_string('_e.key')} || ':' || {json_text('_e.value', element_type(type_), rules)}"
            text = _joined("{", f"list_sort(map_entries({sql}))", entry, ",", "}")
        case "STRUCT":

            def struct(value: str) -> str:
                fields = ", ".join(
                    f"{_json_string(quote_text(name))} || ':' || {json_text(_field(value, name), part, rules)}"
                    for name, part in sorted(struct_fields(type_).items())
                )
                return f"CASE WHEN {value} IS NOT NULL THEN '{{' || concat_ws(',', {fields}) || '}}' END"

            text = once(sql, struct)
        case "DOUBLE":
            text = rf"""regexp_replace({value_text(sql, type_, rules)}, '(?i)^(nan|-?inf.*)$', '"\1"')"""
        case _:
            text = value_text(sql, type_, rules)
            text = _json_string(text) if type_ in ("VARCHAR", "BLOB", *TIME_TYPES) else text
    return f"coalesce({text}, 'null')"


def _json_string(text: str) -> str:
    return f"CAST(to_json({text}) AS VARCHAR)"


def _field(struct: str, name: str) -> str:
    return f"struct_extract({struct}, {quote_text(name)})"


def _joined(start: str, items: str, item_text: str, separator: str, end: str) -> str:
    return f"('{start}' || array_to_string(list_transform({items}, lambda _e: {item_text}), '{separator}') || '{end}')"
