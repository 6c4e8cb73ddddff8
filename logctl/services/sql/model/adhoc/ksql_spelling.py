"""Writes a node of DuckDB's syntax tree as KSQL, if KSQL has the same operator or a function of the same name."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from logctl.services.sql.model.adhoc.syntax_trees import SyntaxNode
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.ksql.expression_parser import UNIT_FUNCTIONS
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.pull_text import KSQL_CALL
from logctl.services.sql.model.ksql.tokens import UNIT_MS
from logctl.services.sql.model.ksql.type_rules import SIMPLE_TYPES, ksql_name

OperandText = Callable[[SyntaxNode], str]

COMPARISONS: Final = {
    "COMPARE_EQUAL": "=",
    "COMPARE_NOTEQUAL": "<>",
    "COMPARE_LESSTHAN": "<",
    "COMPARE_LESSTHANOREQUALTO": "<=",
    "COMPARE_GREATERTHAN": ">",
    "COMPARE_GREATERTHANOREQUALTO": ">=",
}
_INFIXES: Final = {
    **COMPARISONS,
    **{operator: operator for operator in ("+", "-", "*", "/", "%", "||")},
    "COMPARE_DISTINCT_FROM": "IS DISTINCT FROM",
    "COMPARE_NOT_DISTINCT_FROM": "IS NOT DISTINCT FROM",
    "CONJUNCTION_AND": "AND",
    "CONJUNCTION_OR": "OR",
    "~~": "LIKE",
    "!~~": "NOT LIKE",
}
_TEMPLATES: Final = {
    ("-", 1): "- {}",
    ("+", 1): "+ {}",
    ("OPERATOR_NOT", 1): "NOT {}",
    ("OPERATOR_IS_NULL", 1): "{} IS NULL",
    ("OPERATOR_IS_NOT_NULL", 1): "{} IS NOT NULL",
    ("ARRAY_EXTRACT", 2): "{}[{}]",
    ("COMPARE_BETWEEN", 3): "{} BETWEEN {} AND {}",
    ("like_escape", 3): "{} LIKE {} ESCAPE {}",
    ("not_like_escape", 3): "{} NOT LIKE {} ESCAPE {}",
}
_TYPE_NAMES: Final = {
    **{name: name for name in SIMPLE_TYPES},
    **dict.fromkeys(("TEXT", "CHAR", "BPCHAR"), "STRING"),
    **dict.fromkeys(("INT4", "SIGNED"), "INT"),
    **dict.fromkeys(("INT8", "LONG"), "BIGINT"),
    "BOOL": "BOOLEAN",
    "FLOAT8": "DOUBLE",
    "DATETIME": "TIMESTAMP",
    "BLOB": "BYTES",
    "BYTEA": "BYTES",
}


def operator_of(node: SyntaxNode) -> str:
    """Return the name of a function or of an operator. A function with a schema, as in `main.log(x)`, has none."""
    if node["class"] != "FUNCTION":
        return str(node["type"])
    return "" if node["schema"] else str(node["function_name"])


def operands_of(node: SyntaxNode) -> list[SyntaxNode]:
    if node["class"] == "FUNCTION":
        return [argument["expression"] for argument in node["arguments"]]
    if node["class"] == "CASE":
        branches = [check[part] for check in node["case_checks"] for part in ("when_expr", "then_expr")]
        return [*branches, node["else_expr"]]
    named = [node[part] for part in ("left", "right", "input", "lower", "upper", "child") if node.get(part)]
    return named or list(node.get("children", ()))


def column_text(names: Sequence[str]) -> str:
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def ksql_text(node: SyntaxNode, operand_text: OperandText) -> str | None:
    """Return None if KSQL has no such construct. `operand_text` writes each operand."""
    operator, operands = operator_of(node), operands_of(node)

    def enclosed(operand: SyntaxNode) -> str:
        is_single = operand["class"] in ("CONSTANT", "COLUMN_REF")
        return operand_text(operand) if is_single else f"({operand_text(operand)})"

    if node["class"] == "CONSTANT":
        return _literal(node["literal"])
    if template := _TEMPLATES.get((operator, len(operands))):
        return template.format(*map(enclosed, operands))
    if operator in _INFIXES and len(operands) > 1:
        # Without parentheses, a long chain of one operator stays within KSQL's limit on nesting.
        is_chain = node["class"] == "FUNCTION" and operator_of(operands[0]) == operator
        first = operand_text(operands[0]) if is_chain else enclosed(operands[0])
        return f" {_INFIXES[operator]} ".join([first, *map(enclosed, operands[1:])])
    if operator in ("COMPARE_IN", "COMPARE_NOT_IN"):
        word = "IN" if operator == "COMPARE_IN" else "NOT IN"
        return f"{enclosed(operands[0])} {word} ({', '.join(map(operand_text, operands[1:]))})"
    if operator == "STRUCT_EXTRACT":
        return f"{enclosed(operands[0])}->{ksql_name(operands[1]['literal']['text'].upper())}"
    if operator == "ARRAY_CONSTRUCTOR" and operands:
        return f"ARRAY[{', '.join(map(operand_text, operands))}]"
    if node["class"] == "CAST":
        target = _type_text(node["type_expr"])
        return target and f"CAST({operand_text(operands[0])} AS {target})"
    if node["class"] == "CASE":
        *branches, default = map(operand_text, operands)
        pairs = zip(branches[::2], branches[1::2], strict=True)
        return f"CASE {' '.join(f'WHEN {test} THEN {result}' for test, result in pairs)} ELSE {default} END"
    return _call(node, operand_text)


def _call(node: SyntaxNode, operand_text: OperandText) -> str | None:
    name, operands = operator_of(node).upper().removeprefix("OPERATOR_"), operands_of(node)
    if name == KSQL_CALL:
        for column in operands[1:]:
            operand_text(column)
        return str(operands[0]["literal"]["text"])
    if name not in FUNCTIONS or any(argument["name"] for argument in node.get("arguments", ())):
        return None
    unit = ".".join(operands[0].get("column_names", ())).upper() if operands and name in UNIT_FUNCTIONS else ""
    texts = (
        [unit, *map(operand_text, operands[1:])] if unit.removesuffix("S") in UNIT_MS else map(operand_text, operands)
    )
    return f"{name}({', '.join(texts)})"


def _literal(literal: SyntaxNode) -> str | None:
    if literal["kind"] == "STRING":
        return quote_text(literal["text"])
    if literal["kind"] in ("INTEGER", "NUMERIC", "BOOLEAN"):
        return str(literal["text"]).replace("_", "")
    return "NULL" if literal["kind"] == "NULL_LITERAL" else None


def _type_text(node: SyntaxNode) -> str | None:
    name, parameters = node.get("type_name", "").upper(), node.get("children", ())
    if name == "LIST":
        element = _type_text(parameters[0])
        return element and f"ARRAY<{element}>"
    if name in ("DECIMAL", "NUMERIC"):
        digits = [parameter["literal"]["text"] for parameter in parameters] or ["18", "3"]
        return f"DECIMAL({', '.join([*digits, '0'][:2])})"
    return None if parameters else _TYPE_NAMES.get(name)
