"""Random input raises no exception in the dashboard. MONKEY_SEEDS=3,4 and MONKEY_STEPS=100 choose other runs."""

import os

import pytest
from support.exploring.monkey import play
from support.exploring.scene import running_scene


@pytest.mark.timeout(1200)
@pytest.mark.parametrize("seed", os.environ.get("MONKEY_SEEDS", "1").split(","))
@pytest.mark.parametrize(("is_wild", "steps"), [(False, 4), (True, 30)], ids=["calm", "wild"])
def test_random_input(tmp_path, is_wild, steps, seed):
    steps = int(os.environ.get("MONKEY_STEPS", steps))
    with running_scene(tmp_path) as scene:
        faults, taken = scene.explore(play, seed, steps, is_wild)
    assert not faults, faults[0]
    assert {"topics", "lag", "messages", "FormScreen"} <= {screen for screen, *_ in taken}
