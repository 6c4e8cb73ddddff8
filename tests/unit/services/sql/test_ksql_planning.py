"""A SELECT becomes a plan with KSQL's names, keys and defaults. No part of a statement is ignored."""

from __future__ import annotations

import random
import re
from pathlib import Path

import pytest
from support.fakes.ksql import RELATIONS, declare, plan, sink_columns

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.services.sql.model.ksql.script import lexemes, split_statements
from logctl.services.sql.model.ksql.statements import (
    CreateAsSelect,
    CreateRelation,
    InsertSelect,
    InsertValues,
    PushQuery,
)
from logctl.services.sql.model.ksql.values import values_query

HOUR_MS = 3_600_000
PAID = "payments p JOIN customers c ON c.id = p.method"
COUNTED = "SELECT page, COUNT(*) FROM clicks"

SINKS = {
    "STREAM s AS SELECT amount, id AS k, AS_VALUE(id) copy, address->city, amount + 1, LEN(id) FROM orders": (
        "K VARCHAR KEY, AMOUNT INTEGER, COPY VARCHAR, CITY VARCHAR, KSQL_COL_0 INTEGER, KSQL_COL_1 INTEGER"
    ),
    "STREAM s AS SELECT id, address->* FROM orders": "ID VARCHAR KEY, CITY VARCHAR, ZIP INTEGER",
    "STREAM s AS SELECT *, ROWTIME AS t FROM clicks": "PAGE VARCHAR, SHOP INTEGER, T BIGINT",
    "STREAM s AS SELECT * FROM payments PARTITION BY method": "METHOD VARCHAR KEY, AMOUNT BIGINT, ID VARCHAR",
    "STREAM s AS SELECT * FROM clicks PARTITION BY shop + 1": "KSQL_COL_0 INTEGER KEY, PAGE VARCHAR, SHOP INTEGER",
    "STREAM s AS SELECT id, amount FROM payments PARTITION BY NULL": "ID VARCHAR, AMOUNT BIGINT",
    f"STREAM s AS SELECT * FROM {PAID}": (
        "P_METHOD VARCHAR KEY, P_ID VARCHAR, P_AMOUNT BIGINT, C_ID VARCHAR, C_REGION VARCHAR, C_CREDIT INTEGER"
    ),
    f"STREAM s AS SELECT p.id, c.id, p.amount FROM {PAID}": "C_ID VARCHAR KEY, P_ID VARCHAR, AMOUNT BIGINT",
    "STREAM s AS SELECT shop, town FROM clicks LEFT OUTER JOIN shops ON shops.id = shop": (
        "SHOP INTEGER KEY, TOWN VARCHAR"
    ),
    "STREAM s AS SELECT ROWKEY, shop FROM clicks FULL JOIN payments WITHIN 1 HOUR ON page = id": (
        "ROWKEY VARCHAR KEY, SHOP INTEGER"
    ),
    "TABLE t AS SELECT SUM(amount) a, SUM(price) b, AVG(big) c, LATEST_BY_OFFSET(placed, true) d, UCASE(o.note) n"
    " FROM orders o GROUP BY (ucase(note))": "N VARCHAR KEY, A BIGINT, B DECIMAL(38,2), C DOUBLE, D TIMESTAMP",
    "TABLE t AS SELECT COUNT() n, shop, page FROM clicks GROUP BY (page, shop)": (
        "PAGE VARCHAR KEY, SHOP INTEGER KEY, N BIGINT"
    ),
    "TABLE t AS SELECT 1 k, COUNT(*) + 1 n FROM clicks GROUP BY 1": "K INTEGER KEY, N BIGINT",
    "TABLE t AS SELECT * FROM hourly WHERE WINDOWSTART > '2024'": "PAGE VARCHAR KEY, N BIGINT",
}


@pytest.mark.parametrize("text", SINKS)
def test_a_query_names_its_columns_and_puts_the_key_first(text):
    assert sink_columns(plan(f"CREATE {text}")) == SINKS[text]


def test_a_push_query_keeps_its_order_needs_no_key_and_may_select_pseudo_columns():
    assert sink_columns(plan("SELECT ROWTIME, amount FROM payments EMIT CHANGES")) == "ROWTIME BIGINT, AMOUNT BIGINT"
    windowed = plan("SELECT * FROM hourly EMIT CHANGES LIMIT 3")
    assert sink_columns(windowed) == "PAGE VARCHAR KEY, WINDOWSTART BIGINT, WINDOWEND BIGINT, N BIGINT"


def test_a_sink_inherits_formats_and_window_but_not_the_timestamp_column():
    source = declare("CREATE STREAM s (a INT, t BIGINT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='AVRO', TIMESTAMP='t')")
    text = "CREATE TABLE x AS SELECT a, MAX(t) t FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY a"
    sink = plan(text, {"S": source}).sink
    assert sink._replace(columns=()) == SqlRelation("X", "TABLE", "X", (), "KAFKA", "AVRO", None, None, HOUR_MS)


