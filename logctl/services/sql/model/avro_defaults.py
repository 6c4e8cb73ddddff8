"""Gives the records of an older Avro schema the defaults of the fields that a later schema has added. Pure."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from logctl.schemas.avro.types import AvroType
from logctl.schemas.codecs.avro_json import default_document

_json: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


class AddedDefaults:
    """`root`: the writer's schema with the added fields, only for its column types. A null default needs no field."""

    def __init__(self, writer: AvroType, reader: AvroType) -> None:
        self._defaults: dict[AvroType, dict[str, Any]] = {}
        self._records: dict[tuple[AvroType, AvroType], AvroType] = {}
        self._is_recursive = False
        self._root_pair = writer, reader
        self.root = self._extended(writer, reader)

    def filler(self) -> Callable[[str], str] | None:
        """Return a function that adds the defaults to a record's JSON text; None if there are no defaults to add."""
        if not self._defaults:
            return None
        if list(self._defaults) == [self.root] and not self._is_recursive:
            added = _json(self._defaults[self.root])
            return lambda text: added if text == "{}" else f"{text[:-1]},{added[1:]}"
        return lambda text: _json(self._filled(self.root, json.loads(text)))

    def _extended(self, writer: AvroType, reader: AvroType) -> AvroType:
        writer, reader = _without_null(writer), _without_null(reader)
        if writer.kind != reader.kind:
            return writer
        if writer.kind in ("array", "map"):
            return replace(writer, members=(self._extended(writer.members[0], reader.members[0]),))
        names = (name.rpartition(".")[2] for name in (reader.name, *reader.aliases))
        if writer.kind != "record" or writer.short_name not in names:
            return writer
        if (writer, reader) in self._records:
            self._is_recursive |= (writer, reader) == self._root_pair
            return self._records[writer, reader]
        record = self._records[writer, reader] = replace(writer, fields=[])
        types = {field.name: field.type for field in reader.fields}
        for field in writer.fields:
            record.fields.append(replace(field, type=self._extended(field.type, types.get(field.name, field.type))))
        written = {field.name.lower() for field in writer.fields}
        for field in reader.fields:
            is_added = written.isdisjoint(name.lower() for name in (field.name, *field.aliases))
            if is_added and (document := default_document(field.type, field.default)) is not None:
                self._defaults.setdefault(record, {})[field.name] = document
                record.fields.append(field)
        return record

    def _filled(self, avro: AvroType, document: Any) -> Any:
        if document is None:
            return None
        if avro.kind == "array":
            return [self._filled(avro.members[0], item) for item in document]
        if avro.kind == "map":
            return {key: self._filled(avro.members[0], item) for key, item in document.items()}
        if avro.kind != "record":
            return document
        fields = {field.name: self._filled(field.type, document.get(field.name)) for field in avro.fields}
        return fields | self._defaults.get(avro, {})


def _without_null(avro: AvroType) -> AvroType:
    branches = [branch for branch in avro.members if branch.kind != "null"]
    return branches[0] if avro.kind == "union" and len(branches) == 1 else avro
