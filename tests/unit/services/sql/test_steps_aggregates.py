"""The aggregate functions: their results, nulls and types, over streams and tables, and the rules of stored queries."""

import base64
import math
import random
import re
import statistics
from decimal import Decimal

import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.common.errors import UsageError
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.queries import select_program
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules

pytestmark = pytest.mark.slow

COLUMNS = (
    "g STRING, n INT, x DOUBLE, y DOUBLE, price DECIMAL(4, 2), s STRING, b BYTES, a ARRAY<INT>, "
    "nested ARRAY<STRUCT<m MAP<STRING, INT>>>"
)
DECLARED = [
    f"CREATE STREAM s (id STRING KEY, {COLUMNS}) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON')",
    f"CREATE TABLE t (id STRING PRIMARY KEY, {COLUMNS}) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON')",
]


def statement(aggregates, source="s", having=""):
    return f"SELECT g, {aggregates} FROM {source} GROUP BY g {having} EMIT CHANGES"


def plan(*parts):
    return plan_of_text(statement(*parts), DECLARED)


def first_version_plan(*parts):
    rules, relations = QueryRules(FIRST_VERSION), [declared_relation(parse_statement(text), None) for text in DECLARED]
    planned = plan_query(parse_statement(statement(*parts)), {relation.name: relation for relation in relations}, rules)
    return planned, rules.kept


@pytest.fixture
def start(tmp_path):
    return lambda *parts: SteppedQuery(plan(*parts), tmp_path)


def row(key="k", time_ms=0, **value):
    return OracleEvent("t", 0, time_ms, key, {"g": "a"} | value)


def deletion(key="k"):
    return OracleEvent("t", 0, 0, key, None)


def results(start, aggregates, column, values):
    """Return the aggregates' results after two steps."""
    query, events = start(aggregates), [row(**{column: value}) for value in values]
    query.rows(*events[:2])
    _, *aggregated = query.rows(*events[2:])[-1]
    assert query.last.failed_rows == 0
    return aggregated


def test_group_of_nulls(start):
    expected = {
        "COUNT(n)": 0, "COUNT_DISTINCT(n)": 0, "SUM(n)": 0, "SUM(price)": Decimal(0), "SUM_LIST(a)": 0, "AVG(n)": 0.0,
        "STDDEV_SAMPLE(n)": 0.0, "MIN(s)": None, "ATTR(n)": None, "TOPK(n, s, 2)": [], "TOPKDISTINCT(n, 2)": [],
        "LATEST_BY_OFFSET(n, 2)": [], "EARLIEST_BY_OFFSET(n, 2, false)": [None, None], "COLLECT_LIST(n)": [None] * 3,
        "COLLECT_SET(n)": [None], "HISTOGRAM(s)": {"null": 3},
    }  # fmt: skip
    assert dict(zip(expected, results(start, ", ".join(expected), "n", [None] * 3), strict=True)) == expected


def test_by_offset_ignores_nulls_unless_told_otherwise(start):
    forms = ("n", "n, true", "n, false", "n, 2", "n, 2, false")
    calls = ", ".join(f"{end}_BY_OFFSET({form})" for end in ("EARLIEST", "LATEST") for form in forms)
    assert results(start, calls, "n", [None, 3, 1, 2, None]) == [
        *(3, 3, None, [3, 1], [None, 3]),
        *(2, 2, None, [1, 2], [2, None]),
    ]


def test_top_keeps_equal_values_and_the_earlier_row_of_them(start):
    query = start("TOPK(n, 3), TOPKDISTINCT(n, 3), TOPK(n, s, n + 1, 2)")
    query.rows(row(n=5, s="z"), row(n=1, s="y"))
    best = [{"sort_col": 7, "col0": None, "col1": 8}, {"sort_col": 5, "col0": "z", "col1": 6}]
    assert query.rows(row(n=5, s="a"), row(n=7))[1:] == [("a", [7, 5, 5], [7, 5, 1], best)]


def test_failing_column_of_top_is_null_and_the_row_stays(start):
    query = start("TOPK(n, 6 / n, 2)")
    assert query.rows(row(n=0), row(n=3))[1:] == [("a", [{"sort_col": 3, "col0": 2}, {"sort_col": 0, "col0": None}])]
    assert query.last.failed_rows == 1


