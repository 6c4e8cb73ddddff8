"""Connectors as files define them: JSON, YAML or Java properties.

A JSON or YAML document is the body of Connect's POST /connectors (`name`, `config`, `initial_state`), the settings
alone with `name` among them, a KafkaConnector resource of Strimzi, or a list of these. `state` beside `config` also
holds for a connector that exists. No error quotes a value, because it may be a secret.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.changes.documents import Value, documents_in
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.files import json_text
from logctl.common.files.properties import parse_file
from logctl.common.files.text import ascii_of, decoded_document, read_bytes, source_name
from logctl.services.connect.admin.plugins import CLASS
from logctl.services.connect.admin.status import PAUSED, RUNNING, TARGET_STATES

_DOCUMENT_SUFFIXES: Final = (".json", ".yaml", ".yml")
_PROPERTY_LINE: Final = re.compile(r"^connector\.class[ \t]*=", re.MULTILINE)
_FIELDS: Final = ("name", "config", "state", "initial_state", "tasks", "type")
_SPEC_FIELDS: Final = ("class", "tasksMax", "version", "config", "state", "pause")
_OPERATOR_FIELDS: Final = {
    "autoRestart": "restart --failed --watch",
    "listOffsets": "offsets",
    "alterOffsets": "set-offsets",
}
"""What Strimzi's operator carries out itself, and the `connector` command that does the same."""


class ConnectorDefinition(NamedTuple):
    """`state`: the wanted one of TARGET_STATES, None to leave it. `initial_state`: the same for a new connector only.
    `where`: file and line, for messages. `nulls`: the settings whose value is null, unless `config` has them.
    `warnings`: about fields of the file that have no effect."""

    name: str
    config: Mapping[str, str]
    state: str | None = None
    initial_state: str | None = None
    where: str = ""
    nulls: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"ConnectorDefinition({self.name!r})"

    def check(self) -> None:
        """Raises UsageError."""
        lead = f"{self.where}: " if self.where else ""
        if not self.name:
            raise UsageError(f"{lead}the connector has no name", "add the connector setting `name`, or give --name")
        if not self.name.isprintable() or self.name != self.name.strip():
            raise UsageError(f"{lead}the connector name {self.name!r} has control characters or surrounding blanks")
        if self.config.get("name", self.name) != self.name:
            raise UsageError(
                f"{lead}the connector is named {self.name}, but its setting `name` differs",
                "make the setting `name` equal to the connector's name, or remove that setting",
            )
        if not self.config.get(CLASS, "").strip():
            hint = f"run {Command('connector plugins')} to list the connector classes"
            raise UsageError(f"{lead}connector {self.name} has no {CLASS}", hint)


def read_definitions(paths: Iterable[str], name: str | None = None) -> tuple[ConnectorDefinition, ...]:
    """The connectors of files and folders; '-' reads stdin. `name` replaces that of the only connector. Raises
    UsageError."""
    found = [definition for path in _files_of(paths) for definition in _read(path)]
    if name is None:
        return tuple(found)
    if len(found) > 1:
        raise UsageError(
            f"--name is for one connector, but the files define {len(found)} connectors", "leave out --name"
        )
    return (found[0]._replace(name=name, config={**found[0].config, "name": name}),)


def definition_from(document: Value) -> ConnectorDefinition:
    """Raises UsageError."""
    fields = _pairs(document)
    if "kind" in fields and "spec" in fields:
        return _from_resource(document, fields)
    if "config" not in fields or CLASS in fields:
        config, nulls = _settings(document)
        return ConnectorDefinition(config.get("name", ""), config, where=document.where, nulls=nulls)
    fields = document.fields(_FIELDS, ("config",))
    config, nulls = _settings(fields["config"])
    name = fields["name"].text() if "name" in fields else config.get("name", "")
    states = _state(fields.get("state")), _state(fields.get("initial_state"))
    return ConnectorDefinition(name, config, *states, document.where, nulls)


