"""The single entry through which shell, dashboard and playbooks run a SQL statement. Nothing here prints or asks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.services.sql.admin.adhoc.declared_names import DeclaredNames
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions
from logctl.services.sql.admin.definitions.rules import find_relation
from logctl.services.sql.admin.definitions.store import read_definitions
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
    if isinstance(statement, ksql.PrintStatement):
        from logctl.services.sql.admin.print_topic import print_topic

        return print_topic(session, statement, options)
    from logctl.services.sql.admin.show import describe, show

    if isinstance(statement, ksql.ShowStatement):
        return show(session, statement)
    if isinstance(statement, ksql.DescribeStatement):
        return describe(session, statement, options)
    return _operation(split_statements(text)[0].text, statement, options)


def _ask(session: Session, text: str, options: SqlOptions) -> SqlAnswer:
    names = DeclaredNames(session, options)
    try:
        answer = _adhoc_answer(session, text, options, names)
    except (UsageError, OperationFailed, AccessDenied) as error:
        error.hint = "; ".join(filter(None, (error.hint, *names.notices)))
        raise
    answer.notices[:0] = names.notices
    return answer


def _adhoc_answer(session: Session, text: str, options: SqlOptions, names: DeclaredNames) -> SqlAnswer:
    if options.engine == "flink":
        from logctl.services.sql.admin.flink.answers import adhoc_answer

        return adhoc_answer(session, text, options, names.find_input)
    from logctl.services.sql.admin.adhoc.query import ask

    return ask(session, text, options, names)


def _push(session: Session, statement: PushQuery, options: SqlOptions) -> SqlAnswer:
    from logctl.services.sql.model.ksql.planning import plan_query

    definitions = read_definitions(session.cluster, session.deadline)
    plan = plan_query(statement, {name: find_relation(definitions, name) for name in statement.select.input_names})
    if options.engine == "flink":
        from logctl.services.sql.admin.flink.answers import push_answer

        return push_answer(session, plan, options, statement.limit)
    from logctl.services.sql.admin.push import push_query

    derived_topics = {query.sink.topic for query in definitions.queries.values()}
    return push_query(session, plan, options, statement.limit, derived_topics)


def _operation(text: str, statement: SqlStatement, options: SqlOptions) -> Unresolved:
    from logctl.services.sql.admin.definitions.control import (
        DropRelation,
        PauseQueries,
        QuerySelection,
        TerminateQueries,
    )
    from logctl.services.sql.admin.definitions.create import CreateDefinitions, CreateStatement, Creation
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
