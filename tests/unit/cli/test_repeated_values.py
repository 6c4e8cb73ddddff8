"""Which repeated options are refused, and which values a warning may show."""

from types import SimpleNamespace

import pytest

from logctl.cli.shell import repeats
from logctl.common.errors import UsageError


def option(flag, metavar, name="name"):
    return SimpleNamespace(name=name, opts=[flag], secondary_opts=[], metavar=metavar, multiple=False)


@pytest.mark.parametrize(
    "selection", [option("--key", "TEXT"), option("--only", "TOPIC"), option("--name", "TEXT", "name_also")]
)
def test_two_different_selections_are_refused(selection):
    with pytest.raises(UsageError):
        repeats._value_of(selection, ["a", "b"])


@pytest.mark.parametrize(
    ("metavar", "last", "is_shown"),
    [("HOST:PORT,...", "b:1", True), ("SOURCE", "secret", False), ("STORE", "s3://user:secret@b", False)],
)
def test_the_last_value_counts_and_is_shown_unless_it_may_hold_a_secret(monkeypatch, metavar, last, is_shown):
    monkeypatch.setattr(repeats, "warn", (warnings := []).append)
    assert repeats._value_of(option("--any", metavar), ["first", last]) == last
    assert [last in warning for warning in warnings] == [is_shown]
