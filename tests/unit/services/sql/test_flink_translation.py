"""Plans and ad-hoc queries as Flink SQL, without a Flink: refusals, quoting, spellings, secrets and result rows."""

from __future__ import annotations

import random
import re
from datetime import date, datetime
from decimal import Decimal

import pytest

from logctl.common.errors import UsageError
from logctl.security.sasl import jaas
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlColumn, SqlRelation
from logctl.services.sql.model.flink.adhoc_query import AdhocInput, FlinkAdhocQuery
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.ksql_expressions import TRANSLATED_FUNCTIONS
from logctl.services.sql.model.flink.queries import FlinkProgram, insert_program, join_warnings
from logctl.services.sql.model.flink.results import FlinkChangelog, parse_value
from logctl.services.sql.model.flink.sources import TopicReading
from logctl.services.sql.model.flink.spellings import FieldSpellings
from logctl.services.sql.model.flink.syntax import flink_text, interval
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, QueryRules

CONNECTION = FlinkConnection("broker:9092")
DECLARATIONS = [
    "STREAM s (id STRING KEY, customerid STRING, n INT, x DOUBLE, t TIME, parts ARRAY<STRUCT<partno INT>>, "
    "times ARRAY<DATE>) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON')",
    "STREAM other (id STRING KEY, m INT) WITH (KAFKA_TOPIC='other', VALUE_FORMAT='JSON')",
    "STREAM csv (n INT) WITH (KAFKA_TOPIC='csv', VALUE_FORMAT='DELIMITED')",
    "TABLE names (id STRING PRIMARY KEY, aliases ARRAY<STRING>) WITH (KAFKA_TOPIC='names', VALUE_FORMAT='JSON')",
    "TABLE ages (id STRING PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='ages', VALUE_FORMAT='JSON')",
    "TABLE w (id STRING PRIMARY KEY, n INT) "
    "WITH (KAFKA_TOPIC='w', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 HOUR')",
]
RELATIONS = {r.name: r for r in (declared_relation(parse_statement(f"CREATE {text}"), None) for text in DECLARATIONS)}


def plan(text: str) -> QueryPlan:
    return plan_query(parse_statement(f"CREATE {text}"), RELATIONS)


def program(text: str, *payloads: bytes, connection: FlinkConnection = CONNECTION) -> FlinkProgram:
    reading = TopicReading(FieldSpellings(payloads), start_offsets={1: 7, 0: 3}, group_id="g")
    return insert_program(plan(text), {"s": reading}, connection, "prefix")


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("STREAM r AS SELECT n FROM csv", "the value format DELIMITED of the stream CSV"),
        (
            "STREAM r WITH (VALUE_FORMAT='DELIMITED') AS SELECT id, n FROM s",
            "the value format DELIMITED of the stream R",
        ),
        ("TABLE r AS SELECT id, n FROM w", "reading the table W, which has windowed keys,"),
        ("TABLE r AS SELECT n, COUNT(*) AS c FROM s WINDOW SESSION (1 HOUR) GROUP BY n", "a SESSION window"),
        ("STREAM r AS SELECT id, t FROM s", "the type TIME"),
        ("STREAM r AS SELECT id, ARRAY_MAX(ARRAY[n > 0]) FROM s", "ARRAY_MAX of booleans"),
        ("STREAM r AS SELECT id, CUBE_EXPLODE(ARRAY[n]) FROM s", "CUBE_EXPLODE"),
        ("TABLE r AS SELECT n, COUNT_DISTINCT(parts) FROM s GROUP BY n", "COUNT_DISTINCT over values of the type"),
        ("STREAM r AS SELECT id, times FROM s", "the type DATE inside the type ARRAY"),
        ("STREAM r AS SELECT id, MASK(customerid) AS c FROM s", "the function MASK"),
        ("STREAM r AS SELECT id, TRANSFORM(ARRAY[n], v => v) AS c FROM s", "the function TRANSFORM"),
        (
            "STREAM r AS SELECT id, TIMESTAMPTOSTRING(ROWTIME, id) AS c FROM s",
            "a pattern or path that is not a literal",
        ),
        ("STREAM r AS SELECT id, CAST(id AS BYTES) AS c FROM s", "CAST from VARCHAR to BYTES"),
        ("STREAM r AS SELECT id, CONCAT(CAST(NULL AS BYTES)) AS c FROM s", "CONCAT of BYTES"),
        ("STREAM r AS SELECT id, TIMESTAMPTOSTRING(ROWTIME, 'HH', 'CET') AS c FROM s", "TIMESTAMPTOSTRING with 3"),
        ("STREAM r AS SELECT id, n FROM s WHERE id LIKE customerid", "LIKE with a pattern that is not a literal"),
        ("STREAM r AS SELECT id, n AS `_logctl_key` FROM s", "the column name _logctl_key"),
        ("STREAM r AS SELECT s.id, aliases FROM s ASOF JOIN names ON s.id = names.id", "in a joined table"),
        ("TABLE r AS SELECT * FROM ages JOIN names ON ages.id = names.id", "a join of two tables"),
        (
            "STREAM r AS SELECT * FROM s JOIN other WITHIN 1 HOUR ON s.id = other.id "
            "ASOF JOIN names ON s.id = names.id",
            "more than two inputs",
        ),
        ("TABLE r AS SELECT x, COUNT(*) AS c FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY x", "the type DOUBLE"),
        ("TABLE r AS SELECT n, COUNT(*) AS c FROM s WINDOW TUMBLING (SIZE 1000 DAYS) GROUP BY n", "1,000 days"),
        (
            "TABLE r AS SELECT n, COUNT(*) AS c FROM s JOIN other WITHIN 1 HOUR ON s.id = other.id "
            "WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY n",
            "a window over a join of two streams",
        ),
    ],
)
def test_a_query_without_the_same_meaning_is_refused_by_name(text: str, named: str) -> None:
    with pytest.raises(UsageError, match=f"{re.escape(named)}.* not supported with Flink"):
        program(text)


