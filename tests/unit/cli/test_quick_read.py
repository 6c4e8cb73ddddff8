"""A read that is parsed without Typer gets the same values as with Typer."""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from logctl.admin.catalogue.read_registry import RegisteredRead, reads
from logctl.cli.main import main
from logctl.cli.shell import reads as shell_reads
from logctl.cli.shell.quick_read import quick_read
from logctl.common.errors import Unreachable

FLAGS = (
    "-b a:1", "--bootstrap-server b:2", "-C prod", "--context test", "--command-config file", "--timeout 2s", "-o json",
    "--output csv", "--columns name", "--sort -name", "--no-headers",
)  # fmt: skip


@pytest.fixture
def seen(monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """Collects the layout, the cluster and the arguments of each read, which then fails without a request."""
    values: list[Any] = []

    @contextmanager
    def connected(*target_and_timeout: Any) -> Iterator[None]:
        values.append(target_and_timeout)
        yield None

    def function_of(name: str) -> Any:
        def function(session: None, **arguments: Any) -> None:
            values.append((name, arguments))
            raise Unreachable("nobody is there")

        return function

    layout_of = shell_reads.layout_of
    monkeypatch.setattr(shell_reads, "layout_of", lambda common: values.append(repr(layout_of(common))))
    monkeypatch.setattr("logctl.cli.shell.session.connected", connected)
    for read in reads():
        assert read.fields is not None  # cached, while the function has its signature
        monkeypatch.setattr(read, "_function", function_of(read.name))
    return values


def command_lines(read: RegisteredRead, chance: random.Random) -> Iterator[list[str]]:
    for names in ([], ["orders"], ["orders", "pay*"]):
        parts = [*chance.sample(FLAGS, chance.randrange(5)), *names]
        yield [*read.name.split(), *" ".join(chance.sample(parts, len(parts))).split()]


def test_both_parsers_give_a_read_the_same_values(seen: list[Any], monkeypatch: pytest.MonkeyPatch) -> None:
    chance, compared = random.Random(7), set()
    for read in reads():
        for words in command_lines(read, chance):
            monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", chance.choice(["", "variable:1"]))
            monkeypatch.setenv("LOGCTL_CONTEXT", chance.choice(["", "variable"]))
            if (code := quick_read(words)) is not None:
                quick = code, seen.copy()
                seen.clear()
                assert (main(words), seen) == quick, words
                seen.clear()
                compared.add(read.name)
    assert compared >= {"topic list", "topic describe", "group lag", "cluster health", "acl list"}


@pytest.mark.parametrize(
    "line",
    [
        "topic list --help",
        "topic list --usage",
        "topic list -o xml",
        "topic list -b",
        "topic list -- -orders",
        "topic lst",
        "topic delete orders",
        "cluster describe orders",
        "schema list",
    ],
)
def test_anything_else_is_left_to_typer(line: str, seen: list[Any]) -> None:
    assert (quick_read(line.split()), seen) == (None, [])
