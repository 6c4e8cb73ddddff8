"""EXPLODE and CUBE_EXPLODE."""

import duckdb
import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.pipeline import QueryPipeline

CARTS = (
    "CREATE STREAM carts (id STRING KEY, owner STRING, numbers ARRAY<INT>, lines ARRAY<STRUCT<sku STRING>>) "
    "WITH (KAFKA_TOPIC='carts', VALUE_FORMAT='JSON')"
)


def start(text, tmp_path):
    return SteppedQuery(plan_of_text(f"{text} EMIT CHANGES", [CARTS]), tmp_path)


def cart(key="k", **value):
    return OracleEvent("carts", 0, 1000, key, value or None)


def test_arrays_are_zipped_in_order_and_the_shorter_is_padded(tmp_path):
    query = start("SELECT id, EXPLODE(numbers) * 2, UCASE(EXPLODE(lines)->sku) FROM carts", tmp_path)
    carts = cart("a", numbers=[3, None, 1], lines=[{"sku": "x"}]), cart("b", numbers=[]), cart("c")
    assert query.rows(*carts, cart("d", lines=[{"sku": "y"}])) == [
        *(("a", 6, "X"), ("a", None, None), ("a", 2, None)),
        ("d", None, "Y"),
    ]


def test_where_and_partition_by_see_the_record(tmp_path):
    select = "SELECT owner, EXPLODE(numbers) AS n FROM carts WHERE numbers[1] > 0 PARTITION BY owner"
    query = start(f"CREATE STREAM s AS {select}", tmp_path)
    query.step([cart(owner="ann", numbers=[1, -1]), cart(owner="bob", numbers=[-1, 1])])
    assert query.records() == [(b"ann", b'{"N":1}'), (b"ann", b'{"N":-1}')]


def test_joined_rows_are_exploded(tmp_path):
    query = start("SELECT region, EXPLODE(numbers) FROM carts JOIN customers c ON owner = c.id", tmp_path)
    query.step([OracleEvent("customers", 0, 0, "ann", {"region": "n"})])
    assert query.rows(cart(owner="ann", numbers=[1, 2]), cart(owner="bob", numbers=[3])) == [("n", 1), ("n", 2)]


def test_failing_element_fails_only_its_row(tmp_path):
    query = start("SELECT CAST(EXPLODE(SPLIT(owner, ',')) AS INT) FROM carts", tmp_path)
    assert (query.rows(cart(owner="1,x,3")), query.last.failed_rows) == ([(1,), (None,), (3,)], 1)


@pytest.mark.slow
def test_long_array_is_not_copied_for_each_element(tmp_path):
    plan = plan_of_text("SELECT EXPLODE(numbers), ARRAY_LENGTH(numbers), numbers[2] FROM carts EMIT CHANGES", [CARTS])
    query = SteppedQuery(plan, tmp_path)
    query.database = duckdb.connect(config={"threads": 1, "memory_limit": "100MB", "temp_directory": ""})
    query.pipeline = QueryPipeline(query.database, plan, None)
    assert query.rows(cart(numbers=list(range(30_000)))) == [(number, 30_000, 1) for number in range(30_000)]


def test_cube_has_each_combination_once(tmp_path):
    query = start("SELECT CUBE_EXPLODE(numbers) FROM carts", tmp_path)
    rows = query.rows(cart(numbers=[1, None, 3]), cart(owner="none"), cart(numbers=[1] * 21))
    assert [row[0] for row in rows] == [[None, None, None], [None, None, 3], [1, None, None], [1, None, 3]]
    assert query.last.failed_rows == 1


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("SELECT EXPLODE(owner) FROM carts", r"types \(STRING\)"),
        ("SELECT EXPLODE(ARRAY[credit]) FROM customers", "CUSTOMERS is a table"),
        ("SELECT CASE WHEN true THEN EXPLODE(numbers) END FROM carts", "inside CASE"),
        ("SELECT EXPLODE(CUBE_EXPLODE(numbers)) FROM carts", "table function CUBE_EXPLODE"),
        ("SELECT id FROM carts WHERE EXPLODE(numbers) > 1", "table function EXPLODE"),
        ("SELECT EXPLODE(numbers), COUNT(*) FROM carts GROUP BY numbers", "table function EXPLODE"),
    ],
)
def test_misplaced_table_function_is_refused(text, named):
    with pytest.raises(UsageError, match=named):
        plan_of_text(f"{text} EMIT CHANGES", [CARTS])
