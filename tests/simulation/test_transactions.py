"""Transactions of both protocols with compaction, retention, reassignments and deleted topics, under all faults.
`tests/bench/soak.py --workload transactions` runs many seeds."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.planted import Plant
from support.fakes.planted_in_transactions import TRANSACTIONS

from logctl.engine.broker.transactions import shard
from logctl.engine.broker.transactions.transaction import MAX_EPOCH, Transaction
from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.transaction_invariants import ABORT, COMMIT
from logctl.engine.simulation.transactions import TransactionSimulation

MINUTES = 0.2
ATTEMPTS = 30
SEEDS = [(1, 0), *(pytest.param(nodes, seed, marks=pytest.mark.slow) for nodes, seed in ((3, 0), (3, 1)))]


def play(nodes: int, seed: int) -> TransactionSimulation:
    simulation = TransactionSimulation(seed, nodes)
    try:
        simulation.run(MINUTES)
    except InvariantViolation as violation:
        arguments = f"--transactions --seed {seed} --nodes {nodes} --minutes {MINUTES}"
        violation.add_note(f"python -m logctl.engine.simulation {arguments}")
        raise
    return simulation


@pytest.mark.parametrize(("nodes", "seed"), SEEDS)
def test_every_invariant_holds(nodes: int, seed: int) -> None:
    transactions = play(nodes, seed).ledger.transactions.values()
    assert {transaction.outcome for transaction in transactions} >= {COMMIT, ABORT}


def exhaust_epochs_soon(patch: pytest.MonkeyPatch) -> None:
    """The first producer id of each transactional id has only a few epochs left."""

    class NearlyExhausted(Transaction):
        def __init__(self, *arguments: Any, **options: Any) -> None:
            super().__init__(*arguments, **options)
            if options == {"epoch": 0}:
                self.epoch = MAX_EPOCH - 2 - self.producer_id % 4

    patch.setattr(shard, "Transaction", NearlyExhausted)


@pytest.mark.slow
def test_every_invariant_holds_when_epochs_run_out(monkeypatch: pytest.MonkeyPatch) -> None:
    exhaust_epochs_soon(monkeypatch)
    transactions = play(1, 0).ledger.transactions.values()
    assert {transaction.producer.epoch for transaction in transactions} >= {MAX_EPOCH - 1, 0}


@pytest.mark.slow
@pytest.mark.parametrize("plant", TRANSACTIONS, ids=lambda plant: plant.__name__)
def test_a_planted_bug_violates_its_invariant(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    nodes, first_seed, beginning = TRANSACTIONS[plant]
    plant(monkeypatch)
    for seed in range(first_seed, first_seed + ATTEMPTS):
        try:
            play(nodes, seed)
        except InvariantViolation as violation:
            if str(violation).startswith(beginning):
                return
    pytest.fail(f"{ATTEMPTS} seeds from {first_seed} on did not end with '{beginning}'")
