"""The periodic tasks of the leading instance: topics with their settings, ACLs and schemas; groups and checkpoints."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import GroupVerdict
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.server.group_follower import GroupFollower
from logctl.services.mirror.server.repartition_trimmer import RepartitionTrimmer
from logctl.services.mirror.server.shared_control import PublishedTopic, PublishedTopics, SharedControl
from logctl.services.mirror.server.start import explained
from logctl.services.mirror.server.topic_follower import TopicFollower

ROUND_TIMEOUT_S: Final = 60.0
_CHECK_S: Final = 0.25
_MAX_RETRY_S: Final = 2.0

LeaderRound = Callable[[MirrorDefinition, Deadline], Sequence[MirrorProblem]]


class LeaderTask:
    """`run` has a thread of its own; any thread may read `problems`, and call `run_round`. `has_run`: a round has
    ended, perhaps with an error. A change in the result of `follows` makes a round due, and so does `is_urgent`."""

    def __init__(
        self,
        area: str,
        work: LeaderRound,
        interval_s: float,
        shared: SharedControl,
        follows: Callable[[], object] = tuple,
        is_urgent: Callable[[], bool] = bool,
    ) -> None:
        self.has_run = False
        self._follows = follows
        self._is_urgent = is_urgent
        self.problems: Sequence[MirrorProblem] = ()
        self._area = area
        self._work = work
        self._interval_s = interval_s
        self._shared = shared
        self._due_s = 0.0
        self._inputs: object = None
        self._lock = threading.Lock()

    def run(self, is_leader: Callable[[], bool], lifetime: Deadline) -> None:
        """A round is due after the interval, and when the definition, an acceptance or a decision has changed."""
        while not lifetime.cancelled:
            try:
                if is_leader() and self._is_due():
                    self.run_round(lifetime)
            except LogctlError as error:
                if not lifetime.cancelled:
                    error = explained(error, self._shared.control.name)
                    message = f"cannot synchronize the source cluster's {self._area} to the target: {error.message}"
                    self.problems = [MirrorProblem(self._area, message, error.hint)]
                self.has_run = True
                self._due_s = time.monotonic() + min(self._interval_s, _MAX_RETRY_S)
            lifetime.pause(min(_CHECK_S, self._interval_s))

    def run_round(self, lifetime: Deadline) -> None:
        """Does nothing after a failover. Raises the clusters' errors."""
        with self._lock:
            self._inputs, deadline = self._read_inputs(), Deadline(ROUND_TIMEOUT_S, whole=lifetime)
            control = self._shared.read(deadline)
            if control.definition is not None and not control.phase.is_failed_over:
                problems = self._work(control.definition, deadline)
                if not lifetime.cancelled:  # cancelled requests are no problems of the mirror
                    self.problems = problems
            self.has_run = True
            self._due_s = time.monotonic() + self._interval_s

    def _is_due(self) -> bool:
        return time.monotonic() >= self._due_s or self._read_inputs() != self._inputs or self._is_urgent()

    def _read_inputs(self) -> object:
        control = self._shared.control
        return control.definition, control.acceptances, control.decisions, self._follows()


class TopicPublisher:
    """The round of topics, whose result all instances copy from."""

    def __init__(self, target: Cluster, follower: TopicFollower, shared: SharedControl) -> None:
        self._follower = follower
        self._shared = shared
        self._writer = ControlWriter(target, shared.control.name)

    def publish(self, definition: MirrorDefinition, deadline: Deadline) -> Sequence[MirrorProblem]:
        followed = self._follower.follow(definition, deadline)
        deadline = deadline.at_least(ROUND_TIMEOUT_S)  # a registry that is away may have used up the time
        control = self._shared.read(deadline)
        if control.phase.is_failed_over:
            return ()
        topics = {topic.source: topic for topic in followed.topics}
        counts = {name: known.partitions for name, known in self._shared.published.topics.items()}
        counts.update(followed.partitions)  # a topic that is deleted or hidden keeps its last count
        published = {
            name: PublishedTopic(counts.get(name) or 1, topics.get(name), followed.stops.get(name))
            for name in {*topics, *followed.stops}
        }
        self._writer.write(PublishedTopics(published).changes(control), deadline)
        self._shared.read(deadline)
        return followed.problems


class GroupMover:
    """The round of groups, after which the copies of repartition topics are trimmed."""

    def __init__(
        self, source: Cluster, target: Cluster, may_move: Callable[[], bool], trimmer: RepartitionTrimmer
    ) -> None:
        self._clusters = source, target
        self._trimmer = trimmer
        self._may_move = may_move
        self._follower: tuple[MirrorDefinition, GroupFollower] | None = None

    def move(self, definition: MirrorDefinition, deadline: Deadline) -> Sequence[MirrorProblem]:
        if self._follower is None or self._follower[0] != definition:
            self._follower = definition, GroupFollower(*self._clusters, definition, self._may_move)
        problems = self._follower[1].run_once(deadline)
        plan = self._follower[1].plan
        if plan.read_ms is not None and self._may_move():
            self._trimmer.trim(plan.translations, deadline)
        return problems

    def unmoved(self) -> Sequence[MirrorProblem]:
        """Of the last round. Any thread may call it."""
        return self._follower[1].unmoved if self._follower else ()

    def verdicts(self) -> dict[str, set[GroupVerdict]]:
        """Of the last round, by group."""
        found: dict[str, set[GroupVerdict]] = {}
        for translation in self._follower[1].plan.translations if self._follower else ():
            found.setdefault(translation.group, set()).add(translation.outcome)
        return found
