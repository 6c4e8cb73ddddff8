"""Members of a streams group (KIP-1071) that join, leave, fall silent and are slow to give up tasks.

The invariant *one owner*: no active task runs in two members at once. A member runs a task from the response that
assigns the task until the member reports the task as revoked, or until its session may have expired. A heartbeat that
a deposed coordinator answers does not extend the session.
"""

from __future__ import annotations

from itertools import count, groupby
from operator import itemgetter
from typing import Any, Final, Protocol

from logctl.engine.simulation.client_ledger import ensure
from logctl.engine.simulation.clients import BASE_TOPIC
from logctl.engine.simulation.scripted_client import GROUP, CoordinatorOf, Script, ScriptedClient, ScriptedRequest
from logctl.engine.simulation.share_clients import HEARTBEAT_MS, SESSION_TIMEOUT_MS, ShareContext
from logctl.engine.simulation.share_invariants import CHANGELOG_TOPIC
from logctl.wire import errors
from logctl.wire.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TaskIds,
    TopicInfo,
    Topology,
)

_COORDINATOR: Final = CoordinatorOf(GROUP, "app")
_TOPOLOGY: Final = Topology(
    0,
    [
        Subtopology("stateful", [BASE_TOPIC], [], [TopicInfo(CHANGELOG_TOPIC)]),
        *(Subtopology(f"stateless-{number}", [BASE_TOPIC]) for number in (1, 2)),
    ],
)
_JOIN: Final = 0
_LEAVE: Final = -1
_SESSION_S: Final = SESSION_TIMEOUT_MS / 1000 / 1.02 - 0.002
"""On the fastest clock."""
_REBALANCE_TIMEOUT_MS: Final = 3_600_000
"""Longer than a run: after a lost response, the start of a revocation is unknown to the member."""
_NOT_A_MEMBER: Final = frozenset({errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH, errors.GROUP_ID_NOT_FOUND})

Tasks = set[tuple[str, int]]
"""Subtopology and partition."""


class StreamsContext(ShareContext, Protocol):
    """What members of a streams group need of a simulation."""

    streams_members: list[SimulatedStreamsMember]

    def coordinator_of(self, group: str) -> int:
        """The node that coordinates the group according to the committed metadata, or -1."""


class SimulatedStreamsMember(ScriptedClient):
    """A series of members, each in a process of its own. `active`: the tasks that the member runs, as long
    as its session lasts."""

    world: StreamsContext

    def __init__(self, world: StreamsContext, name: str) -> None:
        super().__init__(world, name)
        self.active: Tasks = set()
        self.session_end_s = 0.0
        self._member_id = name
        self._epoch = _JOIN
        self._assigned: Tasks = set()
        self._standby: Tasks = set()

    def script(self) -> Script[None]:
        while BASE_TOPIC not in self.world.ledger.topics:
            yield None
        self.world.attempted[CHANGELOG_TOPIC] = 0
        for number in count(1):
            self._member_id = f"{self.name}/{number}"
            while self.world.recovering or self.random.random() > 0.08:
                if self.random.random() < 0.5:
                    self.active &= self._assigned
                yield from self._heartbeat()
                is_silent = not self.world.recovering and self.random.random() < 0.03
                yield from self.sleep((1.2 * SESSION_TIMEOUT_MS if is_silent else HEARTBEAT_MS / 2) / 1000)
            self._forget_membership()
            if self.random.random() < 0.7:
                request = StreamsGroupHeartbeatRequest(_COORDINATOR.key, self._member_id, _LEAVE)
                yield from self.attempt(ScriptedRequest(_COORDINATOR, request, 1))
            yield from self.sleep(self.random.uniform(0.01, 2))

    def _forget_membership(self) -> None:
        self._epoch, self.active, self._assigned, self._standby = _JOIN, set(), set(), set()

    def _heartbeat(self) -> Script[None]:
        request = StreamsGroupHeartbeatRequest(_COORDINATOR.key, self._member_id, self._epoch, warmup_tasks=[])
        request.active_tasks, request.standby_tasks = _task_ids(self.active), _task_ids(self._standby)
        if self._epoch == _JOIN:
            request.topology, request.process_id, request.client_tags = _TOPOLOGY, self._member_id, []
            request.rebalance_timeout_ms = _REBALANCE_TIMEOUT_MS
        sent_s = self.world.time()
        code, response = yield from self.attempt(ScriptedRequest(_COORDINATOR, request, self.random.choice((0, 1))))
        if code in _NOT_A_MEMBER:
            self._forget_membership()
        elif not code:
            self._epoch = response.member_epoch
            self.progress += 1
            if self._coordinators[_COORDINATOR] == self.world.coordinator_of(_COORDINATOR.key):
                self.session_end_s = sent_s + _SESSION_S
            if response.active_tasks is not None:
                self._take_tasks(response)
            self._check_owners()

    def _take_tasks(self, response: Any) -> None:
        self._assigned, self._standby = _tasks(response.active_tasks), _tasks(response.standby_tasks)
        self.active |= self._assigned
        self.note("assigned", f"{sorted(self._assigned)}, standby {sorted(self._standby)} in epoch {self._epoch}")

    def _check_owners(self) -> None:
        for other in self.world.streams_members:
            if other is not self and self.world.time() < min(self.session_end_s, other.session_end_s):
                common = sorted(self.active & other.active)
                ensure(not common, f"one owner: {self.name} and {other.name} both run the active tasks {common}")


def idle_tasks(world: StreamsContext) -> str:
    """Says how many tasks no member runs; empty when all run."""
    members = [member for member in world.streams_members if world.time() < member.session_end_s]
    running = {task for member in members for task in member.active}
    idle = len(_TOPOLOGY.subtopologies) * world.ledger.topics[BASE_TOPIC].partitions - len(running)
    return f"{idle} tasks of the streams group have no owner" if idle else ""


def _task_ids(tasks: Tasks) -> list[TaskIds]:
    return [TaskIds(name, [task[1] for task in run]) for name, run in groupby(sorted(tasks), itemgetter(0))]


def _tasks(listed: list[TaskIds]) -> Tasks:
    return {(task_ids.subtopology_id, partition) for task_ids in listed for partition in task_ids.partitions}
