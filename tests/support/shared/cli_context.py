"""Helpers of the files test_context.py in unit/cli and integration/cli."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.admin.contexts.contexts import Context, update_contexts


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "data"))
    for name in ("LOGCTL_BOOTSTRAP_SERVER", "LOGCTL_CONTEXT"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def cluster() -> Iterator[ScriptedCluster]:
    with ScriptedCluster(1, 2, topics={"orders": [1]}) as scripted:
        yield scripted


def keep(*contexts: Context, current: str | None = None) -> None:
    update_contexts(lambda saved: saved._replace(current=current, contexts={one.name: one for one in contexts}))
