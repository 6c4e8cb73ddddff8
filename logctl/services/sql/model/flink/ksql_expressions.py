"""The typed trees of KSQL's expressions as Flink SQL with KSQL's meaning.

An exception in an expression would fail the job at the same record after each restart, so casts and divisions that
cannot succeed give NULL.
"""

from __future__ import annotations

import re
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.flink.expressions import FlinkTranslator
from logctl.services.sql.model.flink.syntax import (
    cast,
    epoch_ms,
    flink_text,
    flink_type,
    parsed_time,
    timestamp_of,
    unsupported,
)
from logctl.services.sql.model.ksql import type_rules
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.type_rules import NULL_TYPE, family, ksql_type_name

_SAME_NAMES: Final = (
    "ABS", "SIGN", "CEIL", "FLOOR", "POWER", "SQRT", "EXP", "LN", "SIN", "COS", "TAN", "ASIN", "ACOS", "ATAN", "ATAN2",
    "DEGREES", "RADIANS", "COALESCE", "NULLIF", "CONCAT_WS",
)  # fmt: skip
_WITH_PATTERNS: Final = ("EXTRACTJSONFIELD", "TIMESTAMPTOSTRING", "FORMAT_TIMESTAMP")
TRIMMED: Final = r"REGEXP_REPLACE({0}, '\A[\x00-\x20]+|[\x00-\x20]+\z', '')"
_START: Final = "CASE WHEN {1} < 0 THEN GREATEST(CHAR_LENGTH({0}) + {1} + 1, 1) WHEN {1} >= 0 THEN GREATEST({1}, 1) END"
_TEMPLATES: Final[dict[tuple[str, int | None], str]] = {
    **{(name, None): name + "({all})" for name in _SAME_NAMES},
    ("PI", 0): "PI()",
    ("IFNULL", 2): "COALESCE({all})",
    ("AS_VALUE", 1): "{0}",
    ("UCASE", 1): "UPPER({0})",
    ("LCASE", 1): "LOWER({0})",
    ("TRIM", 1): TRIMMED,
    ("LEN", 1): "CHAR_LENGTH({0})",
    ("SUBSTRING", 2): f"SUBSTRING({{0}} FROM {_START})",
    ("SUBSTRING", 3): f"SUBSTRING({{0}} FROM {_START} FOR GREATEST({{2}}, 0))",
    ("REPLACE", 3): "REPLACE({all})",
    ("INSTR", 2): "COALESCE(POSITION({1} IN {0}), 0)",
    ("SPLIT", 2): "SPLIT({all})",
    ("EXTRACTJSONFIELD", 2): "COALESCE(JSON_VALUE({0}, {literal}), JSON_QUERY({0}, {literal}))",
    ("ARRAY_LENGTH", 1): "CARDINALITY({0})",
    ("ARRAY_CONTAINS", 2): "COALESCE(ARRAY_CONTAINS({all}), FALSE)",
    ("ARRAY_MAX", 1): "ARRAY_MAX({0})",
    ("ARRAY_MIN", 1): "ARRAY_MIN({0})",
    ("FROM_UNIXTIME", 1): timestamp_of("{0}"),
    ("UNIX_TIMESTAMP", 1): epoch_ms("{0}"),
    ("TIMESTAMPTOSTRING", 2): f"DATE_FORMAT({timestamp_of('{0}')}, {{1}})",
    ("FORMAT_TIMESTAMP", 2): "DATE_FORMAT({0}, {1})",
}
"""By name and number of arguments; None for any number. `literal`: the last argument, which is a string literal."""
_FORMER_TEMPLATES: Final = {
    "REPLACE": "CASE WHEN {1} = '' AND {2} IS NOT NULL THEN {0} ELSE REPLACE({all}) END",
    "ARRAY_CONTAINS": "COALESCE({1} IS NOT NULL AND ARRAY_CONTAINS({all}), FALSE)",
    "ROUND": "ROUND({all})",
}
"""For a query of version 1. Its ROUND of a DOUBLE without places is that of a new query."""
TRANSLATED_FUNCTIONS: Final = frozenset({name for name, _ in _TEMPLATES} | {"CONCAT", "GREATEST", "LEAST", "ROUND"})