def test_bytes_and_strings_sort_as_in_java(start):
    encoded = [base64.b64encode(value).decode() for value in (b"\x01\xff", b"\x80", b"\x01", b"\x01\x00")]
    descending = [b"\x01\x00", b"\x01\xff", b"\x01", b"\x80"]
    assert results(start, "MIN(b), MAX(b), TOPKDISTINCT(b, 9)", "b", encoded) == [b"\x80", b"\x01\x00", descending]
    texts = ["\uff21", "\U0001f600", "z", ""]
    assert results(start, "MIN(s), MAX(s), TOPK(s, 9)", "s", texts) == ["", "\uff21", texts]


def test_maps_in_another_order_are_the_same_value(start):
    values = [[{"m": {"a": 1, "b": 2}}, None], [{"m": {"b": 2, "a": 1}}, None], [{"m": {"b": 2, "a": 1}}, None]]
    value = [{"M": {"a": 1, "b": 2}}, None]
    calls = "COUNT_DISTINCT(nested), COLLECT_SET(nested), ATTR(nested)"
    assert results(start, calls, "nested", values) == [1, [value], value]


def test_null_is_a_value_of_its_own_for_attr(start):
    assert results(start, "ATTR(n), ATTR(g)", "n", [4, 4, None]) == [None, "a"]


def test_sum_of_lists_skips_nulls_and_widens(start):
    assert results(start, "SUM_LIST(a)", "a", [[2**31 - 1, None, 1], [], None, [5]]) == [2**31 + 5]


@pytest.mark.parametrize("source", ["s", "t"])
def test_spread_of_large_close_values_is_kept(start, source):
    rng, current = random.Random(56), {}
    query = start("STDDEV_SAMP(x), STDDEV_SAMPLE(x), CORRELATION(x, y)", source)
    for step in range(4):
        keys = [f"k{rng.randrange(12)}" if source == "t" else f"k{step}-{number}" for number in range(15)]
        events = [row(key, x=1.7e12 + rng.randrange(100), y=rng.random()) for key in keys]
        current |= {event.key: (event.value["x"], event.value["y"]) for event in events}
        xs, ys = zip(*current.values(), strict=True)
        expected = [statistics.variance(xs), statistics.stdev(xs), statistics.correlation([x - 1.7e12 for x in xs], ys)]
        assert list(query.rows(*events)[-1][1:]) == pytest.approx(expected, rel=1e-9)


def test_correlation_needs_two_complete_pairs_that_differ(start):
    query = start("CORRELATION(x, y)")
    assert math.isnan(query.rows(row(x=1, y=1), row(x=5), row(x=1, y=2))[-1][1])
    assert query.rows(row(x=4, y=0)) == [("a", pytest.approx(statistics.correlation([1, 1, 4], [1, 2, 0])))]


def test_distinct_values_leave_the_state_with_their_window(start):
    query = start(
        "COUNT_DISTINCT(n), COUNT(*)", "s WINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND, GRACE PERIOD 0 SECONDS)"
    )
    query.rows(row(n=1), row(n=2), row(n=2))
    assert query.rows(row(time_ms=1000, n=2)) == [("a", 2, 4), ("a", 1, 1)]
    assert query.rows(row(time_ms=9000)) == [("a", 0, 1), ("a", 0, 1)]
    assert query.pipeline.state_rows() == 2


@pytest.mark.parametrize("seed", range(3))
def test_sessions_merge_their_values_and_leave_none_behind(start, seed):
    rng = random.Random(seed)
    window = "s WINDOW SESSION (1 SECOND, GRACE PERIOD 1 MINUTE)"
    query = start("COUNT_DISTINCT(n), COUNT_DISTINCT(n % 3), COLLECT_LIST(n), TOPK(n, 2), HISTOGRAM(g)", window)
    times_ms = rng.sample(range(0, 20_000, 1000), 20)
    events = [row(g=group, time_ms=time_ms, n=rng.randrange(12)) for time_ms in times_ms for group in "ab"]
    for first in range(0, 40, 10):
        changes = query.rows(*events[first : first + 10])
    sessions = {change[0]: change for change in changes}.values()
    assert len(sessions) == 2
    for group, *aggregated in sessions:
        values = [event.value["n"] for event in events if event.value["g"] == group]
        assert aggregated == [
            len(set(values)),
            len({n % 3 for n in values}),
            values,
            sorted(values)[:-3:-1],
            {group: 20},
        ]
    query.rows(row(time_ms=500_000))
    assert query.pipeline.state_rows() == 1


# ---- tables -------------------------------------------------------------------------------------------------------


def test_updated_row_moves_to_the_end_of_the_list(start):
    query = start("COLLECT_LIST(n), HISTOGRAM(s), ATTR(s)", "t")
    query.rows(row("k1", n=1, s="x"), row("k2", n=2, s="y"), row("k3", n=1, s="x"))
    assert query.rows(row("k1", n=1, s="y")) == [("a", [2, 1, 1], {"x": 1, "y": 2}, None)]
    assert query.rows(deletion("k3")) == [("a", [2, 1], {"y": 2}, "y")]


