"""The thread that copies an instance's partitions, and the fencing sequence before it does (see membership.py)."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.failback import first_positions
from logctl.services.mirror.model.names import transactional_id
from logctl.services.mirror.model.progress import CopyPosition
from logctl.services.mirror.server.copier import Copier
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost, CopierProgress
from logctl.services.mirror.server.membership import SlotAssignment, is_current
from logctl.services.mirror.server.settings import MirrorSettings
from logctl.services.mirror.server.shared_control import PublishedTopics, SharedControl
from logctl.services.runtime.process import Service

_TURN_S: Final = 0.1
_IDLE_S: Final = 1.0
_REQUEST_S: Final = 10.0
_LOAD_S: Final = 60.0


class CopyWorker:
    """`run` has a thread of its own; any thread may use the rest. `started` is the assignment under which the worker
    copies now. `failures` counts the attempts that have ended with an error."""

    def __init__(
        self,
        service: Service,
        settings: MirrorSettings,
        shared: SharedControl,
        assignment: Callable[[], SlotAssignment | None],
    ) -> None:
        self.started: SlotAssignment | None = None
        self.error: LogctlError | None = None
        self.failures = 0
        self.is_idle = threading.Event()
        self.is_idle.set()
        self.wake = threading.Event()
        self._service = service
        self._settings = settings
        self._mirror = settings.requested.name
        self._shared = shared
        self._assignment = assignment
        self._outdated: SlotAssignment | None = None
        self._copier: tuple[int, Copier] | None = None
        """With its slot."""
        self._earlier = CopierProgress({})
        """The totals of earlier copiers."""
        self._lock = threading.Lock()

    def progress(self) -> CopierProgress:
        with self._lock:
            now = CopierProgress({}) if self._copier is None else self._copier[1].progress()
            records, size_bytes = self._earlier.records + now.records, self._earlier.size_bytes + now.size_bytes
        return now._replace(records=records, size_bytes=size_bytes)

    def run(self, target: Cluster, lifetime: Deadline) -> None:
        """Commits before it returns. `target` serves the checks between the copier's steps."""
        with self._settings.source.new_client() as reading, self._service.new_client() as writing:
            clusters, coordinators, backoff = (Cluster(reading), Cluster(writing)), Coordinators(target), Backoff()
            clusters[1].warn_operator = partial(self._service.log, "warning")
            try:
                while not lifetime.cancelled:
                    self.wake.clear()
                    assignment = self._assignment()
                    if assignment is None or assignment.slot is None or assignment is self._outdated:
                        self.wake.wait(_IDLE_S)
                    elif self._attempt(self._copier_of(assignment.slot, *clusters), assignment, coordinators, lifetime):
                        backoff = Backoff()
                    else:
                        backoff.pause(lifetime)
            finally:
                if self._copier is not None:
                    self._copier[1].close()

    def _copier_of(self, slot: int, source: Cluster, target: Cluster) -> Copier:
        if self._copier is None or self._copier[0] != slot:
            if self._copier is not None:
                self._copier[1].close()
            check_interval_s = self._settings.timing.topic_interval_s
            limits = CopierLimits(self._settings.rate_bytes_per_s, check_interval_s=check_interval_s)
            copier = Copier(source, target, self._mirror, transactional_id(self._mirror, slot), limits)
            earlier = self.progress()
            with self._lock:
                self._earlier, self._copier = earlier, (slot, copier)
        return self._copier[1]

    def _attempt(self, copier: Copier, assignment: SlotAssignment, group: Coordinators, lifetime: Deadline) -> bool:
        """Returns whether the attempt ended without an error."""
        self.is_idle.clear()
        try:
            # The first check spares the current owner a needless new epoch; only the second makes copying safe.
            if self._may_copy(assignment, group, lifetime):
                copier.fence(lifetime)
                if self._may_copy(assignment, group, lifetime):
                    self._copy(copier, assignment, group.cluster, lifetime)
                    return True
            self._outdated, self.error = assignment, None
            return True
        except LogctlError as error:
            self.failures += not lifetime.cancelled
            if isinstance(error, CopierLost) and self.started is not None:
                self._service.log(
                    "copy", f"The mirror restarts copying from its last committed offsets: {error.message}"
                )
            elif not lifetime.cancelled:
                self.error = error
            return False
        finally:
            self.started = None
            self.is_idle.set()

    def _may_copy(self, assignment: SlotAssignment, group: Coordinators, lifetime: Deadline) -> bool:
        if not is_current(group, self._mirror, assignment, Deadline(_REQUEST_S, whole=lifetime)):
            return False
        return not self._shared.read(Deadline(_REQUEST_S, whole=lifetime)).phase.is_failed_over

    def _copy(self, copier: Copier, assignment: SlotAssignment, target: Cluster, lifetime: Deadline) -> None:
        """Returns after a commit, when the assignment or its partitions have changed."""
        published = self._shared.published
        partitions = _owned(published, assignment)
        copier.start(partitions, self._first_positions(target, lifetime), lifetime)
        self.started, self.error = assignment, None
        share = f"on this mirror instance (number {assignment.slot}; instances in total: {len(assignment.members)})"
        self._service.log("copy", f"Copying {len(partitions)} of {len(published.copied())} partitions {share}")
        seen = None
        while not lifetime.cancelled and self._assignment() is assignment:
            if published is not self._shared.published:
                published = self._shared.published
                if (owned := _owned(published, assignment)).keys() != partitions.keys():
                    break
                copier.update_topics({topic.source: topic for topic in owned.values()})
            if seen is not self._shared.control:
                seen = self._shared.control
                for partition in seen.acceptances.keys() & partitions.keys():
                    copier.accept(partition, seen.acceptances[partition])
            copier.run_once(_TURN_S)
        copier.finish()

    def _first_positions(self, target: Cluster, lifetime: Deadline) -> Mapping[TopicPartition, CopyPosition]:
        definition = self._shared.control.definition
        if definition is None or definition.reverses is None:
            return {}
        with self._settings.source.new_client() as client:
            return first_positions(Cluster(client), target, definition, Deadline(_LOAD_S, whole=lifetime))


def _owned(published: PublishedTopics, assignment: SlotAssignment) -> dict[TopicPartition, MirroredTopic]:
    return {partition: topic for partition, topic in published.copied().items() if assignment.owns(partition)}
