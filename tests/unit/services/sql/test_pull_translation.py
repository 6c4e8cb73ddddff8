"""An expression means the same in a pull query as in a push query, also inside DuckDB's clauses."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from datetime import datetime

import duckdb
import numpy as np
import pytest
from support.fakes.ksql import declare, plan

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.pull_translation import PullTranslation
from logctl.services.sql.model.adhoc.time_offsets import with_offsets
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.formats.decoding import RowDecoder
from logctl.services.sql.model.ksql.pull_text import pull_query_text
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

pytestmark = pytest.mark.slow

COLUMNS = (
    "n INT, big BIGINT, x DOUBLE, d DECIMAL(6, 2), s STRING, b BOOLEAN, t TIMESTAMP, a ARRAY<INT>, m MAP<STRING, INT>,"
    " u STRUCT<i INT, w STRING>"
)
STREAM = declare(f"CREATE STREAM s1 ({COLUMNS}) WITH (KAFKA_TOPIC='s1', VALUE_FORMAT='JSON')")
RECORDS = [
    {"n": 7, "big": 1 << 40, "x": 99.7, "d": 2.5, "s": "id-42", "b": True, "t": 1769857200000, "a": [3, 1, None]},
    {
        "n": -3,
        "big": 0,
        "x": -2.5,
        "d": -0.05,
        "s": "2026-01-31T23:30:00-02:00",
        "m": {"k": 1},
        "u": {"i": 0, "w": "7"},
    },
    {"n": 2147483647, "big": -1, "x": 1e300, "d": 0, "s": "12.9", "b": False, "t": 0, "a": [], "u": {"w": ""}},
    {},
]
FORMS = {
    "int": (
        "n; big; 0; 2; -7; u->i; a[{int}]; m[{text}]; {int} + {int}; {int} - {int}; {int} * {int}; {int} / {int}; "
        "{int} % {int}; - {int}; ({int}); CAST({number} AS INT); CAST({text} AS BIGINT); LEN({text}); ROUND(x); "
        "INSTR({text}, {text}); COALESCE({int}, {int}); GREATEST({int}, {int}); ARRAY_LENGTH({array}); "
        "UNIX_TIMESTAMP({time}); CASE WHEN {bool} THEN {int} END; CASE {int} WHEN {int} THEN 1 ELSE {int} END; "
        "STRUCT(p := {int}, q := {text})->p; MAP('k' := {int})[{text}]; REDUCE({array}, 0, (r, e) => r + e + n)"
    ),
    "number": (
        "x; d; 0.5; 2.5e0; {int}; {number} / {number}; {number} * {number}; {number} - {number}; LOG({number}); "
        "ROUND({number}); ROUND({number}, 1); CEIL({number}); SQRT({number}); CAST({number} AS DECIMAL(4, 1)); "
        "CAST({text} AS DOUBLE); ABS({number})"
    ),
    "text": (
        "s; 'k'; '7'; 'it''s'; u->w; {text} + {text}; {text} || {text}; CONCAT({text}, {text}); UCASE({text}); "
        "REGEXP_EXTRACT('[0-9]+', {text}); REGEXP_REPLACE({text}, '[0-9]', '#'); SUBSTRING({text}, -3, 2); "
        "TRIM({text}); CAST({number} AS STRING); CAST({time} AS VARCHAR); IFNULL({text}, {text}); "
        "TIMESTAMPTOSTRING(ROWTIME, 'HH:mm'); SPLIT({text}, '-')[1]; CAST(CAST({text} AS DATE) AS STRING)"
    ),
    "bool": (
        "b; true; ({number} > {number}); ({int} = {int}); ({text} <> {text}); NOT {bool}; ({bool} AND {bool}); "
        "({bool} OR {bool}); ({int} IS NULL); ({text} IS NOT NULL); ({int} NOT IN (2, {int})); ({int} IN ('7', 0)); "
        "({number} NOT BETWEEN {int} AND 9); ({text} NOT LIKE '%2'); ({int} IS DISTINCT FROM {int}); "
        "({time} > '2026-01-31T12:00:00+02:00'); (ROWTIME <= '1970-01-01T01:00:00.001+01:00'); "
        "ARRAY_CONTAINS({array}, {int})"
    ),
    "time": "t; FROM_UNIXTIME(ROWTIME); CAST({text} AS TIMESTAMP); TIMESTAMPADD(HOURS, 2, {time})",
    "array": "a; ARRAY[{int}, {int}]; ARRAY_SORT({array}); CAST(ARRAY[x] AS ARRAY<INT>); FILTER({array}, e => e > 1)",
}


def expression(chance: random.Random, kind: str, depth: int) -> str:
    forms = [form for form in FORMS[kind].split("; ") if depth or "{" not in form]
    head, *rests = chance.choice(forms).split("{")
    operands = (rest.split("}", 1) for rest in rests)
    return head + "".join(expression(chance, part, chance.randrange(depth)) + tail for part, tail in operands)


def chunk() -> RecordChunk:
    numbers = np.arange(len(RECORDS))
    values = BinaryColumn.from_list([json.dumps(record).encode() for record in RECORDS])
    keys = BinaryColumn.from_list([None] * len(RECORDS))
    return RecordChunk(np.zeros(len(RECORDS), np.int32), numbers, numbers, keys, values)


@pytest.fixture(scope="module")
def database(tmp_path_factory) -> Iterator[duckdb.DuckDBPyConnection]:
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        RowDecoder(STREAM, None).decode(opened, [chunk()], "s1")
        yield opened


def pulled(database, text: str, *, is_lenient: bool = True) -> tuple[duckdb.DuckDBPyConnection, list[str]]:
    translation = PullTranslation(database, pull_query_text(text))
    select, _ = with_offsets(database, translation.query(is_lenient=is_lenient))
    return database.execute(select), list(translation.notices)


@pytest.mark.parametrize("seed", range(8))
def test_generated_expressions_have_the_same_values_and_types_in_both_forms(database, tmp_path, seed):
    chance, items = random.Random(seed), []
    while len(items) < 12:
        item = expression(chance, chance.choice(list(FORMS)), 3)
        try:
            plan(f"SELECT {item} FROM s1 EMIT CHANGES", {"S1": STREAM})
        except UsageError:
            continue
        items.append(f"{item} AS c{len(items)}")
    text = f"SELECT {', '.join(items)} FROM s1 WHERE {expression(chance, 'bool', 2)} OR ROWOFFSET <> {seed % 4}"
    pushed = plan(f"{text} EMIT CHANGES", {"S1": STREAM})
    with open_database(tmp_path, threads=1) as own:
        pipeline = QueryPipeline(own, pushed, None)
        pipeline.step({"s1": [chunk()]}, [("s1", 0)], ())
        expected = pipeline.rows()
    result, notices = pulled(database, text)
    types = [column[1] for column in result.description]
    rows = result.fetchall()
    assert notices == []
    for number, item in enumerate(items):
        assert repr([row[number] for row in rows]) == repr([row[number] for row in expected]), item
        assert types[number] == database.sqltype(pushed.sink.columns[number].type), item


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("SELECT n / 2 AS h, h / 2 FROM s1 WHERE h = 3", [(3, 1)]),
        ("SELECT sum(n) / 3, ROUND(avg(d), 1), CAST(max(d) AS INT) FROM s1 WHERE n < 9", [(1, 1.2, 2)]),
        ("SELECT n / 8 + 1, count(*) FROM s1 WHERE n < 9 GROUP BY s1.n / 8 HAVING n / 8 = 0", [(1, 2)]),
        ("SELECT n / 8 AS g, sum(n) AS z FROM s1 WHERE n < 9 GROUP BY 1 HAVING z / 3 = 1 ORDER BY n / 8", [(0, 4)]),
        ("SELECT n / 8, sum(n) / 3 FROM s1 WHERE n < 9 GROUP BY ALL", [(0, 1)]),
        ("SELECT sum(n), avg(x), avg(t) FROM s1 WHERE n IS NULL GROUP BY b", [(0, 0, None)]),
        ("SELECT DISTINCT n / 8 FROM s1 WHERE n < 9 ORDER BY n / 8", [(0,)]),
        ("WITH h AS (SELECT n / 2 AS v FROM s1), unused AS (SELECT n / 0 FROM s1) SELECT min(v / 2) FROM h", [(0,)]),
        ("WITH RECURSIVE r(v) AS (SELECT 7 UNION SELECT v / 2 FROM r) SELECT count(*) FROM r", [(4,)]),
        ("SELECT (SELECT count(*) FROM s1 i WHERE i.n / 8 = o.n / 8) / 1 FROM s1 o WHERE n = 7", [(2,)]),
        ("SELECT l.n FROM s1 l JOIN s1 r ON l.n / 2 = -r.n AND r.n < 0", [(7,)]),
        ("SELECT r.n FROM s1 l ASOF JOIN s1 r ON l.n / 2 >= r.n WHERE l.n = 7", [(-3,)]),
        ("SELECT row_number() OVER (ORDER BY n / 2) / 2 FROM s1 WHERE n < 9 ORDER BY 1", [(0,), (1,)]),
        ("SELECT list_transform(a, lambda e: e / 2), u->* FROM s1 WHERE n = 7", [([1, 0, None], None, None)]),
        ("SELECT EXPLODE(a) / 2 FROM s1 WHERE n = 7", [(1,), (0,), (None,)]),
        ("SELECT x::INT, TRY_CAST(x AS INT), main.log(100), upper(s) FROM s1 WHERE n = 7", [(99, 99, 2, "ID-42")]),
        ("SELECT t + INTERVAL 1 HOUR, s || 7::STRING FROM s1 WHERE n = 7", [(datetime(2026, 1, 31, 12), "id-427")]),
        ("SELECT sum(b::INT), TRY_CAST('NaN' AS DOUBLE), uuid() IS NULL FROM s1", [(1, None, False)]),
        ("SELECT n / 2 FROM s1 WHERE n = 7 UNION SELECT 7 / 2 ORDER BY n / 2", [(3,)]),
        ("SELECT n FROM s1 WHERE b AND (n IN (SELECT 7) OR n = ANY (SELECT 8))", [(7,)]),
        (r"SELECT regexp_replace(s, '(4)', '$1\\1'), main.regexp_extract(s, '4') FROM s1 WHERE b", [(r"id-4\12", "4")]),
        ("SELECT x::FLOAT NOT IN (1) FROM s1 WHERE n IS NULL", [(True,)]),
        ("SELECT count(*) FROM s1 WHERE NOT (t < now())", [(2,)]),
        ("SELECT CASE WHEN n < 0 THEN length(s::JSON) END FROM s1 WHERE n = 7", [(None,)]),
        (f"SELECT {' + '.join(['n / 2'] * 60)} FROM s1 WHERE n = 7", [(180,)]),
    ],
)
def test_the_clauses_and_functions_of_duckdb_mix_with_ksql(database, text, rows):
    for is_lenient in (False, True):
        result, notices = pulled(database, text, is_lenient=is_lenient)
        assert (result.fetchall(), notices) == (rows, [])


def test_a_join_keeps_its_hash_table_and_a_column_its_name(database):
    for text in ("FROM s1 l JOIN s1 r ON l.n / 2 = r.n", "FROM s1 l, s1 r WHERE l.n / 2 = r.n AND r.n > 1"):
        query = PullTranslation(database, text).query(is_lenient=True)
        assert "HASH_JOIN" in database.execute(f"EXPLAIN (FORMAT json) {query}").fetchall()[0][1]
    text = "SELECT n, n / 2, s1.n + 1 AS Next, log(x), sum(n) / 2 FROM s1 GROUP BY n, x"
    assert [column[0] for column in pulled(database, text)[0].description] == database.sql(text).columns


@pytest.mark.parametrize(
    ("item", "name"),
    [
        ("regexp_replace(s, '[0-9]', '', 'g')", "REGEXP_REPLACE"),
        ("len(a)", "LEN"),
        ("s || n", "||"),
        ("to_json(s) NOT LIKE 'a'", "NOT LIKE"),
        ("n NOT IN (SELECT 1)", "subquery"),
        ("n IN (SELECT 1)", "subquery"),
        ("n > ALL (SELECT 1)", "subquery"),
        ("count(*) FILTER (n NOT IN (SELECT 1))", "subquery"),
        ("x::SMALLINT", "SMALLINT"),
        ("x::FLOAT::INT", "INTEGER"),
        ("COLUMNS('^N$') / 2", "COLUMNS"),
        ("stddev_samp(n)", "STDDEV_SAMP"),
    ],
)
def test_a_name_of_ksql_with_the_meaning_of_duckdb_gets_a_notice(database, item, name):
    [notice] = pulled(database, f"SELECT {item} FROM s1 WHERE n = 7")[1]
    assert name in notice


@pytest.mark.parametrize(
    ("item", "spelling"),
    [
        ("regexp_extract(s, '[0-9]+')", "REGEXP_EXTRACT(pattern, text)"),
        ("regexp_extract('id-42', '([0-9])', 1)", "REGEXP_EXTRACT(pattern, text)"),
        ("ucase(regexp_extract_all(lower(s), 'id')[1])", "main.regexp_extract_all"),
        (r"regexp_replace(s, '([0-9]+)', '<\1>')", "$1"),
    ],
)
def test_a_call_in_the_form_of_duckdb_gets_a_notice_with_the_spelling_of_ksql(database, item, spelling):
    [notice] = pulled(database, f"SELECT {item} FROM s1 WHERE n = 7")[1]
    assert spelling in notice


def test_a_negated_comparison_is_named_as_differing_from_a_query_of_topics(database):
    assert list(PullTranslation(database, "FROM s1 WHERE n > 5").ksql_names) == []
    assert list(PullTranslation(database, "FROM s1 WHERE NOT (n > 5)").ksql_names) == ["the operator NOT"]


def test_a_failure_is_null_only_in_the_lenient_form(database):
    text = "SELECT COALESCE(CAST(s AS INT), 5) FROM s1 WHERE n = 7"
    assert pulled(database, text)[0].fetchall() == [(5,)]
    with pytest.raises(duckdb.ConversionException):
        pulled(database, text, is_lenient=False)[0].fetchall()


@pytest.mark.parametrize(
    ("item", "named"), [("TIMESTAMPTOSTRING(s)", "BIGINT"), ("s / 2", "STRING"), ("MAP(1 := 2)", "MAP")]
)
def test_what_neither_dialect_takes_is_refused_in_the_terms_of_ksql(database, item, named):
    with pytest.raises(UsageError) as refusal:
        pulled(database, f"SELECT {item} FROM s1")
    assert named in refusal.value.with_hint()
