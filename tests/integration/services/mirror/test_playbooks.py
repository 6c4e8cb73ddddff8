"""The ready-made playbooks of mirrors, on two nodes with a running mirror."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clients.committed import Committed
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.waiting import wait_until


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


def play(side: MirrorSide, playbook: str, mirror: str, *options: str, code: int = 0) -> str:
    done = side.logctl("playbook", "run", playbook, "-p", f"mirror={mirror}", *options, "--approve", "-y", code=code)
    return done.out + done.err


@contextmanager
def start(pair: ClusterPair, folder: Path, name: str, topic: str) -> Iterator[MirrorProcess]:
    options = "--mirror", name, "--topic", topic
    with MirrorProcess(folder / name, pair.source.address, pair.target.address, *options) as mirror:
        mirror.wait_for_log("is ready")
        yield mirror


def wait_for_state(side: MirrorSide, name: str, **fields: object) -> None:
    def is_reached() -> bool:
        mirrors = side.logctl("mirror", "list", "-o", "json").json["mirrors"]
        return any(mirror["name"] == name and fields.items() <= mirror.items() for mirror in mirrors)

    wait_until(is_reached, f"mirror {name} with {fields}", PATIENCE_S)


def test_a_migration_and_the_failback(pair, tmp_path):
    old, new = pair
    old.create("orders")
    old.fill("orders", 50)
    old.logctl("topic", "trim", "orders", "--before-offset", "20", "-y")
    Committed(old.address, "billing").put("orders", {0: 30})
    assert "mirror out is not running" in play(new, "migrate-cluster", "out", code=1)
    old.create_registry_topic("__orders")
    with start(pair, tmp_path, "out", "*orders") as mirror:
        wait_for_state(new, "out", state="running", undecided=["topic:__orders"])
        assert "no running mirror out reverses a failover" in play(new, "fail-back", "out", code=1)
        refusal = play(new, "migrate-cluster", "out", code=1)
        assert ("topic:__orders" in refusal, "-p leave=" in refusal) == (True, True)
        assert "account of the source cluster" in play(new, "migrate-cluster", "out", "-p", "leave=topic:__orders")
        assert mirror.wait() == 0
    assert Committed(new.address, "billing").look() == {0: 10}

    new.fill("orders", 5, first=50)
    Committed(new.address, "billing").put("orders", {0: 15})
    with start(pair.back, tmp_path, "back", "orders"):
        wait_for_state(old, "back", state="running")
        play(old, "fail-back", "back")
    pair.assert_equal("orders")
    assert Committed(old.address, "billing").look() == {0: 35}


def test_a_lost_source_and_the_failback_past_its_uncopied_records(pair, tmp_path):
    old, new = pair
    old.create("payments")
    old.fill("payments", 10)
    Committed(old.address, "ledger").put("payments", {0: 4})
    pair.run_once("--mirror", "standby", "--topic", "payments")
    old.fill("payments", 3, first=10)
    old.node.kill()
    try:
        assert "group ledger" in play(new, "fail-over-to-mirror", "standby")
    finally:
        old.node.start()
    assert Committed(new.address, "ledger").look() == {0: 4}

    new.fill("payments", 2, first=100)
    with start(pair.back, tmp_path, "repaired", "payments"):
        wait_for_state(old, "repaired", state="running", stopped=1)
        assert "records that were lost in the failover" in play(old, "fail-back", "repaired", code=1)
        old.logctl("mirror", "resume", "payments", "--mirror", "repaired", "-y")
        wait_for_state(old, "repaired", stopped=0)
        play(old, "fail-back", "repaired")
    assert [record.value for record in old.records("payments")[0]] == [b"v%d" % n for n in (*range(13), 100, 101)]
    assert Committed(old.address, "ledger").look() == {0: 4}
