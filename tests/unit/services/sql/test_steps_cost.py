"""A small step reads few rows of a large state. DuckDB turns from its index to a scan without notice, as when a
statement gains a filter."""

import json

import duckdb
import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import CASES, OracleEvent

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


@pytest.mark.slow
@pytest.mark.parametrize("name", ["aggregate", "retraction", "table_join", "left_stream_join"])
def test_small_step_scans_no_large_state(name, tmp_path):
    def events(keys, time_ms):
        value = {"item": "a", "amount": 1, "paid": 1, "region": "n", "credit": 50}
        return [
            OracleEvent(topic, 0, time_ms, f"k{key}", value | {"customer": f"k{key}"})
            for topic in CASES[name].topics
            for key in range(keys)
        ]

    plan = plan_of_text(CASES[name].create("result"))
    query = SteppedQuery(plan, tmp_path)
    query.database = ProfiledDatabase()
    query.pipeline = QueryPipeline(query.database, plan, None)
    query.step(events(KEYS, 0))
    query.step(events(KEYS, 1000))
    query.step(events(3, 1250))
    assert query.database.scanned_rows >= KEYS

    query.database.scanned_rows = 0
    query.step(events(3, 500))
    assert query.records()
    assert query.database.scanned_rows < 100
