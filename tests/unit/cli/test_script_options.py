"""Options of Apache's scripts, read as joptsimple reads them."""

from __future__ import annotations

import pytest

from logctl.cli.apache.options import GivenOptions, Misused, parse, table_of

TABLE = table_of(
    """
--topic <String>            A name.
--partitions <Integer>      How many.
--shift-by <Long>           How far.
--state [String]            The state.
--list                      List them.
--bootstrap-server <String> Where.
"""
)


def given(*words: str) -> GivenOptions:
    return parse(TABLE, words)


def test_a_value_follows_or_stands_behind_an_equals_sign() -> None:
    assert given("--topic", "a").text("topic") == given("--topic=a").text("topic") == given("-topic", "a").text("topic")


def test_a_value_may_look_like_an_option() -> None:
    found = given("--topic", "--list", "--shift-by", "-1")
    assert (found.text("topic"), found.number("shift-by"), "list" in found) == ("--list", -1, False)


def test_an_optional_value_is_no_option() -> None:
    assert given("--state", "--list").text("state") is None
    assert given("--state", "empty").text("state") == "empty"


def test_an_option_that_is_given_twice_is_refused_when_one_value_is_asked_for() -> None:
    found = given("--topic", "a", "--topic", "b")
    assert found.texts("topic") == ["a", "b"]
    with pytest.raises(Misused, match="Found multiple arguments for option topic, but you asked for only one"):
        found.text("topic")


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["--topics", "a"], "topics is not a recognized option"),
        (["--li"], "li is not a recognized option"),
        (["--topic"], "Option topic requires an argument"),
    ],
)
def test_what_cannot_be_read_is_refused(words: list[str], said: str) -> None:
    with pytest.raises(Misused, match=said):
        given(*words)


@pytest.mark.parametrize("text", ["x", "", "1.5", "2147483648"])
def test_a_wrong_number_is_refused(text: str) -> None:
    with pytest.raises(Misused, match=f"Cannot parse argument '{text}' of option partitions"):
        given("--partitions", text).number("partitions")


def test_removed_options_have_a_meaning() -> None:
    found = given("--broker-list", "b:9092", "--offsets", "1", "--new-consumer", "rest")
    assert (found.text("bootstrap-server"), found.plain) == ("b:9092", ("rest",))


def test_zookeeper_points_to_the_option_that_replaces_it() -> None:
    with pytest.raises(Misused) as refused:
        given("--zookeeper", "localhost:2181")
    assert "--bootstrap-server" in refused.value.hint


def test_words_behind_two_dashes_are_no_options() -> None:
    assert given("--", "--list").plain == ("--list",)
