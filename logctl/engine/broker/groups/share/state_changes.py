"""Changes of a share group's stored state: initializations, resets and deletions, from their first step to their last.

`rules.py` describes the three steps. The changes of one group run one after the other, so that no step has to consider
another change that is half done. A change whose shard is unloaded meanwhile ends with NOT_COORDINATOR.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.groups.share.rules import ShareGroupRules, StartOffsets, StateWork
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.coordinators.result import CoordinatorResult
    from logctl.engine.broker.groups.shard import Shard


class StateChange:
    """One change, and its outcome once `done` is called with it.

    `error` is that of the whole change. `work` is what the share coordinator was asked for, and `failures` has its
    errors by topic id and partition.
    """

    def __init__(self, group_id: str, done: Callable[[StateChange], None]) -> None:
        self.group_id = group_id
        self.done = done
        self.error: WireError | None = None
        self.work = StateWork()
        self.failures: dict[bytes, dict[int, StateAnswer]] = {}

    def begin(self, shard: Shard, result: CoordinatorResult) -> StateWork:
        raise NotImplementedError

    def end(self, shard: Shard, result: CoordinatorResult) -> None:
        raise NotImplementedError

    def failure_of(self, topic_id: bytes) -> StateAnswer | None:
        """The first error of a topic's partitions."""
        return next(iter(self.failures.get(topic_id, {}).values()), None)


class StateInitialization(StateChange):
    """Of the partitions that members read. A topic succeeds as a whole: otherwise the next attempt would take its other
    partitions for added ones."""

    def begin(self, shard: Shard, result: CoordinatorResult) -> StateWork:
        return shard.rules(ShareGroupRules).begin_initialization(result, self.group_id)

    def end(self, shard: Shard, result: CoordinatorResult) -> None:
        offsets = self.work.start_offsets
        done = {topic_id: frozenset(offsets[topic_id]) for topic_id in offsets if topic_id not in self.failures}
        shard.rules(ShareGroupRules).end_initialization(result, self.group_id, done)


class StateReset(StateChange):
    """AlterShareGroupOffsets."""

    def __init__(self, group_id: str, done: Callable[[StateChange], None], start_offsets: StartOffsets) -> None:
        super().__init__(group_id, done)
        self._start_offsets = start_offsets

    def begin(self, shard: Shard, result: CoordinatorResult) -> StateWork:
        return shard.rules(ShareGroupRules).begin_reset(result, self.group_id, self._start_offsets)

    def end(self, shard: Shard, result: CoordinatorResult) -> None:
        done = {
            topic_id: numbers
            for topic_id, offsets in self._start_offsets.items()
            if (numbers := frozenset(offsets).difference(self.failures.get(topic_id, ())))
        }
        shard.rules(ShareGroupRules).end_initialization(result, self.group_id, done)


class StateDeletion(StateChange):
    """DeleteShareGroupOffsets, or without `topic_ids` DeleteGroups, which removes the group after its state."""

    def __init__(
        self, group_id: str, done: Callable[[StateChange], None], topic_ids: frozenset[bytes] | None = None
    ) -> None:
        super().__init__(group_id, done)
        self._topic_ids = topic_ids

    def begin(self, shard: Shard, result: CoordinatorResult) -> StateWork:
        return shard.rules(ShareGroupRules).begin_deletion(result, self.group_id, self._topic_ids)

    def end(self, shard: Shard, result: CoordinatorResult) -> None:
        rules = shard.rules(ShareGroupRules)
        rules.end_deletion(result, self.group_id, self.work.deletions.keys() - self.failures.keys())
        if self._topic_ids is None:
            for topic_id in sorted(rules.group(self.group_id).inventory.deleting):
                failure = self.failure_of(topic_id)
                assert failure is not None, "only a topic that exists and has failed is left"
                raise WireError(failure.code, failure.message or "")
            shard.delete_group(result, self.group_id)


