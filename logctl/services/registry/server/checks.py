"""The work on the text of schemas: parsing, normalising, comparing. Arguments and results are plain values, so that a
worker process can do it."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Sequence
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache
from typing import Any, Final, NamedTuple

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import PROTOBUF, InvalidSchema, MissingLibrary, Schema, parse
from logctl.schemas.json_text import write_json
from logctl.schemas.schema import MAX_REFERENCES
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Reference
from logctl.services.registry.model.state import LATEST, RegistryState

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
                try:  # other registries store references to the latest version
                    target = self._state.version(reference.subject, reference.version, reference.version != LATEST)
                except RegistryError:
                    raise missing_reference(reference) from None
                self._sources[reference[1:]] = self._resolve(target.content, depth + 1, max_sources)
        references = [(reference.name, self._sources[reference[1:]]) for reference in content.references]
        return UnparsedSchema(content.schema_type, content.text, references)


def missing_reference(reference: Reference) -> RegistryError:
    return RegistryError(
        Code.INVALID_SCHEMA,
        f"Invalid schema: the reference '{reference.name}' names version {reference.version} of subject "
        f"'{reference.subject}', which does not exist",
    )


class TextSummary(NamedTuple):
    """Digests of a schema's identities without and with normalizing, and of its JSON value, or else of its text. A text
    that cannot be parsed has an `error`, and only the last digest. `fault`: what a new schema may not have.
    `resolved`: the digest of its `resolved_text`, if it has that text. `ambiguity`: as in the Schema."""

    canonical: tuple[bytes, ...]
    normalized: tuple[bytes, ...]
    document: bytes
    ordered: bytes | None
    """Of the JSON value with the text's order of keys, which `document` sorts."""
    error: str = ""
    fault: str = ""
    resolved: bytes = b""
    ambiguity: str = ""

    def equals(self, other: TextSummary, normalize: bool) -> bool:
        if self.error or other.error:
            return self.document == other.document
        own, others = (self.normalized, other.normalized) if normalize else (self.canonical, other.canonical)
        return not set(own).isdisjoint(others)

    def is_spelling_of(self, other: TextSummary) -> bool:
        """Whether the schemas are equal if the order of keys and the spelling of numbers do not count."""
        return self.document == other.document or self.equals(other, normalize=True)

    def is_stored_form_of(self, sent: TextSummary) -> bool:
        """Whether another registry may have stored this text for the `sent` one: Karapace sorts keys, and Confluent's
        registry writes 1e3 as 1E+3."""
        if self.ordered == self.document:
            return self.is_spelling_of(sent)
        return self.ordered is not None and self.ordered == sent.ordered


class CompatibilityVerdict(NamedTuple):
    """`problems`: why the new schema is not compatible. `unchecked`: what the verdict leaves out."""

    problems: list[str]
    unchecked: list[str]


def summary(source: UnparsedSchema) -> TextSummary:
    """Raises RegistryError only for a missing library."""
    text, ordered = source.text, None
    if source.schema_type != PROTOBUF:
        with suppress(ValueError, RecursionError, ArithmeticError):
            document = json.loads(text, parse_float=lambda digits: {"\0": str(Decimal(digits).normalize())})
            text, ordered = json.dumps(document, sort_keys=True), _digest(json.dumps(document))
    schema = _parsed_or_error(source)
    if isinstance(schema, str):
        return TextSummary((), (), _digest(text), ordered, schema)
    fault = next(iter(schema.faults.values()), "")
    canonical, normalized = (tuple(map(_digest, schema.identities(normalize))) for normalize in (False, True))
    resolved = _digest(resolved_text) if (resolved_text := schema.resolved_text) else b""
    return TextSummary(canonical, normalized, _digest(text), ordered, "", fault, resolved, schema.ambiguity)


def summaries(sources: Sequence[UnparsedSchema]) -> list[TextSummary]:
    return [summary(source) for source in sources]


