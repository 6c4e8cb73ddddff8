"""Gives the expressions of a pull query the meaning that they have in a continuous query.

Theory of operation. DuckDB parses the query and keeps its clauses. Each largest part of an expression that KSQL can
write is a *formula*. Its *operands* are columns and what only DuckDB has: aggregates, subqueries, other functions. The
KSQL compiler translates the formula, and needs the types of the operands for that.

Only DuckDB's binder has these types in every scope. So a formula is first replaced by a *probe*: a call that fails to
bind, with the types in its error. Each binding of the query thus reveals the types for one more formula, innermost
first. An operator or function whose operands KSQL refuses becomes an operand itself, and DuckDB computes it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import duckdb
from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.ksql_spelling import COMPARISONS, column_text, ksql_text, operands_of, operator_of
from logctl.services.sql.model.adhoc.syntax_trees import (
    SyntaxNode,
    expression_sql,
    nodes_in,
    parsed,
    select_of,
    tree_sql,
)
from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.services.sql.model.expression_text import ROW_SEED, without_isolation
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.aggregate_functions import AGGREGATE_FORMS
from logctl.services.sql.model.ksql.expression_parser import ExpressionParser, identifier
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.pull_text import KSQL_CALL
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.rules import QueryRules

_OPERAND: Final = "logctl operand "
_PROBE: Final = re.compile(r"logctl_probe_(?P<formula>\d+)_(?P<types>[0-9A-F]+)")
_WIDER_TYPES: Final = {
    **dict.fromkeys(("TINYINT", "SMALLINT", "UTINYINT", "USMALLINT"), "INTEGER"),
    **dict.fromkeys(("UINTEGER", "HUGEINT"), "BIGINT"),
    "UBIGINT": "DECIMAL(20,0)",
}
"""HUGEINT is the type of DuckDB's sums, which are BIGINT in KSQL."""
_KSQL_FAMILIES: Final = frozenset({*types.SIMPLE_TYPES.values(), "DECIMAL", "ARRAY", "MAP", "STRUCT", types.NULL_TYPE})
_PREDICATES: Final = frozenset({*COMPARISONS, "COMPARE_BETWEEN", "COMPARE_IN", "~~", "LIKE_ESCAPE"})
_CLASHING_OPERATORS: Final = {
    "/": "/",
    "||": "||",
    "!~~": "NOT LIKE",
    "NOT_LIKE_ESCAPE": "NOT LIKE",
    "COMPARE_NOT_IN": "NOT IN",
    "OPERATOR_NOT": "NOT",
}
"""KSQL divides integers in another way, and has other results for NULL. A false comparison differs from NULL in a
condition only where it is negated."""
_CONDITIONS: Final = ("where_clause", "having", "qualify", "condition", "filter")
_REGEX_SIGNS: Final = re.compile(r"[][\\()*+?|^$]")
_DUCKDB_GROUP: Final = re.compile(r"(?<!\\)(?:\\\\)*\\([0-9])")
_COMMON_AGGREGATES: Final = ("COUNT", "SUM", "AVG", "MIN", "MAX")
_ZERO_FOR_NULL: Final = f'list_transform(["{_OPERAND}0"], lambda _v: coalesce(_v, try(cast_to_type(0, _v))))[1]'
_INTEGER_TYPE: Final = re.compile(r"[A-Z]*INT(EGER|\d*)")
_NO_EXPRESSIONS: Final = ("type_expr", "pivots", "lhs")
_NO_MEANING: Final = ("alias", "query_location", "query_location_length")
_PIVOT_NOTICE: Final = "operators and functions have DuckDB's meaning, not KSQL's, in a query with a PIVOT without IN"


class _Place(NamedTuple):
    """`groups`: the expressions by which the SELECT groups. `scope`: equal column names have equal types in it.
    `joins`: the node is a term of a condition by which DuckDB may join."""

    groups: tuple[SyntaxNode, ...] = ()
    aliases: frozenset[str] = frozenset()
    scope: tuple[int, str] = (0, "")
    joins: bool = False
    is_subquery: bool = False


