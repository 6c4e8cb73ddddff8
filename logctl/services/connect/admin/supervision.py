"""Restarts failed connectors and tasks for as long as a command runs. Connect never restarts them itself."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Operation
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable
from logctl.common.patterns import matches
from logctl.services.connect.admin.operations import RestartConnectors
from logctl.services.connect.admin.requests import Selected
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.status import STOPPED, read_connectors

_RECOVERED_S: Final = 600.0


class _Attempt(NamedTuple):
    wait_s: float
    due_s: float
    failed_s: float


class RestartSchedule:
    """A connector is restarted at once, and then after waits that double from `first_s` to `longest_s`. Ten minutes
    without a failure end its back-off."""

    def __init__(self, first_s: float, longest_s: float) -> None:
        self._first_s, self._longest_s = first_s, longest_s
        self._attempts: dict[str, _Attempt] = {}

    def due(self, has_failed: Mapping[str, bool], now_s: float) -> list[str]:
        """The connectors to restart now. `has_failed`: of every connector that exists."""
        self._attempts = {
            name: attempt._replace(failed_s=now_s) if has_failed[name] else attempt
            for name, attempt in self._attempts.items()
            if name in has_failed and (has_failed[name] or now_s - attempt.failed_s < _RECOVERED_S)
        }
        waiting = {name for name, attempt in self._attempts.items() if attempt.due_s > now_s}
        return [name for name, failed in has_failed.items() if failed and name not in waiting]

    def restarted(self, name: str, now_s: float) -> float:
        """Note a restart; returns the wait before the next one."""
        last = self._attempts.get(name)
        wait_s = min(self._longest_s, self._first_s if last is None else 2 * last.wait_s)
        self._attempts[name] = _Attempt(wait_s, now_s + wait_s, now_s)
        return wait_s


class Supervision(NamedTuple):
    """A restart of failed instances that is repeated every `interval_s`."""

    selected: Selected
    interval_s: float
    backoff_max_s: float

    def check(self) -> None:
        self.selected.check()

    def resolve(self, session: Session) -> Operation:
        return self.selected.resolve(session)

    def rounds(self, session: Session) -> Iterator[Operation]:
        """The restart of each connector when it is due, without end. A Connect cluster that is away is waited for."""
        operation, patterns = self.selected
        assert isinstance(operation, RestartConnectors)
        schedule, trouble = RestartSchedule(self.interval_s, self.backoff_max_s), ""
        interval = duration_text(self.interval_s * 1000)
        session.front_end.note(f"checking for failed connector tasks every {interval} until Ctrl-C")
        while True:
            try:
                found = read_connectors(ConnectApi(session.renewed()))
            except (Unreachable, DeadlineExceeded, OperationFailed) as error:
                if error.message != trouble:
                    session.front_end.warn(trouble := error.message)
            else:
                trouble = ""
                has_failed = {
                    name: bool(connector.failures) and connector.target_state != STOPPED
                    for name, connector in found.items()
                    if name in operation.names or matches(name, patterns)
                }
                for name in schedule.due(has_failed, time.monotonic()):
                    yield operation._replace(names=(name,))
                    wait = duration_text(schedule.restarted(name, time.monotonic()) * 1000)
                    session.front_end.note(f"if connector {name} fails again, it is not restarted for at least {wait}")
            time.sleep(self.interval_s)
