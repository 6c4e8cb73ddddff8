"""Reading a node's config file: Java's .properties or YAML, with Apache's setting names.

Both kinds give the same thing: entries of name, text and place, in the order of the file. No value is interpreted
here, so that `on`, `0x10` and `1_000` mean in YAML what they mean in .properties: the text that stands there. In
YAML, settings may be nested (`log: {dirs: /data}` is `log.dirs`) and lists are joined with commas. A name that stands
twice has its last value, as in Java.

The name of the file says which kind it is: .properties, or .yaml, .yml and .json. With another one (`server.conf`) its
first setting does: `name=value` is Java's form.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES

if TYPE_CHECKING:
    from logctl.common.files.yaml_text import YamlNode

_YAML_NAMES: Final = (".yaml", ".yml", ".json")
_FIRST_SETTING: Final = re.compile(r"^[ \t]*[\w.-]+[ \t]*([=:])", re.MULTILINE)


class ConfigFileEntry(NamedTuple):
    """One setting as it was written; `place` is the file and line, or the flag."""

    name: str
    text: str
    place: str
    from_file: bool = False
    is_provided: bool = False
    """A config provider has put something into the text, which may be a secret."""


def read_config(path: str) -> list[ConfigFileEntry]:
    """The entries of the file at `path`. Raises UsageError that names the file and the line."""
    from logctl.common.files.text import read_bytes

    data = read_bytes(path, max_bytes=SETTINGS_MAX_BYTES)
    entries = _properties(data, path) if _is_properties(data, path) else _yaml(data, path)
    return [entry._replace(from_file=True) for entry in entries]


def _named(path: str, *endings: str) -> bool:
    return path.lower().endswith(endings)


def _is_properties(data: bytes, path: str) -> bool:
    from logctl.common.files.text import ascii_of

    if _named(path, ".properties", *_YAML_NAMES):
        return _named(path, ".properties")
    first = _FIRST_SETTING.search(ascii_of(data))
    return first is not None and first[1] == "="


def _properties(data: bytes, path: str) -> Iterator[ConfigFileEntry]:
    from logctl.common.files.properties import parse_file

    return (ConfigFileEntry(pair.name, pair.value, f"{path}:{pair.line}") for pair in parse_file(data, path))


def _yaml(data: bytes, path: str) -> Iterator[ConfigFileEntry]:
    from logctl.common.files.text import decoded_document
    from logctl.common.files.yaml_text import compose

    text = decoded_document(data, path)
    for root in compose(text, path, "write the config file in YAML, or give it a name that ends in .properties"):
        if root.kind != "mapping":
            raise UsageError(f"{path}:{root.line}: settings must be lines of `name: value`")
        yield from _flatten(root, "", path)


def _flatten(node: YamlNode, prefix: str, path: str) -> Iterator[ConfigFileEntry]:
    for key, value in node.value:
        place = f"{path}:{key.line}"
        if key.kind != "scalar":
            raise UsageError(f"{place}: a setting's name must be a string")
        name = f"{prefix}{key.value}"
        if value.kind == "mapping":
            yield from _flatten(value, f"{name}.", path)
        elif value.kind == "sequence":
            yield ConfigFileEntry(name, _joined(value, name, place), place)
        else:
            yield ConfigFileEntry(name, value.value, place)


def _joined(node: YamlNode, name: str, place: str) -> str:
    if not all(item.kind == "scalar" for item in node.value):
        raise UsageError(f"{place}: {name} must be a list of strings")
    return ",".join(item.value for item in node.value)
