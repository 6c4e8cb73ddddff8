"""Who does not belong is refused with a sentence: never followed, never elected, and nothing of the others' changes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from support.clusters.fault_injection import FaultInjector, ask, produce_request, produced
from support.clusters.node import Node
from support.fakes.controller import CLUSTER_ID, registration
from support.fakes.live_server import Client as Wire
from support.ports import free_port
from support.waiting import wait_until

from logctl.common.identifiers import new_uuid
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.log.disk import RealDisk
from logctl.engine.node import wall_ms
from logctl.engine.storage.meta_properties import format_directories
from logctl.local import local_nodes
from logctl.local.bundled.process import Detached, local_entries, start_detached
from logctl.wire.messages.alter_partition import AlterPartitionRequest
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest
from logctl.wire.messages.vote import VoteRequest

pytestmark = pytest.mark.xdist_group("refusals")

OTHER_CLUSTER = "BBBBBBBBQACAAAAAAAAAAQ"


@pytest.mark.parametrize(
    ("request_", "version"),
    [
        (VoteRequest(CLUSTER_ID), 2),
        (AlterPartitionRequest(1, 5), 3),
        (BrokerHeartbeatRequest(1, 5, 100, want_shut_down=True), 1),
        (registration(1), 4),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_client_may_not_speak_as_a_node(room: FaultInjector, request_: Any, version: int) -> None:
    for node in room.nodes.values():
        with closing(Wire(node.port)) as wire:
            wire.send(request_, version)
            assert wire.is_closed()
        assert "which this node does not serve" in node.diary


@contextmanager
def beginning(folder: Path, node: Node, node_id: int, cluster_id: str = CLUSTER_ID, **settings: str) -> Iterator[Path]:
    """A process with that id and a directory of its own, on the way; its diary."""
    log_dir = local_nodes.log_dir_of(folder, node_id)
    format_directories(
        RealDisk(), [str(log_dir)], cluster_id=cluster_id, node_id=node_id, new_uuid=new_uuid, now_ms=wall_ms()
    )
    own = {
        **node.settings,
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{free_port()}",
        **{name.replace("_", "."): value for name, value in settings.items()},
    }
    entries = local_entries(log_dir, free_port(), node_id)
    entries += [ConfigFileEntry(name, value, f"-c {name}") for name, value in own.items()]
    diary = folder / "stranger.log"
    process: Detached = start_detached(entries, diary)
    try:
        yield diary
    finally:
        process.end(9)


def says(diary: Path, words: str) -> None:
    wait_until(lambda: words in diary.read_text(), f"the diary to say: {words}", timeout_s=20)


def test_a_node_of_another_cluster_is_not_let_in(room: FaultInjector, tmp_path: Path) -> None:
    with beginning(tmp_path, room.nodes[3], 3, OTHER_CLUSTER) as diary:
        says(diary, "belongs to another cluster")
        assert_all_is_well(room)
    assert "Ready at" not in diary.read_text()


@pytest.mark.parametrize("whose", ["the leader of the quorum", "a follower"])
def test_a_second_process_with_the_same_id_waits_and_disturbs_nobody(
    room: FaultInjector, tmp_path: Path, whose: str
) -> None:
    leader = room.controller()
    taken = leader if whose == "the leader of the quorum" else leader % 3 + 1
    with beginning(tmp_path, room.nodes[taken], taken) as diary:
        says(diary, "another node runs with this node.id")
        assert_all_is_well(room)
    assert "Ready at" not in diary.read_text()
    assert "the broker is fenced" not in "".join(node.diary for node in room.nodes.values())


def test_a_node_that_knows_other_voters_is_told_so(room: FaultInjector, tmp_path: Path) -> None:
    stranger = f"{room.nodes[1].settings['controller.quorum.voters']},4@127.0.0.1:{free_port()}"
    with beginning(tmp_path, room.nodes[3], 4, controller_quorum_voters=stranger) as diary:
        says(diary, "disagree about the voters")
        assert_all_is_well(room)


def test_the_directory_of_another_node_is_refused(room: FaultInjector, tmp_path: Path) -> None:
    node = room.nodes[3]
    log_dir = local_nodes.log_dir_of(tmp_path, 3)
    format_directories(
        RealDisk(), [str(log_dir)], cluster_id=CLUSTER_ID, node_id=2, new_uuid=new_uuid, now_ms=wall_ms()
    )
    stranger = Node(tmp_path, free_port(), node.settings, 3)
    with pytest.raises(Exception, match="belongs to node 2, not to node 3"):
        stranger.start()
    assert_all_is_well(room)


_NUMBERS = count()


def assert_all_is_well(room: FaultInjector) -> None:
    """The quorum is led as before, decides, and copies."""
    before = room.quorum()
    name = f"well-{next(_NUMBERS)}"
    room.create(name)
    leader = room.leader(name)
    assert produced(ask(room.nodes[leader], produce_request(name, 1), 12)) == ("NONE", 0)
    room.wait_in_sync(name)
    assert room.quorum() == before
