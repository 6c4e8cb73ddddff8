"""Parses the SELECT of a continuous query. A clause that is not read here is refused."""

from __future__ import annotations

from typing import Final, cast

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import JoinKind
from logctl.services.sql.model.ksql.expression_parser import ExpressionParser
from logctl.services.sql.model.ksql.refusals import ADHOC_HINT, refusal
from logctl.services.sql.model.ksql.statements import (
    FromItem,
    JoinClause,
    SelectClauses,
    SelectItem,
    WindowClause,
    WithinClause,
)

MAX_WINDOWS_PER_RECORD: Final = 10_000
_CLAUSE_ORDER: Final = "FROM, JOIN, WINDOW, WHERE, GROUP BY, PARTITION BY, HAVING, EMIT, LIMIT"
_JOIN_WORDS: Final = ("JOIN", "INNER", "LEFT", "FULL", "RIGHT", "CROSS", "NATURAL", "OUTER", "ASOF", "SEMI", "ANTI")
_CLAUSE_WORDS: Final = ("WINDOW", "WHERE", "GROUP", "PARTITION", "HAVING", "EMIT", "LIMIT")
_UNSUPPORTED_CLAUSES: Final = {
    "ORDER": ("ORDER BY", ADHOC_HINT),
    "QUALIFY": ("QUALIFY", ADHOC_HINT),
    "OFFSET": ("OFFSET", ADHOC_HINT),
    "FETCH": ("FETCH", "To limit the number of rows, use LIMIT."),
    "UNION": ("UNION", "Merge streams with INSERT INTO ... SELECT."),
    "INTERSECT": ("INTERSECT", ADHOC_HINT),
    "EXCEPT": ("EXCEPT", ADHOC_HINT),
    "USING": ("USING", "To join on a column, write ON left.column = right.column."),
    "TABLESAMPLE": ("TABLESAMPLE", ADHOC_HINT),
    "LATERAL": ("LATERAL", ADHOC_HINT),
    "FOR": ("A FOR clause", "To read a table as of each record's ROWTIME, write ASOF JOIN."),
}


