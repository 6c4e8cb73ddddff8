"""Pending restarts, overridden settings, and what a new machine inherits from the files of its peers."""

import pytest
import yaml

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.overridden_settings import RunningSettings, is_comparable, overrides
from logctl.admin.nodes.shared_settings import inherited_settings
from logctl.admin.remote.inventory_lines import inventory_advice
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS
from logctl.admin.remote.running_settings import awaiting_restart
from logctl.client.admin.configs import Config, Layer
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.apache.translation import SWITCH_SETTING, URL_SETTING, expected_at_start, for_apache

HOURS, MS, FILE = "log.retention.hours", "log.retention.ms", "settings file"


def running(name, *layers):
    layers = tuple(Layer(name, *layer) for layer in layers)
    return {name: Config(name, layers[0].value, layers[0].source, False, False, False, "long", "", layers)}


@pytest.mark.parametrize(
    ("file", "layers", "pending"),
    [
        ({HOURS: "9"}, [("5", FILE)], [(HOURS, "5")]),
        ({HOURS: "9"}, [("168", "default")], [(HOURS, "168")]),
        ({}, [("5", FILE)], [(HOURS, "5")]),
        ({HOURS: "5"}, [("7", "all brokers"), ("5", FILE)], []),
        ({HOURS: "168"}, [("168", "default")], []),
        ({HOURS: "${env:HOURS}"}, [("5", FILE)], []),
    ],
)
def test_a_changed_file_awaits_a_restart(file, layers, pending):
    assert list(awaiting_restart(file, running(HOURS, *layers))) == pending


@pytest.mark.parametrize(
    ("file", "layer", "remedies"),
    [
        ({}, ("5", "all brokers"), [f"logctl config unset --broker-defaults {MS}"]),
        ({}, ("5", "broker"), [f"logctl config unset --broker 1 {MS}"]),
        ({MS: "5"}, ("5", FILE), [f"logctl node install k1 --unset {MS}"]),
        ({}, ("3600000", "all brokers"), []),
    ],
)
def test_an_overriding_value_is_named_with_its_remedy(file, layer, remedies):
    found = overrides({HOURS: "1"}, file, running(MS, layer))
    assert [override.sentence("k1", 1).split("`")[1] for override in found] == remedies


def test_only_cluster_wide_values_reach_a_new_broker():
    configs = RunningSettings({1: running(MS, ("4", "broker"), ("5", "all brokers"))}).reaching(2)
    assert [override.value for override in overrides({MS: "1"}, {}, configs)] == ["5"]


def test_a_file_that_awaits_a_restart_is_inherited():
    assert inherited_settings({1: running(HOURS, ("720", FILE))}, (), {1: {HOURS: "2160"}}) == {HOURS: "2160"}


def test_the_advice_is_yaml_with_the_settings_that_the_inventory_lacks():
    host = RemoteHost("k1", "k1", settings={HOURS: "1"})
    [advice] = inventory_advice({HOURS: "1", "log.cleanup.policy": "compact,delete"}, [host], is_for_all=True)
    assert yaml.safe_load(advice.split("`")[1]) == {"settings": {"log.cleanup.policy": "compact,delete"}}


MAP, ADVERTISED = "listener.security.protocol.map", "advertised.listeners"
TRANSLATED = {
    "node.id": "1",
    "log.dirs": "/data",
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@k1:9093",
    "inter.broker.listener.name": "CLIENTS",
    "listeners": "CLIENTS://k1:9092,CONTROLLER://k1:9093",
    ADVERTISED: "CLIENTS://k1:9092",
    MAP: "CONTROLLER:PLAINTEXT,UNUSED:SSL,CLIENTS:PLAINTEXT",
    "offsets.topic.replication.factor": "3",
}


@pytest.mark.parametrize(
    "edit",
    [
        {},
        {ADVERTISED: "CLIENTS://k2:9092"},
        {MAP: "CONTROLLER:PLAINTEXT,CLIENTS:SSL"},
        {"transaction.state.log.min.isr": "1"},
    ],
)
def test_only_edits_of_a_translated_file_await_a_restart(edit):
    started = for_apache([ConfigFileEntry(name, text, name) for name, text in TRANSLATED.items()])
    broker = {name: running(name, (text, FILE))[name]._replace(type="string") for name, text in started.items()}
    assert dict(awaiting_restart(TRANSLATED | edit, broker, is_translated=True)) == {n: started[n] for n in edit}


