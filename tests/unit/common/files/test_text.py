"""Each format is decoded in one way, and other bytes are refused with their line and their likely cause."""

from pathlib import Path

import pytest

from logctl.common.errors import UsageError
from logctl.common.files.properties import parse_file
from logctl.common.files.text import CODE_PAGE, ZERO_BYTE, decoded, decoded_document, read_text

TEXT = "name: Müller 😀\nsecond: 2\n"
ENDS = ["\n", "\r\n", "\r"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("end", ENDS)
def test_a_mark_and_the_ends_of_lines_do_not_matter(encoding, end):
    assert decoded(TEXT.replace("\n", end).encode(encoding), "a.txt") == TEXT


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_yaml_and_json_have_the_encodings_of_their_specifications(encoding):
    assert decoded_document(TEXT.replace("\n", "\r\n").encode(encoding), "a.yaml") == TEXT


@pytest.mark.parametrize(
    ("decode", "data", "line", "cause"),
    [
        *((decoded, f"one{end}Přerov".encode("cp1250"), 2, CODE_PAGE) for end in ENDS),
        (decoded, b"\xef\xbb\xbf\n\n\xfc", 3, CODE_PAGE),
        (decoded, TEXT.encode("utf-16"), 1, "UTF-16"),
        (decoded, b"one\ntwo\x00\x01", 2, ZERO_BYTE),
        (decoded_document, b"a: 1\nb: \xfc\n", 2, CODE_PAGE),
        (decoded_document, "a\nb".encode("utf-16") + b"c", 2, "UTF-16"),
        (parse_file, b"a=1\npassword=M\xfcller\n", 2, CODE_PAGE),
        (parse_file, b"a=1,\\\n  # \xfc\n", 1, CODE_PAGE),
        (parse_file, "a=1\n".encode("utf-16"), 1, "UTF-16"),
    ],
)
def test_what_cannot_be_decoded_is_refused_with_its_line_and_cause(decode, data, line, cause):
    with pytest.raises(UsageError, match=f"^file, line {line}: .*{cause}"):
        decode(data, "file")


def test_a_comment_of_a_properties_file_may_have_any_encoding():
    data = "# Größe\n! für\n".encode("latin-1") + "name=Söhne\nother=M\\u00fcller\n".encode()
    assert parse_file(data, "a.properties") == [("name", "Söhne", 3), ("other", "Müller", 4)]


def test_a_file_that_cannot_be_read_is_named_with_its_purpose(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=r"--plan: .*none\.json cannot be read: no such file or directory"):
        read_text(str(tmp_path / "none.json"), "--plan")
