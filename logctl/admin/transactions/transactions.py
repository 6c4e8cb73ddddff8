"""Ends transactions: one that hangs in a partition, and all open ones of a transactional id.

Two kinds of resource are looked at. `transaction NAME` is a transactional id in its coordinator's state. `open-
transaction TOPIC-PARTITION@OFFSET` is a transaction that a partition's leader holds open, named by the offset at which
it begins there; it does not exist once it has ended.

A hanging transaction is ended by writing the marker that its coordinator will not write (WriteTxnMarkers), with the
epochs of producer and coordinator from the leader's state. The transactions of a transactional id are ended by
requesting its producer id again (InitProducerId): its coordinator fences the producer that has it, and aborts what that
left open.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import always, on_each
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import iso_time
from logctl.admin.transactions.producers import holds, transactions_of
from logctl.client.admin.transactions import (
    ProducerState,
    TransactionDescription,
    describe_transactions,
    ids_may_be_hidden,
    producers_of,
    write_abort_marker,
)
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.names import check_name
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, NotFound, OperationFailed, UsageError
from logctl.wire import errors

_OPEN_NAME: Final = re.compile(r"(.+)-(\d+)@(\d+)")


class AbortArguments(TypedDict):
    topic: str
    partition: int
    start_offset: int
    producer_id: int
    producer_epoch: int
    coordinator_epoch: int


class TerminateArguments(TypedDict):
    transactional_id: str
    timeout_ms: int


# -- one that hangs in a partition -----------------------------------------------------------------------------------


def open_name(place: TopicPartition, start_offset: int) -> str:
    return f"{place[0]}-{place[1]}@{start_offset}"


class AbortHanging(NamedTuple):
    """Write the abort marker of the transaction that begins at `start_offset` of a partition. `forced`: even though its
    coordinator still knows it, and would end it by itself."""

    topic: str
    partition: int
    start_offset: int
    forced: bool = False

    @property
    def resource(self) -> Resource:
        return Resource("open-transaction", open_name((self.topic, self.partition), self.start_offset))

    def check(self) -> None:
        check_name(self.topic)
        for what, number in (("--partition", self.partition), ("--start-offset", self.start_offset)):
            if number < 0:
                raise UsageError(f"{what} {number}: must be 0 or more")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(self.resource,))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        where = f"partition {self.partition} of topic {self.topic}"
        title = f"abort the transaction that begins at offset {self.start_offset} of {where}"
        snapshot.raise_failure(self.resource.name)
        before = snapshot.states.get(self.resource)
        if before is None:
            note = f"no transaction that begins at offset {self.start_offset} is open in {where}"
            return Plan(title, notes=(note,), wants=self.wants())
        arguments: AbortArguments = {
            "topic": self.topic,
            "partition": self.partition,
            "start_offset": self.start_offset,
            "producer_id": before["producer_id"],
            "producer_epoch": before["producer_epoch"],
            "coordinator_epoch": max(0, before["coordinator_epoch"]),
        }
        producer = f"producer {before['producer_id']}, epoch {before['producer_epoch']}"
        step = Step(abort.name, f"{title} ({producer})", arguments, about=(self.resource,))
        change = Change(self.resource, before, None)
        plan = Plan(title, (change,), (step,), consequences=self._harms(before), wants=self.wants())
        return plan.allowing("transaction-running", "transaction-hidden") if self.forced else plan

    def _harms(self, before: Mapping[str, Any]) -> tuple[Consequence, ...]:
        """Return the harm of the abort, unless the transaction is known to hang."""
        loss = (
            f"if the transaction is aborted in partition {self.partition} of topic {self.topic} and its producer "
            "then commits it, its records in that partition are lost"
        )
        if before.get("may_be_hidden"):
            doubt = (
                "the transaction's producer may be running; logctl cannot check, because the current user is not "
                "authorized to describe all transactional ids"
            )
            advice = "ask an administrator for the Describe permission on all transactional ids (*)"
            return (warning("transaction-hidden", f"{doubt}; {loss}", advice),)
        if before["held_by"] is None:
            return ()
        known = f"the coordinator reports that transactional id {before['held_by']} is in state {before['held_state']}"
        message = f"the transaction is not hanging: {known}, and will end the transaction at its timeout; {loss}"
        end = Command(t"txn terminate {before['held_by']}")
        advice = f"run {end} to end the transaction now in all its partitions"
        return (warning("transaction-running", message, advice, transactional_id=before["held_by"]),)


def observe_open(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The open transactions of these names, as leaders and coordinators see them."""
    cluster, deadline = session.cluster, session.deadline
    seen = ObservedStates({}, {})
    places = {name: _place_in(name) for name in names}
    found = cluster.refresh(deadline, {place[0] for place, _ in places.values()}).topics
    there = {(topic.name, one.partition_index) for topic in found for one in topic.partitions}
    producers = producers_of(cluster, {place for place, _ in places.values() if place in there}, deadline)
    states = {(one.place, one.start_offset): one for one in producers.states if one.is_open}
    for name, (place, offset) in places.items():
        if place not in there:
            seen.failures[name] = NotFound(f"topic {place[0]} does not exist, or has no partition {place[1]}")
        elif place in producers.failures:
            seen.failures[name] = producers.failures[place]
        elif (place, offset) in states:
            _see(cluster, name, states[place, offset], seen, deadline)
    return seen


def _place_in(name: str) -> tuple[TopicPartition, int]:
    found = _OPEN_NAME.fullmatch(name)
    if found is None:
        raise UsageError(
            f"{name!r} does not identify an open transaction by its partition and first offset",
            "write the transaction as TOPIC-PARTITION@OFFSET, where OFFSET is its first offset in the partition",
        )
    return (found[1], int(found[2])), int(found[3])