@dataclass
class _Formula:
    """`operands`: by their qualifier and name in KSQL. `result`: None until the types are known. `is_wrapped`: the
    operands are computed first, because DuckDB allows no aggregate or subquery in a lambda or in `try`."""

    node: SyntaxNode
    place: _Place
    operands: dict[tuple[str, str], SyntaxNode] = field(default_factory=dict)
    result: SqlExpression | None = None
    is_wrapped: bool = False


class _ForeignType(UsageError):
    """An operand has a type that only DuckDB has."""


class _OperandScope:
    """A NameScope. `column_types`: DuckDB's, by operand."""

    def __init__(self, column_types: dict[tuple[str, str], str]) -> None:
        self.rules = QueryRules()
        self._types = column_types
        self._numbers = {name: number for number, name in enumerate(column_types)}

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        if not isinstance(node, exp.Column):
            return None
        name = node.table, node.name
        sql, type_ = quote_name(f"{_OPERAND}{self._numbers[name]}"), self._types[name]
        if type_ in _WIDER_TYPES:
            sql, type_ = f"CAST({sql} AS {_WIDER_TYPES[type_]})", _WIDER_TYPES[type_]
        if not _KSQL_FAMILIES.issuperset(map(types.family, types.inner_types(type_))):
            raise _ForeignType(refusal(node, f"KSQL has no type {type_}.").message)
        return SqlExpression(sql, type_, exp.Column(this=identifier(node.name.upper())))


