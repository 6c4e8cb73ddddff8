"""The CSV files that kafka-consumer-groups --reset-offsets writes with --export and reads with --from-file.

A row has topic, partition and offset, or a group in front of these where several groups are meant; Apache's tool knows
no titles. What a spreadsheet makes of such a file is read as well.
Apache Kafka quotes a text that is longer than 24 characters or holds one that sorts before '-' ('"', ',', blanks): so
is it done here, so that the files are the same, byte for byte.
"""

from __future__ import annotations

import csv
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final

from logctl.admin.listings.wording import counted, join_names
from logctl.client.positions import TopicPartition
from logctl.common.errors import UsageError
from logctl.common.files.sizes import VALUES_MAX, too_many_values
from logctl.common.files.spreadsheets import unmarked

_UNQUOTED_LENGTH: Final = 24
_LARGEST_OFFSET: Final = (1 << 63) - 1

Positions = Mapping[str, Mapping[TopicPartition, int]]
"""Group -> place -> offset."""


def write_positions(positions: Positions) -> str:
    """Return the file's text, in the order of `positions`; groups are named when there are several."""
    several = len(positions) > 1
    lines = []
    for group, offsets in positions.items():
        for (topic, partition), offset in offsets.items():
            lead = [_quoted(group)] if several else []
            lines.append(",".join([*lead, _quoted(topic), str(partition), str(offset)]) + "\n")
    return "".join(lines)


def _quoted(text: str) -> str:
    if len(text) <= _UNQUOTED_LENGTH and all(character >= "-" for character in text):
        return text
    escaped = text.replace('"', '""')
    return f'"{escaped}"'


def read_positions(
    text: str, source: str, groups: Iterable[str], warn: Callable[[str], None] = lambda sentence: None
) -> dict[str, dict[TopicPartition, int]]:
    """Return the offsets of `groups` in the file. Rows without a group are the only group's, and rows of other groups
    are left out. So are rows with an empty offset, which a warning names.

    Raises UsageError that names the line and the field."""
    wanted = list(groups)
    positions: dict[str, dict[TopicPartition, int]] = {}
    skipped: list[str] = []
    for number, row in _rows(text, source):
        where = f"{source}, line {number}"
        if len(row) == 3 and len(wanted) == 1:
            row = [wanted[0], *row]
        elif len(row) == 3:
            raise UsageError(f"{where}: with several groups, each row must be group,topic,partition,offset")
        elif len(row) != 4:
            raise UsageError(f"{where}: the row must be topic,partition,offset, but has {counted(len(row), 'field')}")
        group, topic, partition, offset = row
        if not offset:
            skipped += [f"{topic}:{partition} of group {group}"] if group in wanted and topic else []
            continue
        place = topic, _number(partition, f"{where}: the partition", (1 << 31) - 1)
        if not topic:
            raise UsageError(f"{where}: the topic name is empty")
        if place in positions.get(group, {}):
            raise UsageError(f"{where}: partition {partition} of topic {topic} is named twice")
        positions.setdefault(group, {})[place] = _number(offset, f"{where}: the offset", _LARGEST_OFFSET)
    if skipped:
        warn(f"not reset, because {source} has no offset for them: {join_names(skipped)}")
    return {group: positions[group] for group in wanted if group in positions}


def _rows(text: str, source: str) -> Iterator[tuple[int, list[str]]]:
    """Yield the rows with the numbers of their lines, as a spreadsheet means them: between commas, semicolons or tabs,
    texts that look like formulas marked, perhaps with empty cells at the end. With titles, the cells are found by
    these."""
    columns: list[int] | None = None
    if text.count("\n") > VALUES_MAX:
        raise too_many_values(source)
    lines = text.split("\n")
    delimiter = _delimiter(lines)
    if len(lines) - 1 + text.count(delimiter) > VALUES_MAX:
        raise too_many_values(source)
    reader = csv.reader(lines, delimiter=delimiter)
    try:
        for index, cells in enumerate(reader):
            row = [unmarked(cell.strip()) for cell in cells]
            while row and not row[-1]:
                row.pop()
            if not row or (index == 0 and row[0].startswith("sep=")):
                continue
            titles = [cell.lower() for cell in row]
            if columns is None and {"topic", "partition"} <= set(titles):
                columns = _columns(titles, f"{source}, line {reader.line_num}")
            elif columns:
                yield reader.line_num, [row[column] if column < len(row) else "" for column in columns]
            else:
                columns = []
                yield reader.line_num, row
    except csv.Error as error:
        raise UsageError(f"{source}, line {reader.line_num}: invalid CSV: {error}") from None


def _delimiter(lines: list[str]) -> str:
    """Detect the CSV delimiter. Spreadsheets write semicolons where the comma is the decimal sign."""
    first = next((line for line in lines if line.strip()), "")[: csv.field_size_limit()]
    if first.startswith("sep="):
        return first[4:5].strip('"') or ","
    return next((sign for sign in ",;\t" if len(next(csv.reader([first], delimiter=sign))) >= 3), ",")


def _columns(titles: list[str], where: str) -> list[int]:
    """Return the indexes of the columns for group, topic, partition and offset. `group lag -o csv` calls the offset
    `committed`."""
    offset = "offset" if "offset" in titles else "committed"
    if offset not in titles:
        hint = f"add a column `offset` to the offsets file, whose columns are now: {', '.join(titles)}"
        raise UsageError(f"{where}: the offsets file has no column `offset`", hint)
    return [titles.index(name) for name in ("group", "topic", "partition", offset) if name in titles]


def _number(text: str, what: str, largest: int) -> int:
    text = text.removesuffix(".0")  # as programs write that take every number for a fraction
    if not (text.isascii() and text.isdigit() and len(text) <= 19 and int(text) <= largest):
        hint = (
            "a spreadsheet has rounded a number: format its column as text and export the CSV file again"
            if "E+" in text
            else ""
        )
        raise UsageError(f"{what} {text!r} is not a number from 0 to {largest}", hint)
    return int(text)
