"""The playbooks that add, remove and replace a broker."""

from collections import Counter

import pytest
from support.untidy.contents import contents_kept


def placement(cluster):
    cluster.settle()
    return {place: partition.replicas for place, partition in cluster.partitions().items()}


def voters(cluster):
    nodes = cluster.run("cluster", "quorum", "-o", "json").json["clusters"][0]["replicas"]
    return sorted(node["id"] for node in nodes if node["role"] != "observer")


def registered(cluster):
    return [node["id"] for node in cluster.run("node", "list", "-o", "json").json["nodes"]]


@pytest.mark.judges("add-broker-and-rebalance", "drain-and-decommission")
def test_a_broker_gets_its_share_and_leaves_again(new_untidy):
    cluster, node = new_untidy(nodes=4), 4
    cluster.create_topic("singles", [(1,)] * 8)
    with contents_kept(cluster), cluster.live_clients("orders", "singles"):
        cluster.play("add-broker-and-rebalance", node=node)
        filled = placement(cluster)
        replicas = Counter(broker for brokers in filled.values() for broker in brokers)
        assert replicas[node] >= replicas[1] - 1  # the brokers of one rack
        assert [node] in filled.values()
        assert all(partition.leader == partition.replicas[0] for partition in cluster.partitions().values())
        cluster.play("add-broker-and-rebalance", node=node)
        assert placement(cluster) == filled

        cluster.play("drain-and-decommission", node=44, code=1)
        cluster.play("replace-dead-broker", dead=33, new=node, code=1)
        for _ in range(2):
            cluster.play("drain-and-decommission", node=node, data=cluster.data)
            assert registered(cluster) == sorted(cluster.pids()) == [1, 2, 3]
            drained = placement(cluster)
            assert all(len({*drained[place]} - {node}) == len(brokers) for place, brokers in filled.items())
    assert cluster.topic_settings("singles")["min.insync.replicas"] == "2"


@pytest.mark.judges("replace-dead-broker")
def test_a_spare_controller_replaces_a_dead_voter(new_untidy):
    cluster = new_untidy(nodes=4)
    with contents_kept(cluster, ("orders", "prices", "archive")), cluster.live_clients():
        cluster.stop(3)
        cluster.await_fenced(3)
        replace = {"dead": 3, "new": 4, "allow": "racks"}
        cluster.play("replace-dead-broker", **replace, code=4)
        assert [place for place, brokers in placement(cluster).items() if 3 in brokers] == [("scratch", 2)]
        cluster.ask("delete_topics", ["scratch"])
        cluster.settle()
        cluster.play("replace-dead-broker", **replace)
        assert (registered(cluster), voters(cluster)) == ([1, 2, 4], [1, 2, 4])


@pytest.mark.clusters("logctl")  # `node join` cannot add a voter to Apache Kafka
def test_a_dead_voter_with_the_only_replica_of_a_partition_is_replaced(new_untidy):
    cluster = new_untidy()
    observer = cluster.add_broker("c")
    cluster.play("replace-dead-broker", dead=3, new=observer, code=1)
    with contents_kept(cluster, ("orders", "prices", "archive")), cluster.live_clients():
        cluster.kill(3)
        cluster.await_fenced(3)
        before = placement(cluster)
        assert "--voter" in cluster.play("replace-dead-broker", dead=3, new=observer, code=1).err
        new = cluster.add_broker("c", voter=True)
        cluster.play("replace-dead-broker", dead=33, new=new, code=1)
        assert placement(cluster) == before

        repaired = {place: [new if broker == 3 else broker for broker in ids] for place, ids in before.items()}
        for code in (4, 1):
            assert "scratch:2" in cluster.play("replace-dead-broker", dead=3, new=new, code=code).err
            assert placement(cluster) == repaired | {("scratch", 2): [3]}

        cluster.ask("delete_topics", ["scratch"])
        cluster.settle()
        for _ in range(2):
            cluster.play("replace-dead-broker", dead=3, new=new)
            assert (registered(cluster), voters(cluster)) == ([1, 2, observer, new], [1, 2, new])
        assert all({*partition.isrs} == {*partition.replicas} for partition in cluster.partitions().values())


@pytest.mark.clusters("logctl")
def test_a_resumed_replacement_moves_the_partitions_that_have_a_leader_again(new_untidy):
    cluster = new_untidy()
    new = cluster.add_broker("c")
    cluster.stop(3)
    cluster.await_fenced(3)
    cluster.play("replace-dead-broker", dead=3, new=new, fewer_voters="true", code=4)
    cluster.start(3)
    cluster.await_in_sync()
    cluster.run("playbook", "resume", "last", "-y")
    assert placement(cluster)["scratch", 2] == [new]
    assert voters(cluster) == [1, 2]
