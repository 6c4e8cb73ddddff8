"""Reads plan files, which `Plan.document` writes. Errors name file, line and field.

A file is JSON, which begins with a brace, or YAML. `logctl_plan` is the version of the format. All errors in a plan
that was edited by hand are found before any request to a cluster.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final, NoReturn

from logctl.admin.changes.action_groups import EDITING_SETTINGS
from logctl.admin.changes.consequence import Consequence, Severity, Source, warning
from logctl.admin.changes.consequence_classes import kind_rows
from logctl.admin.changes.operation import (
    PLAN_VERSION,
    STATE_FILES_TITLE,
    Change,
    Plan,
    Risk,
    StateFiles,
    Step,
    Undo,
)
from logctl.admin.changes.resource_kinds import kind_modules
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.client.admin.configs import Entity
from logctl.common.errors import UsageError
from logctl.common.files import json_text, yaml_text
from logctl.common.files.json_text import as_written
from logctl.common.files.sizes import OUTPUT_VALUES_MAX
from logctl.security.secrets import HIDDEN

_HINT: Final = "to write a plan file, run the command that makes the change with --dry-run -o json"


def read_plan(text: str, where: str) -> Plan:
    """Parse the plan in the text of the file `where`. Raises UsageError."""
    if text.lstrip().startswith("{") or where.lower().endswith(".json"):
        return plan_from(json_text.parse(text, where, _HINT, OUTPUT_VALUES_MAX), where)
    return plan_from(yaml_text.load(text, where, _HINT), where)


def plan_from(document: object, where: str) -> Plan:
    """Build the plan from its document. Error messages begin with `where`. Raises UsageError."""
    node = _Node(document, where)
    version = node.mapping().get("logctl_plan")
    if version is None:
        node.refuse("the file is not a plan: the field logctl_plan is missing")
    if version != PLAN_VERSION:
        node.refuse(f"logctl_plan: plan format {version!r} is not supported; this logctl reads format {PLAN_VERSION}")
    node.only(
        "logctl_plan title cluster_id changes steps notes warnings wants summary consequences services service_ids "
        "aims command"
    )
    identities = node["service_ids"]
    aims = dict(node["aims"].mapping()) if node["aims"].value else {}
    files = _state_files(node["aims"]["state_files"]) if aims.pop("state_files", None) else StateFiles()
    if aims.pop("reverted_drift", None):
        files = files._replace(chosen_reverts=node["aims"]["reverted_drift"].texts())
    assessed = node["aims"]["assessed_warnings"].texts() if aims.pop("assessed_warnings", None) else ()
    allowed = node["aims"]["allowed"].texts() if aims.pop("allowed", None) else ()
    return Plan(
        title=node["title"].text(),
        changes=tuple(_change(entry) for entry in node["changes"].each()),
        steps=tuple(_step(entry) for entry in node["steps"].each()),
        notes=node["notes"].texts(),
        consequences=(*_planned_consequences(node), *_unclassed_warnings(node, assessed)),
        allowed=frozenset(allowed),
        cluster_id=node["cluster_id"].text_or_none(),
        wants=_wants(node["wants"]),
        summary=node["summary"].texts(),
        services=_named_texts(node["services"]),
        service_ids={name: _named_texts(identities[name]) for name in identities.mapping()} if identities.value else {},
        aims=aims,
        state_files=files if state_file_owners(node["title"].text()) else None,
    ).with_implied_changes()


def _state_files(node: _Node) -> StateFiles:
    applied = [entry.mapping() for entry in node["applied"].each()]
    planned_at = node["planned_at"].text_or_none() or ""
    return StateFiles(applied, node["forgotten"].texts(), node["on_drift"].text_or_none(), planned_at=planned_at)


def state_file_owners(title: str) -> list[str]:
    """Return the names of the owners in the title of a state plan; nothing for another plan."""
    lead = f"{STATE_FILES_TITLE}owner "
    return title.removeprefix(lead).split(" and owner ") if title.startswith(lead) else []


def _unclassed_warnings(plan: _Node, assessed: Sequence[str]) -> Iterator[Consequence]:
    """Yield the planner's warnings of a plan up to format version 8, which has only their sentences."""
    repeated = set(assessed)
    for entry in plan["consequences"].each():
        kind, message, advice, label = (str(entry[name].value or "") for name in ("kind", "message", "advice", "label"))
        if entry["severity"].value == "warning":
            repeated.add(warning(kind, message, advice)._replace(label=label).sentence)
    yield from (warning("stored-warning", text) for text in plan["warnings"].texts() if text not in repeated)


def _planned_consequences(plan: _Node) -> Iterator[Consequence]:
    """Yield the consequences that the planner has found. The others are found anew, with current figures."""
    for entry in plan["consequences"].each():
        if entry["source"].value == Source.PLANNER:
            kind, advice, label = (str(entry[name].value or "") for name in ("kind", "advice", "label"))
            severity = Severity[entry["severity"].one_of(["note", "warning"]).upper()]
            fields = entry["fields"].mapping() if entry["fields"].value else {}
            kind = kind if kind in kind_rows() else "stored-warning"
            yield Consequence(kind, severity, entry["message"].text(), fields, advice, label)


def _named_texts(node: _Node) -> dict[str, str]:
    return {} if node.value is None else {name: node[name].text() for name in node.mapping()}


def secrets_missing(arguments: object) -> bool:
    """Return whether any value is the placeholder of a secret. Such arguments cannot be sent."""
    if isinstance(arguments, Mapping):
        return any(map(secrets_missing, arguments.values()))
    if isinstance(arguments, list | tuple):
        return any(map(secrets_missing, arguments))
    return arguments == HIDDEN


