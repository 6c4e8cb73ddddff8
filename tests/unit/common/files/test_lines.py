"""Input that arrives in pieces gives the same bytes, wherever the pieces end."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.common.errors import UsageError
from logctl.common.files.lines import recoded, with_line_feeds, without_mark

SIZES = [1, 2, 3, 1000]


def cut(data, size):
    """Return the pieces with a pause after each."""
    return [*(piece for at in range(0, len(data), size) for piece in (data[at : at + size], None)), b""]


def joined(pieces):
    *body, end = [piece for piece in pieces if piece is not None]
    assert end == b""
    assert all(body)
    return b"".join(body)


@given(st.text("a\r\n", max_size=12).map(str.encode), st.integers(1, 12))
def test_lines_end_with_a_line_feed_or_a_return_or_both(data, size):
    assert joined(with_line_feeds(cut(data, size))) == data.replace(b"\r\n", b"\n").replace(b"\r", b"\n")


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("mark", [b"", b"\xef\xbb\xbf"])
@pytest.mark.parametrize("data", [b"", b"a", b"\xef\xbb", b"\xff\xfeabc\n", b"a\0\xef\xbb\xbf\xfc"])
def test_only_the_mark_of_utf_8_at_the_start_is_dropped(size, mark, data):
    assert joined(without_mark(cut(mark + data, size))) == data


def test_a_short_first_line_does_not_wait_for_more():
    assert next(without_mark([b"a\n", None])) == b"a\n"


@pytest.mark.parametrize("size", SIZES)
def test_utf_16_is_refused_unless_it_is_named(size):
    with pytest.raises(UsageError, match="UTF-16") as caught:
        joined(without_mark(cut("größe\r\n".encode("utf-16"), size)))
    assert "--encoding" in caught.value.hint


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-be", "cp1250", "utf-8"])
def test_a_named_encoding_becomes_utf_8(size, encoding):
    assert joined(recoded(cut("Přerov\r\nŁódź".encode(encoding), size), encoding)) == "Přerov\r\nŁódź".encode()


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize(("encoding", "rest"), [("cp1252", b"\x81c"), ("utf-16", b"\x00\xdc"), ("utf-8", b"\xc3")])
def test_an_invalid_byte_is_refused_with_its_line_after_the_text_before_it(size, encoding, rest):
    taken = []
    with pytest.raises(UsageError, match=r"^line 3: "):
        taken.extend(recoded(cut("€\r\nb\r".encode(encoding) + rest, size), encoding))
    assert b"".join(filter(None, taken)) == "€\r\nb\r".encode()


@pytest.mark.parametrize("encoding", ["windows-1252", "mac-roman", "utf-16-le"])
def test_the_mark_of_utf_8_contradicts_another_named_encoding(encoding):
    data = "Köln\n\n".encode("utf-8-sig")
    with pytest.raises(UsageError, match=r"^line 1: .*byte order mark"):
        joined(recoded(cut(data, 1000), encoding))
    assert joined(recoded(cut(data, 1000), "UTF8")) == data
