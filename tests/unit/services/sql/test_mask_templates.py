"""Masking a column by templates gives the bytes that the masking rules give for each payload."""

from __future__ import annotations

import json
import random

import numpy as np
import pytest

from logctl.admin.records.record_view import record_view
from logctl.services.sql.admin.mask_templates import masked_column
from logctl.services.sql.model.json_frames import rows_with_frame
from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.records import Record

pytestmark = pytest.mark.slow

PATHS = ["$.card", "$..card", "$.a.card", "$.a", "$.*", "$..*", "$.a[0]", "$.a[-1]", "$..[1]", "$.a[*].card", "$.é"]
NAMES = ["card", "CARD", "a", "A", "b", "É", "", "7", r"c\u0061rd", r"\"card\":", r"a\\", r"a\n", "***"]
SCALARS = [
    *b'0 -0 7 4111 -12.50 1e5 0.0E-400 2e+3 true false null "" "4111" "***" "{[,:]}" "card"'.split(),
    *rb'"a\"b" "\",\"card\":\"4111" "\b\f\n\r\t"'.split(),
    '"é€😀\u2028\x7f"'.encode(),
]
ODD_SCALARS = [
    *rb'"\\" "\\\"" "\/" "\u0041" "\ud800" "\ud83d\ude00" "\u001F" "\x" "\" " "a"b" {} [] [1,2] {"card":4111}'.split(),
    *b'01 -01 - +1 1. .5 1.e5 1e 1e+ 1e5.0 1.2.3 --1 0x1 tru truee True nul NaN -Infinity 1,"card":4111 1"a"'.split(),
    *(b"", b" 1", b"1 ", b"1 1", b"9" * 60, b"9" * 39 + b"x", b'"\n"', b'"\0"', b'"\x1f"'),
]
NOT_UTF_8 = [b'"\xff"', b'"\xc3"', b'"\xed\xa0\x80"', b'"\xc0\xaf"']
OTHER_FORMATS = [None, b"", b"4111", b"text", b"\0\0\0\0\1\x084111", b'[{"card":4111}]', b"{", b"{}", b"\\", b'"']


class CountedRule:
    def __init__(self, *paths: str) -> None:
        self.calls = 0
        self._masked = record_view([f"value:{path}" for path in paths]).masked

    def __call__(self, payload: bytes | None) -> bytes | None:
        self.calls += 1
        return self._masked(Record(0, 0, None, payload, ())).value


def outline(chance: random.Random, blank: str, depth: int = 0) -> str:
    """Return JSON with a ? for each scalar. Names may be repeated."""
    kind = chance.choice("o" if depth == 0 else "oasss" if depth < 3 else "s")
    if kind == "s":
        return "?"
    values = [outline(chance, blank, depth + 1) for _ in range(chance.randrange(depth == 0, 4))]
    if kind == "a":
        return f"[{f',{blank}'.join(values)}]"
    names = chance.choices(NAMES, [8, 2, 8, *[1] * (len(NAMES) - 3)], k=len(values))
    members = (f'"{name}"{blank}:{blank}{value}{blank}' for name, value in zip(names, values, strict=True))
    return f"{{{','.join(members)}}}"


def payload_of(chance: random.Random, outlined: str, odd_scalars: list[bytes]) -> bytes | None:
    first, *pieces = outlined.encode().split(b"?")
    payload = first + b"".join(chance.choice(odd_scalars if chance.random() < 0.06 else SCALARS) + p for p in pieces)
    if chance.random() < 0.85:
        return payload
    at, character = chance.randrange(len(payload)), bytes([chance.choice(b'"\\{}[],: \n\0a0')])
    before, after = payload[:at], payload[at + 1 :]
    damaged = [before, after, before + after, before + character + after, before + character + payload[at:]]
    return chance.choice([*damaged, payload * 2, b"\xef\xbb\xbf" + payload, chance.choice(OTHER_FORMATS)])


@pytest.mark.parametrize("seed", range(40))
def test_awkward_payloads_are_masked_as_by_the_rules(seed):
    chance = random.Random(seed)
    rule = CountedRule(*chance.sample(PATHS, chance.randint(1, 2)))
    outlines = [outline(chance, chance.choice(["", "", " ", "\r\n\t"])) for _ in range(chance.randint(1, 3))]
    odd_scalars = ODD_SCALARS + (NOT_UTF_8 if seed % 4 == 0 else [])
    payloads = [payload_of(chance, chance.choice(outlines), odd_scalars) for _ in range(600)]
    assert masked_column(BinaryColumn.from_list(payloads), rule).to_list() == list(map(rule, payloads))


def test_each_scalar_matches_only_if_it_is_valid_and_written_again_as_it_is():
    for scalar in SCALARS + ODD_SCALARS + NOT_UTF_8:
        column = BinaryColumn.from_list([b'{"a":%b}' % scalar])
        rows, _ = rows_with_frame(column, np.arange(1), (b'{"a":', b"}"))
        assert len(rows) == (scalar in SCALARS), scalar


def test_only_unusual_payloads_are_parsed():
    orders = [{"n": n, "card": n if n % 2 else "4111", "a": {"card": [n, None]}, "é": 'é"\n'} for n in range(9000)]
    separators = [(",", ":"), (",\n", ": ")]
    payloads = [json.dumps(order, ensure_ascii=False, separators=separators[order["n"] % 2]) for order in orders]
    payloads = [payload.encode() for payload in payloads]
    large = payloads[0].replace(b"4111", b"4" * (1 << 20))
    payloads[4095:4097] = [large, None, payloads[0][:20], payloads[0][20:], b""]
    rule = CountedRule("$..card")
    masked = masked_column(BinaryColumn.from_list(payloads), rule).to_list()
    assert rule.calls < 50
    assert masked[4095:4100] == [b"***", None, b"***", b"***", b"***"]
    assert masked == list(map(rule, payloads))


@pytest.mark.parametrize("payload", [b'{"card":1,"a":"4""111"}', b'{"card":1,"card":4111}', b'{"a":4111,"card"}'])
def test_frequent_malformed_payloads_are_masked_whole(payload):
    assert set(masked_column(BinaryColumn.from_list([payload] * 500), CountedRule("$.card")).to_list()) == {b"***"}


def test_a_block_without_data_stays_empty():
    payloads = [b'{"card":4111}'] * 4096 + [None] * 4096 + [b""]
    masked = masked_column(BinaryColumn.from_list(payloads), CountedRule("$.card")).to_list()
    assert masked == [b'{"card":"***"}'] * 4096 + [None] * 4096 + [b"***"]
