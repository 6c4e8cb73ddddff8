"""How many samples of a group are kept."""

import pytest

from logctl.admin.lag.trend import HISTORY_S, LagPoint, thin


@pytest.mark.parametrize(("step_s", "is_calm", "count"), [(5, True, 48), (15, False, 41), (15, True, 16)])
def test_only_a_calm_group_of_a_large_cluster_keeps_few_samples(step_s, is_calm, count):
    samples = []
    for at_s in range(0, 601, step_s):
        samples.append(LagPoint(at_s, 0, 0))
        thin(samples, HISTORY_S, is_calm=is_calm)
    assert len(samples) == count
    assert [sample.at_s for sample in (samples[0], *samples[-2:])] == [0, 600 - step_s, 600]
