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
from logctl.services.sql.model.continuous.step_tables import evaluate
from logctl.services.sql.model.database import open_database, quote_name
from logctl.services.sql.model.ksql.functions import FUNCTIONS
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules
from logctl.services.sql.model.ksql.type_rules import decimal_digits

pytestmark = pytest.mark.slow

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
    "ARRAY[id || note, id + note]": ["o1", "o1null"],
    "NOT amount > 9 AND paid OR false": True,
    "ARRAY[note = 'a', note <> 'a', NOT note > 'a', note BETWEEN 'a' AND 'b']": [False, False, True, False],
    "ARRAY[note IN ('a'), note NOT IN ('a'), id NOT IN ('a', NULL), note LIKE 'a']": [False, True, True, None],
    "NOT extras['none'] + 1 > 2": None,
    "ARRAY[SQRT(-1) > weight, weight < SQRT(-1), SQRT(-1) = SQRT(-1)]": [False, False, False],
    "ARRAY[MAP('a' := 1, 'b' := 2)] = ARRAY[MAP('b' := 2, 'a' := 1)]": True,
    "amount IN ('7.00', 1) AND paid IN ('Ye') AND '1.50' IN (1.50) AND ARRAY[amount] IN (ARRAY['7'])": True,
    "STRUCT(a := 1) IN (STRUCT(b := 2), STRUCT(a := '1', b := NULL))": True,
    "placed > CONCAT('2024', '-06') AND GREATEST(placed, '2025') = '2025-01-01T00:00'": True,
    "AS_VALUE('a' LIKE CONCAT('a', '!') ESCAPE '!') IS NULL AND 'a!' LIKE 'a!!' ESCAPE '!'": True,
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
    "MAP(id := 1, note := 2, 'o1' := 3)": {"o1": 3, "null": 2},
    "ARRAY[NULL, 1, '2e1']": [None, 1, 20],
    # A part that fails
    "COALESCE(PARSE_DATE('31.01.2026', 'yyyy-MM-dd'), PARSE_DATE('31.01.2026', 'dd.MM.yyyy'))": date(2026, 1, 31),
    "STRUCT(a := amount / 0, b := CAST(id AS INT), c := 1)": {"A": None, "B": None, "C": 1},
    "CAST(id AS INT) IS NULL AND PARSE_TIME(id, 'HH') IS NULL": True,
    # Lambda functions
    "TRANSFORM(tags, id => UCASE(id) || orders.id)": ["Bo1", "Ao1", "o1", "Bo1"],
    "TRANSFORM(ARRAY[1, 2], x => REDUCE(ARRAY[x, amount], 0, (s, y) => s + x * y))": [8, 18],
    "TRANSFORM(extras, (k, v) => k + k, (k, v) => v * 1.5)": {"xx": Decimal("1.5")},
    "ARRAY[FILTER(tags, t => t > 'a'), FILTER(tags, t => t IS NOT NULL AND t LIKE 'a')]": [["b", "b"], ["a"]],
    "ARRAY[FILTER(extras, (k, v) => v > 1), FILTER(extras, (k, v) => k = 'x')]": [{}, {"x": 1}],
    "ARRAY[TRANSFORM(ARRAY[1, NULL], x => x + 1), FILTER(ARRAY[1], x => note LIKE 'a')]": [None, None],
    "ARRAY[REDUCE(extras, big, (s, k, v) => s - v), REDUCE(SPLIT(note, ','), 5, (s, t) => 0)]": [2**53, 5],
    "TRANSFORM(tags, t => CASE WHEN t = 'a' OR t = 'c' THEN 1 ELSE 0 END)": [0, 1, 0, 0],
    "REDUCE(tags, note, (s, t) => 'x')": None,
    # Casts
    "CAST(ARRAY[1e7, -1.5e-4, 1.25e22, 1e-3, 0e0, LN(0), NULL] AS STRING)": (
        "[1.0E7, -1.5E-4, 1.25E22, 0.001, 0.0, -Infinity, null]"
    ),
    "CAST(STRUCT(a := extras, b := note, c := CAST(-0.5 AS DECIMAL(1, 1))) AS STRING)": "Struct{A={x=1},C=-0.5}",
    "CAST(CAST(placed AS TIME) AS STRING) + CAST(CAST('10:00:00' AS TIME) AS STRING)": "10:30:0510:00",
    "ARRAY[CAST(' Ye' AS BOOLEAN), CAST('1' AS BOOLEAN), CAST(note AS BOOLEAN)]": [True, False, None],
    "ARRAY[CAST('NaN' AS DOUBLE), CAST('1_0' AS DOUBLE), CAST(' 1e1 ' AS DOUBLE)]": [None, None, 10],
    "ARRAY[CAST(1.005e0 AS DECIMAL(5, 2)), CAST(weight AS DECIMAL(1, 0))]": [Decimal("1.01"), 3],
    "ARRAY[CAST('2024-07' AS DATE), CAST('2024-07-01T02+02:00' AS TIMESTAMP)]": [datetime(2024, 7, 1)] * 2,
    "CAST(ARRAY[placed, CAST('2024' AS TIMESTAMP)] AS STRING)": "[2024-07-01 10:30:05.123, 2024-01-01 00:00:00.0]",
    "CAST(0.045e0 AS DECIMAL(2, 2))": Decimal("0.05"),
    "CAST('YQ' AS BYTES) || CAST('Yg==' AS BYTES)": b"ab",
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
    "ARRAY[ROUND(weight / 3, 2), ROUND(1.005e0, 2), ROUND(-1.25e0, 1), ROUND(15e0, -1)]": [0.83, 1.01, -1.2, 20],
    "ARRAY[ROUND(1e300, 20), ROUND(0e0, 1), TRUNC(0.29e0, 2), ROUND(weight, NULL)]": [1e300, 0, 0.29, None],
    "ARRAY[ROUND(-price), ROUND(price, amount - 8), TRUNC(-price, 0), ROUND(price, 5)]": [-12, 10, -12, 12.5],
    "CAST(ARRAY[LOG(1, 2), LOG(0, 2), LOG(-1, NULL), GEO_DISTANCE(91, 0, 0, 0)] AS STRING)": "[NaN, NaN, null, null]",
    "GEO_DISTANCE(0, 0, 0, 90, note) = GEO_DISTANCE(0, 0, 0, 90, LCASE('KM'))": True,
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
    "ARRAY[REPLACE('a.b', '.', ''), REPLACE('ab', '', '-'), REPLACE(id, note, '')]": ["ab", "-a-b-", None],
    r"ARRAY[UCASE('ß'), INITCAP(' a'), CHR('\u00e4'), CHR('a'), CHR(-1)]": ["SS", "A", "ä", None, None],
    "ARRAY[INSTR('aaab', 'aa', 1, 2), INSTR('abab', 'ab', -1), INSTR('abab', 'ab', -2), INSTR(id, 'o', 2)]": [
        2,
        3,
        1,
        0,
    ],
    "ARRAY[ELT(2, id, 'b'), ELT(-1, id), ELT(1), LPAD(id, 2000000000, 'x')]": ["b", None, None, None],
    "ARRAY[FIELD('b', id, 'b'), FIELD(note, note), FIELD(id)]": [2, 0, 0],
    "ARRAY[SPLIT_TO_MAP('a=1,,b,a=2=3,c=', ',', '='), SPLIT_TO_MAP(id, '=', '=')]": [{"a": "2", "c": ""}, None],
    "ARRAY[REGEXP_SPLIT_TO_ARRAY(id, note), REGEXP_SPLIT_TO_ARRAY('axx', 'x*'), SPLIT('', '')]": [None, ["a"], [""]],
    "ARRAY[REGEXP_EXTRACT_ALL('z', id, 1), REGEXP_EXTRACT_ALL('(o)', id, amount - 6)]": [None, ["o"]],
    r"REGEXP_REPLACE(id, '(\d)', CONCAT('<$1', '\$\\>'))": "o<1$\\>",
    # Bytes
    "ARRAY[FROM_BYTES(TO_BYTES('61FFc3a4', 'hex'), 'utf8'), FROM_BYTES(TO_BYTES('ä', 'utf8'), UCASE('ascii'))]": [
        "a\ufffdä",
        "\ufffd\ufffd",
    ],
    "ARRAY[TO_BYTES('ä', 'ascii'), TO_BYTES('abc', 'hex'), TO_BYTES(id, note), TO_BYTES(id, id)]": [b"?", *[None] * 3],
    "ARRAY[ENCODE('0x16a', 'hex', 'base64'), ENCODE('X''6a''', 'hex', 'utf8'), ENCODE('ag', 'base64', 'hex')]": [
        "AWo=",
        "j",
        "6a",
    ],
    "TRANSFORM(ARRAY[TO_BYTES(id, 'utf8')], b => ARRAY[LPAD(b, 3, b), RPAD(b, 1, b), SUBSTRING(b, -1, 5)])": [
        [b"oo1", b"o", b"1"]
    ],
    "TRANSFORM(ARRAY[TO_BYTES(id, 'utf8')], b => CONCAT_WS(b, CONCAT(b, NULL), NULL, b))": [b"o1o1o1"],
    "SPLIT(TO_BYTES('0110110F', 'hex'), TO_BYTES('11', 'hex'))": [b"\x01\x10", b"\x0f"],
    "ARRAY[INT_FROM_BYTES(TO_BYTES('FEFFFFFF', 'hex'), 'little_endian'), INT_FROM_BYTES(TO_BYTES(id, 'utf8'))]": [
        -2,
        None,
    ],
    "DOUBLE_FROM_BYTES(TO_BYTES('3FF8000000000000', 'hex')) + BIGINT_FROM_BYTES(CAST('AAAAAAAAAAI' AS BYTES))": 3.5,
    "UUID(TO_BYTES(MD5(''), 'hex'))": "d41d8cd9-8f00-b204-e980-0998ecf8427e",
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
    """TRANSFORM(ARRAY['$.a', '$.a[1]', '$["b/"]', '$.a[-1]', 'a'], p =>
        EXTRACTJSONFIELD('{"a": ["1.0", 1.50], "b/": null}} rest', p))""": ['["1.0",1.50]', "1.50", "null", None, None],
    "ARRAY[IS_JSON_STRING('[1,]'), IS_JSON_STRING('NaN'), IS_JSON_STRING(''), IS_JSON_STRING(' 1 2')]": [
        *[False] * 3,
        True,
    ],
    """ARRAY[JSON_ITEMS('[1.50, "a", null]'), JSON_ITEMS('{}')]""": [["1.50", '"a"', "null"], None],
    """JSON_RECORDS('{"a": "x", "b": {"c": 1.0}, "d": null}')""": {"a": "x", "b": '{"c":1.0}', "d": "null"},
    """ARRAY[JSON_CONCAT('{"a": 1, "b": 2}', '{"a": 1.0}'), JSON_CONCAT('[1]', '{}', 'null'),
        JSON_CONCAT('1', note)]""": [
        '{"a":1.0,"b":2}',
        "[1,{},null]",
        None,
    ],
    """ARRAY[JSON_ARRAY_CONTAINS('[7]', amount), JSON_ARRAY_CONTAINS('["7", 7.0]', 7),
        JSON_ARRAY_CONTAINS('[null]', NULL), JSON_ARRAY_CONTAINS('[2.50]', weight),
        JSON_ARRAY_CONTAINS('x', 'x')]""": [True, False, True, True, False],
    "TO_JSON_STRING(STRUCT(t := placed, b := TO_BYTES('FF', 'hex'), m := MAP('y' := price, 'x' := NULL), d := 1e7))": (
        '{"B":"/w==","D":1.0E7,"M":{"x":null,"y":12.50},"T":"2024-07-01T10:30:05.123"}'
    ),
    "ARRAY[URL_EXTRACT_HOST('http://a/b c'), URL_EXTRACT_PATH('mailto:a@b'), URL_DECODE_PARAM('%2')]": [None] * 3,
    "ARRAY[URL_EXTRACT_QUERY('/?'), URL_EXTRACT_PARAMETER('/?a&b=1', 'a'), URL_ENCODE_PARAM('*~')]": ["", "", "*%7E"],
    "URL_EXTRACT_PROTOCOL('https://a/') + URL_EXTRACT_HOST('https://u@shop.example:81/x')": "httpsshop.example",
    "ARRAY[URL_EXTRACT_PORT('http://a:81/'), URL_EXTRACT_PORT('http://a/')]": [81, None],
    "URL_EXTRACT_PATH('http://a/b%20c?q') + URL_EXTRACT_QUERY('/b?q=1#f') + URL_EXTRACT_FRAGMENT('/b#f')": "/b cq=1f",
    "ARRAY[URL_EXTRACT_PARAMETER('/?aa=1&a=x%21#f', 'a'), URL_EXTRACT_PARAMETER('/', 'a')]": ["x!", None],
    "URL_ENCODE_PARAM('a b&') + URL_DECODE_PARAM('a+b%26')": "a+b%26a b&",
    # Arrays and maps
    "ARRAY[ARRAY_CONTAINS(tags, 'a'), ARRAY_CONTAINS(tags, 'z'), ARRAY_LENGTH(tags) = 4]": [True, False, True],
    "ARRAY[ARRAY_DISTINCT(tags), ARRAY_REMOVE(tags, 'b')]": [["b", "a", None], ["a", None]],
    "ARRAY[SLICE(tags, NULL, 2), SLICE(tags, 4, NULL), SLICE(tags, 2, 1)]": [["b", "a"], ["b"], []],
    "ARRAY[SLICE(tags, 0, 2), SLICE(tags, 1, 5), SLICE(tags, 1, -1), ARRAY_SORT(tags, id)]": [None] * 4,
    "ARRAY[ARRAY_CONTAINS(tags, NULL), ARRAY_CONTAINS(SPLIT(note, ','), 'a')]": [True, False],
    "ARRAY[ARRAY_UNION(tags, ARRAY['c']), ARRAY_UNION(tags, NULL)]": [["b", "a", None, "c"], None],
    "ARRAY[ARRAY_EXCEPT(tags, ARRAY['a']), ARRAY_INTERSECT(tags, ARRAY[note, 'b'])]": [["b", None], ["b", None]],
    "ARRAY[ARRAY_JOIN(ARRAY[1e7, 1e0], note), ARRAY_JOIN(SLICE(tags, 1, 0), id)]": ["1.0E71.0", ""],
    "ARRAY[GENERATE_SERIES(2, 0), GENERATE_SERIES(1, amount, 4), GENERATE_SERIES(1, 1)]": [[2, 1, 0], [1, 5], [1]],
    "ARRAY[GENERATE_SERIES(1, 2, -1), GENERATE_SERIES(1, 2, 0), GENERATE_SERIES(1, big)]": [None] * 3,
    "ARRAY[MAP_UNION(extras, MAP('x' := 2, 'y' := 3)), MAP_UNION(NULL, extras)]": [{"x": 2, "y": 3}, {"x": 1}],
    "ENTRIES(AS_MAP(ARRAY['b', 'a'], ARRAY[1]), true)": [{"K": "a", "V": None}, {"K": "b", "V": 1}],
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
    "FORMAT_TIMESTAMP(placed, 'EEE, d MMM yy h:mm a XXX z')": "Mon, 1 Jul 24 10:30 AM Z GMT",
    "FORMAT_TIMESTAMP(placed, 'HH:mm X', 'GMT+5:30')": "16:00 +0530",
    "FORMAT_TIMESTAMP(NULL, 'Z')": None,
    "FORMAT_DATE(FROM_DAYS(1), 'dd.MM.') + DATETOSTRING(365, 'yyyy')": "02.01.1971",
    "FORMAT_TIME(CAST(placed AS TIME), 'HH:mm')": "10:30",
    "STRINGTOTIMESTAMP('1970-01-01 01:00', 'yyyy-MM-dd HH:mm', 'Europe/Berlin')": 0,
    "ARRAY[STRINGTOTIMESTAMP('01:00Z', 'HH:mmX'), STRINGTOTIMESTAMP('01:00+01', 'HH:mmX', '+05')]": [3_600_000, 0],
    "PARSE_TIMESTAMP('01/07/2024 10:30:05.123', 'dd/MM/yyyy HH:mm:ss.SSS')": PLACED,
    r"REGEXP_REPLACE('ab, c1', '(?:x)?([(])?(?<w>\p{Alpha}+)[^]\P{Punct}]?', '${w}!')": "ab! c!1",
    r"REGEXP_EXTRACT('\Q&&[\E[\[\p{Lower}&]', 'a&&[b')": "&&[b",
    "PARSE_TIMESTAMP('2024-3-1', 'yyyy-MM-dd') IS NULL": True,
    "PARSE_DATE('2024-07', 'yyyy-MM')": date(2024, 7, 1),
    "PARSE_TIME('10:30 PM', 'hh:mm a')": time(22, 30),
    "STRINGTODATE('1970-01-03', 'yyyy-MM-dd')": 2,
    "ARRAY[PARSE_DATE('03/02/85', 'dd/MM/yy'), PARSE_DATE('1985- 1-34 more', 'yyyy-MM-dd')]": [date(1985, 2, 3)] * 2,
    "PARSE_TIMESTAMP('03/02/85', 'dd/MM/yy')": datetime(2085, 2, 3),
    "ARRAY[PARSE_DATE('2026', 'yyyyMMdd'), PARSE_DATE('2026 01', 'yyyy HH')]": [None, None],
    "ARRAY[STRINGTODATE('1970-02-31', 'yyyy-MM-dd'), STRINGTODATE('1970-2-1', 'yyyy-MM-dd')]": [58, None],
    "ARRAY[PARSE_TIME('10:30', 'hh:mm'), PARSE_TIME('1 10', 'd HH'), PARSE_TIME('25', 'HH')]": [None] * 3,
    "TRANSFORM(ARRAY['2026-10-25 02:30', '2026-03-29 02:30'], t => PARSE_TIMESTAMP(t, 'yyyy-MM-dd HH:mm', 'CET'))": [
        datetime(2026, 10, 25, 0, 30),
        datetime(2026, 3, 29, 1, 30),
    ],
    "PARSE_TIMESTAMP('2024-07-01T03:30:05.123 pdt', 'yyyy-MM-dd''T''HH:mm[:ss.SSS] z')": PLACED,
    "FORMAT_TIMESTAMP(placed, 'YYYY DDD kk S zzz', 'Europe/Berlin')": "2024 183 12 1 CEST",
    "DATESUB(HOURS, 1, FROM_DAYS(5))": date(1970, 1, 5),
    "CONVERT_TZ(placed, 'Europe/Berlin', '-01:00')": PLACED.replace(hour=7),
    "TIMESTAMPSUB(MINUTE, 30, TIMESTAMPADD(DAYS, amount, placed))": PLACED.replace(day=8, minute=0),
    "DATESUB(HOURS, 47, DATEADD(DAYS, 3, FROM_DAYS(0)))": date(1970, 1, 2),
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


