"""Each statement is parsed into its class, or refused by name with its line and column."""

from __future__ import annotations

from datetime import datetime
from decimal import Decimal

import duckdb
import pytest
from support.fakes.ksql import RELATIONS, declare

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.formats.column_types import row_type
from logctl.services.sql.model.ksql import statements as s
from logctl.services.sql.model.ksql.parsing import MAX_STATEMENT_CHARACTERS, parse_statement
from logctl.services.sql.model.ksql.values import values_query

JSON = "KAFKA_TOPIC='t', VALUE_FORMAT='JSON'"
AVRO = "KAFKA_TOPIC='t', VALUE_FORMAT='AVRO'"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("list streams;", s.ShowStatement("STREAMS")),
        ("SHOW QUERIES EXTENDED", s.ShowStatement("QUERIES", is_extended=True)),
        ("SHOW ALL TOPICS", s.ShowStatement("TOPICS", includes_internal=True)),
        ("DESCRIBE EXTENDED orders", s.DescribeStatement("ORDERS", "orders", True)),
        ("DESCRIBE `Orders` EXTENDED", s.DescribeStatement("Orders", "Orders", True)),
        ("DESCRIBE shop.orders-v1.2--comment", s.DescribeStatement("SHOP.ORDERS-V1.2", "shop.orders-v1.2")),
        ("DESCRIBE function", s.DescribeStatement("FUNCTION", "function")),
        ("DROP TABLE IF EXISTS t DELETE TOPIC", s.DropStatement("TABLE", "T", True, True)),
        ('DROP STREAM "a""b"', s.DropStatement("STREAM", 'a"b')),
        ("terminate csas_big_1", s.QueryControl("TERMINATE", "CSAS_BIG_1")),
        ("PAUSE ALL;", s.QueryControl("PAUSE", None)),
        ("RESUME `ALL`", s.QueryControl("RESUME", "ALL")),
        ("SET 'auto.offset.reset'='EARLIEST'", s.SetProperty("from_beginning", True)),
        ("SET 'ksql.streams.auto.offset.reset' = 'latest'", s.SetProperty("from_beginning", False)),
        ("SET 'cache.max.bytes.buffering' = '0'", s.SetProperty("merges_updates", False)),
        ("SET 'ksql.streams.statestore.cache.max.bytes' = '1000'", s.SetProperty("merges_updates", True)),
        ("SET 'max.task.idle.ms' = '60000'", s.SetProperty("idle_wait_ms", 60_000)),
        ("UNSET 'max.task.idle.ms'", s.SetProperty("idle_wait_ms", None)),
        ("UNSET 'auto.offset.reset'", s.SetProperty("from_beginning", None)),
        ("-- why\nSELECT {'a': 1} ORDER BY 1;", s.AdhocStatement("SELECT {'a': 1} ORDER BY 1")),
    ],
)
def test_a_statement_is_parsed(text, expected):
    assert parse_statement(text) == expected


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("-- nothing", "empty"),
        ("SHOW STREAMS; SHOW TABLES", "second statement"),
        ("SELECT a, COUNT(*) FROM s WINDOW TUMBLING (SIZE 1 DAY) GROUP BY a LIMIT 1", "Expected EMIT CHANGES"),
        ("SELECT * FROM s JOIN t WITHIN 1 DAY ON a = b", "Expected EMIT CHANGES"),
        ("SELEKT 1", "Expected a statement, but found SELEKT"),
        ("SET 'max.task.idle.ms' = '-1'", "a BIGINT of 0 or more"),
        (f"SET 'max.task.idle.ms' = '{1 << 63}'", "a BIGINT of 0 or more"),
        ("SET 'cache.max.bytes.buffering' = '10MB'", "a BIGINT of 0 or more"),
        ("CREATE OR REPLACE STREAM IF NOT EXISTS s AS SELECT * FROM t", "contradict each other"),
        ("CREATE SOURCE CONNECTOR c WITH ('a'='b')", "CREATE SOURCE CONNECTOR is not"),
        ("PRINT 'orders' INTERVAL 0", "at least 1"),
        ("PRINT orders LIMIT 1 FROM BEGINNING", "the end of the statement"),
        ("LIST FUNCTIONS", "SHOW FUNCTIONS is not"),
        ("DESCRIBE FUNCTION abs", "DESCRIBE FUNCTION is not"),
        ("EXPLAIN CSAS_1", "EXPLAIN is not"),
        ("SET 'commit.interval.ms'='0'", "'commit.interval.ms' is not"),
        ("SET 'auto.offset.reset'='none'", "must be 'earliest' or 'latest'"),
        ("DROP STREAM s CASCADE", "found CASCADE"),
        ("DROP STREAM ${name}", "Unexpected $"),
        ("DROP STREAM `a\x1b`", "control characters"),
        ("DROP STREAM 'a", "quoted string or name is not closed"),
        ("INSERT INTO s VALUES ('\udcff')", "not UTF-8"),
        ("INSERT INTO s WITH (QUERY_ID='a') SELECT * FROM t", "QUERY_ID"),
        ("CREATE STREAM s (a INT)", "needs the property KAFKA_TOPIC"),
        ("CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='t')", "needs the property VALUE_FORMAT"),
        ("CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='a b', VALUE_FORMAT='JSON')", "not a valid topic name"),
        ("CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='XML')", "format 'XML' is not"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, KEY='a')", "property KEY is not"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, kafka_topic='u')", "given twice"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, FORMAT='JSON')", "FORMAT sets both"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, PARTITIONS=0)", "from 1 to"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, WINDOW_TYPE='SESSION', WINDOW_SIZE='1 DAY')", "for sessions"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, WINDOW_TYPE='HOPPING')", "together"),
        (f"CREATE STREAM s (a INT) WITH ({JSON}, WINDOW_TYPE='HOPPING', WINDOW_SIZE='5')", "not a duration"),
        ("CREATE STREAM s (a FLOAT)", "Expected a type, but found FLOAT"),
        ("CREATE STREAM s (a VARCHAR(10))", "takes no length"),
        ("CREATE STREAM s (a DECIMAL(39, 2))", "precision from 1 to 38"),
        ("CREATE STREAM s (a MAP<INT, INT>)", "keys other than STRING"),
        ("CREATE STREAM s (a STRUCT<x INT, `x` INT>)", "two fields named x"),
        ("CREATE STREAM s (a INT PRIMARY KEY)", "with KEY in a stream"),
        ("CREATE STREAM s (a INT HEADER('h'))", "must have the type BYTES"),
        ("CREATE STREAM s (from INT)", "found from"),
        ("CREATE STREAM s (a INT) AS SELECT * FROM t", "no list of columns"),
        ("CREATE STREAM s (a " + "ARRAY<" * 500, "nests more than"),
        ("DROP STREAM " + "s" * MAX_STATEMENT_CHARACTERS, "longer than"),
    ],
    ids=lambda text: ascii(text[:50]),
)
def test_a_statement_is_refused_by_name(text, named):
    with pytest.raises(UsageError) as refused:
        parse_statement(text)
    assert named in refused.value.message


