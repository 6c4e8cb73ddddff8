"""The current time, RANDOM and UUID in continuous queries and in VALUES."""

from uuid import UUID

import duckdb
from support.fakes.ksql import RELATIONS
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.client.deadline import now_ms
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.values import values_query

ORDERS = [OracleEvent("orders", 0, 50, "k", {"item": "a", "amount": 0})] * 200


def query_of(select, folder):
    return SteppedQuery(plan_of_text(f"SELECT {select} EMIT CHANGES"), folder)


def test_each_step_has_its_own_time(tmp_path):
    query = query_of("UNIX_TIMESTAMP(), UNIX_DATE() FROM orders", tmp_path)
    for _ in range(2):
        before_ms = now_ms()
        [(time_ms, day, *_)] = query.rows(ORDERS[0])
        assert before_ms <= time_ms <= now_ms() + 1
        assert day == time_ms // 86_400_000


def test_each_call_and_each_row_gets_its_own_uuid(tmp_path):
    query = query_of("UUID(), LCASE(UUID()), EXPLODE(ARRAY[UUID(), UUID()]) FROM orders", tmp_path)
    texts = {text for _ in range(2) for row in query.rows(*ORDERS) for text in row[:3]}
    assert len(texts) == 2 * 200 * 2 * 3
    assert all(str(UUID(text, version=4)) == text for text in texts)


def test_a_random_operand_has_one_value_however_often_it_is_evaluated(tmp_path):
    select = "COALESCE(ABS(1 / amount), RANDOM()), RANDOM() BETWEEN 0.6 AND 0.4 FROM orders WHERE RANDOM() < 0.5"
    query = query_of(select, tmp_path)
    rows = query.rows(*ORDERS)
    assert 40 < len(rows) == query.last.failed_rows < 160
    assert all(0 <= number < 1 and not is_between for number, is_between, *_ in rows)


def test_a_table_retracts_the_random_value_that_it_has_added(tmp_path):
    query = query_of("SUM(CAST(RANDOM() * 1000 AS INT)), UUID() FROM customers GROUP BY region", tmp_path)
    query.rows(*[OracleEvent("customers", 0, 1, "a", {"region": "north"})] * 3)
    assert query.rows(OracleEvent("customers", 0, 2, "a", None))[0][0] == 0


def test_inserted_rows_get_different_uuids():
    row = "(UUID(), UNIX_TIMESTAMP())"
    statement = parse_statement(f"INSERT INTO payments (id, amount) VALUES {row}, {row}")
    rows = duckdb.connect().execute(values_query(statement, RELATIONS["PAYMENTS"], 0)).fetchall()
    assert len({UUID(row[0]) for row in rows}) == 2
