"""Connectors as the workers report them: settings, states, and the root causes of failures."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.client.names import near_names
from logctl.common.advice import Command
from logctl.common.patterns import is_pattern, matches, report_patterns
from logctl.security.secrets import Secret
from logctl.services.connect.admin.plugins import CLASS, masking_rules
from logctl.services.connect.admin.rest import ConnectApi, NotFound, connector_path, is_addressable
from logctl.services.connect.model.masked_texts import masked_text
from logctl.services.connect.model.masking import (
    DEFAULT_RULES,
    MaskingRules,
    guarded,
    masked_config,
    revealed,
    secrets_in,
)

RUNNING: Final = "running"
PAUSED: Final = "paused"
STOPPED: Final = "stopped"
FAILED: Final = "failed"
UNASSIGNED: Final = "unassigned"
TARGET_STATES: Final = (RUNNING, PAUSED, STOPPED)

_ASKED_SINGLY_MAX: Final = 3
_CAUSE_CHARS_MAX: Final = 300
_FRAME: Final = re.compile(r"\s+(at \S|\.\.\. \d+ |Suppressed: )")
_PACKAGE: Final = re.compile(r"^(?:[a-z_]\w*\.)+(?=[A-Z][\w$]*(?::|$))")
_REGISTRY_REQUEST: Final = re.compile(r"\.schemaregistry\.client\.rest\.|\.registry\.rest\.client\.")
_REFUSED_SCHEMA: Final = re.compile(r"RestClientException: .*error code: (404\d\d|409\d*|422\d*)\b")
"""The registry has answered, and lacks or refuses a record's schema."""


class Instance(NamedTuple):
    """A task, or with `task` None the connector's own instance. `trace` has its secrets masked."""

    task: int | None
    state: str
    worker: str | None = None
    trace: str = ""

    @property
    def label(self) -> str:
        return "the connector" if self.task is None else f"task {self.task}"

    @property
    def cause(self) -> str:
        cause = root_cause(self.trace) or "the Connect worker reports no cause of the failure"
        return f"cannot use the schema registry: {cause}" if self.lacks_registry else cause

    @property
    def lacks_registry(self) -> bool:
        """Whether the instance has failed because it could not reach or use the schema registry."""
        return bool(_REGISTRY_REQUEST.search(self.trace)) and not _REFUSED_SCHEMA.search(self.trace)


class Connector(NamedTuple):
    """`settings` that are masked are a Secret. `task_count`: the tasks that are configured. `nulls`: the names of
    the settings whose value is null, which `settings` lacks."""

    name: str
    type: str
    settings: Mapping[str, str | Secret]
    rules: MaskingRules = DEFAULT_RULES
    instance: Instance = Instance(None, UNASSIGNED)
    tasks: tuple[Instance, ...] = ()
    task_count: int = 0
    nulls: tuple[str, ...] = ()

    @property
    def config(self) -> dict[str, str]:
        """The settings in clear, for the worker alone."""
        return {name: revealed(value) for name, value in self.settings.items()}

    @property
    def stored(self) -> dict[str, str | None]:
        """`config` with the null settings."""
        return with_nulls(self.config, self.nulls)

    @property
    def masked(self) -> dict[str, str]:
        return masked_config(self.config, self.rules)

    @property
    def secrets(self) -> frozenset[Secret]:
        return secrets_in(self.config, self.rules)

    @property
    def plugin(self) -> str:
        return str(self.settings.get(CLASS, ""))

    @property
    def target_state(self) -> str:
        """One of TARGET_STATES. Connect does not report it for a failed connector, which counts as running."""
        return self.instance.state if self.instance.state in TARGET_STATES else RUNNING

    @property
    def failures(self) -> list[Instance]:
        return [instance for instance in (self.instance, *self.tasks) if instance.state == FAILED]

    @property
    def cause(self) -> str:
        """'task 0 failed: ConnectException: Connection refused'; empty without a failure."""
        if not self.failures:
            return ""
        first, *others = self.failures
        tasks = ("task" if first.task is None else "other task") + "s" * (len(others) > 1)
        more = f" and {len(others)} {tasks}" if others else ""
        urls = sorted({url for name, url in self.masked.items() if name.endswith("registry.url")})
        where = f" (registry: {', '.join(urls) or 'as set on the worker'})" if first.lacks_registry else ""
        return f"{first.label}{more} failed: {first.cause}{where}"


def with_nulls(config: Mapping[str, str], nulls: Iterable[str]) -> dict[str, str | None]:
    """Return the settings, and None for each of `nulls` that has no value among them."""
    return dict(sorted({**dict.fromkeys(nulls), **config}.items()))


