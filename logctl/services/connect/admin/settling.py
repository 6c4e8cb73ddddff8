"""Waits until a changed connector and its tasks are in the wanted state, and stay there.

Connect applies a change after it has answered, and a status does not tell which settings it belongs to. So a status
from before the change is believed only after some seconds, unless another status was seen in between. A task reports
`running` before its first record, so that state has to last for a while. A connector may have no tasks at all, but
usually it has not configured them yet.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable
from logctl.common.system import shell_words
from logctl.security.secrets import Secret
from logctl.services.connect.admin.rest import ConnectApi, connector_path, silent_worker_hint
from logctl.services.connect.admin.status import FAILED, RUNNING, STOPPED, Connector, Instance, read_connector

_QUICK_POLLS_S: Final = 6.0
_FAILED_SINK_S: Final = 10.0
"""A sink's task meets its first record only after its group has formed, by default 3 s after the task's start."""
_RESTART_S: Final = 1.5
_RESTART_POLL_S: Final = 0.005
_POLL_S: Final = 0.05
_SLOW_POLL_S: Final = 0.25


class Expectation(NamedTuple):
    """`state`: None where the change keeps the target state, which a failed connector does not show. `before`: the
    connector before the change. `is_applied`: whether the worker shows the change itself. `concerns`: whether the
    change affects an instance. `secrets`: further ones to mask."""

    name: str
    state: str | None
    before: Connector | None = None
    is_applied: Callable[[Connector], bool] = lambda connector: True
    concerns: Callable[[Instance], bool] = lambda instance: True
    secrets: Iterable[Secret] = ()


class Settling:
    """Judges the successive readings of a connector."""

    def __init__(self, expected: Expectation, began_s: float, timeout_s: float) -> None:
        self._expected = expected
        self._began_s = self._since_s = began_s
        self._stable_s = min(2.0, timeout_s / 10)
        before = expected.before
        if before is not None and before.type == "sink" and before.failures:
            self._stable_s = min(_FAILED_SINK_S, timeout_s / 3)
        self._stale_s = min(6.0, timeout_s / 5)
        self._stale_failure_s = min(60.0, timeout_s / 5)
        self._without_tasks_s = min(60.0, timeout_s / 3)
        self._stale = set(self._instances(expected.before)) if expected.before else set()
        self._last: list[Instance] = []

    def _instances(self, connector: Connector) -> list[Instance]:
        return list(filter(self._expected.concerns, (connector.instance, *connector.tasks)))

    def awaits_restart(self, status: Mapping[str, Any]) -> bool:
        """Whether a task still has its state from before the change, in this response of the worker."""
        entries = (status.get("connector") or {}, *(status.get("tasks") or ()))
        states = {entry.get("id"): str(entry.get("state")).lower() for entry in entries}
        self._stale = {instance for instance in self._stale if states.get(instance.task) == instance.state}
        return any(instance.task is not None for instance in self._stale)

    def is_settled(self, connector: Connector, now_s: float) -> bool:
        """Raises OperationFailed with the root cause when an instance has failed."""
        instances, state = self._instances(connector), self._expected.state or connector.target_state
        self._stale.intersection_update(instances)
        if not self._expected.is_applied(connector):
            self._began_s = self._since_s = now_s
            return False
        if instances != self._last:
            self._last, self._since_s = instances, now_s
        self._stale = {
            instance
            for instance in self._stale
            if now_s - self._began_s < (self._stale_failure_s if instance.state == FAILED else self._stale_s)
        }
        if state == STOPPED and connector.instance.state == STOPPED:
            return not connector.tasks
        for instance in instances:
            if instance.state == FAILED and instance not in self._stale:
                raise _failure(connector.name, instance)
        if len(connector.tasks) != connector.task_count or any(instance.state != state for instance in instances):
            return False
        if state != RUNNING:
            return True
        has_stale_tasks = any(instance.task is not None for instance in self._stale)
        stable_s = self._stable_s if connector.tasks else self._without_tasks_s
        return not has_stale_tasks and now_s - self._since_s >= stable_s


def settled(api: ConnectApi, expected: Expectation) -> Connector:
    """The connector in the expected state. Raises OperationFailed when it fails, and DeadlineExceeded."""
    deadline, began_s = api.deadline, time.monotonic()
    settling = Settling(expected, began_s, deadline.timeout_s)
    seen = ""
    # A restart takes milliseconds, during which a worker answers only requests for the status.
    restart = deadline.at_most(min(_RESTART_S, deadline.left_s / 4))
    with suppress(Unreachable):
        while not restart.expired and settling.awaits_restart(api.find(connector_path(expected.name, "/status")) or {}):
            restart.pause(_RESTART_POLL_S)
    while not deadline.expired:
        try:
            connector = read_connector(api, expected.name, expected.secrets)
            seen = "the connector does not exist"
        except Unreachable as error:
            connector, seen = None, seen if deadline.expired else error.message
        if connector is not None:
            if settling.is_settled(connector, time.monotonic()):
                return connector
            seen = summary(connector) if expected.is_applied(connector) else "the new settings are not in effect"
        deadline.pause(_POLL_S if time.monotonic() - began_s < _QUICK_POLLS_S else _SLOW_POLL_S)
    raise DeadlineExceeded(
        f"connector {expected.name} was not reported as {expected.state or 'ready'} {deadline.limit}: "
        f"{seen or 'the worker did not respond'}",
        f"check the connector with `{_describe_command(expected.name)}`, or raise --timeout"
        if seen
        else silent_worker_hint(),
    )


def summary(connector: Connector) -> str:
    """'running, 2 of 2 tasks running'."""
    state, total = connector.instance.state, max(connector.task_count, len(connector.tasks))
    alike = sum(task.state == state for task in connector.tasks)
    if not total:
        return state if state != RUNNING else "running, without tasks"
    return f"{state}, {alike} of {total} task{'s' * (total != 1)} {state}"


def _failure(name: str, instance: Instance) -> OperationFailed:
    subject = f"connector {name}" if instance.task is None else f"task {instance.task} of connector {name}"
    hint = (
        f"the Connect worker has accepted the change to connector {name}; "
        f"for the stack trace of the failure, run `{_describe_command(name)} --trace`"
    )
    return OperationFailed(f"{subject} failed: {instance.cause}", hint)


def _describe_command(name: str) -> str:
    return shell_words.join(["logctl", "connector", "describe", name])
