"""Records the types of compiled expressions in their trees, which Flink's translation reads."""

from __future__ import annotations

from typing import Any

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql.expression_parser import data_type
from logctl.services.sql.model.ksql.refusals import position_of


def put(node: Any, result: SqlExpression) -> SqlExpression:
    """Record the type in the tree. If the result has a tree of its own, that tree replaces the node."""
    if result.tree is not None:
        node = replace_node(node, result.tree.copy())
    node.meta["type"] = result.type
    node.type = data_type(result.type)
    return result._replace(tree=node)


def typed(node: exp.Expression, type_: str) -> exp.Expression:
    put(node, SqlExpression("", type_))
    return node


def replace_node(node: Any, replacement: exp.Expression) -> exp.Expression:
    """sqlglot's `replace` renumbers the whole list that a node is in, which takes quadratic time for a long list."""
    replacement.meta["position"] = position_of(node)
    if node.index is None:
        node.replace(replacement)
    else:
        node.parent.args[node.arg_key][node.index] = replacement
        replacement.parent, replacement.arg_key, replacement.index = node.parent, node.arg_key, node.index
    return replacement
