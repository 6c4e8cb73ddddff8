"""The options of `record produce` and `record consume` that select the schemas of keys and values."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Any

import typer


def _option(flag: str, metavar: str, text: str) -> Any:
    return typer.Option(flag, metavar=metavar, help=text)


Encode = Annotated[
    bool, typer.Option("--encode", help="Encode values, given as JSON, with the latest schema of subject TOPIC-value.")
]
Subject = Annotated[
    str | None, _option("--subject", "SUBJECT", "Encode values with a schema of this registry subject.")
]
Version = Annotated[
    int | None,
    _option("--schema-version", "N", "Encode values with this schema version of TOPIC-value, or of --subject."),
]
SchemaId = Annotated[int | None, _option("--schema-id", "ID", "Encode values with the schema that has this id.")]
Message = Annotated[
    str | None,
    _option("--message", "NAME", "Encode values as this Protobuf message. Default: the schema's first message."),
]
EncodeKey = Annotated[
    bool, typer.Option("--encode-key", help="Encode keys, given as JSON, with the latest schema of subject TOPIC-key.")
]
KeySubject = Annotated[
    str | None, _option("--key-subject", "SUBJECT", "Encode keys with a schema of this registry subject.")
]
KeyVersion = Annotated[
    int | None,
    _option("--key-schema-version", "N", "Encode keys with this schema version of TOPIC-key, or of --key-subject."),
]
KeySchemaId = Annotated[int | None, _option("--key-schema-id", "ID", "Encode keys with the schema that has this id.")]
KeyMessage = Annotated[
    str | None,
    _option("--key-message", "NAME", "Encode keys as this Protobuf message. Default: the schema's first message."),
]


SchemaFile = Annotated[
    str | None,
    _option(
        "--schema-file",
        "FILE[:MESSAGE]",
        "The values have this local schema: .proto, a descriptor set, or Avro. Data is read with or without a schema "
        "id, and written without, unless --schema-id is given. If a registry is known, that id must name the same "
        "schema, and data is read with the schema of its id. Example: shop.proto:Order.",
    ),
]
KeySchemaFile = Annotated[
    str | None,
    _option("--key-schema-file", "FILE[:MESSAGE]", "As --schema-file, for keys. Example: shop.proto:OrderKey."),
]
ProtoPath = Annotated[
    list[str] | None,
    typer.Option(
        "-I",
        "--proto-path",
        metavar="DIR",
        help="Look for the imports of a .proto file here, then beside the file. May be repeated. Example: -I protos.",
    ),
]
AvroJson = Annotated[
    bool,
    typer.Option(
        "--avro-json",
        help="Avro data is in Avro's own JSON encoding, as in Java's tools: unions name their branch, and each "
        'character of bytes is one byte. Example: {"note": {"string": "paid"}}.',
    ),
]


class IdPlace(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    PREFIX = "prefix"
    HEADER = "header"


SchemaIdIn = Annotated[
    IdPlace | None,
    typer.Option(
        "--schema-id-in",
        help="Where encoded keys and values name their schema; header is the form of Confluent's "
        "HeaderSchemaIdSerializer. Default: prefix, unless the input record has such a header. "
        "Example: --encode --schema-id-in header.",
    ),
]