@pytest.mark.parametrize(
    ("text", "value", "has_failed"),
    [
        ("COALESCE(CAST(id AS INT), 5)", 5, True),
        ("COALESCE(CAST(note AS INT), 5)", 5, False),
        ("CASE WHEN paid THEN 1 ELSE CAST(id AS INT) END", 1, False),
        ("LEN('try(/*isolated*/') + LEN(id)", 18, False),
        ("CAST(id AS INT)", None, True),
    ],
)
def test_a_row_counts_as_failed_if_a_part_of_an_expression_fails(database, text, value, has_failed):
    query = evaluate("l", {"x": compiled(text)}, [])
    assert database.execute(f"SELECT x, _has_failed FROM ({query})").fetchall() == [(value, has_failed)]


def test_a_filter_finds_the_rows_for_which_a_call_fails(database):
    where = plan("SELECT * FROM orders WHERE PARSE_DATE(id, 'yyyy') IS NULL EMIT CHANGES").where
    assert database.execute(evaluate("l", {}, [], where)).fetchall() == [(True, True)]


@pytest.mark.parametrize(
    "pattern",
    ["yyyyMMddHHmmss", "EEE, d MMM yy hh:mm:ss a", "y-DDD'T''x'kk.mm[.ss]XXX", "EEEE MMMM dd uuuu (K:m:s a) xx"],
)
def test_a_pattern_in_a_column_means_the_same_as_a_literal(database, pattern):
    literal = "'" + pattern.replace("'", "''") + "'"
    texts = [
        computed(database, f"FORMAT_TIMESTAMP(placed, {each}, '+02:00')") for each in (literal, f"TRIM({literal})")
    ]
    assert texts[0] == texts[1]
    text = texts[0].replace("'", "''")
    times = (
        f"ARRAY[PARSE_TIMESTAMP('{text}', {literal}, '+02:00'), PARSE_TIMESTAMP('{text}', TRIM({literal}), '+02:00')]"
    )
    assert computed(database, times) == [PLACED.replace(microsecond=0)] * 2


