"""What SQL needs of a schema registry. `services/sql/admin/registry_schemas.py` provides it, also to the service."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn

if TYPE_CHECKING:
    from logctl.services.sql.model.formats.column_types import ColumnType
    from logctl.services.sql.model.formats.rules import RecordPart
    from logctl.wire.record_chunk import BinaryColumn, RecordChunk

FieldPath = tuple[str, ...]
"""The names that lead into a document; an empty name stands for the items of an array."""
FILE_PREFIXES: Final = {
    "key": (b"\0\xff\xff\xff\xf0", b"\0\xff\xff\xff\xf1"),
    "value": (b"\0\xff\xff\xff\xf2", b"\0\xff\xff\xff\xf3"),
}
"""The schema ids of local files, which no registry has: for data without an id, and in place of an id."""


class DecodedColumn(NamedTuple):
    """`documents`: JSON text, null for null and unreadable rows. `errors`: the reason for each unreadable row."""

    documents: BinaryColumn
    errors: dict[int, str]


class MaskedSchemas(NamedTuple):
    """About a chunk in which masks have turned payloads with a schema into JSON text. `columns`: by schema id, with
    VARCHAR in the masked places. `has_plain_json`: some JSON text in the chunk is not from Avro or Protobuf."""

    columns: dict[int, tuple[SqlColumn, ...]]
    has_plain_json: bool


class SqlSchemas(Protocol):
    """A registry that is away or refuses raises a LogctlError: that is no fault of a record."""

    def columns_of_id(
        self, schema_id: int, as_text: Collection[FieldPath] = (), subject: str = ""
    ) -> tuple[SqlColumn, ...]:
        """The fields of a schema, with the types that `json_transform` reads from the documents of `to_json`.
        `as_text`: places that hold text whatever the schema says. `subject`: as in `to_json`."""

    def columns_of_subject(self, subject: str) -> tuple[DataFormat, tuple[SqlColumn, ...]] | None:
        """The format and the fields of the latest version; None if there is no such subject."""

    def declared_type(self, part: RecordPart) -> tuple[DataFormat, ColumnType] | None:
        """Return the format and the type of the schema that the part's options name, or else of its subject's latest
        version; None if there is no such subject."""

    def latest_type(self, part: RecordPart) -> ColumnType | None:
        """Return the type of the same schema with all of its notes, and with JSON for what SQL has no type for."""

    def other_messages(self, part: RecordPart, payloads: Iterable[bytes | None]) -> list[str]:
        """Return the full names of the messages of the part's Protobuf schema that the payloads have, the most frequent
        first. The list is empty if a payload has the message that the part selects."""

    def is_json_schema(self, schema_id: int) -> bool:
        """Return whether the payloads of a usable schema are JSON text, which may not fit that schema."""

    def with_ids(self, chunk: RecordChunk, parts: Collection[str] = ("key", "value")) -> RecordChunk:
        """Return the chunk with the schema ids of its `id_headers` in front of these parts, as `to_json` needs them."""

    def to_json(
        self,
        payloads: BinaryColumn,
        declared: ColumnType | None = None,
        *,
        refuses_oneofs: bool = False,
        subject: str = "",
    ) -> DecodedColumn:
        """Decode each payload that starts with a schema id. Other payloads stay as they are. A date or time
        of Avro is a number where `declared`, the type of a payload, has an integer. Connect's base64 decimals
        are numbers. `refuses_oneofs`: a payload is unreadable if a declared STRUCT stands for a Protobuf oneof.
        Avro and Protobuf records get the defaults of the fields that only the latest schema of `subject` has."""

    def check_schema_id(self, part: RecordPart) -> None:
        """Raise UsageError unless the part's columns can be written in the schema of its `schema_id`."""

    def objections(self, part: RecordPart) -> list[str]:
        """Return why the registry would refuse the schema that `encoder` registers. Registers nothing."""

    def encoder(self, part: RecordPart) -> Callable[[str], bytes]:
        """Register a schema for the columns. The function turns DuckDB's `to_json` of a row into a payload."""
