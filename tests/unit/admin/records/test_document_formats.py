"""MessagePack and CBOR as JSON. The bytes are written by hand, from the two specifications."""

from __future__ import annotations

import json
from decimal import Decimal
from uuid import UUID

import pytest

from logctl.admin.records.document_formats import PlainDocument, document_bytes, read_document


@pytest.mark.parametrize(
    ("form", "data", "text"),
    [
        ("msgpack", "82a16101a16292c0c3", b'{"a":1,"b":[null,true]}'),
        ("msgpack", "cfffffffffffffffff", b"18446744073709551615"),
        ("cbor", "a2616101616282f6f5", b'{"a":1,"b":[null,true]}'),
        ("cbor", "c249010000000000000000", b"18446744073709551616"),
    ],
)
def test_json_is_written_and_read_again(form: str, data: str, text: bytes) -> None:
    assert document_bytes(text, form).hex() == data
    plain = read_document(bytes.fromhex(data), form)
    assert (plain.is_exact, plain.document) == (True, json.loads(text))


@pytest.mark.parametrize(
    ("form", "data", "document"),
    [
        ("msgpack", "8201c401ffc40161c2", {"1": "/w==", "a": False}),
        ("msgpack", "d6ff00000001", "1970-01-01T00:00:01+00:00"),
        ("msgpack", "d405ff", {"ext": 5, "data": "/w=="}),
        ("cbor", "c11a514b67b0", "2013-03-21T20:04:00+00:00"),
        ("cbor", "d91234a1616101", {"a": 1}),
        ("cbor", "83f97e00f7f0", ["NaN", None, 16]),
        ("cbor", "c48221196ab3", 273.15),
    ],
)
def test_types_that_json_lacks_are_only_for_display(form: str, data: str, document: object) -> None:
    plain = read_document(bytes.fromhex(data), form)
    assert (plain.is_exact, plain.document) == (False, document)


@pytest.mark.parametrize(
    ("form", "data", "reason"),
    [
        ("msgpack", "0101", "trailing"),
        ("msgpack", "", "MessagePack"),
        ("msgpack", "a1ff", "MessagePack"),
        ("msgpack", "ddffffffff", "MessagePack"),
        ("msgpack", "8201c0a131c0", "same text"),
        pytest.param("msgpack", "91" * 50_000 + "01", "nested", id="deep msgpack"),
        ("cbor", "0101", "trailing"),
        ("cbor", "ff", "CBOR"),
        ("cbor", "9bffffffffffffffff", "CBOR"),
        ("cbor", "d81c81d81d00", "CBOR"),
        pytest.param("cbor", "81" * 50_000 + "01", "depth", id="deep cbor"),
    ],
)
def test_damaged_data_is_refused(form: str, data: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        read_document(bytes.fromhex(data), form)


@pytest.mark.parametrize("text", [b"18446744073709551616", b"1e999", b"NaN", b"x", b'{"a":1,"a":2}', b'"\\ud800"'])
def test_what_messagepack_cannot_hold_is_refused(text: bytes) -> None:
    with pytest.raises(ValueError, match=r"\w"):
        document_bytes(text, "msgpack")


@pytest.mark.parametrize("level", ["91", "81a161"], ids=["arrays", "maps"])
def test_a_document_may_be_a_hundred_levels_deep(level: str) -> None:
    assert read_document(bytes.fromhex(level * 100 + "01"), "msgpack").is_exact
    with pytest.raises(ValueError, match="nested"):
        read_document(bytes.fromhex(level * 101 + "01"), "msgpack")


@pytest.mark.parametrize(
    ("value", "document"),
    [
        ({2, 1}, [1, 2]),
        (Decimal("12345678901234567890.01"), "12345678901234567890.01"),
        (Decimal("Infinity"), "Infinity"),
        ({UUID(int=0): 1}, {str(UUID(int=0)): 1}),
    ],
)
def test_a_value_of_another_type_is_shown_without_loss(value: object, document: object) -> None:
    assert PlainDocument(value).document == document


def test_an_object_without_a_text_is_refused() -> None:
    with pytest.raises(ValueError, match="no form in JSON"):
        PlainDocument(object())
