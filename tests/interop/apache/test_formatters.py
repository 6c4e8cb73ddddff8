"""Internal topics and numbers are printed as by Apache's formatters and deserializers: those classes are asked."""

from __future__ import annotations

import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.java import compile_java, java_command

from logctl.admin.records.internal_topics import formatter_text
from logctl.admin.records.numbers import NUMBER_FORMATS, number_bytes, number_text
from logctl.wire.records import Record
from logctl.wire.stored import framing

FORMATTERS = {
    "OffsetsMessageFormatter": framing.GROUPS,
    "GroupMetadataMessageFormatter": framing.GROUPS,
    "ShareGroupMessageFormatter": framing.GROUPS,
    "TransactionLogMessageFormatter": framing.TRANSACTIONS,
    "group.share.ShareGroupStateMessageFormatter": framing.SHARE_STATE,
}
FRACTIONS = (0.0, -0.0, 0.1, 1.5, -100.0, 1e-3, 9.9e-4, 9999999.0, 1e7, 123456789.125, 1e30, float("inf"), float("nan"))
NUMBERS = {
    ("Short", "short"): (0, -(1 << 15), 258),
    ("Integer", "int"): (-1, (1 << 31) - 1),
    ("Long", "long"): (42, -(1 << 63), (1 << 63) - 1),
    ("Float", "float"): FRACTIONS[:9],
    ("Double", "double"): FRACTIONS,
}


def cases() -> Iterator[tuple[str, bytes, bytes | None, bytes]]:
    """Yield a Java class, a key, a value, and what logctl prints."""
    for name, serde in FORMATTERS.items():
        for api_key in range(17):
            if (key_class := serde.keys.get(api_key)) is None:
                continue
            value_class = serde.values.get(api_key)
            named = key_class(group='grüppe "1"') if api_key < 3 and serde is framing.GROUPS else key_class()
            for value, version in (
                (None, 0),
                (value_class(), 0),
                (value_class(), min(1, value_class.versions.highest)),
            ):
                key, data = framing.coordinator_record_bytes(named, value, version)
                ours = formatter_text(name.rpartition(".")[2], Record(0, 0, key, data, ()), lambda *parts: parts)
                yield f"org.apache.kafka.tools.consumer.{name}", key, data, ours
    for (name, form), numbers in NUMBERS.items():
        for number in numbers:
            data = struct.pack(NUMBER_FORMATS[form], number)
            assert number_bytes(number_text(data, form), form) == data
            yield (
                f"org.apache.kafka.common.serialization.{name}Deserializer",
                b"k",
                data,
                number_text(data, form).encode(),
            )


def test_records_are_printed_as_by_apache() -> None:
    asked = list(cases())
    questions = [f"{name} {key.hex()} {'null' if value is None else value.hex()}" for name, key, value, _ in asked]
    command = java_command("FormatRecords", compile_java([Path(__file__).parent / "java" / "FormatRecords.java"]))
    done = subprocess.run(command, input="\n".join(questions), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    answers = zip(asked, map(bytes.fromhex, done.stdout.splitlines()), strict=True)
    assert [(name, ours, theirs) for (name, _, _, ours), theirs in answers if ours != theirs] == []
