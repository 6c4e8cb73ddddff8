"""Settings that the nodes of a data folder share, have on their own, or cannot have."""

import pytest

from logctl.admin.nodes.overridden_settings import RunningSettings
from logctl.admin.nodes.stored_settings import checked_options, edited, edits_of, override_warnings
from logctl.client.admin.configs import Config, Layer
from logctl.common.errors import UsageError
from logctl.local import start_options
from logctl.local.bundled.several_nodes import start_of
from logctl.local.local_cluster import ClusterLayout, LayoutMember, save_layout
from logctl.local.node_settings import with_shifted_ports
from logctl.local.start_flags import StartChoice
from logctl.local.start_options import StartOptions
from logctl.security.secrets import Secret

MEMBERS = tuple(LayoutMember(node, 9091 + node, 19091 + node, joined=True) for node in (1, 2, 3))
LAYOUT = ClusterLayout("GSjuqC-ARYKKip7F3frPHg", MEMBERS)
ADVERTISED = "advertised.listeners"


def values(folder, name, options):
    starts = [start_of(folder, LAYOUT, member, StartChoice(options)) for member in MEMBERS]
    return [{entry.name: entry.text for entry in start.settings}.get(name) for start in starts]


def test_each_node_advertises_its_own_port(tmp_path):
    options = StartOptions(
        settings={ADVERTISED: "PLAINTEXT://host:29092"}, of_nodes={3: {ADVERTISED: "PLAINTEXT://c:1"}}
    )
    assert values(tmp_path, ADVERTISED, options) == [
        "PLAINTEXT://host:29092",
        "PLAINTEXT://host:29093",
        "PLAINTEXT://c:1",
    ]


@pytest.mark.parametrize(("name", "text"), [("node.id", "1"), ("listeners", "PLAINTEXT://:1,CONTROLLER://:2")])
def test_nodes_cannot_share_an_identity(tmp_path, name, text):
    with pytest.raises(UsageError, match="cannot share"):
        values(tmp_path, name, StartOptions(settings={name: text}))


@pytest.mark.parametrize("name", ["log.dirs", "listeners", "process.roles", "ssl.mode"])
def test_a_restart_refuses_what_would_cut_a_node_off(name):
    with pytest.raises(UsageError, match="in turn"):
        edits_of({name: "x"}, ())


@pytest.mark.parametrize("edits", [{"num.partitions": "many"}, {"num.partitons": "2"}, {"num.partitions": None}])
def test_a_wrong_setting_is_refused_before_it_is_stored(tmp_path, edits):
    save_layout(tmp_path, LAYOUT)
    with pytest.raises(UsageError):
        checked_options(tmp_path, [], edits)
    assert start_options.load(tmp_path) == StartOptions()


def test_named_nodes_get_a_setting_as_their_own():
    shared = StartOptions(settings={"broker.rack": "a"})
    own = edited(shared, [2], {"broker.rack": "b"})
    assert [own.of(node)["broker.rack"] for node in (1, 2)] == ["a", "b"]
    assert edited(own, [2], {"broker.rack": None}) == shared
    with pytest.raises(UsageError, match="for all nodes"):
        edited(shared, [2], {"broker.rack": None})


def test_a_password_is_a_secret_in_the_plan():
    assert isinstance(edits_of({"ssl.key.password": "word"}, ())["ssl.key.password"], Secret)


@pytest.mark.parametrize("edits", [{"log.retention.ms": "7200000000"}, {"log.retention.hours": "2000"}])
def test_a_restart_warns_once_of_a_cluster_wide_value_that_overrides_the_setting(edits):
    name, source = "log.retention.ms", "all brokers"
    config = Config(name, "20000", source, False, False, False, "long", "", (Layer(name, "20000", source),))
    (warning,) = override_warnings(StartOptions(settings=edits), [1, 2], edits, RunningSettings({1: {name: config}}))
    assert "has no effect" in warning
    assert f"`logctl config unset --broker-defaults {name}`" in warning


def test_a_restart_warns_of_a_stored_value_in_a_stronger_unit():
    edits = {"log.retention.hours": "2000"}
    options = StartOptions(settings={"log.retention.ms": "20000", **edits})
    (warning,) = override_warnings(options, [1, 2], edits, RunningSettings({}))
    assert warning.endswith("set log.retention.ms instead")


def test_a_shifted_port_stays_zero_or_within_the_range_of_ports():
    assert with_shifted_ports("A://host:0,B://host:65534", 1) == "A://host:0,B://host:65535"
    assert with_shifted_ports("A://host:0", -1) == "A://host:0"
    for listeners, distance in ("A://host:65535", 1), ("A://host:1", -1):
        with pytest.raises(UsageError):
            with_shifted_ports(listeners, distance)


def test_a_removed_setting_cannot_be_overridden():
    options = StartOptions(settings={"log.retention.ms": "20000"})
    assert override_warnings(options, [1], {"log.retention.hours": None}, RunningSettings({})) == ()
