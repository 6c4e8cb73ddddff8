"""Every reader refuses a file above its limit in a short message."""

from __future__ import annotations

import io
from pathlib import Path
from types import SimpleNamespace

import pytest

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.groups.reset_files import read_positions
from logctl.cli.record import input as record_input
from logctl.cli.shell.documents import warn_if_too_large, write_document
from logctl.cli.shell.output import Format
from logctl.common.errors import UsageError
from logctl.common.files import json_text
from logctl.common.files.sizes import SETTINGS_MAX_BYTES, VALUES_MAX, read_file, read_stream
from logctl.common.system import timed_input


def test_a_file_at_the_limit_is_read_and_an_endless_device_is_not(tmp_path: Path) -> None:
    (tmp_path / "full").write_bytes(bytes(SETTINGS_MAX_BYTES))
    assert len(read_file(tmp_path / "full", SETTINGS_MAX_BYTES)) == SETTINGS_MAX_BYTES
    with pytest.raises(UsageError, match="larger than 1 MiB"):
        read_file("/dev/zero", SETTINGS_MAX_BYTES)


def test_a_limit_below_a_mebibyte_is_named_in_kibibytes() -> None:
    with pytest.raises(UsageError, match="larger than 256 KiB"):
        read_file("/dev/zero", 256 << 10)


@pytest.mark.parametrize(("content", "number"), [(b"a\n123456789\nb\n", 2), (b"12345678\n\n123456789", 3)])
def test_a_record_line_above_the_limit_is_named(tmp_path: Path, monkeypatch, content: bytes, number: int) -> None:
    monkeypatch.setattr(record_input, "LINE_MAX_BYTES", 8)
    monkeypatch.setattr(timed_input, "_CHUNK_BYTES", 4)
    (file := tmp_path / "records").write_bytes(content)
    with record_input.opened(str(file)) as descriptor, pytest.raises(UsageError, match=f"line {number} "):
        list(record_input.lines(record_input.pieces(descriptor, record_input.Interrupts())))


def test_a_slow_pipe_does_not_use_up_the_timeout(monkeypatch) -> None:
    class SlowPipe(io.BytesIO):
        def read(self, size):
            clock.monotonic = lambda: 1100.0
            return b"text"

    monkeypatch.setattr("logctl.common.files.input_clock.time", clock := SimpleNamespace(monotonic=lambda: 1000.0))
    monkeypatch.setattr("logctl.common.files.input_clock._waited_s", 0.0)
    with open_session(ClusterTarget("127.0.0.1:1"), 30) as session:
        deadlines = session.deadline, session.renewed().deadline
        read_stream(SlowPipe(), "stdin", SETTINGS_MAX_BYTES)
        clock.monotonic = lambda: 1110.0
        assert [deadline.left_s for deadline in deadlines] == [20, 20]


@pytest.mark.parametrize(("max_values", "fits"), [(8, True), (7, False)])
def test_writer_and_reader_count_the_same_values(capsys, max_values: int, fits: bool) -> None:
    document = {"a": [1.5, None, '",[{:,,,,\\'], "b": {}}
    write_document(document, Format.JSON)
    warn_if_too_large(document, max_values)
    text, warning = capsys.readouterr()
    assert (not json_text.has_too_many_values(text, max_values), not warning) == (fits, fits)


def test_json_with_too_many_values_is_refused_before_it_is_parsed() -> None:
    with pytest.raises(UsageError, match="more than 3 values"):
        json_text.parse("[no, json, at, all", "f.json", max_values=3)


@pytest.mark.parametrize("filler", ["\n", ","])
def test_csv_with_too_many_cells_is_refused(filler: str) -> None:
    with pytest.raises(UsageError, match=f"more than {VALUES_MAX:,} values"):
        read_positions("t,0,1\n" + filler * VALUES_MAX, "f.csv", ["g"])