@pytest.mark.parametrize(
    ("text", "rule", "value", "type_"),
    [
        ("NOT note = 'a'", FormerRule.NULL_COMPARISONS, None, "BOOLEAN"),
        ("CASE WHEN note = 'a' OR price > 0.5 THEN 1 END", None, 1, "INTEGER"),
        ("id || note", FormerRule.NULL_CONCATENATION, None, "VARCHAR"),
        ("CAST(1e10 AS STRING)", FormerRule.DOUBLE_TEXT, "10000000000.0", "VARCHAR"),
        ("ROUND(amount)", FormerRule.ROUNDED_INT, 7, "INTEGER"),
        ("REGEXP_EXTRACT('[a-z]', id)", None, "o", "VARCHAR"),
        (
            "PARSE_TIMESTAMP('2024-3-1 1', 'yyyy-MM-dd HH', '+01')",
            FormerRule.LENIENT_TIMES,
            datetime(2024, 3, 1),
            "TIMESTAMP",
        ),
        ("PARSE_DATE('2024-3-1 7', 'yyyy-MM-dd HH')", FormerRule.LENIENT_TIMES, date(2024, 3, 1), "DATE"),
        ("PARSE_TIME('1:2', 'hh:mm')", FormerRule.LENIENT_TIMES, time(1, 2), "TIME"),
        ("STRINGTODATE('1-2', 'MM-dd')", FormerRule.LENIENT_TIMES, 1, "INTEGER"),
        ("0.5", FormerRule.FRACTION_PRECISION, 0.5, "DECIMAL(1,1)"),
    ],
)
def test_a_query_of_the_first_version_keeps_its_meaning(database, text, rule, value, type_):
    rules = QueryRules(FIRST_VERSION)
    output = plan_query(parse_statement(f"SELECT {text} AS x FROM orders EMIT CHANGES"), RELATIONS, rules).outputs[0]
    assert (database.execute(f"SELECT {output.sql} FROM l").fetchone(), output.type) == ((value,), type_)
    assert rules.kept == {rule} - {None}
    assert (output[:2] == compiled(text)[:2]) == (rule is None)


