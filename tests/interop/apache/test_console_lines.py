"""Lines become the records that kafka-console-producer makes of the same input: its own reader is asked."""

from __future__ import annotations

import base64
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.java import compile_java, java_command

from logctl.admin.records.console import console_reader
from logctl.common.errors import UsageError
from logctl.common.files.lines import with_line_feeds
from logctl.wire.records import NewRecord

KEYED = ("parse.key=true", "key.separator=:")
HEADED = ("parse.key=true", "parse.headers=true")
CASES: dict[str, tuple[bytes, tuple[str, ...]]] = {
    "Windows": (b"a-17:paid\r\nb-18:NONE\r\n", (*KEYED, "null.marker=NONE")),
    "no end": (b"a:1\r\nb:2", KEYED),
    "old Mac": (b"one\rtwo\rthree", ()),
    "mixed": (b"a\rb\r\r\nc\n\n\nd\r", ()),
    "blank line at the end": (b"a:1\n\n", KEYED),
    "no key": (b"a:1\nnone\nb:2\n", KEYED),
    "no key, accepted": (b"a:1\nnone\nb:2\n", (*KEYED, "ignore.error=true")),
    "headers": (b"h:1,i:NONE\tk\tv\r\nNONE\tNONE\tNONE\r\n", (*HEADED, "null.marker=NONE")),
    "comma behind headers": (b"h:1,i:2,,\tk\tv\n", HEADED),
    "headers without a value": (b"h,i:\tk\tv\n", HEADED),
    "headers without a value, accepted": (b"h,i:\tk\tv\n", (*HEADED, "ignore.error=true")),
    "nothing but a value, accepted": (b"v\n", (*HEADED, "ignore.error=true")),
    "nothing but headers, accepted": (b"h:1\tv\n", (*HEADED, "ignore.error=true")),
    "long separator": (b"a::1::2\n", ("parse.key=true", "key.separator=::")),
    "blanks": (b" a : 1 \r\n", KEYED),
    "empty": (b"", ()),
}


@pytest.fixture(scope="module")
def theirs() -> dict[str, list[str]]:
    questions = ("\t".join([base64.b64encode(data).decode(), *given]) for data, given in CASES.values())
    command = java_command("ReadLines", compile_java([Path(__file__).parent / "java" / "ReadLines.java"]))
    done = subprocess.run(command, input="\n".join(questions), capture_output=True, text=True, check=True)
    return {name: line.split() for name, line in zip(CASES, done.stdout.split("\n"), strict=False)}


@pytest.mark.parametrize("name", CASES)
def test_a_line_is_read_as_by_the_console_producer(name: str, theirs: dict[str, list[str]]) -> None:
    data, given = CASES[name]
    assert list(_ours(data, given)) == theirs[name]


def _ours(data: bytes, given: tuple[str, ...]) -> Iterator[str]:
    reader = console_reader(given)
    text = b"".join(with_line_feeds([data]))
    for number, line in enumerate(text.removesuffix(b"\n").split(b"\n") if text else [], 1):
        try:
            yield _shown(reader.parse(line, number).record)
        except UsageError:
            yield "!"
            return


def _shown(record: NewRecord) -> str:
    headers = (f"{_text(name.encode())}:{_text(value)}" for name, value in record.headers)
    return ",".join((_text(record.key), _text(record.value), *headers))


def _text(data: bytes | None) -> str:
    return "-" if data is None else "'" + base64.b64encode(data).decode()
