"""Operators and functions have KSQL's meaning when DuckDB computes them, and the type that the plan states."""

from __future__ import annotations

import math
import random
import re
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from fractions import Fraction

import duckdb
import pytest
from support.fakes.ksql import RELATIONS, plan

from logctl.common.errors import UsageError
from logctl.services.sql.model.database import open_database, quote_name
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.type_rules import decimal_digits

ROW = (
    "'o1', 'Ann-Marie 42', 7, 12.50, 2.5, 9007199254740993, true, '2024-07-01 10:30:05.123', ['b', 'a', NULL, 'b'],"
    """ MAP {'x': 1}, {'CITY': 'Oslo', 'ZIP': 150}, NULL, 3, 1719829805123"""
)
PLACED = datetime(2024, 7, 1, 10, 30, 5, 123000)

VALUES = {
    # Operators
    "amount / 2": 3,
    "-amount / 2": -3,
    "-amount % 4": -3,
    "amount / 2.0": Decimal("3.5"),
    "amount / 2e0": 3.5,
    "price / 3": Decimal("4.1666666666667"),
    "price * amount - .5": 87,
    "big + 1": 9007199254740994,
    "big * 1.0": Decimal(9007199254740993),
    "1 - -2 * +3 - (4 - 5)": 8,
    "-2147483648": -(2**31),
    "amount + NULL": None,
    "id + '-' || customer": "o1-Ann-Marie 42",
    "id || note": None,
    "NOT amount > 9 AND paid OR false": True,
    "note = 'a'": None,
    "note IS NULL AND id IS NOT NULL AND note IS DISTINCT FROM id": True,
    "amount NOT BETWEEN 1 AND 6.5 AND amount IN (1, 7.0) AND id NOT IN ('x')": True,
    "customer LIKE 'A_n%' AND '5%' LIKE '_!%' ESCAPE '!' AND '55' NOT LIKE '_!%' ESCAPE '!'": True,
    "ROWTIME = '2024-07-01T12:30:05.123+0200' AND ROWTIME BETWEEN '2024' AND '2024-08'": True,
    "placed = '2024-07-01T11:30:05.123+01:00' AND CAST(placed AS DATE) = '2024-07-01'": True,
    "CASE WHEN amount < 5 THEN 1 WHEN paid THEN 2.5 END": Decimal("2.5"),
    "CASE amount WHEN 1 THEN 'one' ELSE NULL END": None,
    "`lower` + orders.amount": 10,
    r"'{0} '' \'": "{0} ' \\",
    # Nested values
    "address->city": "Oslo",
    "ARRAY[tags[1], tags[-3], tags[0], tags[9]]": ["b", "a", None, None],
    "ARRAY[extras['x'], extras['X']]": [1, None],
    "ARRAY[STRUCT(a := 1, `b\"` := NULL), STRUCT(`b\"` := 'x', a := 2.5)][2]": {"A": Decimal("2.5"), 'b"': "x"},
    "MAP('a' := 1, id := big)": {"a": 1, "o1": 9007199254740993},
    # Casts
    "ARRAY[CAST(2.9 AS INT), CAST(-2.9e0 AS INT), CAST('-12' AS INT)]": [2, -2, -12],
    "CAST(weight / 4 AS DECIMAL(3, 2))": Decimal("0.63"),
    "CAST(price AS STRING) + CAST(paid AS STRING) + CAST(placed AS STRING)": "12.50true2024-07-01T10:30:05.123",
    "CAST('2024-07-01T12:30:05.123+02:00' AS TIMESTAMP)": PLACED,
    "CAST(ARRAY[1.9] AS ARRAY<INT>)": [1],
    "CAST(MAP('a' := 1.9) AS MAP<STRING, BIGINT>)": {"a": 1},
    "CAST(address AS STRUCT<zip STRING, street STRING>)": {"ZIP": "150", "STREET": None},
    "CAST(CAST(NULL AS STRUCT<a INT>) AS STRUCT<a BIGINT>)": None,
    # Numbers
    "ARRAY[ABS(-amount), SIGN(-weight), CEIL(amount), TRUNC(amount), ROUND(125, -1)]": [7, -1, 7, 7, 130],
    "ARRAY[CEIL(9.1), FLOOR(-9.1), ROUND(9.5), ROUND(9.96, 1), TRUNC(9.96, 1)]": [10, -10, 10, 10, Decimal("9.9")],
    "ARRAY[ROUND(weight), ROUND(-weight), TRUNC(-weight), FLOOR(big)]": [3, -2, -2, 9007199254740993],
    "ROUND(weight / 3, 2)": 0.83,
    "ARRAY[SQRT(9), CBRT(8), POWER(2, 3), EXP(0), LN(1), LOG(1), LOG(2, 4)]": [3, 2, 8, 1, 0, 0, 2],
    "ARRAY[SIN(0), COS(0), TAN(0), ASIN(0), ACOS(1), ATAN(0), SINH(0), COSH(0), TANH(0)]": [0, 1, 0, 0, 0, 0, 0, 1, 0],
    "ARRAY[DEGREES(PI()), RADIANS(180), ATAN2(1, 0), COT(1)]": pytest.approx([180, math.pi, math.pi / 2, 0.6420926]),
    "ARRAY[GEO_DISTANCE(0, 0, 0, 90), GEO_DISTANCE(90, 0, 0, 0, 'miles')]": pytest.approx([10007.543, 6218.783]),
    "GEO_DISTANCE(NULL, 0, 0, 0)": None,
    "ARRAY[GREATEST(1, NULL, amount), LEAST(amount, 2), NULLIF(amount, 7), AS_VALUE(amount)]": [7, 2, None, 7],
    "IFNULL(note, 'a') + COALESCE(NULL, note, id)": "ao1",
    # Strings
    "UCASE(id) + LCASE('Ä') + TRIM(' \ta b\n') + INITCAP('aB  c-d') + CHR(65)": "O1äa bAb  C-dA",
    "ARRAY[LEN('äb'), LEN(TO_BYTES('äb', 'utf8')), INSTR(customer, 'M'), INSTR(note, 'M')]": [2, 3, 5, 0],
    "CONCAT(id, note, '!') + CONCAT_WS('-', id, note, id)": "o1!o1-o1",
    "ARRAY[SUBSTRING('stream', 2, 3), SUBSTRING('stream', -2), SUBSTRING('ab', -9, 1)]": ["tre", "am", "a"],
    "ARRAY[SUBSTRING('ab', 1, -1), SUBSTRING('ab', NULL), SUBSTRING('ab', 1, NULL)]": ["", None, None],
    "ARRAY[LPAD(id, 5, 'xy'), RPAD(id, 1, 'x'), LPAD(id, -1, 'x'), RPAD(id, 5, '')]": ["xyxo1", "o", None, None],
    "REPLACE('a.b.c', '.', '')": "abc",
    "ARRAY[SPLIT('a..b', '.'), SPLIT('ab', ''), SPLIT('a', note)]": [["a", "", "b"], ["a", "b"], None],
    r"ARRAY[REGEXP_EXTRACT('(\w+)-(\w+)', customer, 2), REGEXP_EXTRACT('z', id)]": ["Marie", None],
    r"ARRAY[REGEXP_EXTRACT_ALL('[A-Z]', customer), REGEXP_SPLIT_TO_ARRAY('a1b', '\d')]": [["A", "M"], ["a", "b"]],
    r"REGEXP_REPLACE('a1b2', '(\d)', '<$1\$\\>')": "a<1$\\>b<2$\\>",
    "ARRAY[MASK(customer), MASK('Éa1-', '*', NULL, '#', NULL)]": ["Xxx-Xxxxx-nn", "*a#-"],
    "ARRAY[MASK(''), MASK(note)]": ["", None],
    "ARRAY[MASK_LEFT('Ab12', 1), MASK_RIGHT('Ab12', 1), MASK_RIGHT('Ab', 9)]": ["Xb12", "Ab1n", "Xx"],
    "ARRAY[MASK_KEEP_LEFT('Ab12', 1), MASK_KEEP_RIGHT('Ab12', 1), MASK_KEEP_RIGHT('Ab', -1)]": ["Axnn", "Xxn2", None],
    "FROM_BYTES(TO_BYTES('AQI=', 'base64'), 'hex')": "0102",
    # JSON and URLs
    """EXTRACTJSONFIELD('{"a": [{"b c": "x"}]}', '$.a[0].b c')""": "x",
    """ARRAY[EXTRACTJSONFIELD('{"a": {"b": 1}}', '$.a'), EXTRACTJSONFIELD('{"a', '$.a')]""": ['{"b":1}', None],
    "ARRAY[IS_JSON_STRING('[1]'), IS_JSON_STRING('['), IS_JSON_STRING(note)]": [True, False, False],
    "ARRAY[JSON_ARRAY_LENGTH('[1, [2, 3]]'), JSON_ARRAY_LENGTH('{}')]": [2, None],
    """JSON_KEYS('{"a": 1, "b": 2}')""": ["a", "b"],
    "TO_JSON_STRING(address) + TO_JSON_STRING(note)": '{"CITY":"Oslo","ZIP":150}null',
    "URL_EXTRACT_PROTOCOL('https://a/') + URL_EXTRACT_HOST('https://u@shop.example:81/x')": "httpsshop.example",
    "ARRAY[URL_EXTRACT_PORT('http://a:81/'), URL_EXTRACT_PORT('http://a/')]": [81, None],
    "URL_EXTRACT_PATH('http://a/b%20c?q') + URL_EXTRACT_QUERY('/b?q=1#f') + URL_EXTRACT_FRAGMENT('/b#f')": "/b cq=1f",
    "ARRAY[URL_EXTRACT_PARAMETER('/?aa=1&a=x%21#f', 'a'), URL_EXTRACT_PARAMETER('/', 'a')]": ["x!", None],
    "URL_ENCODE_PARAM('a b&') + URL_DECODE_PARAM('a+b%26')": "a+b%26a b&",
    # Arrays and maps
    "ARRAY[ARRAY_CONTAINS(tags, 'a'), ARRAY_CONTAINS(tags, 'z'), ARRAY_LENGTH(tags) = 4]": [True, False, True],
    "ARRAY[ARRAY_DISTINCT(tags), ARRAY_REMOVE(tags, 'b')]": [["b", "a", None], ["a", None]],
    "SLICE(tags, 1, 2)": ["b", "a"],
    "ARRAY[ARRAY_SORT(tags), ARRAY_SORT(tags, 'desc')]": [["a", "b", "b", None], ["b", "b", "a", None]],
    "ARRAY_MIN(tags) + ARRAY_MAX(tags) + ARRAY_JOIN(tags) + ARRAY_JOIN(ARRAY[1, 2], '|')": "abb,a,null,b1|2",
    "ARRAY_CONCAT(MAP_VALUES(extras), ARRAY[big])": [1, 9007199254740993],
    "MAP_KEYS(extras)": ["x"],
    # Times
    "FROM_UNIXTIME(ROWTIME)": PLACED,
    "UNIX_TIMESTAMP(placed)": 1719829805123,
    "FROM_DAYS(UNIX_DATE(CAST(placed AS DATE)) + 1)": date(2024, 7, 2),
    "TIMESTAMPTOSTRING(ROWTIME, 'yyyy-MM-dd''T''HH:mm:ss.SSS ''at 5%''')": "2024-07-01T10:30:05.123 at 5%",
    "TIMESTAMPTOSTRING(ROWTIME, 'HH:mm Z', 'Europe/Berlin')": "12:30 +0200",
    "TIMESTAMPTOSTRING(0, 'HH:mmXXX X', 'America/New_York')": "19:00-05:00 -05",
    "FORMAT_TIMESTAMP(placed, 'EEE, d MMM yy h:mm a XXX z')": "Mon, 1 Jul 24 10:30 AM Z UTC",
    "FORMAT_TIMESTAMP(placed, 'HH:mm X', 'GMT+5:30')": "16:00 +0530",
    "FORMAT_TIMESTAMP(NULL, 'Z')": None,
    "FORMAT_DATE(FROM_DAYS(1), 'dd.MM.') + DATETOSTRING(365, 'yyyy')": "02.01.1971",
    "FORMAT_TIME(CAST(placed AS TIME), 'HH:mm')": "10:30",
    "STRINGTOTIMESTAMP('1970-01-01 01:00', 'yyyy-MM-dd HH:mm', 'Europe/Berlin')": 0,
    "ARRAY[STRINGTOTIMESTAMP('01:00Z', 'HH:mmX'), STRINGTOTIMESTAMP('01:00+01', 'HH:mmX', '+05')]": [3_600_000, 0],
    "PARSE_TIMESTAMP('01/07/2024 10:30:05.123', 'dd/MM/yyyy HH:mm:ss.SSS')": PLACED,
    "PARSE_DATE('2024-07', 'yyyy-MM')": date(2024, 7, 1),
    "PARSE_TIME('10:30 PM', 'hh:mm a')": time(22, 30),
    "STRINGTODATE('1970-01-03', 'yyyy-MM-dd')": 2,
    "CONVERT_TZ(placed, 'Europe/Berlin', '-01:00')": PLACED.replace(hour=7),
    "TIMESTAMPSUB(MINUTE, 30, TIMESTAMPADD(DAYS, amount, placed))": PLACED.replace(day=8, minute=0),
    "DATESUB(HOURS, 47, DATEADD(DAYS, 3, FROM_DAYS(0)))": date(1970, 1, 3),
    "TIMESUB(SECONDS, 1, TIMEADD(HOURS, 14, CAST('10:30:00' AS TIME)))": time(0, 29, 59),
}


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    """The table `l` has one row of ORDERS."""
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as connection:
        columns = ", ".join(f"{quote_name(name)} {type_}" for name, type_, _ in RELATIONS["ORDERS"].columns)
        connection.execute(f"CREATE TABLE l ({columns}, ROWTIME BIGINT); INSERT INTO l VALUES ({ROW})")
        yield connection


