"""The work on the text of schemas: parsing, normalising, comparing. Arguments and results are plain values, so that a
worker process can do it."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import InvalidSchema, MissingLibrary, Schema, parse
from logctl.schemas.schema import MAX_REFERENCES
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Reference
from logctl.services.registry.model.state import RegistryState

MAX_REFERENCE_DEPTH: Final = 100
_MAX_MESSAGES: Final = 100


class UnparsedSchema:
    """A schema's text with the sources of its references. Equal sources have equal digests."""

    def __init__(self, schema_type: str, text: str, references: Sequence[tuple[str, UnparsedSchema]]) -> None:
        self.schema_type = schema_type
        self.text = text
        self.references = references
        named = [(name, source.digest) for name, source in references]
        self.digest: bytes = _digest(repr((schema_type, text, named)))

    def __hash__(self) -> int:
        return hash(self.digest)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, UnparsedSchema) and other.digest == self.digest


class Resolver:
    """Finds references in the state, and nowhere else. Each referenced version is resolved once."""

    def __init__(self, state: RegistryState) -> None:
        self._state = state
        self._sources: dict[tuple[str, int], UnparsedSchema] = {}

    def source(self, content: Content) -> UnparsedSchema:
        return self._resolve(content, 0, len(self._sources) + MAX_REFERENCES)

    def _resolve(self, content: Content, depth: int, max_sources: int) -> UnparsedSchema:
        if depth > MAX_REFERENCE_DEPTH or len(self._sources) > max_sources:
            limits = f"{MAX_REFERENCE_DEPTH} levels or {MAX_REFERENCES} schemas"
            raise RegistryError(Code.INVALID_SCHEMA, f"Invalid schema: its references exceed {limits}, or form a cycle")
        for reference in content.references:
            if reference[1:] not in self._sources:
                target = self._state.subjects.get(reference.subject, {}).get(reference.version)
                if target is None:
                    raise missing_reference(reference)
                self._sources[reference[1:]] = self._resolve(target.content, depth + 1, max_sources)
        references = [(reference.name, self._sources[reference[1:]]) for reference in content.references]
        return UnparsedSchema(content.schema_type, content.text, references)


def missing_reference(reference: Reference) -> RegistryError:
    return RegistryError(
        Code.INVALID_SCHEMA,
        f"Invalid schema: the reference '{reference.name}' names version {reference.version} of subject "
        f"'{reference.subject}', which does not exist",
    )


class TextDigests(NamedTuple):
    """Digests of a schema's canonical text and of its normalised text."""

    canonical: bytes
    normalized: bytes


def stored_text(source: UnparsedSchema, normalize: bool) -> tuple[str, TextDigests]:
    """The text to store for a new schema."""
    schema = _valid(source, "Invalid schema")
    return schema.normalized_text if normalize else schema.text, _forms(schema)


def stored_forms(sources: Sequence[UnparsedSchema]) -> list[TextDigests | None]:
    """None for a schema that another registry accepted and that is not valid here."""
    found: list[TextDigests | None] = []
    for source in sources:
        try:
            found.append(_forms(_parsed(source)))
        except (InvalidSchema, MissingLibrary):
            found.append(None)
    return found


def problems(level: str, new: UnparsedSchema, earlier: Sequence[tuple[int, UnparsedSchema]]) -> list[str]:
    """Why the new schema is not compatible; empty if it is."""
    old = [
        (number, _valid(source, f"Cannot check compatibility, because the subject's version {number} is invalid"))
        for number, source in earlier
    ]
    found = incompatibilities(level, _valid(new, "Invalid schema"), old)
    messages = [f"{problem.kind}: {problem.message}" for problem in found[:_MAX_MESSAGES]]
    return messages + ([f"and {len(found) - _MAX_MESSAGES} more"] if len(found) > _MAX_MESSAGES else [])


def serialized(source: UnparsedSchema) -> str:
    """A Protobuf schema as a FileDescriptorProto in base64."""
    schema: Any = _valid(source, "The stored schema cannot be returned with format=serialized")
    return str(schema.serialized)


def _valid(source: UnparsedSchema, prefix: str) -> Schema:
    try:
        return _parsed(source)
    except InvalidSchema as error:
        raise RegistryError(Code.INVALID_SCHEMA, f"{prefix}: {error.message}") from None
    except MissingLibrary as error:
        raise RegistryError(Code.STORE_FAILED, f"The registry cannot parse this schema type: {error.message}") from None


@lru_cache(maxsize=256)
def _parsed(source: UnparsedSchema) -> Schema:
    return _parse_tree(source, {})


def _parse_tree(source: UnparsedSchema, done: dict[UnparsedSchema, Schema]) -> Schema:
    if source not in done:
        references = [(name, _parse_tree(target, done)) for name, target in source.references]
        done[source] = parse(source.schema_type, source.text, references)
    return done[source]


def _forms(schema: Schema) -> TextDigests:
    return TextDigests(_digest(schema.text), _digest(schema.normalized_text))


def _digest(text: str) -> bytes:
    return hashlib.sha256(text.encode(errors="surrogatepass")).digest()
