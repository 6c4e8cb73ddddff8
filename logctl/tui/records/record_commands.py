"""Shell commands that read and write the same records as the record browser."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.records.text import DecodedJson, as_item
from logctl.common.system import shell_words

if TYPE_CHECKING:
    from logctl.admin.records.browse import BrowsedRecord, Record
    from logctl.tui.records.browsing import TopicBrowsing
    from logctl.tui.records.record_address import RecordAddress

_INLINE_BYTES_MAX: Final = 16 << 10


def _command(verb: str, topic: str, flags: Sequence[str]) -> str:
    words = [*flags, "--", topic] if topic.startswith("-") else [topic, *flags]
    return shell_words.join(["logctl", "record", verb, *words])


def _property_flags(browsing: TopicBrowsing) -> list[str]:
    """Masks and schemas that were given to the dashboard as flags."""
    return [word for pair in browsing.properties for word in ("-X", pair)]


def page_command(browsing: TopicBrowsing) -> str:
    """Reads the records of the page, with the search and the masks."""
    page = browsing.page
    if page.offline or (page.held and not (page.is_first and page.is_last)):
        spans = [f"{number}:{low}-{page.high[number]}" for number, low in page.low.items() if low < page.high[number]]
        flags = ["--offsets", ",".join(spans)] if spans else ["-n", "0"]
    else:
        flags = [] if browsing.partition is None else ["-p", str(browsing.partition)]
    flags += [f"--search={browsing.search_text}"] if browsing.search_text else []
    for part, form, usual in zip(("key", "value"), browsing.format.forms, browsing.usual_forms, strict=True):
        flags += [f"--{part}-format", form] if form != usual else []
    is_internal = browsing.format.internal and not browsing.format.converted
    if is_internal and any(isinstance(browsed.readable.key, DecodedJson) for browsed in page.records):
        flags.append("--decode")
    return _command("consume", browsing.topic, [*flags, "-o", "json", *_property_flags(browsing)])


def copy_commands(
    browsing: TopicBrowsing, source: BrowsedRecord, target: RecordAddress, partitioner: str
) -> tuple[str, ...]:
    """Return the command that copies a record, or the two ends of a pipeline if no hash chooses the partition."""
    from logctl.admin.changes.registry import find
    from logctl.client.producing.partitioner import KEY_HASHES

    offsets = f"{source.partition}:{source.record.offset}-{source.record.offset + 1}"
    if target.partition is None and partitioner in KEY_HASHES:
        route = {"source": browsing.topic, "target": target.topic, "offsets": offsets}
        return (find("record", "copy").command_line({**route, "timestamps": "now", "partitioner": partitioner}),)
    reading = ["--offsets", offsets, "-o", "json", *_property_flags(browsing)]
    return _command("consume", browsing.topic, reading), produce_command(target, "--as-new")


def produce_command(target: RecordAddress, *flags: str) -> str:
    partition = () if target.partition is None else ("-p", str(target.partition))
    return _command("produce", target.topic, ["--json", *flags, *partition])


def printing_command(record: Record) -> str:
    """Prints the record as input for `produce_command`. Empty for a record that is too large for a command line."""
    item = {name: value for name, value in as_item("", 0, record).items() if name.startswith(("key", "value", "head"))}
    line = json.dumps(item, separators=(",", ":"))
    return shell_words.print_lines([line]) if len(line) <= _INLINE_BYTES_MAX else ""
