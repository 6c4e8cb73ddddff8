"""The coordinator of the transactional ids in the partitions of `__transaction_state` that this node leads.

`coordinators/runtime.py` loads the partitions, and `shard.py` decides. This module connects them with the cluster:

- A request is answered, also with an error, once the state that it has seen is durable.
- A request that meets a transaction whose markers are being written waits for them, for at most
  `add.partitions.to.txn.retry.backoff.max.ms`. Only then does it get CONCURRENT_TRANSACTIONS, and its client pauses.
- When a Prepare record is durable, `marker_sender.py` delivers the markers; then the Complete record is written.
- Transactions past their timeout are aborted, and unused ids expire, at the intervals of Apache Kafka's settings.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.coordinators.runtime import CoordinatorRuntime
from logctl.engine.broker.coordinators.shard import CoordinatorTopic
from logctl.engine.broker.coordinators.timers import Timer, Timers
from logctl.engine.broker.producer_ids import NoProducerId
from logctl.engine.controller.names import TRANSACTION_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.transactions.marker_sender import MarkerSender
    from logctl.engine.broker.transactions.shard import TransactionShard
    from logctl.engine.broker.transactions.transaction import Transaction

RETRY_MS: Final = 100
"""The pause before a step of the coordinator that the log has refused is tried again."""

Step = Callable[["TransactionShard", CoordinatorResult], Any]
Done = Callable[[int, Any], None]
"""Gets an error code, and without an error the value that the step has returned."""


class _Submitted:
    """A request on its way through the coordinator; also the `PendingReply` that waits for the log."""

    __slots__ = ("code", "deadline_ms", "done", "step", "transactional_id")

    def __init__(self, transactional_id: str, step: Step, done: Done, deadline_ms: int) -> None:
        self.transactional_id = transactional_id
        self.step = step
        self.done = done
        self.deadline_ms = deadline_ms
        self.code = errors.NONE

    def __call__(self, response: Any) -> None:
        self.done(self.code, response)

    def fail(self, code: int) -> None:
        self.done(code, None)


class _Decision:
    """Waits until the Prepare record of a transaction is durable."""

    __slots__ = ("_owner", "_shard", "_transaction")

    def __init__(self, owner: TransactionCoordinator, shard: TransactionShard, transaction: Transaction) -> None:
        self._owner = owner
        self._shard = shard
        self._transaction = transaction

    def __call__(self, response: Any) -> None:
        self._owner.send_markers(self._shard, self._transaction)

    def fail(self, code: int) -> None:
        self._owner.later(RETRY_MS, partial(self._owner.await_decision, self._shard, self._transaction))


class TransactionCoordinator(CoordinatorRuntime["TransactionShard"]):
    """See above."""

    def __init__(self, broker: Broker) -> None:
        topic = CoordinatorTopic(
            TRANSACTION_TOPIC,
            "transactions",
            broker.settings.integer("transaction.state.log.num.partitions"),
            broker.settings.integer("request.timeout.ms"),
        )
        super().__init__(topic, broker.node_id, broker.replicas, broker.waiting, broker.log_event)
        self._broker = broker
        self.commits = self.aborts = 0
        """The transactions that this node has completed since its start."""
        self._timers = Timers()
        self._hold_ms = broker.settings.integer("add.partitions.to.txn.retry.backoff.max.ms")
        self._held: dict[str, deque[_Submitted]] = {}
        self._hold_timer = Timer(self._end_overdue_holds)
        self._timeout_timer = Timer(self._abort_timed_out)

    @cached_property
    def markers(self) -> MarkerSender:
        from logctl.engine.broker.transactions.marker_sender import MarkerSender

        return MarkerSender(self._broker, self.later)

    def _new_shard(self, replica: Replica) -> TransactionShard:
        from logctl.engine.broker.transactions.shard import TransactionShard

        assert replica.arrivals is not None
        new_producer_id = self._broker.producer_ids.take_now
        return TransactionShard(
            replica.partition, replica.arrivals, new_producer_id, self._feature_level, self._on_prepared
        )

    def _feature_level(self) -> int:
        return self._image.features.get("transaction.version", 0)

    def leader_for(self, transactional_id: str) -> int:
        """The node that coordinates the id, or -1."""
        topic = self._image.topics.get(TRANSACTION_TOPIC)
        return topic.partitions[self.partition_of(transactional_id)].leader if topic else -1

    # Requests.

    def submit(self, transactional_id: str, step: Step, done: Done, now_ms: int) -> None:
        """Take a step in the shard of the id. `done` is called once, possibly before this returns."""
        if transactional_id:
            self._attempt(_Submitted(transactional_id, step, done, now_ms + self._hold_ms), now_ms)
        else:
            done(errors.INVALID_REQUEST, None)

    def _attempt(self, submitted: _Submitted, now_ms: int) -> None:
        try:
            coordinator = self.coordinator(submitted.transactional_id)
        except WireError as error:
            submitted.fail(error.code)
            return
        if coordinator.replica.short_of_isr:
            submitted.fail(errors.COORDINATOR_NOT_AVAILABLE)
            return
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        try:
            result.answer(submitted, submitted.step(coordinator.shard, result))
        except NoProducerId:
            self._await_producer_id(submitted)
        except WireError as error:
            if error.code == errors.CONCURRENT_TRANSACTIONS:
                self._hold(submitted, now_ms)
            else:
                submitted.code = error.code
                result.answer(submitted, None)
        self._settle(coordinator, result)

    def _await_producer_id(self, submitted: _Submitted) -> None:
        self._broker.producer_ids.when_available(
            lambda: self._attempt(submitted, self._broker.clock()),
            lambda error: submitted.fail(errors.COORDINATOR_LOAD_IN_PROGRESS),
        )

    def _hold(self, submitted: _Submitted, now_ms: int) -> None:
        if now_ms >= submitted.deadline_ms:
            submitted.fail(errors.CONCURRENT_TRANSACTIONS)
            return
        self._held.setdefault(submitted.transactional_id, deque()).append(submitted)
        if self._hold_timer.deadline_ms is None or submitted.deadline_ms < self._hold_timer.deadline_ms:
            self._timers.start(self._hold_timer, now_ms, submitted.deadline_ms - now_ms)

    def _release_held(self, transactional_id: str, now_ms: int) -> None:
        for submitted in self._held.pop(transactional_id, ()):
            self._attempt(submitted, now_ms)

    def _end_overdue_holds(self, now_ms: int) -> None:
        for transactional_id in list(self._held):
            self._release_held(transactional_id, now_ms)

    # Finishing a decided transaction. An unloaded shard leaves that to the next coordinator.

    def _on_prepared(self, shard: TransactionShard, result: CoordinatorResult, transaction: Transaction) -> None:
        if result.entries:
            result.answer(_Decision(self, shard, transaction), None)
        else:  # after loading: the pause keeps a log that loses every write from being loaded without end
            self.later(RETRY_MS, partial(self.await_decision, shard, transaction))

    def await_decision(self, shard: TransactionShard, transaction: Transaction, now_ms: int) -> None:
        """Send the markers as soon as the log is durable."""
        if shard.is_active:
            coordinator = self._coordinators[shard.partition]
            self._check_writes(coordinator)
            if shard.is_active:
                coordinator.when_durable(_Decision(self, shard, transaction), None, now_ms)

    def send_markers(self, shard: TransactionShard, transaction: Transaction) -> None:
        """The decision is durable."""
        if shard.is_active:
            epoch = self._coordinators[shard.partition].leader_epoch
            self.markers.send(transaction, epoch, lambda: shard.is_active, partial(self._complete, shard, transaction))

    def _complete(self, shard: TransactionShard, transaction: Transaction, now_ms: int) -> None:
        if not shard.is_active:
            return
        coordinator = self._coordinators[shard.partition]
        self._check_writes(coordinator)
        if coordinator.replica.short_of_isr or coordinator.replica.refusal or not shard.is_active:
            self.later(RETRY_MS, partial(self._complete, shard, transaction))
            return
        if transaction.is_committed:
            self.commits += 1
        else:
            self.aborts += 1
        self._step(coordinator, now_ms, lambda _, result: shard.complete(result, transaction))
        self._release_held(transaction.transactional_id, now_ms)

    # Time.

    def later(self, delay_ms: int, action: Callable[[int], None]) -> None:
        """Call `action` with the time, after the delay."""
        self._timers.start(Timer(action), self._broker.clock(), delay_ms)

    def tick(self, now_ms: int) -> None:
        super().tick(now_ms)
        for timer in self._timers.due(now_ms):
            timer.act(now_ms)

    def _open(self, replica: Replica, now_ms: int) -> None:
        super()._open(replica, now_ms)
        if self._timeout_timer.deadline_ms is None:
            self._schedule_timeouts(now_ms)

    def _schedule_timeouts(self, now_ms: int) -> None:
        interval_ms = self._broker.settings.integer("transaction.abort.timed.out.transaction.cleanup.interval.ms")
        self._timers.start(self._timeout_timer, now_ms, interval_ms)

    def _abort_timed_out(self, now_ms: int) -> None:
        for coordinator in list(self._coordinators.values()):
            if not (coordinator.loading or coordinator.replica.refusal or coordinator.replica.short_of_isr):
                self._step(coordinator, now_ms, self._abort_all_timed_out)
        if self._coordinators:
            self._schedule_timeouts(now_ms)

    def _abort_all_timed_out(self, shard: TransactionShard, result: CoordinatorResult) -> None:
        for transaction in shard.timed_out(result.now_ms):
            shard.abort(result, transaction)
            self._log_event(
                f"Aborting the transaction of transactional id {transaction.transactional_id!r}: "
                f"it has been open for longer than its timeout of {transaction.timeout_ms} ms"
            )

    def _expiry_interval_ms(self) -> int:
        return self._broker.settings.integer("transaction.remove.expired.transaction.cleanup.interval.ms")

    def _expire(self, shard: TransactionShard, result: CoordinatorResult) -> None:
        shard.expire(result, self._broker.settings.integer("transactional.id.expiration.ms"))

    def next_deadline_ms(self) -> int | None:
        due_ms, timer_ms = super().next_deadline_ms(), self._timers.next_deadline_ms()
        return timer_ms if due_ms is None else due_ms if timer_ms is None else min(due_ms, timer_ms)
