"""Tasks of a streams group as sets, and as the lists of requests and records."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby
from operator import itemgetter
from typing import Final, NamedTuple, Protocol

from logctl.wire.messages.streams_group_heartbeat import TaskIds

Task = tuple[str, int]
"""The id of a subtopology, and a partition."""


class ListedTasks(Protocol):
    """The tasks of one subtopology in a request or a record."""

    subtopology_id: str
    partitions: list[int]


class TasksByRole(NamedTuple):
    """The tasks that a member runs, keeps a copy of the state of, and restores in order to run them later."""

    active: frozenset[Task] = frozenset()
    standby: frozenset[Task] = frozenset()
    warmup: frozenset[Task] = frozenset()

    @classmethod
    def read(cls, *roles: Iterable[ListedTasks]) -> TasksByRole:
        """Return the tasks in the lists of active, standby and warm-up tasks."""
        return cls(*map(tasks_in, roles))

    def lists(self) -> tuple[list[TaskIds], list[TaskIds], list[TaskIds]]:
        """Return the sorted lists of active, standby and warm-up tasks."""
        return task_list(self.active), task_list(self.standby), task_list(self.warmup)

    def overlaps(self, other: TasksByRole) -> bool:
        """Whether both have a task in the same role."""
        return any(ours & theirs for ours, theirs in zip(self, other, strict=True))

    def is_part_of(self, other: TasksByRole) -> bool:
        return all(ours <= theirs for ours, theirs in zip(self, other, strict=True))

    def united(self, other: TasksByRole) -> TasksByRole:
        return TasksByRole(*(ours | theirs for ours, theirs in zip(self, other, strict=True)))


NO_TASKS: Final = TasksByRole()
ACTIVE, STANDBY, WARMUP = ROLES = range(3)
"""Positions in `TasksByRole`."""


def tasks_in(entries: Iterable[ListedTasks]) -> frozenset[Task]:
    return frozenset((entry.subtopology_id, partition) for entry in entries for partition in entry.partitions)


def task_list(tasks: Iterable[Task]) -> list[TaskIds]:
    return [
        TaskIds(subtopology_id, [partition for _, partition in run])
        for subtopology_id, run in groupby(sorted(tasks), itemgetter(0))
    ]