class SelectParser(ExpressionParser):
    def expect_select(self) -> SelectClauses:
        """Up to and including EMIT."""
        position = self.position
        if self.word() == "WITH":
            self.fail(
                "WITH before SELECT is not supported.", "Define the subquery separately with CREATE ... AS SELECT."
            )
        self.expect("SELECT")
        items = self.separated(self._select_item)
        if not self.take("FROM"):
            self.fail_expecting("a comma or FROM")
        source = self._from_item()
        joins = tuple(iter(self._join, None))
        window = self._window() if self.word() == "WINDOW" else None
        where = self.expect_expression() if self.take("WHERE") else None
        group_by = self._key_expressions() if self.take("GROUP", "BY") else ()
        partition_by = self._key_expressions() if self.take("PARTITION", "BY") else ()
        having = self.expect_expression() if self.take("HAVING") else None
        emit_final = self.take("EMIT") and self.expect_any("CHANGES", "FINAL") == "FINAL"
        return SelectClauses(items, source, joins, window, where, group_by, partition_by, having, emit_final, position)

    def refuse_clause(self) -> None:
        """Name the clause that follows, if it is unsupported or misplaced."""
        if self.word() in _UNSUPPORTED_CLAUSES:
            name, hint = _UNSUPPORTED_CLAUSES[self.word()]
            self.fail(f"{name} is not supported in a continuous query.", hint)
        if self.word() in (*_CLAUSE_WORDS, *_JOIN_WORDS):
            hint = f"The order of the clauses in a SELECT is {_CLAUSE_ORDER}."
            self.fail(f"{self.word()} is misplaced or incomplete in the SELECT.", hint)

    def _select_item(self) -> SelectItem:
        position = self.position
        if self.take("*"):
            star = exp.Star()
            star.meta["position"] = position
            return SelectItem(star, None)
        expression = self.expect_expression()
        if isinstance(expression, exp.Column | exp.Dot) and expression.is_star:
            return SelectItem(expression, None)
        has_alias = self.take("AS") or self.is_at_name
        return SelectItem(expression, self.expect_name("a column name") if has_alias else None)

    def _from_item(self) -> FromItem:
        position = self.position
        if self.word() == "(":
            self.fail(
                "A subquery is not supported.", "Define the subquery as a stream or table with CREATE ... AS SELECT."
            )
        name = self.expect_name("the name of a stream or table")
        if self.word() == "(":
            self.fail(f"The table function {name} is not supported in a continuous query.")
        if self.word() in ("-", "."):
            hint = "A continuous query reads streams and tables. Declare a stream over the topic with CREATE STREAM."
            self.fail(f"A stream or table name that contains '{self.word()}' needs backticks.", hint)
        is_clause = self.word() in (*_JOIN_WORDS, *_CLAUSE_WORDS, *_UNSUPPORTED_CLAUSES)
        alias = self.expect_name("an alias") if self.take("AS") or (self.is_at_name and not is_clause) else name
        if self.word() == ",":
            self.fail("A comma between inputs after FROM is not supported.", "To join two inputs, write JOIN ... ON.")
        return FromItem(name, alias, position)

    def _join(self) -> JoinClause | None:
        position = self.position
        if self.word() not in _JOIN_WORDS:
            return None
        is_as_of = self.take("ASOF")
        if self.word() in ("CROSS", "NATURAL", "OUTER", "SEMI", "ANTI"):
            self.fail(f"{self.word()} JOIN is not supported.", "Use INNER, LEFT, RIGHT or FULL JOIN.")
        kind = self.take_any("INNER", "LEFT", "RIGHT", "FULL") or "INNER"
        if kind != "INNER":
            self.take("OUTER")
        self.expect("JOIN")
        right = self._from_item()
        within = self._within() if self.take("WITHIN") else None
        if self.word() in _UNSUPPORTED_CLAUSES:
            self.refuse_clause()
        self.expect("ON")
        return JoinClause(right, cast(JoinKind, kind), within, self.expect_expression(), position, is_as_of)

    def _within(self) -> WithinClause:
        if self.take("("):
            before_ms = self.expect_duration_ms()
            self.expect(",")
            after_ms = self.expect_duration_ms()
            self.expect(")")
        else:
            before_ms = after_ms = self.expect_duration_ms()
        return WithinClause(before_ms, after_ms, self.expect_duration_ms() if self.take("GRACE", "PERIOD") else None)

    def _window(self) -> WindowClause:
        position = self.position
        self.expect("WINDOW")
        if self.word(1) in ("TUMBLING", "HOPPING", "SESSION"):
            self.expect_name("the name of the window")
        kind = self.expect_any("TUMBLING", "HOPPING", "SESSION")
        self.expect("(")
        if kind != "SESSION":
            self.expect("SIZE")
        size_ms = advance_ms = self.expect_duration_ms()
        if kind == "HOPPING":
            self.expect(",", "ADVANCE", "BY")
            advance_ms = self.expect_duration_ms()
        grace_ms = retention_ms = None
        while self.take(","):
            if retention_ms is None and self.take("RETENTION"):
                retention_ms = self.expect_duration_ms()
            elif grace_ms is None and self.take("GRACE", "PERIOD"):
                grace_ms = self.expect_duration_ms()
            else:
                self.fail_expecting("RETENTION or GRACE PERIOD, each at most once")
        self.expect(")")
        if kind == "SESSION" and not size_ms:
            raise refusal(position, "The gap of a SESSION window must be above zero.")
        if not 0 < advance_ms <= size_ms:
            raise refusal(position, "A window's SIZE must be above zero, and ADVANCE BY above zero and at most SIZE.")
        if size_ms > advance_ms * MAX_WINDOWS_PER_RECORD:
            message = f"Each record would belong to more than {MAX_WINDOWS_PER_RECORD} windows."
            raise refusal(position, message, "Raise the window's ADVANCE BY, or lower its SIZE.")
        return WindowClause(size_ms, advance_ms, grace_ms, position, kind == "SESSION", retention_ms)

    def _key_expressions(self) -> tuple[exp.Expression, ...]:
        """A list, which may stand in parentheses."""
        if self.word() in ("ROLLUP", "CUBE", "GROUPING", "ALL"):
            hint = "List the key expressions after GROUP BY or PARTITION BY."
            self.fail(f"{self.word(-2)} BY {self.word()} is not supported in a continuous query.", hint)
        if self.word() == "(" and self._has_comma_in_parentheses():
            return self.enclosed(self.expect_expression)
        return self.separated(self.expect_expression)

    def _has_comma_in_parentheses(self) -> bool:
        depth = 0
        for ahead in range(len(self._tokens) - self._index):
            word = self.word(ahead)
            depth += (word in ("(", "[")) - (word in (")", "]"))
            if depth == 0 or (depth == 1 and word == ","):
                return depth == 1
        return False
