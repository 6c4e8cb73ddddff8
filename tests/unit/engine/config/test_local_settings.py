"""The layout of a folder with several nodes, and the settings that follow from it."""

from __future__ import annotations

import json
import socket
import sys
from pathlib import Path

import pytest

from logctl.common import ports as port_owner
from logctl.common.errors import OperationFailed, UsageError
from logctl.local import local_cluster
from logctl.local.bundled.settings import at_port, entries, new_layout, new_member, with_free_ports


def settings(folder: Path, layout: local_cluster.ClusterLayout, node_id: int) -> dict[str, str]:
    [member] = [one for one in layout.members if one.node_id == node_id]
    return {entry.name: entry.text for entry in entries(folder, layout, member)}


def test_no_port_of_a_new_folder_is_given_twice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    drawn = iter([35597, 45597, 45597, 35855, 35597, 40000, 40001, 40002])
    monkeypatch.setattr(port_owner, "free_port", lambda wanted: wanted or next(drawn))
    members = new_layout(tmp_path, 3, 0, "cluster").members
    assert [(one.port, one.inner_port) for one in members] == [(35597, 40000), (45597, 40001), (35855, 40002)]


@pytest.mark.skipif(sys.platform != "linux", reason="relies on how Linux picks ports")
def test_a_chosen_port_is_not_chosen_again_before_its_node_listens() -> None:
    ports = [port_owner.free_port(0) for _ in range(500)]  # without a reservation, 10 to 20 repeat
    assert len(set(ports)) == len(ports)
    port_owner.refuse_taken(ports[0])


@pytest.mark.skipif(sys.platform != "linux", reason="relies on how Linux picks ports")
def test_a_wanted_port_in_the_ephemeral_range_is_reserved_too() -> None:
    with socket.socket() as drawn:
        drawn.bind(("127.0.0.1", 0))
        wanted = drawn.getsockname()[1]
    port = port_owner.free_port(wanted)
    with socket.socket() as outgoing, pytest.raises(OSError, match="Address already in use"):
        outgoing.bind(("127.0.0.1", port))
    port_owner.refuse_taken(port)


def test_the_first_voters_of_a_new_folder_are_named_once(tmp_path: Path) -> None:
    layout = new_layout(tmp_path, 3, 0, "cluster")
    assert not list(tmp_path.iterdir()), "whether the ports are free is not known yet"
    local_cluster.save_layout(tmp_path, layout)
    assert local_cluster.load_layout(tmp_path) == layout
    assert [text.partition("@")[0] for text in layout.first_voters.split(",")] == ["1", "2", "3"]
    assert layout.formatted().first_voters == "", (
        "an empty directory in the place of one of them later is another voter's"
    )
    second = settings(tmp_path, layout.formatted(), 2)
    assert second["controller.quorum.bootstrap.servers"] == layout.bootstrap_servers
    assert "controller.quorum.voters" not in second


def test_an_older_folder_keeps_its_fixed_voters_and_can_grow(tmp_path: Path) -> None:
    before = [{"node_id": node, "port": 20000 + node, "inner_port": 30000 + node} for node in (1, 2)]
    (tmp_path / local_cluster.FILE).write_text(json.dumps({"cluster_id": "cluster", "nodes": before}))
    layout = local_cluster.load_layout(tmp_path)
    assert layout is not None
    assert settings(tmp_path, layout, 1)["controller.quorum.voters"] == "1@127.0.0.1:30001,2@127.0.0.1:30002"
    grown = layout.with_member(new_member(layout))
    assert settings(tmp_path, grown, 1)["controller.quorum.voters"] == "1@127.0.0.1:30001,2@127.0.0.1:30002"
    third = settings(tmp_path, grown, 3)
    assert (third["process.roles"], third["inter.broker.listener.name"]) == ("broker", "INTERNAL")
    assert third["controller.quorum.bootstrap.servers"] == "127.0.0.1:30001,127.0.0.1:30002"
    local_cluster.save_layout(tmp_path, grown)
    local_cluster.forget(tmp_path, 3)
    assert local_cluster.load_layout(tmp_path) == layout


def test_stopped_nodes_take_other_ports_for_clients(tmp_path: Path) -> None:
    layout = new_layout(tmp_path, 3, 24100, "cluster")
    moved = at_port(layout, 24200)
    assert [member.port for member in moved.members] == [24200, 24201, 24202]
    assert moved.bootstrap_servers == layout.bootstrap_servers
    with pytest.raises(UsageError, match="would exceed the highest port"):
        at_port(layout, 65534)


def test_a_taken_inner_port_is_replaced_while_most_voters_keep_theirs(tmp_path: Path) -> None:
    layout = new_layout(tmp_path, 3, 0, "cluster")
    with socket.create_server(("127.0.0.1", layout.members[1].inner_port)):
        moved = with_free_ports(layout, running=[])
        assert [a.inner_port == b.inner_port for a, b in zip(layout.members, moved.members, strict=True)] == [
            True, False, True,
        ]  # fmt: skip
        assert with_free_ports(layout, running=[2]) == layout, "it is that node which listens there"
    alone = layout._replace(members=layout.members[:1])
    with (
        socket.create_server(("127.0.0.1", alone.members[0].inner_port)),
        pytest.raises(UsageError, match="cannot listen on "),
    ):
        with_free_ports(alone, running=[])


def test_the_number_of_nodes_is_limited(tmp_path: Path) -> None:
    layout = new_layout(tmp_path, 9, 0, "cluster")
    with pytest.raises(UsageError, match="1 to 9 nodes"):
        new_member(layout)


def test_a_file_that_cannot_be_read_is_left_as_it_is(tmp_path: Path) -> None:
    for text in ("{", "[]", '{"cluster_id": "c", "nodes": [{}]}'):
        (tmp_path / local_cluster.FILE).write_text(text)
        with pytest.raises(OperationFailed, match="cannot be read"):
            local_cluster.load_layout(tmp_path)
        assert (tmp_path / local_cluster.FILE).read_text() == text
