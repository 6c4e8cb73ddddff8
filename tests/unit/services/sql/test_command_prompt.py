"""Completion and history of the SQL prompt, without a terminal."""

from __future__ import annotations

import random
import stat

import pytest

from logctl.cli.sql.completion import completions
from logctl.cli.sql.history import KEPT_STATEMENTS, PrivateHistory


class KnownNames:
    def topics(self):
        return ["_schemas", "order-lines", "orders", "order"]

    def relations(self):
        return [("SALES", "stream"), ("small", "table")]

    def columns(self, name):
        known = {"orders": ["customer", "Cust Id", "group"], "order-lines": ["sku"], "sales": ["CUSTOMER", "cuv"]}
        return [(column, "VARCHAR") for column in known.get(name, ())]


def completed(text: str) -> list[str]:
    """`|` marks the cursor."""
    return [found.text for found in completions(text.replace("|", ""), text.index("|"), KnownNames())]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("sel|", ["select"]),
        ("SELECT 1; Sh|", ["SHOW"]),
        ("SELECT * FROM ord|", ['"order-lines"', "orders", '"order"']),
        ('SELECT * FROM "order-|', ['"order-lines"']),
        ("SELECT * FROM |", ["SALES", "small", '"order-lines"', "orders", '"order"']),
        ("SELECT * FROM _|", ["_schemas"]),
        ("SELECT * FROM latest(orders|", ["orders"]),
        ("SELECT cu| FROM orders", ["customer", '"Cust Id"']),
        ("SELECT cu| FROM latest(orders); SELECT * FROM sales", ["customer", '"Cust Id"']),
        ("SELECT * FROM orders WHERE gro|", ['"group"', "group"]),
        ('SELECT * FROM orders o JOIN "order-lines" l ON l.s|', ["sku"]),
        ("SELECT cu| FROM sales EMIT CHANGES", ["CUSTOMER", "`cuv`"]),
        ("CREATE TABLE t AS SELECT * FROM |", ["SALES", "`small`"]),
        ("CREATE STREAM |", []),
        ("CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='order-|", ["'order-lines'"]),
        ("SELECT * FROM orders WHERE customer = 'cu|", []),
    ],
)
def test_completion(text, expected):
    assert completed(text) == expected


def test_completion_takes_any_text_and_replaces_only_text_before_the_cursor():
    chance = random.Random(1)
    pieces = ["SELECT", " ", "FROM", "orders", "'", '"', "`", "(", ";", "--", "/*", "\n", "latest", ".", "$$", "o"]
    for _ in range(500):
        text = "".join(chance.choices(pieces, k=chance.randrange(8)))
        cursor = chance.randint(0, len(text))
        assert all(0 <= found.replaced <= cursor for found in completions(text, cursor, KnownNames()))


@pytest.fixture
def history_file(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return tmp_path / "logctl" / "sql-history"


def recalled() -> list[str]:
    return list(PrivateHistory().load_history_strings())


def test_the_history_is_private_and_leaves_out_statements_behind_a_blank(history_file):
    history = PrivateHistory()
    history_file.chmod(0o644)
    for statement in ("SELECT\n  'ä';", " SELECT 'secret';", "SHOW TOPICS;"):
        history.store_string(statement)
    assert stat.S_IMODE(history_file.stat().st_mode) == 0o600
    assert recalled() == ["SHOW TOPICS;", "SELECT\n  'ä';"]


def test_a_long_and_damaged_history_is_shortened(history_file):
    history_file.parent.mkdir()
    history_file.write_bytes(b"".join(b'"SELECT %d;"\n' % number for number in range(3000)) + b'"cut \xff\n7\n')
    assert recalled()[0] == "SELECT 2999;"
    assert len(history_file.read_bytes().splitlines()) == KEPT_STATEMENTS - 2


def test_the_prompt_goes_on_without_a_history_that_cannot_be_written(history_file, capsys):
    history_file.mkdir(parents=True)
    PrivateHistory().store_string("SELECT 1;")
    assert capsys.readouterr().err.count("the statement history of the SQL prompt is not saved") == 1
