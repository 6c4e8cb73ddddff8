"""The documents in which searches compare fields: with the default values and the numbers that a schema declares.

Views show the document of the codec, which lacks both. Masks apply after the default values are added, so a search
cannot find a masked field by its default value.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.json_path import JsonPath
from logctl.admin.records.masks import MASK, masked_fields
from logctl.admin.records.text import DecodedJson, DescribedBytes, MaskedPayload
from logctl.schemas.codecs.codec import NamedBranch, ProtobufDocument


def compared_document(data: bytes, parsed: Callable[[bytes], Any]) -> Any:
    """Return the document of a prepared key or value. `parsed` returns the document that views show."""
    if (under_masks := getattr(data, "under_masks", None)) is not None:
        return under_masks()
    if isinstance(data, DecodedJson) and data.needs_schema and data.document is not None:
        return _plain_copy(_completed(data.document))
    return _completed(parsed(data))


def named_document(data: bytes, decoder: PayloadDecoder) -> Any:
    """Return the document of Avro data with the name of each union's branch; None for other data."""
    if (under_masks := getattr(data, "under_masks", None)) is not None:
        return under_masks(names_branches=True)
    return decoder.with_branches(data)


def under_masks(
    shown: bytes | None, unmasked: bytes | None, part: str, paths: Sequence[JsonPath], decoder: PayloadDecoder
) -> bytes | None:
    """Return the masked key or value, from which `compared_document` then gets the masked document of the schema."""
    if shown is None or unmasked is None or shown == MASK.encode():
        return shown
    if not (unmasked.needs_schema if isinstance(unmasked, DecodedJson) else decoder.has_schema(unmasked)):
        return shown
    if type(shown) is bytes:
        shown = DescribedBytes.of(shown, part, None)
    if isinstance(shown, DecodedJson | DescribedBytes | MaskedPayload):
        vars(shown)["under_masks"] = partial(_masked_document, unmasked, paths, decoder)
    return shown


def _masked_document(
    data: bytes, paths: Sequence[JsonPath], decoder: PayloadDecoder, names_branches: bool = False
) -> Any:
    if names_branches:
        named = decoder.with_branches(data)
        return None if named is None else masked_fields(named, paths, True)[0]
    document = data.document if isinstance(data, DecodedJson) else decoder.structure(data)
    is_avro_json = isinstance(data, DecodedJson) and data.is_avro_json
    return masked_fields(_plain_copy(_completed(document)), paths, is_avro_json)[0]


def _completed(document: Any) -> Any:
    if not isinstance(document, ProtobufDocument):
        return document
    from logctl.schemas.codecs.protobuf_defaults import completed

    return document.with_fields(completed(document, document.descriptor))


def _plain_copy(value: Any) -> Any:
    """Return a copy with Python's numbers in place of those of `exact_json`."""
    if isinstance(value, dict):
        fields = {name: _plain_copy(item) for name, item in value.items()}
        if isinstance(value, ProtobufDocument):
            return value.with_fields(fields)
        return NamedBranch(fields) if isinstance(value, NamedBranch) else fields
    if isinstance(value, list):
        return list(map(_plain_copy, value))
    return json.loads(value.encoded_json) if hasattr(value, "encoded_json") else value
