"""`logctl up --metrics-port` with real nodes: a taken port, and a cluster that loses nodes."""

import socket
from contextlib import closing

import pytest
from support.clients.scrape import Scrape, get, scrape
from support.clusters.data_folder import data_folder
from support.fakes.in_memory_broker import batch
from support.fakes.live_server import Client
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

CONTROLLER = "kafka_controller_kafkacontroller_"


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_taken_port_starts_no_node(tmp_path, nodes):
    port = free_ports_in_a_row(2)
    with data_folder(tmp_path) as folder, socket.create_server(("127.0.0.1", port + nodes - 1)):
        said = folder.up("--nodes", nodes, "--metrics-port", port, code=2)
        assert f"127.0.0.1:{port + nodes - 1}: Address already in use" in said
        assert "--metrics-port" in said
        assert not [node for node in local_nodes.nodes_in(tmp_path) if node.is_running]


def test_a_cluster_reports_the_loss_of_nodes(tmp_path):
    def total(name, **labels):
        return sum(scrape(address).total(name, **labels) for address in running.values())

    def states():
        return [total(f"kafka_cluster_partition_{name}") for name in ("replicascount", "atminisr", "underminisr")]

    port = free_ports_in_a_row(3)
    running = {node_id: f"127.0.0.1:{port + node_id - 1}" for node_id in (1, 2, 3)}
    with data_folder(tmp_path) as folder:
        said = folder.up("--nodes", 3, "--metrics-port", port, "-c", "auto.leader.rebalance.enable=false")
        assert all(f"metrics at http://{address}/metrics" in said for address in running.values())
        assert {node.node_id: node.metrics_address for node in local_nodes.nodes_in(tmp_path)} == running
        folder.admin("topic", "create", "two", "--replica-assignment", "1:2:3")
        folder.admin("topic", "create", "all", "--replica-assignment", "1:2:3", "--config", "min.insync.replicas=3")
        folder.admin("topic", "create", "lone", "--replica-assignment", "3")
        wait_until(lambda: states() == [7, 2, 0], "each partition to count once")
        assert [total(f"{CONTROLLER}{name}") for name in ("activecontrollercount", "globalpartitioncount")] == [1, 3]

        data = [TopicProduceData("two", partition_data=[PartitionProduceData(0, batch(b"a"))])]
        with closing(Client(folder.port)) as client:
            for _ in range(5):
                client.ask(ProduceRequest(acks=-1, timeout_ms=60_000, topic_data=data), 9)
        assert total("logctl_request_duration_seconds_count", api="Produce") == 5
        assert total("kafka_server_brokertopicmetrics_messagesin_total") == 5
        assert total("kafka_server_brokertopicmetrics_bytesout_total") == 0
        assert total("kafka_server_brokertopicmetrics_replicationbytesout_total") >= 10 * len(batch(b"a"))

        switch = folder.admin("node", "switch-engine", 3, "--to=apache", "--blocking", "--dry-run", "--data", tmp_path)
        assert "repeat `logctl metrics setup`" in switch.out + switch.err

        folder.kill(3)
        third = running.pop(3)
        wait_until(lambda: states() == [6, 1, 1], "the in-sync sets to shrink")
        wait_until(lambda: total(f"{CONTROLLER}offlinepartitionscount") == 1, "the controller's counts")
        assert total(f"{CONTROLLER}fencedbrokercount") == 1
        assert total("logctl_broker_fencings_total") >= 1
        assert total("kafka_server_replicamanager_underreplicatedpartitions") == 2
        assert total("kafka_controller_controllerstats_uncleanleaderelections_total") == 0

        exported = Scrape(folder.admin("metrics", "show", code=4).out)
        assert exported.value("logctl_health_partitions", check="offline-partitions") == 1
        assert exported.value("logctl_health_partitions", check="under-min-isr") == 1

        folder.manage("node", "start", 3, "--detach")
        wait_until(lambda: get(third, "/ready")[0] == 200, "node 3 at its port")

        wait_until(lambda: total("logctl_node_has_controller") == 2, "contact with the controller")
        folder.kill(1)
        folder.kill(2)
        wait_until(lambda: scrape(third).value("logctl_node_has_controller") == 0, "the loss of the quorum")
        assert get(third, "/ready")[0] == 200
        data = [TopicProduceData("lone", partition_data=[PartitionProduceData(0, batch(b"a"))])]
        with closing(Client(folder.port + 2)) as client:
            (answer,) = client.ask(ProduceRequest(acks=-1, timeout_ms=60_000, topic_data=data), 9).responses
        assert answer.partition_responses[0].error_code == 0
