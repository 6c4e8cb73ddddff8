"""The step of `node stop` checks the live cluster again before it stops a machine's unit."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.remote import stopping
from logctl.client.deadline import Deadline
from logctl.common.errors import Declined, OperationFailed

STOP = {"node": "a", "node_id": 2, "blocking": False}


class Machine:
    """One machine and its cluster. `calls` has the checks and the commands to systemd, in their order."""

    def __init__(self):
        self.hosts = {"a": RemoteHost("a", "a.invalid")}
        self.is_running, self.is_safe, self.calls = True, True, []

    def service(self, names, verb, timeout_s):
        self.calls.append((verb, *names))
        self.is_running = False

    def wait_until_safe(self, cluster, node_id, deadline, verb):
        self.calls.append(("check", node_id))
        if not self.is_safe:
            raise Declined("the stop would interrupt clients")


@pytest.fixture
def machine(monkeypatch):
    machine = Machine()
    monkeypatch.setattr(stopping, "only_restart_on", lambda *_: nullcontext())
    monkeypatch.setattr(stopping, "machines_of", lambda session: nullcontext(machine))
    monkeypatch.setattr(stopping, "service_run", lambda *_: "7-run" if machine.is_running else "")
    monkeypatch.setattr(stopping, "verify_identity", lambda *_: True)
    monkeypatch.setattr(stopping, "last_event", lambda events: None)
    monkeypatch.setattr(stopping, "wait_until_safe", machine.wait_until_safe)
    return machine


def stop(*, blocking):
    session = Session(SimpleNamespace(cluster_id="c"), Deadline(30), 30, {})
    stopping.stop_unit(session, {"node": "a", "node_id": 2, "blocking": blocking}, False)


def test_a_safe_stop_follows_its_check(machine):
    stop(blocking=False)
    assert machine.calls == [("check", 2), ("stop", "a")]


def test_an_unsafe_stop_needs_blocking(machine):
    machine.is_safe = False
    with pytest.raises(Declined):
        stop(blocking=False)
    assert machine.is_running
    stop(blocking=True)
    assert not machine.is_running


def test_a_node_that_is_down_needs_no_check(machine):
    machine.is_running = machine.is_safe = False
    stop(blocking=False)
    assert machine.calls == [("stop", "a")]


def test_a_dry_run_stops_nothing(machine):
    stopping.stop_unit(Session(SimpleNamespace(cluster_id="c"), Deadline(30), 30, {}), STOP, True)
    assert machine.calls == []


def test_a_process_that_outlives_the_stop_is_a_failure(machine, monkeypatch):
    monkeypatch.setattr(stopping, "service_run", lambda *_: "7-run")
    with pytest.raises(OperationFailed):
        stop(blocking=False)


@pytest.mark.parametrize(("expected", "checked"), [(None, "c"), ("of the context", "of the context")])
def test_the_machine_must_belong_to_the_expected_cluster(machine, monkeypatch, expected, checked):
    ids = []
    monkeypatch.setattr(stopping, "verify_identity", lambda nodes, host, pid, cluster_id: ids.append(cluster_id))
    session = Session(SimpleNamespace(cluster_id="c"), Deadline(30), 30, {})
    stopping.stop_unit(session._replace(expected_cluster_id=expected), STOP, False)
    assert ids == [checked]
