"""The property TIMESTAMP with AS SELECT gives the records their timestamps."""

import pytest
from support.fakes.ksql import RELATIONS
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules


def times_ms(query, *values):
    query.last = query.step([OracleEvent("orders", 0, 50, "k", value) for value in values])
    return [record[3] for record in query.pipeline.records()]


@pytest.mark.parametrize(
    ("column", "properties", "expected"),
    [
        ("CAST(amount AS BIGINT)", "", 7),
        ("FROM_UNIXTIME(amount)", "", 7),
        ("item", ", TIMESTAMP_FORMAT='yyyy-MM-dd'", 86_400_000),
    ],
)
def test_row_without_a_valid_time_fails(column, properties, expected, tmp_path):
    text = f"CREATE STREAM s WITH (TIMESTAMP='t'{properties}) AS SELECT id, {column} AS t FROM orders"
    query = SteppedQuery(plan_of_text(text), tmp_path)
    values = {"amount": 7, "item": "1970-01-02"}, {"amount": -7, "item": "soon"}, {"customer": "ann"}, None
    assert (times_ms(query, *values), query.last.failed_rows) == ([expected, 50], 2)


def test_window_end_can_be_the_timestamp(tmp_path):
    select = "SELECT item, COUNT(*), WINDOWEND AS t FROM orders WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY item"
    query = SteppedQuery(plan_of_text(f"CREATE TABLE s WITH (TIMESTAMP='t') AS {select}"), tmp_path)
    assert times_ms(query, {"item": "a"}) == [1000]


def test_query_of_the_first_version_keeps_the_timestamps_of_its_input(tmp_path):
    rules = QueryRules(FIRST_VERSION)
    statement = parse_statement("CREATE STREAM s WITH (TIMESTAMP='big') AS SELECT id, big FROM orders")
    assert times_ms(SteppedQuery(plan_query(statement, RELATIONS, rules), tmp_path), {"big": 7}) == [50]
    assert rules.kept == {FormerRule.RECORD_TIMESTAMPS}
