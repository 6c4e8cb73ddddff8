"""A restart with --expect-new skips a node only if the same command has already given it what it runs."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.events import ExplainedOutcomes
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import expected_change, services
from logctl.common.errors import OperationFailed


@pytest.fixture
def node(monkeypatch):
    """A node that serves version 1, and after its restart the installed version."""
    node = SimpleNamespace(served="1", installed="2", run="7-run", restarts=0)

    def rolled(cluster, resource, service, arguments, deadline):
        if service.prepare(deadline):
            node.served, node.restarts = node.installed or "2", node.restarts + 1
        yield from ()
        return ExplainedOutcomes()

    fix_results(
        monkeypatch, services, machines_of=nullcontext(SimpleNamespace(run=lambda *_, **__: None)),
        on_own_machine=nullcontext(), host_named=RemoteHost("k1", "k1", node_id=1), verify_identity=True,
        last_event=None, refuse_failure=None,
    )  # fmt: skip
    monkeypatch.setattr(services, "rolled", rolled)
    monkeypatch.setattr(services, "service_run", lambda *_: node.run)
    monkeypatch.setattr(expected_change, "_versions", lambda _: {1: {"logctl": node.served}})
    monkeypatch.setattr(expected_change, "query_machine", lambda *_: {"digest": node.installed})
    return node


def restart(node, command="install"):
    expected = {"subject": "version", "old": {"logctl": node.served}, "is_required": True}
    arguments = {"node": "k1", "since": "7-run", "command": [command], "expected": expected}
    list(services.restart_service(offline_session(cluster_id="c"), arguments, False))


def test_a_repeated_command_restarts_the_node_only_for_a_new_version(node):
    restart(node)
    restart(node)
    assert node.restarts == 1
    node.installed = "3"
    restart(node)
    assert node.restarts == 2


def test_a_command_that_has_never_changed_the_node_fails_every_time(node):
    restart(node)
    for _ in range(2):
        with pytest.raises(OperationFailed):
            restart(node, "install elsewhere")


@pytest.mark.parametrize("change", [{"installed": None}, {"run": ""}])
def test_a_node_that_is_down_or_has_an_unreadable_program_is_never_skipped(node, change):
    vars(node).update(change)
    restart(node)
    with pytest.raises(OperationFailed):
        restart(node)
    assert node.restarts == 2
