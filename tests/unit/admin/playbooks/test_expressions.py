"""Which failures of an expression are final, and how values appear in text."""

from __future__ import annotations

import pytest

from logctl.admin.expressions.expressions import FaultyExpression, expression, shown, shown_lines
from logctl.common.errors import OperationFailed

VARIABLES = {"lags": [{"group": "g", "records": 1}], "field": "recrods", "remedy": {"arguments": {}}}


@pytest.mark.parametrize(
    ("text", "is_final"),
    [
        ("lags[0].recrods", True),
        ("lags[0]['recrods']", True),
        ("lags[0][field]", True),
        ("lags[0]['rec' + 'rods']", True),
        ("lags.map(g, {'n': g.records})[0]['m']", True),
        ("lags[1].records", False),
        ("{'a': 1}[lags[0].group]", False),
        ("remedy.arguments['topic']", False),
    ],
)
def test_a_missing_field_is_final_but_a_missing_entry_is_not(text: str, is_final: bool) -> None:
    with pytest.raises(OperationFailed) as caught:
        expression(text).value(VARIABLES)
    assert isinstance(caught.value, FaultyExpression) == is_final


def test_nested_values_are_shown_as_json() -> None:
    readers = [[], [{"running": False, "lag": None}]]
    assert shown(readers) == '[[], [{"lag": null, "running": false}]]'
    assert shown_lines(readers) == '[]\n[{"lag": null, "running": false}]'
    assert shown(["a", 1, True, None]) == "a, 1, true, null"


def test_a_null_operand_is_named() -> None:
    with pytest.raises(OperationFailed, match="`records` is null for quiet") as caught:
        expression("lags.all(g, g.records < 9)").truth({"lags": [{"group": "quiet", "records": None}]})
    assert not isinstance(caught.value, FaultyExpression)