@pytest.mark.parametrize("keys", ["paid", "id, amount"])
def test_a_key_that_the_format_kafka_cannot_hold_becomes_json(keys):
    assert plan(f"CREATE TABLE t AS SELECT {keys}, COUNT(*) FROM orders GROUP BY {keys}").sink.key_format == "JSON"


def test_expressions_after_grouping_name_groups_aggregates_and_the_window():
    planned = plan(
        "SELECT LEN(page) + 1, COUNT(*), WINDOWEND, SUM(shop) / COUNT(*) FROM clicks WINDOW TUMBLING (SIZE 1 DAY)"
        " WHERE shop > 0 GROUP BY LEN(page) HAVING MIN(shop) > 2 EMIT CHANGES"
    )
    assert [output.sql for output in planned.outputs] == ["(g0 + 1)", "a0", '"WINDOWEND"', "(a1 // a0)"]
    calls = [(call.function, call.argument and call.argument.sql) for call in planned.aggregates]
    assert calls == [("COUNT", None), ("SUM", 'l."SHOP"'), ("MIN", 'l."SHOP"')]
    assert (planned.where.sql, planned.having.sql) == ('(l."SHOP" > 0)', "(a2 > 2)")


@pytest.mark.parametrize(
    ("window", "emit", "expected"),
    [
        ("TUMBLING (SIZE 1 HOUR)", "CHANGES", (HOUR_MS, HOUR_MS, 23 * HOUR_MS)),
        ("TUMBLING (SIZE 2 DAYS)", "CHANGES", (48 * HOUR_MS, 48 * HOUR_MS, 0)),
        ("w TUMBLING (SIZE 1 HOUR)", "FINAL", (HOUR_MS, HOUR_MS, 0)),
        ("HOPPING (SIZE 30 SECONDS, ADVANCE BY 10 SECONDS, GRACE PERIOD 5 MILLISECONDS)", "FINAL", (30_000, 10_000, 5)),
    ],
)
def test_a_window_has_its_size_advance_and_grace(window, emit, expected):
    planned = plan(f"{COUNTED} WINDOW {window} GROUP BY page EMIT {emit}")
    assert (planned.window[:3], planned.emit_final) == (expected, emit == "FINAL")


@pytest.mark.parametrize(
    ("join", "expected"),
    [
        ("INNER JOIN payments WITHIN 1 HOUR", ("INNER", HOUR_MS, HOUR_MS, 22 * HOUR_MS)),
        ("LEFT JOIN payments WITHIN (1 SECOND, 2 SECONDS)", ("LEFT", 1000, 2000, 24 * HOUR_MS - 3000)),
        ("FULL OUTER JOIN payments WITHIN 1 SECOND GRACE PERIOD 1 MINUTE", ("FULL", 1000, 1000, 60_000)),
    ],
)
def test_a_join_of_streams_has_its_range_and_grace(join, expected):
    planned = plan(f"SELECT page FROM clicks {join} ON (amount = shop) EMIT CHANGES").joins[0]
    assert (planned.kind, planned.before_ms, planned.after_ms, planned.grace_ms) == expected
    assert (planned.left_key.sql, planned.right_key.sql) == ('CAST(l."SHOP" AS BIGINT)', 'r."AMOUNT"')


