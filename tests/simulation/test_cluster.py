"""Three nodes in virtual time: votes, fencing, forwarding and replication under power failures, kills, suspended
processes, cut cables and failing disks. Every response to a client is checked.

Runs `LOGCTL_CLUSTER_SEEDS` seeds of `LOGCTL_CLUSTER_MINUTES` virtual minutes from `LOGCTL_CLUSTER_FIRST_SEED` on;
`tests/bench/soak.py` runs thousands. A failing seed prints the end of its trace.

Of the planted bugs only those that are found quickly are tested; `LOGCTL_PLANTED=all` tests every one, and
`tests/bench/planted.py` measures how long each takes.
"""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
from support.fakes.planted import Plant
from support.fakes.planted_in_clusters import FOUND_SOON, QUORUM
from support.fakes.planted_in_replicas import FOUND_SOON as REPLICATION_FOUND_SOON
from support.fakes.planted_in_replicas import REPLICATION
from support.history import check
from support.simulation_history import history

from logctl.engine.broker.metadata import metadata_commits
from logctl.engine.broker.replication import isr_manager
from logctl.engine.log.disk import DiskFault
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.wire.errors import WireError

SEEDS = int(os.environ.get("LOGCTL_CLUSTER_SEEDS", "2"))
FIRST_SEED = int(os.environ.get("LOGCTL_CLUSTER_FIRST_SEED", "0"))
MINUTES = float(os.environ.get("LOGCTL_CLUSTER_MINUTES", "0.3"))
TRACE_LINES = 80
ATTEMPTS = 6
ALL: dict[Plant, int] = {**QUORUM, **REPLICATION}
PLANTED = list(ALL) if os.environ.get("LOGCTL_PLANTED") == "all" else [*FOUND_SOON, *REPLICATION_FOUND_SOON]


def play(seed: int, minutes: float = MINUTES) -> SimulatedCluster:
    cluster = SimulatedCluster(seed)
    try:
        cluster.run(minutes)
    except BaseException as problem:
        command = f"python -m logctl.engine.simulation --seed {seed} --nodes 3 --minutes {minutes}"
        problem.add_note(f"{command}\n{cluster.trace.last(TRACE_LINES)}")
        raise
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SEEDS))
def test_three_nodes_hold_every_invariant(seed: int) -> None:
    sends, polls = history(play(seed).ledger)
    assert not check(sends, polls)


@pytest.mark.slow
def test_invariants_hold_when_the_controller_and_fetchers_apply_changes_late(monkeypatch: pytest.MonkeyPatch) -> None:
    """As after a change of thousands of partitions."""
    monkeypatch.setattr(metadata_commits, "_MANY_RECORDS", 0)
    monkeypatch.setattr(isr_manager, "_MANY_ROLES", 0)
    monkeypatch.setattr(isr_manager, "_POSTPONED_MS", 100)
    sends, polls = history(play(FIRST_SEED).ledger)
    assert not check(sends, polls)


@pytest.mark.integration
def test_three_nodes_give_the_same_trace_for_a_seed() -> None:
    """Also where the order of sets and dictionaries differs from process to process."""
    command = [sys.executable, "-m", "logctl.engine.simulation", "--seed", "3", "--nodes", "3", "--minutes", "0.1"]
    traces = {
        subprocess.run(command, env={**os.environ, "PYTHONHASHSEED": seed}, capture_output=True, check=True).stdout
        for seed in ("1", "2")
    }
    assert len(traces) == 1


@pytest.mark.slow
@pytest.mark.parametrize("plant", PLANTED, ids=lambda plant: plant.__name__)
def test_a_bug_planted_into_a_cluster_is_found(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    first_seed = ALL[plant]
    plant(monkeypatch)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        try:
            SimulatedCluster(seed).run(0.5)
        except AssertionError, DiskFault, WireError:
            return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not find it")
