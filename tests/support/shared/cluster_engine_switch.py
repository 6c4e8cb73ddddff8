"""Helpers of the files test_engine_switch.py in integration/engine/cluster and interop/engine/cluster."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clients.traffic import PATIENCE_S
from support.clusters.data_folder import DataFolder, data_folder


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[DataFolder]:
    with data_folder(tmp_path / "data") as folder:
        yield folder


def switch(folder: DataFolder, *words: object, code: int = 0, **env: str) -> str:
    command = "node", "switch-engine", *words, "-y", "--timeout", f"{PATIENCE_S}s", *folder.target
    return folder.manage(*command, code=code, **env)
