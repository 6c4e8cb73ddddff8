"""erase-key, and the compaction of replicas that are stopped or slow."""

import os
from contextlib import closing

import pytest
from confluent_kafka import Producer, admin
from support.untidy.cluster import TIMEOUT_S

KEY, VALUE = "customer-4711", "Rosenweg 12"
REPLICAS = [(1, 2, 3), (2, 3, 1), (1, 3, 2)]
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1.0"}
CLEANER_RATE = "log.cleaner.io.max.bytes.per.second"


def fill(cluster, topic):
    """Partitions 0 and 1 hold the key, the first also in an aborted transaction. Returns the other records."""
    cluster.create_topic(topic, REPLICAS, COMPACTED)
    others = [(n % 3, f"other-{n}", os.urandom(2000).hex()) for n in range(300)]
    cluster.write(topic, [(0, KEY, VALUE), *others, (0, KEY, VALUE), (1, KEY, VALUE)])
    with closing(Producer(cluster.client_settings() | {"transactional.id": topic})) as producer:
        producer.init_transactions(TIMEOUT_S)
        producer.begin_transaction()
        producer.produce(topic, VALUE, KEY, 0)
        assert producer.flush(TIMEOUT_S) == 0
        producer.abort_transaction(TIMEOUT_S)
    return {(key.encode(), value.encode()) for _, key, value in others}


def holders(cluster, topic):
    """Return the nodes with the value in a log segment."""
    segments = list(cluster.data.glob(f"node-*/{topic}-*/*.log"))
    assert len({path.parent for path in segments}) == 9
    return sorted({path.parent.parent.name for path in segments if VALUE.encode() in path.read_bytes()})


def erase(cluster, topic, *options, **parameters):
    return cluster.play("erase-key", *options, **{"topic": topic, "key": KEY} | parameters)


def set_cleaner_rate(cluster, broker, bytes_per_s):
    entry = admin.ConfigEntry(CLEANER_RATE, str(bytes_per_s), incremental_operation=admin.AlterConfigOpType.SET)
    cluster.ask("incremental_alter_configs", [admin.ConfigResource("broker", str(broker), incremental_configs=[entry])])


@pytest.mark.judges("erase-key")
def test_a_key_is_erased_only_when_the_stopped_and_the_slow_follower_are_repaired(new_untidy, tmp_path):
    cluster = new_untidy(filled=False)
    others, settings = fill(cluster, "profiles"), cluster.topic_settings("profiles")
    (store := tmp_path / "store").mkdir()
    cluster.run("context", "set", cluster.name, "--backup-store", store)
    cluster.run("backup", "create", "--topic", "profiles", "-y")
    assert "has a record of this key" in erase(cluster, "profiles", key="customer-471", code=1).err
    erase(cluster, "profiles", key="customer-471", if_exists="true")

    cluster.stop(3)
    cluster.await_fenced(3)
    assert "down" in cluster.run("compact", "status", "profiles").out
    assert "the replica is down" in cluster.run("compact", "trigger", "profiles", "--dry-run", code=5).err
    assert "broker 3 may still hold the key" in erase(cluster, "profiles", code=4).err
    assert holders(cluster, "profiles") == ["node-3"]
    cluster.start(3)
    cluster.await_in_sync()
    report = cluster.run("playbook", "resume", "last", "-p", f"key={KEY}", "-y").err
    assert holders(cluster, "profiles") == []
    assert all(trace in report for trace in ("in the tombstone", "*.deleted", "1 backup point"))
    with cluster.live_clients("profiles"):
        erase(cluster, "profiles", key=KEY.encode().hex(), key_format="hex")
    assert others <= set(cluster.records("profiles").values())
    assert cluster.topic_settings("profiles") == settings

    fill(cluster, "addresses")
    set_cleaner_rate(cluster, 3, 1000)
    cluster.settle()
    assert "broker 3 still serves a value" in erase(cluster, "addresses", "--timeout", "8s", code=4).err
    assert holders(cluster, "addresses") == ["node-3"]
    set_cleaner_rate(cluster, 3, 10**9)
    cluster.kill(3)  # Apache Kafka applies the rate, or stops, only after the cleaner's pause
    cluster.await_fenced(3)
    cluster.start(3)
    cluster.await_in_sync()
    with cluster.live_clients("addresses"):
        erase(cluster, "addresses")
    assert holders(cluster, "addresses") == []

    kept = [path for folder in ("state", "config") for path in (tmp_path / folder).rglob("*") if path.is_file()]
    kept += cluster.data.glob("node-1/*logctl*/*.log")
    assert any(b"erase a key from topic" in path.read_bytes() for path in kept)
    assert not [path for path in kept for form in (KEY, KEY.encode().hex()) if form.encode() in path.read_bytes()]


@pytest.mark.clusters("apache")
def test_the_right_to_write_markers_is_needed_to_close_segments_but_not_to_erase(new_untidy, tmp_path):
    cluster = new_untidy(nodes=1, filled=False)
    cluster.create_topic("profiles", [(1,)], COMPACTED)
    cluster.write("profiles", [(0, KEY, VALUE)])
    cluster.add_user("clerk", "all topic profiles")
    login = (cluster.data / "tls" / "admin.properties").read_text().replace('username="admin"', 'username="clerk"')
    (file := tmp_path / "clerk.properties").write_text(login)
    file.chmod(0o600)
    as_clerk, preview = ("--command-config", file), ("compact", "trigger", "profiles", "--dry-run")
    assert "transaction marker" not in cluster.run(*preview).out
    assert "transaction marker" in cluster.run(*preview, "--close-segments").out
    assert "transactional ids" in cluster.run(*preview, "--close-segments", *as_clerk, code=8).err
    erase(cluster, "profiles", *as_clerk)
    assert {value for _, value in cluster.records("profiles").values()} == {None}
