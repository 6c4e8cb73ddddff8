"""What the tests of restarts read from the untidy cluster."""

from contextlib import contextmanager

from support.untidy.contents import contents_kept

from logctl.local import local_nodes


def controller(cluster):
    """Return the quorum's leader. librdkafka cannot describe the quorum."""
    return cluster.run("cluster", "quorum", "-o", "json").json["clusters"][0]["leader"]


def misplaced_leaders(cluster):
    cluster.settle()
    return [name for name, partition in cluster.partitions().items() if partition.leader != partition.replicas[0]]


@contextmanager
def restarts(cluster, count):
    """Check the number of restarted nodes. Yield a list that gets their ids, in the order of their starts."""
    before, restarted = cluster.pids(), []
    yield restarted
    assert cluster.pids().keys() == before.keys()
    nodes = sorted(local_nodes.running_in(cluster.data), key=lambda node: node.started_ms)
    restarted += [node.node_id for node in nodes if node.pid != before[node.node_id]]
    assert len(restarted) == count, restarted


@contextmanager
def rolling_restart(cluster):
    """Check that all nodes restart, the controller last, that nothing is lost, and that the preferred replicas lead."""
    last = controller(cluster)
    with contents_kept(cluster), cluster.live_clients(), restarts(cluster, 3) as order:
        yield
    assert order[-1] == last
    assert misplaced_leaders(cluster) == []