# -- fields ------------------------------------------------------------------------------------------------------------


class _Node:
    """A value and the way to it: 'plan.json: steps[2].risk'."""

    __slots__ = ("path", "value", "where")

    def __init__(self, value: object, where: str, path: str = "") -> None:
        self.value = value
        self.where = where
        self.path = path

    def __getitem__(self, name: str) -> _Node:
        """Return the field of that name; None where it is left out."""
        return _Node(self.mapping().get(name), self.where, f"{self.path}.{name}" if self.path else name)

    def refuse(self, sentence: str) -> NoReturn:
        place = f"{self.path}: " if self.path else ""
        raise UsageError(f"{self.where}: {place}{sentence}", _HINT)

    def mapping(self) -> Mapping[str, Any]:
        if not isinstance(self.value, Mapping):
            self.refuse(f"{_shown(self.value)} is not a JSON object")
        return self.value

    def only(self, names: str) -> None:
        for name in self.mapping():
            if name not in names.split():
                self.refuse(f"unknown field {name!r}; valid fields: {', '.join(names.split())}")

    def each(self) -> list[_Node]:
        if self.value is None:
            return []
        if not isinstance(self.value, list):
            self.refuse(f"{_shown(self.value)} is not a list")
        return [_Node(entry, self.where, f"{self.path}[{index}]") for index, entry in enumerate(self.value)]

    def text(self) -> str:
        if not isinstance(self.value, str) or not self.value:
            self.refuse("a string was expected" + ("" if self.value is None else f", not {_shown(self.value)}"))
        return self.value

    def text_or_none(self) -> str | None:
        return None if self.value is None else self.text()

    def texts(self) -> tuple[str, ...]:
        return tuple(entry.text() for entry in self.each())

    def flag(self) -> bool:
        if self.value not in (None, True, False):
            self.refuse(f"{_shown(self.value)} is neither true nor false")
        return bool(self.value)

    def one_of(self, names: Sequence[str]) -> str:
        if self.value not in names:
            self.refuse(f"{_shown(self.value)} is not one of {', '.join(names)}")
        return str(self.value)


def _shown(value: object) -> str:
    said = repr(value)
    return said if len(said) <= 40 else f"{said[:37]}..."


def _change(node: _Node) -> Change:
    node.only("kind name before after")
    before, after = node["before"], node["after"]
    return Change(
        Resource(node["kind"].text(), node["name"].text()),
        None if before.value is None else _with_settings(before.mapping(), ("configs",)),
        None if after.value is None else _with_settings(after.mapping(), ("configs",)),
    )


def _step(node: _Node) -> Step:
    node.only("action sentence risk arguments about undo gates")
    undo = node["undo"]
    return Step(
        action=_action(node["action"]),
        sentence=node["sentence"].text(),
        arguments=_arguments(node),
        risk=_risk(node["risk"]),
        about=tuple(_resource(entry) for entry in node["about"].each()),
        undo=None if undo.value is None else _undo(undo),
        gates=node["gates"].texts(),
    )


def _undo(node: _Node) -> Undo:
    node.only("action sentence risk arguments")
    return Undo(_action(node["action"]), node["sentence"].text(), _arguments(node), _risk(node["risk"]))


def _arguments(step: _Node) -> Mapping[str, Any]:
    of_settings = step["action"].text() in EDITING_SETTINGS
    fields = ("configs", "changes") if of_settings else ("configs",)
    return dict(_with_settings(step["arguments"].mapping(), fields))


def _with_settings(value: Any, fields: tuple[str, ...]) -> Any:
    """Return the value with its settings as text, because a plan that was edited by hand may have numbers."""
    if isinstance(value, list):
        return [_with_settings(entry, fields) for entry in value]
    if not isinstance(value, Mapping):
        return value
    return {
        name: {key: as_written(setting) for key, setting in entry.items()}
        if name in fields and isinstance(entry, Mapping)
        else _with_settings(entry, fields)
        for name, entry in value.items()
    }


def _action(node: _Node) -> str:
    name = node.text()
    if not _is_declared(name.partition(".")[0]):
        node.refuse(f"the plan has the unknown action {_shown(name)}")
    return name


def _risk(node: _Node) -> Risk:
    return Risk[node.one_of([risk.name.lower() for risk in Risk]).upper()]


def _resource(node: _Node) -> Resource:
    node.only("kind name")
    return Resource(node["kind"].text(), node["name"].text())


def _wants(node: _Node) -> SnapshotRequest:
    if node.value is None:
        return SnapshotRequest()
    node.only("topics configs settings looks")
    topics = None if "topics" in node.mapping() and node["topics"].value is None else node["topics"].texts()
    settings = [
        _known(entry, _is_entity, "is not a kind of resource with settings") for entry in node["settings"].each()
    ]
    resources = [
        _known(entry, _is_declared, "is not a kind of resource whose state a plan can check")
        for entry in node["looks"].each()
    ]
    return SnapshotRequest(
        topics, node["configs"].flag(), False, tuple(Entity(*resource) for resource in settings), tuple(resources)
    )


def _known(node: _Node, is_known: Callable[[str], bool], sentence: str) -> Resource:
    resource = _resource(node)
    if not is_known(resource.kind):
        node["kind"].refuse(f"{_shown(resource.kind)} {sentence}")
    return resource


def _is_declared(kind: str) -> bool:
    """Return whether the kind exists, without importing it: listings and health checks read many stored plans."""
    return kind in kind_modules()


def _is_entity(kind: str) -> bool:
    try:
        return bool(Entity(kind, "any").resource)
    except KeyError:
        return False
