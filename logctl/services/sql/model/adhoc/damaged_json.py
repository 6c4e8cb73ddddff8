"""JSON objects that a strict parser refuses although most of their fields are sound."""

from __future__ import annotations

import codecs
import json
import re
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.services.sql.model.adhoc.shapes import parse_object

NOT_AN_OBJECT: Final = "the record's value is not a JSON object"
_STRING: Final = re.compile(r'"(?:[^"\\]++|\\.)*+"')
_SURROGATE: Final = re.compile("[\ud800-\udfff]")


class RepairedJson(NamedTuple):
    """`document`: has U+FFFD for each damaged character. `damage`: by field, what is wrong with its text."""

    document: bytes
    damage: dict[str, str]


def repaired(document: bytes) -> RepairedJson | None:
    """Return an object without its byte order mark, bytes that are not UTF-8, and halves of surrogate pairs. None if
    it has none of these, or is still no object."""
    body = document.removeprefix(codecs.BOM_UTF8)
    if not body.lstrip().startswith(b"{") or (document.isascii() and b"\\ud" not in document.lower()):
        return None
    text = body.decode(errors="surrogateescape")
    with suppress(ValueError, RecursionError):
        fields = json.loads(text, parse_int=str, object_pairs_hook=list)
        damaged = [field[0] for field in fields if _SURROGATE.search(json.dumps(field, ensure_ascii=False))]
        fault = "bytes that are not UTF-8" if _SURROGATE.search(text) else "half of a UTF-16 surrogate pair"
        sound = (_STRING.sub(_sound_string, text) if damaged else text).encode()
        if sound != document and parse_object(sound) is not None:
            return RepairedJson(sound, {_SURROGATE.sub("\ufffd", name): fault for name in damaged})
    return None


def _sound_string(literal: re.Match[str]) -> str:
    return json.dumps(_SURROGATE.sub("\ufffd", json.loads(literal[0])))


def why_unreadable(document: bytes) -> str:
    """Return the reason for a document that is no JSON object. The reason quotes no data."""
    try:
        if document.lstrip().startswith(b"{"):
            json.loads(document.decode(errors="replace"), parse_int=str)
    except json.JSONDecodeError as error:
        return f"{NOT_AN_OBJECT}: its syntax is wrong at character {error.pos + 1:,}"
    except RecursionError:
        return "the record's value is nested too deeply"
    return NOT_AN_OBJECT
