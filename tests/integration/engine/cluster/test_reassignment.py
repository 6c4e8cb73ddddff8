"""Three real nodes: the lag of voters, and the return of a node that was killed."""

from __future__ import annotations

from functools import partial

from support.clusters.node import Node
from support.shared.cluster_reassignment import create, is_so, nodes
from support.waiting import wait_until

from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

__all__ = ["nodes"]


def quorum(nodes: dict[int, Node]) -> Quorum:
    with Client(parse_addresses(nodes[1].address)) as client:
        return describe_quorum(Cluster(client), Deadline(10))


def all_are_level(nodes: dict[int, Node]) -> bool:
    voters = quorum(nodes).voters
    return len(voters) == 3 and all(one.behind_records == 0 and one.caught_up_ms is not None for one in voters)


def test_every_voter_is_known_to_be_level(nodes: dict[int, Node]) -> None:
    create(nodes, "orders", [1, 2])
    wait_until(partial(all_are_level, nodes), "all voters to have everything")


def test_a_node_that_was_killed_waits_for_its_own_session_to_end(nodes: dict[int, Node]) -> None:
    nodes[3].kill()
    nodes[3].start()
    create(nodes, "orders", [3, 1])
    wait_until(partial(is_so, nodes[1], "orders", (3, [3, 1], [1, 3])), "it to lead")
