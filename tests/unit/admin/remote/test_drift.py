"""What `node diff` reports about the running brokers, and when it cannot say that nothing differs."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results, offline_session

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.overridden_settings import RunningSettings
from logctl.admin.remote import drift, running_settings
from logctl.admin.remote.machine_builds import SiteBuilds
from logctl.admin.remote.node_settings import new_settings
from logctl.admin.remote.registration import Registrations
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey
from logctl.client.admin.configs import Config, Layer
from logctl.client.connection.link import Address
from logctl.common.errors import Unreachable

MS = "log.retention.ms"
CONTEXT = Context("site", nodes={"k1": {"node_id": 1, "settings": {MS: "5"}}, "k2": {"node_id": 2}})
MACHINE = MachineSurvey("", settings={"process.roles": "broker", "listeners": "PLAINTEXT://k1:9092", MS: "5"})
EDITED = {"node": "k1", "file": "settings", "name": MS}


def broker(*layers):
    layers = tuple(Layer(MS, *layer) for layer in layers)
    return {1: {MS: Config(MS, layers[0].value, layers[0].source, False, False, False, "long", "", layers)}}


@pytest.fixture
def view(monkeypatch):
    def compare(
        brokers, *, rows=(), at="k1", words=(), failures=None, names=(), must_be_complete=False, machine=MACHINE
    ):
        fix_results(monkeypatch, drift, warn_of_unlisted=None)
        fix_results(
            monkeypatch, drift, inventory_context=CONTEXT, machines_of=nullcontext(), lost_among={"k2"},
            survey=SiteSurvey({"k1": machine}, failures or {}), differences=rows, setting_mistakes=(),
            site_builds=SiteBuilds({"k1": SimpleNamespace(words=words)}, {}), present_voters=None,
            _build_differences=(), _build_notes=(), _listed_build={}, read_running_settings=RunningSettings(brokers),
        )  # fmt: skip
        fix_results(monkeypatch, Registrations, read=Registrations({1: Address(at, 9092)}, None))
        return drift.drift_view(offline_session(), names, must_be_complete=must_be_complete)

    return compare


@pytest.mark.parametrize(
    ("brokers", "options", "kinds"),
    [
        (broker(("5", "settings file")), {}, []),
        (broker(("9", "settings file")), {}, ["running"]),
        (broker(("9", "settings file")), {"rows": [EDITED]}, ["settings"]),
        (broker(("9", "settings file")), {"at": "other"}, ["registration"]),
        (broker(("9", "all brokers"), ("5", "settings file")), {"rows": [EDITED]}, ["settings", "override"]),
    ],
)
def test_a_pending_restart_an_override_and_a_taken_id_are_differences(view, brokers, options, kinds):
    assert [row["file"] for row in view(brokers, **options).items] == kinds


@pytest.mark.parametrize(
    ("brokers", "options", "fails"),
    [
        ({}, {}, True),
        ({}, {"words": None}, False),
        ({}, {"rows": [EDITED]}, False),
        (broker(("5", "settings file")), {}, False),
    ],
)
def test_a_complete_comparison_fails_for_a_running_node_that_is_silent(view, brokers, options, fails):
    assert list(view(brokers, must_be_complete=True, **options).errors) == ["k1"] * fails
    assert not view(brokers, **options).errors


def test_a_certificate_that_lacks_an_advertised_name_is_explained(view, monkeypatch):
    settings = new_settings(RemoteHost("k1", "k1", node_id=1), ["broker"], {}, secure=True)
    monkeypatch.setattr(MachineSurvey, "certified_names", ("10.0.0.1",))
    assert "`logctl node renew-certificates k1`" in view({}, machine=MACHINE._replace(settings=settings)).footnotes[0]


def test_a_lost_machine_is_an_error_only_if_it_is_named(view):
    failures = {"k2": Unreachable("no answer")}
    assert not view({}, failures=failures).errors
    assert view({}, failures=failures, names=("k1", "k2")).errors == failures


@pytest.mark.parametrize(
    ("listens", "expected", "is_read"),
    [(True, "c", True), (True, None, True), (True, "other", False), (False, "c", False)],
)
def test_only_the_expected_cluster_gives_running_settings(monkeypatch, listens, expected, is_read):
    fix_results(monkeypatch, running_settings, has_listening_server=listens, broker_settings={1: ()})
    session = offline_session(refresh=Mock(return_value=SimpleNamespace(cluster_id="c")))
    found = running_settings.read_running_settings(session._replace(expected_cluster_id=expected))
    assert (bool(found.brokers), bool(found.failure)) == (is_read, not is_read)


@pytest.mark.parametrize(("started", "commands"), [("5", []), ("9", ["node restart --rolling"])])
def test_a_restart_is_advised_only_for_a_changed_file(view, started, commands):
    assert commands_in(" ".join(view(broker((started, "settings file"))).footnotes)) == commands


@pytest.mark.parametrize(
    ("layer", "running", "wanted"), [(("9", "settings file"), "9", "5"), ((None, "default"), None, "5")]
)
def test_a_pending_restart_has_its_line_and_both_values(view, layer, running, wanted):
    [row] = view(broker(layer), machine=MACHINE._replace(settings_text=f"# retention\n{MS}=5\n")).items
    assert (row["line"], row["machine"], row["inventory"]) == (2, running, wanted)


def test_a_controller_has_no_running_settings_to_compare(view):
    controller = MACHINE._replace(settings={"process.roles": "controller", "listeners": "CONTROLLER://k1:9093"})
    assert not view({}, machine=controller, must_be_complete=True).errors


@pytest.mark.parametrize(("words", "count"), [((), 1), (("--engine", "apache", "--translate"), 0)])
def test_a_value_of_the_translation_is_no_pending_restart(view, words, count):
    name = "transaction.state.log.replication.factor"
    config = Config(name, "2", "settings file", False, False, False, "short", "", (Layer(name, "2", "settings file"),))
    assert len(view({1: {name: config}}, words=words).items) == count
