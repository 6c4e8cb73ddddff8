"""Compares a new stream or table with the schemas that its topics have now. A definition needs no registry, so a
schema that cannot be read counts as unknown."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from logctl.admin.contexts.session import Session
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.services.sql.admin.definitions.rules import label
from logctl.services.sql.admin.registry_schemas import level_remedy, registry_schemas
from logctl.services.sql.model.continuous.plan import FormatOptions, QueryPlan, SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.formats.column_types import CLOCK_TYPES, ColumnType
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, RecordPart, record_parts
from logctl.services.sql.model.schema_columns import union_struct

TypeLookup = Callable[[RecordPart], ColumnType | None]
"""Gives `SqlSchemas.latest_type`, or None if that is unknown."""


def type_lookup(session: Session) -> TypeLookup:
    """After the registry's first fault, the function does not ask again."""
    schemas, has_failed = registry_schemas(session), False

    def latest_type(part: RecordPart) -> ColumnType | None:
        nonlocal has_failed
        try:
            return None if has_failed else schemas.latest_type(part)
        except UsageError, OperationFailed, Unreachable, DeadlineExceeded, AccessDenied:
            has_failed = True
            session.deadline.renew()
            return None

    return latest_type


def refuse_union_structs(relation: SqlRelation, latest_type: TypeLookup) -> None:
    """Raise UsageError for a STRUCT that stands for a union as in ksqlDB. Such a STRUCT would never have a value."""
    for part in record_parts(relation):
        if part.format not in SCHEMA_FORMATS or not part.has_kind("STRUCT") or not (registered := latest_type(part)):
            continue
        if path := union_struct(part.root_type, registered, (part.columns[0].name,) if part.is_unwrapped else ()):
            noun, hint = "a union", "declare the union as STRING, which holds its value as text or JSON"
            if part.format == "PROTOBUF":
                noun, hint = "a oneof", "declare each field of the oneof in place of the STRUCT"
            message = f"the STRUCT {'->'.join(path)} stands for {noun} of the schema, which is not supported"
            raise UsageError(message, hint)


def check_subject(session: Session, query: QueryDefinition, part: RecordPart, remedy: str) -> list[str]:
    """Raise OperationFailed if the part's subject would refuse the query's results. Flink makes its own schemas, so
    for a query on Flink return a warning instead. `remedy`: what the operator can do about a refusal."""
    if query.engine == "flink":
        return [
            f"subject {part.subject} may need a new schema; if the registry refuses that schema, the query "
            f"writes nothing until you {remedy}"
        ]
    if objections := registry_schemas(session).objections(part):
        message = f"the new schema of {label(query.sink)} is incompatible with subject {part.subject}: {objections[0]}"
        raise OperationFailed(message, f"keep the columns compatible, or first {remedy}")
    return []


def check_existing_subjects(
    session: Session, query: QueryDefinition, latest_type: TypeLookup, *, has_new_topic: bool
) -> list[str]:
    """Apply `check_subject` to the subjects that a new query finds. The subject of a new topic describes no record of
    that topic, so the remedy is to delete the subject."""
    warnings = []
    for part in record_parts(query.sink):
        if part.format not in SCHEMA_FORMATS or not part.columns:
            continue
        if latest_type(part._replace(options=FormatOptions())) is None:
            continue
        remedy = level_remedy(part.subject)
        if has_new_topic:
            remedy = f"delete the subject with {Command(t'schema delete {part.subject}')}"
        with suppress(AccessDenied):  # the service has its own login
            warnings += check_subject(session, query, part, remedy)
    return warnings


def with_input_precision(plan: QueryPlan, latest_type: TypeLookup) -> QueryPlan:
    """Return the plan of a new result, which keeps microseconds if an input's schema has them."""
    parts = record_parts(plan.sink)
    if not any(map(_gets_milliseconds, parts)) or not any(_input_microseconds(plan, latest_type)):
        return plan
    key, value = (part.with_microseconds() if _gets_milliseconds(part) else part for part in parts)
    return plan._replace(sink=plan.sink._replace(key_options=key.options, value_options=value.options))


def precision_warnings(plan: QueryPlan, latest_type: TypeLookup) -> list[str]:
    """Return a warning if the result's values get milliseconds, but its rows may have microseconds."""
    value = record_parts(plan.sink)[1]
    if not _gets_milliseconds(value) or _has_microseconds(value, latest_type):
        return []
    # A cast from text also gives a TIME with microseconds.
    if not value.has_kind("TIME") and all(answer is False for answer in _input_microseconds(plan, latest_type)):
        return []
    return [
        f"topic {value.topic} gets times in milliseconds, as Kafka Connect needs them, and keeps no microseconds; "
        f"to keep those, first register a schema with microseconds under the subject {value.subject}"
    ]


def _gets_milliseconds(part: RecordPart) -> bool:
    return part.has_connect_times and part.options.schema_id is None and part.has_kind(*CLOCK_TYPES)


def _input_microseconds(plan: QueryPlan, latest_type: TypeLookup) -> list[bool | None]:
    parts = (part for relation in plan.inputs for part in record_parts(relation))
    return [_has_microseconds(part, latest_type) for part in parts if part.has_kind(*CLOCK_TYPES)]


def _has_microseconds(part: RecordPart, latest_type: TypeLookup) -> bool | None:
    """Return None if no schema shows that."""
    if part.options.keeps_microseconds:
        return True
    registered = latest_type(part) if part.format in ("AVRO", "JSON_SR") else None
    return None if registered is None else any(inner.has_microseconds for inner in registered.walk())
