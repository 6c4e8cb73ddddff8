"""Fixed results in place of the functions by which a module reads and changes a cluster."""

from types import SimpleNamespace
from unittest.mock import Mock

from support.sessions import session_of

from logctl.client.admin.configs import Config, Layer
from logctl.client.deadline import Deadline


def fix_results(monkeypatch, owner, **results):
    """Let each named function of `owner` return its result. Return the mocks, as attributes."""
    mocks = {name: Mock(return_value=result) for name, result in results.items()}
    for name, mock in mocks.items():
        monkeypatch.setattr(owner, name, mock)
    return SimpleNamespace(**mocks)


def offline_session(timeout_s=30, **cluster):
    """Return a session whose cluster is a mock with these attributes."""
    return session_of(Mock(**cluster), Deadline(timeout_s))


def setting(name, own=None, default=None):
    """Return a setting as a broker describes it."""
    layers = (*([Layer(name, own, "topic")] if own else []), Layer(name, default, "default"))
    return Config(name, own or default, layers[0].source, bool(own), False, False, "unknown", None, layers)
