"""Two topics are deleted under running applications, and an operator gets them back by following logctl's messages."""

from __future__ import annotations

import itertools
import json
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.clients import PATIENCE_S, live_application
from support.clients.backups import read_topic
from support.clients.committed import Committed
from support.clients.members import READ, Joining
from support.clients.members.kinds import kind
from support.clusters.apache import apache_cluster
from support.clusters.engine_matrix import HEAP, QUICK
from support.clusters.local_cluster import several_up
from support.fixtures.cli import run_in_process
from support.java import compile_java, java_command
from support.waiting import wait_until

from logctl.services.backup.admin import restore_run

TOPICS = {"orders": "delete", "prices": "compact"}
CREATIONS = {
    "automatic": {"auto.create.topics.enable": "true", "num.partitions": "1", "default.replication.factor": "1"},
    "alike": {"auto.create.topics.enable": "true", "num.partitions": "3"},
    "manual": {"auto.create.topics.enable": "false"},
}
LIBRARIES = "java", "librdkafka"


class Applications:
    """The producers or the consumers of both libraries. A consumer's group has the name of its library."""

    def __init__(self, role, bootstrap, folder, stack):
        self.role, self.bootstrap, self.folder, self.stack = role, bootstrap, folder, stack
        self.running, self.first_values = [], itertools.count(0, 1_000_000)

    def start(self):
        java = java_command("LiveApplication", compile_java([Path(__file__).parent / "java" / "LiveApplication.java"]))
        for library, program in zip(LIBRARIES, (java, [sys.executable, "-P", live_application.__file__]), strict=True):
            argument = library if self.role == "consume" else str(next(self.first_values))
            with (self.folder / f"{self.role}-{library}").open("ab") as output:
                command = [*program, self.role, self.bootstrap, argument, *TOPICS]
                process = self.stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output))
            self.stack.callback(process.kill)
            self.running.append(process)

    def stop(self):
        while self.running:
            self.running.pop().communicate(b"\n", PATIENCE_S)

    def records(self, *libraries):
        """Return the topic, key and value of each acknowledged or consumed record."""
        texts = [(self.folder / f"{self.role}-{library}").read_text() for library in libraries or LIBRARIES]
        return {tuple(line.split()) for text in texts for line in text.split("\n")[:-1]}

    def await_more(self, count):
        before = {library: self.records(library) for library in LIBRARIES}

        def least_added():
            added = [[topic for topic, *_ in self.records(library) - before[library]] for library in LIBRARIES]
            return min(topics.count(topic) for topics in added for topic in TOPICS)

        wait_until(lambda: least_added() >= count, f"the applications to {self.role}", 120)


class SupervisedConsumer:
    """A consumer of `orders` that a supervisor restarts at the worst moment: the topic has records, but no offsets."""

    def __init__(self, bootstrap, stack, monkeypatch):
        self.joining, self.stack, self.runs = (
            Joining(bootstrap, "supervised", "orders", session_timeout_ms=60_000),
            stack,
            [],
        )
        move_groups = restore_run.move_groups

        def move_after_a_restart(session, topic, *arguments, **options):
            if topic.name == "orders":
                self.start()
            return move_groups(session, topic, *arguments, **options)

        monkeypatch.setattr(restore_run, "move_groups", move_after_a_restart)

    def start(self):
        self.runs.append(kind("librdkafka eager", None).join(self.joining))
        self.stack.callback(self.runs[-1].leave)
        wait_until(self.runs[-1].assignment, "the supervised consumer to join")

    def stop(self):
        self.runs[-1].leave()

    def values(self):
        return [event.value for member in self.runs for event in member.events if event.what == READ]

    def undo_replay(self, reset):
        self.stop()
        self.runs.pop()
        assert run(f"{reset} --wait -y").code == 0
        self.start()


def run(line):
    done = run_in_process(*shlex.split(line))
    print(f"$ logctl {line}\n{done.out}{done.err}")
    return done