def _files_of(paths: Iterable[str]) -> list[str]:
    found: list[str] = []
    for path in paths:
        if path == "-" or not Path(path).is_dir():
            found.append(path)
            continue
        suffixes = (*_DOCUMENT_SUFFIXES, ".properties")
        inside = [file for file in Path(path).glob("[!.]*") if file.suffix.lower() in suffixes]
        if not inside:
            raise UsageError(f"there are no .json, .yaml, .yml or .properties files in {path}")
        found += sorted(map(str, inside))
    return list(dict.fromkeys(found))


def _read(path: str) -> list[ConnectorDefinition]:
    source, suffix, data = source_name(path), Path(path).suffix.lower(), read_bytes(path)
    if suffix == ".properties" or (suffix not in _DOCUMENT_SUFFIXES and _PROPERTY_LINE.search(ascii_of(data))):
        config = {pair.name: pair.value for pair in parse_file(data, source)}
        if any(config.get(key, "").startswith(('"', "'")) for key in ("name", CLASS)):
            raise UsageError(
                f"{source}: `name` or {CLASS} is in quotes, which a properties file treats as part of the value",
                "remove the quotes",
            )
        return [ConnectorDefinition(config.get("name", ""), config, where=source)]
    text = decoded_document(data, source)
    if suffix == ".json":
        json_text.parse(text, source)  # for JSON's own errors; the YAML reader then gives each value its line
    documents = documents_in(text, source)
    found = [definition_from(entry) for document in documents for entry in _entries(document)]
    if not found:
        raise UsageError(f"{source} defines no connector")
    return found


def _entries(document: Value) -> list[Value]:
    if document.is_mapping and list(fields := document.pairs()) == ["connectors"]:
        document = fields["connectors"]
    return document.each() if document.is_list else [document]


def _pairs(value: Value) -> dict[str, Value]:
    if not value.is_mapping:
        hint = "define the connector in JSON or YAML, or as name=value lines in a file named *.properties"
        raise value.wrong("a mapping of names to values was expected", hint)
    return value.pairs()


def _settings(value: Value) -> tuple[dict[str, str], tuple[str, ...]]:
    """Return the settings that have a value, and the names of those that are written as `null`."""
    config, nulls = {}, []
    for name, setting in _pairs(value).items():
        if setting.is_null and not setting.is_left_empty:
            nulls.append(name)
        else:
            config[name] = setting.value_text()
    return config, tuple(nulls)


def _state(value: Value | None) -> str | None:
    if value is not None and value.text().lower() not in TARGET_STATES:
        raise value.wrong(f"the connector's state must be one of {', '.join(TARGET_STATES)}")
    return None if value is None else value.text().lower()


def _from_resource(document: Value, fields: Mapping[str, Value]) -> ConnectorDefinition:
    if fields["kind"].text() != "KafkaConnector":
        raise fields["kind"].wrong("only Kubernetes resources of the kind KafkaConnector define a connector")
    spec = fields["spec"].fields((*_SPEC_FIELDS, *_OPERATOR_FIELDS), ("class",))
    metadata = _pairs(fields["metadata"]) if "metadata" in fields else {}
    config, nulls = _settings(spec["config"]) if "config" in spec else ({}, ())
    config = {CLASS: spec["class"].text(), **config}
    if "version" in spec:
        config["connector.plugin.version"] = spec["version"].text()
    if "tasksMax" in spec:
        config["tasks.max"] = str(spec["tasksMax"].whole(1))
    name = metadata["name"].text() if "name" in metadata else ""
    warnings = tuple(
        f"{spec[field].where}: spec.{field} has no effect without Strimzi's operator; use "
        f"{Command(t'connector {command.split()}')}"
        for field, command in _OPERATOR_FIELDS.items()
        if field in spec
    )
    state = _state(spec.get("state")) or _state_from_pause(spec.get("pause"))
    return ConnectorDefinition(name, config, state, None, document.where, nulls, warnings)


def _state_from_pause(pause: Value | None) -> str | None:
    """Return the state that Strimzi's older field `pause` stands for."""
    if pause is None:
        return None
    if pause.text().lower() not in ("true", "false"):
        raise pause.wrong("true or false was expected")
    return PAUSED if pause.text().lower() == "true" else RUNNING
