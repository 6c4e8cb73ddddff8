"""Every registered change is documented, and built from plain values; its command line means the same to the shell."""

from __future__ import annotations

import shlex
from typing import Any

import pytest

from logctl.admin.changes.operation import Risk
from logctl.admin.changes.registry import changes, find
from logctl.admin.topics.changes import CreateTopic, DeleteTopics
from logctl.cli.main import main
from logctl.cli.shell import change
from logctl.common.errors import UsageError

ALL = {one.name: one for one in changes()}


@pytest.mark.parametrize("name", ALL)
def test_a_change_describes_its_effect_and_arguments(name: str) -> None:
    one = ALL[name]
    assert one.summary.endswith(".")
    assert all(field.about.help.endswith(".") for field in one.fields)
    assert isinstance(one.risk, Risk)


@pytest.mark.parametrize("name", ALL)
def test_the_shell_reads_the_command_line_of_a_change_as_the_same_operation(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    parsed: list[Any] = []
    monkeypatch.setattr(change, "change", lambda session, operation, flags: parsed.append(operation))
    monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", "127.0.0.1:1")
    monkeypatch.setenv("CUSTOMER", "ann")  # the example of `compact erase-key` reads its key there
    one = ALL[name]
    assert main(shlex.split(one.command_line(one.example))[1:]) == 0
    assert parsed == [one.operation(one.example)]


def test_values_are_taken_as_shells_files_and_forms_give_them() -> None:
    made = find("topic", "create").operation({"topics": "orders", "partitions": "6", "config": ["retention.ms=5"]})
    assert made == CreateTopic("orders", 6, None, {"retention.ms": "5"})
    typed = {"topics": ["orders"], "partitions": 6, "config": {"retention.ms": 5}}
    assert find("topic", "create").operation(typed) == made


def test_a_change_is_written_as_the_shell_takes_it() -> None:
    given = {"topics": ("a b",), "partitions": 6, "config": {"cleanup.policy": "compact"}, "if_not_exists": True}
    line = "logctl topic create 'a b' --partitions 6 --config cleanup.policy=compact --if-not-exists"
    assert find("topic", "create").command_line(given) == line
    assert find("topic", "delete").command_line({"topics": "-a", "if_exists": "yes"}) == (
        "logctl topic delete --if-exists -- -a"
    )


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({}, "no topic was named"),
        ({"topics": []}, "no topic was named"),
        ({"topics": "a", "partitons": 3}, "`topic create` has no argument 'partitons'"),
        ({"topics": "a", "partitions": "many"}, "partitions: the value 'many' is not a whole number"),
        ({"topics": "a", "partitions": True}, "partitions: the value True is not a whole number"),
        ({"topics": "a", "if_not_exists": "perhaps"}, "if_not_exists: the value 'perhaps' is not true or false"),
        ({"topics": {"a": 1}}, "topics: the value {'a': 1} is not a list of strings"),
        ({"topics": "a", "config": 5}, "config: the value 5 is not a mapping of names to values"),
        ({"topics": "a", "config": ["x"]}, "--config x: a setting has the form name=value"),
        ({"topics": "a", "config": ["x=1", "x=2"]}, "--config x is given twice"),
    ],
)
def test_arguments_that_do_not_fit_are_named(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        find("topic", "create").operation(arguments)


@pytest.mark.parametrize(("noun", "suggests_unset"), [("config", True), ("connector", False)])
def test_a_setting_without_a_value_suggests_config_unset_only_for_kafka_settings(noun, suggests_unset) -> None:
    settings = next(field for field in find(noun, "set").fields if field.name == "settings")
    with pytest.raises(UsageError, match="a setting has the form name=value") as raised:
        settings.convert(["tasks.max"])
    assert ("logctl config unset" in raised.value.hint) == suggests_unset


@pytest.mark.parametrize(
    ("lifetime", "message"), [("soon", "is not a duration"), ("0s", "is too short"), ("9999999999w", "is too long")]
)
def test_a_wrong_token_lifetime_is_refused_with_its_cause(lifetime: str, message: str) -> None:
    with pytest.raises(UsageError, match=f"the delegation token period '{lifetime}' {message}"):
        find("token", "create").operation({**find("token", "create").example, "lifetime": lifetime})


def test_a_mistyped_verb_or_noun_is_answered_with_the_right_one() -> None:
    with pytest.raises(UsageError) as verb:
        find("topic", "crate")
    with pytest.raises(UsageError) as noun:
        find("topik", "create")
    assert verb.value.hint == "did you mean the subcommand `create`?"
    assert noun.value.hint == "did you mean the command group `topic`?"


def test_the_risk_is_known_before_a_plan_is_made() -> None:
    deleting = find("topic", "delete")
    assert deleting.risk is Risk.DESTRUCTIVE
    assert deleting.operation({"topics": "a"}) == DeleteTopics(("a",))


def test_arguments_and_the_option_of_apaches_tools_name_groups_together(monkeypatch: pytest.MonkeyPatch) -> None:
    parsed: list[Any] = []
    monkeypatch.setattr(change, "change", lambda session, operation, flags: parsed.append(operation))
    monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", "127.0.0.1:1")
    assert main(["group", "delete", "billing", "--group", "audit"]) == 0
    assert parsed == [find("group", "delete").operation({"groups": ["billing", "audit"]})]