class ShareStateChanges:
    """`broker.share_state_changes`: runs the changes of the share groups that this node coordinates."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._queues: dict[str, deque[StateChange]] = {}
        """By group id, the changes behind the one that is running."""

    def initialize(self, group_id: str) -> None:
        """Give state to the partitions that lack it, unless a change is running: the next heartbeat asks again."""
        if group_id not in self._queues:
            self.submit(StateInitialization(group_id, self._log_failures))

    def _log_failures(self, change: StateChange) -> None:
        for topic_id in change.failures:
            failure, topic = change.failure_of(topic_id), self._broker.image.topic_names.get(topic_id)
            if failure is not None and topic is not None:
                self._broker.log_event(
                    "groups",
                    f"The state of share group {change.group_id} for topic {topic} was not initialized "
                    f"({errors.describe(failure.code).name}); the group's next heartbeat tries again",
                )

    def submit(self, change: StateChange) -> None:
        """Run the change after the earlier ones of its group. Its `done` may be called before this returns."""
        is_idle = change.group_id not in self._queues
        self._queues.setdefault(change.group_id, deque()).append(change)
        if is_idle:
            self._run_next(change.group_id)

    def _run_next(self, group_id: str) -> None:
        queue = self._queues[group_id]
        while queue:
            run = _Run(self._broker, queue.popleft())
            run.start()
            if not run.is_over:
                run.when_over = partial(self._run_next, group_id)
                return
        del self._queues[group_id]


class _Run:
    """A running change."""

    def __init__(self, broker: Broker, change: StateChange) -> None:
        self._broker = broker
        self._change = change
        self._shard: Shard | None = None
        self._unanswered = 0
        self.is_over = False
        self.when_over: Callable[[], None] = lambda: None

    def start(self) -> None:
        self._step(self._begin, self._ask)

    def _step(self, act: Callable[[Shard, CoordinatorResult], None], then: Callable[[], None]) -> None:
        """Take a step in the group's shard, and go on when its records are durable."""
        now_ms = self._broker.clock()
        try:
            coordinator, _ = self._broker.groups.change(self._change.group_id, now_ms, act)
        except WireError as error:
            self._finish(error)
        else:
            coordinator.when_durable(_Continuation(then, self._finish), None, now_ms)

    def _begin(self, shard: Shard, result: CoordinatorResult) -> None:
        self._shard = shard
        self._change.work = self._change.begin(shard, result)

    def _ask(self) -> None:
        group_id, work, client = self._change.group_id, self._change.work, self._broker.share_state
        self._unanswered = sum(map(len, (*work.start_offsets.values(), *work.deletions.values())))
        if not self._unanswered:
            self._step(self._end, self._finish)
        for topic_id, offsets in work.start_offsets.items():
            for number, start_offset in offsets.items():
                key = SharePartitionKey(group_id, topic_id, number)
                done = partial(self._on_answer, key)
                client.initialize(key, work.state_epoch, start_offset, done, is_wanted=self._has_shard)
        for topic_id, numbers in work.deletions.items():
            for number in sorted(numbers):
                key = SharePartitionKey(group_id, topic_id, number)
                client.delete(key, partial(self._on_answer, key), is_wanted=self._has_shard)

    def _has_shard(self) -> bool:
        """False once another node may coordinate the group: a repeated request could destroy that node's new state."""
        try:
            return self._broker.groups.coordinator(self._change.group_id).shard is self._shard
        except WireError:
            return False

    def _on_answer(self, key: SharePartitionKey, answer: StateAnswer) -> None:
        if answer.code:
            self._change.failures.setdefault(key.topic_id, {})[key.partition] = answer
        self._unanswered -= 1
        if not self._unanswered:
            self._step(self._end, self._finish)

    def _end(self, shard: Shard, result: CoordinatorResult) -> None:
        if shard is not self._shard:  # another node may have changed the group's state in between
            raise WireError(errors.NOT_COORDINATOR)
        self._change.end(shard, result)

    def _finish(self, error: WireError | None = None) -> None:
        self._change.error, self.is_over = error, True
        self._change.done(self._change)
        self.when_over()


class _Continuation:
    """Stands for a response that waits for durable records."""

    def __init__(self, proceed: Callable[[], None], give_up: Callable[[WireError], None]) -> None:
        self._proceed = proceed
        self._give_up = give_up

    def __call__(self, response: Any) -> None:
        self._proceed()

    def fail(self, code: int) -> None:
        self._give_up(WireError(code))