def _see(cluster: Cluster, name: str, state: ProducerState, seen: ObservedStates, deadline: Deadline) -> None:
    known, failures = transactions_of(cluster, (state.producer_id,), deadline)
    transaction = known.get(state.producer_id)
    held = transaction if transaction is not None and holds(transaction, state.place) else None
    if failures and held is None:
        seen.failures[name] = next(iter(failures.values()))
        return
    seen.states[name] = {
        "producer_id": state.producer_id,
        "producer_epoch": state.producer_epoch,
        "coordinator_epoch": state.coordinator_epoch,
        "start_offset": state.start_offset,
        "held_by": None if held is None else held.transactional_id,
        "held_state": None if held is None else held.state,
        **({"may_be_hidden": True} if transaction is None and ids_may_be_hidden(cluster, deadline) else {}),
    }


@action("transaction.abort", on_each("topic", "topic", Risk.DESTRUCTIVE, deletes=True), apis=("WriteTxnMarkers",))
def abort(session: Session, arguments: AbortArguments, dry: bool) -> dict[Any, Any]:
    """The action of an AbortHanging's step. Nothing checks it but doing it."""
    place = arguments["topic"], arguments["partition"]
    resource = Resource("open-transaction", open_name(place, arguments["start_offset"]))
    need(session.cluster, "WriteTxnMarkers", session.deadline)
    if dry:
        return {resource: None}
    return {resource: write_abort_marker(session.cluster, place, arguments, session.deadline)}


# -- all that a transactional id has open ----------------------------------------------------------------------------


class Terminate(NamedTuple):
    """Fence the producer that has a transactional id, and abort the transaction that it has open."""

    transactional_id: str

    @property
    def resource(self) -> Resource:
        return Resource("transaction", self.transactional_id)

    def check(self) -> None:
        if not self.transactional_id:
            raise UsageError(
                "no transactional id was named", f"run {Command('txn list')} to list the transactional ids"
            )

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(self.resource,))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        title = f"terminate the transaction of transactional id {self.transactional_id}"
        snapshot.raise_failure(self.resource.name)
        before = snapshot.states.get(self.resource)
        if before is None:
            raise NotFound(
                f"the transactional id {self.transactional_id} was not found on any coordinator",
                f"run {Command('txn list')} to list the transactional ids",
            )
        if not before["open"]:
            note = f"transactional id {self.transactional_id} has no open transaction: its state is {before['state']}"
            return Plan(title, notes=(note,), wants=self.wants())
        if before["state"] == "PrepareCommit":
            raise OperationFailed(
                f"the transaction of transactional id {self.transactional_id} is committed, and cannot be aborted",
                "the transaction's commit is not complete yet on "
                f"{', '.join(before['partitions']) or 'the coordinator'}; run {Command('cluster health')} to find the "
                "partitions without a leader or with too few in-sync replicas",
            )
        count = len(before["partitions"])
        sentence = (
            f"{title}: fence producer {before['producer_id']} (epoch {before['producer_epoch']}) and abort its "
            f"writes to {count} {'partition' if count == 1 else 'partitions'}"
        )
        step = Step(
            terminate.name,
            sentence,
            TerminateArguments(transactional_id=self.transactional_id, timeout_ms=before["timeout_ms"]),
            about=(self.resource,),
        )
        reviewed = {key: before[key] for key in ("producer_id", "open", "transaction", "topics")}
        change = Change(self.resource, reviewed, {"open": False, "transaction": None})
        return Plan(title, (change,), (step,), wants=self.wants())


def observe_transactions(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Transactional ids as their coordinators know them."""
    found = describe_transactions(session.cluster, names, session.deadline)
    gone = errors.describe(errors.TRANSACTIONAL_ID_NOT_FOUND).name
    states: dict[str, State] = {
        one.transactional_id: {
            "state": one.state,
            "open": one.is_open,
            "producer_id": one.producer_id,
            "producer_epoch": one.producer_epoch,
            "timeout_ms": one.timeout_ms,
            "transaction": _identity(one) if one.is_open else None,
            "partitions": [f"{topic}-{number}" for topic, number in one.places],
            "topics": sorted({topic for topic, _ in one.places}),
        }
        for one in found.transactions
    }
    return ObservedStates(states, {name: error for name, error in found.failures.items() if error.kafka_name != gone})


def _identity(transaction: TransactionDescription) -> str:
    """Changes with every transaction of an id and with its commit, either of which makes a saved plan stale."""
    committed = ", committed" if transaction.state == "PrepareCommit" else ""
    return f"epoch {transaction.producer_epoch}, begun at {iso_time(transaction.start_ms)}{committed}"


@action("transaction.terminate", always(Risk.DESTRUCTIVE))
def terminate(session: Session, arguments: TerminateArguments, dry: bool) -> dict[Any, Any]:
    """The action of a Terminate's step."""
    name = arguments["transactional_id"]
    resource = Resource("transaction", name)
    return {resource: None if dry else _terminate(session.cluster, name, arguments["timeout_ms"], session.deadline)}


def _terminate(cluster: Cluster, name: str, timeout_ms: int, deadline: Deadline) -> LogctlError | None:
    """None when the coordinator has at least begun to abort. The abort alone is not enough: with transaction.version 2
    the producer could repeat the abort, learn the new epoch from the response, and continue."""
    from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests

    try:
        TransactionRequests(cluster, name).init_producer_id(timeout_ms, NO_IDENTITY, deadline)
    except LogctlError as error:
        return None if error.kafka_name == "CONCURRENT_TRANSACTIONS" else error
    return None


OPEN_TRANSACTION_KIND: Final = ResourceKind("open-transaction", observe=observe_open)