def test_a_refusal_gives_the_line_and_the_column():
    with pytest.raises(UsageError, match=r"^Line 3, column 3: ORDER BY is not supported"):
        parse_statement("SELECT 'a\r\nb' FROM s\r\n  ORDER BY 1 EMIT CHANGES")


def test_a_declaration_puts_keys_first_and_keeps_the_case_of_quoted_names():
    relation = declare(
        "create table if not exists `My table` (date string, `Key` bigint primary key, user varchar(string),"
        " nested array<struct<`a b` map<string, decimal(4, 1)>, key bytes>>)"
        " with (kafka_topic='t', format='json', partitions=3, 'replicas'='1', timestamp='date',"
        " timestamp_format='yyyy-MM-dd''T''HH', window_type='Hopping', window_size='2 minutes')"
    )
    columns = (
        SqlColumn("Key", "BIGINT", True),
        SqlColumn("DATE", "VARCHAR"),
        SqlColumn("USER", "VARCHAR"),
        SqlColumn("NESTED", 'STRUCT("a b" MAP(VARCHAR, DECIMAL(4,1)), "KEY" BLOB)[]'),
    )
    pattern = "yyyy-MM-dd'T'HH"
    assert relation == SqlRelation("My table", "TABLE", "t", columns, "JSON", "JSON", "DATE", pattern, 120_000)


class Subjects(dict):
    def declared_type(self, part):
        schema = self.get(part.subject)
        return schema and (schema[0], row_type(schema[1]).members[0] if part.name == "key" else row_type(schema[1]))


def test_columns_that_the_statement_leaves_out_come_from_the_registry_in_upper_case():
    value = (SqlColumn("total", "BIGINT"), SqlColumn("lines", 'MAP(VARCHAR, STRUCT("unitPrice" DOUBLE)[])'))
    subjects = Subjects({"t-value": ("AVRO", value), "t-key": ("AVRO", (SqlColumn("ROWKEY", "INTEGER"),))})
    values = (SqlColumn("TOTAL", "BIGINT"), SqlColumn("LINES", 'MAP(VARCHAR, STRUCT("UNITPRICE" DOUBLE)[])'))
    partial = declare(f"CREATE TABLE t (id STRING PRIMARY KEY) WITH ({AVRO})", subjects)
    assert partial.columns == (SqlColumn("ID", "VARCHAR", True), *values)
    whole = declare("CREATE TABLE t WITH (KAFKA_TOPIC='t', FORMAT='AVRO')", subjects)
    assert whole.columns == (SqlColumn("ROWKEY", "INTEGER", True), *values)


