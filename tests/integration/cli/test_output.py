"""The width of listings on a terminal and in a pipe."""

from __future__ import annotations

import os
import pty
import subprocess
from typing import Any

from support.fixtures.cli import command, environment


def test_a_terminal_gets_lines_that_fit_and_a_pipe_gets_them_whole(bootstrap: str) -> None:
    name = "a-topic-with-a-name-so-long-that-no-narrow-terminal-can-hold-it-" + "x" * 60
    env: dict[str, Any] = environment(bootstrap)
    subprocess.run(command("topic", "create", name), env=env, check=True, capture_output=True, timeout=60)
    listing = command("topic", "list", "a-topic-with*", "-o", "wide")
    piped = subprocess.run(listing, env=env, check=True, capture_output=True, text=True, timeout=60).stdout
    assert name in piped
    parent, child = pty.openpty()
    os.set_blocking(parent, True)
    subprocess.run(["stty", "cols", "70"], stdin=child, check=True, timeout=60)
    shown = subprocess.run(listing, env=env, stdout=child, stderr=subprocess.PIPE, check=True, timeout=60)
    os.close(child)
    assert not shown.stderr
    text = os.read(parent, 65536).decode().splitlines()
    os.close(parent)
    assert max(len(line) for line in text) <= 70
    assert "…" in text[1]


def test_a_new_mute_is_printed_in_the_requested_format(logctl, name) -> None:
    cause = f"group-stopped group {name}"
    assert logctl("cluster", "mute", cause, "-o", "name").out == f"{cause}\n"
