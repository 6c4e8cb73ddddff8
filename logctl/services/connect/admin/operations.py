"""Plans that create, change, delete, pause, resume, stop and restart connectors.

A step that changes settings holds only the differences. Secrets that stay as they are therefore never enter a plan,
which can then be stored, resumed and undone.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from difflib import get_close_matches
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.security.secrets import HIDDEN, Secret, fits_mask
from logctl.services.connect.admin.definitions import ConnectorDefinition
from logctl.services.connect.admin.observers import CONNECTOR, NAMES, PLUGIN, connector_in, existing_in
from logctl.services.connect.admin.plugins import CLASS, plugins_in, rules_from
from logctl.services.connect.admin.status import PAUSED, RUNNING, STOPPED, Connector, with_nulls, without_nulls
from logctl.services.connect.model.masking import DEFAULT_RULES, MaskingRules, guarded, masked_config, masked_value

VERBS: Final = {RUNNING: "resume", PAUSED: "pause", STOPPED: "stop"}
_NAMED_MAX: Final = 4
_Stored = Mapping[str, str | None]
"""Settings as the worker stores them, where null is a value."""


class ConnectorArguments(TypedDict):
    name: str


class SettingsArguments(ConnectorArguments):
    set: dict[str, str | Secret | None]
    unset: list[str]
    diff: list[str]  # for the preview


class CreateArguments(SettingsArguments):
    state: str


class RestartConnectorArguments(ConnectorArguments):
    failed: bool
    tasks: list[int]
    with_tasks: bool


class ApplyConnectors(NamedTuple):
    """Create connectors, or give them exactly these settings. A masked value keeps the present secret."""

    definitions: tuple[ConnectorDefinition, ...]

    def check(self) -> None:
        first: dict[str, ConnectorDefinition] = {}
        for definition in self.definitions:
            definition.check()
            if (earlier := first.get(definition.name)) is not None:
                raise UsageError(f"connector {definition.name} is defined twice: {earlier.where}, {definition.where}")
            first[definition.name] = definition

    def wants(self) -> SnapshotRequest:
        plugins = {plugin for definition in self.definitions for plugin in plugins_in(definition.config).values()}
        connectors = (Resource(CONNECTOR, definition.name) for definition in self.definitions)
        return SnapshotRequest(resources=(*connectors, *(Resource(PLUGIN, plugin) for plugin in sorted(plugins))))

    def plan(self, snapshot: Snapshot) -> Plan:
        parts = [_applied(definition, snapshot) for definition in self.definitions]
        return _joined("apply", [definition.name for definition in self.definitions], parts, self.wants())


class DeleteConnectors(NamedTuple):
    names: tuple[str, ...]
    if_exists: bool = False

    def check(self) -> None:
        pass

    def wants(self) -> SnapshotRequest:
        return _wants(self.names)

    def plan(self, snapshot: Snapshot) -> Plan:
        parts = [
            Plan("", notes=(f"connector {name} does not exist",))
            if self.if_exists and connector_in(snapshot, name) is None
            else _deleted(existing_in(snapshot, name))
            for name in self.names
        ]
        return _joined("delete", self.names, parts, self.wants())


class SetConnectorState(NamedTuple):
    """`state`: running, paused or stopped."""

    names: tuple[str, ...]
    state: str

    def check(self) -> None:
        pass

    def wants(self) -> SnapshotRequest:
        return _wants(self.names)

    def plan(self, snapshot: Snapshot) -> Plan:
        parts = [self._part(existing_in(snapshot, name)) for name in self.names]
        return _joined(VERBS[self.state], self.names, parts, self.wants())

    def _part(self, connector: Connector) -> Plan:
        name, present = connector.name, connector.target_state
        if present == self.state == RUNNING and connector.failures:  # the step reports the failure
            resource = Resource(CONNECTOR, name)
            step = _state_step(name, present, RUNNING)._replace(undo=None)
            return Plan("", (Change(resource, {}, {}),), (step,), consequences=_failure_warnings(connector))
        if present == self.state:
            note = f"connector {name} is {'not paused or stopped' if present == RUNNING else f'{present} already'}"
            return Plan("", notes=(note,), consequences=_failure_warnings(connector))
        change = Change(Resource(CONNECTOR, name), {"state": present}, {"state": self.state})
        return Plan("", (change,), (_state_step(name, present, self.state),))


class RestartConnectors(NamedTuple):
    """Restart connectors with their tasks, only the instances that have `failed`, only these `tasks`, or the connectors
    `without_tasks`."""

    names: tuple[str, ...]
    failed: bool = False
    tasks: tuple[int, ...] = ()
    without_tasks: bool = False

    def check(self) -> None:
        if self.tasks and (self.failed or self.without_tasks):
            raise UsageError("--task cannot be combined with --failed or --no-tasks")

    def wants(self) -> SnapshotRequest:
        return _wants(self.names)

    def plan(self, snapshot: Snapshot) -> Plan:
        parts = [self._part(existing_in(snapshot, name)) for name in self.names]
        if self.failed:
            restarted = [part.changes[0].resource.name for part in parts if part.steps]
            parts = [part for part in parts if part.steps] or [Plan("", notes=("no connector or task has failed",))]
            return _joined("restart", restarted or self.names, parts, _wants(restarted or self.names))
        return _joined("restart", self.names, parts, self.wants())

    def _part(self, connector: Connector) -> Plan:
        name = connector.name
        failures = [failure for failure in connector.failures if failure.task is None or not self.without_tasks]
        if self.failed and not failures:
            return Plan("")
        if connector.target_state == STOPPED:
            hint = f"start the connector with {Command('connector resume')}"
            raise OperationFailed(f"connector {name} is stopped, and cannot be restarted", hint)
        if unknown := sorted(set(self.tasks) - {task.task for task in connector.tasks}):
            tasks = counted(len(connector.tasks), "task")
            raise OperationFailed(f"connector {name} has no task {unknown[0]}: it has {tasks}, numbered from 0")
        if self.failed:
            sentence = f"restart the failed instances of connector {name} ({connector.cause})"
        elif self.tasks:
            sentence = f"restart task {', '.join(map(str, self.tasks))} of connector {name}"
        else:
            sentence = f"restart connector {name} {'without' if self.without_tasks else 'and'} its tasks"
        resource = Resource(CONNECTOR, name)
        arguments: RestartConnectorArguments = {
            "name": name,
            "failed": self.failed,
            "tasks": [*self.tasks],
            "with_tasks": not self.without_tasks,
        }
        risk = Risk.SAFE if self.failed else Risk.DISRUPTIVE
        step = Step("connector.restart", sentence, arguments, risk, (resource,))
        return Plan("", (Change(resource, {}, {}),), (step,))


def _wants(names: Iterable[str]) -> SnapshotRequest:
    """Without any resource of Connect the snapshot would be taken from a broker."""
    return SnapshotRequest(resources=tuple(Resource(CONNECTOR, name) for name in names) or (Resource(NAMES, "all"),))


def _joined(verb: str, names: Sequence[str], parts: Sequence[Plan], wants: SnapshotRequest) -> Plan:
    named = f"connector {names[0]}" if len(names) == 1 else counted(len(names), "connector")
    plan = merge_plans(f"{verb} {named}", parts)
    return plan._replace(notes=() if plan.steps else plan.notes or ("no connector was selected",), wants=wants)


def _failure_warnings(connector: Connector) -> tuple[Consequence, ...]:
    advice = f"to restart the failed connector or tasks, run {Command('connector restart --failed')}"
    if not connector.failures:
        return ()
    return (
        warning("connector-failed", f"connector {connector.name}: {connector.cause}", advice, connector=connector.name),
    )


def _state_step(name: str, present: str, wanted: str) -> Step:
    def act(state: str) -> Undo:
        risk = Risk.SAFE if state == RUNNING else Risk.DISRUPTIVE
        verb = VERBS[state]
        return Undo(f"connector.{verb}", f"{verb} connector {name}", ConnectorArguments(name=name), risk)

    return _step(name, act(wanted), act(present))


def _step(name: str, act: Undo, undo: Undo) -> Step:
    """The journal keeps no secret, so a step whose reverse needs one cannot be undone."""
    is_lost = any(isinstance(value, Secret) for value in undo.arguments.get("set", {}).values())
    return Step(*act, (Resource(CONNECTOR, name),), None if is_lost else undo)


# -- settings ----------------------------------------------------------------------------------------------------------


def _applied(definition: ConnectorDefinition, snapshot: Snapshot) -> Plan:
    name, present = definition.name, connector_in(snapshot, definition.name)
    plugins = {plugin: state or {} for (kind, plugin), state in snapshot.states.items() if kind == PLUGIN}
    by_plugin = {plugin: state.get("passwords") for plugin, state in plugins.items()}
    plugin = plugins.get(definition.config[CLASS].strip(), {})
    of_context = MaskingRules(masked=tuple(plugin.get("masked", ())), shown=tuple(plugin.get("shown", ())))
    rules = rules_from(definition.config, by_plugin, of_context).joined(present.rules if present else DEFAULT_RULES)
    config = with_nulls(_unmasked(definition, present), definition.nulls)
    if present is None:
        part = _created(name, config, rules, definition.state or definition.initial_state or RUNNING)
    else:
        part = _updated(present, config, rules, definition.state)
    added = [key for key in config if present is None or key not in present.settings]
    misspelt = _misspelt(name, added, plugin.get("settings", ()))
    ignored = (*definition.warnings, *misspelt)
    return part.with_consequences(warning("connector-setting-ignored", text, connector=name) for text in ignored)


def _unmasked(definition: ConnectorDefinition, present: Connector | None) -> dict[str, str]:
    """The settings to store. Raises UsageError for a masked value that does not stand for the present one."""
    config = {**definition.config, "name": definition.name}
    clear, masked = (present.config, present.masked) if present else ({}, {})
    for key, value in config.items():
        if HIDDEN in value and not (key in clear and _stands_for(value, clear[key], masked[key])):
            raise masked_setting(definition.name, key)
    return {key: clear[key] if HIDDEN in value else value for key, value in sorted(config.items())}


def masked_setting(name: str, key: str) -> UsageError:
    """Returns the refusal of a setting that holds the mask in place of its secret."""
    return UsageError(
        f"connector {name}: setting {key} contains the literal text {HIDDEN!r} instead of a secret",
        f"replace {HIDDEN!r} in connector setting {key} with the secret, or with a config provider "
        "reference such as ${env:NAME}",
    )


def _stands_for(given: str, clear: str, masked: str) -> bool:
    """A file that was exported under other rules has masks in other places, each for one password."""
    return given in (masked, HIDDEN) or fits_mask(clear, given, "[^&;]+")


def _misspelt(name: str, keys: Iterable[str], known: Sequence[str]) -> list[str]:
    """Plugins accept settings that they do not declare, so only a name close to a declared one is reported."""
    near = {key: get_close_matches(key, known, 1, 0.88) for key in keys if key not in known}
    return [
        f"connector {name}: the plugin declares no setting {key}; did you mean {found[0]}?"
        for key, found in near.items()
        if found and key.count(".") <= found[0].count(".")
    ]


def _creation(name: str, config: _Stored, rules: MaskingRules, state: str) -> Undo:
    arguments: CreateArguments = {"name": name, "state": state, **_differences(name, {}, config, rules)}
    return Undo("connector.create", f"create connector {name}{'' if state == RUNNING else f', {state}'}", arguments)


def _deletion(name: str) -> Undo:
    sentence = f"delete connector {name}; its offsets are kept"
    return Undo("connector.delete", sentence, ConnectorArguments(name=name), Risk.DESTRUCTIVE)


def _created(name: str, config: _Stored, rules: MaskingRules, state: str) -> Plan:
    change = Change(Resource(CONNECTOR, name), None, {"config": masked_config(without_nulls(config), rules)})
    return Plan("", (change,), (_step(name, _creation(name, config, rules, state), _deletion(name)),))


def _deleted(connector: Connector) -> Plan:
    name = connector.name
    creation = _creation(name, connector.stored, connector.rules, connector.target_state)
    change = Change(Resource(CONNECTOR, name), {"config": connector.masked}, None)
    return Plan("", (change,), (_step(name, _deletion(name), creation),))


def _updated(present: Connector, config: _Stored, rules: MaskingRules, state: str | None) -> Plan:
    name, old = present.name, present.stored
    keys = _changed_keys(old, config)
    before: dict[str, Any] = {}
    after: dict[str, Any] = {}
    steps = []
    if keys:
        for side, stored in ((before, old), (after, config)):
            masked = masked_config(without_nulls(stored), rules)
            side["config"] = {key: masked.get(key) for key in keys}
        risk = Risk.SAFE if present.target_state == STOPPED else Risk.DISRUPTIVE
        named = ", ".join(keys) if len(keys) <= _NAMED_MAX else counted(len(keys), "setting")
        act, undo = (
            Undo("connector.update", f"{verb} {named} of connector {name}", differences, risk)
            for verb, differences in (
                ("change", _differences(name, old, config, rules)),
                ("restore", _differences(name, config, old, rules)),
            )
        )
        steps.append(_step(name, act, undo))
    if state is not None and state != present.target_state:
        before["state"], after["state"] = present.target_state, state
        steps.insert(len(steps) if state == RUNNING else 0, _state_step(name, present.target_state, state))
    if not steps:
        note = f"connector {name} already has the requested settings"
        return Plan("", notes=(note,), consequences=_failure_warnings(present))
    return Plan("", (Change(Resource(CONNECTOR, name), before, after),), tuple(steps))


def _changed_keys(old: _Stored, new: _Stored) -> list[str]:
    return sorted({key for key, _ in old.items() ^ new.items()})


def _differences(name: str, old: _Stored, new: _Stored, rules: MaskingRules) -> SettingsArguments:
    keys = _changed_keys(old, new)
    return {
        "name": name,
        "set": {key: None if (value := new[key]) is None else guarded(key, value, rules) for key in keys if key in new},
        "unset": [key for key in keys if key not in new],
        "diff": [_diff_line(key, old, new, rules) for key in keys],
    }


def _diff_line(key: str, old: _Stored, new: _Stored, rules: MaskingRules) -> str:
    was, now = ("null" if value is None else masked_value(key, value, rules) for value in (old.get(key), new.get(key)))
    if key not in old or key not in new:
        return f"+ {key}: {now}" if key in new else f"- {key}: {was}"
    return f"~ {key}: {was} -> {now}" if was != now else f"~ {key}: {now} (the secret in this setting changes)"
