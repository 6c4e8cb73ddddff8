"""The attempts of an ad-hoc query that reads a stream or table, and so has KSQL's expressions.

A calculation that fails for a row gives NULL, as in a continuous query. DuckDB cannot count such rows inside arbitrary
clauses. So the first attempt lets the failure stop the query, and the second attempt gives NULL and names the failure.
"""

from __future__ import annotations

from typing import Final

import duckdb

from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.answer import GapNotice
from logctl.services.sql.model.adhoc.failures import failure_sentence
from logctl.services.sql.model.adhoc.syntax import TableReference
from logctl.services.sql.model.adhoc.syntax_trees import SyntaxNode, nodes_in

ROW_FAILURES: Final = (duckdb.ConversionException, duckdb.OutOfRangeException, duckdb.InvalidInputException)
"""The errors that DuckDB's `try` catches."""


class PullAttempts:
    """`has_topics`: the query also reads a plain topic. `ksql_names` and `replaces_nulls`: as in PullTranslation."""

    def __init__(self, *, is_strict: bool, has_topics: bool) -> None:
        self.notices: list[str] = []
        self.ksql_names: list[str] = []
        self.replaces_nulls = False
        self._is_strict = is_strict
        self._has_topics = has_topics
        self._has_formulas = False
        self._failure = ""

    def translated(self, database: duckdb.DuckDBPyConnection, select: str) -> str:
        """Return the SELECT for the next attempt. Its tables must exist. Raises as PullTranslation."""
        from logctl.services.sql.model.adhoc.pull_translation import PullTranslation

        self._has_formulas = False
        translation = PullTranslation(database, select)
        self._has_formulas, self.notices = translation.has_formulas, list(translation.notices)
        self.ksql_names, self.replaces_nulls = list(translation.ksql_names), translation.replaces_nulls
        if self._has_topics and translation.ksql_names:
            names = ", ".join(translation.ksql_names)
            self.notices.append(f"the query reads a stream or table, so KSQL's meaning holds for topics too: {names}")
        if self._failure:
            self.notices.append(
                GapNotice(f"the query used NULL for each failed calculation; the first: {self._failure}")
            )
        return translation.query(is_lenient=bool(self._failure))

    def tolerates(self, error: duckdb.Error) -> bool:
        """Return whether another attempt can get past one of the `ROW_FAILURES`. Raises OperationFailed if strict."""
        if self._failure or not self._has_formulas:
            return False
        self._failure = failure_sentence(error)
        if self._is_strict:
            raise OperationFailed(
                f"a calculation of the query failed: {self._failure}",
                "leave out --strict to use NULL where one of KSQL's operators or functions fails",
            )
        return True


def with_common_conditions(table: TableReference) -> TableReference:
    """Return the table without the conditions that DuckDB would compute otherwise than KSQL, since DuckDB computes the
    bounds of what is fetched."""
    return table._replace(conditions=tuple(term for term in table.conditions if not any(map(_differs, nodes_in(term)))))


def _differs(node: SyntaxNode) -> bool:
    is_written_cast = node.get("class") == "CAST" and bool(node["query_location_length"])
    return node.get("function_name") == "/" or (
        is_written_cast and "TIME" not in node["type_expr"]["type_name"].upper()
    )