@pytest.mark.parametrize(
    ("schema", "named"),
    [
        (None, "no schema with fields under the subject t-value"),
        (("PROTOBUF", (SqlColumn("a", "INTEGER"),)), "format PROTOBUF, not AVRO"),
        (("AVRO", (SqlColumn("a", "INTEGER"), SqlColumn("A", "INTEGER"))), "differ only by case"),
    ],
)
def test_a_subject_that_cannot_give_the_columns_is_refused(schema, named):
    with pytest.raises(UsageError, match=named):
        declare(f"CREATE STREAM s WITH ({AVRO})", Subjects({"t-value": schema}))


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (f"STREAM s WITH ({JSON})", "no value columns"),
        (f"TABLE t (a INT) WITH ({JSON})", "no PRIMARY KEY"),
        (f"STREAM s (a INT, `a` INT) WITH ({JSON})", "two columns named a"),
        (f"STREAM s (rowtime BIGINT) WITH ({JSON})", "ROWTIME is reserved"),
        (f"STREAM s (a INT KEY, b INT KEY, c INT) WITH ({JSON})", "KAFKA holds a single column"),
        (f"STREAM s (a MAP<STRING, INT> KEY, c INT) WITH ({JSON}, KEY_FORMAT='JSON')", "key cannot have the type"),
        (f"STREAM s (a INT) WITH ({JSON}, TIMESTAMP='b')", "not a column"),
        (f"STREAM s (a INT) WITH ({JSON}, TIMESTAMP='a')", "column A, which has the unsuitable type INTEGER"),
        (f"STREAM s (a STRING) WITH ({JSON}, TIMESTAMP='a')", "TIMESTAMP_FORMAT is missing"),
        (f"STREAM s (a STRING) WITH ({JSON}, TIMESTAMP='a', TIMESTAMP_FORMAT='QQ')", "unsupported part QQ"),
    ],
)
def test_a_declaration_that_breaks_a_rule_is_refused(text, named):
    with pytest.raises(UsageError, match=named):
        declare(f"CREATE {text}")


def inserted(text):
    statement = parse_statement(f"INSERT INTO {text}")
    with duckdb.connect() as database:
        result = database.execute(values_query(statement, RELATIONS[statement.name], now_ms=7))
        names = [column[0] for column in result.description]
        return [{n: v for n, v in zip(names, row, strict=True) if v is not None} for row in result.fetchall()]


def test_values_fill_the_columns_in_order_and_get_the_current_time():
    assert inserted("payments VALUES ('it''s', -9223372036854775808, NULL), ('b', 1 + 2, UCASE('x'))") == [
        {"ID": "it's", "AMOUNT": -(2**63), "ROWTIME": 7, "_is_tombstone": False},
        {"ID": "b", "AMOUNT": 3, "METHOD": "X", "ROWTIME": 7, "_is_tombstone": False},
    ]


def test_values_take_the_types_of_their_columns():
    (row,) = inserted(
        "orders (rowtime, price, weight, placed, tags, extras, address) VALUES (5, 1.500, 2, '2024-03-01T01:00+01:00',"
        " ARRAY['a', NULL], MAP('k' := 1), STRUCT(zip := 10))"
    )
    assert row == {
        "PRICE": Decimal("1.5"),
        "WEIGHT": 2.0,
        "PLACED": datetime(2024, 3, 1),
        "TAGS": ["a", None],
        "EXTRAS": {"k": 1},
        "ADDRESS": {"CITY": None, "ZIP": 10},
        "ROWTIME": 5,
        "_is_tombstone": False,
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("payments VALUES ('a', 1)", r"one value for each column \(ID, AMOUNT, METHOD\), but has 2"),
        ("orders (price) VALUES (1.005)", "; 1.005 does not"),
        ("orders (price) VALUES (10000)", "; 10000 does not"),
        ("orders (amount) VALUES (2147483648)", "; 2147483648 does not"),
        ("orders (amount) VALUES ('1')", "; a value of type STRING does not"),
        ("orders (extras) VALUES (MAP('k' := 1.5))", "; 1.5 does not"),
        ("orders (address) VALUES (STRUCT(street := 'x'))", "no field STREET"),
        ("orders (placed) VALUES ('today')", "not a TIMESTAMP"),
        ('orders (note) VALUES ("x")', "takes constants"),
        ("orders (nota) VALUES ('x')", "no column NOTA"),
        ("orders (note, note) VALUES ('x', 'y')", "twice"),
        ("customers (region) VALUES ('x')", "PRIMARY KEY ID"),
        ("customers VALUES (NULL, 'x', 1)", "ID cannot be NULL"),
        ("hourly VALUES ('x', 1)", "windowed keys"),
    ],
)
def test_a_value_that_its_column_cannot_hold_is_refused(text, named):
    with pytest.raises(UsageError, match=named):
        inserted(text)
