"""Transactions: what hangs and what does not, and the plans that end them."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.assessed import judged

from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.transactions.producers import hanging_among
from logctl.admin.transactions.states import checked_states
from logctl.admin.transactions.transactions import AbortHanging, Terminate
from logctl.client.admin.transactions import ProducerState, TransactionDescription
from logctl.common.errors import OperationFailed, UsageError


def state(partition: int = 0, producer_id: int = 7) -> ProducerState:
    return ProducerState(("orders", partition), producer_id, 3, 41, 1000, -1, 20)


def known(name: str = "Ongoing", *partitions: int) -> dict[int, TransactionDescription]:
    places = tuple(("orders", number) for number in partitions)
    return {7: TransactionDescription("pay", 1, 7, 3, name, 60_000, 900, places)}


# -- what hangs --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"])
def test_what_its_coordinator_will_end_does_not_hang(name: str) -> None:
    assert hanging_among([state()], known(name, 0, 1)) == []


def test_a_transaction_without_a_coordinator_hangs() -> None:
    [found] = hanging_among([state()], {})
    assert (found.state.start_offset, found.transactional_id) == (20, None)


@pytest.mark.parametrize("name", ["Empty", "CompleteCommit", "CompleteAbort", "Dead"])
def test_what_is_over_for_its_coordinator_hangs(name: str) -> None:
    assert [one.transactional_id for one in hanging_among([state()], known(name, 0))] == ["pay"]


def test_what_is_open_elsewhere_hangs_here() -> None:
    assert [one.state.place for one in hanging_among([state(0), state(1)], known("Ongoing", 1))] == [("orders", 0)]


# -- aborting ----------------------------------------------------------------------------------------------------------

ABORT = AbortHanging("orders", 0, 20)
OPEN: dict[str, Any] = {
    "producer_id": 7,
    "producer_epoch": 3,
    "coordinator_epoch": -1,
    "start_offset": 20,
    "held_by": None,
    "held_state": None,
}


def seen(resource: Resource, found: dict[str, Any] | None) -> Snapshot:
    return Snapshot("c", states={resource: found})


def test_a_hanging_transaction_is_aborted_with_the_epochs_of_its_producer() -> None:
    plan = judged(ABORT, seen(ABORT.resource, OPEN))
    [step], [change] = plan.steps, plan.changes
    assert (step.action, plan.risk) == ("transaction.abort", Risk.DESTRUCTIVE)
    assert step.arguments == {
        "topic": "orders",
        "partition": 0,
        "start_offset": 20,
        "producer_id": 7,
        "producer_epoch": 3,
        "coordinator_epoch": 0,
    }
    assert step.undo is None
    assert (change.resource.name, change.before, change.after) == ("orders-0@20", OPEN, None)


def test_one_that_is_over_needs_nothing() -> None:
    plan = ABORT.plan(seen(ABORT.resource, None))
    assert plan.steps == ()
    assert plan.notes == ("no transaction that begins at offset 20 is open in partition 0 of topic orders",)


def test_one_that_does_not_hang_is_left_to_its_coordinator() -> None:
    held = seen(ABORT.resource, {**OPEN, "held_by": "pay", "held_state": "Ongoing"})
    [harm] = unallowed(judged(ABORT, held), ())
    assert (harm.kind, harm.fields) == ("transaction-running", {"transactional_id": "pay"})
    assert "logctl txn terminate pay" in harm.advice
    forced = judged(ABORT._replace(forced=True), held)
    assert len(forced.steps) == len(forced.consequences) == 1
    assert not unallowed(forced, ())


def test_a_malformed_partition_is_refused_before_any_request() -> None:
    for wrong in (ABORT._replace(partition=-1), ABORT._replace(start_offset=-1), ABORT._replace(topic="a b")):
        with pytest.raises(UsageError):
            wrong.check()


# -- terminating -------------------------------------------------------------------------------------------------------

TERMINATE = Terminate("pay")
ONGOING: dict[str, Any] = {
    "state": "Ongoing",
    "open": True,
    "producer_id": 7,
    "producer_epoch": 3,
    "timeout_ms": 60_000,
    "transaction": "epoch 3, begun at noon",
    "partitions": ["orders-0", "orders-1"],
    "topics": ["orders"],
}


def test_an_open_transaction_is_terminated_and_its_timeout_stays() -> None:
    plan = judged(TERMINATE, seen(TERMINATE.resource, ONGOING))
    [step], [change] = plan.steps, plan.changes
    assert (step.action, plan.risk) == ("transaction.terminate", Risk.DESTRUCTIVE)
    assert step.arguments == {"transactional_id": "pay", "timeout_ms": 60_000}
    assert "fence producer 7 (epoch 3) and abort its writes to 2 partitions" in step.sentence
    assert change.after == {"open": False, "transaction": None}
    assert change.before["topics"] == ["orders"]


def test_a_transactional_id_with_nothing_open_needs_nothing() -> None:
    plan = TERMINATE.plan(seen(TERMINATE.resource, {**ONGOING, "open": False, "state": "CompleteCommit"}))
    assert plan.steps == ()
    assert plan.notes == ("transactional id pay has no open transaction: its state is CompleteCommit",)


def test_a_transaction_whose_commit_is_decided_is_not_terminated() -> None:
    committed = "the transaction of transactional id pay is committed, and cannot be aborted"
    with pytest.raises(OperationFailed, match=committed) as raised:
        TERMINATE.plan(seen(TERMINATE.resource, {**ONGOING, "state": "PrepareCommit"}))
    assert "orders-0, orders-1" in raised.value.hint


def test_an_unknown_transactional_id_is_refused() -> None:
    with pytest.raises(OperationFailed, match="the transactional id pay was not found on any coordinator"):
        TERMINATE.plan(seen(TERMINATE.resource, None))


# -- listing -----------------------------------------------------------------------------------------------------------


def test_states_are_spelt_as_kafka_spells_them() -> None:
    assert checked_states(("ongoing", "PREPARECOMMIT")) == ("Ongoing", "PrepareCommit")
    with pytest.raises(UsageError, match="--state open: unknown transaction state"):
        checked_states(("open",))
