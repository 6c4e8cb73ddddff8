"""Helpers of the files test_up_tier.py in unit/tier and integration/tier."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.command_runner import CommandResult, run_command

Up = Callable[..., CommandResult]


@pytest.fixture
def up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Up]:
    monkeypatch.chdir(tmp_path)
    yield lambda *options: run_command("up", "--data", "data", "--detach", "--port", "0", *options)
    run_command("down", "--data", str(tmp_path / "data"))
