"""The forecast of `logdir list`, held against logs that really grow and level off, on both engines."""

from __future__ import annotations

import json
import os
import threading
import time
from itertools import pairwise

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from support.clusters.engines import ENGINES, started
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.admin.log_dirs import describe_log_dirs

pytestmark = pytest.mark.timeout(600)
MIB = 1 << 20
RECORDS_PER_S = 100
LIMITS = {"by-time": {"retention.ms": "110000"}, "by-size": {"retention.bytes": str(10 * MIB)}}
SETTINGS = {"log.retention.check.interval.ms": "2000", "log.initial.task.delay.ms": "0"}


def write_steadily(address, stopped):
    """Write 100 kB a second to each topic. Each record has the time at which it is due."""
    producer, began_s, sent = Producer({"bootstrap.servers": address}), time.time(), 0
    while not stopped.wait(0.1):
        while (due_s := began_s + sent / RECORDS_PER_S) < time.time():
            sent += 1
            for topic in LIMITS:
                producer.produce(topic, os.urandom(1000), timestamp=int(due_s * 1000))
        producer.flush(60)
    producer.close()


@pytest.mark.parametrize("engine", ENGINES)
def test_logs_level_off_where_the_forecast_says(engine, tmp_path):
    with (
        started(engine, tmp_path, SETTINGS) as node,
        open_session(ClusterTarget(bootstrap=node.address), 600) as session,
    ):
        admin, common = AdminClient({"bootstrap.servers": node.address}), {"segment.bytes": str(MIB)}
        common["file.delete.delay.ms"] = "0"
        topics = [NewTopic(name, 1, 1, config=common | limit) for name, limit in LIMITS.items()]
        for future in admin.create_topics(topics).values():
            future.result(60)
        sizes = {topic: [0] for topic in LIMITS}

        def sample():
            """Add the present sizes, and return the fewest deletions that a topic has had."""
            for _, replica in describe_log_dirs(session.cluster, session.deadline).replicas():
                sizes.get(replica.topic, []).append(replica.size_bytes)
            return min(sum(size > later for size, later in pairwise(own)) for own in sizes.values())

        stopped = threading.Event()
        writer = threading.Thread(target=write_steadily, args=(node.address, stopped))
        writer.start()
        try:
            wait_until(lambda: not sample() and sizes["by-time"][-1] > 6.5 * MIB, "over a minute of records", 200)
            [row] = json.loads(run_command("logdir", "list", "-o", "json", "-b", node.address).out)["logdirs"]
            wait_until(lambda: sample() >= 3, "three deletions in each topic", 200)
        finally:
            stopped.set()
            writer.join()
    assert (row["full_in_ms"], row["not_forecast"]) == (None, [])
    forecast, reached = row["used_bytes"] + row["growth_bytes_per_day"], sum(map(max, sizes.values()))
    print(f"{engine}: at {row['used_bytes']:,} B, forecast {forecast:,} B, reached {reached:,} B")
    assert reached > 1.5 * row["used_bytes"]
    assert forecast == pytest.approx(reached, rel=0.08)