@pytest.mark.parametrize(("pattern", "former"), [("[a-z&&b]", "o"), ("[1[x]]", None), ("[[:digit:]]", "1")])
def test_a_class_that_java_and_re2_read_differently_is_refused_in_a_new_query(database, pattern, former):
    text, rules = f"REGEXP_EXTRACT('{pattern}', id)", QueryRules(FIRST_VERSION)
    with pytest.raises(UsageError, match="character classes"):
        compiled(text)
    output = plan_query(parse_statement(f"SELECT {text} AS x FROM orders EMIT CHANGES"), RELATIONS, rules).outputs[0]
    assert (database.execute(f"SELECT {output.sql} FROM l").fetchone(), rules.kept) == (
        (former,),
        {FormerRule.RE2_CLASSES},
    )


FORMER_RESULTS = [
    ("ROUND", "ARRAY[ROUND(0.15e0, 1), ROUND(-2.5), ROUND(-2.55, 1), ROUND(-15, -1)]", [0.1, -3, -2.6, -20]),
    ("TRUNC", "TRUNC(0.29e0, 2)", 0.28),
    ("LOG", "LOG(1, 2)", math.inf),
    ("GEO_DISTANCE", "GEO_DISTANCE(91, 0, 91, 0, 'miles')", 0),
    ("ARRAY_CONTAINS", "ARRAY_CONTAINS(tags, note)", False),
    ("ARRAY_JOIN", "ARRAY_JOIN(ARRAY[1e10, 1e0], '-')", "10000000000.0-1.0"),
    ("SLICE", "SLICE(tags, 4, 9)", ["b"]),
    ("UCASE", "UCASE('ß')", "ẞ"),
    ("INITCAP", "INITCAP(' 12 ')", " 12 "),
    ("REPLACE", "REPLACE(id, '', 'x')", "o1"),
    ("INSTR", "INSTR('', '')", 1),
    ("SPLIT", "SPLIT('', '')", []),
    ("REGEXP_EXTRACT_ALL", "REGEXP_EXTRACT_ALL(id, 'x', 1)", []),
    (
        "REGEXP_SPLIT_TO_ARRAY",
        "ARRAY[REGEXP_SPLIT_TO_ARRAY('a,', ',?'), REGEXP_SPLIT_TO_ARRAY(id, note)]",
        [["a", "", ""], None],
    ),
    ("MASK", "MASK(id, 'X', 'yz', '', '-')", "y"),
    ("MASK_LEFT", "MASK_LEFT(id, 1, 'X', 'yz', 'n', '-')", "y1"),
    ("TO_BYTES", "TO_BYTES('F', 'hex')", b"\x0f"),
    ("FROM_BYTES, TO_BYTES", "FROM_BYTES(TO_BYTES('FF', 'hex'), 'utf8')", None),
    ("EXTRACTJSONFIELD", """EXTRACTJSONFIELD('{"a":[1.50]}', '$.a[0]')""", "1.5"),
    ("EXTRACTJSONFIELD", "ARRAY[EXTRACTJSONFIELD('[null]', '$[0]'), EXTRACTJSONFIELD('1 x', '$')]", [None, None]),
    ("IS_JSON_STRING", "IS_JSON_STRING('1 x')", False),
    (
        "JSON_ARRAY_LENGTH, JSON_KEYS",
        "ARRAY[JSON_ARRAY_LENGTH('[1] x'), ARRAY_LENGTH(JSON_KEYS('{} x'))]",
        [None, None],
    ),
    ("TO_JSON_STRING", "TO_JSON_STRING(STRUCT(z := 1, a := placed))", '{"Z":1,"A":"2024-07-01T10:30:05.123"}'),
    ("URL_EXTRACT_HOST", "URL_EXTRACT_HOST('http://a_b/c d')", "a_b"),
    ("URL_EXTRACT_PARAMETER", "URL_EXTRACT_PARAMETER('http://a/?b', 'b')", None),
    ("URL_DECODE_PARAM, URL_ENCODE_PARAM", "ARRAY[URL_ENCODE_PARAM('~'), URL_DECODE_PARAM('%')]", ["~", "%"]),
    ("FORMAT_TIMESTAMP", "FORMAT_TIMESTAMP(placed, 'HH z')", "10 UTC"),
    ("DATESUB", "DATESUB(HOURS, 1, CAST(placed AS DATE))", date(2024, 7, 1)),
    ("CONVERT_TZ", "CONVERT_TZ(FROM_UNIXTIME(1774746000000), 'Europe/Berlin', 'UTC')", datetime(2026, 3, 29)),
    ("CAST(STRING AS BOOLEAN)", "CAST('a%' AS BOOLEAN)", None),
    ("CAST(STRING AS BOOLEAN)", "CAST(ARRAY['1'] AS ARRAY<BOOLEAN>)", [True]),
    ("CAST(STRING AS DOUBLE)", "CAST('inf' AS DOUBLE)", math.inf),
    ("CAST(STRING AS DATE)", "CAST('2024' AS DATE)", None),
    ("CAST(TIME AS STRING)", "CAST(CAST('10:30' AS TIME) AS STRING)", "10:30:00"),
    ("comparisons with NaN", "CASE WHEN SQRT(-1) > weight THEN 1 END", 1),
    ("comparisons of maps", "MAP('a' := 1, 'b' := 2) = MAP('b' := 2, 'a' := 1)", False),
    ("MAP", "MAP(id := 1, 'o1' := 2)", None),
    (None, "PARSE_TIMESTAMP('2026-02-30', 'yyyy-MM-dd')", None),
    (None, "ARRAY[STRINGTODATE('30/02/85', 'dd/MM/yy'), STRINGTODATE('03/02/85', 'dd/MM/yy')]", [None, 42037]),
]


