"""The tables of a preview in a narrow panel."""

from __future__ import annotations

import pytest

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.preview import preview
from logctl.admin.changes.snapshot import Resource
from logctl.tui.dialogs.preview_text import detail_blocks


@pytest.mark.parametrize("width", [60, 74])
def test_long_names_are_shortened_and_stay_apart(width):
    places = [f"com.acme.payments.settlement.eu-west-1.transactions.authorized.v{version}-0" for version in (1, 2)]
    before, after = ({"offsets": dict.fromkeys(places, offset)} for offset in (100, 0))
    plan = Plan("reset", (Change(Resource("group", "settlement-reconciler-eu-west-1"), before, after),))
    _, table, _ = detail_blocks(preview(plan), width)
    lines = ["".join(text for text, _ in line) for line in table]
    assert {len(line) for line in lines} == {width}
    assert [line.split()[1][-2:] for line in lines[1:]] == ["v1", "v2"]
