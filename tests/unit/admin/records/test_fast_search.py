"""Prefilters keep every record that the plain evaluation matches or cannot examine, and drop most of the others."""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Sequence
from typing import Any

import pytest

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.record_fields import parse_field
from logctl.admin.records.schemas import RecordSchemas
from logctl.admin.records.search.fast_search import no_records, prefilter
from logctl.admin.records.search.filters import Filters
from logctl.admin.records.search.matching import RecordSearch, parse_search
from logctl.admin.records.search.terms import (
    AllOf,
    AnyOf,
    FieldTerm,
    Negation,
    RegexTerm,
    Term,
    TextTerm,
    TimestampTerm,
    Unexamined,
)
from logctl.admin.records.text import DecodedJson
from logctl.client.consuming.span_reader import Prefilter
from logctl.wire.checksum import crc32c
from logctl.wire.errors import WireError
from logctl.wire.record_list import read_records
from logctl.wire.record_rows import picked_batches
from logctl.wire.records import CRC_START, HEADER_BYTES, NewRecord, Record, build_batch

WORDS = ["kiss", "KISS", "\u212a\u0131\u017fs", "Müller", "MÜLLER", "ΟΔΟΣ", "οδος", "a/b", 'say "hi"', "two\nlines"]
WORDS += ["", "null", "100", "東京", "\U00010400", "\U00010428", "x\x7f\n", "c:\\name", "2026-01-31", "true"]
NUMBERS = ["100", "1e2", "100.0", "1.00E+2", "99.99", "-0", "0.0", "7", "9007199254740992", "9007199254740993"]
NUMBERS += ["9007199254740993.0", "1" + "0" * 30, "1" + "0" * 400, "1e999", "NaN", "-Infinity", "1770000000000"]
BINARY = [b"\xde\xad\xbe\xef\x01", b"\x0d\xea\xdb\xee\xf0", b"\xffkiss", b"\0\0\0\0\1ok", b"\0\0\0\0\2ok", b""]
BROKEN = [b'{"a": 100', b'{"a":1}{"a":2}', b'{"z":"\xff","a":7}', b'\xef\xbb\xbf{"a":7}', b'{"z":"\t","a":7}']
BROKEN += [b'{"z":01}', b'{"z":"\\x"}', b'{"z":[1,]}', b'{"z":1.}', b'{"z":"\\ud800"}', b'{"z":-}', b'{"z":"\\u12"}']
BROKEN += [b'{"z":%b}' % (b"7" * 4400), b'{"z":%b}' % (b"[" * 1100 + b"]" * 1100), b'{"z":1,}', b"{}\0"]
TEXTS = [
    *filter(None, WORDS),
    "deadbeef",
    "DE AD BE EF",
    '"a": 100',
    "h=null",
    "\\n",
    "ü",
    "u007f",
    "decoded",
    "\ufffd",
]
FIELDS = ["$.a", "$.a", "$.b", "$.a.b", "$.b.a", "$.a[0]", "$.a[*].b", "$..b", "$.*", "$", "$['é']", "key:$.a"]
FIELDS += ["key", "value", "header:h"]
PATTERNS = ["kiss", "^k.ss$", "(?i)müller", "ki(ss|t)", "(ki)?100", "[k]iss", "decoded", "a/b|7", "(?:οδος)", ""]
PATTERNS += ["Müller", "a/b", "東京", "\U00010400", '"b":"printed"']


class OneSchema(RecordSchemas):
    """A registry whose only schema decodes data with the id 1 in its prefix, or with any id header."""

    has_registry = True

    def readable(self, data: bytes) -> Any:
        if data[:5] != b"\0\0\0\0\1" and getattr(data, "id_header", None) is None:
            raise ValueError("no such schema")
        return {"a": 100, "b": "decoded"}

    def decode(self, data: bytes, *, avro_json: bool = False) -> DecodedJson:
        self.readable(data)
        return DecodedJson(b'{"a":100,"b":"printed"}')


def json_string(chance: random.Random, text: str) -> str:
    if chance.random() < 0.1 and text[:1].isalpha() and ord(text[0]) < 0x10000:
        return f'"\\u{ord(text[0]):04X}{json.dumps(text[1:])[1:]}'
    return json.dumps(text, ensure_ascii=chance.random() < 0.1).replace("/", chance.choice(["/", "\\/"]))


def json_text(chance: random.Random, depth: int = 0) -> str:
    kind = chance.choice("oooooooolns" if depth == 0 else "nnnssslco" if depth < 3 else "ns")
    if kind == "o":
        names = [json_string(chance, name) for name in chance.choices("aabbéz", k=chance.randrange(4))]
        colon = chance.choice([":", ": ", " :\n"])
        return "{" + ", ".join(name + colon + json_text(chance, depth + 1) for name in names) + "}"
    if kind == "l":
        return "[" + ",".join(json_text(chance, depth + 1) for _ in range(chance.randrange(3))) + "]"
    if kind == "s":
        return json_string(chance, chance.choice(WORDS))
    return chance.choice(NUMBERS if kind == "n" else ["null", "true", "false"])