def compiled(text):
    return plan(f"SELECT {text} AS x FROM orders EMIT CHANGES").outputs[0]


def computed(database, text):
    """The steps compute each expression inside TRY, which accepts no volatile function."""
    sql, type_, _ = compiled(text)
    query = f"SELECT {sql}, typeof(TRY({sql})), typeof(CAST(NULL AS {type_})) FROM l"
    value, actual_type, planned_type = database.execute(query).fetchone()
    assert actual_type == planned_type, text
    return value


@pytest.mark.parametrize("text", VALUES)
def test_an_expression_has_its_value(database, text):
    assert computed(database, text) == VALUES[text]


def test_each_function_has_a_case():
    assert set(FUNCTIONS) - set(re.findall(r"(\w+)\(", " ".join(VALUES))) == set()


@pytest.mark.parametrize(
    "text",
    ["amount / 0", "price / 0", "amount % 0", "amount * 2147483647", "CAST('1.5' AS INT)", "CAST(big AS INT)"],
)
def test_an_expression_without_an_exact_result_fails_for_the_row(database, text):
    with pytest.raises(duckdb.Error):
        computed(database, text)
    assert database.execute(f"SELECT TRY({compiled(text).sql}) FROM l").fetchone() == (None,)


def test_random_decimal_arithmetic_equals_that_of_fractions(database):
    chance = random.Random(2)
    for _ in range(50):
        left, right = (
            Decimal(chance.choice([-1, 1]) * chance.randrange(1, 10 ** chance.randint(1, 12))).scaleb(-scale)
            for scale in (chance.randint(1, 8), chance.randint(0, 8))
        )
        a, b, operator = Fraction(left), Fraction(right), chance.choice("+-*/%")
        text = f"{left:f} {operator} {right:f}"
        exact = {"+": a + b, "-": a - b, "*": a * b, "/": a / b, "%": a - b * math.trunc(a / b)}[operator]
        half_unit = Fraction(1, 2 * 10 ** decimal_digits(compiled(text).type)[1])
        assert abs(Fraction(computed(database, text)) - exact) <= (half_unit if operator == "/" else 0), text


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("amout", "no column AMOUT in ORDERS. Did you mean the column AMOUNT?"),
        ("lower", "Did you mean the column `lower`, in backticks?"),
        ("address.city", "ADDRESS->CITY"),
        ("address->street", "no field STREET"),
        ("note->a", "-> needs a STRUCT"),
        ("tags['a']", "cannot be indexed with a value of type STRING"),
        ("amount + id", "cannot combine INTEGER and STRING"),
        ("amount || id", "needs STRING operands"),
        ("amount = '7'", "types INTEGER and STRING"),
        ("amount AND paid", "AND needs a BOOLEAN"),
        ("tags < tags", "cannot be compared with < or >"),
        ("ROWTIME > 'noon'", "not a TIMESTAMP"),
        ("CASE WHEN paid THEN 1 ELSE 'a' END", "results of CASE"),
        ("NULL", "CAST(NULL AS type)"),
        ("CAST(placed AS BIGINT)", "UNIX_TIMESTAMP"),
        ("amount & 1", "operator &"),
        ("amount::STRING", "operator ::"),
        ("paid IS TRUE", "NULL or DISTINCT FROM"),
        ("id ILIKE 'a'", "ILIKE is not"),
        ("placed AT TIME ZONE 'UTC'", "AT TIME ZONE is not"),
        ("placed + INTERVAL '1' DAY", "INTERVAL"),
        ("id IN (SELECT id FROM payments)", "subquery"),
        ("1x", "numeric literal is malformed"),
        ("1" * 39, "at most 38 digits"),
        ("1e999", "too large"),
        ("RANDOM()", "not deterministic"),
        ("UNIX_TIMESTAMP()", "not deterministic"),
        ("EXPLODE(tags)", "table function EXPLODE"),
        ("TRANSFORM(tags, t => t)", "TRANSFORM is not"),
        ("read_text('x')", "function READ_TEXT is not"),
        ("UPPER(id)", "Did you mean the function UCASE?"),
        ("UCASE(amount)", "UCASE does not take the argument types (INTEGER). Write UCASE(STRING)."),
        ("UCASE(*)", "(*) in this place"),
        ("ARRAY_CONTAINS(tags, 1)", "types STRING and INTEGER"),
        ("TIMESTAMPTOSTRING(ROWTIME, note)", "in single quotes"),
        ("TIMESTAMPTOSTRING(ROWTIME, 'ww')", "unsupported part ww"),
        ("TIMESTAMPTOSTRING(ROWTIME, 'HH', 'Mars/Base')", "'Mars/Base' is unknown"),
        ("REGEXP_EXTRACT('a(?=b)', id)", "regular expression is not valid"),
        ("REGEXP_REPLACE(id, 'a', '$1')", "no capture group 1"),
        ("EXTRACTJSONFIELD(note, '$..a')", "JSON path"),
        ("(" * 1000 + "1" + ")" * 1000, "nests more than"),
        ("NOT " * 1000 + "paid", "nests more than"),
        ("1" + " + 1" * 1100, "chains more than"),
        ("SUBSTRING(id, LEN(" * 14 + "id" + "))" * 14, "too large"),
    ],
    ids=lambda text: text[:40],
)
def test_an_expression_is_refused_by_name(text, named):
    with pytest.raises(UsageError, match=r"^Line 1, column \d+: ") as refused:
        compiled(text)
    assert named in f"{refused.value.message} {refused.value.hint}"