@pytest.mark.parametrize(("names", "text", "value"), FORMER_RESULTS)
def test_a_query_of_the_first_version_keeps_the_results_of_its_functions_and_names_them(database, names, text, value):
    rules = QueryRules(FIRST_VERSION)
    output = plan_query(parse_statement(f"SELECT {text} AS x FROM orders EMIT CHANGES"), RELATIONS, rules).outputs[0]
    results = database.execute(f"SELECT TRY({output.sql}), TRY({compiled(text).sql}) FROM l").fetchone()
    assert results[0] == value != results[1]
    assert names is None or rules.sentences()[-1] == f"{FormerRule.FUNCTIONS.value} {names}."


@pytest.mark.parametrize(("version", "names"), [(1, "ID, CITY, N_7"), (2, "ID_1, CITY, N")])
def test_an_unnamed_field_gets_a_name_that_no_input_has(version, names):
    text = "SELECT STRUCT(id := 1)->id, address->city, STRUCT(n_7 := 1)->n_7, 1 AS 2nd FROM orders EMIT CHANGES"
    columns = plan_query(parse_statement(text), RELATIONS, QueryRules(version)).sink.columns
    assert ", ".join(column.name for column in columns) == f"{names}, 2ND"


def test_random_doubles_are_rounded_and_written_by_their_shortest_digits(database):
    chance = random.Random(6)
    numbers = [Decimal(chance.randrange(-9995, 9999, 5)).scaleb(chance.randint(-9, 9)).normalize() for _ in range(60)]
    doubles = f"ARRAY[{', '.join(f'{number:E}' for number in numbers)}]"
    rounded = [float(Fraction(math.floor(number * 100 + Decimal("0.5")), 100)) for number in numbers]
    assert computed(database, f"TRANSFORM({doubles}, x => ROUND(x, 2))") == rounded
    for number, text in zip(numbers, computed(database, f"CAST({doubles} AS ARRAY<STRING>)"), strict=True):
        assert Decimal(text) == number
        assert re.fullmatch(r"-?\d+\.\d+" if -3 <= number.adjusted() < 7 else r"-?[1-9]\.\d+E-?[1-9]\d*", text)


