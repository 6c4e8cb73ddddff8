"""Which records a search keeps, and what masking rules leave to be seen."""

from __future__ import annotations

import json
import random
import re

import pytest

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.json_layout import indented, json_lines, paths_of
from logctl.admin.records.json_path import parse_path
from logctl.admin.records.masks import parse_masks
from logctl.admin.records.search.matching import exact_term, parse_search
from logctl.common.errors import UsageError
from logctl.wire.records import Record

VALUE = (
    b'{"id": 42, "customer": {"name": "Ann Lee", "tags": ["new", "vip"]}, "total": 1.50, "paid": true, "note": null}'
)
RECORD = Record(7, 0, b"order-42", VALUE, (("trace", b"t1"), ("none", None)))


@pytest.mark.parametrize(
    "text",
    [
        "", "ann", '"Ann Lee"', "re:ann|bob", "t1", "key=order-*",
        r"key~^order-\d+$", "value~Ann", "header:trace",
        "header:trace=t*", "header:none=", "$.id=42", "$.id>41 $.id<=42", "$.customer.name=Ann*",
        "$.customer.tags[0]=new", "$.customer.tags[-1]=vip", "$..name~Lee", "$.paid=true", "$.note=null",
        "$.customer['name']", "$.id!=41",
        "$.total=1.5", "!bob", "!$.absent", "!",
    ],
)  # fmt: skip
def test_a_search_finds_the_record(text: str) -> None:
    keep = parse_search(text)
    assert keep is None or keep(RECORD)


@pytest.mark.parametrize(
    "text",
    [
        "bob", "key=order", "key=42", "value=", "header:absent", "header:trace=x", "$.id=4", "$.absent", "$.id<42",
        "!ann", "ann bob", "key:$.id=42", "$.id!=42", "$.customer.name>1",
    ],
)  # fmt: skip
def test_a_search_leaves_the_record_out(text: str) -> None:
    keep = parse_search(text)
    assert keep is not None
    assert not keep(RECORD)


