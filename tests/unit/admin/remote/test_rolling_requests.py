"""Options that a rolling operation refuses for machines, and the check of a replaced program."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import programs
from logctl.admin.remote.node_files import EngineFlags
from logctl.admin.remote.programs import NodeProgram
from logctl.admin.remote.rolling_requests import EngineSwitch, RollingRestart
from logctl.common.errors import OperationFailed, UsageError

MACHINES = SimpleNamespace(is_remote=lambda session: True)
WANTED = NodeProgram("digest", EngineFlags("apache"))


@pytest.mark.parametrize(
    "request_", [RollingRestart(MACHINES, edits={"num.partitions": "3"}), EngineSwitch(MACHINES, "apache", heap="2g")]
)
def test_settings_and_a_heap_are_refused_for_machines(request_):
    with pytest.raises(UsageError):
        request_.resolve(None)


@pytest.mark.parametrize(("engine", "heap"), [("logctl", "2g"), ("apache", "large")])
def test_a_heap_needs_a_size_and_apache_kafka(engine, heap):
    EngineSwitch(MACHINES, "apache", heap="2g").check()
    with pytest.raises(UsageError):
        EngineSwitch(MACHINES, engine, heap=heap).check()


@pytest.mark.parametrize(
    ("program", "is_running", "fails"),
    [(WANTED, True, False), (WANTED, False, True), (WANTED._replace(flags=EngineFlags("logctl")), True, True)],
)
def test_a_restarted_node_must_run_the_planned_program(monkeypatch, program, is_running, fails):
    installed = SimpleNamespace(program=program, is_running=is_running, machine=SimpleNamespace(builds={}))
    fix_results(monkeypatch, programs, installation_of=installed)
    service = programs._ReplacedService(None, RemoteHost("k1", "k1"), {"program": WANTED.state()}, None)
    with pytest.raises(OperationFailed) if fails else nullcontext():
        service.verify()