def test_insert_into_matches_columns_by_name_and_widens_numbers():
    planned = plan("INSERT INTO payments SELECT note AS method, amount, id FROM orders")
    assert planned.sink == RELATIONS["PAYMENTS"]
    assert [output.sql for output in planned.outputs] == ['l."ID"', 'CAST(l."AMOUNT" AS BIGINT)', 'l."NOTE"']


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("SELECT * FROM order", "no stream or table ORDER. Did you mean the stream or table ORDERS?"),
        ("SELECT * FROM my-topic", "needs backticks"),
        ("SELECT DISTINCT page FROM clicks", "DISTINCT is not"),
        ("WITH c AS (SELECT 1) SELECT * FROM c", "WITH before SELECT"),
        ("SELECT * FROM (SELECT * FROM clicks)", "subquery"),
        ("SELECT * FROM clicks UNION SELECT * FROM clicks", "UNION is not"),
        ("SELECT * FROM clicks QUALIFY true", "QUALIFY is not"),
        ("SELECT * FROM clicks LIMIT 1", "LIMIT is misplaced"),
        ("SELECT * FROM clicks, orders", "comma between inputs"),
        ("SELECT * FROM clicks WHERE shop", "WHERE needs a BOOLEAN"),
        ("SELECT * FROM clicks WHERE COUNT(*) > 1", "COUNT is not allowed in this part"),
        ("SELECT * FROM clicks HAVING true", "HAVING needs GROUP BY"),
        ("SELECT * FROM clicks WINDOW TUMBLING (SIZE 1 DAY)", "WINDOW needs GROUP BY"),
        ("SELECT page, page FROM clicks", "two columns named PAGE"),
        ("SELECT * FROM customers PARTITION BY region", "PARTITION BY needs a stream"),
        ("SELECT COUNT(*) FROM clicks", "needs GROUP BY"),
        ("SELECT COUNT(*) OVER () FROM clicks", "(OVER) is not"),
        ("SELECT page FROM clicks GROUP BY page", "needs an aggregate"),
        (f"{COUNTED} GROUP BY 1", "a constant, not a column position"),
        (f"{COUNTED} GROUP BY page, page", "PAGE twice"),
        (f"{COUNTED} GROUP BY ROLLUP (page)", "ROLLUP is not"),
        (f"{COUNTED} GROUP BY page PARTITION BY page", "already sets the key"),
        (f"{COUNTED} GROUP BY page HAVING WINDOWEND > 1", "WINDOWEND needs a WINDOW clause"),
        (f"{COUNTED} GROUP BY page HAVING COUNT(DISTINCT shop) > 1", "DISTINCT is not"),
        (f"{COUNTED} GROUP BY page HAVING COUNT(*) FILTER (WHERE true) > 1", "FILTER after"),
        (f"{COUNTED} GROUP BY page WINDOW TUMBLING (SIZE 1 DAY)", "WINDOW is misplaced"),
        (f"{COUNTED} WINDOW TUMBLING (SIZE 0 DAYS) GROUP BY page", "above zero"),
        (f"{COUNTED} WINDOW TUMBLING (SIZE 1 WEEK) GROUP BY page", "found WEEK"),
        (f"{COUNTED} WINDOW HOPPING (SIZE 1 DAY, ADVANCE BY 1 SECOND) GROUP BY page", "more than 10000 windows"),
        ("SELECT MAX(credit) FROM customers GROUP BY region", "MAX over a table"),
        ("SELECT COUNT(*) FROM customers WINDOW TUMBLING (SIZE 1 DAY) GROUP BY id", "WINDOW needs a stream"),
        (f"{COUNTED} WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 2 HOURS) GROUP BY page", "RETENTION must be"),
        (f"SELECT id FROM {PAID}", "P.ID or C.ID"),
        (f"SELECT * FROM {PAID} AND credit > 1", "one equality"),
        ("SELECT * FROM clicks RIGHT JOIN customers ON page = id", "RIGHT JOIN of a stream with a table"),
        ("SELECT * FROM clicks FULL JOIN customers ON page = id", "FULL JOIN of a stream with a table"),
        ("SELECT * FROM clicks JOIN customers USING (id)", "USING is not"),
        ("SELECT * FROM clicks JOIN customers ON page = region", "PRIMARY KEY: ID"),
        ("SELECT * FROM clicks JOIN customers ON id = 'a'", "only the columns of CUSTOMERS"),
        ("SELECT * FROM clicks JOIN customers ON shop = id", "types INTEGER and STRING"),
        ("SELECT * FROM clicks JOIN customers WITHIN 1 DAY ON page = id", "WITHIN needs two streams"),
        ("SELECT * FROM clicks JOIN payments ON page = id", "needs WITHIN"),
        ("SELECT * FROM clicks a JOIN clicks b WITHIN 1 DAY ON a.page = b.page", "with itself"),
        ("SELECT * FROM customers JOIN clicks ON id = page", "Put the stream after FROM"),
        ("CREATE STREAM s AS SELECT * FROM clicks LIMIT 1", "LIMIT is not"),
        ("CREATE STREAM s AS SELECT * FROM clicks EMIT FINAL", "needs a WINDOW"),
        ("CREATE STREAM s AS SELECT * FROM customers", "Write CREATE TABLE"),
        ("CREATE TABLE t AS SELECT * FROM clicks", "Write CREATE STREAM"),
        ("CREATE STREAM s AS SELECT amount FROM orders", "must include the key column ID"),
        ("CREATE TABLE t AS SELECT COUNT(*) FROM clicks GROUP BY page", "must include the GROUP BY column PAGE"),
        (f"CREATE STREAM s AS SELECT region FROM {PAID}", "the join column P.METHOD or column C.ID"),
        ("CREATE STREAM s AS SELECT id, id AS copy FROM orders", "AS_VALUE"),
        ("CREATE STREAM s AS SELECT id FROM orders", "only key columns"),
        ("CREATE STREAM s AS SELECT page, ROWTIME FROM clicks", "ROWTIME is reserved"),
        ("CREATE STREAM `a b` AS SELECT * FROM clicks", "Set KAFKA_TOPIC"),
        ("CREATE STREAM s WITH (KAFKA_TOPIC='clicks') AS SELECT * FROM clicks", "which it reads"),
        ("CREATE STREAM s WITH (VALUE_FORMAT='DELIMITED') AS SELECT * FROM orders", "cannot hold the column TAGS"),
        ("INSERT INTO clicks SELECT * FROM clicks", "which it reads"),
        ("INSERT INTO customers SELECT * FROM clicks", "CUSTOMERS is a table"),
        ("INSERT INTO clicks SELECT id FROM orders", "CLICKS has PAGE, SHOP"),
        ("INSERT INTO clicks SELECT id page, big shop FROM orders", "BIGINT in the query, but INTEGER"),
    ],
)
def test_a_query_is_refused_by_name(text, named):
    with pytest.raises(UsageError, match=r"^Line 1, column \d+: ") as refused:
        plan(text + " EMIT CHANGES" * text.startswith(("SELECT", "WITH")))
    assert named in f"{refused.value.message} {refused.value.hint}"


