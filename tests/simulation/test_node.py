"""A node in virtual time: power failures, kills, full and failing disks. Every response to a client is checked.

Runs `LOGCTL_NODE_SEEDS` seeds from `LOGCTL_NODE_FIRST_SEED` on. A failing seed prints the end of its trace, and `python
-m logctl.engine.simulation --seed N` prints all of it. A bug found by a seed gets a test of its own beside those of its
module.
"""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
from support.fakes.planted import BUGS, Plant, answers_before_the_flush
from support.history import check
from support.simulation_history import history

from logctl.engine.log.disk import DiskFault
from logctl.engine.log.flush_journal import FlushJournal
from logctl.engine.simulation.__main__ import main
from logctl.engine.simulation.single_node import SingleNodeSimulation
from logctl.wire.errors import WireError

SEEDS = int(os.environ.get("LOGCTL_NODE_SEEDS", "2"))
FIRST_SEED = int(os.environ.get("LOGCTL_NODE_FIRST_SEED", "0"))
EVENTS = int(os.environ.get("LOGCTL_NODE_EVENTS", "60"))
TRACE_LINES = 60
ATTEMPTS = 6


def play(seed: int, events: int) -> SingleNodeSimulation:
    world = SingleNodeSimulation(seed)
    try:
        world.run(events)
    except BaseException as problem:
        command = f"python -m logctl.engine.simulation --seed {seed} --events {events}"
        problem.add_note(f"{command}\n{world.trace.last(TRACE_LINES)}")
        raise
    return world


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SEEDS))
def test_every_invariant_holds(seed: int) -> None:
    world = play(seed, EVENTS)
    sends, polls = history(world.ledger)
    assert not check(sends, polls)


@pytest.mark.integration
def test_the_trace_is_the_same_for_a_seed() -> None:
    """Also where the order of sets and dictionaries differs from process to process."""
    command = [sys.executable, "-m", "logctl.engine.simulation", "--seed", "3", "--events", "12"]
    traces = {
        subprocess.run(command, env={**os.environ, "PYTHONHASHSEED": seed}, capture_output=True, check=True).stdout
        for seed in ("1", "2")
    }
    assert len(traces) == 1


@pytest.mark.slow
@pytest.mark.parametrize("plant", BUGS, ids=lambda plant: plant.__name__)
def test_a_planted_bug_is_found(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    first_seed = BUGS[plant]
    plant(monkeypatch)
    if "journal" not in plant.__name__:  # a replay repairs what the bugs of direct flushes and of recovery lose
        monkeypatch.setattr(FlushJournal, "upkeep", lambda journal, now_ms: None)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        world = SingleNodeSimulation(seed)
        try:
            world.run(100)
        except AssertionError, DiskFault, WireError:
            return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not find it")


def test_a_failed_run_names_the_violated_invariant(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    answers_before_the_flush(monkeypatch)
    assert main(["--seed", "0", "--events", "100", "--last", "1"]) == 1
    outcome = capsys.readouterr().out.splitlines()[-1]
    assert outcome.startswith("simulation seed 0: the invariant 'acknowledged' is violated: ")