def test_a_source_has_the_used_fields_in_each_likely_spelling_and_starts_at_the_offsets() -> None:
    source = program("STREAM r AS SELECT id, customerid FROM s", b'{"customerId": "a"}', b"{torn", b"[" * 5000)
    assert re.findall(r"`(\w+)` STRING", source.definitions[0]) == [
        "_logctl_key", "CUSTOMERID", "customerId", "customerid",
    ]  # fmt: skip
    assert "'partition:0,offset:3;partition:1,offset:7'" in source.definitions[0]
    assert "'properties.isolation.level' = 'read_committed'" in source.definitions[0]
    assert "'sink.delivery-guarantee' = 'exactly-once'" in source.definitions[1]


def test_a_field_inside_an_array_needs_one_spelling() -> None:
    text = "STREAM r AS SELECT id, parts FROM s"
    assert "`parts` ARRAY<ROW<`partNo` INT>>" in program(text, b'{"parts": [{"partNo": 1}]}').definitions[0]
    with pytest.raises(UsageError, match=r"spelled both 'partNo' and 'partno'"):
        program(text, b'{"parts": [{"partNo": 1}, {"partno": 2}]}')


@pytest.mark.parametrize(
    ("expression", "former"),
    [
        ("REPLACE(id, id, 'x')", "= '' AND"),
        ("ARRAY_CONTAINS(ARRAY[n], n)", "IS NOT NULL AND ARRAY_CONTAINS"),
        ("ROUND(n, -1)", "CAST(ROUND("),
        ("CAST(id AS BOOLEAN)", "TRY_CAST(_logctl_l0 AS BOOLEAN)"),
    ],
)
def test_a_query_of_the_first_version_keeps_its_translation(expression: str, former: str) -> None:
    text, readings = f"STREAM r AS SELECT id, {expression} AS x FROM s", {"s": TopicReading(FieldSpellings([]))}
    planned = plan_query(parse_statement(f"CREATE {text}"), RELATIONS, QueryRules(FIRST_VERSION))
    assert former in insert_program(planned, readings, CONNECTION, "prefix").statement
    assert former not in program(text).statement


def test_names_and_literals_stay_text() -> None:
    translated = program("STREAM r AS SELECT id, 'x''); DROP --' AS `a``b` FROM s")
    assert "'x''); DROP --'" in translated.statement
    assert "`a``b` STRING" in translated.definitions[1]


def test_any_text_survives_as_a_literal() -> None:
    rng = random.Random(29)
    for _ in range(500):
        text = "".join(rng.choices("a'\\\n\0é😀 0", k=rng.randrange(8)))
        prefix, body = re.fullmatch(r"(U&)?'((?:[^'\n\0]|'')*)'", flink_text(text)).groups()
        body = re.sub(r"\\(\w{4})", lambda code: chr(int(code[1], 16)), body) if prefix else body
        assert (body.replace("''", "'") if "'" in body else body) == text


