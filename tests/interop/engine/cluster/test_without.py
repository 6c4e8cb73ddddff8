"""`cluster health --without` against really stopping the nodes, in random layouts, on both engines.

librdkafka judges: a write with acks=all to every partition, and a change of a setting. `WITHOUT_SEEDS=3,4` runs others.
"""

import os
import random
from collections import Counter

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from support.clusters.apache import apache_cluster
from support.clusters.data_folder import DataFolder
from support.clusters.local_cluster import several_up

NODES = (1, 2, 3, 4, 5)
RACKS = {1: "a", 2: "b", 3: "c", 4: "b", 5: "c"}
SEEDS = [int(seed) for seed in os.environ.get("WITHOUT_SEEDS", "0,1,4,7,9,10,11,12").split(",")]
PATIENCE_S = 15
"""What has not succeeded after this long counts as refused."""

pytestmark = [pytest.mark.timeout(900), pytest.mark.xdist_group("without")]


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def folder(request, tmp_path_factory):
    folder = DataFolder(tmp_path_factory.mktemp("without"))
    is_ours = request.param == "logctl"
    running = several_up(folder.path, {}, 5) if is_ours else apache_cluster(folder.path, {}, nodes=5, heap="256m")
    with running as folder.address:
        try:
            for node, rack in RACKS.items():
                folder.admin("node", "restart", node, "-c", f"broker.rack={rack}", "--data", folder.path, "-y")
            yield folder
        finally:
            folder.manage("down")  # restarted nodes outlive the command that started the cluster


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


def answer(folder, word, *options):
    done = folder.admin("cluster", "health", "--without", word, "-o", "json", *options, code=None)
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
def test_the_answer_agrees_with_the_stop(folder, seed):
    topics, minimums, down, word = random_layout(seed)
    for name, assignment in topics.items():
        replicas = ",".join(":".join(map(str, brokers)) for brokers in assignment)
        minimum = f"min.insync.replicas={minimums[name]}"
        folder.admin("topic", "create", name, "--replica-assignment", replicas, "--config", minimum, "-y")
    assert not refused_writes(folder.address, topics)
    try:
        if down:
            folder.manage("node", "stop", down, "--blocking")
        before, found = refused_writes(folder.address, topics), answer(folder, word)
        named = [node for node in NODES if f"rack={RACKS[node]}" == word or str(node) in word.split(",")]
        assert found["nodes"] == named
        if running := [node for node in named if node != down]:
            folder.manage("node", "stop", *running, "--blocking")
        keeps_quorum = all(entry["kind"] != "no-majority" for entry in found["obstacles"])
        assert changes_metadata(folder.address, min(topics)) == keeps_quorum
        if keeps_quorum:  # otherwise no leader moves, and any partition may fail
            after = refused_writes(folder.address, topics)
            assert after - before <= partitions_of(found, "offline", "unwritable") <= after
            assert partitions_of(found, "unwritable") <= after - before
            assert partitions_of(found, "below-minimum") <= before
    finally:
        folder.manage("up", "--detach", "--timeout", "3m")
    folder.admin("cluster", "health", "under-replicated", "lagging-quorum", "--wait", "--timeout", "2m")
    later = answer(folder, word, "--wait", "--timeout", "2m")["verdict"]
    if found["verdict"] == "never" or down not in named:
        assert later == ("never" if found["verdict"] == "never" else "safe")
    folder.admin("topic", "delete", *topics, "-y")
