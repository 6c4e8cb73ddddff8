"""Apache's tools at the controller listener, and Apache Kafka as a replica beside logctl nodes."""

from support.clients.tools import shared_tools
from support.clusters.apache import new_apache_node
from support.clusters.node import running_node
from support.clusters.real_cluster import running_nodes
from support.fakes.controller import CLUSTER_ID
from support.ports import free_port
from support.shared.cluster_node_trust import ask, logctl, only_voter
from support.waiting import settles

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.wire.messages.metadata import MetadataRequest


def test_apache_tools_change_acls_at_the_controller_listener(tmp_path):
    port, controller = free_port(), free_port()
    settings = only_voter(port, controller) | {"authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS"}
    tools = shared_tools()
    with running_node(tmp_path, settings, port) as node:
        words = f"--bootstrap-controller 127.0.0.1:{controller} --add --allow-principal User:ann --topic payroll"
        tools.run("AclCommand", *words.split())
        assert "User:ann" in logctl("acl", "list", "-b", node.address)


def test_apache_kafka_follows_a_logctl_leader_and_leads_a_logctl_follower(tmp_path):
    with running_nodes(tmp_path, 1, {"broker.session.timeout.ms": "18000"}) as nodes:
        apache = new_apache_node(tmp_path / "apache")
        apache.node_id, apache.cluster_id, apache.roles = 2, CLUSTER_ID, ("broker",)
        apache.voters = nodes[1].settings["controller.quorum.voters"]
        with apache:
            settles(lambda: len(ask(nodes[1].port, MetadataRequest(), 12).brokers), 2)
            target = ("-b", nodes[1].address)
            shape = ("--replica-assignment", "1:2,2:1", "--config", "min.insync.replicas=2")
            logctl("topic", "create", "t", *shape, *target)
            for partition in "01":
                logctl("record", "produce", "t", "--partition", partition, *target, stdin=b"x\n")
            assert logctl("record", "consume", "t", *target) == "x\nx\n"
