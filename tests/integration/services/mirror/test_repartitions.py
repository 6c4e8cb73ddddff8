"""Repartition topics, treated as Kafka Streams treats them: written, committed, and purged up to the commit."""

from __future__ import annotations

import json

import pytest
from support.clients.committed import Committed
from support.clusters.mirrors import ClusterPair, cluster_pair
from support.command_runner import run_command

OF_STREAMS = {"cleanup.policy": "delete", "retention.ms": "-1"}
STREAM_TIME = "AgAAAaLBx8Uj"
"""The metadata of an offset that Kafka Streams 4.4 has committed."""


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


class Application:
    """A mirror, and a topic of which ten records are copied and twenty are not."""

    def __init__(self, pair: ClusterPair, name: str, suffix: str = "x-repartition", settings=OF_STREAMS) -> None:
        self.pair, self.name, self.topic = pair, name, f"{name}-{suffix}"
        pair.source.create(self.topic, 1, settings)
        pair.source.fill(self.topic, 10)
        self.copy()
        pair.source.fill(self.topic, 20, first=10)

    def copy(self, *options: str, code: int = 0):
        return self.pair.run_once("--mirror", self.name, "--topic", f"{self.name}-*", *options, code=code)

    def purge(self, offset: int, group: str | None = None) -> None:
        Committed(self.pair.source.address, group or self.name).put(self.topic, {0: offset})
        self.pair.source.admin.delete_before(self.topic, 0, offset)

    def mirror(self, verb: str, *options: str, code: int = 0):
        done = run_command("mirror", verb, self.name, "--to", self.pair.target.address, *options)
        assert done.code == code, done.out + done.err
        return done

    def row(self, verb: str, *options: str, code: int = 0):
        [row] = json.loads(self.mirror(verb, "-o", "json", *options, code=code).out)["topics"]
        return row

    def copied_keys(self) -> list[int]:
        return [int(record.key[1:]) for record in self.pair.target.records(self.topic).get(0, ())]


def test_purged_records_stop_nothing_and_leave_the_copy(pair):
    application = Application(pair, "purging")
    application.purge(25)
    row = application.row("status")
    assert (row["cause"], row["behind"], row["is_exact"]) == (None, 5, True)

    application.copy()
    assert application.copied_keys() == list(range(25, 30))
    offset = pair.target.records(application.topic)[0][0].offset
    assert Committed(pair.target.address, "purging").look() == {0: offset}
    assert " exact " in application.mirror("groups").out
    row = application.row("verify", "--strict")
    assert (row["verdict"], row["equal"], row["different"]) == ("equal", 5, 0)
    assert "before 25 not compared" in row["problem"]

    pair.source.fill(application.topic, 5, first=30)
    application.purge(35)
    assert "logctl mirror run" in application.mirror("failover", "-y", code=1).err
    application.copy()
    assert application.copied_keys() == []
    assert " exact " in application.mirror("groups").out
    application.mirror("failover", "-y", "--quiet-period", "1ms")


@pytest.mark.parametrize(
    ("name", "suffix", "settings", "group"),
    [
        ("ordinary", "x-orders", OF_STREAMS, None),
        ("retained", "x-repartition", {"retention.ms": "86400000"}, None),
        ("unowned", "x-repartition", OF_STREAMS, "billing"),
    ],
)
def test_a_trim_of_another_topic_stops_and_counts_as_a_loss(pair, name, suffix, settings, group):
    application = Application(pair, name, suffix, settings)
    application.purge(30, group)
    application.copy(code=1)
    row = application.row("status", code=1)
    assert (row["cause"], row["behind"], row["is_exact"]) == ("records_expired", 20, False)
    assert application.copied_keys() == list(range(10))


def test_a_purge_stops_until_every_group_has_passed_it(pair):
    application = Application(pair, "shared")
    Committed(pair.source.address, "audit").put(application.topic, {0: 12})
    application.purge(25)
    assert "group audit" in application.copy(code=1).err
    assert application.copied_keys() == list(range(10))
    Committed(pair.source.address, "audit").put(application.topic, {0: 25})
    application.copy()
    assert application.copied_keys()[-5:] == list(range(25, 30))


def test_the_copy_keeps_what_a_group_has_not_read_on_the_target(pair):
    application = Application(pair, "kept")
    Committed(pair.target.address, "kept").put(application.topic, {0: 4})
    application.purge(8)
    application.copy()
    assert application.copied_keys() == list(range(4, 30))


@pytest.mark.parametrize(
    ("name", "run_options", "failover_options", "kinds"),
    [
        ("whole", (), (), ["local-state"]),
        ("lost", (), ("--source-lost",), ["local-state", "inconsistent-state"]),
        ("prefixed", ("--prefix",), (), ["local-state", "prefixed-topics"]),
        ("partial", ("--exclude", "*-changelog"), (), ["local-state", "topics-left-out"]),
        ("groupless", ("--exclude-group", "groupless"), (), ["group-left-out"]),
    ],
)
def test_the_failover_says_what_an_application_needs(pair, name, run_options, failover_options, kinds):
    for topic in (f"{name}-input", f"{name}-counts-changelog"):
        pair.source.create(topic)
        pair.source.fill(topic, 3)
    Committed(pair.source.address, name).put(f"{name}-input", {0: 2}, STREAM_TIME)
    Committed(pair.source.address, f"plain-{name}").put(f"{name}-input", {0: 2}, "a consumer's note")
    pair.run_once("--mirror", name, "--topic", f"{name}-*", *run_options)
    words = "mirror", "failover", name, "--to", pair.target.address, "--dry-run", "-o", "json"
    done = run_command(*words, *failover_options)
    refusing = [f"streams-{kind}" for kind in kinds if kind.endswith("left-out")]
    if refusing:
        assert (done.code, f"--allow {refusing[0]}" in done.out + done.err) == (5, True)
        done = run_command(*words, "--allow", *refusing)
    assert done.code == 0, done.err
    consequences = [entry for entry in json.loads(done.out)["consequences"] if entry["kind"].startswith("streams-")]
    assert [entry["kind"].removeprefix("streams-") for entry in consequences] == kinds
    assert all(entry["fields"]["applications"] == [name] for entry in consequences)
