"""Starts and fills the untidy cluster: brokers in the racks a, b and c, with TLS, logins, ACLs and a shared journal.

orders     3 partitions of 3 replicas, each with 50 records that are two days old and 50 new records
scratch    3 partitions of 1 replica, on the brokers 1, 2 and 3, with 10 records each
prices     compacted; 200 keys that are two days old, of which 10 have a newer value
archive    tiered; 4 records of 600 kB, in a segment each
stopped    a group without members, at offset 20 of each partition of orders
lagging    a group with a member that stays at offset 10 of each partition of orders
shop       the application's user, who may write and read those topics in any group
"""

from contextlib import closing, contextmanager

from confluent_kafka import Consumer
from support.untidy.cluster import APPLICATION, TIMEOUT_S, UntidyCluster, new_topic
from support.waiting import wait_until

DAY_MS = 86_400_000
TOPICS = {
    "orders": ([(1, 2, 3), (2, 3, 1), (3, 1, 2)], {}),
    "scratch": ([(1,), (2,), (3,)], {}),
    "prices": ([(2, 3, 1)], {"cleanup.policy": "compact"}),
    "archive": ([(3, 1, 2)], {"remote.storage.enable": "true", "segment.bytes": 1 << 20, "local.retention.bytes": 1}),
}
GROUPS = {"stopped": 20, "lagging": 10}


@contextmanager
def untidy_cluster(engine, home, name="untidy", *, nodes=3, secure=True, filled=True, settings=None):
    """Yield a new cluster. Without `filled` the cluster has only the application's user and the shared journal."""
    cluster = UntidyCluster(engine, home, name, secure)
    with cluster.running(nodes, settings or {}):
        if secure:
            rights = [f"{operation} topic {topic}" for topic in TOPICS for operation in ("read", "write")]
            cluster.add_user(APPLICATION, "read group *", *rights)
        cluster.run("audit", "share", "-y", "--timeout", "2m")
        if not filled:
            yield cluster
            return
        _fill(cluster, nodes)
        with _lagging_member(cluster):
            yield cluster


@contextmanager
def contents_kept(cluster, topics=tuple(TOPICS)):
    """Check at the end that the groups have their offsets, and the topics the last record of each key."""
    latest = {(place[:2], record[0]): (place, record) for place, record in sorted(cluster.records(*topics).items())}
    offsets = [cluster.committed(group) for group in GROUPS]
    yield
    records = cluster.records(*topics)
    assert not (lost := [place for place, record in latest.values() if records.get(place) != record]), lost
    assert [cluster.committed(group) for group in GROUPS] == offsets


def _fill(cluster, nodes):
    topics = [
        new_topic(name, [[broker for broker in ids if broker <= nodes] or [1] for ids in replicas], settings)
        for name, (replicas, settings) in TOPICS.items()
    ]
    cluster.ask("create_topics", topics)
    cluster.settle()
    cluster.write("archive", [(0, f"file-{n}", bytes([n]) * 600_000) for n in range(4)])
    cluster.write("orders", [(n % 3, f"order-{n}", f"old-{n}") for n in range(150)], 2 * DAY_MS)
    cluster.write("orders", [(n % 3, f"order-{n}", f"new-{n}") for n in range(150, 300)])
    cluster.write("scratch", [(n % 3, f"note-{n}", f"text-{n}") for n in range(30)])
    cluster.write("prices", [(0, f"item-{n}", "old") for n in range(200)], 2 * DAY_MS)
    cluster.write("prices", [(0, f"item-{n}", "new") for n in range(10)])
    for group, offset in GROUPS.items():
        cluster.commit(group, "orders", dict.fromkeys(range(3), offset))
    first_segment = cluster.data / f"node-{cluster.partitions()['archive', 0].leader}/archive-0/{0:020}.log"
    wait_until(lambda: not first_segment.exists(), "a segment that is only in tiered storage", TIMEOUT_S)


@contextmanager
def _lagging_member(cluster):
    own = {"group.id": "lagging", "enable.auto.commit": False, "max.poll.interval.ms": DAY_MS}
    with closing(Consumer(cluster.client_settings(APPLICATION) | own)) as consumer:
        consumer.subscribe(["orders"])
        wait_until(lambda: consumer.poll(0.05) and consumer.assignment(), "the lagging member to join", TIMEOUT_S)
        consumer.pause(consumer.assignment())
        cluster.stop_lagging_member = consumer.close
        yield
