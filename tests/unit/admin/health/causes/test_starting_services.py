"""A service gets some time to start before health warns of it."""

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fixtures.cli import run_in_process

from logctl.client.deadline import now_ms
from logctl.local.services import LocalService


@pytest.mark.parametrize(("age_ms", "code"), [(0, 0), (600_000, 1)])
def test_a_starting_service_is_a_warning_only_once_it_is_late(monkeypatch, age_ms, code):
    service = LocalService("registry", "registry", pid=1, cluster_id="scripted", started_ms=now_ms() - age_ms)
    for module in ("logctl.admin.contexts.local_services", "logctl.local.services"):
        monkeypatch.setattr(f"{module}.all_services", lambda: [service])
    with ScriptedCluster(1) as scripted:
        done = run_in_process("cluster", "health", "registry", bootstrap=scripted.bootstrap)
    assert (done.code, "is starting" in done.out) == (code, True)
