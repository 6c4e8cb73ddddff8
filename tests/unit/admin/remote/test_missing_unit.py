"""The advice for a machine on which systemd does not know the node's unit."""

from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import services
from logctl.admin.remote.events import RemoteDone
from logctl.common.errors import OperationFailed


def test_a_missing_unit_needs_an_installation_or_another_name(monkeypatch):
    fix_results(monkeypatch, services, last_event=RemoteDone("k1", 0, b"LoadState=not-found\nMainPID=0\n", b"", False))
    with pytest.raises(OperationFailed) as raised:
        services.service_run(Mock(), RemoteHost("k1", "k1"))
    assert commands_in(raised.value.hint) == ["node install k1 --executable FILE"]
    assert "`service`" in raised.value.hint
