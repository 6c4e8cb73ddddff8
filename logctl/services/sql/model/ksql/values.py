"""The rows of INSERT INTO ... VALUES."""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from decimal import Decimal

from sqlglot import exp

from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlExpression, SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.expression_text import ROW_SEED, without_isolation
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.casts import cast_sql, string_literal
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.literals import time_literal
from logctl.services.sql.model.ksql.refusals import name_hint, refusal
from logctl.services.sql.model.ksql.relations import refuse_insert
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.scopes import is_aggregate
from logctl.services.sql.model.ksql.statements import InsertValues
from logctl.services.sql.model.ksql.tokens import repeated_name


class _NoColumns:
    def __init__(self) -> None:
        self.rules = QueryRules()

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        if isinstance(node, exp.Column) or is_aggregate(node):
            message = f"VALUES takes constants, but {node.name} is read as a column or an aggregate."
            raise refusal(node, message, f"If {node.name} is meant as a string, put it in single quotes.")
        return None


def values_query(statement: InsertValues, relation: SqlRelation, now_ms: int) -> str:
    """A SELECT for `RowEncoder`: the relation's columns, ROWTIME and `_is_tombstone`. ROWTIME is `now_ms` unless the
    statement gives it. Raises UsageError. The SELECT itself can fail, as on a division by zero."""
    if relation.is_windowed:
        raise UsageError(f"INSERT INTO {relation.name}, which has windowed keys, is not supported.")
    refuse_insert(relation, is_query=False)
    headers = dict(relation.header_columns)
    known = {**{column.name: column.type for column in relation.columns}, "ROWTIME": "BIGINT"}
    names = list(statement.columns or (column.name for column in relation.columns if column.name not in headers))
    _check_names(names, known, relation)
    omitted = {name: f"CAST({now_ms if name == 'ROWTIME' else 'NULL'} AS {type_})" for name, type_ in known.items()}
    rows = []
    for row in statement.rows:
        if len(row) != len(names):
            message = f"A row of VALUES needs one value for each column ({', '.join(names)}), but has {len(row)}."
            raise refusal(row[0], message)
        given = dict(zip(names, row, strict=True))
        for name in ("ROWTIME", *(key.name for key in relation.key_columns if relation.kind == "TABLE")):
            if isinstance(given.get(name), exp.Null):
                raise refusal(given[name], f"The column {name} cannot be NULL in an inserted row.")
        values = (_value(given[name], type_, name) if name in given else omitted[name] for name, type_ in known.items())
        rows.append(f"({', '.join(values)}, false)")
    return f"SELECT * FROM (VALUES {', '.join(rows)}) AS given({', '.join(map(quote_name, known))}, _is_tombstone)"


def _check_names(names: list[str], known: dict[str, str], relation: SqlRelation) -> None:
    for name in names:
        if name in dict(relation.header_columns):
            hint = f"Write records with headers with {Command('record produce')}."
            raise UsageError(f"INSERT INTO cannot write the header column {name}.", hint)
        if name not in known:
            message = f"There is no column {name} in the {relation.kind.lower()} {relation.name}."
            raise UsageError(message, name_hint(name, known, "columns"))
    if repeated := repeated_name(names):
        raise UsageError(f"The statement lists the column {repeated} twice.")
    for key in relation.key_columns:
        if relation.kind == "TABLE" and key.name not in names:
            raise UsageError(f"A row of the table {relation.name} needs a value for its PRIMARY KEY {key.name}.")


def _value(node: exp.Expression, type_: str, column: str) -> str:
    """The value as the column's type. The parts of a constructor are converted one by one, so that each literal is
    checked against its own type. No digit and no field is dropped."""
    family = types.family(type_)
    if isinstance(node, exp.Array) and family == "ARRAY":
        return _list(node.expressions, types.element_type(type_), column)
    if isinstance(node, exp.Map) and family == "MAP":
        keys = _list(node.args["keys"].expressions, "VARCHAR", column)
        return f"map({keys}, {_list(node.args['values'].expressions, types.element_type(type_), column)})"
    if isinstance(node, exp.Struct) and family == "STRUCT":
        return _struct(node, types.struct_fields(type_), column)
    value = compile_expression(node, _NoColumns())
    if ROW_SEED in value.sql:
        value = value._replace(sql=f"list_transform(['{secrets.token_hex()}'], lambda {ROW_SEED}: {value.sql})[1]")
    text = string_literal(value)
    if text is not None and (type_ in types.TIME_TYPES or column == "ROWTIME"):
        return time_literal(text, type_, node).sql
    sql = cast_sql(without_isolation(value.sql), value.type, type_)
    number = _written_number(node)
    fits = _holds(type_, number) if number is not None else types.common_type(type_, value.type) == type_
    if sql is None or not fits:
        given = f"a value of type {types.ksql_type_name(value.type)}" if number is None else number
        message = f"A value for the column {column} must fit the type {types.ksql_type_name(type_)}; {given} does not."
        raise refusal(node, message, f"Correct the value for the column {column}, or convert it with CAST.")
    return sql


def _list(nodes: Sequence[exp.Expression], type_: str, column: str) -> str:
    return f"[{', '.join(_value(node, type_, column) for node in nodes)}]"


def _struct(node: exp.Struct, fields: Mapping[str, str], column: str) -> str:
    given: dict[str, str] = {}
    for field in node.expressions:
        name = field.this.name
        if name not in fields:
            raise refusal(node, f"The column {column} has no field {name}.", name_hint(name, fields, "fields"))
        if name in given:
            raise refusal(node, f"The STRUCT has two fields named {name}.")
        given[name] = _value(field.expression, fields[name], column)
    values = (f"{quote_name(name)} := {given.get(name, f'CAST(NULL AS {type_})')}" for name, type_ in fields.items())
    return f"struct_pack({', '.join(values)})"


def is_exact_number(node: exp.Expression, type_: str) -> bool:
    """Return whether the expression is a written number that the type holds with all its digits."""
    number = _written_number(node)
    return number is not None and _holds(type_, number)


def _written_number(node: exp.Expression) -> Decimal | None:
    """The value of a number without an exponent."""
    digits = node.this if isinstance(node, exp.Neg) else node
    if not isinstance(digits, exp.Literal) or digits.is_string or "E" in digits.name:
        return None
    return Decimal(digits.name if digits is node else f"-{digits.name}")


def _holds(type_: str, number: Decimal) -> bool:
    numerator, denominator = number.as_integer_ratio()
    if type_ in types.INTEGER_TYPES:
        limit: int = 2 ** (31 if type_ == "INTEGER" else 63)
        return denominator == 1 and -limit <= numerator < limit
    if types.family(type_) == "DECIMAL":
        precision, scale = types.decimal_digits(type_)
        digits, remainder = divmod(abs(numerator) * 10**scale, denominator)
        return bool(remainder == 0 and digits < 10**precision)
    return type_ == "DOUBLE"