def test_duckdb_binds_each_call_with_random_arguments_that_the_planner_accepts(database):
    """An error in binding would stop a query, and not only fail a row."""
    chance = random.Random(4)
    values = ["amount", "big", "price", "weight", "NULL", "note", "'HH'", "placed", "tags", "ARRAY[NULL]", "extras"]
    accepted = 0
    for name, forms in FUNCTIONS.items():
        for form in forms * 2:
            call = f"{name}({', '.join(chance.choices(values, k=len(form.parameters.split())))})"
            with suppress(UsageError):
                database.execute(f"SELECT TRY({compiled(call).sql}) IS NULL FROM l")
                accepted += 1
    assert accepted > 30


def test_expressions_at_the_limits_of_nesting_and_length_are_computed(database):
    assert computed(database, "ABS(" * 31 + "amount" + " + 1" * 110 + ")" * 31) == 117
    assert computed(database, "amount" + " + 1" * 148) == 155


def test_the_tree_has_resolved_names_and_a_type_on_each_value():
    tree = compiled("amount + 1.5 > price AND ROWTIME > '1970-01-02'").tree
    assert tree.sql() == 'l."AMOUNT" + 1.5 > l."PRICE" AND l."ROWTIME" > 86400000'
    assert compiled("ROWTIME IN (big, '1970', ABS(big))").tree.sql() == 'l."ROWTIME" IN (l."BIG", 0, ABS(l."BIG"))'
    total = tree.this.this
    assert [node.meta["type"] for node in (tree, total, total.this)] == ["BOOLEAN", "DECIMAL(12,1)", "INTEGER"]
    assert total.type.sql() == "DECIMAL(12, 1)"
