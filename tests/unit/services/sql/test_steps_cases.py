"""The rules of continuous queries, one case each: time, tables, failing expressions and limits."""

import math
from decimal import Decimal

import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous import keyed_state
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.continuous.plan import TimeWindow
from logctl.services.sql.model.database import open_database

pytestmark = pytest.mark.slow

COUNTS = (
    "SELECT item, WINDOWSTART AS starts, COUNT(*) AS n FROM orders "
    "WINDOW TUMBLING (SIZE 10 SECONDS, GRACE PERIOD 2 SECONDS) GROUP BY item EMIT "
)


@pytest.fixture
def start(tmp_path):
    def start(select, *declared, **options):
        return SteppedQuery(plan_of_text(select, declared), tmp_path, **options)

    return start


def order(time_ms, amount=1, *, key="o", partition=0, item="a"):
    return OracleEvent("orders", partition, time_ms, key, {"customer": "c", "item": item, "amount": amount})


def customer(time_ms, region, credit=1, key="c"):
    return OracleEvent("customers", 0, time_ms, key, None if region is None else {"region": region, "credit": credit})


def declare(kind, columns):
    return f"CREATE {kind} t ({columns}) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON')"


def row(key, **value):
    return OracleEvent("t", 0, 0, key, value or None)


# ---- time ---------------------------------------------------------------------------------------------------------


def test_record_is_late_from_the_end_of_the_grace_period(start):
    query = start(COUNTS + "CHANGES")
    rows = query.rows(order(11_999), order(9_999), order(12_000), order(9_999))
    assert rows == [("a", 10_000, 1), ("a", 0, 1), ("a", 10_000, 2)]
    assert query.last.late == 1
    assert query.pipeline.state_rows() == 1


def test_slow_partition_holds_windows_open_until_it_is_idle(start):
    query = start(COUNTS + "FINAL", partitions=2)
    assert query.rows(order(1_000), order(50_000)) == []
    assert query.last.watermark_ms is None
    assert query.rows(order(2_000, partition=1)) == []
    assert (query.last.watermark_ms, query.last.late) == (2_000, 0)

    assert query.step(idle=[("orders", 1)]).watermark_ms == 50_000
    assert query.pipeline.rows() == [("a", 0, 2)]

    assert query.rows(order(3_000, partition=1)) == []
    assert (query.last.watermark_ms, query.last.late) == (50_000, 1)


def test_time_beyond_the_limit_is_unreadable_and_closes_no_window(start):
    query = start(COUNTS + "CHANGES")
    assert query.rows(order(2**63 - 1), order(1_000)) == [("a", 0, 1)]
    assert (query.last.unreadable, query.last.watermark_ms) == (1, 1_000)


def test_output_merges_partitions_by_time_and_keeps_the_order_of_each(start):
    query = start("SELECT amount FROM orders EMIT CHANGES", partitions=2)
    events = [order(10, 1), order(30, 3), order(5, 4), order(20, 2, partition=1), order(40, 5, partition=1)]
    assert query.rows(*events) == [(1,), (2,), (3,), (4,), (5,)]
    assert [change.time_ms for change in query.pipeline.changes()] == [10, 20, 30, 5, 40]
    assert query.rows() == []


# ---- tables -------------------------------------------------------------------------------------------------------


def test_filtered_table_gives_a_tombstone_only_for_a_key_that_passed(start):
    query = start("SELECT id, credit FROM customers WHERE credit > 5 EMIT CHANGES")
    assert query.rows(customer(0, "n", 1), customer(1, None), customer(2, "n", 6)) == [("c", 6)]
    assert query.rows(customer(3, "n", 2), customer(4, "n", 3)) == [("c", None)]
    assert [change.is_tombstone for change in query.pipeline.changes()] == [True]
    assert query.pipeline.state_rows() == 0


def test_retracted_doubles_leave_no_trace_in_a_sum(start):
    table = declare("TABLE", "id VARCHAR PRIMARY KEY, g INT, v DOUBLE")
    query = start("SELECT g, SUM(v * v) AS total FROM t GROUP BY g EMIT CHANGES", table)
    query.rows(row("kept", g=1, v=0.1), row("a", g=1, v=1e10), row("b", g=1, v=1e100), row("c", g=1, v=1e90))
    assert query.rows(row("d", g=1, v=1e200), row("b")) == [(1, math.inf)] * 2
    assert query.rows(row("a"), row("c"), row("d")) == [(1, math.inf), (1, math.inf), (1, 0.1 * 0.1)]