class PullTranslation:
    """The tables of the query must exist in the database. Raises UsageError, and the errors of DuckDB's binder.

    `notices`: where a name or operator has DuckDB's meaning. `ksql_names`: the operators and functions that may have
    another meaning in a query of topics alone. `replaces_nulls`: a comparison or a sum in the result is false or 0
    where that of DuckDB is NULL."""

    def __init__(self, database: duckdb.DuckDBPyConnection, text: str) -> None:
        self.notices: dict[str, None] = {}
        self.ksql_names: dict[str, None] = {}
        self.replaces_nulls = False
        self._database = database
        self._text = text
        self._tree = parsed(database, text)
        self._formulas: dict[int, _Formula] = {}
        self._refusals: dict[int, tuple[str, UsageError]] = {}
        """By node: the name of the operation, and why KSQL refuses it."""
        self._types: dict[tuple[tuple[int, str], str], str] = {}
        self._templates: dict[str, SyntaxNode] = {}
        self._is_lenient = self._is_changed = False
        self._has_star = "columns" in text.lower()
        if self._tree["error"]:
            self.notices[_PIVOT_NOTICE] = None
            return
        try:
            self._resolve()
            self.notices |= dict.fromkeys(_subquery_notices(self._tree))
        except RecursionError:
            raise UsageError("the SELECT is nested too deeply", "move subqueries into a WITH clause") from None

    @property
    def has_formulas(self) -> bool:
        return bool(self._formulas)

    def query(self, *, is_lenient: bool = False) -> str:
        """Return the query for DuckDB. `is_lenient`: a formula that fails for a row is NULL there."""
        self._is_lenient, self._is_changed = is_lenient, False
        tree = self._tree if self._tree["error"] else self._rendered(self._tree, _Place())
        return tree_sql(self._database, tree) if self._is_changed else self._text

    def _resolve(self) -> None:
        formula = None
        while True:
            try:
                self._database.sql(self.query(is_lenient=True))
                return
            except duckdb.Error as error:
                if probe := _PROBE.search(str(error)):
                    formula = self._formulas[int(probe["formula"])]
                    found_types = json.loads(bytes.fromhex(probe["types"]))
                    for operand, type_ in zip(formula.operands.values(), found_types, strict=True):
                        self._types[_type_key(operand, formula.place)] = type_
                elif formula is not None and not formula.is_wrapped and DuckDbFault.MISPLACED_OPERAND.found_in(error):
                    formula.is_wrapped = True
                else:
                    self._raise_refusal(error)
                    raise

    def _raise_refusal(self, error: duckdb.Error) -> None:
        """If DuckDB does not take an operation either, KSQL's reason is the better one."""
        unknown = DuckDbFault.UNKNOWN_FUNCTION.found_in(error) or DuckDbFault.NO_OVERLOAD.found_in(error)
        for operator, reason in reversed(self._refusals.values()):
            if unknown and unknown["name"].lower() == operator.lower():
                raise UsageError(_reason(reason), reason.hint) from None

    # -- the tree for DuckDB -------------------------------------------------------------------------------------------

    def _rendered(self, node: Any, place: _Place) -> Any:
        """Return a copy with each formula replaced by its translation or its probe."""
        if isinstance(node, list):
            return [self._rendered(child, place) for child in node]
        if not isinstance(node, dict):
            return node
        if node.get("type") == "SELECT_NODE":
            return self._select(node, place)
        if node.get("type") == "TABLE_FUNCTION" and operator_of(node["function"]) != "unnest":
            return node  # `header = true` names a parameter there
        if node.get("type") == "SET_OPERATION_NODE":
            sides = {key: self._rendered(child, place) for key, child in node.items() if key != "modifiers"}
            return sides | {"modifiers": [self._by_position(modifier, node) for modifier in node["modifiers"]]}
        if "class" in node:
            return self._expression(node, place)
        return {
            key: child if key in _NO_EXPRESSIONS else self._rendered(child, place._replace(joins=key == "condition"))
            for key, child in node.items()
        }

    def _select(self, select: SyntaxNode, outer: _Place) -> SyntaxNode:
        groups = tuple(_group_expressions(select))
        aliases = outer.aliases | {item["alias"].lower() for item in select["select_list"]}
        joins = outer.is_subquery or select["from_table"]["type"] == "JOIN"
        rendered = {
            key: self._rendered(child, _Place(groups, aliases, (id(select), key), joins and key == "where_clause"))
            for key, child in select.items()
        }
        self.replaces_nulls |= any(
            operator_of(node).upper() in (*_PREDICATES, *(("SUM", "AVG") if groups else ()))
            for node in nodes_in([select[key] for key in ("select_list", "group_expressions", "having", "modifiers")])
            if "class" in node
        )
        for written, item in zip(select["select_list"], rendered["select_list"], strict=True):
            if not written["alias"] and item != written and not _has_class(written, "STAR"):
                item["alias"] = self._column_name(written)
        return rendered

    def _by_position(self, modifier: SyntaxNode, union: SyntaxNode) -> SyntaxNode:
        """Return the ORDER BY of a set operation with a position for each expression of the first SELECT."""
        first, orders = union, []
        while first["type"] == "SET_OPERATION_NODE":
            first = first["left"] or first["children"][0]
        for order in modifier.get("orders", ()):
            numbers = [
                n for n, item in enumerate(first.get("select_list", ()), 1) if _is_same(item, order["expression"])
            ]
            is_repeated = numbers and order["expression"]["class"] not in ("CONSTANT", "COLUMN_REF", "STAR")
            orders.append(order | {"expression": self._template(str(numbers[0]))} if is_repeated else order)
        return modifier | {"orders": orders} if orders else modifier

    def _expression(self, node: SyntaxNode, place: _Place) -> SyntaxNode:
        if (group := _group_of(node, place)) is not None and group is not node:
            return self._expression(group, place) | {"alias": node["alias"]}
        operator, inner = operator_of(node), place._replace(joins=False)
        if place.joins and operator == "CONJUNCTION_AND":
            return node | {"children": self._rendered(node["children"], place)}
        # In a condition, null and false are the same, and DuckDB joins by hash or range only on a bare comparison.
        is_join_term = place.joins and node["class"] in ("COMPARISON", "BETWEEN") and _compares_columns(node)
        if not is_join_term and node["class"] != "CONSTANT" and (formula := self._formula(node, inner)):
            self._is_changed = True
            return self._filled(formula) | {"alias": node["alias"]}
        if node["class"] == "LAMBDA":
            inner = inner._replace(groups=(), scope=(id(node), ""))
        inner = inner._replace(is_subquery=node["class"] == "SUBQUERY")
        copy = {key: child if key in _NO_EXPRESSIONS else self._rendered(child, inner) for key, child in node.items()}
        adapted = copy if is_join_term else self._adapted(copy, place)
        self._is_changed |= adapted is not copy
        return adapted | {"alias": node["alias"]}

    def _adapted(self, node: SyntaxNode, place: _Place) -> SyntaxNode:
        """Return one of DuckDB's operations with KSQL's treatment of nulls, or note that the two differ."""
        name = operator_of(node).upper()
        if name in _PREDICATES:
            return self._substituted(f'coalesce("{_OPERAND}0", false)', [node])
        if name in ("SUM", "AVG") and place.groups:
            return self._substituted(_ZERO_FOR_NULL, [node])
        if name == "EXPLODE":
            return node | {"function_name": "unnest", "qualified_name": {"path": ["unnest"]}}
        if name in AGGREGATE_FORMS and name not in _COMMON_AGGREGATES:
            self.notices[f"{name} is DuckDB's aggregate here, which differs from that of a continuous query"] = None
        if node["class"] == "CAST" and ksql_text(node, lambda operand: "") is None:
            self._note_rounding(node)
        return node

    def _note_rounding(self, cast: SyntaxNode) -> None:
        if _INTEGER_TYPE.fullmatch(target := cast["type_expr"].get("type_name", "").upper()):
            self.notices[f"CAST to {target} has DuckDB's meaning here: it rounds a fraction"] = None

    def _filled(self, formula: _Formula) -> SyntaxNode:
        operands = [self._expression(operand, formula.place) for operand in formula.operands.values()]
        names = [quote_name(f"{_OPERAND}{number}") for number in range(len(operands))]
        if formula.result is None:
            found_types = f"hex(CAST(to_json([{', '.join(f'typeof({name})' for name in names)}]) AS VARCHAR))"
            probe = f"struct_extract({{'a': 1}}, 'logctl_probe_{id(formula.node)}_' || {found_types})"
            return self._substituted(probe, operands)
        sql, type_, _ = formula.result
        sql = sql if types.NULL_TYPE in type_ else f"CAST({sql} AS {type_})"
        sql = f"try({sql})" if self._is_lenient or formula.node.get("try_cast") else without_isolation(sql)
        if not formula.is_wrapped:
            return self._substituted(sql, operands)
        fields = [self._template(f"struct_extract(_operands, 'f{number}')") for number in range(len(operands))]
        packed = ", ".join(f"f{number} := {name}" for number, name in enumerate(names))
        wrapper = f'list_transform([struct_pack({packed})], lambda _operands: "{_OPERAND}{len(names)}")[1]'
        return self._substituted(wrapper, [*operands, self._substituted(sql, fields)])

    def _substituted(self, sql: str, operands: list[SyntaxNode]) -> SyntaxNode:
        def substitute(node: Any) -> Any:
            if isinstance(node, list):
                return list(map(substitute, node))
            if not isinstance(node, dict):
                return node
            if (name := node.get("column_names", [""])[0]).startswith(_OPERAND):
                return operands[int(name.removeprefix(_OPERAND))] | {"alias": node["alias"]}
            return {key: substitute(child) for key, child in node.items()}

        return dict(substitute(self._template(sql)))

    # -- formulas ------------------------------------------------------------------------------------------------------

    def _formula(self, node: SyntaxNode, place: _Place) -> _Formula | None:
        """Return the formula whose root is the node, compiled if the types are known. None if the node is DuckDB's."""
        while self._is_ksql(node):
            if (formula := self._formulas.get(id(node))) is None:
                formula = self._formulas[id(node)] = _Formula(node, place)
                self._written(node, formula)
            place = formula.place
            keys = [_type_key(operand, place) for operand in formula.operands.values()]
            if formula.result is not None or not all(key in self._types for key in keys):
                return formula
            try:
                formula.result = self._compiled(node, place)
            except UsageError as error:
                self._leave_to_duckdb(node, place, error)
                continue
            parts = list(self._parts(node, place))
            self.ksql_names |= dict.fromkeys(filter(None, map(_clashing_name, parts)))
            self.notices |= dict.fromkeys(filter(None, map(_duckdb_form_notice, parts)))
        return None

    def _is_ksql(self, node: SyntaxNode) -> bool:
        if id(node) in self._refusals or ksql_text(node, lambda operand: "") is None:
            return False
        if self._has_star and _has_class(node, "STAR"):
            self.notices["an expression with COLUMNS has DuckDB's meaning, not KSQL's"] = None
            return False
        return True

    def _is_part(self, node: SyntaxNode, place: _Place) -> bool:
        """Whether the node belongs to the formula around it. DuckDB must find a grouping expression unchanged, and
        TRY_CAST catches only its own failure."""
        return not node.get("try_cast") and _group_of(node, place) is None and self._is_ksql(node)

    def _parts(self, node: SyntaxNode, place: _Place) -> Iterator[SyntaxNode]:
        """The operations of a formula, innermost first."""
        for operand in operands_of(node):
            if operand["class"] != "CONSTANT" and self._is_part(operand, place):
                yield from self._parts(operand, place)
        yield node

    def _written(self, node: SyntaxNode, formula: _Formula) -> str:
        """Return the node as KSQL, and add its operands to the formula."""

        def operand_text(operand: SyntaxNode) -> str:
            if self._is_part(operand, formula.place):
                return self._written(operand, formula)
            names = operand.get("column_names", ())
            names = names if 0 < len(names) <= 2 else [f"{_OPERAND}{len(formula.operands)}"]
            formula.operands[names[0] if len(names) == 2 else "", names[-1]] = operand
            return column_text(names)

        return ksql_text(node, operand_text) or ""

    def _compiled(self, node: SyntaxNode, place: _Place) -> SqlExpression:
        formula = _Formula(node, place)
        tree = ExpressionParser(self._written(node, formula)).expect_expression()
        column_types = {name: self._types[_type_key(each, place)] for name, each in formula.operands.items()}
        compiled = compile_expression(tree, _OperandScope(column_types))
        if f"({ROW_SEED} ||" in compiled.sql:
            raise refusal(tree, "A pull query takes RANDOM() and UUID() from DuckDB, so they cannot stand here.")
        return compiled

    def _leave_to_duckdb(self, formula_root: SyntaxNode, place: _Place, error: UsageError) -> None:
        """Take the innermost operation that KSQL refuses out of the formula."""
        root = formula_root
        for node in self._parts(formula_root, place):
            try:
                self._compiled(node, place)
            except UsageError as inner_error:
                root, error = node, inner_error
                break
        self._formulas.pop(id(formula_root), None)
        self._refusals[id(root)] = operator_of(root), error
        name = _clashing_name(root)
        if name == "CAST" and isinstance(error, _ForeignType):
            self._note_rounding(root)
        elif name not in ("", "CAST") and operands_of(root):
            self.notices[f"{name} has DuckDB's meaning here, because KSQL refuses it: {_reason(error)}"] = None

    # -- DuckDB's parser -----------------------------------------------------------------------------------------------

    def _template(self, sql: str) -> SyntaxNode:
        if sql not in self._templates:
            if (tree := parsed(self._database, f"SELECT {sql}"))["error"]:
                raise UsageError(f"an expression of the query cannot be translated: {tree['error_message']}")
            self._templates[sql] = select_of(tree)["select_list"][0]
        return self._templates[sql]

    def _column_name(self, item: SyntaxNode) -> str:
        """Return the name that DuckDB gives an expression."""
        if operator_of(item).upper() == KSQL_CALL:
            return str(operands_of(item)[0]["literal"]["text"])
        return expression_sql(self._database, item)


