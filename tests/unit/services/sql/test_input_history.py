"""Whether a table that is computed again can lose the part of its rows that came from expired input."""

from types import SimpleNamespace

import pytest

from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.input_history import InputHistory, result_changes

SALES = SimpleNamespace(kind="STREAM", name="SALES", topic="sales")
TOTALS = SimpleNamespace(kind="TABLE", name="TOTALS", topic="TOTALS")
QUERY = QueryDefinition("CTAS_TOTALS", "", (SALES,), TOTALS, {"sales": (0,)}, {"sales": "original"})


@pytest.mark.parametrize(
    ("history", "may_lose"),
    [
        pytest.param(InputHistory("delete", (0,), "original"), False, id="the whole original"),
        pytest.param(InputHistory("delete", (2,), "original"), True, id="an original with expired records"),
        pytest.param(InputHistory("delete", (0,), "copy"), True, id="a copy, whose offsets begin anew"),
        pytest.param(InputHistory("delete", (0,), "copy", keeps_all=True), False, id="a copy without a retention"),
    ],
)
def test_a_table_is_warned_of_input_that_may_have_expired(history, may_lose):
    assert len(list(result_changes(QUERY, {"sales": history}, QUERY))) == may_lose


@pytest.mark.parametrize(
    ("sink", "history", "earlier", "count"),
    [
        pytest.param(TOTALS, InputHistory("delete", (0,), "copy"), None, 0, id="no earlier results"),
        pytest.param(TOTALS, InputHistory("delete", (0,)), QUERY, 0, id="an unknown id"),
        pytest.param(SALES, InputHistory("delete", (0,), "copy"), QUERY, 0, id="a stream"),
        pytest.param(TOTALS, InputHistory("delete", (2,), "copy"), QUERY, 1, id="a known loss is named once"),
        pytest.param(TOTALS, InputHistory("compact", (0,), "copy"), QUERY, 1, id="compaction alone"),
        pytest.param(TOTALS, InputHistory("compact", (2,), "original"), QUERY, 2, id="compaction and a trim"),
    ],
)
def test_each_way_to_lose_input_is_named_only_where_it_applies(sink, history, earlier, count):
    assert len(list(result_changes(QUERY._replace(sink=sink), {"sales": history}, earlier))) == count
