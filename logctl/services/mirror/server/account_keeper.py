"""Stores the account of the source in the control topic, so that the account outlasts the source."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.account_records import account_entries
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.server.leader_tasks import ROUND_TIMEOUT_S
from logctl.services.mirror.server.settings import MirrorSettings
from logctl.services.mirror.server.shared_control import SharedControl

_TOPIC_INTERVALS: Final = 3
"""Between two accounts, while the mirror's topics and groups stay the same."""
_REST_FACTOR: Final = 3
"""After a change, the account waits for this multiple of the time that the last account took."""
_SOURCE_PROBE_S: Final = 2.0


class AccountKeeper:
    """Belongs to the round of groups, and follows that round, so that a group that was just moved counts as copied.
    `account`: the last result; None after a failure."""

    def __init__(
        self,
        source: Cluster,
        target: Cluster,
        shared: SharedControl,
        settings: MirrorSettings,
        log: Callable[[str], None],
    ) -> None:
        self.account: SourceAccount | None = None
        self._source = source
        self._writer = ControlWriter(target, shared.control.name)
        self._shared = shared
        self._settings = settings
        self._log = log
        self._due = Deadline(0)
        self._rest = Deadline(0)
        self._definition: MirrorDefinition | None = None
        self._inputs: object = None
        self._failure = ""

    def store(self, definition: MirrorDefinition, groups: object, deadline: Deadline, *, is_due: bool = False) -> None:
        """Read the account if it is due, or if the mirror's topics or its result for the `groups` have changed. Write
        the account if it has changed. A failure is logged, and keeps the stored account."""
        inputs = self._shared.published, groups
        has_changed = definition != self._definition or (inputs != self._inputs and self._rest.expired)
        if not (is_due or self._due.expired or has_changed):
            return
        self._definition, self._inputs, started_s = definition, inputs, time.monotonic()
        self.account, deadline = None, deadline.at_least(ROUND_TIMEOUT_S)
        try:
            self._source.refresh(deadline.at_most(ROUND_TIMEOUT_S if is_due else _SOURCE_PROBE_S))
            account = self._settings.read_account(definition, self._shared.read(deadline), deadline)
            if not (control := self._shared.read(deadline)).phase.is_failed_over:
                self._writer.write(account_entries(control, account, now_ms()), deadline)
            self.account, self._failure = account, ""
        except LogctlError as error:
            if not self._failure and not deadline.cancelled:
                self._log(f"The stored account of the source cluster is not updated: {error.message}")
            self._failure = error.message
        self._rest = Deadline(_REST_FACTOR * (time.monotonic() - started_s))
        self._due = Deadline(_TOPIC_INTERVALS * self._settings.timing.topic_interval_s)
