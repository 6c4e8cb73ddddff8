"""Shell patterns: matching, the findings about what an operator wrote, and the spelling of regular expressions."""

import itertools
import random
import re

import pytest

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import (
    matches,
    matches_either_reading,
    matching,
    pattern_findings,
    refuse_regexes,
    regex_hint,
    report_patterns,
    require_matches,
    text_matcher,
)
from logctl.common.regex_spelling import looks_like_regex, shell_spelling

NAMES = ("orders", "orders.eu", "orders-v2", "pii.cards")
SPELLINGS = {
    ".*": ["*"],
    ".+": ["?*"],
    ".*cards": ["*cards"],
    "orders-.*": ["orders-*"],
    "^a": ["a*"],
    "a$": ["*a"],
    "^a$": ["a"],
    "a|b": ["a", "b"],
    "x-(a|b)": ["x-a", "x-b"],
    r"pii\.cards": ["pii.cards"],
    r"pii\..*": ["pii[.]*"],
    "a{2}": ["aa"],
    r"v\d{1,2}": ["v[0-9]", "v[0-9][0-9]"],
    "[^_].*": ["[!_]*"],
    "a.b, c*,d.*": ["a.b", "c*", "d*"],
    r"v\d+": None,
    "[0-9]+": None,
    "(?!a).*": None,
    "(a|b": None,
}


@pytest.mark.parametrize(("expression", "spelling"), SPELLINGS.items())
def test_a_regular_expression_is_refused_with_its_shell_spelling(expression, spelling):
    assert shell_spelling(expression) == spelling
    with pytest.raises(UsageError) as refused:
        refuse_regexes(["orders", expression], "--exclude", NAMES)
    assert f"--exclude {expression}" in refused.value.message
    assert re.findall("'(.*?)'", refused.value.hint) == (spelling or [])


@pytest.mark.parametrize(
    "text", ["orders.*", "*.eu.*", "v[0-9]*", "[!_]*", "[.]*", "a[|]b", "CN=a,OU=b", r"CORP\dave", "app (eu)", "c++"]
)
def test_shell_patterns_and_odd_names_are_no_regular_expressions(text):
    assert not looks_like_regex(text)


@pytest.mark.parametrize("name", [*SPELLINGS, "a[1]", "[", "a[z-a]"])
def test_an_existing_name_means_itself(name):
    assert matches(name, [name])
    assert text_matcher(name)(name)
    assert pattern_findings([name], [*NAMES, name], "group") == []


def test_a_leading_dot_is_literal_where_a_name_starts_with_one():
    [finding] = pattern_findings([".*cards"], [".old-cards", "pii.cards"], "topic")
    assert finding.is_ambiguous
    assert not finding.is_regex
    assert "pii.cards" in finding.message


def test_two_readings_are_reported_only_where_they_select_different_names():
    assert pattern_findings(["orders.*"], ["orders.eu", "pii.cards"], "topic") == []
    assert pattern_findings(["orders[.]*", "orders*"], NAMES, "topic") == []
    [finding] = pattern_findings(["orders.*"], NAMES, "topic")
    assert not finding.is_unmatched
    assert finding.message.endswith("orders, orders-v2")
    assert re.findall("'(.*?)'", finding.hint) == ["orders*", "orders[.]*"]
    assert matches_either_reading("orders-v2", ["orders.*"])
    assert not matches("orders-v2", ["orders.*"])


def test_each_pattern_without_a_match_is_reported_or_refused():
    warnings = []
    report_patterns(["orders*", "bills*", "missing", "*"], NAMES, "topic", warnings.append)
    assert warnings == ["no topic matches bills*"]
    with pytest.raises(OperationFailed, match="bills"):
        require_matches(["orders*", "bills*"], NAMES, "topic")


@pytest.mark.parametrize("pattern", ["team|*", "User:auth0|*", "DOM\\*", r"DOM\s*", "a,*", "app(eu)*", "gone|x"])
def test_characters_that_no_topic_has_are_refused_only_for_topics(pattern):
    [finding] = pattern_findings([pattern], NAMES, "group of mirror topic")
    assert (finding.is_regex, finding.is_unmatched, bool(finding.hint)) == (False, True, True)
    assert "[*]" not in finding.hint
    for noun in ("topic", "source topic", "topic of group g"):
        assert pattern_findings([pattern], NAMES, noun)[0].is_regex


@pytest.mark.parametrize("pattern", [".*x", "app-.*", "^a*", "*a$", "x-(a|b)", r"v\d*", "a.+", r"a\.b"])
def test_a_refusal_for_names_of_any_characters_offers_the_literal_spelling(pattern):
    [finding] = pattern_findings([pattern], NAMES, "group")
    assert finding.is_regex
    literal = re.findall("'(.*?)'", finding.hint)[-1]
    assert matches(pattern.replace("*", "z"), [literal])
    assert not pattern_findings([literal], NAMES, "group")[0].hint


def test_a_shell_pattern_in_place_of_a_regular_expression_gets_a_hint():
    assert r"'.*\.eu'" in regex_hint("*.eu")
    assert "'bills-.*'" in regex_hint("bills-*")
    assert regex_hint("bills-.*") == regex_hint("v[0-9]*") == regex_hint("bills") == ""


def _expression(rng, depth=0):
    def atom():
        if depth < 2 and rng.random() < 0.2:
            return rng.choice(["(", "(?:"]) + _expression(rng, depth + 1) + ")"
        return rng.choice(["a", "1", "-", ".", ".", r"\.", r"\*", r"\|", r"\d", r"\w", "[a.]", "[^a]", r"[-\d]"])

    def piece():
        return atom() + rng.choice([""] * 8 + ["*", "+", "?", "*?", "{2}", "{0,2}", "{1,}"])

    return "|".join("".join(piece() for _ in range(rng.randint(1, 3))) for _ in range(rng.choice([1, 1, 2])))


def test_the_offered_spelling_selects_what_the_expression_selects_and_is_accepted():
    rng, spelt = random.Random(1), 0
    names = ["".join(letters) for length in range(1, 5) for letters in itertools.product("a1-.*|", repeat=length)]
    for _ in range(400):
        start, end = rng.choice([("", ""), ("", ""), ("^", "$"), ("^", ""), ("", "$")])
        expression = f"{start}({_expression(rng)}){end}" if start or end else _expression(rng)
        if (spelling := shell_spelling(expression)) is None:
            continue
        spelt += 1
        compiled = re.compile(expression)
        selects = compiled.search if start or end else compiled.fullmatch
        assert matching(names, spelling) == list(filter(selects, names)), (expression, spelling)
        assert not any(looks_like_regex(pattern) or ".*" in pattern for pattern in spelling), (expression, spelling)
    assert spelt > 100


def test_no_text_breaks_the_checks():
    rng = random.Random(2)
    for _ in range(3000):
        text = "".join(rng.choices("a1.*+?|()[]{},^$\\-!: \n", k=rng.randint(0, 8)))
        for noun in ("topic", "group"):
            assert all(finding.sentence for finding in pattern_findings([text], NAMES, noun))
