"""Apache Kafka is backed up to an S3 server under traffic, and restored into both engines, with kills both ways."""

from __future__ import annotations

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from support.allowances import NO_LOGINS
from support.clients import PATIENCE_S
from support.clients.backups import commit, read_topic, run_killed, write_transactions
from support.clusters.engines import ENGINES, started
from support.clusters.seaweed import KEY_ID, SECRET_KEY, running_seaweed
from support.fixtures.cli import run_in_process

from logctl.tier import names

TOPICS = {
    "plain": "retention.ms=-1",
    "compacted": "cleanup.policy=compact",
    "stamped": "message.timestamp.type=LogAppendTime",
}


def logctl(node, *arguments):
    done = run_in_process(*arguments, bootstrap=node.address)
    assert done.code == 0, done
    return done.out + done.err


def write_until(address, stopped):
    producer = Producer({"bootstrap.servers": address, "compression.type": "zstd", "enable.idempotence": True})
    for number, topic in enumerate(itertools.cycle(TOPICS)):
        producer.produce(topic, b"value %d" % number, b"%d" % (number % 50), headers={"number": str(number)})
        if stopped.wait(0.002):
            break
    assert producer.flush(PATIENCE_S) == 0


def contents(node):
    return [read_topic(node.address, topic) for topic in TOPICS], read_topic(node.address, "plain", "readers")


@pytest.mark.java
def test_a_cluster_comes_back_from_a_bucket(tmp_path_factory, monkeypatch):
    folder, stopped = tmp_path_factory.mktemp, threading.Event()
    monkeypatch.setenv("BUCKET_KEY", KEY_ID)
    monkeypatch.setenv("BUCKET_SECRET", SECRET_KEY)
    with running_seaweed(folder("s3")) as bucket:
        store = ["--store", bucket.url("backups"), "--store-config", f"{names.S3_KEY_ID}=env:BUCKET_KEY"]
        store += ["--store-config", f"{names.S3_SECRET_KEY}=env:BUCKET_SECRET"]
        with started("apache", folder("source")) as source, ThreadPoolExecutor(1) as pool:
            for topic, setting in TOPICS.items():
                logctl(source, "topic", "create", topic, "--partitions", "3", "--config", setting)
            logctl(source, "quota", "set", NO_LOGINS, "--user", "alice", "producer_byte_rate=1MiB")
            traffic = pool.submit(write_until, source.address, stopped)
            try:
                for _ in range(3):
                    write_transactions(source.address, "plain")
                    logctl(source, "backup", "create", *store)
                run_killed(source.address, "logctl.tier.cloud_store:CloudStore.put", 1, "backup", "create", *store)
            finally:
                stopped.set()
            traffic.result()
            commit(source.address, "readers", "plain", 30)
            logctl(source, "backup", "create", *store)
            wanted = contents(source)
        assert "noncurrent versions" in logctl(source, "backup", "prune", *store, "--older-than", "1ms", "-y")
        logctl(source, "backup", "verify", *store)
        for engine in ENGINES:
            with started(engine, folder(engine)) as target:
                restore = "backup", "restore", *store, "--quotas", "-y"
                run_killed(target.address, "logctl.admin.restoring.writer:PartitionAppender.flush", 5, *restore)
                logctl(target, *restore)
                assert contents(target) == wanted
                assert "alice" in logctl(target, "quota", "list")
