"""The single entry through which shell, dashboard and playbooks run a SQL statement. Nothing here prints or asks."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from logctl.common.errors import AccessDenied, UsageError
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions
from logctl.services.sql.admin.definition_rules import find_relation, refuse_unreadable
from logctl.services.sql.admin.definition_store import read_definitions
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import RELATION_PREFIX, SqlDefinitions
from logctl.services.sql.model.ksql.script import is_adhoc, split_statements
from logctl.services.sql.model.packages import require_sql_packages

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.services.sql.model.ksql.statements import PushQuery, SqlStatement


def prepare(session: Session, text: str, options: SqlOptions) -> SqlAnswer | Operation | Unresolved:
    """The answer to one statement that only reads, or the operation of one that writes; the caller passes an operation
    to the runner. SET is refused: a front end that runs several statements puts its value into `options`."""
    require_sql_packages()
    if is_adhoc(text):
        return _ask(session, text, options)
    from logctl.services.sql.model.ksql import statements as ksql
    from logctl.services.sql.model.ksql.parsing import parse_statement

    statement = parse_statement(text)
    if options.parquet_file is not None:
        raise UsageError("only the rows of a SELECT without EMIT can be written to Parquet", "leave out --parquet")
    if isinstance(statement, ksql.PushQuery):
        return _push(session, statement, options)
    from logctl.services.sql.admin.show import describe, show

    if isinstance(statement, ksql.ShowStatement):
        return show(session, statement)
    if isinstance(statement, ksql.DescribeStatement):
        return describe(session, statement, options)
    return _operation(split_statements(text)[0].text, statement, options)


def _ask(session: Session, text: str, options: SqlOptions) -> SqlAnswer:
    if options.engine == "flink":
        from logctl.services.sql.admin.flink_answers import adhoc_answer

        return adhoc_answer(session, text, options, declared_relations(session))
    from logctl.services.sql.admin.adhoc_query import ask
    from logctl.services.sql.admin.pull import in_duckdb_spelling

    declared = declared_relations(session)
    return ask(session, in_duckdb_spelling(text, declared), options, declared)


def _push(session: Session, statement: PushQuery, options: SqlOptions) -> SqlAnswer:
    from logctl.services.sql.model.ksql.planning import plan_query

    definitions = read_definitions(session.cluster, session.deadline)
    plan = plan_query(statement, {name: find_relation(definitions, name) for name in statement.select.input_names})
    if options.engine == "flink":
        from logctl.services.sql.admin.flink_answers import push_answer

        return push_answer(session, plan, options, statement.limit)
    from logctl.services.sql.admin.push import push_query

    derived_topics = {query.sink.topic for query in definitions.queries.values()}
    return push_query(session, plan, options, statement.limit, derived_topics)


def _operation(text: str, statement: SqlStatement, options: SqlOptions) -> Unresolved:
    from logctl.services.sql.admin.control import DropRelation, PauseQueries, QuerySelection, TerminateQueries
    from logctl.services.sql.admin.create import CreateDefinitions, CreateStatement, Creation
    from logctl.services.sql.admin.insert_values import InsertRows
    from logctl.services.sql.model.ksql import statements as ksql

    if isinstance(statement, Creation):
        return CreateDefinitions((CreateStatement(text, statement, options),))
    if isinstance(statement, ksql.InsertValues):
        return InsertRows(text, statement)
    if isinstance(statement, ksql.DropStatement):
        return DropRelation(statement)
    if isinstance(statement, ksql.QueryControl):
        chosen = QuerySelection(is_all=True) if statement.query_id is None else QuerySelection((statement.query_id,))
        if statement.action == "TERMINATE":
            return TerminateQueries(chosen)
        return PauseQueries(chosen, is_paused=statement.action == "PAUSE")
    hint = "run SET in `logctl sql`, before the statements that it should apply to"
    raise UsageError("SET applies only to later statements, and no statement follows", hint)


def declared_relations(session: Session) -> Callable[[str], SqlRelation | None]:
    """Finds a stream or table by a name in an ad-hoc query. The definitions are read once, when the first name is asked
    for. A user who may not read them sees only topics."""

    @cache
    def definitions() -> SqlDefinitions:
        try:
            return read_definitions(session.cluster, session.deadline)
        except AccessDenied:
            return SqlDefinitions()

    def declared(name: str) -> SqlRelation | None:
        for spelling in (name, name.upper()):
            refuse_unreadable(definitions(), RELATION_PREFIX + spelling)
            if spelling in definitions().relations:
                return definitions().relations[spelling]
        return None

    return declared
