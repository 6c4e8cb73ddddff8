"""How the text of a search is read, and which records a search cannot examine."""

import json
import random

import pytest

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.schemas import RecordSchemas
from logctl.admin.records.search.matching import parse_search
from logctl.admin.records.search.terms import Unexamined
from logctl.admin.records.text import Undecodable
from logctl.common.errors import Unreachable, UsageError
from logctl.wire.records import Record

NOON_MS = 1_769_860_800_000  # 2026-01-31T12:00Z


def record(value, timestamp=NOON_MS):
    return Record(0, timestamp, b"k", value if isinstance(value, bytes) else json.dumps(value).encode(), ())


@pytest.mark.parametrize(
    ("text", "reading"),
    [
        ("$.country != Spain", "$.country != 'Spain'"),
        ("$.country= Spain", "$.country = 'Spain'"),
        ("$.state=failed AND $.total>100", "$.state = 'failed' and $.total > 100"),
        ("$.state!='failed'", "$.state != 'failed'"),
        ("$.city == 'New York'", '$.city == "New York"'),
        ("$.a <> 1 && $.b =~ ^x || $.c", "($.a != '1' and $.b ~ /^x/) or a field $.c"),
        ("($.a=1 or $.b~(x|y)) and not ($.c)", "($.a = '1' or $.b ~ /(x|y)/) and not a field $.c"),
        ("!($.a=1 or refund)", "not ($.a = '1' or the text 'refund')"),
        ("$.a=1 (refund or late fee)", "$.a = '1' and (the text 'refund' or the text 'late fee')"),
        ("$.a=1 and not test", "$.a = '1' and not the text 'test'"),
        ("'refund' or \"late\"", "the text 'refund' or the text 'late'"),
        ('not "a" "b"', "not the text 'a' and the text 'b'"),
        ("$.state = OR", "$.state = 'OR'"),
        ("key = a*", "key = 'a*'"),
        ("$.total > 100 refund", "$.total > 100 and the text 'refund'"),
        ("value= key=a", "value = '' and key = 'a'"),
        ("value= refund", "value = '' and the text 'refund'"),
        ("$.at <= 2026-01-31", "$.at < 2026-02-01T00:00:00Z"),
        ("$.at>2026-01-31 12:00+01:00", "$.at > 2026-01-31T11:00:00Z"),
        ("(timestamp > 2h ago) $.a", "timestamp > 2026-01-31T10:00:00Z and a field $.a"),
        ("timestamp<1769860800", "timestamp < 2026-01-31T12:00:00Z"),
        ("$.a=1 not found", "$.a = '1' and the text 'not found'"),
        ("$.a=1 salt and pepper", "$.a = '1' and the text 'salt and pepper'"),
        ("$.face=:)", "$.face = ':)'"),
    ],
)
def test_the_reading_of_operators(text, reading):
    assert parse_search(text, now_ms=NOON_MS).description == reading


@pytest.mark.parametrize(
    "text",
    [
        "not found", "terms and conditions", "to be or not to be", "f(x) (null)", "(a or b)", "can't or won't",
        "the value = 5 is wrong", "timestamp=1700000000", "'name': 'Ann'", "a) b", "or",
        '"note": "cats" or',
    ],
)  # fmt: skip
def test_prose_is_one_text(text):
    assert parse_search(text).description == f"the text '{text}'"


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("($.a=1 or $.b=2", "position 1 "),
        ("$.a=1 or $.b=2)", "position 15 "),
        ("$.a=1 or", "its end"),
        ("$.a=1 and or $.b=2", "position 11 "),
        ("$.a >", "its end"),
        ("$.a = $.b", "position 6 "),
        ("$.city != New York", "position 15 "),
        ("$.a in (1,2)", "position 5 "),
        ("$.a=>5", "position 4 "),
        ("$.a=1,$.b=2", "position 6 "),
        ("$.a='x y", "position 5 "),
        ("$.size>5m", "position 8 "),
        ("timestamp = 2026-01-31", "position 13 "),
        ("timestamp > soon", "position 13 "),
        ("(" * 500 + "$.a", "position 52 "),
    ],
)
def test_a_refusal_has_the_position(text, place):
    with pytest.raises(UsageError, match=f"cannot be read at {place}"):
        parse_search(text)


def test_every_beginning_of_a_search_is_read_or_refused_while_it_is_typed():
    text = "($.a >= 1 or not $.b = 'x') and timestamp > 2h"
    refused = []
    for end in range(len(text) + 1):
        try:
            parse_search(text[:end], is_unfinished=True)
        except UsageError:
            refused.append(text[end - 1])
    assert set(refused) <= set(".'x2")


def _random_search(chance, depth=0):
    """Return a search, and the same condition in Python."""
    if depth > 2 or chance.random() < 0.3:
        name, sign, number = chance.choice("abc"), chance.choice(["=", "!=", "<", ">=", "=="]), chance.randrange(3)
        blank, quote = chance.choice(["", " "]), chance.choice(["", "'", '"']) if sign in ("=", "!=") else ""
        return f"$.{name}{blank}{sign}{blank}{quote}{number}{quote}", f"{name} {'==' if sign == '=' else sign} {number}"
    parts = [_random_search(chance, depth + 1) for _ in range(chance.randint(1, 3))]
    text, condition = parts[0]
    for part, python in parts[1:]:
        word = chance.choice(["and", "AND", "or", "Or", ""])
        text, condition = f"{text} {word} {part}", f"{condition} {word.lower() or 'and'} {python}"
    before, blank = chance.choice(["", "not ", "!"]), chance.choice(["", " "])
    return f"{before}({blank}{text}{blank})", f"{before and 'not '}({condition})"