@pytest.mark.parametrize(
    ("fields", "value", "can_compare"),
    [
        ({"type": "string"}, "a", True),
        ({"type": "string", "sensitive": True}, "a", False),
        ({"type": "string"}, "${env:A}", False),
        ({"type": "string"}, "", False),
        ({"type": "long"}, "1h", False),
    ],
)
def test_secrets_variables_and_units_are_not_compared(fields, value, can_compare):
    assert is_comparable(running(MS, ("5", FILE))[MS]._replace(**fields), value) == can_compare


def test_a_running_broker_is_overridden_by_its_own_value():
    brokers = {1: running(MS, ("5", FILE)), 2: running(MS, ("4", "broker"))}
    assert [override.value for override in overrides({MS: "1"}, {}, RunningSettings(brokers).reaching(2))] == ["4"]


def test_a_stronger_unit_that_is_stated_too_is_no_override():
    both = {HOURS: "1", MS: "5"}
    assert list(overrides(both, both, {})) == []


@pytest.mark.parametrize(("source", "verb"), [("all brokers", "set"), ("broker", "unset")])
def test_only_a_cluster_wide_minimum_of_replicas_is_set_instead_of_removed(source, verb):
    name = "min.insync.replicas"
    [override] = overrides({name: "2"}, {}, running(name, ("1", source)))
    assert f"`logctl config {verb} " in override.sentence("k1", 1)


def test_new_addresses_of_the_quorum_and_a_default_await_no_restart():
    servers = running(BOOTSTRAP_SERVERS, ("k1:9093", FILE))[BOOTSTRAP_SERVERS]._replace(type="list")
    broker = {BOOTSTRAP_SERVERS: servers} | running(HOURS, ("168", "default"))
    assert list(awaiting_restart({BOOTSTRAP_SERVERS: "k2:9093"}, broker)) == []


@pytest.mark.parametrize(("file", "pending"), [({URL_SETTING: "file:///tier"}, []), ({}, [SWITCH_SETTING])])
def test_the_switch_that_a_store_implies_awaits_no_restart(file, pending):
    switch = running(SWITCH_SETTING, ("true", FILE))[SWITCH_SETTING]._replace(type="boolean")
    assert list(dict(awaiting_restart(file, {SWITCH_SETTING: switch}))) == pending


def test_a_removed_factor_awaits_a_restart_unless_the_translation_derives_it():
    name = "transaction.state.log.replication.factor"
    broker = running(name, ("2", FILE))
    assert list(awaiting_restart({}, broker)) == [(name, "2")]
    assert list(awaiting_restart({}, broker, is_translated=True)) == []


@pytest.mark.parametrize(("is_for_all", "place"), [(True, "node_defaults"), (False, "k1, k2")])
def test_a_setting_that_one_machine_lacks_is_advised_for_the_chosen_machines(is_for_all, place):
    hosts = [RemoteHost("k1", "k1", settings={HOURS: "1"}), RemoteHost("k2", "k2")]
    [advice] = inventory_advice({HOURS: "1"}, hosts, is_for_all=is_for_all)
    assert place in advice


STATE_FACTOR, OFFSETS_FACTOR = "transaction.state.log.replication.factor", "offsets.topic.replication.factor"


@pytest.mark.parametrize(
    ("file", "name", "started", "expected"),
    [
        ({URL_SETTING: "s3://bucket"}, SWITCH_SETTING, "false", "false"),
        ({}, SWITCH_SETTING, "true", None),
        ({ADVERTISED: "A://:9092"}, ADVERTISED, "A://k1:9092", "A://k1:9092"),
        ({ADVERTISED: "A://k1:9092"}, ADVERTISED, "A://rack1:9092", "A://k1:9092"),
        ({OFFSETS_FACTOR: "${env:N}"}, STATE_FACTOR, "2", "2"),
        ({OFFSETS_FACTOR: "${env:N}", STATE_FACTOR: "3"}, STATE_FACTOR, "2", "3"),
        ({OFFSETS_FACTOR: "3", STATE_FACTOR: "${env:N}"}, "transaction.state.log.min.isr", "1", "1"),
    ],
)
def test_only_what_the_machine_derives_is_taken_from_its_start(file, name, started, expected):
    assert expected_at_start(file, {name: started}).get(name) == expected
