"""A mirror goes on after a stray producer, a trim and a kill, and reports these events correctly."""

from __future__ import annotations

import signal
from collections.abc import Iterator

import pytest
from support.clusters import services
from support.clusters.mirrors import QUICK, ClusterPair, cluster_pair
from support.command_runner import CommandResult
from support.fixtures.services import folder

from logctl.local.services import signal_service
from logctl.wire.records import NewRecord

__all__ = ["folder"]
pytestmark = pytest.mark.usefixtures("folder")


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


def create(pair: ClusterPair, name: str) -> None:
    pair.source.create(name)
    pair.source.fill(name, 3)


def copy(pair: ClusterPair, name: str, code: int = 0) -> CommandResult:
    return pair.run_once("--mirror", name, "--topic", name, code=code)


def fail_over(pair: ClusterPair, name: str) -> CommandResult:
    copy(pair, name)
    return pair.target.logctl("mirror", "failover", name, "--quiet-period", "1ms", "-y")


def test_one_resume_keeps_the_foreign_records_that_came_after_the_stop(pair: ClusterPair) -> None:
    create(pair, "stray")
    copy(pair, "stray")
    pair.target.produce("stray", [NewRecord(b"first", b"")])
    copy(pair, "stray", code=1)
    pair.target.produce("stray", [NewRecord(b"second", b"")])
    pair.source.fill("stray", 1, first=3)
    pair.target.logctl("mirror", "resume", "stray", "--mirror", "stray", "-y")
    copy(pair, "stray")
    assert [record.key for record in pair.target.records("stray")[0][3:]] == [b"first", b"second", b"k3"]


def test_a_failback_passes_a_trimmed_marker(pair: ClusterPair) -> None:
    create(pair, "marker")
    pair.source.logctl("group", "reset", "reader", "--topic", "marker", "--to-latest", "-y")
    fail_over(pair, "marker")
    pair.target.logctl("topic", "trim", "marker", "--to-latest", "-y")
    pair.target.fill("marker", 1, first=3)
    back = fail_over(pair.back, "marker")
    assert [record.key for record in pair.source.records("marker")[0]] == [b"k0", b"k1", b"k2", b"k3"]
    assert "reader" not in "".join(line for line in back.err.splitlines() if line.startswith("warning"))


def test_a_failback_stops_at_a_trimmed_record(pair: ClusterPair) -> None:
    create(pair, "lost")
    fail_over(pair, "lost")
    pair.target.fill("lost", 1, first=3)
    pair.target.logctl("topic", "trim", "lost", "--to-latest", "-y")
    assert "before the mirror had read that far" in copy(pair.back, "lost", code=1).err


@pytest.mark.parametrize(
    ("topic", "settings"),
    [("held", ["retention.ms=30d"]), ("stamped", ["cleanup.policy=compact", "message.timestamp.type=LogAppendTime"])],
)
def test_no_failover_blames_another_tool_for_held_settings(pair: ClusterPair, topic: str, settings: list[str]) -> None:
    create(pair, topic)
    pair.source.logctl("config", "set", "--topic", topic, *settings, "-y")
    fail_over(pair, topic)
    for direction, mirror in (pair.back, topic), (pair, f"{topic}-again"), (pair.back, f"{topic}-again"):
        direction.run_once("--mirror", mirror, "--topic", topic)
        switch = direction.target.logctl("mirror", "failover", mirror, "--quiet-period", "1ms", "-y")
        assert "another tool" not in switch.out + switch.err


def test_a_killed_mirror_is_not_running_until_it_is_started_again(pair: ClusterPair) -> None:
    create(pair, "killed")
    services.logctl(*pair.run_words("--mirror", "killed", "--topic", "killed", *QUICK, "--detach", *services.PATIENT))
    pair.wait_until_equal("killed")
    signal_service(services.service_named("mirror"), signal.SIGKILL)
    services.wait_for_states(mirror="died")
    assert "has no running instance" in pair.target.logctl("mirror", "status", "killed").err
    create(pair, "single")
    copy(pair, "single")  # takes the same service name
    pair.source.fill("killed", 1, first=3)
    services.logctl("service", "start", "mirror", *services.PATIENT)
    pair.wait_until_equal("killed")