def test_a_lambda_function_after_grouping_sees_groups_and_aggregates():
    select = "SELECT UCASE(id), TRANSFORM(COLLECT_LIST(note), n => UCASE(n) + UCASE(id)) AS x FROM orders"
    sql = plan(f"{select} GROUP BY UCASE(id) EMIT CHANGES").outputs[1].sql
    assert duckdb.execute(f"SELECT {sql} FROM (SELECT 'O' AS g0, ['a'] AS a0)").fetchone() == (["AO"],)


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
        ("1.5x", "numeric literal is malformed"),
        ("1x", "no column 1X"),
        ("1" * 39, "at most 38 digits"),
        ("1e999", "too large"),
        ("RANDOM(1)", "takes no arguments"),
        ("TRANSFORM(tags, x => UUID())", "inside a lambda"),
        ("NOW()", "UNIX_TIMESTAMP"),
        ("TRANSFORM(extras, t => t)", "(k, v) => key"),
        ("FILTER(tags, t => t)", "FILTER needs a BOOLEAN"),
        ("REDUCE(tags, 0, (s, t) => t)", "REDUCE starts with a value of type INTEGER"),
        ("UCASE(t => t)", "lambda function (=>) in this place"),
        ("amount IN ('seven')", "'seven' is not a value of type INTEGER"),
        ("TO_BYTES(id, 'utf16')", "encoding 'utf16'"),
        ("read_text('x')", "function READ_TEXT is not"),
        ("UPPER(id)", "Did you mean the function UCASE?"),
        ("UCASE(amount)", "UCASE does not take the argument types (INTEGER). Write UCASE(STRING)."),
        ("UCASE(*)", "(*) in this place"),
        ("ARRAY_CONTAINS(tags, 1)", "types STRING and INTEGER"),
        ("TIMESTAMPTOSTRING(ROWTIME, 'HH', note)", "in single quotes"),
        ("TIMESTAMPTOSTRING(ROWTIME, 'ww')", "unsupported part ww"),
        ("TIMESTAMPTOSTRING(ROWTIME, 'HH', 'Mars/Base')", "'Mars/Base' is unknown"),
        ("REGEXP_EXTRACT('a(?=b)', id)", "regular expression is not valid"),
        ("REGEXP_REPLACE(id, 'a', '$1')", "no capture group 1"),
        ("EXTRACTJSONFIELD(note, '$..a')", "JSON path"),
        ("(" * 1000 + "1" + ")" * 1000, "nests more than"),
        ("NOT " * 1000 + "paid", "nests more than"),
        ("1" + " + 1" * 1100, "chains more than"),
        ("ARRAY[" + "PARSE_TIMESTAMP(id, note), " * 300 + "placed]", "too large"),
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
    assert computed(database, "SUBSTRING(id, LEN(" * 14 + "id" + "))" * 14) == "o1"


def test_the_tree_has_resolved_names_and_a_type_on_each_value():
    tree = compiled("amount + 1.5 > price AND ROWTIME > '1970-01-02'").tree
    assert tree.sql() == 'l."AMOUNT" + 1.5 > l."PRICE" AND l."ROWTIME" > 86400000'
    assert compiled("ROWTIME IN (big, '1970', ABS(big))").tree.sql() == 'l."ROWTIME" IN (l."BIG", 0, ABS(l."BIG"))'
    total = tree.this.this
    assert [node.meta["type"] for node in (tree, total, total.this)] == ["BOOLEAN", "DECIMAL(12,1)", "INTEGER"]
    assert total.type.sql() == "DECIMAL(12, 1)"
