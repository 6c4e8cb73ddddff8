"""Helpers of the files test_members.py in integration/engine/cluster and interop/engine/cluster."""

from __future__ import annotations

from pathlib import Path

from support.clusters.node import Node
from support.fakes.controller import CLUSTER_ID
from support.ports import free_port

from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.identifiers import new_uuid
from logctl.engine.log.disk import RealDisk
from logctl.engine.node import wall_ms
from logctl.engine.storage.meta_properties import format_directories, read_identity
from logctl.local import local_nodes
from logctl.wire.messages.add_raft_voter import Listener


def newcomer(folder: Path, node_id: int, seeds: str, cluster_id: str = CLUSTER_ID) -> Node:
    """A broker without a vote, formatted and not started."""
    outer, inner = free_port(), free_port()
    settings = {
        "process.roles": "broker",
        "listeners": f"PLAINTEXT://127.0.0.1:{outer},INTERNAL://127.0.0.1:{inner}",
        "inter.broker.listener.name": "INTERNAL",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": seeds,
    }
    log_dir = str(local_nodes.log_dir_of(folder, node_id))
    format_directories(
        RealDisk(), [log_dir], cluster_id=cluster_id, node_id=node_id, new_uuid=new_uuid, now_ms=wall_ms()
    )
    return Node(folder, outer, settings, node_id)


def as_controller(node: Node) -> Listener:
    """From its next start on it may vote: it has a listener for that."""
    inner = free_port()
    node.settings = {
        **node.settings,
        "process.roles": "broker,controller",
        "listeners": f"{node.settings['listeners']},CONTROLLER://127.0.0.1:{inner}",
    }
    return Listener("CONTROLLER", "127.0.0.1", inner)


def directory_of(node: Node) -> bytes:
    identity = read_identity(RealDisk(), str(node.log_dir))
    assert identity is not None
    return identity.directory_id


def seeds_of(nodes: dict[int, Node]) -> str:
    given = nodes[1].settings
    if "controller.quorum.voters" in given:
        return ",".join(one.partition("@")[2] for one in given["controller.quorum.voters"].split(","))
    return given["controller.quorum.bootstrap.servers"]


def quorum_seen_by(*nodes: Node) -> Quorum:
    with Client(parse_addresses(",".join(node.address for node in nodes))) as client:
        return describe_quorum(Cluster(client), Deadline(10))