@pytest.mark.parametrize("seed", range(3))
def test_random_searches_select_as_the_same_conditions_in_python(seed):
    chance = random.Random(seed)
    for _ in range(100):
        text, condition = _random_search(chance)
        search = parse_search(text)
        for _ in range(5):
            fields = {name: chance.randrange(3) for name in "abc"}
            assert search(record(fields)) == eval(condition, {}, fields), (text, fields)


def test_any_text_is_read_or_refused():
    chance = random.Random(0)
    pieces = [
        *"()!\"' =<>~\\*",
        "[0]",
        " ",
        " or ",
        " and ",
        "not ",
        "$.a",
        "key",
        "timestamp",
        "re:",
        "2026-01-31",
        "x",
        "1",
    ]
    outcomes = set()
    for _ in range(3000):
        text = "".join(chance.choices(pieces, k=chance.randint(1, 8)))
        try:
            search = parse_search(text, is_unfinished=chance.random() < 0.5)
            outcomes.add(search and search(record({"a": NOON_MS})))
        except UsageError:
            outcomes.add("refused")
    assert outcomes == {None, True, False, "refused"}


@pytest.mark.parametrize(
    "stored",
    ["2026-01-31T12:00:00Z", "2026-01-31 13:00:00+01:00", "2026-01-31T12:00:00.000000001", str(NOON_MS),
     NOON_MS // 1000, NOON_MS, NOON_MS * 1000, NOON_MS * 1_000_000],
)  # fmt: skip
def test_a_time_is_compared_in_any_spelling(stored):
    texts = "$.at>2026-01-31T11:59Z", "$.at>2026-01-31T12:01Z", "$.at<=2026-01-31", "$.at>2026-01-31"
    assert [parse_search(text)(record({"at": stored})) for text in texts] == [True, False, True, False]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("$.a=1", b"\x00\x00\x00\x00\x01\x02"),
        ("not $.a=1", b'{"a": 1'),
        ("$.a=1 or key=other", b"\xff"),
        ("refund", Undecodable.of(b"\x01", "too short")),
        ("$.at>2026-01-31", b'{"at": "31/01/2026"}'),
    ],
)
def test_an_unreadable_record_is_neither_a_match_nor_a_miss(text, value):
    with pytest.raises(Unexamined):
        parse_search(text)(record(value))


def test_other_terms_decide_about_an_unreadable_record_and_plain_text_has_no_fields():
    texts = "$.a=1 or key=k", "$.a=1 and key=other"
    assert [parse_search(text)(record(b"\xff")) for text in texts] == [True, False]
    assert parse_search("!$.a=1")(record(b"a line of a log"))


@pytest.mark.parametrize("text", ["$.country=DE", "!$.country=DE", "Germany", "re:DE$"])
def test_a_registry_that_does_not_answer_is_an_error(text, monkeypatch):
    def refuse(*_):
        raise Unreachable("the registry does not answer")

    monkeypatch.setattr(RecordSchemas, "has_registry", True)
    monkeypatch.setattr(RecordSchemas, "_ask", refuse)
    with pytest.raises(Unreachable):
        parse_search(text, PayloadDecoder(RecordSchemas()))(record(b"\x00\x00\x00\x00\x01\x04FR!"))


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("country = Spain", "$.country=Spain"),
        ('.name == "Bob Lee"', '$.name=="Bob Lee"'),
        ("refund or late", '"refund" or "late"'),
        ("header:d=2026-01-31", "header:d=2026-01-31*"),
    ],
)
def test_a_hint_gives_the_search_that_was_probably_meant(text, meant):
    assert parse_search(text).hint.endswith(meant)


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("!$.a=1", "not $.a=1"),
        ("!re:a+", "not re:a+"),
        ("(not late or $.a=1)", "not 'late' or $.a=1"),
        ("late or $.a=1", "'late' or $.a=1"),
        ("$.a= or $.b=1", "$.a='' or $.b=1"),
        ("$.a= $.b=1", "$.a='' and $.b=1"),
        ("value= late", "value='' and 'late'"),
        ("$.a=1 and key = k", "$.a=1 and key=k"),
        ("$.a=1 key = k", "$.a=1 and key=k"),
        ("late $.a = 1", "'late' and $.a=1"),
        ("late key=k", "'late' and key=k"),
        ("$.a = 'x' late", "$.a=x and 'late'"),
        ("$.a = 1 late", "$.a=1 and 'late'"),
        ("$.a=x like", "$.a=x and 'like'"),
        ("$.a late", "$.a and 'late'"),
        ('$.a~"x', "$.a~'\"x'"),
        ("$.a > now", "$.a > 2026-01-31T12:00Z"),
        ("$.a > 2h ago", "$.a > 2026-01-31T10:00Z"),
        ("$.a >= 2026-01-31", "$.a >= 2026-01-31T00:00Z"),
        ("a cut tex…", "a cut tex"),
    ],
)
def test_two_spellings_of_a_search_are_read_alike(text, meant):
    first, second = (parse_search(one, PayloadDecoder(), now_ms=NOON_MS).description for one in (text, meant))
    assert first == second


@pytest.mark.parametrize("text", ["$.a>", "$.a==", "$.a~", "timestamp = 2026-01-31"])
def test_a_comparison_that_could_only_mislead_is_refused(text):
    with pytest.raises(UsageError):
        parse_search(text, PayloadDecoder())


def test_a_full_time_is_not_its_whole_day():
    search = parse_search("$.at=2026-01-31T12:00Z", PayloadDecoder())
    assert [search(record({"at": time_ms})) for time_ms in (NOON_MS, NOON_MS + 1)] == [True, False]