def _type(node: exp.Expr) -> str:
    return str(node.meta.get("type", NULL_TYPE))


def _null_type(call: exp.Anonymous, number: int) -> str:
    """Return the type for a NULL that is the argument with this index. Flink takes no NULL without a type."""
    if call.name == "ARRAY_CONTAINS" and _type(call.expressions[0]) != NULL_TYPE:
        return type_rules.element_type(_type(call.expressions[0]))
    forms = (form.parameters.split() for form in FUNCTIONS[call.name])
    kind = next((kinds[number] for kinds in forms if len(kinds) == len(call.expressions)), "")
    return type_rules.SIMPLE_TYPES.get(kind, _type(call))


def _is_plain_time(node: exp.Expr) -> bool:
    return node.is_string and re.fullmatch(r"\d{4}-\d\d-\d\d \d\d:\d\d:[\d.]+", node.name) is not None


def rounded(number: str, places: str | None = None, *, is_double: bool) -> str:
    """Return KSQL's ROUND, which takes a half towards the greater number. Flink's takes it away from zero."""
    if is_double and places is None:
        return cast(f"FLOOR({number}) + CASE WHEN {number} - FLOOR({number}) >= 0.5 THEN 1 ELSE 0 END", "BIGINT")
    places = places or "0"
    away = f"ROUND({number}, {places})"
    if is_double:
        is_last_digit = f"{number} <> {away} AND {number} = ROUND({number}, {places} + 1)"
        nearer = f"ROUND({number} * CAST('0.9999999999999998' AS DOUBLE), {places})"
        return f"CASE WHEN {number} < 0 AND {is_last_digit} THEN {nearer} ELSE {away} END"
    cut = f"TRUNCATE({number}, {places})"
    return f"CASE WHEN {number} < 0 AND {number} - {away} = {cut} - {number} THEN {cut} ELSE {away} END"


