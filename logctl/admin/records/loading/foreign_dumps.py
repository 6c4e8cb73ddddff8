"""JSON records of other tools: the lines of `kcat -J` in logctl's fields, and hints for the rest.

kcat writes the bytes of keys, values and headers into JSON strings unchanged, also where they are not UTF-8. Its
headers are one list in which names and values alternate, or an object. With `-s avro` a key or value is a document in
Avro's JSON encoding beside its schema id, or null beside an error.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Mapping
from typing import Any, Final

from logctl.common.advice import Command
from logctl.common.errors import UsageError

KCAT_START: Final = b'{"topic":"'
_REPLACEMENT: Final = "\ufffd"
_BINARY: Final = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f\x7f]|\ufffd.{0,3}\ufffd|^\ufffd", re.DOTALL)
"""Signs of binary data in a string with U+FFFD. Text may have a lone U+FFFD from an earlier conversion."""
_RENAMED: Final = {"ts": "timestamp", "payload": "value"}
_USUAL_NAMES: Final = {"key": ("key",), "value": ("value", "payload", "content", "message", "body", "data")}


def is_of_kcat(item: object) -> bool:
    return (
        isinstance(item, dict)
        and "payload" in item
        and not item.keys() & {"value", "timestamp"}
        and bool(item.keys() & {"ts", "tstype", "broker", "offset"})
    )


def _check_intact(item: Mapping[str, Any], number: int) -> None:
    """Raise UsageError if a text tool seems to have replaced bytes of a record of kcat."""
    for name, part in (("key", "key"), ("payload", "value")):
        data = item.get(name)
        if f"{part}_schema_id" in item or not isinstance(data, str) or _REPLACEMENT not in data:
            continue
        if _BINARY.search(data) and f"{part}_encoding" not in _fields(part, data):  # raw bytes show an intact dump
            raise UsageError(
                f"line {number}: the {part} looks like binary data in which a tool such as jq replaced bytes with "
                "U+FFFD, so this record and others of the dump may be damaged",
                f"load kcat's unchanged output, or export the topic with {Command('record consume TOPIC -o json')}, "
                "which keeps binary data as base64",
            )


def from_kcat(item: Mapping[str, Any], number: int) -> dict[str, Any]:
    """Return a record of kcat with logctl's fields. `item` was decoded with surrogateescape. Raises UsageError."""
    for part in ("key", "payload"):
        if f"{part}_error" in item:
            raise UsageError(
                f"line {number}: kcat could not decode the {part}, and wrote null in its place",
                "dump the topic with kcat -J and without -s, which keeps the stored bytes",
            )
    _check_intact(item, number)
    found = {_RENAMED.get(name, name): value for name, value in item.items() if name not in ("tstype", "broker")}
    for part in ("key", "value"):
        if f"{part}_schema_id" in found:
            found[f"{part}_encoding"] = "avro-json"
        else:
            found |= _fields(part, found.get(part))
    found["headers"] = [{"key": name, **_fields("value", data)} for name, data in _pairs(item.get("headers"), number)]
    return found


def _pairs(headers: Any, number: int) -> list[tuple[Any, Any]]:
    if isinstance(headers, dict):
        return [(name, one) for name, data in headers.items() for one in (data if isinstance(data, list) else [data])]
    if headers is not None and (not isinstance(headers, list) or len(headers) % 2):
        raise UsageError(f"line {number}: kcat's headers must be a list in which names and values alternate")
    return list(zip(headers[::2], headers[1::2], strict=True)) if headers else []


def _fields(name: str, value: Any) -> dict[str, Any]:
    if isinstance(value, str) and any("\udc80" <= sign <= "\udcff" for sign in {*value}):
        try:
            data = value.encode("utf-8", "surrogateescape")
        except UnicodeEncodeError:  # another half of a character, which kcat does not write
            return {name: value}
        return {name: base64.b64encode(data).decode(), f"{name}_encoding": "base64"}
    return {name: value}


def conversion_hint(item: Mapping[str, Any]) -> str:
    """Return how to convert lines with unknown fields, as the end of a hint."""
    spelled = {name.lower(): name for name in item}
    found = {
        part: next((spelled[name] for name in names if name in spelled), "") for part, names in _USUAL_NAMES.items()
    }
    if not all(found.values()):
        return "to write each line as a value, leave out --json"
    return (
        "to load only the keys and values of another tool's dump, convert it with: "
        f"jq -c '{{key: .{found['key']}, value: .{found['value']}}}' FILE"
    )
