"""`metrics show` on every cluster: its values are those of the shell's other commands."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer
from support.clients.committed import Committed
from support.clients.scrape import Scrape
from support.clusters.engine_matrix import ONE_NODE, OURS3, MatrixCluster, only
from support.command_runner import CommandResult
from support.waiting import wait_until

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.producer import Producer as OwnProducer
from logctl.client.routing import Cluster
from logctl.common.metrics.exposition import render
from logctl.services.exporter.model.scope import ExportScope, name_filter, parts_without
from logctl.services.exporter.server.exporter import ClusterExporter
from logctl.services.exporter.server.reading import ClusterReader
from logctl.wire.records import NewRecord

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]

BEGAN_MS = 1_700_000_000_000
ODD = 'a "b" \\n\\\n %s{é},'


class Orders:
    """A topic with three partitions, and a name that begins the names of its groups."""

    def __init__(self, cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
        self.cluster, self.logctl, self.topic = cluster, logctl, fresh("orders")
        self.group = f"{self.topic}-billing"
        self.create()

    def create(self, *settings: str) -> None:
        options = [word for setting in ("retention.ms=-1", *settings) for word in ("--config", setting)]
        self.logctl("topic", "create", self.topic, "--partitions", "3", *options)

    def produce(self, count: int, began_ms: int = BEGAN_MS) -> None:
        """Records a second apart, in each partition."""
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True})
        for number in range(3 * count):
            producer.produce(self.topic, "value", "key", number % 3, timestamp=began_ms + number // 3 * 1000)
        assert producer.flush(60) == 0

    def commit(self, offsets: dict[int, int], group: str = "") -> None:
        Committed(self.cluster.bootstrap, group or self.group).put(self.topic, offsets)

    def show(self, *options: str) -> Scrape:
        filters = "--topic-filter", f"^{self.topic}$", "--group-filter", f"^{self.topic}-"
        return Scrape(self.logctl("metrics", "show", *filters, *options).out)

    def reader(self, fetch_limit: int | None = None) -> ClusterReader:
        target = ClusterTarget(self.cluster.bootstrap)
        filters = name_filter("topic", [f"^{self.topic}$"]), name_filter("group", [f"^{self.topic}-"])
        scope = ExportScope(*filters, parts_without(["health"]), fetch_limit)
        return ClusterReader(resolve_connection(target), target, scope)

    def lag(self) -> dict:
        return self.logctl("group", "lag", self.group, "-o", "json").json["groups"][0]


@pytest.fixture
def orders(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> Orders:
    return Orders(cluster, logctl, fresh)


def by_partition(metrics: Scrape, name: str) -> dict[int, float]:
    return {int(sample.labels["partition"]): sample.value for sample in metrics.select(name)}


def unread_since_ms(metrics: Scrape) -> dict[int, int]:
    """The timestamps of the oldest unread records, to the second."""
    now_s = sum(metrics.value(f"logctl_exporter_reading_{name}_seconds") for name in ("timestamp", "duration"))
    ages_s = by_partition(metrics, "logctl_consumergroup_lag_seconds")
    return {number: round(now_s - age_s) * 1000 for number, age_s in ages_s.items() if age_s}


def test_offsets_lag_and_sizes_equal_those_of_the_shell(orders: Orders, logctl: Logctl) -> None:
    orders.produce(10)
    orders.commit({0: 4, 1: 10})
    metrics, lag = orders.show("--skip", "health"), orders.lag()
    assert metrics.value("kafka_brokers") == len(metrics.select("kafka_broker_info")) == orders.cluster.nodes
    assert [sample.labels for sample in metrics.select("kafka_topic_partitions")] == [{"topic": orders.topic}]
    assert by_partition(metrics, "kafka_topic_partition_current_offset") == {0: 10, 1: 10, 2: 10}
    assert by_partition(metrics, "kafka_topic_partition_oldest_offset") == {0: 0, 1: 0, 2: 0}
    assert by_partition(metrics, "kafka_consumergroup_current_offset") == {0: 4, 1: 10}
    shown = {row["partition"]: row["lag"] for row in lag["partitions"]}
    assert (by_partition(metrics, "kafka_consumergroup_lag"), shown) == ({0: 6, 1: 0}, {0: 6, 1: 0, 2: None})
    assert metrics.value("kafka_consumergroup_lag_sum") == lag["total_lag"]
    assert metrics.value("kafka_consumergroup_current_offset_sum") == 14
    assert metrics.value("logctl_consumergroup_state", state=lag["state"], type=lag["type"]) == 1
    assert unread_since_ms(metrics) == {0: BEGAN_MS + 4000}
    assert metrics.value("logctl_consumergroup_max_lag_seconds") == metrics.total("logctl_consumergroup_lag_seconds")
    [size] = logctl("topic", "size", orders.topic, "-o", "json").json["topics"]
    assert metrics.value("logctl_topic_size_bytes") == size["leader_size_bytes"] > 0
    assert metrics.total("logctl_topic_partition_size_bytes") == size["leader_size_bytes"]
    assert metrics.value("logctl_topic_all_replicas_size_bytes") == size["size_bytes"]


@ONE_NODE
def test_repeated_filters_are_combined(orders: Orders, logctl: Logctl) -> None:
    names = [f"{orders.topic}-{letter}" for letter in "abcd"]
    logctl("topic", "create", *names, "--partitions", "1")
    for name in names:
        Committed(orders.cluster.bootstrap, name).put(name, {0: 0})
    patterns = [("filter", f"^{name}$") for name in names] + [("exclude", "-c$"), ("exclude", "-d$")]
    options = [f"--{noun}-{kind}={pattern}" for noun in ("topic", "group") for kind, pattern in patterns]
    metrics = Scrape(logctl("metrics", "show", "--skip", "health,sizes", *options).out)
    assert [sample.labels["topic"] for sample in metrics.select("kafka_topic_partitions")] == names[:2]
    assert [sample.labels["consumergroup"] for sample in metrics.select("kafka_consumergroup_members")] == names[:2]


@ONE_NODE
def test_an_unread_record_without_a_timestamp_is_counted(orders: Orders) -> None:
    with Client(parse_addresses(orders.cluster.bootstrap)) as client:
        producer = OwnProducer(Cluster(client), orders.topic, ProduceOptions(timeout_s=60), lambda: -1)
        producer.open(Deadline(60))
        producer.add(NewRecord(None, b"value"), 1, 0)
        producer.flush()
    orders.produce(1)
    orders.commit({0: 0, 1: 0})
    metrics = orders.show("--skip", "health,sizes")
    assert unread_since_ms(metrics) == {1: BEGAN_MS}
    assert metrics.value("logctl_consumergroup_partitions_without_timestamp", topic=orders.topic) == 1


@ONE_NODE
def test_findings_equal_those_of_cluster_health(orders: Orders, logctl: Logctl) -> None:
    metrics = orders.show()
    code = 0 if metrics.value("logctl_health_verdict", verdict="healthy") else 1
    [health] = logctl("cluster", "health", "-o", "json", code=code).json["clusters"]
    assert metrics.value("logctl_health_verdict", verdict=health["verdict"]) == 1
    assert {sample.labels["check"] for sample in metrics.select("logctl_health_findings")} == set(health["checks"])
    listed = [row.value for row in metrics.select("logctl_health_finding") if row.labels["check"] in health["checks"]]
    assert metrics.total("logctl_health_findings") == sum(listed) == len(health["findings"])


@ONE_NODE
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_group_without_commits_has_members_and_no_lag_and_names_stay_text(orders: Orders, protocol: str) -> None:
    orders.group += ODD
    settings = {"group.id": orders.group, "client.id": ODD, "group.protocol": protocol, "enable.auto.commit": False}
    with closing(Consumer({"bootstrap.servers": orders.cluster.bootstrap, **settings})) as consumer:
        consumer.subscribe([orders.topic])
        wait_until(lambda: consumer.poll(0.05) is None and len(consumer.assignment()) == 3, "the assignment")
        metrics = orders.show("--skip", "health,sizes")
    assert metrics.value("kafka_consumergroup_members", consumergroup=orders.group) == 1
    assert metrics.value("logctl_consumergroup_state", type=protocol) == 1
    assert metrics.value("logctl_consumergroup_client_members", client_id=ODD) == 1
    assert not [name for name in metrics.kinds if "lag" in name]
    wait_until(lambda: orders.lag()["state"] == "Empty", "the member to leave")
    orders.commit({0: 0})
    assert orders.show("--skip", "health,sizes").value("kafka_consumergroup_lag", consumergroup=orders.group) == 0


@ONE_NODE
def test_markers_are_no_lag_and_an_open_transaction_is_counted_apart(orders: Orders) -> None:
    producer = Producer({"bootstrap.servers": orders.cluster.bootstrap, "transactional.id": orders.topic})
    producer.init_transactions(60)
    producer.begin_transaction()
    for partition in (0, 1, 2):
        producer.produce(orders.topic, "committed", partition=partition)
    producer.commit_transaction(60)
    orders.commit({0: 1, 1: 1, 2: 0})
    producer.begin_transaction()
    producer.produce(orders.topic, "open", partition=1)
    assert producer.flush(60) == 0
    try:
        wait_until(lambda: [row["end"] for row in orders.lag()["partitions"]] == [2, 2, 2], "the markers")
        lag = orders.lag()
        for options in ((), ("--time-lag-fetches", "1"), ("--skip", "time_lag")):
            metrics = orders.show("--skip", "health,sizes", *options)
            shown = {row["partition"]: row["uncommitted_lag"] for row in lag["partitions"]}
            assert by_partition(metrics, "kafka_consumergroup_lag") == shown == {0: 0, 1: 1, 2: 2}
            held_back = metrics.value("logctl_consumergroup_held_back_records")
            assert metrics.value("kafka_consumergroup_lag_sum") - held_back == lag["total_lag"] == 2
    finally:
        producer.abort_transaction(60)


@ONE_NODE
def test_the_age_on_a_compacted_topic_is_that_of_the_first_remaining_record(orders: Orders, logctl: Logctl) -> None:
    settings = "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0"
    logctl("config", "set", "--topic", orders.topic, *settings, "-y")
    orders.produce(5)
    orders.produce(1, int(time.time() * 1000))  # rolls the segments
    orders.commit({0: 1})

    def is_compacted() -> bool:
        return unread_since_ms(orders.show("--skip", "health,sizes")) == {0: BEGAN_MS + 4000}

    wait_until(is_compacted, "the age of the last record of the key", 90)
    assert orders.show("--skip", "health,sizes").value("kafka_consumergroup_lag") == orders.lag()["total_lag"] == 5


@ONE_NODE
def test_ages_beyond_the_limit_follow_and_a_recreated_topic_keeps_nothing(orders: Orders, logctl: Logctl) -> None:
    orders.produce(5)
    orders.commit({0: 3, 1: 1, 2: 2})
    exporter = ClusterExporter()
    with orders.reader(fetch_limit=2) as reader:

        def read() -> Scrape:
            return Scrape(render(exporter.families(reader.read(60))).decode())

        first = read()
        assert unread_since_ms(first).items() > {1: BEGAN_MS + 1000}.items()
        assert first.value("logctl_consumergroup_partitions_with_estimated_age") == 1
        assert first.value("logctl_exporter_unmeasured_positions") == 0
        assert first.value("logctl_consumergroup_max_lag_seconds")
        assert unread_since_ms(read()) == {0: BEGAN_MS + 3000, 1: BEGAN_MS + 1000, 2: BEGAN_MS + 2000}
        logctl("topic", "delete", orders.topic, "-y")
        orders.create()
        orders.produce(5, BEGAN_MS + 60_000)
        orders.commit({0: 3, 1: 5, 2: 5})
        assert unread_since_ms(read()) == {0: BEGAN_MS + 63_000}
        logctl("topic", "delete", orders.topic, "-y")
        last = read()
    assert not [sample for sample in last.samples if "topic" in sample.labels]
    assert last.total("logctl_exporter_errors_total") == 0


@only(OURS3)
def test_a_suspended_broker_costs_only_its_own_values(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    topic = fresh("single")
    logctl("topic", "create", topic, "--replica-assignment", "1,2,3")
    target, exporter = ClusterTarget(cluster.bootstrap), ClusterExporter()
    scope = ExportScope(name_filter("topic", [f"^{topic}$"]), parts=parts_without(["groups", "health"]))
    with ClusterReader(resolve_connection(target), target, scope) as reader:
        seen: list[Scrape] = []

        def has_offsets(*partitions: int) -> bool:
            seen.append(Scrape(render(exporter.families(reader.read(2))).decode()))
            names = "kafka_topic_partition_current_offset", "logctl_topic_partition_size_bytes"
            return all(tuple(by_partition(seen[-1], name)) == partitions for name in names)

        wait_until(lambda: has_offsets(0, 1, 2), "all values")
        with cluster.suspended(3):
            wait_until(lambda: has_offsets(0, 1), "the values of the other brokers")
            assert [seen[-1].value("logctl_exporter_complete", part=part) for part in ("offsets", "sizes")] == [0, 0]
            assert seen[-1].value("logctl_topic_size_bytes") is None
        wait_until(lambda: has_offsets(0, 1, 2), "all values again")
    logctl("topic", "delete", topic, "-y")
    logctl("cluster", "health", "under-replicated", "missing-brokers", "--wait", "--timeout", "60s")
