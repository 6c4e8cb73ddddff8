"""YAML (and so JSON) documents, read field by field: errors name file, line and field.

A `Value` is a node of the document with its position. Its methods check the expected type, and raise a UsageError that
begins with 'topics.yaml:7: topics[2].partitions: '. Scalars are taken as they are written: a setting `compression.type:
no` is the text 'no', not false. A name given twice is refused, and so is an unknown field.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from logctl.client.names import near_names
from logctl.common.errors import UsageError
from logctl.common.files.text import read_document_text, source_name
from logctl.common.files.yaml_text import YamlNode, compose


class Value:
    """One node of a document, at `path` ('acls[0].host') in `file`."""

    __slots__ = ("file", "node", "path")

    def __init__(self, node: YamlNode, file: str, path: str = "") -> None:
        self.node = node
        self.file = file
        self.path = path

    @property
    def where(self) -> str:
        """Return the file and the line, such as 'topics.yaml:7'."""
        return f"{self.file}:{self.node.line}"

    def wrong(self, sentence: str, hint: str = "") -> UsageError:
        """Return the error with this sentence and the position."""
        return UsageError(f"{self.where}: {self.path}{': ' if self.path else ''}{sentence}", hint)

    @property
    def is_null(self) -> bool:
        return self.node.is_null

    @property
    def is_left_empty(self) -> bool:
        """Return whether nothing is written here, not even `null`."""
        return self.is_null and not self.node.value

    @property
    def is_list(self) -> bool:
        return self.node.kind == "sequence"

    @property
    def is_mapping(self) -> bool:
        return self.node.kind == "mapping"

    def has_field(self, name: str) -> bool:
        return self.is_mapping and name in [key.value for key, _ in self.node.value]

    def pairs(self) -> dict[str, Value]:
        """Return the values of a mapping by name. Raises UsageError for another type, or a repeated name."""
        if not self.is_mapping:
            raise self.wrong(f"a mapping of names to values was expected, not {self._shown}")
        values: dict[str, Value] = {}
        for key, node in self.node.value:
            name = key.text or Value(key, self.file, self.path).text()
            if name in values:
                raise Value(key, self.file, self.path).wrong(f"{name} is given twice; first in {values[name].where}")
            values[name] = Value(node, self.file, f"{self.path}.{name}" if self.path else name)
        return values

    def fields(
        self, known: Iterable[str], required: Iterable[str] = (), restricting: Iterable[str] = ()
    ) -> dict[str, Value]:
        """Return the fields of a mapping, whose names must be among `known`. An optional field that is null counts as
        absent. A `restricting` field may not be null: its absence widens the entry, and an unset variable of a template
        leaves null."""
        values, names = self.pairs(), list(known)
        for name, value in values.items():
            if name not in names:
                near = near_names(name, names)
                hint = f"did you mean the field {' or '.join(near)}?" if near else f"valid fields: {', '.join(names)}"
                raise value.wrong("there is no such field", hint)
        for name in required:
            if name not in values:
                raise self.wrong(f"{name} is missing")
        for name in restricting:
            if name in values and values[name].is_null:
                raise values[name].wrong("a value is missing", f"give {name} a value, or remove the field")
        return {name: value for name, value in values.items() if name in required or not value.node.is_null}

    def each(self) -> list[Value]:
        """Return the entries of a list."""
        if not self.is_list:
            raise self.wrong(f"a list was expected, not {self._shown}")
        return [Value(node, self.file, f"{self.path}[{index}]") for index, node in enumerate(self.node.value)]

    def text(self) -> str:
        """Return a scalar as it is written. Raises UsageError for a null or empty value."""
        if not (text := self.node.text):
            raise self.wrong(f"a string was expected, not {self._shown}")
        return text

    def value_text(self) -> str:
        """Return the value of a setting: a scalar as it is written. An empty one is written ''."""
        if self.node.kind == "scalar" and not self.is_null:
            return str(self.node.value)
        if self.is_null:
            raise self.wrong("a value is missing", "give the setting a value, or '' for an empty value")
        raise self.wrong(
            "a setting must have a single value", "write a list as one comma-separated string: 'compact,delete'"
        )

    def texts(self) -> list[str]:
        """Return a list of texts. A single text counts as a list with one entry."""
        return [entry.text() for entry in self.each()] if self.is_list else [self.text()]

    def whole(self, least: int) -> int:
        """Return a whole number from `least` up. It may stand in quotes, as tools that rewrite YAML put it."""
        text = self.text()
        if not text.isascii() or not text.isdigit() or len(text) > 100 or int(text) < least:
            raise self.wrong(f"{self._shown} must be a whole number, {least} or more")
        return int(text)

    @property
    def _shown(self) -> str:
        if self.node.kind != "scalar":
            return "a list" if self.is_list else "a mapping"
        said = "nothing" if self.is_null else repr(str(self.node.value))
        return said if len(said) <= 40 else f"{said[:37]}..."


def read_documents(path: str) -> list[Value]:
    """Read the documents of a file; '-' reads stdin. Raises UsageError."""
    return documents_in(read_document_text(path), source_name(path))


def documents_in(text: str, file: str) -> list[Value]:
    """Parse the documents of a text, and leave out the empty documents. Raises UsageError."""
    return [Value(node, file) for node in compose(text, file) if not node.is_null]


DOCUMENT_SUFFIXES = (".yaml", ".yml", ".json")


def files_of(paths: Iterable[str]) -> list[str]:
    """Return the paths, with each folder replaced by its .yaml, .yml and .json files in sorted order. Raises
    UsageError."""
    files: list[str] = []
    for path in paths:
        if path == "-" or not Path(path).is_dir():
            files.append(path)
            continue
        inside = sorted(str(entry) for entry in Path(path).iterdir() if entry.suffix.lower() in DOCUMENT_SUFFIXES)
        if not inside:
            raise UsageError(f"there are no .yaml, .yml or .json files in {path}")
        files.extend(inside)
    return list(dict.fromkeys(files))
