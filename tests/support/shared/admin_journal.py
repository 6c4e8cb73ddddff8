"""Helpers of the files test_journal.py in unit/admin/changes and integration/admin/changes."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fakes import fake_resources

from logctl.admin.journal.journal import Journal


@pytest.fixture
def journal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Journal:
    fake_resources.wall(monkeypatch, "a", "b")
    return Journal(tmp_path / "logctl")