class KsqlTranslator(FlinkTranslator):
    def sql(self, node: exp.Expr) -> str:
        text = super().sql(node)
        return f"COALESCE({text}, FALSE)" if node.meta.get("null_is_false") else text

    def _operation(self, node: exp.Expr) -> str:
        if _type(node) == "BLOB":
            raise unsupported("|| of BYTES")
        if _type(node) == "VARCHAR":
            texts = [self._as(side, "VARCHAR") for side in (node.this, node.expression)]
            if "null_text" in node.meta:
                texts = [f"COALESCE({text}, {flink_text(node.meta['null_text'])})" for text in texts]
            return f"({' || '.join(texts)})"
        if not type_rules.is_number(_type(node)):
            return super()._operation(node)
        operator = {"add": "+", "sub": "-", "mul": "*", "div": "/", "mod": "%"}[node.key]
        # Decimal operands keep their digits; Flink derives the result's precision from them.
        is_decimal = family(_type(node)) == "DECIMAL"
        left, right = (
            self.sql(side) if is_decimal and _type(side) != NULL_TYPE else self._as(side, _type(node))
            for side in (node.this, node.expression)
        )
        if operator in "/%" and _type(node) != "DOUBLE":
            right = f"NULLIF({right}, 0)"
        return cast(f"{left} {operator} {right}", _type(node))

    _of_div = _of_mod = _operation

    def _as(self, node: exp.Expr, type_: str) -> str:
        return self.sql(node) if _type(node) == type_ else cast(self.sql(node), type_)

    def _of_cast(self, node: exp.Cast) -> str:
        source, target, value = _type(node.this), _type(node), self.sql(node.this)
        if source == target:
            return value
        if type_rules.is_nested(source) or target == "BLOB":
            raise unsupported(f"CAST from {family(source)} to {ksql_type_name(target)}")
        if (source, target) == ("TIMESTAMP", "VARCHAR"):
            return f"REPLACE({cast(value, target)}, ' ', 'T')"
        if (source, target) == ("TIMESTAMP", "DATE"):  # Flink rounds towards 1970
            value = f"FLOOR({value} TO DAY)"
        if (source, target) == ("VARCHAR", "BOOLEAN") and not node.meta.get("is_first_version"):
            return f"(LOWER(TRIM({value})) IN ('t', 'tr', 'tru', 'true', 'y', 'ye', 'yes'))"
        if source == "VARCHAR":
            if target in type_rules.INTEGER_TYPES:  # Flink would cut off a fraction
                value = f"CASE WHEN POSITION('.' IN {value}) = 0 THEN {value} END"
            elif target == "TIMESTAMP" and not _is_plain_time(node.this):
                return parsed_time(value, target)
            elif target in type_rules.TIME_TYPES:
                value = f"REPLACE({value}, 'T', ' ')"
            return f"TRY_CAST({value} AS {flink_type(target)})"
        return f"LOWER({cast(value, target)})" if (source, target) == ("BOOLEAN", "VARCHAR") else cast(value, target)

    def _of_bracket(self, node: exp.Bracket) -> str:
        owner, index = self.sql(node.this), self.sql(node.expressions[0])
        if family(_type(node.this)) == "ARRAY":
            from_end = f"WHEN {index} < 0 THEN NULLIF(CARDINALITY({owner}) + {index} + 1, 0)"
            index = cast(f"CASE WHEN {index} > 0 THEN {index} {from_end} END", "INTEGER")
        return f"({owner})[{index}]"

    def _of_array(self, node: exp.Array) -> str:
        element = type_rules.element_type(_type(node))
        return f"ARRAY[{', '.join(self._as(one, element) for one in node.expressions)}]"

    def _of_map(self, node: exp.Map) -> str:
        element = type_rules.element_type(_type(node))
        pairs = zip(node.args["keys"].expressions, node.args["values"].expressions, strict=True)
        return f"MAP[{', '.join(f'{self.sql(key)}, {self._as(value, element)}' for key, value in pairs)}]"

    def _of_struct(self, node: exp.Struct) -> str:
        return cast(f"ROW({self._list(field.expression for field in node.expressions)})", _type(node))

    def _of_anonymous(self, node: exp.Anonymous) -> str:
        name, nodes = node.name, node.expressions
        if name not in TRANSLATED_FUNCTIONS:
            raise unsupported(f"the function {name}")
        if name in ("LEN", "CONCAT", "CONCAT_WS", "SUBSTRING", "SPLIT") and "BLOB" in map(_type, nodes):
            raise unsupported(f"{name} of BYTES")
        if name in _WITH_PATTERNS and not nodes[1].unnest().is_string:
            raise unsupported(f"{name} with a pattern or path that is not a literal")
        if name in ("ARRAY_MAX", "ARRAY_MIN") and _type(node) == "BOOLEAN":
            raise unsupported(f"{name} of booleans")
        values = [
            self._as(argument, _null_type(node, number)) if _type(argument) == NULL_TYPE else self.sql(argument)
            for number, argument in enumerate(nodes)
        ]
        return cast(self._call(node, values), _type(node))

    def _call(self, node: exp.Anonymous, values: list[str]) -> str:
        name = node.name
        if name == "CONCAT":  # KSQL skips nulls, as in the next two functions
            return f"CONCAT_WS('', {', '.join(values)})"
        if name in ("GREATEST", "LEAST"):
            first = f"COALESCE({', '.join(values)})"
            return first if len(values) == 1 else f"{name}({', '.join(f'COALESCE({one}, {first})' for one in values)})"
        is_whole_double = [*map(_type, node.expressions)] == ["DOUBLE"]
        if node.meta.get("is_first_version") and name in _FORMER_TEMPLATES and not is_whole_double:
            return _FORMER_TEMPLATES[name].format(*values, all=", ".join(values))
        if name == "ROUND":
            return rounded(*values, is_double=_type(node.expressions[0]) == "DOUBLE")
        template = _TEMPLATES.get((name, len(values))) or _TEMPLATES.get((name, None))
        if template is None:
            raise unsupported(f"{name} with {len(values)} arguments")
        literal = flink_text(node.expressions[-1].name) if "{literal}" in template else ""
        sql = template.format(*values, all=", ".join(values), literal=literal)
        if node.meta.get("writes_json_null"):  # Flink reads a JSON null like a missing field, but finds a true
            is_null = f"JSON_VALUE(REPLACE({values[0]}, 'null', 'true'), {literal.replace('null', 'true')}) = 'true'"
            return f"COALESCE({sql}, CASE WHEN {is_null} THEN 'null' END)"
        return sql