def test_windowed_table_keeps_its_windows_through_a_filter(start):
    table = "CREATE TABLE t (id VARCHAR PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', "
    table += "WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 SECOND')"
    query = start("CREATE TABLE busy AS SELECT id, n FROM t WHERE n > 1 EMIT CHANGES", table)
    first, second = (b"k" + start_ms.to_bytes(8, "big") for start_ms in (0, 32_000))
    query.rows(row(first.decode(), n=2), row(second.decode(), n=1), row(first.decode(), n=0))
    assert query.records() == [(first, b'{"N":2}'), (first, None)]


# ---- faults and limits --------------------------------------------------------------------------------------------


def test_failing_expression_is_null_and_counted(start):
    query = start("SELECT amount, 10 / amount, 10 / amount + 1 FROM orders WHERE 6 / (amount - 1) < 9 EMIT CHANGES")
    assert query.rows(order(0, 0), order(1, 1), order(2, 2), order(3, None)) == [(0, None, None), (2, 5, 6)]
    assert query.last.failed_rows == 2


@pytest.mark.parametrize(("column_type", "largest"), [("BIGINT", 2**63 - 1), ("DECIMAL(38, 2)", 10**36 - 1)])
def test_sum_that_overflows_is_null_until_it_fits_again(start, column_type, largest):
    stream = declare("STREAM", f"id VARCHAR KEY, v {column_type}")
    query = start("SELECT id, SUM(v) AS total FROM t GROUP BY id EMIT CHANGES", stream)
    assert query.rows(*[row("k", v=largest)] * 3) == [("k", largest), ("k", None), ("k", None)]
    assert query.last.failed_rows == 2
    rows = query.rows(*[row("k", v=-largest)] * 2, row("k", v=-5))
    assert rows == [("k", None), ("k", largest), ("k", Decimal(largest - 5))]


def test_unreadable_record_is_counted_with_its_place(start):
    query = start("SELECT amount FROM orders EMIT CHANGES")
    assert query.rows(order(0, 1), order(1, "many"), order(2, 3)) == [(1,), (3,)]
    assert (query.last.unreadable, query.last.failed_rows) == (1, 0)
    assert query.last.first_unreadable[:3] == ("orders", 0, 1)


def test_columns_may_have_the_names_that_steps_use(start):
    stream = declare("STREAM", '`l` INT, `_time_ms` INT, `g0` VARCHAR, `a"b` INT')
    query = start('SELECT `g0`, SUM(`l` + `_time_ms` + `a"b`) AS `_rows` FROM t GROUP BY `g0` EMIT CHANGES', stream)
    assert query.rows(row("k", l=1, _time_ms=2, g0="x", **{'a"b': 4})) == [("x", 7)]


def test_nested_values_are_grouped_and_kept(start, tmp_path):
    stream = declare("STREAM", "s STRUCT<a INT, b ARRAY<INT>>, m MAP<VARCHAR, INT>")
    select = "SELECT s, COUNT(*) AS n, LATEST_BY_OFFSET(m) AS m FROM t GROUP BY s EMIT CHANGES"
    query = start(select, stream, file=tmp_path / "state.duckdb")
    query.rows(row("k", s={"a": None, "b": [1, None]}, m={"x": 1}))
    query.reopen()
    assert query.rows(row("k", s={"b": [1, None]})) == [({"A": None, "B": [1, None]}, 2, {"x": 1})]


def test_groups_with_the_same_hash_stay_apart(start, monkeypatch):
    monkeypatch.setattr(keyed_state, "SMALL_STATE_ROWS", 0)
    monkeypatch.setattr(keyed_state, "key_hash", lambda columns: "hash(0)")
    query = start("SELECT id, COUNT(*) AS n FROM orders GROUP BY id EMIT CHANGES")
    query.rows(order(0, key="a"), order(0, key="b"))
    assert query.rows(order(1, key="a")) == [("a", 2)]
    assert query.rows(order(2, key="b")) == [("b", 2)]


def test_state_of_another_hash_function_is_found(start, tmp_path):
    query = start("SELECT id, COUNT(*) AS n FROM orders GROUP BY id EMIT CHANGES", file=tmp_path / "state.duckdb")
    query.rows(*(order(0, key=f"k{number}") for number in range(3000)))
    query.database.execute("UPDATE state_groups SET _hash = _hash // 2")
    query.reopen()
    assert query.rows(order(1, key="k7")) == [("k7", 2)]


def test_too_many_windows_per_record_are_refused(tmp_path):
    plan = plan_of_text(COUNTS + "CHANGES")._replace(window=TimeWindow(10_001, 1, 0))
    with pytest.raises(UsageError, match="cannot advance by 1 ms"):
        QueryPipeline(open_database(tmp_path), plan, None)
