"""INSERT INTO ... VALUES as a change. Records cannot be taken back, and only the step itself can verify its write.

The plan holds the statement, not its records: encoding may register a schema, which a preview must not do.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple, TypedDict

import duckdb

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.records.key_placement import placement_warning
from logctl.client.deadline import now_ms
from logctl.client.producing.partitioner import DEFAULT_PARTITIONER
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError
from logctl.services.sql.admin.definitions.new_queries import existing_topic, refuse_reserved_topic
from logctl.services.sql.admin.definitions.plans import relation_resource, relation_state
from logctl.services.sql.admin.definitions.rules import find_relation, label
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.registry_schemas import registry_schemas
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.definitions import relation_document, relation_from
from logctl.services.sql.model.formats.encoding import RowEncoder, topic_partition
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.statements import InsertValues
from logctl.services.sql.model.ksql.values import values_query

_TABLE: Final = "inserted"


class InsertArguments(TypedDict):
    relation: dict[str, Any]
    statement: str


class InsertRows(NamedTuple):
    text: str
    statement: InsertValues

    def check(self) -> None:
        """The parser has checked the statement."""

    def resolve(self, session: Session) -> ReadyPlan:
        definitions = read_definitions(session.cluster, session.deadline)
        relation = find_relation(definitions, self.statement.name)
        refuse_reserved_topic(session, relation.topic, existing_topic(session, relation.topic))
        with _evaluated(self.statement, relation):
            pass  # a value that its column cannot hold is refused before the preview
        resource, rows = relation_resource(relation), counted(len(self.statement.rows), "row")
        sentence = f"write {rows} to {label(relation)} (topic {relation.topic})"
        arguments: InsertArguments = {"relation": relation_document(relation), "statement": self.text}
        computed = definitions.writers_of(relation.name) if relation.kind == "TABLE" else []
        warnings = [
            warning(
                "sql-rows-overwritten",
                f"query {query.id} computes the rows of {label(relation)}; it does not see the rows that "
                "INSERT INTO ... VALUES writes to the table, and may overwrite them",
                query=query.id,
            )
            for query in computed
        ]
        if relation.key_columns and not relation.is_windowed:  # a window's start is not hashed with its key
            option = "record produce --partitioner "
            if doubt := placement_warning(session.cluster, relation.topic, DEFAULT_PARTITIONER, option):
                warnings.append(warning("key-placement", doubt))
            session.deadline.renew()
        return ReadyPlan(
            Plan(
                f"insert into {label(relation)}",
                (Change(resource, relation_state(relation), {BY_STEP: True}),),
                (Step(_insert.name, sentence, arguments, about=(resource,)),),
                consequences=tuple(warnings),
                wants=SnapshotRequest(resources=(resource,)),
            )
        )


@contextmanager
def _evaluated(statement: InsertValues, relation: SqlRelation) -> Iterator[duckdb.DuckDBPyConnection]:
    """A database with the rows in `_TABLE`. Raises UsageError."""
    select = values_query(statement, relation, now_ms())
    with TemporaryDirectory(prefix="logctl-sql-") as folder, open_database(Path(folder), threads=1) as database:
        try:
            database.execute(f"CREATE TABLE {_TABLE} AS {select}")
        except duckdb.Error as error:
            reason = str(error).partition("\n")[0]
            hint = f"run DESCRIBE on {label(relation)} to see its column types"
            raise UsageError(f"the values do not fit {label(relation)}: {reason}", hint) from None
        yield database


@action("rows.insert")
def _insert(session: Session, arguments: InsertArguments, dry: bool) -> Outcomes:
    relation, statement = relation_from(arguments["relation"]), parse_statement(arguments["statement"])
    if not isinstance(statement, InsertValues):
        raise ValueError("the saved plan to insert rows is invalid: its SQL statement is not INSERT INTO ... VALUES")
    if dry:
        return {}
    count = len(existing_topic(session, relation.topic).partitions)
    with _evaluated(statement, relation) as database:
        records = RowEncoder(relation, registry_schemas(session)).encode(database, _TABLE)
    producer = Producer(
        session.cluster, relation.topic, ProduceOptions(timeout_s=session.deadline.timeout_s, input_unit="row"), now_ms
    )
    producer.open(session.deadline)
    for number, record in enumerate(records, 1):
        producer.add(record, number, topic_partition(relation, record.key, count))
    producer.flush()
    tally, resource = producer.tally, relation_resource(relation)
    if tally.acknowledged != len(records):
        kind = DeadlineExceeded if tally.unknown else OperationFailed
        message = f"{tally.acknowledged} of {counted(len(records), 'row')} were written: {'; '.join(tally.failures)}"
        hint = f"check which rows are in topic {relation.topic}, and insert only the missing rows to avoid duplicates"
        raise kind(message, hint if len(records) > 1 else "")
    return explained(resource, f"wrote {counted(len(records), 'row')} to {label(relation)}", {"rows": len(records)})


ROWS_KIND: Final = ResourceKind("rows", actions=(_insert,))
