"""Scripts are split into statements, which are classified as ad-hoc queries or KSQL."""

from __future__ import annotations

import random

import pytest

from logctl.services.sql.model.ksql.pull_text import pull_query_text
from logctl.services.sql.model.ksql.script import is_adhoc, is_complete, split_statements

ENCLOSED_SEMICOLONS = ["'a;''b'", '"a;""b"', "`a;``b`", "$$a;b$$", "$x$ $$; $x$", r"E'a\';b'", "/* ; /* ; */ ; */ x"]


def test_statements_keep_their_text_and_line():
    script = "-- totals;\r\nSHOW STREAMS;;\r\n\r\n/* a */ SELECT 1 -- one\r\n  + 2 ; DESCRIBE x -- end"
    assert split_statements(script) == [("SHOW STREAMS", 2), ("SELECT 1 -- one\r\n  + 2", 4), ("DESCRIBE x", 5)]


def test_random_scripts_split_into_the_statements_that_they_were_joined_from():
    chance = random.Random(1)
    for _ in range(200):
        words = [*ENCLOSED_SEMICOLONS, "a", "'\\'", "-- it's;\nb", "-", "$1", "é"]
        statements = [" ".join(["SELECT", *chance.choices(words, k=4)]) for _ in range(chance.randrange(4))]
        script = "".join(text + chance.choice([";", " ;\n", "; -- ;\n", ";;"]) for text in statements)
        assert [statement.text for statement in split_statements(script)] == statements


@pytest.mark.parametrize("text", ["", "SELECT 1", "SELECT ';", "SELECT 1 -- ;", "SELECT 1; /* ;", "a; b", "SELECT $$;"])
def test_a_text_without_a_last_semicolon_is_incomplete(text):
    assert not is_complete(text)


def test_a_comment_may_follow_the_last_semicolon():
    assert is_complete("SELECT ';'; -- done\n")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("select 1", True),
        ("/* x */ WITH a AS (SELECT 1) FROM a", True),
        ("(SELECT 1) UNION (SELECT 2)", True),
        ("FROM orders WINDOW session AS (ORDER BY 1)", True),
        ("SELECT 'EMIT CHANGES', emit FROM t -- EMIT CHANGES", True),
        ("SELECT * FROM s emit /* x */ changes LIMIT 1", False),
        ("SELECT * FROM s EMIT FINAL", False),
        ("CREATE TABLE t AS SELECT 1", False),
        ("", False),
    ],
)
def test_an_adhoc_query_is_a_select_without_emit(text, expected):
    assert is_adhoc(text) is expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('SELECT `a``b"c`, address->city, x[1]->`y` FROM `t`', 'SELECT "a`b""c", address.city, x[1]."y" FROM "t"'),
        ("SELECT s->*, MAP('a' := t.x)['a']", """SELECT s.*, KSQL_EXPRESSION('MAP(''a'' := t.x)', "T"."X")['a']"""),
    ],
)
def test_spellings_of_ksql_in_a_pull_query_are_rewritten(text, expected):
    assert pull_query_text(text) == expected


@pytest.mark.parametrize(
    "text",
    [
        "SELECT j->'a', j->0, j->>b, j->lower(p), j->(p), '`a`->b' -- `x`",
        "SELECT list_transform(l, x -> x + 1)",
        "SELECT map(['a'], [f(b := 1)]), CAST(x AS STRUCT(a INT)), sum(x) FILTER (WHERE y = ' = > ')",
    ],
)
def test_the_sql_of_duckdb_stays_as_it_is(text):
    assert pull_query_text(text) == text