def test_a_duration_keeps_its_milliseconds() -> None:
    assert interval(90_061_001) == "INTERVAL '1 01:01:01.001' DAY(3) TO SECOND(3)"


def test_a_login_names_the_classes_of_the_connector_and_knows_its_secret_forms() -> None:
    login = jaas.entry_text(jaas.SCRAM_MODULE, {"username": "ann", "password": "it's\"so"})
    key = "-----BEGIN PRIVATE KEY-----\nAAAABBBB\n-----END PRIVATE KEY-----\n"
    connection = FlinkConnection("b:1", {"sasl.jaas.config": login, "ssl.keystore.key": key})
    source = program("STREAM r AS SELECT id, n FROM s", connection=connection).definitions[0]
    assert f"= 'org.apache.flink.kafka.shaded.{jaas.SCRAM_MODULE} required" in source
    assert "KEY----- AAAABBBB -----END" in source
    assert {"it's\"so", "it's\\\"so", "it''s\\\"so", "AAAABBBB"} <= connection.secrets()
    assert (connection.has_secrets, CONNECTION.has_secrets) == (True, False)


def test_the_translated_functions_are_functions_of_ksql() -> None:
    assert FUNCTIONS.keys() >= TRANSLATED_FUNCTIONS


# -- ad-hoc queries ----------------------------------------------------------------------------------------------------


def query(text: str) -> tuple[list[SqlColumn], FlinkProgram]:
    fields = {"Name": "VARCHAR", "n": "BIGINT", "a": "BIGINT", "A_1": "BIGINT"}
    topic = SqlRelation("", "STREAM", "t", tuple(SqlColumn(*field) for field in fields.items()))
    reading = TopicReading(FieldSpellings([b'{"Name": "x", "n": 1, "a": 1, "A": 2}']))
    asked = FlinkAdhocQuery(text)
    relations = {name: RELATIONS.get(name.upper(), topic) for name in asked.names}
    return asked.program({name: AdhocInput(one, reading) for name, one in relations.items()}, CONNECTION)


def test_an_adhoc_query_has_the_columns_of_duckdb_and_reads_only_the_used_fields() -> None:
    columns, translated = query("WITH q AS (SELECT n FROM t) SELECT sum(n), avg(n) AS mean FROM q")
    assert columns == [SqlColumn("sum(n)", "HUGEINT"), SqlColumn("mean", "DOUBLE")]
    assert "name" not in translated.definitions[0].lower()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("SELECT median(n) FROM t", "the function MEDIAN"),
        ("SELECT extract(dow FROM _timestamp) FROM t", "the day of the week"),
        ("SELECT sum(n) OVER () FROM t", "WINDOW"),
        ("SELECT DISTINCT ON (n) name FROM t", "ON in DISTINCT"),
        ("SELECT n FROM t USING SAMPLE 5", "SAMPLE in SELECT"),
        ("SELECT n FROM t LIMIT 10%", "in LIMIT"),
        ("SELECT n FROM t ORDER BY n OFFSET 1", "OFFSET without LIMIT"),
        ("SELECT n FROM t ORDER BY ALL", "this use of the keyword ALL"),
        ("SELECT max(n, 3) FROM t", "in MAX"),
        ("SELECT n FROM t GROUP BY ROLLUP (n)", "ROLLUP"),
        ("SELECT a.n FROM t a ANTI JOIN t b ON a.n = b.n", "ANTI JOIN"),
        ("SELECT * FROM latest(t)", "in FROM"),
        ("SELECT * FROM read_csv('x.csv')", "in FROM"),
        ("SELECT _headers FROM t", "the column _headers"),
        ("SELECT a FROM t", "the column a, whose field in the record value has a name that is ambiguous in SQL"),
        ("SELECT a_1 FROM t", "the column A_1, whose field in the record value has a name that is ambiguous in SQL"),
        ("SELECT m / 0.5 FROM other", "the division of decimals"),
        ("SELECT id::INT FROM other", "AS INT) in a SELECT without EMIT that reads a stream"),
        ("SELECT * FROM names", "a pull query on the table NAMES"),
    ],
)
def test_an_adhoc_query_without_the_same_meaning_is_refused_by_name(text: str, named: str) -> None:
    with pytest.raises(UsageError, match=f"{re.escape(named)}.* not supported with Flink"):
        query(text)


