"""Compaction, retention, DeleteRecords, topics that are created again and replicas that move, under kills and power
failures. `tests/bench/soak.py --workload storage` runs many seeds."""

from __future__ import annotations

import pytest
from support.fakes.planted import Plant
from support.fakes.planted_in_storage import STORAGE

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.storage import StorageSimulation

pytestmark = pytest.mark.slow

MINUTES = 0.3
ATTEMPTS = 30
SEEDS = [
    (1, 0),
    (3, 0),
    (1, 1),
    (1, 2),
    (1, 3),
    (3, 1),
    pytest.param(1, 51, id="a stop on a full disk"),
    pytest.param(1, 452, id="an empty segment whose name was never synced"),
    pytest.param(1, 646, id="retention after a producer snapshot was lost"),
    pytest.param(1, 733, id="a read that ends in a gap"),
]


@pytest.mark.parametrize(("nodes", "seed"), SEEDS)
def test_every_invariant_holds(nodes: int, seed: int) -> None:
    try:
        StorageSimulation(seed, nodes).run(MINUTES)
    except InvariantViolation as violation:
        command = f"python -m logctl.engine.simulation --storage --seed {seed} --nodes {nodes} --minutes {MINUTES}"
        violation.add_note(command)
        raise


@pytest.mark.parametrize("plant", STORAGE, ids=lambda plant: plant.__name__)
def test_a_planted_bug_violates_its_invariant(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    first_seed, invariant = STORAGE[plant]
    plant(monkeypatch)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        try:
            StorageSimulation(seed).run(MINUTES)
        except InvariantViolation as violation:
            if str(violation).startswith(f"{invariant}:"):
                return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not violate '{invariant}'")
