"""Parses a JSON schema. A `$ref` leads into the schema, into its references or to a metaschema; nothing is fetched."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Sequence
from functools import cached_property
from typing import Any, Self

from jsonschema_specifications import REGISTRY as METASCHEMAS
from referencing import Registry, Resource
from referencing.exceptions import NoSuchResource

from logctl.schemas.comparison import Mismatch
from logctl.schemas.json_schema.drafts import draft_of, invalid_at
from logctl.schemas.json_schema.graph import Subschema, build_graph, endless_subschema, patterns_of
from logctl.schemas.json_schema.loose_refs import LooseReferences
from logctl.schemas.json_schema.patterns import for_python
from logctl.schemas.json_schema.repairs import SchemaRepairs
from logctl.schemas.json_schema.rules import subschema_differences
from logctl.schemas.json_text import quoted, read_json, write_json
from logctl.schemas.remarks import SchemaRemarks
from logctl.schemas.schema import Schema, all_references, references_by_name, shortened

_ENDLESS = "$ref leads back to this subschema without entering a property or item, so validation would never end"
_CONFLUENT_DIALECTS = {
    "http://json-schema.org/draft-03/schema": "http://json-schema.org/draft-07/schema#",
    "http://json-schema.org/schema": "http://json-schema.org/draft-04/schema#",
}


class JsonSchema(Schema):
    schema_type = "JSON"

    def __init__(self, text: str, references: tuple[tuple[str, Self], ...]) -> None:
        self.references = references
        remarks = SchemaRemarks()
        document = read_json(text, remarks, ignore_rest=True)
        self.text = write_json(document)
        self._uri = f"urn:sha256:{hashlib.sha256(self.text.encode()).hexdigest()}"
        if dialect := self._fitting_dialect(document):
            remarks.warn(f"#/$schema: the schema is valid only as {dialect}, and is read as such")
            document["$schema"] = dialect
        self._load(document, remarks)
        self.faults, self.warnings = remarks.faults, remarks.warnings

    def _reread(self) -> Any:
        return read_json(self.text, SchemaRemarks())

    def _fitting_dialect(self, document: Any) -> str | None:
        """Returns Confluent's reading of `$schema`, if the schema is valid only in that dialect."""
        named = document.get("$schema") if isinstance(document, dict) else None
        dialect = _CONFLUENT_DIALECTS.get(str(named).rstrip("#"))
        if dialect and self._has_faults(self._reread()) and not self._has_faults(self._reread() | {"$schema": dialect}):
            return dialect
        return None

    def _has_faults(self, document: Any) -> bool:
        remarks = SchemaRemarks()
        self._load(document, remarks)
        return bool(remarks.faults)

    def _load(self, document: Any, remarks: SchemaRemarks) -> None:
        self.document = document
        """The schema as a JSON value, with repairs. Not to be modified."""
        self.draft, repairs = draft_of(document), SchemaRepairs(remarks)
        repairs.check_tree(document, "#", self.draft)
        self._resource = self.draft.specification.create_resource(document)
        resources = {name: schema._resource for name, schema in references_by_name(self.references).items()}
        by_uri = {schema._uri: schema._resource for _, schema in [*all_references(self.references), ("", self)]}
        try:
            base = self._resource.id() or ""
            self._registry = _registry(resources, by_uri, base, self._resource)
        except (ValueError, TypeError, AttributeError) as error:
            raise invalid_at("#", f"an $id or $anchor of the JSON schema is invalid: {shortened(str(error))}") from None
        self._nodes = build_graph(
            document, self._registry.resolver(base), repairs, LooseReferences(document, self._uri)
        )
        self.root = self._nodes[0]
        self._endless = endless_subschema(self._nodes)
        if self._endless is not None:
            repairs.warn(self._endless.pointer, _ENDLESS)

    @cached_property
    def normalized_text(self) -> str:
        return write_json(self._reread(), sort_keys=True)

    @cached_property
    def validator(self) -> Any:
        """A validator of `jsonschema`. Raises InvalidSchema if validation would never end, or if Python cannot run a
        pattern of the schema."""
        if self._endless is not None:
            raise invalid_at(self._endless.pointer, _ENDLESS)
        for node in self._nodes:
            _translate_patterns(node)
        return self.draft.validator(self.document, registry=self._registry)

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        return subschema_differences(self._nodes[0], writer._nodes[0])


def _translate_patterns(node: Subschema) -> None:
    """Rewrites the patterns in the document, which the validator reads. The graph keeps them as they were written."""
    translated = {pattern: for_python(pattern) for pattern in patterns_of(node)}
    for pattern, runnable in translated.items():
        if runnable is None:
            problem = "has regular expression syntax that Python cannot run, so logctl cannot validate values"
            raise invalid_at(node.pointer, f"the pattern {quoted(pattern)} {problem}")
    if "pattern" in node.values:
        node.source["pattern"] = translated[node.values["pattern"]]
    if "patternProperties" in node.inner:
        members = node.source["patternProperties"].items()
        node.source["patternProperties"] = {translated.get(pattern, pattern): inner for pattern, inner in members}


def _registry(
    references: dict[str, Resource[Any]], by_uri: dict[str, Resource[Any]], base: str, root: Resource[Any]
) -> Any:
    by_tail = {re.sub(r"^(\.{0,2}/)+", "", name).rstrip("#"): resource for name, resource in references.items()}
    by_tail |= by_uri

    def by_relative_name(uri: str) -> Resource[Any]:
        """A relative `$ref` arrives here joined to the `$id` of its schema, so a reference's name is its end."""
        parts = uri.split("/")[-100:]
        for start in range(len(parts)):
            if (tail := "/".join(parts[start:])) in by_tail:
                return by_tail[tail]
        raise NoSuchResource(ref=uri)  # type: ignore[call-arg]

    registry: Any = Registry(retrieve=by_relative_name).combine(METASCHEMAS)  # type: ignore[call-arg]
    return registry.with_resources(references.items()).crawl().with_resource(base, root).crawl()
