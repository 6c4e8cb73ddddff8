"""What the three formats have in common: the parsed schema, its limits and its errors."""

from __future__ import annotations

import threading
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib import import_module
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, Self

from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.extras import install_command

if TYPE_CHECKING:
    from logctl.schemas.comparison import Mismatch

MAX_TEXT_BYTES = 1024 * 1024
MAX_NESTING = 128
"""Levels of JSON objects and arrays, or of brackets in Protobuf."""
MAX_NAME_LENGTH = 1024
"""Of a full name in Avro or Protobuf."""
MAX_REFERENCES = 1000
"""Direct and indirect references of one schema."""
MAX_REFERENCED_BYTES = 8 * MAX_TEXT_BYTES

_WARNING_FILTERS = threading.RLock()


class InvalidSchema(UsageError):
    """The text is not a schema of its type, or exceeds a limit. The message has the line or the path."""


class MissingLibrary(UsageError):
    """The library for a format is not installed. The message has the command that installs it."""


class RequestedSchema(NamedTuple):
    """`text`: what a registry stores for a request. `identities`: those of the stored schemas that answer the request,
    the closest first."""

    text: str
    identities: Sequence[str]


class Schema:
    """A parsed schema. Immutable, so threads may share it."""

    schema_type: ClassVar[str]
    text: str
    """The canonical text, which a registry stores and returns."""
    references: tuple[tuple[str, Self], ...]
    warnings: Sequence[str] = ()
    """What a registry accepts in this schema, and other tools may refuse."""
    faults: Mapping[str, str] = MappingProxyType({})
    """What a new schema may not have, and an existing one may. Each message has a key that stays the same in the
    versions that keep the fault."""

    def require_valid(self, earlier: Iterable[Schema] = ()) -> None:
        """Raises InvalidSchema for a fault that none of the subject's `earlier` versions has."""
        if not self.faults:
            return
        inherited = {key for schema in earlier for key in schema.faults}
        for key, message in self.faults.items():
            if key not in inherited:
                raise InvalidSchema(message)

    @property
    def normalized_text(self) -> str:
        """A text that is equal for schemas that differ only in spelling and in an order without meaning."""
        raise NotImplementedError

    def identities(self, normalize: bool) -> list[str]:
        """Returns the texts by which a request finds this schema when it is stored."""
        return [self.normalized_text if normalize else self.text]

    def as_request(self, normalize: bool, client_normalizes: bool) -> RequestedSchema:
        """Returns what to store and what to look for. `client_normalizes`: the request asks for `normalize`, and not
        only the subject's config."""
        identities = self.identities(normalize)
        return RequestedSchema(identities[0], identities)

    @property
    def ambiguity(self) -> str:
        """Why clients misread each other's records under the id of this stored text; empty if they do not."""
        return ""

    def import_identities(self, normalize: bool) -> dict[str, str]:
        """Returns by name, for the direct and indirect references, texts that are equal for the forms of a referenced
        schema that give this schema the same meaning. Empty if the format has no such forms."""
        return {}

    def for_registry(self) -> Self:
        """Returns the schema for a registry's compatibility check, which must accept each client's form of it."""
        return self

    @property
    def resolved_text(self) -> str:
        """A text that is equal for schemas that Confluent's registry finds by each other within a subject, whether
        their types are referenced or written out. Empty if the format has no such text."""
        return ""

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        """The reasons why a reader with this schema cannot read all data written with `writer`."""
        raise NotImplementedError


def ambiguity_hint(subject: str, version: int) -> str:
    """Returns the remedy for a version whose schema has an `ambiguity`."""
    return (
        f"if records have these types, run {Command(t'schema delete {subject} --version {version}')} and restart the "
        "producers, which must register the schema again; for producers that use the latest version, run "
        f"{Command('schema register')}. Records with the old id stay ambiguous"
    )


def all_references(references: Sequence[tuple[str, Any]]) -> Iterator[tuple[str, Any]]:
    """Direct and indirect references, each pair of name and text once, and after its own references."""
    seen: set[tuple[str, str]] = set()
    stack = [(name, schema, False) for name, schema in reversed(references)]
    while stack:
        name, schema, expanded = stack.pop()
        if expanded:
            yield name, schema
        elif (name, schema.text) not in seen:
            seen.add((name, schema.text))
            stack.append((name, schema, True))
            stack.extend((inner, target, False) for inner, target in reversed(schema.references))


def references_by_name(references: Sequence[tuple[str, Any]]) -> dict[str, Any]:
    """Where two versions have one name, a direct reference wins over an indirect one."""
    return dict(all_references(references)) | dict(references)


def check_size(text: str, subject: str = "the schema") -> None:
    size = len(text.encode())
    if size > MAX_TEXT_BYTES:
        advice = "move some types into referenced schemas"
        raise InvalidSchema(f"{subject} has {size} bytes, and the limit is {MAX_TEXT_BYTES}; {advice}")


@contextmanager
def ignoring(category: type[Warning]) -> Iterator[None]:
    """The filters belong to the process, so threads take turns."""
    with _WARNING_FILTERS, warnings.catch_warnings(action="ignore", category=category):
        yield


def require_library(module: str, package: str) -> None:
    try:
        import_module(module)
    except ImportError:
        message = f"the Python package {package} is missing; install it with: {install_command(package)}"
        raise MissingLibrary(message) from None


def shortened(text: str, limit: int = 80) -> str:
    """Text of a schema for a message: printable, and without its middle if it is long."""
    if len(text) > limit:
        text = f"{text[: limit // 2]}...{text[-limit // 2 :]}"
    return text if text.isprintable() else "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)
