"""`logctl up --metrics-port`, and the metrics of a cluster that loses nodes."""

import socket
from contextlib import closing

import pytest
from support.broker_room import batch
from support.command_runner import run_command
from support.data_folder import data_folder
from support.live_server import Client
from support.ports import free_ports_in_a_row
from support.scrape import Scrape, get, scrape
from support.waiting import wait_until

from logctl.cli.local.metrics_option import with_metrics, without_kept_metrics
from logctl.cli.local.starting import StartChoice, StartFlags
from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.local import local_nodes, start_options
from logctl.local.apache.translation import for_apache
from logctl.local.start_options import StartOptions
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

SETTING = "metrics.listener"
CONTROLLER = "kafka_controller_kafkacontroller_"


def entries(**texts):
    return [ConfigFileEntry(name.replace("_", "."), text, "here") for name, text in ({"node_id": "1"} | texts).items()]


@pytest.mark.parametrize("text", ["9404", ":9404", "host:", "host:65536", "host:-1", "::1:9404", "http://a:1", "a:٤"])
def test_an_address_that_is_not_host_and_port_is_refused(text):
    with pytest.raises(UsageError, match="must be HOST:PORT"):
        Settings.of(entries(metrics_listener=text))


@pytest.mark.parametrize(("text", "is_open"), [("0.0.0.0:1", True), ("[::1]:1", False), ("localhost:1", False)])
def test_an_address_beyond_loopback_gets_a_remark(text, is_open):
    assert ("readable without a login" in str(Settings.of(entries(metrics_listener=text)).remarks)) == is_open


def test_each_node_has_the_next_port_unless_it_has_its_own_setting():
    chosen = StartChoice(StartOptions(settings={SETTING: "[::1]:9404"}, of_nodes={4: {SETTING: "a:7"}}))
    assert [chosen.entries(node_id)[0].text for node_id in (1, 3, 4)] == ["[::1]:9404", "[::1]:9406", "a:7"]


def test_another_port_keeps_the_stored_host(tmp_path):
    start_options.save(tmp_path, StartOptions(settings={SETTING: "[::1]:9404"}))
    assert with_metrics(tmp_path, StartFlags(), 9500, None).settings == (f"{SETTING}=[::1]:9500",)


@pytest.mark.parametrize("words", [("--metrics-port", "9404"), ("-c", f"{SETTING}=127.0.0.1:9404")])
def test_apache_kafka_is_refused_before_the_folder_is_made(tmp_path, words):
    done = run_command("up", "--engine", "apache", "--data", str(tmp_path / "data"), *words)
    assert (done.code, "only with logctl's own broker" in done.err, (tmp_path / "data").exists()) == (2, True, False)


def test_apache_kafka_does_not_get_a_stored_setting():
    assert without_kept_metrics(StartChoice(StartOptions(settings={SETTING: "127.0.0.1:9404"}))) == []
    assert SETTING not in for_apache(
        entries(
            metrics_listener="127.0.0.1:9404",
            process_roles="broker,controller",
            listeners="PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2",
            controller_listener_names="CONTROLLER",
            controller_quorum_voters="1@127.0.0.1:2",
        )
    )


def test_a_metrics_port_among_the_ports_of_the_brokers_is_refused(tmp_path):
    port = free_ports_in_a_row(3)
    done = run_command("up", "--nodes=2", f"--port={port}", f"--metrics-port={port + 1}", f"--data={tmp_path}")
    assert (done.code, f"port {port + 1}: node 2 needs that port" in done.err) == (2, True)


def test_a_first_port_that_leaves_no_port_for_a_node_is_refused(tmp_path):
    done = run_command("up", "--nodes=2", "--port=0", "--metrics-port=65535", f"--data={tmp_path / 'data'}")
    assert (done.code, "--metrics-port" in done.err, f"-c {SETTING}" in done.err) == (2, True, False)
    assert "node 2 would serve metrics on port 65536" in done.err


@pytest.mark.integration
@pytest.mark.parametrize("nodes", [1, 2])
def test_a_taken_port_starts_no_node(tmp_path, nodes):
    port = free_ports_in_a_row(2)
    with data_folder(tmp_path) as folder, socket.create_server(("127.0.0.1", port + nodes - 1)):
        said = folder.up("--nodes", nodes, "--metrics-port", port, code=2)
        assert f"127.0.0.1:{port + nodes - 1}: Address already in use" in said
        assert "--metrics-port" in said
        assert not [node for node in local_nodes.nodes_in(tmp_path) if node.is_running]


@pytest.mark.integration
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
