"""A command as a process: its version, a closed pipe, control characters, and the modules that it loads."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from itertools import takewhile
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster, topic_id
from support.fixtures.cli import command, environment, run

from logctl.common.build import this_build
from logctl.wire.messages.metadata import MetadataResponse, MetadataResponseBroker, MetadataResponseTopic


def test_the_version_is_printed() -> None:
    assert run("--version") == (0, f"logctl {this_build()}\n", "")
    assert run("--version", "topic").out == f"logctl {this_build()}\n"


# -- readers that go away ----------------------------------------------------------------------------------------------


def test_a_reader_that_has_enough_is_no_failure() -> None:
    with ScriptedCluster(topics={f"topic-{number:05}": [1] for number in range(20_000)}) as cluster:
        listing = subprocess.Popen(
            command("topic", "list", "-o", "name"),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment(cluster.bootstrap),
        )  # fmt: skip
        assert listing.stdout is not None
        assert listing.stdout.readline() == b"topic-00000\n"
        listing.stdout.close()
        assert listing.stderr is not None
        assert (listing.stderr.read(), listing.wait(30)) == (b"", 0)
        listing.stderr.close()


@pytest.mark.parametrize("form", ["table", "wide", "csv", "name", "json", "yaml"])
def test_a_hostile_cluster_cannot_write_to_the_terminal(form: str) -> None:
    evil = "evil\x1b[2J\x9b\u202e"

    def answer(request: Any, version: int) -> MetadataResponse:
        broker = MetadataResponseBroker(node_id=1, host="127.0.0.1", port=cluster.brokers[1].port)
        topic = MetadataResponseTopic(name=evil, topic_id=topic_id("evil"))
        return MetadataResponse(cluster_id="\x1b[31mred", controller_id=1, brokers=[broker], topics=[topic])

    with ScriptedCluster() as cluster:
        cluster.answer("Metadata", answer)
        screen, terminal = os.openpty()
        with open(screen, "rb", buffering=0) as reader, open(terminal, "wb") as writer:
            words = command("topic", "list", "-o", form)
            subprocess.run(words, stdout=writer, env=environment(cluster.bootstrap), timeout=60, check=True)
            os.write(terminal, b"the end\n")
            lines = takewhile(lambda line: line != b"the end\r\n", reader)
            shown = b"".join(lines).decode().replace("\r\n", "\n")
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", shown)
    assert "evil" in shown


def test_a_module_is_loaded_for_the_command_that_was_asked_for_and_no_other() -> None:
    code = "import sys, logctl.cli.main as m; m.build(['topic', 'list']); print(*sorted(sys.modules))"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert "logctl.admin.catalogue.topic" in loaded
    assert not {"logctl.cli.record.record", "logctl.cli.local.up", "logctl.client.connection.client"} & set(loaded)