def test_a_refusal_of_the_planner_points_at_the_name():
    with pytest.raises(UsageError, match=r"^Line 3, column 22: There is no column PAG "):
        plan("SELECT *\nFROM clicks\nWHERE shop > 1 AND 1+pag > 2 EMIT CHANGES")


def test_a_statement_can_be_planned_twice():
    statement = parse_statement(f"SELECT * FROM {PAID} WHERE p.ROWTIME > '2024' EMIT CHANGES")
    assert plan_query(statement, RELATIONS) == plan_query(statement, RELATIONS)


def meaning(text):
    """The plan, or None if the statement is refused."""
    try:
        return plan(text)
    except UsageError:
        return None


@pytest.mark.parametrize(
    "text", ["CREATE STREAM s AS SELECT * FROM clicks", f"CREATE TABLE t AS {COUNTED} GROUP BY page EMIT CHANGES"]
)
def test_a_clause_at_any_place_changes_the_plan_or_is_refused(text):
    clauses = ["ORDER BY 1", "LIMIT 1", "WHERE false", "HAVING false", "DISTINCT", "OVER ()", "PARTITION BY page"]
    parts, original = [lexeme.text for lexeme in lexemes(text)], plan(text)
    for clause in [*clauses, "IGNORE NULLS", "WINDOW TUMBLING (SIZE 1 DAY)", "EMIT FINAL"]:
        for at in range(len(parts) + 1):
            edited = " ".join([*parts[:at], clause, *parts[at:]])
            assert meaning(edited) != original, edited


def test_a_statement_with_a_random_edit_is_planned_or_refused():
    chance = random.Random(3)
    statements = [[lexeme.text for lexeme in lexemes(f"CREATE {text}")] for text in SINKS]
    words = [word for parts in statements for word in parts] + list("[]<>&|^~?@#:!\\}")
    outcomes = set()
    for parts in chance.choices(statements, k=200):
        at = chance.randrange(len(parts))
        edited = [*parts[:at], *chance.choices(words, k=chance.randrange(3)), *parts[at + 1 :]]
        outcomes.add("refused" if meaning(" ".join(edited)) is None else "planned")
    assert outcomes == {"planned", "refused"}


def test_the_statements_of_the_reference_are_planned():
    reference = (Path(__file__).parents[4] / "docs/reference/ksql.md").read_text(encoding="utf-8")
    relations = {}
    for text, _ in split_statements("".join(re.findall(r"(?s)```sql\n(.*?)```", reference))):
        statement = parse_statement(text)
        if isinstance(statement, CreateRelation):
            relations[statement.name] = declared_relation(statement, None)
        elif isinstance(statement, InsertValues):
            values_query(statement, relations[statement.name], now_ms=0)
        elif isinstance(statement, CreateAsSelect | InsertSelect | PushQuery):
            sink = plan_query(statement, relations).sink
            relations[sink.name] = sink
    assert {"ORDERS", "HOURLY", "ENRICHED"} <= relations.keys()


@pytest.mark.parametrize("condition", ["shop = t.k->id", "t.k = clicks.shop"])
def test_the_hint_of_a_join_with_a_struct_key_has_a_condition_that_works(condition):
    table = declare("CREATE TABLE t (k STRUCT<id INT> PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='t', FORMAT='JSON')")
    query, relations = "CREATE STREAM s AS SELECT t.k, name FROM clicks LEFT JOIN t", {**RELATIONS, "T": table}
    with pytest.raises(UsageError) as refused:
        plan(f"{query} ON {condition}", relations)
    (clause,) = re.findall(r"ON STRUCT\(.*\) = T\.K", refused.value.hint)
    assert plan(f"{query} {clause}", relations).joins