def random_data(chance: random.Random) -> bytes | None:
    choices = [json_text(chance).encode(), chance.choice(WORDS).encode(), chance.choice(BINARY + BROKEN), None]
    return chance.choices(choices, [6, 2, 2, 1])[0]


def random_record(chance: random.Random) -> NewRecord:
    names = chance.choices(["h", "h", "kiss", "__value_schema_id", "__key_schema_id"], k=chance.choice([0, 0, 0, 1, 2]))
    key = random_data(chance) if chance.random() < 0.3 else None
    headers = tuple((name, random_data(chance)) for name in names)
    return NewRecord(key, random_data(chance), headers, chance.choice([-1, 999, 1000, 1001]))


def random_term(chance: random.Random, depth: int = 0) -> Term:
    kind = chance.choice("tttfffffrs" + "naao" * (depth < 2))
    if kind in "ao":
        return (AllOf if kind == "a" else AnyOf)((random_term(chance, depth + 1), random_term(chance, depth + 1)))
    if kind == "n":
        return Negation(random_term(chance, depth + 1))
    if kind == "t":
        return TextTerm(chance.choice(TEXTS))
    if kind == "r":
        return RegexTerm(chance.choice(PATTERNS))
    if kind == "s":
        return TimestampTerm(chance.choice(["<", "<=", ">", ">="]), 1000)
    name, sign = chance.choice(FIELDS), chance.choice(["", "=", "=", "!=", "==", "~", "<", "<=", ">", ">=", "time"])
    if sign == "time":
        return FieldTerm(name, parse_field(name), ">", "2026-02-01", 1_769_904_000_000)
    operands = {"": [""], "~": PATTERNS, "==": [*NUMBERS, *map(json.dumps, WORDS), "kiss", "null"]}
    operands |= dict.fromkeys(("=", "!="), (*NUMBERS, *WORDS, "k*s", "?iss", "[kK]iss", "*"))
    return FieldTerm(name, parse_field(name), sign, chance.choice(operands.get(sign, NUMBERS)))


def batches_of(records: Sequence[NewRecord], size: int = 50) -> list[memoryview]:
    return [
        memoryview(build_batch(records[at : at + size], base_offset=at, log_append_time=1001 if at == size else None))
        for at in range(0, len(records), size)
    ]


def picked(batches: list[memoryview], pick: Prefilter | None) -> list[Record]:
    assert pick is not None
    return [record for records, _, _ in picked_batches(batches, pick, 0, 1 << 40) for record in records]


def is_needed(test: Callable[[Record], bool], record: Record) -> bool:
    try:
        return test(record)
    except Unexamined:
        return True


def check(batches: list[memoryview], searches: Sequence[Term], decoder: PayloadDecoder) -> None:
    records = [record for batch in batches for record in read_records(batch)]
    for tree in searches:
        search, kept = RecordSearch(tree, decoder), set(picked(batches, prefilter(tree, decoder)))
        assert kept <= set(records)
        assert [record for record in records if record not in kept and is_needed(search, record)] == [], tree


@pytest.mark.parametrize("seed", range(4))
def test_no_match_and_no_unexamined_record_is_dropped(seed: int) -> None:
    chance = random.Random(seed)
    batches = batches_of([random_record(chance) for _ in range(150)])
    check(batches, [random_term(chance) for _ in range(80)], PayloadDecoder(OneSchema() if seed % 2 else None))


def test_every_text_is_found_in_every_spelling() -> None:
    spellings = [text for word in WORDS for text in (word, json.dumps(word), json.dumps(word, ensure_ascii=False))]
    records = [NewRecord(None, value) for value in (*map(str.encode, spellings), *BINARY, b'"a\\/b"')]
    records += [NewRecord(None, None, (("h", value),)) for value in (None, *BINARY)]
    records += [NewRecord(value, None, (("h", value),)) for value in (*BINARY, rb'"M\u00fcller a\/b"')]
    terms: list[Term] = [*map(TextTerm, TEXTS), *map(RegexTerm, PATTERNS)]
    terms += [FieldTerm(name, parse_field(name), "~", text) for name in FIELDS[-3:] for text in PATTERNS]
    check(batches_of(records), terms, PayloadDecoder(OneSchema()))


@pytest.mark.parametrize("others", [[], BROKEN], ids=["only numbers", "with broken JSON"])
def test_numbers_are_compared_exactly(others: list[bytes]) -> None:
    values = [b'{"a": %b}' % number.encode() for number in NUMBERS if len(number) < 40] + others
    terms = [FieldTerm("$.a", parse_field("$.a"), sign, number) for sign in ("=", "<", ">") for number in NUMBERS]
    check(batches_of([NewRecord(None, value) for value in values]), [*terms, *map(Negation, terms)], PayloadDecoder())


@pytest.mark.parametrize("key_file", [False, True])
def test_records_that_a_schema_file_describes_are_kept(tmp_path: Any, key_file: bool) -> None:
    path = tmp_path / "order.avsc"
    path.write_text('{"type": "record", "name": "order", "fields": [{"name": "total", "type": "long"}]}')
    decoder = PayloadDecoder(RecordSchemas(key_file=str(path)) if key_file else RecordSchemas(str(path)))
    searches = [parse_search(text, decoder).tree for text in ("total", "re:total", "$.total=-25", "key:$.total=-25")]
    check(batches_of([NewRecord(b"1", None), NewRecord(None, b"1"), NewRecord(b"2", b"2")]), searches, decoder)


