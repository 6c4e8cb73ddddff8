"""The edges of a command: exit codes, surprises, readers that go away, terminal tricks, and what help teaches."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from types import ModuleType
from typing import Any

import pytest
import typer

from logctl.admin.listings.text import neutral, neutral_json, neutral_text
from logctl.cli import main
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.common import errors
from logctl.common.durations import parse_duration_s, parse_timeout_s

# -- exit codes --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("kind", "code"),
    [
        (errors.OperationFailed, 1),
        (errors.UsageError, 2),
        (errors.Declined, 5),
        (errors.DeadlineExceeded, 6),
        (errors.Unreachable, 7),
        (errors.AccessDenied, 8),
        (errors.StalePlan, 9),
    ],
)
def test_every_kind_of_failure_has_its_code(kind: type[errors.LogctlError], code: int) -> None:
    assert exit_code_for(kind("x")) == code
    special = type("Special", (kind,), {})
    assert exit_code_for(special("x")) == code, "a special case has the code of its kind"


def test_a_partial_failure_has_its_code_and_the_rest_is_a_refusal() -> None:
    assert exit_code_for(errors.PartialFailure("x", [])) == Exit.PARTIAL
    assert exit_code_for(errors.LogctlError("x")) == Exit.REFUSED


# -- surprises ---------------------------------------------------------------------------------------------------------


@pytest.fixture
def command_that() -> Iterator[Any]:
    """`command_that(failure)` makes a command `surprise` that ends with it."""
    module = ModuleType("surprise")

    def install(failure: BaseException) -> None:
        def surprise() -> None:
            print("some output")
            raise failure

        module.register = lambda app: app.command("surprise")(surprise)  # type: ignore[attr-defined]

    sys.modules["surprise"] = module
    main.COMMANDS["surprise"] = "surprise"
    yield install
    del sys.modules["surprise"], main.COMMANDS["surprise"]


def test_an_unexpected_failure_is_one_line_with_a_hint(
    command_that: Any, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("LOGCTL_DEBUG", raising=False)
    command_that(ZeroDivisionError("by zero"))
    assert main.main(["surprise"]) == 1
    said = capsys.readouterr()
    assert said.out == "some output\n"
    assert said.err == (
        "error: unexpected internal error: ZeroDivisionError: by zero\n"
        "hint: repeat the command with LOGCTL_DEBUG=1, and report the traceback as a bug\n"
    )
    monkeypatch.setenv("LOGCTL_DEBUG", "1")
    with pytest.raises(ZeroDivisionError):
        main.main(["surprise"])


@pytest.mark.parametrize(
    ("failure", "code", "said"),
    [
        (errors.Unreachable("gone", "look"), 7, "error: gone\nhint: look\n"),
        (errors.PartialFailure("2 failed", ["a: no", "b: \x1b[2J"]), 4, "error: 2 failed\n  a: no\n  b: \\x1b[2J\n"),
        (KeyboardInterrupt(), 130, ""),
        (typer.Exit(3), 3, ""),
    ],
)
def test_a_failure_is_a_message_and_a_code(
    command_that: Any, capsys: pytest.CaptureFixture[str], failure: BaseException, code: int, said: str
) -> None:
    command_that(failure)
    assert main.main(["surprise"]) == code
    assert capsys.readouterr().err == said


# -- terminal tricks ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("plain", "plain"),
        ("grün 中文 🙂", "grün 中文 🙂"),
        ("\x1b]0;owned\x07", "\\x1b]0;owned\\x07"),
        ("a\nb\tc\r", "a\\x0ab\\x09c\\x0d"),
        ("\x7f\x9b2J", "\\x7f\\x9b2J"),
        ("user\u202etxt.exe", "user\\u202etxt.exe"),
        ("lone \udc80", "lone \\udc80"),
    ],
)
def test_control_characters_are_spelt_out(text: str, shown: str) -> None:
    assert neutral(text) == shown


def test_lines_of_text_keep_their_ends_and_json_stays_json() -> None:
    assert neutral_text("a\tb\n\x1b[2J\n") == "a\tb\n\\x1b[2J\n"
    assert neutral_json('"\x9b2J grün \u202e"') == '"\\u009b2J grün \\u202e"'


# -- asking ------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "seconds"), [("30", 30), ("1.5s", 1.5), ("500ms", 0.5), ("2m", 120), ("1h", 3600), (" 3 ", 3)]
)
def test_durations(text: str, seconds: float) -> None:
    assert parse_duration_s(text) == pytest.approx(seconds)


@pytest.mark.parametrize("text", ["", "0", "-1", "1y", "1e3", "inf", "1 s s"])
def test_what_is_no_duration_is_refused(text: str) -> None:
    with pytest.raises(errors.UsageError):
        parse_duration_s(text)


@pytest.mark.parametrize(("text", "seconds"), [("600", 600), ("5000s", 5000), ("5000ms", 5), ("20m", 1200)])
def test_timeouts(text: str, seconds: float) -> None:
    assert parse_timeout_s(text) == pytest.approx(seconds)


def test_a_long_timeout_needs_its_unit() -> None:
    with pytest.raises(errors.UsageError) as refused:
        parse_timeout_s("5000")
    assert refused.value.hint == "write --timeout 5000ms or --timeout 5000s"


# -- help --------------------------------------------------------------------------------------------------------------


def commands() -> Iterator[tuple[str, Any]]:
    """The commands of the app with the words that call them."""
    root: Any = typer.main.get_command(main.whole())
    for first, found in root.commands.items():
        if hasattr(found, "commands"):
            yield from ((f"{first} {second}", one) for second, one in found.commands.items())
        else:
            yield first, found


ALL = {words: found for words, found in commands() if words.split()[0] in ("topic", "record")}


@pytest.mark.parametrize("words", ALL)
def test_the_help_of_a_command_teaches_by_an_example(words: str) -> None:
    text = " ".join((ALL[words].help or "").split())
    assert f"logctl {words.replace(' ls', ' list')}" in text, "no example"
    assert re.search(r"Examples?\b[^:]*:", text)