def test_a_value_that_is_null_is_empty() -> None:
    keep = parse_search("value=")
    assert keep is not None
    assert keep(RECORD._replace(value=None))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("value~(", "is not a regular expression"),
        ("re:[", "is not a regular expression"),
        ('key="open', "a quotation mark is not closed"),
        ("$.id>many", "'many' is not a number"),
        ("$[x]", "is invalid at"),
    ],
)
def test_an_invalid_search_is_refused_with_the_reason(text: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        parse_search(text)


def test_a_path_replaces_at_any_depth() -> None:
    document = {"a": [{"card": 1}, {"b": {"card": {"card": 2}}}], "card": 3}
    replaced = {"a": [{"card": "x"}, {"b": {"card": "x"}}], "card": "x"}
    assert parse_path("$..card").replaced(document, "x") == (replaced, 4)


def masked(rule: str, record: Record) -> Record:
    rules = parse_masks([rule], PayloadDecoder().exact)
    assert rules is not None
    return rules(record)


def test_a_masked_place_keeps_the_rest_with_its_digits() -> None:
    value = masked("$.customer.name", RECORD).value
    assert value is not None
    assert json.loads(value)["customer"] == {"name": "***", "tags": ["new", "vip"]}
    assert b"1.50" in value


@pytest.mark.parametrize("rule", ["value:$.pay.card", "value:$.PAY.CARD", "value:$..Card"])
def test_a_rule_matches_names_in_any_case(rule: str) -> None:
    value = masked(rule, RECORD._replace(value=b'{"pay":{"card":1,"CARD":2},"PAY":{"cArd":3,"cards":4}}')).value
    assert value == b'{"pay":{"card":"***","CARD":"***"},"PAY":{"cArd":"***","cards":4}}'


def test_an_alias_matches_in_any_case_and_a_search_keeps_the_case() -> None:
    path = parse_path("$.CARDNUMBER")
    assert path.replaced({"card_number": 1}, "x", {"cardNumber": ["card_number"]}) == ({"card_number": "x"}, 1)
    assert path.found({"cardNumber": 1}) == []


def test_whole_parts_and_headers_are_masked() -> None:
    assert masked("key", RECORD).key == b"***"
    assert masked("value", RECORD).value == b"***"
    assert masked("header:TRACE", RECORD).headers == (("trace", b"***"), ("none", None))
    assert masked("value", RECORD._replace(value=None)).value is None


@pytest.mark.parametrize(
    "value",
    [b"card=4111", b'{"card": 4111', b'{"card": 4111, "card": 1}', b"\xff\x00", b'{"a": "' + b"x" * (1 << 20) + b'"}'],
)
def test_a_value_in_which_the_place_cannot_be_looked_for_is_masked_whole(value: bytes) -> None:
    assert masked("value:$.card", RECORD._replace(value=value)).value == b"***"


def test_a_value_without_the_place_stays_as_it_is() -> None:
    assert masked("value:$.card", RECORD) == RECORD


def test_a_rule_that_names_no_part_is_refused() -> None:
    with pytest.raises(
        UsageError,
        match="masking rule 'card': 'card' is not a record field: expected a Kafka record's key, value or header",
    ):
        parse_masks(["card"], PayloadDecoder().exact)


@pytest.mark.parametrize(
    ("text", "description", "matches"),
    [
        ('"name": "Ann Lee"', """the text '"name": "Ann Lee"'""", True),
        ('"name":"ann lee",\n  "tags": [\n', """the text '"name":"ann lee", "tags": ['""", True),
        ('"name": "Ann"', """the text '"name": "Ann"'""", False),
        ("Lee Ann", "the text 'Lee Ann'", False),
        ('"Lee" "Ann"', "the text 'Lee' and the text 'Ann'", True),
        ('"id": 42 $.total>1 !bob', """the text '"id": 42' and $.total > 1 and not the text 'bob'""", True),
        ('"key=order-42"', "the text 'key=order-42'", False),
        ('value~"id":', 'value ~ /"id":/', True),
        ('$.customer.name="Ann L*"', "$.customer.name = 'Ann L*'", True),
        ('$.customer.name=="Ann L*"', '$.customer.name == "Ann L*"', False),
        ("$.paid==1", "$.paid == 1", False),
        ("$5 off", "the text '$5 off'", False),
        ("trace = t1", "the text 'trace = t1'", True),
    ],
)
def test_text_is_literal_unless_it_has_an_operator(text: str, description: str, matches: bool) -> None:
    search = parse_search(text)
    assert search is not None
    assert (search.description, search(RECORD)) == (description, matches)


def _document(chance: random.Random, depth: int = 0) -> object:
    def text() -> str:
        return "".join(
            chance.choices(["a", "Bc", "é", "日本", " ", '"', "\\", "/", "\n", ":", ",", "{", "*", "'"], k=4)
        )

    if depth and (depth > 2 or chance.random() < 0.6):
        return chance.choice([text(), text(), chance.randrange(-99, 99), chance.random(), True, None, {}, []])
    members = [_document(chance, depth + 1) for _ in range(chance.randint(1, 4))]
    return members if chance.random() < 0.3 else {f"{text()}{index}": member for index, member in enumerate(members)}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_any_fragment_of_a_shown_record_finds_the_record(seed: int) -> None:
    chance, decoder = random.Random(seed), PayloadDecoder()
    for _ in range(60):
        stored = json.dumps(
            _document(chance),
            ensure_ascii=chance.random() < 0.5,
            indent=chance.choice([None, 1]),
            separators=chance.choice([(",", ":"), (", ", ": ")]),
        )
        record, lines = Record(0, 0, None, stored.encode(), ()), list(json_lines(stored))
        views = stored, indented(lines), decoder.decode(stored.encode()).text, json.dumps(stored, ensure_ascii=False)
        for shown in views * 4:
            start = chance.randrange(len(shown))
            fragment = shown[start : start + chance.randint(1, 60)]
            if shown is views[-1] and "\\" not in fragment:
                continue  # half an escape of -o json, or its outer quotation mark
            search = parse_search(fragment)
            assert search is None or search(record), (fragment, stored)
        for path, line in paths_of(lines):
            if line.value[0] not in "[{" and not (
                "'" in path and re.search(r'\["[^"]*"[^]]', path)
            ):  # no path has both quotes
                search = parse_search(exact_term(path, line.value))
                assert search is not None
                assert search(record), (path, stored)


def test_a_text_is_found_however_json_escapes_it() -> None:
    spellings = (
        r"""{"url":"http://x/é😀\"\n\\"}""",
        r"""{"url":"http:\/\/x\/é😀\"\n\\"}""",
        r"""{"url":"http:\u002f\/x\u002F\u00e9\ud83d\ude00\u0022\u000a\u005c"}""",
    )
    for stored in spellings:
        record = RECORD._replace(value=stored.encode())
        for text in (*spellings, '"url": "http://x/é', 'x/é😀" \\'):
            search = parse_search(text)
            assert search is not None
            assert search(record), (text, stored)
    search = parse_search(r"a\tb")
    assert search is not None
    assert not search(RECORD._replace(value=b"a b"))


def test_binary_data_is_found_by_its_hexadecimal_digits() -> None:
    record = RECORD._replace(value=bytes.fromhex("00ff10203040"))
    searches = [parse_search(text) for text in ("ff102030", "ff 10 20 30", "1020")]
    assert [search and search(record) for search in searches] == [True, True, False]


def test_a_json_object_has_a_hint_with_field_searches_that_match():
    hint = parse_search('{"name": "Ann B", "id": 4}').hint
    assert hint.endswith('$.name=="Ann B" $.id==4')
    assert len(parse_search(hint.partition("search for ")[2]).tree.terms) == 2
    assert parse_search("[4]").hint == parse_search("Ann").hint == ""
