"""The sticky assignor of streams groups: even loads, with tasks left where their state is.

Up to an even share, a task stays with the member that runs it, or else goes to a member that has its state. The other
tasks go to the process with the fewest tasks per member. Standby tasks are placed in the same way after the active
ones. A process has at most one copy of a task, so a task has fewer standby copies than asked for if processes are few.
As in Apache Kafka 4.4, client tags do not affect the placement.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from heapq import heapify, heappop, heappush
from typing import NamedTuple

from logctl.engine.broker.groups.streams.tasks import ACTIVE, STANDBY, Task, TasksByRole


class TaskCandidate(NamedTuple):
    """A member as the assignor sees it. `offsets` say how far the state on its disk has got, by task."""

    process_id: str
    tasks: TasksByRole
    offsets: Mapping[Task, int]


def assign_tasks(
    members: Mapping[str, TaskCandidate], task_counts: Mapping[str, int], stateful: Collection[str], standby_count: int
) -> dict[str, TasksByRole]:
    """Return the target of each member. `task_counts` are by subtopology; the tasks of the `stateful` subtopologies get
    `standby_count` standby copies."""
    if not members:
        return {}
    tasks = [(name, partition) for name, count in task_counts.items() for partition in range(count)]
    tasks.sort(key=lambda task: (task[1], task[0]))
    with_state = [task for task in reversed(tasks) if task[0] in stateful]
    placement = _Placement(members, len(tasks), len(with_state) * standby_count)
    placement.place_active(tasks)
    placement.place_standby(with_state, standby_count)
    return placement.targets()


class _Share:
    """The number of tasks up to which a member keeps what it has. The number falls when members reach it, so that
    enough tasks are left for the others."""

    def __init__(self, task_count: int, member_count: int) -> None:
        self._task_count, self._member_count = task_count, member_count

    @property
    def limit(self) -> int:
        return -(-self._task_count // self._member_count) if self._member_count else 0

    def note(self, load: int) -> None:
        """A member has `load` tasks now."""
        if load == self.limit:
            self._task_count -= load
            self._member_count -= 1


class _Process:
    def __init__(self) -> None:
        self.loads: dict[str, int] = {}
        self.tasks: set[Task] = set()

    @property
    def load(self) -> float:
        return len(self.tasks) / len(self.loads)


class _Placement:
    def __init__(self, members: Mapping[str, TaskCandidate], active_count: int, standby_count: int) -> None:
        self._shares = _Share(active_count, len(members)), _Share(active_count + standby_count, len(members))
        self._placed: dict[str, tuple[set[Task], set[Task]]] = {}
        self._process_of: dict[str, _Process] = {}
        self._runner: dict[Task, str] = {}
        processes: dict[str, _Process] = defaultdict(_Process)
        copies: dict[Task, list[tuple[bool, int, str]]] = defaultdict(list)
        for member_id, member in sorted(members.items()):
            process = self._process_of[member_id] = processes[member.process_id]
            process.loads[member_id] = 0
            self._placed[member_id] = set(), set()
            self._runner.update(dict.fromkeys(member.tasks.active, member_id))
            for task in member.tasks.standby.union(member.offsets):
                copies[task].append((task not in member.tasks.standby, -member.offsets.get(task, 0), member_id))
        self._processes = [processes[process_id] for process_id in sorted(processes)]
        # Members with the state of a task: standby copies first, then the newest state.
        self._keepers = {task: [entry[-1] for entry in sorted(entries)] for task, entries in copies.items()}

    def place_active(self, tasks: list[Task]) -> None:
        moving = [task for task in tasks if not self._offer(task, self._runner.get(task), ACTIVE)]
        self._spread(sorted(task for task in moving if not self._offer(task, self._keeper(task), ACTIVE)), ACTIVE)

    def place_standby(self, tasks: list[Task], count: int) -> None:
        unplaced: list[Task] = []
        for task in tasks:
            left = min(count, len(self._processes) - 1)
            while left and (
                self._offer(task, self._runner.get(task), STANDBY) or self._offer(task, self._keeper(task), STANDBY)
            ):
                left -= 1
            unplaced += [task] * left
        self._spread(sorted(unplaced, reverse=True), STANDBY)

    def targets(self) -> dict[str, TasksByRole]:
        return {member_id: TasksByRole(*map(frozenset, roles)) for member_id, roles in self._placed.items()}

    def _keeper(self, task: Task) -> str | None:
        """Return the first member with the task's state, unless both a later member and its process have less load."""
        best, least = None, (0.0, 0)
        for member_id in self._keepers.get(task, ()):
            process = self._process_of[member_id]
            loads = process.load, process.loads[member_id]
            if task not in process.tasks and (best is None or (loads[0] < least[0] and loads[1] < least[1])):
                best, least = member_id, loads
        return best

    def _offer(self, task: Task, member_id: str | None, role: int) -> bool:
        """Give a task to a member that is below its share; return whether the member took the task."""
        if member_id is None:
            return False
        process = self._process_of[member_id]
        if task in process.tasks or process.loads[member_id] >= self._shares[role].limit:
            return False
        self._give(task, member_id, role)
        return True

    def _spread(self, tasks: Iterable[Task], role: int) -> None:
        """Give each task to the least loaded member of the least loaded process that has no copy of the task."""
        queue = [(process.load, index) for index, process in enumerate(self._processes)]
        heapify(queue)
        for task in tasks:
            taken = [heappop(queue)[1]]
            while task in self._processes[taken[-1]].tasks:
                taken.append(heappop(queue)[1])
            loads = self._processes[taken[-1]].loads
            self._give(task, min(loads, key=loads.__getitem__), role)
            for index in taken:
                heappush(queue, (self._processes[index].load, index))

    def _give(self, task: Task, member_id: str, role: int) -> None:
        process = self._process_of[member_id]
        process.tasks.add(task)
        process.loads[member_id] += 1
        self._placed[member_id][role].add(task)
        for share in self._shares[role:]:
            share.note(process.loads[member_id])
