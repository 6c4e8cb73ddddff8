"""Tiered storage with a failing store, under kills, power failures and changes of leader.
`tests/bench/soak.py --workload tiering` runs many seeds."""

from __future__ import annotations

import pytest
from support.fakes.planted import Plant
from support.fakes.planted_in_tiering import TIERING

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.tiering import TieringSimulation

MINUTES = 0.2
ATTEMPTS = 30
SEEDS = [(1, 0), pytest.param(3, 0, marks=pytest.mark.slow, id="unclean elections")]


@pytest.mark.parametrize(("nodes", "seed"), SEEDS)
def test_every_invariant_holds(nodes: int, seed: int) -> None:
    world = TieringSimulation(seed, nodes)
    try:
        world.run(MINUTES)
    except InvariantViolation as violation:
        command = f"python -m logctl.engine.simulation --tiering --seed {seed} --nodes {nodes} --minutes {MINUTES}"
        violation.add_note(command)
        raise
    assert any("removed; the local log now starts" in line.details for line in world.trace.lines)


@pytest.mark.slow
@pytest.mark.parametrize("plant", TIERING, ids=lambda plant: plant.__name__)
def test_a_planted_bug_violates_its_invariant(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    first_seed, invariant = TIERING[plant]
    plant(monkeypatch)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        try:
            TieringSimulation(seed).run(MINUTES)
        except InvariantViolation as violation:
            if str(violation).startswith(f"{invariant}:"):
                return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not violate '{invariant}'")
