"""The checks of a machine's settings and directories, the quoted error of its log, and its merged fields."""

from __future__ import annotations

from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from support.command_runner import run_command

from logctl.admin.contexts.contexts import path
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.events import RemoteOutput
from logctl.admin.remote.fatal_line import with_fatal_line
from logctl.admin.remote.node_checks import (
    lost_and_found,
    mistake_text,
    refuse_unknown_client_listener,
    setting_mistakes,
)
from logctl.admin.remote.node_settings import client_listener, controller_listener
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.errors import Declined

HOST = RemoteHost("k1", "10.0.0.1")
BOTH = {"logctl", "apache"}


@pytest.mark.parametrize(
    ("name", "text", "refusing", "named"),
    [
        ("log.retention.huors", "1", BOTH, "log.retention.hours"),
        ("log.retention.huors", "${env:HOURS}", BOTH, "log.retention.hours"),
        ("log.retention.hours", "soon", BOTH, "soon"),
        ("log.retention.hours", "${file:/only/there:hours}", set(), ""),
        ("listener.name.a.connections.max.reauth.ms", "${env:MS}", set(), ""),
        ("super.users", "User:ann", set(), ""),
        ("log.flush.policy", "acks", {"apache"}, "log.flush.policy"),
        ("create.topic.policy.class.name", "a.Policy", {"logctl"}, "a.Policy"),
        ("acme.audit", "on", {"logctl"}, "acme.audit"),
    ],
)
def test_settings_are_checked_for_the_engine(name: str, text: str, refusing: set[str], named: str) -> None:
    for engine in BOTH:
        mistakes = setting_mistakes(HOST._replace(engine=engine), MachineSurvey(), {name: text})
        assert [named in mistake_text(error) for error in mistakes] == [True] * (engine in refusing)


def test_a_switched_node_keeps_the_settings_of_logctl() -> None:
    machine = MachineSurvey(unit_text="[Service]\nExecStart=logctl node start --engine apache --translate\n")
    assert not list(setting_mistakes(HOST._replace(engine="apache"), machine, {"log.flush.policy": "acks"}))


def test_lost_and_found_matters_only_in_the_log_directories_of_a_broker() -> None:
    machine = MachineSurvey(with_lost_and_found=["/disk"])
    assert "/disk/lost+found" in lost_and_found(HOST, machine, {"log.dirs": "/data,/disk"}).message
    assert lost_and_found(HOST, machine, {"log.dirs": "/data", "metadata.log.dir": "/disk"}) is None
    assert lost_and_found(HOST, machine, {"log.dirs": "/disk", "process.roles": "controller"}) is None


@pytest.mark.parametrize("prefix", ["", "2026-01-02T03:04:05+0000 k1 python3[7]: "])
def test_only_an_error_since_the_last_start_is_quoted(prefix: str) -> None:
    def message(*lines: str) -> str:
        events = [RemoteOutput("k1", "stdout", f"{prefix}{line}\n") for line in lines]
        return with_fatal_line("ended", Mock(read_log=Mock(return_value=events)), HOST)

    assert message("error: port taken", "hint: free it").endswith(": port taken")
    assert message("error: port taken", "2026-01-02T03:04:06.000Z ready Ready") == "ended"


def test_context_show_has_the_merged_fields_of_each_node() -> None:
    path().parent.mkdir(parents=True, exist_ok=True)
    path().touch(0o600)
    path().write_text(
        "contexts:\n  prod:\n    node_defaults: {user: ops, rack: a, settings: {num.partitions: 3}}\n"
        "    nodes:\n      k1: {rack: b, roles: [broker], settings: {log.retention.huors: 1}}\n"
    )
    [context] = run_command("context", "show", "prod", "-o", "json").json["contexts"]
    settings = {"num.partitions": "3", "log.retention.huors": "1"}
    assert context["node_fields"] == {"k1": {"user": "ops", "rack": "b", "roles": ["broker"], "settings": settings}}
    shown = run_command("context", "show", "prod")
    assert "rack=b roles=broker" in shown.out + shown.err


@pytest.mark.parametrize(
    ("name", "peers", "is_refused"), [("SASL_SSL", 1, False), ("CLIENTS", 1, True), ("CLIENTS", 0, False)]
)
def test_a_new_broker_needs_the_client_listener_of_its_peers(name, peers, is_refused):
    def settings(listener):
        return {"process.roles": "broker", "listeners": f"{listener}://:9092,INTERNAL://:9094"}

    with pytest.raises(Declined, match="CLIENTS") if is_refused else nullcontext():
        refuse_unknown_client_listener(RemoteHost("k4", "k4"), settings(name), [settings("SASL_SSL")] * peers)


BROKER = {"process.roles": "broker", "listeners": "INTERNAL://:9094,CLIENTS://:9092"}
CONTROLLER = {"process.roles": "controller", "listeners": "CONTROLLER://:9093"}


@pytest.mark.parametrize(
    ("settings", "peers"),
    [(BROKER, [CONTROLLER]), (BROKER, [BROKER, BROKER | {"listeners": "OTHER://:9092"}]), (CONTROLLER, [BROKER])],
)
def test_controllers_need_no_client_listener_and_one_peer_with_it_suffices(settings, peers):
    refuse_unknown_client_listener(HOST, settings, peers)


def test_clients_and_voters_get_their_own_listener_wherever_it_is_listed():
    settings = {"process.roles": "broker,controller", "listeners": "INTERNAL://:1,CONTROLLER://:2,CLIENTS://:3"}
    assert (controller_listener(HOST, settings).port, client_listener(HOST, settings).port) == (2, 3)
