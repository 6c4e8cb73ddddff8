"""The `sql` field of a check: an ad-hoc query whose result the condition reads as `rows`.

The value of a `${...}` never becomes SQL: inside quotes it is escaped, and elsewhere it is written as a literal.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.expressions.expressions import Expression, Template, shown
from logctl.admin.playbooks.model import QueryReader
from logctl.common.errors import Cancelled, DeadlineExceeded, OperationFailed, UsageError
from logctl.services.sql.model.ksql.script import is_adhoc, lexemes, split_statements

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

ROWS_MAX: Final = 1000
_STAND_IN: Final = " 0 "
"""Takes the place of an expression while the text around it is examined."""
_INTEGERS: Final = range(-(1 << 63), 1 << 63)


class CheckQuery(NamedTuple):
    """`texts`: the SQL before, between and behind the `values`. `quotes`: the quotation mark around each value."""

    texts: tuple[str, ...]
    values: tuple[Template, ...]
    quotes: tuple[str, ...]

    def text(self, values: Sequence[Any]) -> str:
        """The statement with the evaluated `values`. Raises OperationFailed."""
        written = [
            shown(value).replace(quote, quote * 2) if quote else f" {_literal(value)} "
            for value, quote in zip(values, self.quotes, strict=True)
        ]
        return "".join(text + value for text, value in zip(self.texts, [*written, ""], strict=True))

    def rows(self, session: Session, values: Sequence[Any]) -> list[dict[str, Any]]:
        return query_rows(session, self.text(values))


def read_query(template: Template | str) -> CheckQuery:
    """Raises UsageError for anything but one SELECT without EMIT."""
    texts, values, starts = [""], [], []
    outline = ""
    for piece in template.pieces if isinstance(template, Template) else (template,):
        if isinstance(piece, Expression):
            values.append(Template((piece,)))
            starts.append(len(outline) + 1)
            texts.append("")
        else:
            texts[-1] += piece
        outline += _STAND_IN if isinstance(piece, Expression) else piece
    if len(split_statements(outline)) != 1 or not is_adhoc(outline):
        raise UsageError(
            "the playbook step's field `sql` must be one SELECT without EMIT",
            "run CREATE, INSERT INTO ... SELECT or DROP in a playbook step with `change: query apply`",
        )
    return CheckQuery(tuple(texts), tuple(values), tuple(_quote_at(outline, start) for start in starts))


def _quote_at(outline: str, position: int) -> str:
    around = next((lexeme.text for lexeme in lexemes(outline) if lexeme.start <= position < lexeme.end), "")
    if around == _STAND_IN.strip():
        return ""
    if around[:1] not in ("'", '"', "`"):
        raise UsageError(
            "a playbook's `sql` query cannot have ${...} in a comment, or in a string quoted with E'...' or $$",
            "put ${...} in a plain '...' SQL string, or write $${ for a literal ${",
        )
    return around[0]


def _literal(value: Any) -> str:
    if value is None or isinstance(value, bool):
        return "NULL" if value is None else shown(value)
    if isinstance(value, int) or (isinstance(value, float) and math.isfinite(value)):
        return repr(value) if value >= 0 else f"({value!r})"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_literal, value))}]"
    raise OperationFailed(
        f"{value!r} cannot be written as a SQL literal",
        "each ${...} in the playbook step's field `sql` must evaluate to a string, number, boolean or list",
    )


def query_rows(session: Session, text: str) -> list[dict[str, Any]]:
    """The whole result, with the context's masks. An unreadable record is a failure: no condition is judged on a part
    of the records. An outdated table raises DeadlineExceeded, after which `until` tries again."""
    from logctl.services.sql.admin.answer import OutdatedRelation, SqlAnswer, SqlOptions
    from logctl.services.sql.admin.result_values import row_document, unique_names
    from logctl.services.sql.admin.statements import prepare

    rows: list[tuple[Any, ...]] = []
    options = SqlOptions(strict=True, is_playbook_check=True, cancelled=session.deadline.cancellation)
    try:
        answer = prepare(session, text, options)
    except OutdatedRelation as error:
        raise DeadlineExceeded(error.message, error.hint) from None
    assert isinstance(answer, SqlAnswer), "the reader admits only ad-hoc queries"
    with answer:
        for batch in answer.batches():
            rows += batch
            if len(rows) > ROWS_MAX:
                raise OperationFailed(
                    f"the playbook's `sql` query returns more than {ROWS_MAX:,} rows",
                    "aggregate the rows in the SQL query, or add a LIMIT to the query",
                )
    if session.deadline.cancelled:
        raise Cancelled("the playbook run was cancelled during a SQL query")
    for notice in answer.notices:
        session.front_end.warn(notice)
    names = unique_names([column.name for column in answer.columns])
    types = [column.type for column in answer.columns]
    return [_for_expressions(row_document(names, types, row, Decimal)) for row in rows]


def _for_expressions(value: Any) -> Any:
    """CEL has 64-bit integers and doubles. A number whose digits fit neither becomes text."""
    if isinstance(value, dict):
        return {name: _for_expressions(item) for name, item in value.items()}
    if isinstance(value, list):
        return [_for_expressions(item) for item in value]
    if isinstance(value, Decimal):
        if value.adjusted() < 19 and value == value.to_integral_value() and int(value) in _INTEGERS:
            return int(value)
        return float(value) if Decimal(repr(float(value))) == value else str(value)
    return str(value) if isinstance(value, int) and value not in _INTEGERS else value


QUERY_READER: Final = QueryReader(read_query)