def follow_messages(line, producers, consumers, resets, depth=0):
    """Run a command. After a failure stop the clients that its message names, and run the commands that it gives.
    The commands that end a replay are added to `resets`."""
    assert depth < 6, "the messages do not lead to a restore"
    done = run(f"{line} -y")
    text = done.out + done.err
    if "stop the producers and repeat" in text:
        producers.stop()
    if "stop the consumers and repeat" in text:
        consumers.stop()
        wait_until(
            lambda: run_in_process("group", "list", *LIBRARIES).out.lower().count("empty") == 2, "the members to leave"
        )
    for command in re.findall(r"hint: first run `logctl ([^`]*)`", text):
        assert run(f"{command} -y").code == 0
    replays = set(re.findall(r"replay the whole topic[^`\n]*`logctl (group reset [^`]*)`", text))
    resets.update(replays)
    advised = list(dict.fromkeys(re.findall(r"`logctl (backup restore [^`]*--replace[^`]*)`", text)))
    is_restored = not done.code or (replays and not advised)
    for command in re.findall(r"after the restore, run `logctl ([^`]*)`", text) if is_restored else advised or [line]:
        follow_messages(command, producers, consumers, resets, depth + 1)


def check_records(bootstrap, acknowledged):
    """Every acknowledged record is there, and each key has its values in one partition, the newest last."""
    found, places, values = set(), defaultdict(set), defaultdict(list)
    for topic in TOPICS:
        for number, records in read_topic(bootstrap, topic).items():
            for key, value, *_ in records:
                found.add((topic, key.decode(), value.decode()))
                places[topic, key].add(number)
                values[topic, key].append(int(value))
    assert not acknowledged - found
    assert {len(numbers) for numbers in places.values()} == {1}
    assert [numbers for numbers in values.values() if numbers != sorted(numbers)] == []


@pytest.mark.parametrize("creation", CREATIONS)
@pytest.mark.parametrize("engine", ["logctl", "apache"])
def test_deleted_topics_come_back_with_every_acknowledged_record(engine, creation, tmp_path, monkeypatch):
    for folder in ("config", "state"):
        monkeypatch.setenv(f"XDG_{folder.upper()}_HOME", str(tmp_path / folder))
    store, data = tmp_path / "store", tmp_path / "data"
    store.mkdir()
    data.mkdir()
    settings = QUICK | CREATIONS[creation]
    if engine == "logctl":
        nodes = several_up(data, settings, 3)
    else:
        nodes = apache_cluster(data, {**settings, "log.cleaner.dedupe.buffer.size": "8388608"}, nodes=3, heap=HEAP)
    with nodes as bootstrap, ExitStack() as stack:
        run(f"context add live -b {bootstrap} --backup-store {store} --use")
        for topic, policy in TOPICS.items():
            run(f"topic create {topic} --partitions 3 --replication-factor 3 --config cleanup.policy={policy}")
        for topic, group in itertools.product(TOPICS, LIBRARIES):
            Committed(bootstrap.split(",")[0], group).put(topic, dict.fromkeys(range(3), 0))
        producers, consumers = (Applications(role, bootstrap, tmp_path, stack) for role in ("produce", "consume"))
        for applications in (producers, consumers):
            applications.start()
            applications.await_more(40)
        supervised = SupervisedConsumer(bootstrap, stack, monkeypatch)
        supervised.start()
        read = supervised.runs[0].events
        wait_until(lambda: len({at for one in read if one.what == READ for at in one.offsets}) == 3, "all partitions")
        supervised.stop()
        allow = "" if creation == "manual" else "--allow deleted-topic-exists"  # the producers create the topics again
        if engine == "apache":  # its brokers cannot refuse the last writes
            assert run(f"topic delete orders prices -y {allow}").code == 5
            producers.stop()
        assert run(f"topic delete orders prices -y {allow}").code == 0
        if creation != "manual" and not producers.running:
            producers.start()
        if creation != "manual":
            producers.await_more(10)

        follow_messages("audit undo last", producers, consumers, resets := set())
        assert len(resets) == (engine == "apache")
        for reset in resets:
            supervised.undo_replay(reset)

        for applications in (producers, consumers):
            if not applications.running:
                applications.start()
        producers.await_more(40)
        producers.stop()
        check_records(bootstrap, producers.records())
        wait_until(lambda: all(consumers.records(group) >= producers.records() for group in LIBRARIES), "the groups")
        orders = [value.decode() for records in read_topic(bootstrap, "orders").values() for _, value, *_ in records]
        wait_until(lambda: len(supervised.values()) >= len(orders), "the supervised consumer")
        assert sorted(supervised.values()) == sorted(orders)
        [prices] = json.loads(run("topic describe prices -o json").out)["topics"]
        assert (prices["configs"], prices["replication_factor"]) == ({"cleanup.policy": "compact"}, 3)
