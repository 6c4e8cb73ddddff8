"""A single node as a process, under limits of the operating system that come and go."""

from __future__ import annotations

import json
import resource
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress

from confluent_kafka import Producer
from support.clusters.node import free_port, running_node
from support.waiting import wait_until

from logctl.local.probe import answers

API_VERSIONS = bytes.fromhex("0000000a00120000000000010000")


class Writer:
    def __init__(self, address):
        settings = {"bootstrap.servers": address, "enable.idempotence": True, "reconnect.backoff.max.ms": 100}
        self.producer = Producer({**settings, "log_level": 0, "batch.size": 100_000})
        self.offsets = []

    def send(self, count):
        for _ in range(count):
            self.producer.produce("orders", b"x" * 50_000, on_delivery=self._delivered)

    def _delivered(self, error, message):
        self.offsets.append(error or message.offset())

    def acknowledged(self):
        assert not self.producer.flush(60)
        return self.offsets


def test_writes_go_on_in_the_same_process_after_a_fault_has_closed_the_only_directory(tmp_path):
    with running_node(tmp_path, {"metrics.listener": "127.0.0.1:0"}) as node:
        writer = Writer(node.address)
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (1 << 20, resource.RLIM_INFINITY))
        writer.send(40)
        wait_until(lambda: "File too large" in node.diary, "the directory to close")
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        assert writer.acknowledged() == list(range(40))
        node.stop()
        assert "fault of the node" not in node.diary


def test_a_reopening_that_fails_is_tried_again(tmp_path):
    """The probe's few bytes fit under the limit, and the metadata log does not."""
    with running_node(tmp_path) as node:
        writer = Writer(node.address)
        writer.send(1)
        assert writer.acknowledged() == [0]
        metadata_bytes = next(node.log_dir.glob("__cluster_metadata-0/*.log")).stat().st_size
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (metadata_bytes, resource.RLIM_INFINITY))
        writer.send(1)
        quorum_state = node.log_dir / "__cluster_metadata-0" / "quorum-state"
        wait_until(lambda: json.loads(quorum_state.read_text())["leaderEpoch"] > 2, "a second attempt to reopen")
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        assert writer.acknowledged() == [0, 1]
        node.stop()


def test_idle_clients_are_refused_before_a_segment_cannot_be_opened(tmp_path):
    port = free_port()
    command = [sys.executable, "-m", "logctl", "up", "--data", tmp_path, "--port", str(port)]
    with ExitStack() as stack:
        log = stack.enter_context((tmp_path.parent / f"{tmp_path.name}.log").open("w+"))
        node = stack.enter_context(
            subprocess.Popen(
                [*command, "-c", "log.segment.bytes=1048576"],
                stderr=log,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128)),
            )
        )
        stack.callback(node.kill)
        wait_until(lambda: answers(f"127.0.0.1:{port}", 5), "the node to answer")
        writer = Writer(f"127.0.0.1:{port}")
        writer.send(1)
        assert writer.acknowledged() == [0]
        served = 0
        for _ in range(150):
            client = stack.enter_context(socket.create_connection(("127.0.0.1", port), 5))
            with suppress(ConnectionError):
                client.sendall(API_VERSIONS)
                served += bool(client.recv(4))
        assert 40 < served < 100
        writer.send(100)
        assert writer.acknowledged() == list(range(101))
        log.seek(0)
        assert "Too many open files" not in log.read()
