import pytest
from support.untidy.contents import contents_kept
from support.untidy.restarts import misplaced_leaders

pytestmark = pytest.mark.judges("preferred-leaders")


def test_preferred_replicas_lead_again_after_a_restart(untidy):
    with contents_kept(untidy), untidy.live_clients():
        untidy.stop(3)
        untidy.start(3)
        assert ("orders", 2) in misplaced_leaders(untidy)
        for _ in range(2):
            untidy.play("preferred-leaders")
            assert misplaced_leaders(untidy) == []
