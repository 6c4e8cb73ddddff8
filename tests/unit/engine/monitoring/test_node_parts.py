"""The parts of a node's endpoint that a real node reaches only with faults: readiness, a stalled loop, the order of
responses, unclean elections, and the bound on clients' names."""

import random
from collections import deque
from contextlib import closing
from types import SimpleNamespace

import pytest
from support.clients.scrape import Scrape, get

from logctl.common.metrics.exposition import render
from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.partitions.traffic import TrafficByTopic
from logctl.engine.broker.quotas.client_quotas import ClientQuotas
from logctl.engine.broker.request import Peer
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.controller.image import BrokerRegistration, Image, PartitionRegistration, TopicImage
from logctl.engine.log.disk import DiskFault
from logctl.engine.monitoring import node_monitor
from logctl.engine.monitoring.broker_metrics import LONGEST_NAME, MOST_CLIENTS, of_quotas
from logctl.engine.monitoring.partition_metrics import of_partitions
from logctl.engine.monitoring.quorum_metrics import QuorumMetrics
from logctl.engine.monitoring.request_times import RequestTimes
from logctl.engine.network.poller import LoopTimes, TickLoop
from logctl.wire.stored.partition_change_record import PartitionChangeRecord

SETTINGS = Settings.of([ConfigFileEntry("node.id", "1", ""), ConfigFileEntry("metrics.listener", "127.0.0.1:0", "")])


def test_health_and_readiness_follow_the_life_of_the_node(tmp_path, monkeypatch):
    def paths():
        return [get(monitor.address, path) for path in ("/health", "/ready")]

    monkeypatch.setattr(node_monitor, "HEALTH_TIMEOUT_S", 0.01)
    stalled = (503, "the node's event loop has not answered for 0.01 s\n")
    with closing(TickLoop()) as loop, closing(node_monitor.NodeMonitor(SETTINGS, str(tmp_path), loop)) as monitor:
        assert paths() == [(200, "ok\n"), (503, "the node is starting\n")]
        assert get(monitor.address)[0] == 503
        lifecycle = SimpleNamespace(stage=Stage.CATCHING_UP)
        metadata = SimpleNamespace(image=Image(brokers={1: BrokerRegistration(1, 1, b"", fenced=True)}))
        broker = SimpleNamespace(lifecycle=lifecycle, directory_watch=SimpleNamespace(outage=None))
        monitor._parts = SimpleNamespace(broker=broker, metadata=metadata)
        monitor._has_loop = True
        assert paths() == [stalled, (503, "the node is catching up with the metadata log\n")]
        lifecycle.stage = Stage.SERVING
        assert paths() == [stalled, (503, "the node is fenced\n")]
        metadata.image = Image(brokers={1: BrokerRegistration(1, 1, b"", fenced=False)})
        assert paths() == [stalled, stalled]
        broker.directory_watch.outage = DiskFault("Flushing", "/data/orders-0", 5)
        assert "/data/orders-0" in paths()[1][1]
        monitor.is_stopping = True
        assert paths() == [(200, "ok\n"), (503, "the node is stopping\n")]


class HoldingConnection:
    """`held` has the number of requests that end with each entry."""

    closed, parked, held = False, None, None


@pytest.mark.parametrize("seed", range(5))
def test_a_request_ends_exactly_when_the_responses_of_its_tick_have_left(seed):
    chance, times, connection, ended = random.Random(seed), RequestTimes(LoopTimes()), HoldingConnection(), 0
    for _ in range(300):
        if connection.held and chance.random() < 0.6:
            ended += sum(connection.held.popleft() for _ in range(chance.randint(0, len(connection.held))))
            connection.held = connection.held or None
            times.responses_left(connection)
        else:
            answered, quick = connection.parked is not None, chance.randint(1, 3)
            connection.parked = chance.choice([None, "a fetch"])
            if connection.parked:
                times.received(connection, 1)
            times.produced(connection, quick)
            if connection.held or chance.random() < 0.5:
                connection.held = deque([*(connection.held or ()), *[0] * chance.randint(0, 2), answered + quick])
            else:
                ended += answered + quick
            times.tick_ended([connection])
        assert sum(sum(buckets.counts) for buckets in times.seconds.values()) == ended


def test_an_api_that_does_not_exist_gets_no_series():
    times = RequestTimes(LoopTimes())
    times.received(HoldingConnection(), 12345)
    assert not times.counts


@pytest.mark.parametrize(
    ("is_leader", "leader", "recovering", "counted"),
    [(True, 2, 1, 1), (True, 2, 0, 0), (True, -2, 1, 0), (False, 2, 1, 0)],
)
def test_only_the_controller_counts_an_unclean_election(is_leader, leader, recovering, counted):
    partition = PartitionRegistration((1, 2), (2,), 2, 1, 1, leader_recovery_state=recovering)
    image = Image(topics={"t": TopicImage("t", b"id", {0: partition})}, topic_names={b"id": "t"})
    raft = SimpleNamespace(role=None)
    metadata = SimpleNamespace(log_end=0, applied_offset=0, is_leader=is_leader, image=image, raft=raft)
    metrics = QuorumMetrics(metadata, None)
    metrics.committed(image, image, [PartitionChangeRecord(0, b"id", leader=leader)])
    [family] = [one for one in metrics.of_controller() if one and "unclean" in one.name]
    assert family.rows == [((), counted)]


class LedReplicas(list):
    def config_of(self, topic):
        return SimpleNamespace(min_insync_replicas=1)


@pytest.mark.parametrize(("isr", "adding", "counted"), [((1, 2), (), 1), ((1, 2), (3,), 0), ((1, 3), (3,), 1)])
def test_a_replica_that_a_move_adds_makes_no_partition_under_replicated(isr, adding, counted):
    state = {"isr": isr, "size": 3, "is_leader": True, "removed": False, "fenced": True}
    replicas = LedReplicas([SimpleNamespace(topic="t", topic_id=b"t", partition=0, **state)])
    topic = SimpleNamespace(partitions={0: SimpleNamespace(replicas=(1, 2, 3), adding=adding)})
    families = of_partitions(replicas, SimpleNamespace(topics={"t": topic}), TrafficByTopic())
    metrics = Scrape(render(filter(None, families)).decode())
    assert metrics.value("kafka_server_replicamanager_underreplicatedpartitions") == counted


def test_only_the_clients_nearest_to_their_quota_have_series():
    quotas = ClientQuotas(SETTINGS)
    quotas.configure({(("client-id", None),): {"producer_byte_rate": 1000.0}})
    names = [*map(str, range(MOST_CLIENTS + 5)), "x" * (LONGEST_NAME + 1)]
    for used, name in enumerate(names, 1):
        quotas.produce.usage(Peer(1, "127.0.0.1", 1), name, 1000).record(used, 1000)
    ratios, clients = filter(None, of_quotas(quotas, 1000))
    assert [labels[2] for labels, _ in ratios.rows] == names[5:-1]
    assert clients.rows == [(("producer_byte_rate",), len(names))]
