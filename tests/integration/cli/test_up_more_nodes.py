"""`logctl up --nodes 3` on the data folder of a single node: it becomes the first of three, and keeps what it holds."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tarfile
import threading
from pathlib import Path

from confluent_kafka import Producer
from support.fixtures.cli import CommandResult, environment, run

from logctl.local import local_nodes

KILLED = """
import importlib, os, sys
from logctl.__main__ import main
place, name, calls = sys.argv[1], sys.argv[2], int(sys.argv[3])
module = importlib.import_module(place)
function = getattr(module, name)
def counted(*given, **named):
    global calls
    if not calls:
        os._exit(9)
    calls -= 1
    return function(*given, **named)
setattr(module, name, counted)
sys.argv = ["logctl", *sys.argv[4:]]
main()
"""
"""A command that is killed when a function is called for the time after so many calls."""
STEPS = (
    ("logctl.local.bundled.growth", "keep_settings_of_first", 0),
    ("logctl.local.local_cluster", "save_layout", 0),
    ("logctl.local.bundled.several_nodes", "prepare", 0),
    ("logctl.local.bundled.several_nodes", "prepare", 1),
    ("logctl.admin.nodes.local_start", "give_votes", 0),
    ("logctl.admin.nodes.voters", "need", 0),
    ("logctl.admin.nodes.voters", "need", 1),
    ("logctl.local.local_cluster", "save_layout", 0),
)


def up(folder: Path, *more: str) -> CommandResult:
    return run("up", "--detach", "--data", str(folder), *more)


def start_one(folder: Path, *more: str) -> str:
    started = up(folder, "--port", "0", *more)
    assert started.code == 0, started.err
    return local_nodes.nodes_in(folder)[0].addresses[0]


def voters(address: str) -> list[int]:
    done = run("cluster", "quorum", "-o", "json", bootstrap=address)
    assert done.code == 0, done.err
    replicas = json.loads(done.out)["clusters"][0]["replicas"]
    return sorted(one["id"] for one in replicas if one["role"] != "observer")


def test_producers_go_on_while_two_nodes_join_and_topics_get_more_replicas(folder: Path) -> None:
    address = start_one(folder, "-c", "num.partitions=2")
    assert run("topic", "create", "orders", bootstrap=address).code == 0
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "linger.ms": 1})
    written: list[int] = []
    refused: list[str] = []
    grown = threading.Event()

    def produce() -> None:
        number = 0
        while not grown.is_set():

            def delivered(error: object, message: object, number: int = number) -> None:
                refused.append(str(error)) if error else written.append(number)

            producer.produce("orders", str(number).encode(), on_delivery=delivered)
            producer.poll(0.005)
            number += 1
        producer.flush(30)

    writer = threading.Thread(target=produce)
    writer.start()
    try:
        more = up(folder, "--nodes", "3")
    finally:
        grown.set()
        writer.join()
    assert more.code == 0, more.err
    assert "restarting node 1" in more.err
    assert not refused
    assert voters(address) == [1, 2, 3]
    altered = run("topic", "alter", "orders", "--replication-factor", "3", "-y", bootstrap=address)
    assert altered.code == 0, altered.err
    first = local_nodes.nodes_in(folder)[0]
    assert first.pid is not None
    os.kill(first.pid, signal.SIGKILL)
    other = local_nodes.nodes_in(folder)[1].addresses[0]
    read = run("record", "consume", "orders", "--from", "start", bootstrap=other)
    assert sorted(map(int, read.out.split())) == sorted(written)
    described = json.loads(run("topic", "describe", "orders", "-o", "json", bootstrap=other).out)
    assert len(described["topics"][0]["partitions"]) == 2
    again = up(folder)
    assert again.code == 0, again.err
    assert "num.partitions=2" in again.err


def test_a_command_that_was_killed_at_any_step_is_finished_by_the_next(folder: Path) -> None:
    address = start_one(folder)
    assert run("topic", "create", "orders", bootstrap=address).code == 0
    for place, name, calls in STEPS:
        killed = subprocess.run(
            [sys.executable, "-c", KILLED, place, name, str(calls), "up", "--nodes", "3", "--detach", "--data",
             str(folder)],
            env=environment(None), capture_output=True, text=True, timeout=120,
        )  # fmt: skip
        assert killed.returncode == 9, (name, killed.stderr)
    finished = up(folder, "--nodes", "3")
    assert finished.code == 0, finished.err
    assert voters(address) == [1, 2, 3]
    assert run("topic", "describe", "orders", bootstrap=address).code == 0
    remembered = json.loads((folder / "nodes.json").read_text())
    assert "growing" not in remembered
    assert all(node["joined"] for node in remembered["nodes"])


def test_a_folder_of_the_released_version_grows_with_its_records_and_groups(tmp_path: Path, folder: Path) -> None:
    with tarfile.open(Path(__file__).parents[2] / "released" / "v0.1" / "data.tar.xz") as archive:
        archive.extractall(tmp_path)
    (tmp_path / "one").rename(folder)
    answers = tmp_path / "answers" / "one"
    grown = up(folder, "--nodes", "3", "--port", "0", "-c", "offsets.retention.minutes=2147483647")
    assert grown.code == 0, grown.err
    address = local_nodes.nodes_in(folder)[2].addresses[0]
    assert voters(address) == [1, 2, 3]
    assert run("topic", "alter", "gzip", "--replication-factor", "3", "-y", bootstrap=address).code == 0
    written = json.loads((answers / "records-gzip.json").read_bytes())
    read = run(*written["arguments"], "-o", "json", bootstrap=address)
    assert [json.loads(line) for line in read.out.splitlines()] == written["records"]
    groups = json.loads((answers / "groups.json").read_bytes())["document"]["groups"]
    listed = json.loads(run("group", "list", "-o", "json", bootstrap=address).out)["groups"]
    assert {one["name"] for one in listed} == {one["name"] for one in groups}


def test_a_second_node_follows_without_a_vote_and_a_third_makes_three_voters(folder: Path) -> None:
    address = start_one(folder)
    assert up(folder, "--nodes", "2").code == 0
    assert voters(address) == [1]
    assert up(folder, "--nodes", "3").code == 0
    assert voters(address) == [1, 2, 3]


def test_what_only_one_node_can_have_stays_with_the_first(folder: Path) -> None:
    own = f"log.dirs={folder / 'node-1'},{folder / 'more'}"
    start_one(folder, "-c", own, "-c", "broker.rack=a", "-c", "num.partitions=2")
    assert up(folder, "--nodes", "2").code == 0
    options = json.loads((folder / "options.json").read_text())
    assert options["settings"] == {"num.partitions": "2"}
    assert options["nodes"] == {"1": {"log.dirs": own.partition("=")[2], "broker.rack": "a"}}


def test_a_node_in_the_foreground_is_not_stopped_by_another_command(folder: Path) -> None:
    with subprocess.Popen(
        [sys.executable, "-m", "logctl", "up", "--port", "0", "--data", str(folder)],
        env=environment(None), stderr=subprocess.PIPE, text=True,
    ) as process:  # fmt: skip
        assert process.stderr is not None
        assert any("Ready at" in line for line in process.stderr)
        refused = up(folder, "--nodes", "3")
        process.terminate()
    assert refused.code not in (0, 1)
    assert f"node 1 runs in the foreground (process {process.pid})" in refused.err
    assert not (folder / "nodes.json").exists()
