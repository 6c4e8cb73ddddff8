"""kafka-delete-records."""

from __future__ import annotations

import os
import sys

from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions
from logctl.cli.apache.session import carry_out, connected
from logctl.common.errors import LogctlError, UsageError

PURPOSE = "This tool helps to delete records of the given partitions down to the specified offset."
OPTIONS = """
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--command-config <String>    File of client properties.
--help                       Show this help.
--offset-json-file <String>  JSON file with the first offset to keep in each partition. Required.
--version                    Show the version.
"""
_BEYOND = (
    "org.apache.kafka.common.errors.OffsetOutOfRangeException: "
    "The requested offset is not within the range of offsets maintained by the server."
)


def run(given: GivenOptions) -> int:
    given.need("offset-json-file", "bootstrap-server")
    path = given.text("offset-json-file") or ""
    with connected(given, "deleteRecords") as session:
        from logctl.admin.changes.consequence import Source
        from logctl.admin.topics.delete_records import OffsetBeyondEnd, TrimAsListed, read_cuts
        from logctl.client.admin.partition_offsets import spots_at
        from logctl.wire.special_timestamps import EARLIEST

        cuts = read_cuts(text_of(path), path)
        print("Executing records delete operation")
        refused: dict[tuple[str, int], str] = {}
        warnings: set[str] = set()
        for place, offset in cuts.items():
            try:
                plan = carry_out(session, TrimAsListed({place: offset}), "logctl topic trim").plan
                warnings.update(entry.sentence for entry in plan.consequences if entry.source is Source.ASSESSMENT)
            except OffsetBeyondEnd:
                refused[place] = _BEYOND
            except LogctlError as error:
                refused[place] = f"{java_class(error)}: {sentence(error)}"
        for warning in sorted(warnings):
            print(f"warning: {warning}", file=sys.stderr)
        done = [place for place in cuts if place not in refused]
        starts = spots_at(session.cluster, done, EARLIEST, False, session.deadline).found
        print("Records delete operation completed:")
        for place in cuts:
            result = f"error: {refused[place]}" if place in refused else f"low_watermark: {starts[place].offset}"
            print(f"partition: {place[0]}-{place[1]}\t{result}")
    return 0


def text_of(path: str) -> str:
    """A file's text. Raises ScriptFailure."""
    from logctl.common.files.text import read_document_text

    try:
        return read_document_text(path)
    except UsageError as error:
        if os.path.exists(path):
            raise ScriptFailure(f"Unable to read file {path}: {sentence(error)}", "java.io.IOException") from None
        raise ScriptFailure(f"Unable to read file {path}", "java.io.IOException") from None
