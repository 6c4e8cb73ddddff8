"""A restart with --expect-new skips a node only if the same command has already given it what it runs."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session, setting

from logctl.admin.changes.events import ExplainedOutcomes
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import expected_change, services
from logctl.client.admin.configs import Entity
from logctl.common.errors import OperationFailed


@pytest.fixture
def node(monkeypatch):
    """A node that serves version 1, and after its restart the installed version."""
    node = SimpleNamespace(served="1", installed="2", run="7-run", restarts=0)

    def rolled(session, resource, service, arguments):
        if service.prepare(session.deadline):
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
    arguments = {"node": "k1", "since": "7-run", "command": command.split(), "expected": expected}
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


KEYSTORE = {"ssl.keystore.location": "/key", "ssl.truststore.location": None, "log.dirs": "/data"}


@pytest.mark.parametrize(
    ("brokers", "configs", "paths"),
    [
        ([1], KEYSTORE, ["/key"]),
        ([1], KEYSTORE | {"ssl.truststore.location": "/trust"}, ["/key", "/trust"]),
        ([1], {"ssl.truststore.location": "/trust"}, []),
        ([], KEYSTORE, []),
    ],
)
def test_a_certificate_counts_as_installed_only_while_the_brokers_stores_are_unchanged(
    monkeypatch, brokers, configs, paths
):
    files = dict.fromkeys(("/key", "/trust", "/data"), "old")
    answers = {Entity("broker", "1"): [setting(name, value) for name, value in configs.items()]}
    served = {"logctl": "a listener of that name"}
    fix_results(monkeypatch, expected_change, describe_each=SimpleNamespace(answers=answers), _fingerprints=served)
    monkeypatch.setattr(expected_change, "query_machine", lambda *asked: {"digest": [files[p] for p in asked[2][3:]]})
    session = offline_session(cluster_id="c", refresh=lambda _: SimpleNamespace(brokers=brokers))
    run = session, None, RemoteHost("k1", "k1", node_id=1), "certificate", ["install"], "7"
    for path in files:
        expected_change.remember_change(*run)
        assert expected_change.is_repetition(*run) == bool(paths)
        files[path] = "new"
        assert expected_change.is_repetition(*run) == (bool(paths) and path not in paths)


@pytest.mark.usefixtures("node")
def test_a_version_of_apache_kafka_never_counts_as_installed(monkeypatch):
    fix_results(monkeypatch, expected_change, _versions={1: {"apache": "4.3-IV0"}})
    run = offline_session(cluster_id="c"), None, RemoteHost("k1", "k1", node_id=1), "version", ["install"], "7"
    expected_change.remember_change(*run)
    assert not expected_change.is_repetition(*run)


def test_a_new_certificate_at_one_listener_is_a_change(monkeypatch):
    fix_results(monkeypatch, expected_change, _fingerprints={"A": "2", "B": "1"})
    expected = {"subject": "certificate", "old": {"A": "1", "B": "1"}, "is_required": True}
    assert expected_change.verify_change(offline_session(), None, RemoteHost("k1", "k1", node_id=1), expected)


@pytest.mark.parametrize(("command", "restarts"), [("", 0), ("install", 1)])
def test_a_restart_since_the_plan_suffices_only_without_a_command(node, command, restarts):
    node.run = "8-run"
    with nullcontext() if restarts else pytest.raises(OperationFailed):  # the node still serves the old version
        restart(node, command)
    assert node.restarts == restarts
