"""Which moves are worth reading the past traffic of the whole cluster."""

import pytest

from logctl.admin.moves.broker_loads import is_small_move

FIGURES = ("replicas", "leaders", "bytes")


@pytest.mark.parametrize("figure", FIGURES)
@pytest.mark.parametrize(
    ("pairs", "is_small"),
    [
        ([(1000, 990), (1000, 1010)], True),
        ([(1000, 989), (1000, 1011)], False),
        ([(1000, 999), (0, 1)], True),
        ([(1000, 1001), (1, 0)], False),
    ],
)
def test_a_small_move_changes_little_and_empties_no_broker(figure, pairs, is_small):
    zeros = {f"{name}_{when}": 0 for name in FIGURES for when in ("before", "after")}
    brokers = [zeros | {f"{figure}_before": before, f"{figure}_after": after} for before, after in pairs]
    assert is_small_move(brokers) == is_small
