"""How long the rounds of a health check reuse costly data."""

from __future__ import annotations

import pytest

from logctl.admin.nodes.reuse import Reuse


@pytest.mark.parametrize(("cost_s", "fresh_s"), [(0.01, []), (0.1, [5]), (9.0, [5, 60])])
def test_data_is_reused_in_proportion_to_its_cost(cost_s, fresh_s):
    reuse = Reuse(iter([0.0, 9.0, 10.0, 10.0 + cost_s]).__next__)
    for _ in range(2):
        assert not reuse.is_fresh("lag", 0.0)
        with reuse.reading("lag", 0.0, 100):
            pass
    assert [at_s for at_s in (5, 60, 121) if reuse.is_fresh("lag", at_s)] == fresh_s
