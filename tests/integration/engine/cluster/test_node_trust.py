"""A node is known by its principal, on every listener; and the listener layouts and roles of Apache Kafka."""

from contextlib import ExitStack, closing

from support.allowances import ANY_ACL
from support.clusters.data_folder import data_folder
from support.clusters.node import Node, running_node
from support.clusters.real_cluster import start_together
from support.fakes.controller import CLUSTER_ID
from support.fakes.live_server import Client
from support.ports import free_port
from support.shared.cluster_node_trust import ask, logctl, only_voter
from support.shared.record_copies import Stored, write

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.node import format_node
from logctl.wire import errors
from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ReplicaState
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.vote import VoteRequest


def errors_of_follower_fetches(port, broker_port):
    """Of fetches as broker 2 from the only topic, with every broker epoch that it can have."""
    [topic] = ask(broker_port, MetadataRequest(topics=None), 12).topics
    topics = [FetchTopic(topic_id=topic.topic_id, partitions=[FetchPartition(partition=0, partition_max_bytes=999)])]
    requests = (FetchRequest(replica_state=ReplicaState(2, epoch), topics=topics) for epoch in range(60))
    return {ask(port, request, 17).responses[0].partitions[0].error_code for request in requests}


def test_an_anonymous_client_is_checked_at_the_controller_listener(tmp_path):
    port, controller = free_port(), free_port()
    with running_node(tmp_path, only_voter(port, controller) | {"authorizer.class.name": STANDARD}, port):
        grant = CreateAclsRequest([AclCreation(2, "payroll", 3, "User:ann", "*", 2, 3)])
        assert ask(controller, grant, 3).results[0].error_code == errors.CLUSTER_AUTHORIZATION_FAILED
        assert ask(controller, VoteRequest(), 2).error_code == errors.CLUSTER_AUTHORIZATION_FAILED
        assert ask(controller, FetchRequest(), 17).error_code == errors.CLUSTER_AUTHORIZATION_FAILED


def test_a_client_that_may_read_may_not_fetch_as_a_follower(tmp_path):
    """Its fetch offset would move the high watermark (CVE-2018-1288)."""
    with data_folder(tmp_path / "acls") as folder:
        folder.up("--nodes", 2, "-c", f"authorizer.class.name={STANDARD}", "-c", "allow.everyone.if.no.acl.found=true")
        folder.admin("topic", "create", "t", "--replica-assignment", "1:2", "--config", "min.insync.replicas=2")
        folder.admin("acl", "grant", ANY_ACL, "--principal", "User:*", "--operation", "describe", "--cluster", "-y")
        folder.admin("record", "produce", "t", stdin=b"x\n")
        assert errors_of_follower_fetches(folder.port, folder.port) == {errors.TOPIC_AUTHORIZATION_FAILED}
        with closing(Client(folder.controller_port(1))) as client:
            client.send(VoteRequest(), 2)
            assert client.is_closed()


def test_records_are_not_served_at_the_controller_listener(tmp_path):
    with data_folder(tmp_path / "plain") as folder:
        folder.up("--nodes", 2)
        folder.admin("topic", "create", "t", "--replica-assignment", "1:2")
        folder.admin("record", "produce", "t", stdin=b"x\n")
        assert errors_of_follower_fetches(folder.controller_port(1), folder.port) == {errors.NOT_LEADER_OR_FOLLOWER}
        assert errors.NONE in errors_of_follower_fetches(folder.port, folder.port)


def test_the_inter_broker_listener_serves_clients(tmp_path):
    port, other = free_port(), free_port()
    settings = only_voter(port, free_port(), f",HOST://127.0.0.1:{other}") | {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT",
        "inter.broker.listener.name": "PLAINTEXT",
    }
    with running_node(tmp_path, settings, port) as node:
        logctl("record", "produce", "t", "--create", "-b", node.address, stdin=b"x\n")
        assert logctl("record", "consume", "t", "-b", f"127.0.0.1:{other}") == "x\n"


def test_controllers_and_brokers_in_separate_processes(tmp_path):
    ports = {node_id: free_port() for node_id in (1, 2, 11, 12, 13)}
    voters = ",".join(f"{node_id}@127.0.0.1:{ports[node_id]}" for node_id in (11, 12, 13))
    nodes = {}
    with ExitStack() as stack:
        for node_id, port in ports.items():
            role, listener = ("controller", "CONTROLLER") if node_id > 10 else ("broker", "PLAINTEXT")
            settings = {"process.roles": role, "listeners": f"{listener}://127.0.0.1:{port}", "node.id": str(node_id)}
            settings |= {"controller.quorum.voters": voters, "controller.listener.names": "CONTROLLER"}
            settings |= {"default.replication.factor": "2"} if role == "broker" else {}
            nodes[node_id] = stack.push(Node(tmp_path, port, settings, node_id))
            settings["log.dirs"] = str(nodes[node_id].log_dir)
            format_node([ConfigFileEntry(name, text, "test") for name, text in settings.items()], CLUSTER_ID)
        start_together(list(nodes.values()))
        target = ("-b", nodes[1].address)
        for node_id in (11, 12, 13):
            nodes[node_id].stop()
            shape = ("--replication-factor", "2", "--config", "min.insync.replicas=2")
            logctl("topic", "create", f"t{node_id}", *shape, *target)
            logctl("record", "produce", f"t{node_id}", *target, stdin=b"x\n")
            nodes[node_id].start()
        write(nodes[1].address, "automatic", [Stored(0, None, b"x")])
        assert logctl("record", "consume", "automatic", "--group", "g", *target) == "x\n"
        topics = ask(ports[1], MetadataRequest(topics=None), 12).topics
        assert {len(topic.partitions[0].replica_nodes) for topic in topics} == {2}
        assert sorted(broker.node_id for broker in ask(ports[1], MetadataRequest(), 12).brokers) == [1, 2]
        assert not any("fault of the node" in node.diary for node in nodes.values())
