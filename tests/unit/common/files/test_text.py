"""Text as people, Windows and spreadsheets save it is the same text."""

from __future__ import annotations

from pathlib import Path

import pytest

from logctl.common.errors import UsageError
from logctl.common.files.text import decoded, read_text

TEXT = "name=Müller 😀\nsecond\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_the_encoding_and_the_ends_of_lines_do_not_matter(encoding: str, end: str) -> None:
    assert decoded(TEXT.replace("\n", end).encode(encoding), "a.txt") == TEXT


@pytest.mark.parametrize(
    ("data", "complaint"),
    [
        (b"one\ntwo \xfc\n", r"a\.txt, line 2: the byte 0xfc is not valid UTF-8"),
        (b"\xff\xfea\x00b", r"a\.txt: the file is not valid UTF-16"),
        (b"one\ntwo\x00\x01\x02three", r"a\.txt, line 2: this is not a text file: it contains a zero byte"),
    ],
)
def test_what_cannot_be_decoded_is_refused_with_the_cause(data: bytes, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        decoded(data, "a.txt")


def test_a_format_may_prescribe_its_old_encoding() -> None:
    assert decoded(b"M\xfcller & S\xf6hne", "a.properties", legacy="iso-8859-1") == "Müller & Söhne"


@pytest.mark.parametrize("data", [b"\x93quoted\x94", "Söhne".encode() + b" M\xfcller", "口横焙".encode("gbk")])
def test_another_code_page_is_not_taken_for_it(data: bytes) -> None:
    with pytest.raises(UsageError, match=r"a\.properties, line 1: the byte 0x\w\w is not valid UTF-8"):
        decoded(data, "a.properties", legacy="iso-8859-1")


def test_a_file_that_cannot_be_read_is_named_with_its_purpose(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=r"--plan: .*none\.json cannot be read: no such file or directory"):
        read_text(str(tmp_path / "none.json"), "--plan")
