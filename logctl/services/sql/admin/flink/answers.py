"""Push queries and ad-hoc queries on Apache Flink. The job lasts as long as the answer is open."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, suppress
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled, Declined, OperationFailed, UsageError
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions, SqlRow
from logctl.services.sql.admin.flink.gateway import LEAST_STATEMENT_S, FlinkOperation, FlinkSession, gateway_of
from logctl.services.sql.admin.flink.inputs import flink_connection, sampled_reading, topic_ranges
from logctl.services.sql.admin.flink.topics import CurrentTopics
from logctl.services.sql.admin.masking import masking_rules
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlColumn, SqlRelation
from logctl.services.sql.model.flink.adhoc_query import RECORD_COLUMNS, UNREAD_COLUMNS, AdhocInput, FlinkAdhocQuery
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.queries import FlinkProgram, join_warnings, refuse_idle_wait, select_program
from logctl.services.sql.model.flink.results import FlinkChangelog

_POLL_S: Final = 0.1
_TOPIC_CHECK_S: Final = 2.0
_JOB_NAME: Final = "logctl sql"
_FROM_THE_END: Final = "waiting for new records; SET 'auto.offset.reset' = 'earliest' also reads the existing records"
_WHOLE_TABLE: Final = "Flink reads a table's topic from its beginning, so the query shows the existing rows first"
_UNCOUNTED: Final = (
    "Flink does not count unreadable records: it skips invalid JSON, reads a value that does not fit the column's type "
    "as NULL, and cuts off the fraction in an integer column"
)


def push_answer(session: Session, plan: QueryPlan, options: SqlOptions, limit: int | None) -> SqlAnswer:
    """The start offsets are fixed when this returns."""
    connection, readings = _checked_connection(session, options), {}
    refuse_idle_wait(options.idle_wait_ms)
    select_program(plan, {}, connection)  # a refusal needs no sample
    for topic in dict.fromkeys(relation.topic for relation in plan.inputs):
        held = topic_ranges(session.cluster, topic, session.deadline)
        starts = None if options.from_beginning else {number: span.end for (_, number), span in held.items()}
        reading = sampled_reading(session.cluster, held, session.deadline)
        readings[topic] = reading._replace(start_offsets=starts, is_strict=options.strict)
    notices = join_warnings(plan) + ([] if options.strict else [_UNCOUNTED])
    if plan.source.kind == "TABLE" and not options.from_beginning:
        notices.append(_WHOLE_TABLE)
    elif options.from_beginning is None:
        notices.append(_FROM_THE_END)
    program = select_program(plan, readings, connection, merges_updates=options.merges_updates)
    run = _FlinkRun(session, program, readings, connection, options)
    batches = run.batches(plan.sink.columns, limit)
    return SqlAnswer(plan.sink.columns, batches, notices, on_close=run.close, is_endless=True)


def adhoc_answer(
    session: Session, text: str, options: SqlOptions, declared: Callable[[str], SqlRelation | None]
) -> SqlAnswer:
    """The end offsets are fixed when this returns."""
    connection, query = _checked_connection(session, options), FlinkAdhocQuery(text)
    inputs = {name: _adhoc_input(session, name, declared(name), options) for name in query.names}
    columns, program = query.program(inputs, connection)
    run = _FlinkRun(session, program, {each.relation.topic for each in inputs.values()}, connection, options)
    notices = [_UNCOUNTED] if inputs and not options.strict else []
    return SqlAnswer(columns, run.batches(columns, None), notices, on_close=run.close)


def _adhoc_input(session: Session, name: str, relation: SqlRelation | None, options: SqlOptions) -> AdhocInput:
    from logctl.services.sql.admin.adhoc.query import columns_of

    held = topic_ranges(session.cluster, name if relation is None else relation.topic, session.deadline)
    ends = {number: span.end for (_, number), span in held.items()}
    reading = sampled_reading(session.cluster, held, session.deadline)
    if relation is None:
        columns = columns_of(session, name, options._replace(engine="logctl", strict=False))
        fields = (column for column in columns if column.name not in (*RECORD_COLUMNS, *UNREAD_COLUMNS))
        # A field of mixed types is read as its text.
        typed = tuple(column._replace(type=re.sub(r'\bJSON\b(?!")', "VARCHAR", column.type)) for column in fields)
        relation = SqlRelation("", "STREAM", name, typed)
    return AdhocInput(relation, reading._replace(end_offsets=ends, is_strict=options.strict))


def _checked_connection(session: Session, options: SqlOptions) -> FlinkConnection:
    if masking_rules(session, options):
        raise Declined(
            "cannot run the statement on Flink: masking rules apply, and Flink would read the records unmasked",
            "leave out --engine flink",
        )
    local_options = {
        "writing a Parquet file": options.parquet_file is not None,
        "reading local files": bool(options.allowed_files),
        "--memory": options.memory_bytes != SqlOptions().memory_bytes,
    }
    for option, is_given in local_options.items():
        if is_given:
            raise UsageError(f"{option} is not supported with Flink", "leave out --engine flink")
    return flink_connection(session, gateway_of(session).url)


class _FlinkRun:
    def __init__(
        self,
        session: Session,
        program: FlinkProgram,
        topics: Collection[str],
        connection: FlinkConnection,
        options: SqlOptions,
    ) -> None:
        self._session = session
        self._topics = topics
        self._topic_ids = CurrentTopics(session.cluster, topics, session.deadline).ids if topics else {}
        self._cancelled = options.cancelled
        self._timeout_s = max(session.timeout_s, LEAST_STATEMENT_S)
        deadline, gateway = Deadline(self._timeout_s), gateway_of(session)
        settings = {**program.settings, "pipeline.name": _JOB_NAME}
        with ExitStack() as resources:
            flink = resources.enter_context(FlinkSession(gateway, settings, session.deadline, connection.secrets()))
            for definition in program.definitions:
                flink.execute(definition, deadline)
                if self._is_cancelled():
                    raise Cancelled("the statement was cancelled")
            self._operation: FlinkOperation = flink.start(program.statement, deadline)
            resources.callback(self._await_start)
            self.close = resources.pop_all().close

    def _await_start(self) -> None:
        if self._operation.is_starting:
            self._warn("Flink is still starting the statement's job; waiting until the job can be cancelled")
            self._operation.await_start(Deadline(self._timeout_s))
        if self._operation.is_pending:
            self._warn(
                f"the statement has ended, but its Flink job (named '{_JOB_NAME}') may still start; "
                "cancel the job at Flink's JobManager"
            )

    def _warn(self, sentence: str) -> None:
        with suppress(OSError):  # after SIGHUP the terminal is gone
            self._session.front_end.warn(sentence)

    def _check_topics(self) -> None:
        """Flink waits for a deleted topic, and goes on with another topic of the same name."""
        current = CurrentTopics(self._session.cluster, self._topics, Deadline(self._timeout_s))
        if lost := current.first_lost(self._topics, self._topic_ids):
            raise OperationFailed(lost.problem("input"), f"repeat the statement when topic {lost.name} holds records")

    def _is_cancelled(self) -> bool:
        return self._cancelled is not None and self._cancelled.is_set()

    def batches(self, columns: Sequence[SqlColumn], limit: int | None) -> Iterator[list[SqlRow]]:
        changelog = FlinkChangelog(columns)
        next_check = Deadline(_TOPIC_CHECK_S)
        while limit != 0 and not self._is_cancelled():
            if self._topics and next_check.expired:
                self._check_topics()
                next_check.renew()
            try:
                page = self._operation.next_page(Deadline(self._timeout_s))
            except OperationFailed:
                if self._topics:
                    self._check_topics()  # Flink's reason would not name the topic
                raise
            rows = changelog.rows(page.rows)[:limit]
            limit = None if limit is None else limit - len(rows)
            yield rows
            if page.is_last:
                return
            if not page.rows:
                time.sleep(_POLL_S)
