"""The JSON files in which Apache's tools name partitions: an object with a list `partitions`, each with a topic and a
number, and further fields of the tool.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from logctl.client.positions import TopicPartition
from logctl.common.errors import UsageError
from logctl.common.files.json_text import parse


class Entry(NamedTuple):
    """One entry of the file. `where` is how a complaint about it begins; `fields` are all of its fields."""

    place: TopicPartition
    where: str
    fields: Mapping[str, Any]


class PartitionFile(NamedTuple):
    """The whole document, and its entries in their order, each for a partition of its own."""

    document: Mapping[str, Any]
    entries: list[Entry]


def read_partition_file(text: str, path: str, form: str) -> PartitionFile:
    """Parse the partitions in a file's text. Raises UsageError that names the file and the line or the entry; `form` is
    the example that it hints at."""
    document = parse(text, path, form)
    listed = document.get("partitions") if isinstance(document, dict) else None
    if not isinstance(listed, list):
        raise UsageError(f"{path}: the file must hold a JSON object with a list `partitions`", form)
    entries: dict[TopicPartition, Entry] = {}
    for index, fields in enumerate(listed):
        where = f"{path}, partitions[{index}]"
        place = _place_in(fields, where, form)
        if place in entries:
            raise UsageError(f"{where}: partition {place[0]}:{place[1]} is listed twice")
        entries[place] = Entry(place, where, fields)
    return PartitionFile(document, list(entries.values()))


def _place_in(fields: Any, where: str, form: str) -> TopicPartition:
    if not isinstance(fields, dict):
        raise UsageError(f"{where}: a partition entry must be a JSON object with `topic` and `partition`", form)
    if not isinstance(fields.get("topic"), str):
        raise UsageError(f"{where}: `topic` is missing or is not a string", form)
    return fields["topic"], whole_number(fields, "partition", 0, where, form)


def whole_number(fields: Mapping[str, Any], name: str, least: int, where: str, form: str) -> int:
    """Return a field that holds a number from `least` up. Raises UsageError."""
    number = fields.get(name)
    if isinstance(number, str) and number.isascii() and number.isdigit():
        number = int(number)
    if not isinstance(number, int) or isinstance(number, bool) or number < least:
        raise UsageError(f"{where}: `{name}` is missing or invalid: the value must be an integer >= {least}", form)
    return number
