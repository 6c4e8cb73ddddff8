"""Streams and tables for the tests of KSQL's parser and planner."""

from __future__ import annotations

from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation

_DECLARATIONS = (
    "STREAM orders (id STRING KEY, customer STRING, amount INT, price DECIMAL(6,2), weight DOUBLE, big BIGINT,"
    " paid BOOLEAN, placed TIMESTAMP, tags ARRAY<STRING>, extras MAP<STRING, INT>,"
    " address STRUCT<city STRING, zip INT>, note STRING, `lower` INT) WITH (KAFKA_TOPIC='orders',",
    "STREAM payments (id STRING KEY, amount BIGINT, method STRING) WITH (KAFKA_TOPIC='payments',",
    "STREAM clicks (page STRING, shop INT) WITH (KAFKA_TOPIC='clicks',",
    "TABLE customers (id STRING PRIMARY KEY, region STRING, credit INT) WITH (KAFKA_TOPIC='customers',",
    "TABLE shops (id BIGINT PRIMARY KEY, town STRING) WITH (KAFKA_TOPIC='shops',",
    "TABLE hourly (page STRING PRIMARY KEY, n BIGINT)"
    " WITH (KAFKA_TOPIC='hourly', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 HOUR',",
)


def declare(text, schemas=None):
    return declared_relation(parse_statement(text), schemas)


RELATIONS = {
    relation.name: relation for relation in (declare(f"CREATE {text} VALUE_FORMAT='JSON')") for text in _DECLARATIONS)
}


def plan(text, relations=RELATIONS):
    return plan_query(parse_statement(text), relations)


def sink_columns(query_plan):
    """Such as `ID VARCHAR KEY, N BIGINT`."""
    return ", ".join(f"{name} {type_}{' KEY' * is_key}" for name, type_, is_key in query_plan.sink.columns)