def _type_key(operand: SyntaxNode, place: _Place) -> tuple[tuple[int, str], str]:
    """Return what operands share if one probe gives the type of all. An alias may stand for an aggregate."""
    names = operand.get("column_names", ())
    return place.scope, repr(names if names and names[0].lower() not in place.aliases else id(operand))


def _reason(error: UsageError) -> str:
    """Return a refusal without its position, which is in a text that the user has not written."""
    return error.message.partition(": ")[2]


def _clashing_name(node: SyntaxNode) -> str:
    """Return the name of an operation that may differ between KSQL and DuckDB; otherwise an empty text."""
    name = operator_of(node).upper()
    if name in _CLASHING_OPERATORS:
        return f"the operator {_CLASHING_OPERATORS[name]}"
    return "CAST" if node["class"] == "CAST" else name if name in FUNCTIONS else ""


def _duckdb_form_notice(call: SyntaxNode) -> str:
    """Return a notice if KSQL takes a call that seems to be written for DuckDB; otherwise an empty text."""
    name, texts = operator_of(call).upper(), [operand.get("literal", {}).get("text") for operand in operands_of(call)]
    advice = f"or main.{name.lower()}(...) for DuckDB's function"
    if name in ("REGEXP_EXTRACT", "REGEXP_EXTRACT_ALL") and texts[1] is not None:
        is_swapped = texts[0] is None or (_REGEX_SIGNS.search(texts[1]) and not _REGEX_SIGNS.search(texts[0]))
        if is_swapped:
            return f"{name} is KSQL's here, and takes the pattern first: write {name}(pattern, text), {advice}"
    if name == "REGEXP_REPLACE" and (group := _DUCKDB_GROUP.search(texts[2] or "")):
        return f"{name} is KSQL's here, where \\{group[1]} is a digit: write ${group[1]} for the group, {advice}"
    return ""


