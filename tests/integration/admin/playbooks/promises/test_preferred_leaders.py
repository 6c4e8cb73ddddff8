import pytest
from support.untidy.contents import contents_kept

pytestmark = pytest.mark.judges("preferred-leaders")


def misplaced_leaders(cluster):
    cluster.settle()
    return [name for name, partition in cluster.partitions().items() if partition.leader != partition.replicas[0]]


def test_preferred_replicas_lead_again_after_a_restart(untidy):
    with contents_kept(untidy), untidy.live_clients():
        untidy.stop(3)
        untidy.start(3)
        assert ("orders", 2) in misplaced_leaders(untidy)
        for _ in range(2):
            untidy.play("preferred-leaders")
            assert misplaced_leaders(untidy) == []
