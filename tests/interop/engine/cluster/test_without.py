"""`cluster health --without` against really stopping the nodes, in random layouts, on both engines.

librdkafka judges: a write with acks=all to every partition, and a change of a setting. `WITHOUT_SEEDS=3,4` runs others.
"""

import os
import random
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from typing import NamedTuple

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from support.clusters.apache import new_apache_node
from support.clusters.real_cluster import running_nodes, start_together
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.common.identifiers import new_cluster_id

NODES = (1, 2, 3, 4, 5)
RACKS = {1: "a", 2: "b", 3: "c", 4: "b", 5: "c"}
SEEDS = [int(seed) for seed in os.environ.get("WITHOUT_SEEDS", "0,1,4,7,9,10,11,12").split(",")]
PATIENCE_S = 15
"""What has not succeeded after this long counts as refused."""

pytestmark = [pytest.mark.timeout(900), pytest.mark.xdist_group("without")]


class Site(NamedTuple):
    """Five voters with their racks. `start` starts a list of nodes together."""

    nodes: dict
    start: Callable

    @property
    def address(self):
        return ",".join(node.address for node in self.nodes.values())

    def admin(self, *words, code=0):
        done = run_command(*words, "-b", self.address)
        assert code in (None, done.code), done.out + done.err
        return done


def start_apache(nodes):
    for node in nodes:
        node.format()
        node.launch()
    wait_until(lambda: all(node.answers() for node in nodes), "Apache Kafka to start", 300)


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def site(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("without")
    own = {node: {"broker.rack": rack, "broker.session.timeout.ms": "9000"} for node, rack in RACKS.items()}
    if request.param == "logctl":
        with running_nodes(folder, len(NODES), settings_of=own) as nodes:
            yield Site(nodes, start_together)
        return
    nodes = {number: new_apache_node(folder / str(number), own[number], heap="256m") for number in NODES}
    cluster_id = new_cluster_id()
    voters = ",".join(f"{number}@{node.host}:{node.controller_port}" for number, node in nodes.items())
    with ExitStack() as at_the_end:
        for number, node in nodes.items():
            node.node_id, node.cluster_id, node.voters = number, cluster_id, voters
            at_the_end.callback(node.kill)
        start_apache(list(nodes.values()))
        yield Site(nodes, start_apache)


def refused_writes(address, topics):
    """Return the number of partitions that refuse a write, by topic."""
    refused = Counter()
    producer = Producer({"bootstrap.servers": address, "acks": "all", "message.timeout.ms": PATIENCE_S * 1000})
    for name, assignment in topics.items():
        for number in range(len(assignment)):
            refused[name] += 1
            producer.produce(
                name, b"x", partition=number, on_delivery=lambda error, sent: error or refused.subtract([sent.topic()])
            )
    assert producer.flush(4 * PATIENCE_S) == 0
    return +refused


def changes_metadata(address, topic):
    entry = ConfigEntry("retention.ms", "86400000", incremental_operation=AlterConfigOpType.SET)
    admin, resource = (
        AdminClient({"bootstrap.servers": address}),
        ConfigResource("topic", topic, incremental_configs=[entry]),
    )
    try:
        admin.incremental_alter_configs([resource], request_timeout=PATIENCE_S)[resource].result()
    except KafkaException:
        return False
    return True


def answer(site, word, *options):
    done = site.admin("cluster", "health", "--without", word, "-o", "json", *options, code=None)
    found = done.json["clusters"][0]["without"]
    assert done.code == (found["verdict"] != "safe"), done.out
    return found


def partitions_of(found, *kinds):
    return sum((Counter(entry["partitions"]) for entry in found["obstacles"] if entry["kind"] in kinds), Counter())


def random_layout(seed):
    """Return each topic's replicas, its min.insync.replicas, a node that is down or None, and a value of --without."""
    rng = random.Random(seed)
    factors = {f"s{seed}-{letter}": rng.choice([1, 2, 3, 3, 4, 4]) for letter in "ab"}
    topics = {name: [rng.sample(NODES, factor) for _ in range(2)] for name, factor in factors.items()}
    minimums = {name: rng.choice([1, 1, 2, 2, 3]) for name in topics}
    word = rng.choice([*map(str, NODES), "rack=a", "rack=b", "rack=c", "4,5", "1,3"])
    return topics, minimums, rng.choice([None, None, None, *NODES]), word


@pytest.mark.parametrize("seed", SEEDS)
def test_the_answer_agrees_with_the_stop(site, seed):
    topics, minimums, down, word = random_layout(seed)
    site.admin("cluster", "health", "lagging-quorum", "missing-brokers", "--wait", "--timeout", "2m")
    for name, assignment in topics.items():
        replicas = ",".join(":".join(map(str, brokers)) for brokers in assignment)
        minimum = f"min.insync.replicas={minimums[name]}"
        site.admin("topic", "create", name, "--replica-assignment", replicas, "--config", minimum, "-y")
    assert not refused_writes(site.address, topics)
    stopped = []
    try:
        if down:
            stopped.append(site.nodes[down])
            stopped[-1].stop()
        before, found = refused_writes(site.address, topics), answer(site, word)
        named = [node for node in NODES if f"rack={RACKS[node]}" == word or str(node) in word.split(",")]
        assert found["nodes"] == named
        for node in {*named} - {down}:
            stopped.append(site.nodes[node])
            stopped[-1].stop()
        keeps_quorum = all(entry["kind"] != "no-majority" for entry in found["obstacles"])
        assert changes_metadata(site.address, min(topics)) == keeps_quorum
        if keeps_quorum:  # otherwise no leader moves, and any partition may fail
            after = refused_writes(site.address, topics)
            assert after - before <= partitions_of(found, "offline", "unwritable") <= after
            assert partitions_of(found, "unwritable") <= after - before
            assert partitions_of(found, "below-minimum") <= before
    finally:
        site.start(stopped)
    site.admin("cluster", "health", "under-replicated", "lagging-quorum", "--wait", "--timeout", "2m")
    later = answer(site, word, "--wait", "--timeout", "2m")["verdict"]
    if found["verdict"] == "never" or down not in named:
        assert later == ("never" if found["verdict"] == "never" else "safe")
    site.admin("topic", "delete", *topics, "-y")
