"""logctl context set and unset."""

import shlex

import pytest
from support.fixtures.cli import run_in_process
from support.shared.cli_context import home, keep

from logctl.admin.contexts.contexts import Context, load
from logctl.admin.nodes.secured_folder import save_context
from logctl.cli.completion.complete import tree
from logctl.common.errors import UsageError
from logctl.services.backup.admin.location import open_backups

__all__ = ["home"]

PROD = Context(
    "prod",
    "kafka:1",
    {"sasl.mechanisms": "PLAIN", "sasl.password": "canary", "connect.url": "http://ann:canary@connect"},
    cluster_id="id",
    guard="confirm",
    proxy="http://ann@proxy:1",
    proxy_password="canary",
    address_map={"a": "b", "c": "d"},
)


def edit(line):
    keep(PROD)
    done = run_in_process("context", *shlex.split(line))
    assert "canary" not in done.out + done.err
    return done


@pytest.mark.parametrize(
    ("line", "fields", "printed"),
    [
        ("set prod --colour red", {"colour": "red"}, "colour: (not set) -> red"),
        ("set prod --guard none", {"guard": "none"}, "guard: confirm -> none"),
        ("set prod --guard confirm", {}, "unchanged"),
        ("set prod --use", {}, "the current context is prod"),
        ("set prod --map-address A=x", {"address_map": {"A": "x", "c": "d"}}, "-> x"),
        ("set prod -X sasl.password=env:P", {"properties": {**PROD.properties, "sasl.password": "env:P"}}, "-> env:P"),
        ("unset prod guard cluster-id", {"guard": "none", "cluster_id": None}, "cluster-id: id -> (not set)"),
        ("unset prod proxy", {"proxy": None, "proxy_password": None}, "proxy-password:"),
        ("unset prod --unmap-address a", {"address_map": {"c": "d"}}, "map-address a: b ->"),
        ("unset prod -X sasl.mechanism -X sasl.password -X connect.url", {"properties": {}}, "PLAIN ->"),
    ],
)
def test_only_what_is_named_changes(line, fields, printed):
    done = edit(line)
    assert (done.code, load().named("prod")) == (0, PROD._replace(**fields))
    assert printed in done.err


@pytest.mark.parametrize(
    "line",
    [
        "set prod",
        "set absent --colour red",
        "set prod --colour red --guard strict",
        "set prod --colour red --cluster-id ''",
        "set prod --ssh bastion",
        "set prod --rules absent.yaml",
        "set prod --command-config absent.properties",
        "set prod -X sasl.password=canary",
        "unset prod",
        "unset prod nodes",
        "unset prod guard -X client.id",
        "unset prod -X sasl.password=canary",
        "unset prod --unmap-address x",
        "unset prod bootstrap-server -X connect.url",
    ],
)
def test_a_refused_edit_changes_nothing(line):
    assert (edit(line).code, load().contexts) == (2, {"prod": PROD})


def test_set_has_the_options_of_add():
    commands = tree()["commands"]["context"]["commands"]
    assert commands["add"]["options"].keys() - commands["set"]["options"].keys() == {"--replace"}


def test_a_start_of_a_secured_folder_keeps_the_guard_of_its_context(tmp_path):
    save_context(tmp_path / "shop", ["kafka:1"])
    run_in_process("context", "set", "shop", "--guard", "confirm")
    save_context(tmp_path / "shop", ["kafka:2"])
    context = load().named("shop")
    assert (context.bootstrap_servers, context.guard) == ("kafka:2", "confirm")


@pytest.mark.parametrize("command", ["set prod", "add new -b kafka:1"])
def test_a_missing_backup_folder_gets_a_warning(command, tmp_path):
    folder = tmp_path / "new backups"
    line = f"{command} --backup-store '{folder}'"
    assert f"{folder} is not a folder" in edit(line).err
    with pytest.raises(UsageError) as refusal:
        open_backups({"url": str(folder), "settings": {}}, None)
    assert "create the folder" in refusal.value.hint
    folder.mkdir()
    for store in (folder, "s3://bucket/prefix"):
        assert "warning" not in edit(f"set prod --backup-store '{store}'").err


def test_a_data_folder_finds_its_context_by_a_path_with_parent_folders(tmp_path):
    (tmp_path / "work").mkdir()
    save_context(tmp_path / "prod", ["kafka:1"])
    save_context(tmp_path / "work/../prod", ["kafka:1"])