def without_nulls(stored: Mapping[str, object]) -> dict[str, str]:
    return {name: str(value) for name, value in stored.items() if value is not None}


def root_cause(trace: str) -> str:
    """The innermost exception of a Java stack trace in one line, without its package. If that has no message, the
    exception around it comes first. A long message loses its middle, because the reason often stands at the end."""
    causes: list[str] = []
    is_message = False
    for line in trace.strip().splitlines():
        if not causes or line.startswith("Caused by: "):
            causes.append(_PACKAGE.sub("", line.removeprefix("Caused by: ").strip()))
            is_message = True
        elif is_message := is_message and not _FRAME.match(line):
            causes[-1] += f" {line}"
    if len(causes) > 1 and ": " not in causes[-1] and ": " in causes[-2]:
        causes[-1] = f"{causes[-2]} ({causes[-1]})"
    cause = " ".join(causes[-1].split()) if causes else ""
    kept = (_CAUSE_CHARS_MAX - len(" ... ")) // 2
    return cause if len(cause) <= _CAUSE_CHARS_MAX else f"{cause[:kept]} ... {cause[-kept:]}"


def connector_names(api: ConnectApi) -> list[str]:
    return sorted(api.get("/connectors", list))


def read_connector(api: ConnectApi, name: str, secrets: Iterable[Secret] = ()) -> Connector | None:
    """None if there is no such connector. `secrets`: further ones to mask in its traces."""
    info = api.find(connector_path(name))
    return None if info is None else _connector(api, info, api.find(connector_path(name, "/status")) or {}, secrets)


def read_connectors(api: ConnectApi, names: Sequence[str] | None = None) -> dict[str, Connector]:
    """The named connectors that exist, or all, in the order of their names."""
    expanded: Any = {}
    if names is None or len(names) > _ASKED_SINGLY_MAX or not all(map(is_addressable, names)):
        existing = connector_names(api)
        names = existing if names is None else list(set(names).intersection(existing))
        # A connector without a status yet is missing here, and workers before Apache Kafka 2.3 return only names.
        expanded = api.get("/connectors?expand=status&expand=info", object) if names else {}
    found = {}
    for name in sorted(names):
        both = expanded.get(name, {}) if isinstance(expanded, dict) else {}
        is_whole = both.get("info") and both.get("status")
        if connector := _connector(api, both["info"], both["status"]) if is_whole else read_connector(api, name):
            found[name] = connector
    return found


def select_connectors(api: ConnectApi, patterns: Sequence[str] = ()) -> list[Connector]:
    """The connectors with these names or shell patterns, or all. Raises NotFound for a name that none has."""
    if not patterns:
        return list(read_connectors(api).values())
    existing = connector_names(api)
    report_patterns(patterns, existing, "connector", api.cluster.warn_operator)
    for name in patterns:
        if name not in existing and not is_pattern(name):
            raise unknown_connector(name, existing)
    names = [name for name in existing if name in patterns or matches(name, set(patterns).difference(existing))]
    return list(read_connectors(api, names).values())


def unknown_connector(name: str, existing: Iterable[str] = ()) -> NotFound:
    near = near_names(name, existing)
    hint = f"run {Command('connector list')} to list the connectors"
    if near:
        hint = f"did you mean the connector {' or '.join(near)}?"
    if is_pattern(name):
        hint = f"to select every matching connector, use --matching '{name}'"
    return NotFound(f"connector {name} does not exist", hint)


def _connector(
    api: ConnectApi, info: Mapping[str, Any], status: Mapping[str, Any], more_secrets: Iterable[Secret] = ()
) -> Connector:
    stored = info.get("config") or {}
    config = without_nulls(stored)
    rules = masking_rules(api, config)
    secrets = secrets_in(config, rules).union(more_secrets)

    def instance(entry: Mapping[str, Any]) -> Instance:
        state = str(entry.get("state", UNASSIGNED)).lower()
        trace = masked_text(entry["trace"], secrets) if entry.get("trace") else ""
        return Instance(entry.get("id"), state, entry.get("worker_id"), trace)

    return Connector(
        info["name"],
        str(info.get("type") or status.get("type") or "unknown"),
        {name: guarded(name, value, rules) for name, value in sorted(config.items())},
        rules,
        instance(status.get("connector") or {}),
        tuple(map(instance, sorted(status.get("tasks") or (), key=lambda entry: entry["id"]))),
        len(info.get("tasks") or ()),
        tuple(name for name in stored if name not in config),
    )
