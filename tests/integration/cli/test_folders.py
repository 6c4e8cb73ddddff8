"""A user without a home folder, as in a container, or with one that cannot be written."""

from __future__ import annotations

import pwd
from typing import Any, NoReturn

import pytest
from support.command_runner import CommandResult, run_command
from support.fixtures.cli import environment


@pytest.fixture
def homeless(monkeypatch: pytest.MonkeyPatch) -> None:
    """As for a user id that has no line in /etc/passwd."""

    def unknown(number: int) -> NoReturn:
        raise KeyError(number)

    monkeypatch.setattr(pwd, "getpwuid", unknown)


def logctl(bootstrap: str | None, *arguments: str, **more: str) -> CommandResult:
    """Without HOME and without the folders that every other test sets."""
    env = environment(bootstrap, more)
    kept = {name: value for name, value in env.items() if name in more or not (name == "HOME" or "XDG_" in name)}
    return run_command(*arguments, env=kept)


@pytest.mark.usefixtures("homeless")
def test_reads_need_no_home(bootstrap: str) -> None:
    assert logctl(bootstrap, "topic", "list").code == 0
    assert logctl(None, "context", "list").code == 0
    nowhere = logctl(None, "topic", "list")
    assert nowhere.code == 2
    assert nowhere.err.startswith("error: no cluster was named, and no local node is running")


@pytest.mark.usefixtures("homeless")
@pytest.mark.parametrize(
    ("arguments", "variable"),
    [
        (("topic", "create", "homeless"), "XDG_STATE_HOME"),
        (("audit", "list"), "XDG_STATE_HOME"),
        (("context", "add", "here", "-b", "127.0.0.1:1"), "XDG_CONFIG_HOME"),
        (("node", "status"), "XDG_DATA_HOME"),
        (("up", "--detach"), "XDG_DATA_HOME"),
        (("down",), "XDG_DATA_HOME"),
    ],
)
def test_what_has_to_be_kept_names_the_variable(bootstrap: str, arguments: tuple[str, ...], variable: str) -> None:
    done = logctl(bootstrap, *arguments)
    assert done.code == 2
    assert (
        done.err == f"error: cannot determine the home folder\nhint: set HOME, or set {variable} to a writable folder\n"
    )
    assert "homeless" not in logctl(bootstrap, "topic", "list").out


@pytest.mark.parametrize(
    "arguments",
    [
        ("topic", "create", "homeless"),
        ("context", "add", "here", "-b", "127.0.0.1:1"),
        ("up", "--detach", "--port", "0"),
    ],
)
def test_a_home_that_cannot_be_written_is_named(bootstrap: str, arguments: Any) -> None:
    done = logctl(bootstrap, *arguments, HOME="/proc/nobody")
    assert done.code in (1, 2, 5)
    assert "/proc/nobody" in done.err
    assert "no such file or directory" in done.err.lower()
    assert "unexpected internal error" not in done.err
