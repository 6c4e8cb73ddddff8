"""Standard streams that are closed, full or left by their reader, as shells and service managers hand them over."""

from __future__ import annotations

import subprocess

import pytest
from support.fixtures.cli import Logctl, command, environment

NO_SPACE = "error: the output could not be written: No space left on device"


def shell(bootstrap: str, redirection: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """The command as bash runs it with `redirection` behind it."""
    script = f'"$@" {redirection}'
    return subprocess.run(
        ["bash", "-c", script, "bash", *command(*arguments)],
        env=environment(bootstrap), capture_output=True, text=True, timeout=60, check=False,
    )  # fmt: skip


@pytest.mark.parametrize("redirection", ["<&-", ">&-", "2>&-", "<&- >&- 2>&-", "2>/dev/full", "2> >(exec true)"])
def test_a_change_is_made_whatever_becomes_of_its_messages(
    logctl: Logctl, bootstrap: str, name: str, redirection: str
) -> None:
    done = shell(bootstrap, redirection, "topic", "create", name)
    assert done.returncode == 0, done.stderr
    assert logctl("topic", "describe", name).code == 0


@pytest.mark.parametrize("arguments", [("topic", "list"), ("--help",), ("--version",), ("__complete", "topic", "")])
def test_a_full_disk_is_a_sentence(bootstrap: str, arguments: tuple[str, ...]) -> None:
    done = shell(bootstrap, ">/dev/full", *arguments)
    assert done.returncode == 1
    assert done.stderr.startswith(NO_SPACE)
    assert "Traceback" not in done.stderr
    assert "report" not in done.stderr


def test_a_change_is_reported_on_stderr_before_its_report_is_lost(bootstrap: str, name: str) -> None:
    done = shell(bootstrap, ">/dev/full", "topic", "create", name, "-o", "json")
    assert done.returncode == 1
    assert done.stderr.startswith(f"created topic {name}")
    assert NO_SPACE in done.stderr


@pytest.mark.parametrize("arguments", [("topic", "list"), ("--help",), ("--version",)])
def test_a_reader_that_has_gone_is_no_failure(bootstrap: str, arguments: tuple[str, ...]) -> None:
    done = shell(bootstrap, "> >(exec true)", *arguments)
    assert (done.returncode, done.stderr) == (0, "")