def stored_text(source: UnparsedSchema, normalize: bool, client_normalizes: bool) -> tuple[str, list[TextSummary]]:
    """Returns the text to store for a new schema, or the given text if it cannot be parsed, and the summaries to look
    for among the stored schemas, the closest first."""
    if (own := summary(source)).error:
        return source.text, [own]
    text, identities = _parsed(source).as_request(normalize, client_normalizes)
    digests = [(_digest(identity),) for identity in identities]
    return text, [
        own._replace(normalized=digest) if normalize else own._replace(canonical=digest) for digest in digests
    ]


def have_same_imports(source: UnparsedSchema, others: Sequence[UnparsedSchema], normalize: bool) -> list[bool]:
    """Returns for each of the `others` whether it refers to other forms of the schemas that `source` refers to."""
    imports = _valid(source).import_identities(normalize)
    return [
        other.references != source.references and _valid(other).import_identities(normalize) == imports
        for other in others
    ]


def require_valid(new: UnparsedSchema, earlier: Sequence[UnparsedSchema]) -> None:
    """Raises RegistryError for a fault that none of the subject's `earlier` versions has."""
    parsed = (schema for schema in map(_parsed_or_error, earlier) if not isinstance(schema, str))
    try:
        _valid(new).require_valid(parsed)
    except InvalidSchema as error:
        raise invalid_schema(error.message) from None


def compare(level: str, new: UnparsedSchema, earlier: Sequence[tuple[int, UnparsedSchema]]) -> CompatibilityVerdict:
    """An earlier version that cannot be parsed is left out, unless it has another type."""
    schema, old, problems, unchecked = _valid(new).for_registry(), [], [], []
    for number, source in earlier:
        if not isinstance(parsed := _parsed_or_error(source), str):
            old.append((number, parsed.for_registry()))
        elif source.schema_type != new.schema_type:
            types = f"{new.schema_type} in the new schema and {source.schema_type} in schema version {number}"
            problems.append(f"SCHEMA_TYPE_CHANGED: the schema type is {types}")
        else:
            unchecked.append(not_compared(number, parsed))
    problems += [f"{problem.kind}: {problem.message}" for problem in incompatibilities(level, schema, old)]
    if len(problems) > _MAX_MESSAGES:
        problems[_MAX_MESSAGES:] = [f"and {len(problems) - _MAX_MESSAGES} more"]
    return CompatibilityVerdict(problems, unchecked)


def not_compared(number: int, reason: str) -> str:
    return f"the schema was not compared with version {number}, which the registry cannot parse: {reason}"


def in_other_format(source: UnparsedSchema) -> str:
    """Returns Protobuf as a FileDescriptorProto in base64, and Avro with its referenced types written out. A text that
    cannot be parsed is returned as it is: Java's clients read both forms."""
    schema: Any = _parsed_or_error(source)
    if isinstance(schema, str):
        return source.text
    try:
        return str(schema.serialized) if source.schema_type == PROTOBUF else write_json(schema.standalone())
    except InvalidSchema as error:
        raise invalid_schema(error.message) from None


def invalid_schema(reason: str) -> RegistryError:
    return RegistryError(Code.INVALID_SCHEMA, f"Invalid schema: {reason}")


def _valid(source: UnparsedSchema) -> Schema:
    if isinstance(schema := _parsed_or_error(source), str):
        raise invalid_schema(schema)
    return schema


def _parsed_or_error(source: UnparsedSchema) -> Schema | str:
    try:
        return _parsed(source)
    except InvalidSchema as error:
        return error.message
    except MissingLibrary as error:
        raise RegistryError(Code.STORE_FAILED, f"The registry cannot parse this schema type: {error.message}") from None


@lru_cache(maxsize=256)
def _parsed(source: UnparsedSchema) -> Schema:
    return _parse_tree(source, {})


def _parse_tree(source: UnparsedSchema, done: dict[UnparsedSchema, Schema]) -> Schema:
    if source not in done:
        references = [(name, _parse_tree(target, done)) for name, target in source.references]
        done[source] = parse(source.schema_type, source.text, references, existing=True)
    return done[source]


def _digest(text: str) -> bytes:
    return hashlib.sha256(text.encode(errors="surrogatepass")).digest()
