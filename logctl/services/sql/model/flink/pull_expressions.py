"""The operators that have KSQL's meaning in a SELECT without EMIT that reads a stream, as Flink SQL."""

from __future__ import annotations

from typing import Final

from sqlglot import exp

from logctl.services.sql.model.flink.adhoc_expressions import AdhocTranslator
from logctl.services.sql.model.flink.ksql_expressions import TRIMMED, rounded
from logctl.services.sql.model.flink.syntax import cast, unsupported

_COMPARISONS: Final = (exp.EQ, exp.NEQ, exp.LT, exp.LTE, exp.GT, exp.GTE, exp.Between, exp.In)
_ARITHMETIC: Final = (exp.Add, exp.Sub, exp.Mul, exp.Div, exp.Mod)
_INTEGERS: Final = exp.DataType.INTEGER_TYPES
_TEXTS: Final = exp.DataType.TEXT_TYPES
_PLACE: Final = "in a SELECT without EMIT that reads a stream"


class PullTranslator(AdhocTranslator):
    """The tree must be typed with divisions that keep integers."""

    def sql(self, node: exp.Expr) -> str:
        text = super().sql(node)
        if isinstance(node, _COMPARISONS) and not _only_selects(node):
            has_arithmetic = any(isinstance(operand.unnest(), _ARITHMETIC) for operand in node.iter_expressions())
            return text if has_arithmetic else f"COALESCE({text}, FALSE)"
        call = node.this if isinstance(node, exp.Filter) else None if isinstance(node.parent, exp.Filter) else node
        if isinstance(call, exp.Sum | exp.Avg) and node.parent_select and node.parent_select.args.get("group"):
            return f"COALESCE({text}, 0)"
        return text

    def _of_dpipe(self, node: exp.DPipe) -> str:
        if not (node.this.is_type(*_TEXTS) and node.expression.is_type(*_TEXTS)):
            raise unsupported(f"|| of other values than strings {_PLACE}")
        return f"CONCAT_WS('', {self._list([node.this, node.expression])})"

    def _of_add(self, node: exp.Add) -> str:
        if node.this.is_type(*_TEXTS) or node.expression.is_type(*_TEXTS):
            raise unsupported(f"+ of strings {_PLACE}")
        return self._operation(node)

    def _of_div(self, node: exp.Div) -> str:
        sides = node.this, node.expression
        if all(side.is_type(*_INTEGERS) for side in sides):  # Flink's sum of integers is a decimal here
            return f"({cast(self.sql(sides[0]), 'BIGINT')} / {cast(self._divisor(sides[1]), 'BIGINT')})"
        if not any(_is_double(side) for side in sides):
            raise unsupported(f"the division of decimals {_PLACE}", "cast an operand to DOUBLE")
        return f"({' / '.join(cast(self.sql(side), 'DOUBLE') for side in sides)})"

    def _of_cast(self, node: exp.Cast) -> str:
        source = node.this
        if source.is_type(*exp.DataType.NUMERIC_TYPES) and node.to.is_type("int", "bigint"):
            return cast(self.sql(source), "INTEGER" if node.to.is_type("int") else "BIGINT")
        is_same = (
            source.is_type(*_INTEGERS)
            or (source.is_type(*exp.DataType.NUMERIC_TYPES) and node.to.is_type("double"))
            or node.to.is_type("timestamp", "timestampntz")
            or (node.to.is_type("date") and (source.is_string or not source.is_type(*_TEXTS)))
        )
        if not is_same:
            raise unsupported(f"{node.sql(dialect='duckdb')} {_PLACE}")
        return super()._of_cast(node)

    _of_trycast = _of_cast

    def _of_round(self, node: exp.Round) -> str:
        places = node.args.get("decimals")
        return rounded(
            self.sql(node.this), None if places is None else self.sql(places), is_double=_is_double(node.this)
        )

    def _of_trim(self, node: exp.Trim) -> str:
        return self._other(node) if node.expression else TRIMMED.format(self.sql(node.this))


def _is_double(node: exp.Expr) -> bool:
    """Return whether the value is certainly a DOUBLE. sqlglot takes the literal 0.5 for a DOUBLE too."""
    has_decimal = any(not each.is_int and "e" not in each.name.lower() for each in node.find_all(exp.Literal))
    return node.is_type("double") and (isinstance(node.unnest(), exp.Cast | exp.Avg) or not has_decimal)


def _only_selects(node: exp.Expr) -> bool:
    """Return whether null has the effect of false. Flink joins by hash only on a bare comparison."""
    while isinstance(node.parent, exp.And | exp.Or | exp.Paren):
        node = node.parent
    return isinstance(node.parent, exp.Where | exp.Having | exp.Join)
