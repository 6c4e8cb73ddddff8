"""The log levels of Connect workers. A level lasts until its worker restarts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError
from logctl.services.connect.admin.rest import ConnectApi, segment

KIND: Final = "connector-logger"
LEVELS: Final = ("OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE")
_ROOT: Final = "root"


class LevelArguments(TypedDict):
    name: str
    level: str
    scope: str


def read_loggers(api: ConnectApi) -> dict[str, Mapping[str, Any]]:
    """The loggers of the worker that answers, each with `level` and perhaps `last_modified`."""
    loggers = api.find("/admin/loggers")
    if loggers is None:
        hint = "if the Connect worker sets admin.listeners, give the admin listener's URL with --connect"
        raise OperationFailed(
            f"the Connect worker at {api.service.url} does not serve its log levels (/admin/loggers)", hint
        )
    return dict(sorted(loggers.items()))


def _state(loggers: Mapping[str, Mapping[str, Any]], name: str) -> dict[str, Any]:
    """The effective level, and the other levels of the loggers below."""
    parts = name.split(".")
    ancestors = [*(".".join(parts[:length]) for length in range(len(parts), 0, -1)), _ROOT]
    level = next((loggers[ancestor]["level"] for ancestor in ancestors if ancestor in loggers), None)
    below = {entry["level"] for logger, entry in loggers.items() if name == _ROOT or logger.startswith(f"{name}.")}
    return {"level": level, "levels_below": sorted(below - {level})}


def observe_loggers(session: Session, names: tuple[str, ...]) -> ObservedStates:
    loggers = read_loggers(ConnectApi(session))
    return ObservedStates({name: _state(loggers, name) for name in names}, {})


class SetLogLevel(NamedTuple):
    """Set the level of a logger and of those below it, on all workers or only on the one that answers."""

    logger: str
    level: str
    one_worker: bool = False

    def check(self) -> None:
        if self.level not in LEVELS:
            raise UsageError(f"{self.level} is not a log level", f"choose from: {', '.join(LEVELS)}")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(Resource(KIND, self.logger),))

    def plan(self, snapshot: Snapshot) -> Plan:
        resource = Resource(KIND, self.logger)
        state, act = snapshot.states[resource] or {}, self._act(self.level)
        present, below = state.get("level"), state.get("levels_below")
        if present == self.level and not below:
            note = f"Connect logger {self.logger} already has log level {present}"
            return Plan(act.sentence, notes=(note,), wants=self.wants())
        step = Step(*act, (resource,), self._act(present) if present and not below else None)
        change = Change(resource, {"level": present}, {"level": self.level})
        return Plan(act.sentence, (change,), (step,), wants=self.wants())

    def _act(self, level: str) -> Undo:
        scope, workers = ("worker", "one Connect worker") if self.one_worker else ("cluster", "all Connect workers")
        arguments: LevelArguments = {"name": self.logger, "level": level, "scope": scope}
        return Undo("connector.log_level", f"set logger {self.logger} to {level} on {workers}", arguments)


def store_level(api: ConnectApi, arguments: LevelArguments) -> tuple[str, State]:
    name, level, scope = arguments["name"], arguments["level"], arguments["scope"]
    changed = api.send("PUT", f"/admin/loggers/{segment(name)}?scope={segment(scope)}", {"level": level})
    is_local = changed is not None  # workers before Apache Kafka 3.7 ignore the scope
    backoff = Backoff()
    while not api.deadline.expired:
        seen = _state(read_loggers(api), name)
        if seen == {"level": level, "levels_below": []}:
            others = "; the other workers keep their level" if is_local else "; the other workers get the same level"
            return f"logger {name} is now at level {level} on the Connect worker at {api.service.url}{others}", seen
        backoff.pause(api.deadline)
    message = f"the Connect worker did not report level {level} for logger {name} {api.deadline.limit}"
    raise DeadlineExceeded(message, f"check the log levels with {Command('connector loggers')}")


CONNECTOR_LOGGER_KIND: Final = ResourceKind("connector-logger", observe=observe_loggers, service="connect")
