"""Share groups and a streams group with transactions, compaction, deleted records, moves and tiered topics, under all
faults. `tests/bench/soak.py --workload shares` runs many seeds."""

from __future__ import annotations

import pytest
from support.fakes.planted import Plant
from support.fakes.planted_in_shares import SHARES

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.share_invariants import ACCEPT, GAP, REJECT, RELEASE
from logctl.engine.simulation.shares import ShareSimulation

pytestmark = pytest.mark.slow

MINUTES = 0.2
ATTEMPTS = 20


def play(nodes: int, seed: int) -> ShareSimulation:
    simulation = ShareSimulation(seed, nodes)
    try:
        simulation.run(MINUTES)
    except InvariantViolation as violation:
        arguments = f"--shares --seed {seed} --nodes {nodes} --minutes {MINUTES}"
        violation.add_note(f"python -m logctl.engine.simulation {arguments}")
        raise
    return simulation


def test_an_operator_that_made_no_change_does_not_fail_the_recovery() -> None:
    simulation = ShareSimulation(1, 1)
    simulation.reassigner.change_probability = 0
    simulation.run(0.02)
    assert simulation.reassigner.progress >= 3


@pytest.mark.parametrize(("nodes", "seed"), [(1, 1), (3, 4)])
def test_every_invariant_holds(nodes: int, seed: int) -> None:
    deliveries = play(nodes, seed).ledger.deliveries()
    assert {lent.verdict for lent in deliveries if lent.answer} == {GAP, ACCEPT, RELEASE, REJECT}
    assert any(lent.count == lent.fetch.session.group.delivery_limit for lent in deliveries)


@pytest.mark.parametrize("plant", SHARES, ids=lambda plant: plant.__name__)
def test_a_planted_bug_violates_its_invariant(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    beginning, first_seed = SHARES[plant]
    plant(monkeypatch)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        try:
            play(1, seed)
        except InvariantViolation as violation:
            if str(violation).startswith(beginning):
                return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not end with '{beginning}'")
