"""Reading contexts.yaml strictly: every complaint names the file, the line and the field.

YAML is composed into its nodes and not constructed: values stay the text that was written, duplicate keys are seen, and
every node has its line.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.contexts import inventory_fields
from logctl.common.errors import UsageError
from logctl.common.files.yaml_text import YamlNode, compose
from logctl.common.system.paths import is_anchored

Fields = dict[str, Any]
"""Of one context: text, a dict of text for `properties` and `address_map`, and a dict of such dicts for `nodes`."""


def parse(text: str, source: str, known: Mapping[str, Sequence[str]]) -> tuple[str | None, dict[str, Fields]]:
    """The current context and the fields of each by name. `known`: fields, with the values they may have, where these
    are few. Raises UsageError."""
    roots = [root for root in compose(text, source) if not _is_empty(root)]
    if len(roots) > 1:
        raise UsageError(
            f"{source}, line {roots[1].line}: a second YAML document begins here",
            "in the contexts file, put all contexts under one `contexts` key, and remove the YAML separator line ---",
        )
    return _Reader(source, known).contexts(roots[0]) if roots else (None, {})


class _Reader:
    def __init__(self, source: str, known: Mapping[str, Sequence[str]]) -> None:
        self._source = source
        self._fields = known

    def contexts(self, root: YamlNode) -> tuple[str | None, dict[str, Fields]]:
        fields = self._mapping(root, "the file")
        self._known(fields, ("current", "contexts"), "the file")
        by_name = {}
        if "contexts" in fields:
            for name, (_, node) in self._mapping(fields["contexts"][1], "contexts").items():
                by_name[name] = self._context(name, node)
        current = self._text(fields["current"][1], "current") if "current" in fields else None
        if current and current not in by_name:
            raise self._wrong(fields["current"][1], f"current: there is no context {current} in this file")
        return current or None, by_name

    def _context(self, name: str, node: YamlNode) -> Fields:
        fields = self._mapping(node, f"context {name}")
        self._known(fields, tuple(self._fields), f"context {name}")
        values: Fields = {}
        for field, (_, value) in fields.items():
            if field in ("properties", "address_map"):
                pairs = self._mapping(value, f"{name}.{field}")
                values[field] = {key: self._text(one, f"{name}.{key}") for key, (_, one) in pairs.items()}
            elif field == "node_defaults":
                values[field] = self._machine(value, f"{name}.{field}")
            elif field == "nodes":
                values[field] = self._machines(value, f"{name}.{field}")
            elif field == "bootstrap_servers" and value.kind == "sequence":
                values[field] = ",".join(self._text(one, f"{name}.{field}") for one in value.value)
            else:
                values[field] = self._chosen(value, field, name)
        return {field: value for field, value in values.items() if value}

    def _machines(self, node: YamlNode, what: str) -> dict[str, Fields]:
        found = {}
        for name, (key, value) in self._mapping(node, what).items():
            expected = inventory_fields.check_node_name(name)
            if expected:
                raise self._wrong(key, f"{what}: {name!r} cannot be the name of a node", f"use only {expected}")
            found[name] = {} if _is_empty(value) else self._machine(value, f"{what}.{name}")
        return found

    def _machine(self, node: YamlNode, what: str) -> Fields:
        """The fields of one machine of the inventory, checked and still as text."""
        fields = self._mapping(node, what)
        self._known(fields, (*inventory_fields.FIELDS, "settings"), what)
        values: Fields = {}
        for field, (_, value) in fields.items():
            if field == "settings":
                values[field] = self._settings(value, f"{what}.{field}")
            elif field in inventory_fields.LIST_FIELDS:
                values[field] = self._list(value, field, f"{what}.{field}")
            else:
                values[field] = self._field(value, field, f"{what}.{field}")
        return values

    def _field(self, node: YamlNode, field: str, what: str) -> str:
        text = self._text(node, what).lower() if field == "sudo" else self._text(node, what)
        if expected := inventory_fields.FIELDS[field](text):
            raise self._wrong(node, f"{what} must be {expected}, not {text!r}")
        return text

    def _list(self, node: YamlNode, field: str, what: str) -> list[str]:
        items = node.value if node.kind == "sequence" else [node]
        texts = [self._field(item, field, what) for item in items]
        if fault := inventory_fields.check_list(field, texts):
            raise self._wrong(node, f"{what} {fault}")
        return texts

    def _settings(self, node: YamlNode, what: str) -> dict[str, str]:
        settings = {}
        for name, (key, value) in self._mapping(node, what).items():
            settings[name] = self._text(value, f"{what}.{name}")
            try:
                inventory_fields.check_setting(name, settings[name])
            except UsageError as error:
                raise self._wrong(key, f"{what}: {error.message}", error.hint) from None
        return settings

    def _chosen(self, node: YamlNode, field: str, name: str) -> str:
        text = self._text(node, f"{name}.{field}")
        choices = self._fields[field]
        if not text and field in ("ssh", "proxy"):
            raise self._wrong(node, f"{name}.{field} is empty", "give a value, or remove the field to connect directly")
        if not text and field == "rules":
            raise self._wrong(node, f"{name}.{field} is empty", "name the rules file, or remove the field")
        if field == "backup_store" and not (is_anchored(text) or "://" in text):
            raise self._wrong(node, f"{name}.{field} is no URL or absolute path", "name the store, or remove the field")
        if field == "proxy":  # here, so that no command shows a URL with a password
            from logctl.security.proxy_tunnel import parse_proxy_url

            try:
                parse_proxy_url(text)
            except UsageError as error:
                raise self._wrong(node, f"{name}.{field}: {error.message}", error.hint) from None
        if choices and text and text not in choices:
            raise self._wrong(node, f"{name}.{field} must be one of {', '.join(choices)}, not {text}")
        return text

    def _mapping(self, node: YamlNode, what: str) -> dict[str, tuple[YamlNode, YamlNode]]:
        """Key -> its node and its value's."""
        if node.kind != "mapping":
            raise self._wrong(node, f"{what} must be a mapping of fields to values")
        found: dict[str, tuple[YamlNode, YamlNode]] = {}
        for key, value in node.value:
            name = self._text(key, what)
            if name in found:
                raise self._wrong(key, f"{what}: {name} is given twice")
            found[name] = (key, value)
        return found

    def _text(self, node: YamlNode, what: str) -> str:
        if node.kind != "scalar":
            raise self._wrong(node, f"{what} must be a single value")
        return str(node.value)

    def _known(self, fields: dict[str, tuple[YamlNode, YamlNode]], known: tuple[str, ...], what: str) -> None:
        from difflib import get_close_matches

        for name, (key, _) in fields.items():
            if name not in known:
                near = get_close_matches(name, known, 1)
                hint = f"did you mean the field {near[0]}?" if near else f"choose from: {', '.join(known)}"
                raise self._wrong(key, f"{what} has no field {name}", hint)

    def _wrong(self, node: YamlNode, sentence: str, hint: str = "") -> UsageError:
        return UsageError(f"{self._source}, line {node.line}: {sentence}", hint)


def _is_empty(node: YamlNode) -> bool:
    """A name with nothing behind it."""
    return node.kind == "scalar" and not node.value
