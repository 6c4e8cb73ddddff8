"""The settings that an installation gives a machine: what it inherits, and what would lock the operator out."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results, offline_session

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.target import ConnectionSettings
from logctl.admin.nodes.overridden_settings import RunningSettings
from logctl.admin.remote import install_request, login_checks
from logctl.admin.remote.install import InstallNodes, _change_warnings, _PlannedFile
from logctl.admin.remote.install_request import InstallRequest, _Site
from logctl.admin.remote.login_checks import refuse_lost_login
from logctl.admin.remote.membership import Membership
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey
from logctl.common.errors import AccessDenied, Declined

ENABLED, HOURS, MS = "sasl.enabled.mechanisms", "log.retention.hours", "log.retention.ms"
OLD, NEW = (RemoteHost(f"k{node}", f"k{node}", node_id=node) for node in (1, 2))
FILE = {"process.roles": "broker", "listeners": "PLAINTEXT://k1:9092", "log.dirs": "/data", HOURS: "720"}


def sasl(mechanisms, listener="SASL_PLAINTEXT"):
    return {"process.roles": "broker", "listeners": f"{listener}://k1:9092", ENABLED: mechanisms}


@pytest.mark.parametrize(
    ("before", "after", "is_refused"),
    [
        (sasl("PLAIN"), sasl("GSSAPI"), True),
        ({}, sasl("GSSAPI"), True),
        (sasl("PLAIN"), sasl("PLAIN") | {f"listener.name.sasl_plaintext.{ENABLED}": "GSSAPI"}, True),
        (sasl("PLAIN"), sasl("GSSAPI,plain"), False),
        (sasl("PLAIN"), sasl("${env:MECHANISMS}"), False),
        (sasl("PLAIN"), sasl("GSSAPI", "SSL"), False),
        (sasl("OAUTHBEARER"), sasl("GSSAPI"), False),
    ],
)
def test_settings_that_newly_refuse_the_login_are_declined(before, after, is_refused):
    with pytest.raises(Declined) if is_refused else nullcontext():
        refuse_lost_login(OLD, before, after, "PLAIN")


@pytest.fixture
def planned(monkeypatch):
    """Return the plan for one machine and its warnings. k1 is installed, and k2 is empty."""

    def plan(host, given=None, unset=(), file=FILE, mechanism=None):
        found = SiteSurvey({"k1": MachineSurvey("", "", cluster_id="c", settings=file), "k2": MachineSurvey()}, {})
        membership = Membership({9: "k9:9093"}) if host.name == "k2" else None
        fix_results(monkeypatch, _Site, _survey=found, _find_membership=membership, _check_protection=None)
        fix_results(monkeypatch, install_request, read_running_settings=RunningSettings({}))
        access = mechanism and SimpleNamespace(login=SimpleNamespace(mechanism=mechanism))
        session = offline_session()._replace(connection_settings=ConnectionSettings((), access=access))
        site = _Site(InstallRequest((host.name,), unset=unset), session, [host], [OLD, NEW], given or {})
        node = site.node(host)
        return node, [*site._inventory_warnings(), *site._override_warnings([node])]

    return plan


def test_an_installation_checks_the_mechanism_of_the_operators_login(planned):
    planned(OLD, {ENABLED: "GSSAPI"}, file=FILE | sasl("PLAIN"), mechanism="GSSAPI")
    with pytest.raises(Declined):
        planned(OLD, {ENABLED: "GSSAPI"}, file=FILE | sasl("PLAIN"), mechanism="PLAIN")


def test_a_new_broker_inherits_the_retention_of_its_peers_with_a_warning(planned):
    node, warnings = planned(NEW)
    assert node.settings[HOURS] == "720"
    assert "retention.ms" not in (node.topic_defaults or {"after": {}})["after"]
    assert [HOURS in warning for warning in warnings] == [True]


@pytest.mark.parametrize(
    ("host", "given", "unset", "retention_ms"),
    [
        (NEW._replace(settings={MS: "5"}), {}, (), "5"),
        (NEW, {MS: "5"}, (), "5"),
        (NEW, {}, (HOURS,), "604800000"),
        (OLD, {HOURS: "1"}, (), "3600000"),
    ],
)
def test_a_stated_retention_wins_and_is_planned_as_a_change_for_topics(planned, host, given, unset, retention_ms):
    node, _ = planned(host, given, unset)
    assert node.settings.get(HOURS) != "720"
    assert [node.topic_defaults[side]["retention.ms"] for side in ("before", "after")] == ["2592000000", retention_ms]


def test_a_controller_changes_no_defaults_of_topics(planned):
    file = FILE | {"process.roles": "controller", "listeners": "CONTROLLER://k1:9093"}
    assert planned(OLD, {HOURS: "1"}, file=file)[0].topic_defaults is None


def test_an_inventory_setting_that_a_stronger_unit_overrides_has_a_warning(planned):
    host = OLD._replace(settings={HOURS: "1"})
    assert planned(host)[1] == []
    assert [f"--unset {MS}" in warning for warning in planned(host, file=FILE | {MS: "5"})[1]] == [True]


@pytest.mark.parametrize("name", ["default.replication.factor", "min.insync.replicas"])
@pytest.mark.parametrize(("value", "is_unset", "count"), [("2", True, 1), ("1", True, 0), ("2", False, 0)])
def test_an_unset_replication_setting_warns_of_the_default(planned, name, value, is_unset, count):
    node, _ = planned(OLD, unset=(name,) if is_unset else (), file=FILE | {name: value})
    assert sum(f"{name} falls" in warning.message for warning in _change_warnings(node, is_running=True)) == count


@pytest.mark.parametrize(("service", "is_started"), [("inactive", True), ("failed", True), ("active", False)])
def test_an_update_says_that_it_starts_a_stopped_node_and_that_its_undo_stops_the_node(planned, service, is_started):
    node, _ = planned(OLD, {HOURS: "1"})
    file = _PlannedFile("/file", "", {}, {})
    install = InstallNodes((node,), {}, SimpleNamespace(cluster_id="c"), None, None, (), ())
    step = install._step(node, {"service": service, "unit": "digest"}, file, file, "python3")
    assert ("start the stopped node" in step.sentence, "interrupts clients" in step.undo.sentence) == (is_started,) * 2


def test_a_variable_among_the_mechanisms_may_be_the_operators():
    refuse_lost_login(OLD, sasl("PLAIN"), sasl("GSSAPI,${env:MORE}"), "PLAIN")


@pytest.mark.parametrize(
    ("kafka_name", "address", "commands"),
    [
        ("UNSUPPORTED_SASL_MECHANISM", "k1:9092", 2),
        ("UNSUPPORTED_SASL_MECHANISM", "k2:9092", 0),
        ("SASL_AUTHENTICATION_FAILED", "k1:9092", 0),
    ],
)
def test_only_the_machine_that_refuses_the_mechanism_gets_a_way_back(monkeypatch, kafka_name, address, commands):
    found = SiteSurvey({"k1": MachineSurvey("", settings=FILE | {"listeners": "A://k1:9092,B://k1:9094"})}, {})
    machines = nullcontext(SimpleNamespace(hosts={"k1": OLD}))
    fix_results(monkeypatch, login_checks, machines_of=machines, survey=found, node_hosts=[OLD])
    error = AccessDenied(f"{address}: the login was refused")
    error.kafka_name = kafka_name
    session = offline_session()._replace(connection_settings=ConnectionSettings(()))
    with pytest.raises(AccessDenied), login_checks.with_way_back(session):
        raise error
    assert len(commands_in(error.hint)) == commands


def test_an_installed_machine_inherits_nothing_and_a_new_one_ignores_controllers(monkeypatch):
    controller = {"process.roles": "controller", "listeners": "CONTROLLER://k0:9093", HOURS: "1"}
    files = {"k0": controller, "k1": FILE, "k3": {name: FILE[name] for name in FILE.keys() - {HOURS}}}
    members = [RemoteHost(f"k{node}", f"k{node}", node_id=node) for node in range(4)]
    fix_results(monkeypatch, _Site, _find_membership=Membership({9: "k9:9093"}), _check_protection=None)
    fix_results(monkeypatch, install_request, read_running_settings=RunningSettings({}))

    def retention(host, *installed):
        machines = {name: MachineSurvey("", "", cluster_id="c", settings=files[name]) for name in installed}
        fix_results(monkeypatch, _Site, _survey=SiteSurvey(machines | {"k2": MachineSurvey()}, {}))
        session = offline_session()._replace(connection_settings=ConnectionSettings(()))
        return _Site(InstallRequest((host.name,)), session, [host], members, {}).node(host).settings.get(HOURS)

    assert retention(NEW, "k0", "k1") == "720"
    assert retention(NEW, "k0") == "1"
    assert retention(members[3], "k1", "k3") is None


@pytest.mark.parametrize(
    ("peer", "failure", "count"), [(False, "no answer", 1), (False, "", 0), (True, "no answer", 0)]
)
def test_a_new_broker_that_can_read_no_peer_has_a_warning(monkeypatch, peer, failure, count):
    peers = {"k1": MachineSurvey("", "", cluster_id="c", settings={"process.roles": "broker"})} if peer else {}
    found = SiteSurvey(peers | {"k2": MachineSurvey()}, {})
    fix_results(monkeypatch, _Site, _survey=found, _find_membership=Membership({9: "k9:9093"}))
    fix_results(monkeypatch, install_request, read_running_settings=RunningSettings({}, failure))
    session = offline_session()._replace(connection_settings=ConnectionSettings(()))
    assert len(list(_Site(InstallRequest(("k2",)), session, [NEW], [OLD, NEW], {})._inventory_warnings())) == count


def test_a_change_for_topics_reaches_the_step_with_its_broker(planned):
    node, _ = planned(OLD, {HOURS: "1"})
    file = _PlannedFile("/file", "", {}, {})
    install = InstallNodes((node,), {}, SimpleNamespace(cluster_id="c"), None, None, (), ())
    step = install._step(node, {"service": "active", "unit": "digest"}, file, file, "python3")
    assert node.topic_defaults in step.arguments.values()
    assert 1 in node.topic_defaults.values()


def test_a_controller_gets_no_warning_about_overridden_settings(planned):
    host, file = OLD._replace(settings={HOURS: "1"}), FILE | {MS: "5"}
    assert planned(host, file=file | {"process.roles": "controller", "listeners": "CONTROLLER://k1:9093"})[1] == []


@pytest.mark.parametrize(
    ("address", "secure", "is_secured"),
    [("192.0.2.1", None, True), ("192.0.2.1", False, False), ("127.0.0.1", None, False)],
)
def test_a_new_cluster_that_other_machines_reach_is_secured(monkeypatch, address, secure, is_secured):
    own = {"listeners": f"PLAINTEXT://{address}:9092,CONTROLLER://{address}:9093"} if address == "127.0.0.1" else {}
    host = RemoteHost("k1", address, node_id=1, settings=own)
    membership = Membership({1: f"{address}:9093"}, is_new=True)
    fix_results(monkeypatch, _Site, _survey=SiteSurvey({"k1": MachineSurvey()}, {}), _find_membership=membership)
    fix_results(monkeypatch, _Site, _check_authority=None)
    site = _Site(InstallRequest(("k1",), secure=secure), offline_session(), [host], [host], {})
    assert site._is_secured == is_secured
