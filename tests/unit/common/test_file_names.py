"""The names that Windows reserves for devices."""

from types import SimpleNamespace

import pytest

from logctl.common.system import paths


@pytest.mark.parametrize(
    ("name", "is_valid"), [("CONIN$", False), ("conout$.avsc", False), ("COM¹", False), ("conin", True)]
)
def test_a_device_of_windows_is_no_file_name(monkeypatch, name, is_valid):
    monkeypatch.setattr(paths, "sys", SimpleNamespace(platform="win32"))
    assert paths.is_file_name(name) is is_valid
