"""SELECT ... EMIT CHANGES and EMIT FINAL in the command's own process, against a node."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from support.clients.sql_statements import ORDERS, SqlOperator, order
from support.waiting import settles, wait_until

from logctl.common.errors import OperationFailed
from logctl.embedded import Node
from logctl.services.sql.admin import push
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions
from logctl.services.sql.admin.statements import prepare

CUSTOMERS = (
    "CREATE TABLE customers (id VARCHAR PRIMARY KEY, city VARCHAR) "
    "WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON', PARTITIONS=1)"
)


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node() as running:
        yield running


@pytest.fixture
def operator(node, tmp_path) -> SqlOperator:
    node.reset()
    node.create_topic("orders", partitions=2)
    operator = SqlOperator(node.bootstrap_servers, tmp_path)
    operator.apply(ORDERS, CUSTOMERS)
    return operator


@contextmanager
def pushed(operator: SqlOperator, text: str, **options) -> Iterator[SqlAnswer]:
    with operator.session() as session, prepare(session, text, SqlOptions(**options)) as answer:
        yield answer


def take(answer: SqlAnswer, count: int) -> list[tuple]:
    rows, batches = [], answer.batches()
    wait_until(lambda: rows.extend(next(batches)) or len(rows) >= count, f"{count} rows")
    return rows


def test_only_new_records_are_shown_and_cancel_ends_the_answer(operator) -> None:
    operator.produce("orders", order("old", 9))
    with pushed(operator, "SELECT customer, amount * 2 AS twice FROM orders WHERE amount > 1 EMIT CHANGES") as answer:
        assert [column.name for column in answer.columns] == ["CUSTOMER", "TWICE"]
        operator.produce("orders", order("small", 1), order("new", 2))
        assert take(answer, 1) == [("new", 4)]
        answer.cancel()
        assert list(answer.batches()) == []


def test_earliest_and_limit_end_the_command(operator) -> None:
    operator.produce("orders", *(order("a", amount) for amount in range(5)))
    script = "SET 'auto.offset.reset' = 'earliest'; SELECT amount FROM orders EMIT CHANGES LIMIT 3"
    assert operator.sql(script, "-o", "csv").out.split() == ["AMOUNT", "0", "1", "2"]


def test_a_stream_is_joined_with_all_rows_of_the_table(operator, monkeypatch) -> None:
    monkeypatch.setattr(push, "_FETCH_BYTES", 1)  # the table takes several polls
    for name in "xyza":
        operator.produce("customers", f'{name}|{{"city": "city of {name}"}}')
    join = "SELECT o.customer, city FROM orders o LEFT JOIN customers c ON o.customer = c.id EMIT CHANGES"
    with pushed(operator, join) as answer:
        operator.produce("orders", order("a", 1), order("b", 1))
        assert take(answer, 2) == [("a", "city of a"), ("b", None)]
        assert any("1 record had no join partner" in notice for notice in answer.notices)


def test_a_new_record_meets_the_current_row_whatever_its_time(operator) -> None:
    dated = ORDERS.replace("STREAM orders", "STREAM dated").replace("INT) WITH (", "BIGINT) WITH (TIMESTAMP='amount', ")
    operator.apply(dated)
    operator.run("topic", "alter", "customers", "--config", "cleanup.policy=delete", "-y")  # allows null keys
    operator.produce("customers", 'a|{"city": "Oslo"}')
    join = "SELECT o.customer, city FROM dated o JOIN customers c ON o.customer = c.id EMIT CHANGES"
    with pushed(operator, join) as answer:
        batches = answer.batches()
        operator.produce("customers", 'a|{"city": "Rome"}')
        operator.run("record", "produce", "customers", stdin='{"city": "without a key"}\n')
        operator.produce("orders", order("a", 1))
        settles(lambda: next(batches), [("a", "Rome")])
        assert "1 keyless record left out" in "".join(answer.notices)
        assert "calculation" not in "".join(answer.notices)


def test_a_join_of_tables_knows_the_earlier_rows_of_both_without_showing_them(operator) -> None:
    operator.apply(CUSTOMERS.replace("customers", "cities").replace("city VARCHAR", "size INT"))
    operator.produce("customers", 'a|{"city": "Oslo"}', 'b|{"city": "Rome"}')
    operator.produce("cities", 'Oslo|{"size": 1}', 'Rome|{"size": 2}')
    with pushed(operator, "SELECT c.id, size FROM customers c JOIN cities t ON city = t.id EMIT CHANGES") as answer:
        operator.produce("cities", 'Rome|{"size": 3}')
        assert take(answer, 1) == [("b", 3)]


def test_an_aggregate_of_a_table_counts_the_earlier_rows_without_showing_them(operator) -> None:
    operator.produce("customers", 'a|{"city": "Oslo"}', 'b|{"city": "Oslo"}', 'c|{"city": "Rome"}')
    with pushed(operator, "SELECT city, COUNT(*) AS n FROM customers GROUP BY city EMIT CHANGES") as answer:
        operator.produce("customers", 'a|{"city": "Bern"}')
        assert sorted(take(answer, 2)) == [("Bern", 1), ("Oslo", 1)]


def test_an_empty_partition_does_not_keep_a_window_open(operator, monkeypatch) -> None:
    monkeypatch.setattr("logctl.services.sql.model.continuous.event_time.IDLE_AFTER_S", 0.1)
    operator.sql("INSERT INTO orders (ROWTIME, customer, amount) VALUES (1, 'a', 1), (2, 'a', 2), (61000, 'a', 4)")
    windows = "SELECT customer, SUM(amount) FROM orders WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY customer EMIT FINAL"
    with pushed(operator, windows, from_beginning=True) as answer:
        assert take(answer, 1) == [("a", 3)]


def test_a_failed_row_stays_in_the_result_and_the_notice_says_so(operator) -> None:
    operator.produce("orders", order("a", 0))
    with pushed(operator, "SELECT customer, 1 / amount FROM orders EMIT CHANGES", from_beginning=True) as answer:
        assert take(answer, 1) == [("a", None)]
    assert answer.notices == [
        "the query used NULL for a failed calculation in 1 row: "
        "a SQL expression caused an overflow, a bad cast or a division by zero"
    ]


def test_unreadable_records_are_reported_or_fail_the_query(operator) -> None:
    operator.produce("orders", "a|{", order("a", 1))
    with pushed(operator, "SELECT amount FROM orders EMIT CHANGES", from_beginning=True) as answer:
        assert take(answer, 1) == [(1,)]
        assert "1 unreadable record left out: the first is in partition 0 of orders, offset 0" in answer.notices[0]
        operator.produce("orders", order("a", "text"), order("a", 2))
        assert take(answer, 1) == [(2,)]
    assert answer.notices[1:] == ["2 unreadable records left out in all"]
    strict = pushed(operator, "SELECT * FROM orders EMIT CHANGES", from_beginning=True, strict=True)
    with strict as answer, pytest.raises(OperationFailed, match="offset 0"):
        take(answer, 1)


def test_masks_apply_before_the_query(operator) -> None:
    operator.produce("orders", order("alice", 1), order("bob", 2))
    text = "SELECT customer, customer = 'alice' AS guess FROM orders EMIT CHANGES"
    with pushed(operator, text, from_beginning=True, masks=("value:$.customer",)) as answer:
        rows = take(answer, 2)
    assert not any(name in ("alice", "bob") or guess for name, guess in rows)


def test_a_new_partition_is_followed(operator, monkeypatch) -> None:
    monkeypatch.setattr(push, "METADATA_MAX_AGE_S", 0.1)
    with pushed(operator, "SELECT customer FROM orders EMIT CHANGES") as answer:
        operator.run("topic", "alter", "orders", "--partitions", "3", "-y")
        operator.produce("orders", order("new", 1), partition=2)
        assert take(answer, 1) == [("new",)]
