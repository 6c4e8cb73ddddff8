"""Subscription patterns: what RE2 accepts, what it refuses, and that no pattern is slow."""

from __future__ import annotations

import re
import sys
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.own_output import own_output

from logctl.engine.broker.groups.regex import InvalidPattern, matching


def matches(pattern: str, name: str) -> bool:
    return bool(matching(pattern, [name], lambda: 0))


@pytest.mark.parametrize(
    ("pattern", "yes", "no"),
    [
        ("orders", ["orders"], ["orders2", "my-orders", ""]),
        ("orders.*", ["orders", "orders.eu"], ["order"]),
        ("^a|b$", ["a", "b"], ["ab"]),
        ("(eu|us)-[a-c]{2,3}", ["eu-ab", "us-abc"], ["eu-a", "eu-abcd"]),
        (r"\d+\.\w*", ["1.", "12.x_y"], [".", "a.1"]),
        (r"[^\d]+", ["abc.-_"], ["a1"]),
        (r"[[:upper:]][[:^upper:]]*", ["Ab"], ["AB", "ab"]),
        (r"\p{Lu}\pN", ["A1"], ["a1", "AA"]),
        (r"(?i)log\.X", ["LOG.x"], ["logx"]),
        (r"a(?i:b)c", ["aBc"], ["ABc"]),
        (r"(?P<name>a+?)(?:b)", ["aab"], ["b"]),
        (r"\Qa.b\E+", ["a.bb"], ["axb"]),
        (r"a\b.*", ["a", "a-b"], ["ab"]),
        (r"\x61\x{62}", ["ab"], ["a"]),
        ("[a-]x", ["ax", "-x"], ["bx"]),
        ("", [""], ["a"]),
        ("a{,2}", [], ["aa"]),
        (r"[\pL\pN._-]{1,249}", ["orders-1"], ["a b"]),
        (r"\p{Greek}.", ["λé", "λ\n"], ["ab", "λ"]),
        (r"[^\x{100}]é?", ["a", "aé"], ["\u0100"]),
        ("(?P<1>a)", ["a"], ["b"]),
        ("(" * 200 + ")" * 200, [""], ["a"]),
    ],
)
def test_patterns_match_whole_names(pattern, yes, no):
    assert matching(pattern, yes + no, lambda: 0) == set(yes)


@pytest.mark.parametrize(
    "pattern",
    [
        *["(", "a)", "[a", "*a", "a**", r"(a)\1", "(?=a)", "(?<!a)", "a{1001}", "a{3,2}", r"\p{Nothing}", "(?z)"],
        *["[b-a]", "\\", "(((a{100}){100}){100})", "[[:nothing:]]", r"\x{zz}", "(?P<->a)"],
        *["a{1000}" * 100, r"\pL" * 1001, "(?:)" * 10_000],
    ],
    ids=lambda pattern: pattern[:30],
)
def test_what_is_no_pattern_is_refused_in_a_sentence(pattern, capfd):
    with pytest.raises(InvalidPattern, match=r"\w+ "):
        matches(pattern, "a")
    assert own_output(capfd) == ("", "")


def test_a_broker_without_re2_names_the_package(monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)
    with pytest.raises(InvalidPattern, match="google-re2"):
        matches("a", "a")


@pytest.mark.slow
def test_no_pattern_makes_the_coordinator_slow():
    assert not matches("(a+)+(a|a)*b?(.*.*.*)*x", "a" * 249)
    assert matches("((a?){50}){20}", "a" * 249)
    assert matches("(?si)[" + r"\PL" * 1000 + "]", "1")


def test_a_large_pattern_is_refused_for_many_names_only_when_it_is_slow():
    names = [f"{number:0249}" for number in range(100)]
    large, slow_clock = "a{1000}" * 10, count(step=100).__next__
    assert not matching(large, names, lambda: 0)
    assert len(matching("0.*", names, slow_clock)) == 100
    with pytest.raises(InvalidPattern, match="too expensive"):
        matching(large, names, slow_clock)


def test_a_large_pattern_is_not_tried_on_a_long_name():
    with pytest.raises(InvalidPattern, match="too expensive"):
        matches("a{1000}" * 10, "b" * 30_000)


atoms = st.sampled_from(["a", "b", ".", "[ab]", "[^a]", r"\w", "(a|bc)", "(?:ab)"])
patterns = st.lists(st.tuples(atoms, st.sampled_from(["", "*", "+", "?", "{1,2}"])).map("".join)).map("".join)


@pytest.mark.slow
@given(patterns, st.text("abc-", max_size=6))
def test_it_agrees_with_pythons_own_where_both_understand(pattern, name):
    assert matches(pattern, name) == bool(re.fullmatch(pattern, name))


def test_several_names_at_once():
    names = ["a1", "b", "a2"]
    assert [matching(pattern, names, lambda: 0) for pattern in ("a.*", "zz")] == [{"a1", "a2"}, set()]