def _subquery_notices(tree: SyntaxNode) -> Iterator[str]:
    """Yield a notice for each comparison with the rows of a subquery, except where NULL has the effect of false."""
    nodes = list(nodes_in(tree))
    terms = [node[key] for node in nodes for key in _CONDITIONS if node.get(key)]
    for term in terms:
        terms += term["children"] if term.get("class") == "CONJUNCTION" else ()
    conditions = set(map(id, terms))
    for node in nodes:
        if node.get("subquery_type") == "ANY" and id(node) not in conditions:
            yield "IN, ANY or ALL with a subquery has DuckDB's meaning here: a comparison with NULL is NULL, not false"


def _group_expressions(select: SyntaxNode) -> list[SyntaxNode]:
    """With the items of the SELECT list that GROUP BY names by position, by alias or by ALL."""
    items, groups = select["select_list"], select["group_expressions"]
    if select["aggregate_handling"] != "STANDARD_HANDLING":
        return list(items)
    names = {".".join(group.get("column_names") or [group.get("literal", {}).get("text", "")]) for group in groups}
    names = {name.lower() for name in names if name}
    return [*groups, *(item for number, item in enumerate(items, 1) if names & {str(number), item["alias"].lower()})]


def _group_of(node: SyntaxNode, place: _Place) -> SyntaxNode | None:
    """Return the grouping expression that the node repeats. A column or a constant needs no translation."""
    if node["class"] in ("CONSTANT", "COLUMN_REF"):
        return None
    return next((group for group in place.groups if _is_same(group, node)), None)


def _is_same(first: Any, second: Any) -> bool:
    """Whether two parts of trees are equal, apart from the qualifiers that one of them leaves out."""
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(_is_same, first, second, strict=False))
    if not (isinstance(first, dict) and isinstance(second, dict)):
        return bool(first == second)
    if "column_names" in first and "column_names" in second:
        names = zip(reversed(first["column_names"]), reversed(second["column_names"]), strict=False)
        return all(ours.lower() == theirs.lower() for ours, theirs in names)
    return all(_is_same(part, second.get(key)) for key, part in first.items() if key not in _NO_MEANING)


def _has_class(node: Any, name: str) -> bool:
    """Whether the expression has a node of this class outside its subqueries."""
    if isinstance(node, dict):
        return node.get("class") == name or any(
            _has_class(part, name) for key, part in node.items() if key != "subquery"
        )
    return isinstance(node, list) and any(_has_class(part, name) for part in node)


def _compares_columns(node: SyntaxNode) -> bool:
    return sum(_has_class(operand, "COLUMN_REF") for operand in operands_of(node)) > 1