@pytest.mark.parametrize(
    "text", ["SELECT nope FROM t", "SELECT FROM WHERE", "SELECT 'open", "SELECT " + "(" * 3000, "SELECT 1; SELECT 2"]
)
def test_an_invalid_query_is_a_usage_error(text: str) -> None:
    with pytest.raises(UsageError):
        query(text)


# -- results -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "type_", "value"),
    [
        ("12345678901234567890.120", "DECIMAL(30,3)", Decimal("12345678901234567890.120")),
        ("FALSE", "BOOLEAN", False),
        ("-Infinity", "DOUBLE", float("-inf")),
        ("/wA=", "BLOB", b"\xff\0"),
        ("2024-02-29", "DATE", date(2024, 2, 29)),
        ("1969-12-31 23:59:58.500", "TIMESTAMP", datetime(1969, 12, 31, 23, 59, 58, 500_000)),
        ('{"a":[0.10,null]}', 'STRUCT("A" DECIMAL(3,2)[])', {"A": [Decimal("0.10"), None]}),
        (None, "INTEGER[]", None),
    ],
)
def test_a_value_arrives_exactly(text: str | None, type_: str, value: object) -> None:
    assert repr(parse_value(text, type_)) == repr(value)


def test_only_a_row_that_is_not_replaced_becomes_a_tombstone() -> None:
    changelog = FlinkChangelog([SqlColumn("K", "VARCHAR", True), SqlColumn("N", "BIGINT")])
    assert changelog.rows([("INSERT", ["a", "1", "a"]), ("UPDATE_BEFORE", ["a", "1", "a"])]) == [("a", 1)]
    assert changelog.rows([("UPDATE_AFTER", ["a", "2", "a"]), ("UPDATE_BEFORE", ["a", "2", "a"])]) == [("a", 2)]
    assert changelog.rows([("UPDATE_AFTER", ["b", "5", "b"]), ("DELETE", ["b", "5", "b"])]) == [("a", None), ("b", 5)]
    assert changelog.rows([]) == [("b", None)]
    assert changelog.rows([]) == []


def test_no_consumer_of_a_job_creates_its_topic() -> None:
    sources = program("STREAM r AS SELECT s.id, n FROM s ASOF JOIN names ON s.id = names.id").definitions[:2]
    assert ["'properties.allow.auto.create.topics' = 'false'" in source for source in sources] == [True, True]


@pytest.mark.parametrize(
    ("join", "remedies"),
    [
        ("JOIN names ON s.id = names.id", ["ASOF JOIN"]),
        ("ASOF JOIN names ON s.id = names.id", []),
        ("LEFT JOIN other WITHIN 1 HOUR ON s.id = other.id", ["GRACE PERIOD"]),
        ("LEFT JOIN other WITHIN 1 HOUR GRACE PERIOD 1 MINUTE ON s.id = other.id", []),
    ],
)
def test_a_join_that_differs_on_flink_runs_with_a_warning(join, remedies):
    text = f"STREAM r AS SELECT s.id, s.n FROM s {join}"
    assert program(text).statement
    warnings = join_warnings(plan(text))
    assert [remedy for remedy in ("ASOF JOIN", "GRACE PERIOD") if remedy in "".join(warnings)] == remedies


@pytest.mark.parametrize(
    ("select", "must_merge"),
    [
        ("n, COUNT(*) FROM s WHERE x > 0 GROUP BY n", False),
        ("n, COUNT(*) FROM s WHERE n = 1 GROUP BY n", True),
        ("n, COUNT(*) FROM s GROUP BY n HAVING COUNT(*) > 1", True),
        ("n, id, COUNT(*) FROM s GROUP BY n, id", True),
        ("1, COUNT(*) FROM s GROUP BY 1", True),
        ("id, COUNT(*) FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY id", True),
        ("age, COUNT(*) FROM ages GROUP BY age", True),
    ],
)
def test_updates_are_merged_on_request_or_to_avoid_tombstones(select: str, must_merge: bool) -> None:
    for is_asked in (False, True):
        job = insert_program(plan(f"TABLE r AS SELECT {select}"), {}, CONNECTION, "", merges_updates=is_asked)
        assert ("buffer-flush" in job.definitions[-1]) == (is_asked or must_merge)
        assert is_asked or must_merge or "table.exec.mini-batch.enabled" not in job.settings
