"""A small step reads few rows of a large state. DuckDB turns from its index to a scan without notice, as when a
statement gains a filter."""

import json

import duckdb
import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_cases import CASES
from support.generators.sql_oracle import OracleEvent

from logctl.services.sql.model.continuous.pipeline import QueryPipeline

KEYS = 5000


class ProfiledDatabase:
    """Adds up the rows that scans of state tables have read."""

    def __init__(self):
        self._database = duckdb.connect(config={"threads": 1})
        self._database.execute("SET enable_profiling = 'no_output'; SET profiling_coverage = 'ALL'")
        self.scanned_rows = 0
        self._rows = []

    def __getattr__(self, name):
        return getattr(self._database, name)

    def execute(self, statement):
        self._rows = self._database.execute(statement).fetchall()
        self._add(json.loads(self._database.get_profiling_information()))
        return self

    def fetchall(self):
        return self._rows

    def _add(self, node):
        if isinstance(node, dict):
            scan = node.get("extra_info", {})
            if "state_" in scan.get("Table", "") and scan.get("Type") == "Sequential Scan":
                self.scanned_rows += node["rows_scanned"]
            node = list(node.values())
        for child in node if isinstance(node, list) else ():
            self._add(child)


def profiled_query(statement, folder):
    plan = plan_of_text(statement)
    query = SteppedQuery(plan, folder)
    query.database = ProfiledDatabase()
    query.pipeline = QueryPipeline(query.database, plan, None)
    return query


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["aggregate", "table_collecting", "three_inputs", "full_table_join", "foreign_key_totals"]
)
def test_small_step_scans_no_large_state(name, tmp_path):
    def events(keys, time_ms):
        value = {"item": "a", "amount": 1, "paid": 1, "region": "n", "credit": 50, "points": 50}
        return [
            OracleEvent(topic, 0, time_ms, f"k{key}", value | dict.fromkeys(("customer", "holder"), f"k{key}"))
            for topic in CASES[name].topics
            for key in range(keys)
        ]

    query = profiled_query(CASES[name].create("result"), tmp_path)
    query.step(events(KEYS, 0), merges_updates=True)
    query.step(events(KEYS, 1000), merges_updates=True)
    query.step(events(3, 1250))
    assert query.database.scanned_rows >= KEYS

    query.database.scanned_rows = 0
    query.step(events(3, 500))
    assert query.records()
    assert query.database.scanned_rows < 100


@pytest.mark.slow
def test_small_step_moves_few_of_the_open_sessions_of_a_group(tmp_path):
    def orders(times_ms):
        return [OracleEvent("orders", 0, time_ms, "k", {"item": "a"}) for time_ms in times_ms]

    select = "SELECT item, COUNT(*) FROM orders WINDOW SESSION (1 SECOND) GROUP BY item EMIT CHANGES"
    query = profiled_query(select, tmp_path)
    query.step(orders(range(0, 2000 * KEYS, 2000)))

    query.database.scanned_rows = 0
    assert query.rows(*orders([1000]))[-1] == ("a", 3)
    assert query.database.scanned_rows < 100
    assert len(query.database.execute("FROM step_stored_sessions").fetchall()) < KEYS / 5


@pytest.mark.slow
@pytest.mark.parametrize("window", ["", "WINDOW SESSION (1 SECOND)"])
def test_small_step_reads_few_of_the_distinct_values_of_a_group(window, tmp_path):
    """With sessions, the last step merges the large session with a small session."""

    def orders(amounts, time_ms=0):
        return [OracleEvent("orders", 0, time_ms, "k", {"item": "a", "amount": amount}) for amount in amounts]

    bounded = "TOPK(amount, 2), TOPKDISTINCT(amount, 2), LATEST_BY_OFFSET(amount, 2), ATTR(amount), STDDEV_SAMP(amount)"
    select = f"SELECT item, COUNT_DISTINCT(amount), {bounded} FROM orders {window} GROUP BY item EMIT CHANGES"
    query = profiled_query(select, tmp_path)
    query.step(orders(range(KEYS)) + orders([3, -1], 2000))

    query.database.scanned_rows = 0
    assert query.rows(*orders([7, KEYS, KEYS], 1000))[-1][:2] == ("a", KEYS + 2)
    assert query.database.scanned_rows < 100
    assert len(str(query.database.execute("FROM state_groups").fetchall())) < 1000


@pytest.mark.slow
@pytest.mark.parametrize("name", ["collecting", "table_collecting"])
def test_large_group_is_merged_within_the_default_memory(name, tmp_path):
    """A merge that copies a group's list for each of its elements needs gigabytes."""
    [topic] = CASES[name].topics
    query = SteppedQuery(plan_of_text(CASES[name].create("result")), tmp_path)
    for _ in range(2):
        values = ({"customer": "c", "region": "n", "amount": 50 * key, "credit": 50 * key} for key in range(KEYS))
        query.step(
            [OracleEvent(topic, 0, 0, f"k{key}", value) for key, value in enumerate(values)], merges_updates=True
        )
        assert len(query.pipeline.rows()) == 1
