"""The single entry through which shell, dashboard and playbooks run a SQL statement. Nothing here prints or asks."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from logctl.admin.sql.answer import SqlAnswer, SqlOptions
from logctl.admin.sql.definition_store import read_definitions
from logctl.errors import AccessDenied, UsageError
from logctl.sql.continuous.plan import SqlRelation
from logctl.sql.definitions import SqlDefinitions
from logctl.sql.ksql.script import is_question, lexemes
from logctl.sql.packages import require_sql_packages

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session


def prepare(session: Session, text: str, options: SqlOptions) -> SqlAnswer | Operation | Unresolved:
    """The answer to one statement that only reads, or the operation of one that writes; the caller passes an operation
    to the runner. SET gives an answer without columns, and takes effect through `options_after`."""
    require_sql_packages()
    if not is_question(text):
        raise UsageError("This version runs only SELECT statements.")
    from logctl.admin.sql.question import ask

    return ask(session, text, options, declared_relations(session))


def options_after(text: str, options: SqlOptions) -> SqlOptions:
    """The options for the statements that follow this one in a script or at the prompt. Raises UsageError."""
    first = next(lexemes(text), None)
    if first is None or first.text.upper() not in ("SET", "UNSET"):
        return options
    from logctl.sql.ksql.parsing import parse_statement
    from logctl.sql.ksql.statements import SetOffsetReset

    statement = parse_statement(text)
    is_setting = isinstance(statement, SetOffsetReset)
    return options._replace(from_beginning=statement.from_beginning) if is_setting else options


def declared_relations(session: Session) -> Callable[[str], SqlRelation | None]:
    """Finds a stream or table by a name in a question. The definitions are read once, when the first name is asked
    for. A user who may not read them sees only topics."""

    @cache
    def definitions() -> SqlDefinitions:
        try:
            return read_definitions(session.cluster, session.deadline)
        except AccessDenied:
            return SqlDefinitions()

    return lambda name: definitions().relations.get(name) or definitions().relations.get(name.upper())
