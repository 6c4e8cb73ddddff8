"""Readers and writers that keep running use partitions and topics that are added meanwhile."""

from __future__ import annotations

import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from support.clusters.node import running_node
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.client.producing.partitioner import partition_for

READERS = {
    "plain": "record consume t* --follow --from end",
    "member": "record consume t* --follow --from end --group g",
    "script": "apache kafka-console-consumer --include t.*",
}


def test_readers_and_a_writer_use_what_is_added_while_they_run(tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node, ExitStack() as stack:

        def logctl(line: str, stdin: bytes = b"") -> str:
            done = run_command(*line.split(), "-b", node.address, stdin=stdin)
            assert done.code == 0, done.err
            return done.out

        def start(name: str, line: str) -> subprocess.Popen[bytes]:
            command = [sys.executable, "-m", "logctl", *line.split(), "--bootstrap-server", node.address]
            with (tmp_path / name).open("wb") as out:
                process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, bufsize=0))
            stack.callback(process.kill)
            return process

        def all_have_read(value: str) -> bool:
            return all(value in (tmp_path / name).read_text() for name in READERS)

        logctl("topic create t --partitions 1")
        for name, line in READERS.items():
            start(name, line)
        key = next(key for key in "abcdef" if partition_for(key.encode(), 2) == 1)
        write = start("writer", f"record produce t --key {key}").stdin.write
        wait_until(lambda: write(b"keyed\n") and all_have_read("keyed"), "the first records")

        logctl("topic alter t --partitions 2 -y")
        logctl("record produce t --partition 1", b"new partition\n")
        logctl("topic create t2")
        logctl("record produce t2 --create", b"new topic\n")
        wait_until(lambda: all_have_read("new partition") and all_have_read("new topic"), "the added records")
        wait_until(lambda: write(b"keyed\n") and "keyed" in logctl("record consume t --partition 1"), "the key to move")


def test_a_reader_begins_again_when_its_topic_was_created_again(tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node, (tmp_path / "out").open("wb") as out:
        target = ("-b", node.address)
        run_command("record", "produce", "t", "--create", *target, stdin=b"old\n")
        command = [sys.executable, "-m", "logctl", "record", "consume", "t", "--follow", *target]
        with subprocess.Popen(command, stdout=out) as reader, ExitStack() as stack:
            stack.callback(reader.kill)
            wait_until((tmp_path / "out").read_text, "the old record")
            reader.send_signal(signal.SIGSTOP)
            assert run_command("topic", "delete", "t", "-y", *target).code == 0
            run_command("record", "produce", "t", "--create", *target, stdin=b"first\nsecond\n")
            reader.send_signal(signal.SIGCONT)
            wait_until(lambda: "second" in (tmp_path / "out").read_text(), "the new records")
    assert (tmp_path / "out").read_text() == "old\nfirst\nsecond\n"
