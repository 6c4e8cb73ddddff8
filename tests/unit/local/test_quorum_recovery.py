"""`logctl cluster quorum-recover` and `node format --no-initial-controllers`, on directories without a process."""

import json
import socket
import tarfile

import pytest
from support.fixtures.cli import run_in_process

from logctl.common.identifiers import new_uuid
from logctl.common.ports import free_port
from logctl.engine.broker.metadata.quorum_advice import LeaderlessAdvice
from logctl.engine.components import NodeComponents
from logctl.engine.config.config_file import read_config
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import RealDisk
from logctl.engine.storage.meta_properties import open_directories
from logctl.local.bundled.recovery import log_of


class Node:
    """A node whose settings name only itself."""

    def __init__(self, folder, *how, tool=("node",)):
        folder.mkdir(exist_ok=True)
        self.config, self.log_dir = folder / "server.properties", folder / "data"
        self.move()
        assert run_in_process(*tool, "format", "--config", str(self.config), "-t", "A" * 22, *how).code == 0

    def move(self):
        self.port = free_port(0)
        self.config.write_text(
            f"node.id=1\nlog.dirs={self.log_dir}\ncontroller.listener.names=CONTROLLER\n"
            f"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{self.port}\n"
            f"controller.quorum.bootstrap.servers=127.0.0.1:{self.port}\n"
        )

    def open(self):
        settings, disk, paths = Settings.of(read_config(str(self.config))), RealDisk(), [str(self.log_dir)]
        identities = open_directories(disk, paths)
        return NodeComponents(
            settings, disk, paths, identities, log_event=print, new_uuid=new_uuid, clock=lambda: 86_400_000
        )

    def elects_itself(self):
        metadata = self.open().metadata
        metadata.start()
        metadata.close()
        return metadata.is_leader

    def advice(self):
        parts, lines = self.open(), []
        advice = LeaderlessAdvice(parts.metadata, parts.addresses, lambda kind, line: lines.append(line))
        for now_ms in range(0, 60_000, 1000):
            advice.tick(now_ms)
        (line,) = lines
        return line

    def recover(self, *more, env=None):
        return run_in_process("cluster", "quorum-recover", "--config", str(self.config), *more, env=env)


@pytest.fixture
def node(tmp_path):
    node = Node(tmp_path, "--standalone")
    assert node.elects_itself()
    return node


@pytest.mark.parametrize("tool", [("node",), ("apache", "kafka-storage")])
def test_only_a_directory_that_was_formatted_for_joining_waits(tmp_path, tool):
    assert Node(tmp_path / "plain").elects_itself()
    joining = Node(tmp_path / "joining", "--no-initial-controllers", tool=tool)
    assert not joining.elects_itself()
    assert "no other voter" in joining.advice()


def test_a_new_address_is_logged_and_then_stored_once(node):
    old_port, segment = node.port, f"__cluster_metadata-0/{0:020}.log"
    before = (node.log_dir / segment).read_bytes()
    node.move()
    assert all(str(word) in node.advice() for word in (old_port, node.port, "quorum-recover"))
    for _ in range(2):
        done = node.recover("--survivor", "1", "-y", "-o", "json")
        assert done.code == 0, done.err
        assert json.loads(done.out)
    assert log_of(str(node.log_dir)).voters.get(1).addresses[0].port == node.port
    (path,) = node.log_dir.glob("*.tar")
    with tarfile.open(path) as archive:
        assert archive.extractfile(segment).read() == before
    assert node.elects_itself()


def test_previews_and_refusals_change_nothing(node):
    before = log_of(str(node.log_dir))
    codes = {
        "--metadata-log x": 2,
        "--survivor 7 -y": 2,
        "--survivor 1 --port 1": 2,
        "--survivor 1": 5,
        "--survivor 1 --dry-run": 0,
    }
    assert {words: node.recover(*words.split()).code for words in codes} == codes
    assert node.recover("--survivor", "1", "-y", env={"LOGCTL_READ_ONLY": "1"}).code == 5
    with socket.create_server(("127.0.0.1", node.port)):
        node.move()
        assert node.recover("--survivor", "1", "-y").code == 5
    assert log_of(str(node.log_dir)) == before


def test_an_emptied_controller_continues_from_a_copied_log(node, tmp_path):
    emptied = Node(tmp_path / "emptied", "--no-initial-controllers")
    assert emptied.recover("--survivor", "1", "-y").code == 1
    assert emptied.recover("--survivor", "1", "-y", "--metadata-log", f"{node.log_dir}/__cluster_metadata-0").code == 0
    assert emptied.elects_itself()


@pytest.mark.parametrize("words", ["", "--dry-run", "--survivor 1 --dry-run"])
def test_a_preview_gives_the_time_of_the_last_entry_and_warns_of_lost_records(node, words):
    done = node.recover(*words.split())
    assert done.code == 0
    assert all(text in done.out + done.err for text in ("written 1970-01-02 00:00:00 UTC", "records and group offsets"))


def test_another_node_needs_the_address_of_the_survivor(tmp_path):
    node = Node(tmp_path, "--no-initial-controllers")
    assert "names no other controller" in node.recover("--survivor", "3", "-y").err
    other = f"127.0.0.2:{node.port}"
    node.config.write_text(f"{node.config.read_text().rstrip()},{other}\n")
    done = node.recover("--survivor", "3", "-y")
    assert f"only at {other}: unless node 3" in done.out + done.err


def test_a_node_whose_fixed_voters_include_the_survivor_gets_no_advice_about_addresses(tmp_path):
    node = Node(tmp_path, "--no-initial-controllers")
    voters = f"controller.quorum.voters=1@127.0.0.1:{node.port},3@127.0.0.2:{node.port}\n"
    node.config.write_text(node.config.read_text().partition("controller.quorum.bootstrap")[0] + voters)
    done = node.recover("--survivor", "3", "-y")
    assert "ready to start" in done.out + done.err
    assert "start all voters of controller.quorum.voters" in node.advice()


def test_the_log_of_another_cluster_is_refused(node, tmp_path):
    other = Node(tmp_path / "other", "--standalone")
    identity = other.log_dir / "meta.properties"
    identity.write_text(identity.read_text().replace("A" * 22, "Q" * 22))
    done = node.recover("--survivor", "1", "--metadata-log", f"{other.log_dir}/__cluster_metadata-0")
    assert f"of a node of cluster {'A' * 22}" in done.err
