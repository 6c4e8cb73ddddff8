"""Parsing the schemas of a registry together with the schemas that they refer to."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from logctl.common.advice import Command
from logctl.common.errors import OperationFailed
from logctl.schemas.formats import InvalidSchema, Schema, parse
from logctl.schemas.registry_client import SchemaReference, SchemaRegistryClient, SchemaSource
from logctl.schemas.schema import MAX_REFERENCES


class MissingReference(OperationFailed):
    """A schema refers to a version that the registry does not have."""


class SchemaLoader:
    """Fetches and parses each referenced version once. `known`: versions by subject and number that are not fetched."""

    def __init__(
        self, registry: SchemaRegistryClient, known: Mapping[tuple[str, int], SchemaSource] = MappingProxyType({})
    ) -> None:
        self._registry = registry
        self._known = known
        self._parsed: dict[tuple[str, int], Schema] = {}

    def parse(self, source: SchemaSource) -> Schema:
        """Parses `source` as an existing schema; for a new one, call `require_valid` on the result.

        Raises InvalidSchema, MissingLibrary, MissingReference, and the errors of the client.
        """
        fetched: dict[tuple[str, int], SchemaSource] = {}
        pending = list(source.references)
        while pending:
            reference = pending[-1]
            key = reference.subject, reference.version
            if key not in self._parsed and key not in fetched:
                if len(fetched) >= MAX_REFERENCES:
                    raise InvalidSchema(f"the schema has more than {MAX_REFERENCES} direct and indirect references")
                fetched[key] = self._known.get(key) or self._fetch(reference)
                pending += fetched[key].references
                continue
            if key not in self._parsed:
                self._parsed[key] = self._with_references(fetched[key])
            pending.pop()
        return self._with_references(source)

    def _with_references(self, source: SchemaSource) -> Schema:
        try:
            references = [(name, self._parsed[subject, version]) for name, subject, version in source.references]
        except KeyError as error:
            raise InvalidSchema(f"the references of subject {error.args[0][0]} form a cycle") from None
        return parse(source.schema_type, source.text, references, existing=True)

    def _fetch(self, reference: SchemaReference) -> SchemaSource:
        found = self._registry.version(reference.subject, reference.version, deleted=reference.version > 0)
        if found is None:
            raise missing_reference(reference)
        return found.source


def missing_reference(reference: SchemaReference) -> MissingReference:
    return MissingReference(
        f"the reference {reference} names a version that the schema registry does not have",
        f"register the referenced schema first; {Command('schema list')} shows the subjects",
    )
