"""Unit tests start no process, so they must not find the developer's SSH configuration, which `ssh -G` would read."""

import pytest


@pytest.fixture(autouse=True)
def _no_ssh_config(monkeypatch):
    monkeypatch.setattr("logctl.admin.contexts.ssh_config._FILE", "/nonexistent/config")
