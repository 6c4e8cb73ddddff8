"""Helpers of the files test_connect_plugins.py in unit/services/connect and interop/services/connect."""

from __future__ import annotations

import io
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest


def zipped(files: Mapping[str, bytes]) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)
    return buffer.getvalue()


JAR = zipped({"META-INF/services/org.apache.kafka.connect.sink.SinkConnector": b"# licence\nacme.SinkConnector\n"})


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("LOGCTL_CONNECT_PLUGINS", str(tmp_path / "plugins"))
    monkeypatch.chdir(tmp_path)
    return tmp_path / "plugins"