def test_emptied_group_stays_also_if_one_step_fills_and_empties_it(start):
    query = start("COUNT(*), SUM(x), AVG(n), STDDEV_SAMP(x), COLLECT_LIST(n), HISTOGRAM(s)", "t")
    query.rows(row(n=1, x=0.1, s="x"))
    empty = (0, 0.0, 0.0, 0.0, [], {})
    filled = ("b", 1, 0.0, 2.0, 0.0, [2], {"null": 1})
    assert query.rows(row(g="b", n=2), deletion(), row(None)) == [("a", *empty), filled, ("b", *empty)]
    assert query.last.failed_rows == 1


def test_moved_row_leaves_its_group_before_it_joins_the_next(start):
    query = start("COUNT(*)", "t")
    query.rows(row(g="b"))
    assert query.rows(row(g="a")) == [("b", 0), ("a", 1)]
    assert query.rows(row(g="b")) == [("a", 0), ("b", 1)]


def test_emptied_group_follows_having(start):
    query = start("COUNT(*)", "t", "HAVING COUNT(*) <> 1")
    assert query.rows(row()) == []
    assert query.rows(deletion()) == [("a", 0)]
    assert query.rows(row()) == [("a", None)]


# ---- stored queries -----------------------------------------------------------------------------------------------


def test_first_version_keeps_the_binary_order_of_strings_and_bytes(tmp_path):
    planned, kept = first_version_plan("MIN(s), MAX(b)")
    assert kept == {FormerRule.FUNCTIONS}
    rows = SteppedQuery(planned, tmp_path).rows(row(s="\uffff", b="/w=="), row(s="\U0001f600", b="AQ=="))
    assert rows == [("a", "\uffff", b"\xff")] * 2


def test_first_version_keeps_null_sums_and_deletes_an_emptied_group(tmp_path):
    planned, kept = first_version_plan("COUNT(*), SUM(n), AVG(n)", "t")
    assert kept == {FormerRule.NULL_SUM, FormerRule.EMPTY_GROUP_DELETED}
    query = SteppedQuery(planned, tmp_path)
    assert query.rows(row()) == [("a", 1, None, None)]
    assert query.rows(deletion()) == [("a", None, None, None)]
    assert query.pipeline.state_rows() == 0
    assert not re.search("COALESCE.SUM|UNION", select_program(planned, {}, FlinkConnection("broker:9092")).statement)


def test_first_version_of_other_aggregates_is_a_current_plan():
    assert first_version_plan("COUNT(*), MAX(n)") == (plan("COUNT(*), MAX(n)"), set())


# ---- refusals -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("call", "source", "named"),
    [
        ("SUM(s)", "s", "SUM(NUMBER)"),
        ("MAX(a)", "s", "(ARRAY<INTEGER>)"),
        ("COUNT(n, s)", "s", "COUNT(ANY)"),
        ("COLLECT_LIST(NULL)", "s", "(NULL)"),
        ("HISTOGRAM(n)", "s", "HISTOGRAM(STRING)"),
        ("TOPK(n)", "s", "TOPK(SCALAR, N)"),
        ("TOPK(n, n)", "s", "N is a constant"),
        ("TOPKDISTINCT(n, 0)", "s", "above 0"),
        ("LATEST_BY_OFFSET(n, n > 1)", "s", "TRUE or FALSE"),
        ("COUNT(DISTINCT n)", "s", "COUNT_DISTINCT"),
        ("COLLECT_LIST(MAX(n))", "s", "MAX is not allowed"),
        ("COUNT_DISTINCT(n)", "t", "COUNT_DISTINCT over a table"),
        ("COLLECT_SET(n)", "t", "COLLECT_LIST"),
    ],
)
def test_call_is_refused_by_name(call, source, named):
    with pytest.raises(UsageError) as refusal:
        plan(call, source)
    assert named in f"{refusal.value.message} {refusal.value.hint}"


@pytest.mark.parametrize(
    "call",
    ["COLLECT_LIST(n)", "CORRELATION(x, y)", "TOPK(n, 2)", "LATEST_BY_OFFSET(n, 2)", "EARLIEST_BY_OFFSET(n, false)"],
)
def test_flink_refuses_what_it_cannot_compute_by_name(call):
    with pytest.raises(UsageError, match=f"{call.partition('(')[0]}.* not supported with Flink"):
        select_program(plan(call), {}, FlinkConnection("broker:9092"))
