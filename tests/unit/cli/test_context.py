"""logctl context, and which cluster is meant when several things name one."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster
from support.ports import free_port
from support.shared.cli_context import cluster, home, keep

from logctl.admin.contexts.contexts import COLOURS, Context, path
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, resolve_connection
from logctl.cli.main import main
from logctl.cli.shell.session import connected

__all__ = ["cluster", "home"]

Run = Callable[..., tuple[str, str]]


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    """`run("topic", "list", code=7)` -> what stdout and stderr hold."""

    def call(*arguments: str, code: int = 0) -> tuple[str, str]:
        assert main(arguments) == code, capsys.readouterr().err
        said = capsys.readouterr()
        return said.out, said.err

    return call


def item(out: str) -> dict[str, Any]:
    (only,) = json.loads(out)["contexts"]
    assert isinstance(only, dict)
    return only


# -- the commands ------------------------------------------------------------------------------------------------------


def test_a_context_is_added_shown_used_and_removed(run: Run) -> None:
    properties = ("-X", "security.protocol=SASL_SSL", "-X", "sasl.password=keyring:logctl/ann")
    _, said = run("context", "add", "prod", "-b", "a:1,b:2", *properties, "--guard", "type-name", "--colour", "red")
    assert said == "added context prod\n"
    run("context", "add", "local", "-b", "localhost:9092", "--use")
    out, _ = run("context", "list", "-o", "json")
    assert [(one["name"], one["current"], one["guard"]) for one in json.loads(out)["contexts"]] == [
        ("prod", False, "type-name"),
        ("local", True, "none"),
    ]
    shown = item(run("context", "show", "prod", "-o", "json")[0])
    assert shown["properties"] == {"security.protocol": "SASL_SSL", "sasl.password": "keyring:logctl/ann"}
    run("context", "use", "prod")
    assert item(run("context", "show", "-o", "json")[0])["name"] == "prod"
    run("context", "remove", "prod")
    assert run("context", "show", code=2)[1].startswith("error: no context was named, and no current context is set")


def test_a_secret_in_the_file_is_not_shown(run: Run) -> None:
    keep(Context("a", "x:1", {"sasl.password": "canary-7", "sasl.jaas.config": 'x required password="canary-7";'}))
    for form in ("table", "wide", "json", "yaml", "csv"):
        out, _ = run("context", "show", "a", "-o", form)
        assert "canary" not in out
        assert "(not shown)" in out


@pytest.mark.parametrize(
    ("flags", "complaint"),
    [
        (["a"], "no bootstrap address was given for context a"),
        (["a", "-b", "x:y"], "is not an address"),
        (["a b", "-b", "x:1"], "cannot be the name of a context"),
        (["a", "-b", "x:1", "--guard", "ask"], "--guard must be one of none, confirm, type-name, read-only"),
        (["a", "-b", "x:1", "--colour", "mauve"], "--colour must be one of red"),
        (["a", "-b", "x:1", "-X", "sasl.password=canary-8"], "can be seen by every user"),
        (["a", "--command-config", "/absent/file"], "/absent/file cannot be read"),
        (["kept", "-b", "x:1"], "context kept already exists"),
    ],
)
def test_a_context_that_cannot_be_is_not_added(run: Run, flags: list[str], complaint: str) -> None:
    keep(Context("kept", "x:1"))
    _, said = run("context", "add", *flags, code=2)
    assert complaint in said
    assert "canary" not in said + path().read_text()


# -- trying it ---------------------------------------------------------------------------------------------------------


def test_a_context_is_tried_and_its_cluster_remembered(run: Run, cluster: ScriptedCluster) -> None:
    keep(Context("a", cluster.bootstrap), current="a")
    tested = item(run("context", "test", "--remember", "-o", "json")[0])
    assert (tested["cluster_id"], tested["brokers"], tested["security_protocol"]) == ("scripted", 2, "PLAINTEXT")
    assert tested["login"] is tested["tls_version"] is None
    assert item(run("context", "show", "-o", "json")[0])["cluster_id"] == "scripted"


def test_a_context_that_leads_to_another_cluster_fails_its_trial(run: Run, cluster: ScriptedCluster) -> None:
    keep(Context("a", cluster.bootstrap, cluster_id="other"))
    _, said = run("context", "test", "a", "--remember", code=1)
    assert "context a expects cluster other, but cluster scripted answered" in said
    assert item(run("context", "show", "a", "-o", "json")[0])["cluster_id"] == "other"


def test_a_context_with_a_closed_port_is_unreachable(run: Run) -> None:
    keep(Context("a", f"localhost:{free_port()}"))
    assert "connection refused" in run("context", "test", "a", code=7)[1]


def test_another_cluster_than_expected_is_read_with_a_warning(run: Run, cluster: ScriptedCluster) -> None:
    keep(Context("a", cluster.bootstrap, cluster_id="other"))
    out, said = run("topic", "list", "-C", "a", "-o", "name")
    assert out == "orders\n"
    assert said == "warning: context a expects cluster other, but is connected to cluster scripted\n"


def test_another_cluster_than_expected_is_not_changed(run: Run, cluster: ScriptedCluster) -> None:
    keep(Context("a", cluster.bootstrap, cluster_id="other"))
    run("topic", "delete", "orders", "-C", "a", "-y", code=5)
    assert sum(broker.count("DeleteTopics") for broker in cluster.brokers.values()) == 0


# -- which cluster is meant --------------------------------------------------------------------------------------------

NAMED = Context("named", "named:1", {"client.id": "of-named"}, guard="read-only", cluster_id="n")
CURRENT = Context("current", "current:1", {"client.id": "of-current"}, guard="confirm")


def found(target: Mapping[str, Any]) -> tuple[str, str | None, str]:
    """(address, context in force, client id)"""
    said: ConnectionSettings = resolve_connection(ClusterTarget(**target))
    return str(said.addresses[0]), said.context.name if said.context else None, said.client_id


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ({}, ("current:1", "current", "of-current")),
        ({"context": "named"}, ("named:1", "named", "of-named")),
        ({"bootstrap": "flag:1"}, ("flag:1", None, "logctl")),
        ({"bootstrap": "flag:1", "context": "named"}, ("flag:1", "named", "of-named")),
        ({"properties": ["client.id=x"]}, ("current:1", "current", "x")),
        ({"properties": ["bootstrap.servers=x:1"]}, ("x:1", None, "logctl")),
        ({"properties": ["bootstrap.servers=x:1"], "context": "named"}, ("x:1", "named", "of-named")),
        ({"command_config": "FILE"}, ("file:1", None, "of-file")),
        ({"command_config": "FILE", "context": "named"}, ("named:1", "named", "of-file")),
        ({"command_config": "FILE", "bootstrap": "flag:1"}, ("flag:1", None, "of-file")),
        ({"command_config": "FILE", "properties": ["client.id=x"]}, ("file:1", None, "x")),
    ],
)
def test_the_nearest_word_wins(tmp_path: Path, target: dict[str, Any], expected: tuple[str, str | None, str]) -> None:
    keep(NAMED, CURRENT, current="current")
    file = tmp_path / "client.properties"
    file.write_text("bootstrap.servers=file:1\nclient.id=of-file\n")
    given = {**target, "command_config": str(file)} if "command_config" in target else target
    assert found(given) == expected


def test_the_properties_of_a_context_win_over_those_of_its_file(tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text("bootstrap.servers=file:1\nclient.id=of-file\n")
    keep(Context("a", command_config=str(file)), Context("b", "b:1", {"client.id": "own"}, str(file)))
    assert found({"context": "a"}) == ("file:1", "a", "of-file")
    assert found({"context": "b"}) == ("b:1", "b", "own")


def test_the_environment_names_cluster_and_context(
    run: Run, cluster: ScriptedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep(Context("a", "absent.invalid:1", guard="read-only"), current="a")
    monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", cluster.bootstrap)
    assert run("topic", "list", "-o", "name")[0] == "orders\n"
    monkeypatch.setenv("LOGCTL_CONTEXT", "a")
    assert run("topic", "list", "-o", "name")[0] == "orders\n"
    run("topic", "delete", "orders", "-y", code=5)
    monkeypatch.delenv("LOGCTL_BOOTSTRAP_SERVER")
    assert "the host name does not resolve" in run("topic", "list", code=7)[1]


@pytest.mark.parametrize("variable", ["LOGCTL_BOOTSTRAP_SERVER", "LOGCTL_CONTEXT"])
def test_an_empty_variable_allows_reads_but_no_change_of_the_default_cluster(
    run: Run, cluster: ScriptedCluster, monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    keep(Context("a", cluster.bootstrap, guard="read-only"), current="a")
    monkeypatch.setenv(variable, "")
    assert run("topic", "list", "-o", "name")[0] == "orders\n"
    assert variable in run("topic", "delete", "orders", "-y", code=2)[1]
    assert variable in run("node", "exec", "all", "true", code=2)[1]
    run("topic", "delete", "orders", "-y", "-C", "a", code=5)  # reaches the guard


def test_without_a_cluster_the_error_names_the_next_step(run: Run) -> None:
    assert "start a node with `logctl up`, or name a cluster with -b" in run("topic", "list", code=2)[1]


def test_a_typing_mistake_in_a_file_is_warned_about_once(run: Run, cluster: ScriptedCluster, tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text("sasl.mechanims=PLAIN\n")
    _, said = run("topic", "list", "-b", cluster.bootstrap, "--command-config", str(file))
    unknown = f"{file}, line 1: sasl.mechanims is not a known client property"
    warning = f"{unknown}; did you mean the client property sasl.mechanisms"
    assert said.startswith(f"warning: {warning}")
    assert said.count("\n") == 1


def test_a_file_without_properties_is_warned_about(run: Run, cluster: ScriptedCluster, tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text("# nothing yet\n")
    _, said = run("topic", "list", "-b", cluster.bootstrap, "--command-config", str(tmp_path / "client.properties"))
    assert said == f"warning: {tmp_path}/client.properties contains no properties\n"


def test_an_address_may_begin_with_its_protocol(run: Run, cluster: ScriptedCluster) -> None:
    listed = run("topic", "list", "-b", cluster.bootstrap)
    assert run("topic", "list", "-b", f"PLAINTEXT://{cluster.bootstrap}") == listed
    _, said = run("topic", "list", "-b", f"SASL_SSL://{cluster.bootstrap}", code=2)
    assert "security.protocol requires SASL, but sasl.mechanism is not set" in said


def test_a_relative_path_in_the_file_of_a_context_is_warned_about(run: Run, tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text("bootstrap.servers=a:1\nssl.truststore.location=ca.pem\n")
    _, said = run("context", "add", "a", "--command-config", str(tmp_path / "client.properties"))
    assert "line 2: ssl.truststore.location=ca.pem is relative to the working directory of each command" in said


@pytest.mark.parametrize(("value", "warns"), [("SCRAM-SHA512", True), ("plain", False), ("${env:LOGIN}", False)])
def test_a_misspelt_mechanism_is_warned_about(run: Run, value: str, warns: bool) -> None:
    for verb, name in (("add", "sasl.mechanism"), ("set", "sasl.mechanisms")):
        _, said = run("context", verb, "a", "-b", "kafka:1", "-X", f"{name}={value}")
        assert (f"does not support {value}" in said) == warns


def test_a_context_has_its_colour_on_a_terminal_and_nowhere_else(monkeypatch: pytest.MonkeyPatch) -> None:
    keep(*(Context(colour, "x:1", colour=colour) for colour in COLOURS))
    for colour in COLOURS:
        with connected(ClusterTarget(context=colour), "1s") as session:
            assert session.label == colour
            with monkeypatch.context() as terminal:
                terminal.setattr("sys.stderr.isatty", lambda: True, raising=False)
                terminal.delenv("NO_COLOR", raising=False)
                assert session.label.startswith("\x1b[1;3")
                assert session.label.endswith(f"m{colour}\x1b[0m")
                terminal.setenv("NO_COLOR", "1")
                assert session.label == colour
    with connected(ClusterTarget("x:1"), "1s") as session:
        assert session.label == ""


def test_without_a_terminal_there_is_no_prompt(run: Run, cluster: ScriptedCluster) -> None:
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "ann"}
    keep(Context("a", cluster.bootstrap, login), current="a")
    _, said = run("topic", "list", code=2)
    assert "no password was given for user ann: there is no terminal" in said
    assert "env:NAME, file:PATH, keyring:SERVICE/USER or prompt:" in said


def test_replacing_a_context_names_the_protections_that_it_loses(run: Run) -> None:
    guarded = "context", "add", "prod", "-b", "a:1", "--cluster-id", "MkU3OEVBNTcwNTJENDM2Qg", "--guard", "read-only"
    run(*guarded)
    assert "no longer" not in run(*guarded, "--replace")[1]
    _, said = run("context", "add", "prod", "-b", "b:1", "--replace")
    assert "MkU3OEVBNTcwNTJENDM2Qg" in said
    assert "--guard read-only" in said


def test_a_variable_that_replaces_the_address_of_a_context_is_named(run, cluster, monkeypatch) -> None:
    keep(Context("a", "elsewhere:1"))
    monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", cluster.bootstrap)
    assert "replaces the address of context a" in run("topic", "list", "-C", "a")[1]


def test_replacing_a_context_names_all_that_it_drops_but_no_secret(run: Run, tmp_path: Path) -> None:
    (file := tmp_path / "client.properties").write_text("security.protocol=SSL\n")
    properties = {"client.id": "ops", "sasl.password": "hunter2"}
    keep(Context("a", "kafka:1", properties, str(file), colour="red", address_map={"x": "y", "kept": "y"}))
    _, warnings = run("context", "add", "a", "-b", "kafka:1", "--replace", "-Xclient.id=ops", "--map-address=kept=y")
    for loss in (f"--command-config {file}", "no longer sets sasl.password;", "--colour red", "no longer maps x;"):
        assert loss in warnings
    assert "hunter2" not in warnings


@pytest.mark.parametrize("pair", ["security.protocol=SSLL", "ssl.ca.location=absent.pem"])
def test_set_keeps_a_working_context_from_an_unusable_property(run: Run, pair: str) -> None:
    keep(Context("a", "kafka:1"))
    before = path().read_text()
    run("context", "set", "a", "-X", pair, code=2)
    assert path().read_text() == before
