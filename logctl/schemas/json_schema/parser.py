"""Parses a JSON schema. A `$ref` leads into the schema, into its references or to a metaschema; nothing is fetched."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import cached_property
from typing import Any, Self

from jsonschema_specifications import REGISTRY as METASCHEMAS
from referencing import Registry, Resource
from referencing.exceptions import NoSuchResource

from logctl.schemas.comparison import Mismatch
from logctl.schemas.json_schema.drafts import draft_of, invalid_at
from logctl.schemas.json_schema.graph import build_graph, check_tree, patterns_of
from logctl.schemas.json_schema.patterns import runs_in_python
from logctl.schemas.json_schema.rules import subschema_differences
from logctl.schemas.json_text import quoted, read_json, write_json
from logctl.schemas.schema import Schema, references_by_name, shortened


class JsonSchema(Schema):
    schema_type = "JSON"

    def __init__(self, text: str, references: tuple[tuple[str, Self], ...]) -> None:
        self.references = references
        self.document = read_json(text)
        """The schema as a JSON value. Not to be modified."""
        self.draft = draft_of(self.document)
        checked: set[int] = set()
        check_tree(self.document, "#", self.draft, checked)
        self._resource = self.draft.specification.create_resource(self.document)
        resources = {name: schema._resource for name, schema in references_by_name(references).items()}
        try:
            base = self._resource.id() or ""
            self._registry = _registry(resources, base, self._resource)
        except (ValueError, TypeError, AttributeError) as error:
            raise invalid_at("#", f"an $id or $anchor of the JSON schema is invalid: {shortened(str(error))}") from None
        self._nodes = build_graph(self.document, self._registry.resolver(base), checked)
        self.root = self._nodes[0]
        self.text = write_json(self.document)

    @cached_property
    def normalized_text(self) -> str:
        return write_json(self.document, sort_keys=True)

    @cached_property
    def validator(self) -> Any:
        """A validator of `jsonschema`. Raises InvalidSchema if Python cannot run a pattern of the schema."""
        for node in self._nodes:
            for pattern in patterns_of(node):
                if not runs_in_python(pattern):
                    problem = "has regular expression syntax that Python cannot run, so logctl cannot validate values"
                    raise invalid_at(node.pointer, f"the pattern {quoted(pattern)} {problem}")
        return self.draft.validator(self.document, registry=self._registry)

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        return subschema_differences(self._nodes[0], writer._nodes[0])


def _registry(references: dict[str, Resource[Any]], base: str, root: Resource[Any]) -> Any:
    by_tail = {re.sub(r"^(\.{0,2}/)+", "", name).rstrip("#"): resource for name, resource in references.items()}

    def by_relative_name(uri: str) -> Resource[Any]:
        """A relative `$ref` arrives here joined to the `$id` of its schema, so a reference's name is its end."""
        parts = uri.split("/")[-100:]
        for start in range(len(parts)):
            if (tail := "/".join(parts[start:])) in by_tail:
                return by_tail[tail]
        raise NoSuchResource(ref=uri)  # type: ignore[call-arg]

    registry: Any = Registry(retrieve=by_relative_name).combine(METASCHEMAS)  # type: ignore[call-arg]
    return registry.with_resources(references.items()).crawl().with_resource(base, root).crawl()
