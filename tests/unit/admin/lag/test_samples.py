"""Which partitions a sample has, and which waits between two samples can become a group's habit."""

import math
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag import monitor
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.samples import add_sample


def after_wait(wait_s, owners, offset):
    """Return the evidence of a group that moves from offset 10 to `offset`, of 1000. `owners`: before and after."""
    evidence = None
    for at_s, owner, committed in ((0.0, owners[0], 10), (wait_s, owners[1], offset)):
        member = SimpleNamespace(member_id=owner) if owner else None
        group = SimpleNamespace(name="g", members=[member] if member else [], is_rebalancing=False)
        lag = GroupLag(group, (PartitionLag("t", 0, committed, -1, "", 0, 1000, 1000, member),))
        evidence = evidence or LagEvidence(lag, 0.0)
        add_sample(evidence, at_s, round(at_s * 1000), lag)
    return evidence


@pytest.mark.parametrize(
    ("wait_s", "owners", "offset", "is_habit", "is_replaced"),
    [
        (PATIENCE_S, ("a", "a"), 1000, True, False),
        (PATIENCE_S, ("a", "b"), 1000, False, True),
        (PATIENCE_S - 1, ("a", "b"), 1000, True, False),
        (PATIENCE_S, ("a", "a"), 11, False, False),
        (PATIENCE_S, (None, "a"), 11, True, False),
        (PATIENCE_S, (None, None), 11, False, False),
    ],
)
def test_a_long_wait_is_a_habit_if_its_owner_clears_the_backlog_or_a_run_begins(
    wait_s, owners, offset, is_habit, is_replaced
):
    evidence = after_wait(wait_s, owners, offset)
    assert (bool(evidence.long_waits), evidence.replaced_s > -math.inf) == (is_habit, is_replaced)


def test_a_sample_has_only_the_selected_partitions_and_their_groups(monkeypatch):
    def reading(*places):
        return GroupLag(None, tuple(PartitionLag(*place, 0, -1, "", 0, 0, 0, None) for place in places))

    groups = [reading(("some", 0), ("some", 1), ("all", 1)), reading(("some", 1))]
    fix_results(monkeypatch, monitor, with_whole_topics=SimpleNamespace(groups=groups))
    selected = monitor.LagMonitor(None, topics={"some": [0], "all": None})._selected_lags(None, None, None)
    assert selected == [reading(("some", 0), ("all", 1))]