def test_filters_lose_no_record() -> None:
    chance = random.Random(1)
    batches = batches_of([random_record(chance) for _ in range(200)])
    records = [record for batch in batches for record in read_records(batch)]
    every = [Filters(key=word) for word in (*WORDS, "k*", "[kK]iss")] + [Filters(tombstones=True)]
    every += [Filters(headers=(header,)) for header in ("h", "h=", "h=null", "h=*100*")]
    every += [filters for text in PATTERNS for filters in (Filters(key_regex=text), Filters(value_regex=text))]
    for filters in (*every, *(filters._replace(inverted=True) for filters in every)):
        kept = picked(batches, prefilter(filters.tree(), PayloadDecoder()))
        assert list(filter(filters.keep(), kept)) == list(filter(filters.keep(), records)), filters


@pytest.mark.parametrize(
    "text",
    ['"ID": 4711,', "$.customer.id=4711", "not $.customer.id!=4711", "key=order-4711", "re:4711.*x", "header:h=4711"],
)
def test_only_the_match_is_kept_of_ordinary_records(text: str) -> None:
    value = b'{"customer": {"id": %d, "name": "x"}}'
    records = [NewRecord(b"order-%d" % at, value % at, (("h", b"%d" % at),)) for at in range(4700, 4800)]
    kept = picked(batches_of(records), prefilter(parse_search(text).tree, PayloadDecoder(OneSchema())))
    assert [record.key for record in kept] == [b"order-4711"]


def test_only_the_records_within_the_offsets_are_counted() -> None:
    found = picked_batches(batches_of([NewRecord(None, b"x")] * 150), no_records(), 10, 120)
    assert [(records, count) for records, count, _ in found] == [([], 40), ([], 50), ([], 20)]


def test_a_damaged_batch_is_left_to_the_plain_reader() -> None:
    records = [NewRecord(None, b"v", (("h", None), ("i", b"j"))), NewRecord(b"k", None), NewRecord(b"k", b"v")]
    sound = build_batch(records)
    for at in range(HEADER_BYTES, len(sound)):
        for byte in (0, 1, 3, sound[at] + 1, sound[at] + 2, 0x80):
            batch = sound.copy()
            batch[at] = byte
            batch[17:CRC_START] = crc32c(batch[CRC_START:]).to_bytes(4)
            [found] = picked_batches([memoryview(batch)], lambda rows: rows.starts >= 0, -1000, 1000)
            if not isinstance(found, memoryview):
                assert found[0] == read_records(batch), (at, byte)
    sound[-2] ^= 1
    assert list(picked_batches([memoryview(sound)], no_records(), 0, 3)) == [sound]
    with pytest.raises(WireError, match="checksum"):
        read_records(sound)


@pytest.mark.parametrize(
    ("search", "needed", "other"),
    [
        ("4711", NewRecord(None, b"", (("kafka_dlt-original-offset", (4711).to_bytes(8)),)), NewRecord(None, b"")),
        ("$.a.x = 1 and $.b.x = 2", NewRecord(None, b'{"a":{"x":1},"b":{"x":2}}'), NewRecord(None, b'{"a":{"x":1}}')),
        ("$.a = 1 and $.b.x = 2", NewRecord(None, b'{"a":1,"b":{"x":2}}'), NewRecord(None, b'{"a":2,"b":{"x":2}}')),
        ("$.a = 1 and $.* = 2", NewRecord(None, b'{"a":1,"b":2}'), NewRecord(None, b'{"a":2}')),
        ("$.a = 1", NewRecord(None, b"\0\0\0\0\2x"), NewRecord(None, b'{"a":2}')),
        ("$.a = 1", NewRecord(None, b""), NewRecord(None, None)),
        ("$.a[*] = 1", NewRecord(None, b'{"a":[2,1]}'), NewRecord(None, b'{"a":[2,3]}')),
    ],
)
def test_a_prefilter_keeps_the_needed_record_and_drops_its_neighbour(
    search: str, needed: NewRecord, other: NewRecord
) -> None:
    decoder = PayloadDecoder(OneSchema())
    kept = picked(batches_of([other, needed]), prefilter(parse_search(search, decoder).tree, decoder))
    assert [record.offset for record in kept] == [1]


def test_an_empty_batch_keeps_its_place_among_the_picked_batches() -> None:
    first, last = batches_of([NewRecord(None, b"a"), NewRecord(None, b"b")], size=1)
    empty = bytearray(first[:HEADER_BYTES])
    empty[8:12], empty[-4:] = (HEADER_BYTES - 12).to_bytes(4), bytes(4)
    empty[CRC_START - 4 : CRC_START] = crc32c(empty[CRC_START:]).to_bytes(4)
    found = picked_batches([first, memoryview(empty), last], no_records(), 0, 2)
    assert [isinstance(one, memoryview) for one in found] == [False, True, False]
