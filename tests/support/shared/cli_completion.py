"""Helpers of the files test_completion.py in unit/cli and integration/cli."""

from __future__ import annotations

from pathlib import Path

import pytest

from logctl.cli.completion import complete


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return tmp_path / "logctl"


def offered(*words: str) -> list[str]:
    return [line.split("\t")[0] for line in complete.answer(words).splitlines()]
