"""A syntax error names the keyword that a query uses as the name of a column."""

import duckdb
import pytest

from logctl.services.sql.model.adhoc.failures import quoting_hints


@pytest.mark.parametrize(
    ("select", "word"),
    [
        ("select max(at) from deliveries", "at"),
        ("select id, at from deliveries order by at limit 1", "at"),
        ("select id from deliveries where End > 1", "End"),
        ("select id from deliveries order id", None),
        ("select id, from deliveries where", None),
    ],
)
def test_a_keyword_gets_a_hint_if_quotes_repair_the_query(select, word):
    expected = [f'{word} is a keyword of SQL; write a column of that name in double quotes: "{word}"'] if word else []
    with duckdb.connect() as database:
        assert quoting_hints(database, select) == expected
