"""The periodic task that moves groups to the target, and writes MirrorMaker's heartbeats and checkpoints."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import unmoved_groups
from logctl.services.mirror.model.group_sync import GroupActiveOnTarget, GroupsPlan, GroupSync
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.mirror_maker_records import MirrorMakerTopics
from logctl.services.mirror.model.source_history import SourceHistory

_RENEWAL_S: Final = 600.0
"""How often unchanged offsets are committed again, so that offsets.retention.minutes never passes."""
_SETTINGS_S: Final = 60.0
"""How often the settings of groups are read."""
_SOURCE_PROBE_S: Final = 5.0


class GroupFollower:
    """Runs on the leading instance, in one thread that owns both clusters. A new definition needs a new follower.

    `is_leading` is asked before each write. `plan`: the last plan, as it was before its commit. `unmoved`: the
    groups of that plan that need an operator."""

    def __init__(
        self,
        source: Cluster,
        target: Cluster,
        definition: MirrorDefinition,
        is_leading: Callable[[], bool] = lambda: True,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.plan = GroupsPlan([], {})
        self.unmoved: list[MirrorProblem] = []
        self._source = source
        self._sync = GroupSync(source, target, definition, SourceHistory(source))
        self._topics = MirrorMakerTopics(target, definition, self._sync.read_control)
        self._is_leading = is_leading
        self._clock = clock
        self._renewed_s: float | None = None
        self._settings_due_s = clock()

    def run_once(self, deadline: Deadline) -> list[MirrorProblem]:
        """Returns the problems of this round, and raises none of the clusters' errors. While the source is away, the
        offsets that were read last are translated and kept from expiring."""
        errors: list[LogctlError] = []
        try:
            if self._may_write(deadline):
                self._follow(errors, deadline)
        except LogctlError as error:
            errors.append(error)
        problems = (MirrorProblem("groups", error.message, error.hint) for error in errors)
        return list(dict.fromkeys(problems))

    def _may_write(self, deadline: Deadline) -> bool:
        return not self._sync.read_control(deadline).phase.is_failed_over and self._is_leading()

    def _store_settings(self, deadline: Deadline) -> None:
        groups = {entry.group for entry in (*self.plan.translations, *self.plan.unstarted)}
        if self.plan.read_ms is not None and self._clock() >= self._settings_due_s:
            self._settings_due_s = self._clock() + _SETTINGS_S
            self._sync.store_settings(groups, deadline)

    def _follow(self, errors: list[LogctlError], deadline: Deadline) -> None:
        has_source = True
        try:
            self._source.refresh(deadline.at_most(min(_SOURCE_PROBE_S, deadline.left_s / 2)))
        except LogctlError as error:
            message = f"the consumer groups of the source cluster cannot be read: {error.message}"
            errors.append(type(error)(message, error.hint))
            has_source = False
        self.plan = self._sync.plan(deadline, use_source=has_source)
        self.unmoved = unmoved_groups(self.plan.translations, is_copied=False)
        errors += self.plan.failures.values()
        started_s = self._clock()
        renew = self._renewed_s is None or started_s - self._renewed_s >= _RENEWAL_S
        failures = self._sync.commit(self.plan, deadline, renew=renew, may_commit=lambda: self._may_write(deadline))
        errors += (error for error in failures.values() if not isinstance(error, GroupActiveOnTarget))
        self._renewed_s = started_s if renew else self._renewed_s
        if self._may_write(deadline):
            try:
                self._store_settings(deadline)
                self._topics.write_checkpoints(self.plan.translations, deadline, self._source if has_source else None)
            except LogctlError as error:
                errors.append(error)
            if has_source:
                self._topics.write_heartbeats(self._source, deadline)
