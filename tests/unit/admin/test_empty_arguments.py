"""An argument that is missing or empty never widens a change."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from support.command_runner import run_command

from logctl.admin.acls.rules import check_principal
from logctl.admin.changes.registry import changes, find, written_operation
from logctl.admin.configs.input import refer_secrets
from logctl.admin.expressions.parameters import TYPES
from logctl.admin.state.files import KINDS, load_state
from logctl.common.errors import UsageError
from logctl.security.first_users import from_flags
from logctl.services.connect.server.setting_sources import read_settings
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.tasks import ChangeTask

RESOURCES = {"grant": {"operation": "all"}, "preset producer": {}, "preset consumer": {"group": "g"}}


@pytest.mark.parametrize("verb", RESOURCES)
@pytest.mark.parametrize(
    ("who", "hint"),
    [
        ({"deny_principal": "User:mallory", "host": "127.0.0.1"}, "--deny-host"),
        ({"host": "127.0.0.1"}, "--principal 'User:*'"),
        ({"principal": "User:ann", "deny_host": "127.0.0.1"}, "--host"),
        ({"deny_host": "127.0.0.1"}, "--deny-principal 'User:*'"),
    ],
)
def test_a_host_without_its_principal_is_refused(verb: str, who: dict[str, str], hint: str) -> None:
    with pytest.raises(UsageError) as refused:
        find("acl", verb).operation({"topic": "s", **RESOURCES[verb], **who})
    assert hint in refused.value.hint


def test_the_form_refuses_a_denial_with_an_allowed_host() -> None:
    task = ChangeTask(find("acl", "grant"))
    form = GenericForm(task, {"deny_principal": "User:m", "host": "127.0.0.1", "operation": "all", "topic": "s"})
    with pytest.raises(UsageError, match="--host"):
        task.operation(form.request(form.initial).arguments)


def test_every_optional_text_of_every_change_refuses_the_empty_text() -> None:
    for change in changes():
        assert {name for names in change.restricted_by for name in names} <= {field.name for field in change.fields}
        for field in change.fields:
            if field.type is str and not field.required:
                with pytest.raises(UsageError, match=f"`{field.name}`"):
                    written_operation(change.noun, change.verb, {**change.example, field.name: ""})


@pytest.mark.parametrize("empty", [None, []])
@pytest.mark.parametrize(
    ("name", "argument"),
    [
        ("acl grant", "host"),
        ("acl revoke", "principal"),
        ("acl revoke", "topic"),
        ("acl revoke", "operation"),
        ("user delete", "mechanism"),
        ("schema delete", "version"),
        ("stream reset", "internal_topic"),
        ("reassign cancel", "partitions"),
        ("group clone-offsets", "topic"),
        ("compact trigger", "partition"),
        ("connector restart", "task"),
        ("quota set", "client"),
        ("node switch-engine", "nodes"),
    ],
)
def test_a_step_with_an_empty_restriction_is_refused(name: str, argument: str, empty: Any) -> None:
    change = find(*name.split())
    with pytest.raises(UsageError, match=f"`{argument}`"):
        written_operation(change.noun, change.verb, {**change.example, argument: empty})


def test_an_empty_list_beside_another_restriction_is_accepted() -> None:
    written_operation("acl", "revoke", {"principal": ["User:ann"], "topic": ["s"], "group": [], "cluster": False})


def test_lint_finds_an_empty_restriction(tmp_path: Path) -> None:
    path = tmp_path / "cancel.yaml"
    path.write_text("name: cancel\ndescription: Cancel.\nsteps: [{change: reassign cancel, with: {partitions: []}}]")
    done = run_command("playbook", "lint", str(path))
    assert done.code != 0
    assert "`partitions`" in done.out + done.err


@pytest.mark.parametrize(
    ("entry", "field"),
    [
        ("acls: [{principal: 'User:a', resource_type: cluster, operation: all, host: }]", "host"),
        ("acls: [{principal: 'User:a', resource_type: cluster, operation: all, permission: }]", "permission"),
        ("quotas: [{user: a, client_id: , limits: {producer_byte_rate: 1}}]", "client_id"),
        ("users: [{name: a, mechanisms: []}]", "mechanisms"),
        ("scope: {acls: [{principal: , resource_type: topic}]}", "principal"),
    ],
)
def test_a_state_file_with_an_empty_restriction_is_refused(tmp_path: Path, entry: str, field: str) -> None:
    path = tmp_path / "state.yaml"
    path.write_text(f"owner: ops\n{entry}")
    with pytest.raises(UsageError, match=rf"\[0\]\.{field}: "):
        load_state([str(path)])


@pytest.mark.parametrize("flag", ["--bootstrap-server", "--context", "--command-config"])
def test_an_empty_name_of_the_cluster_does_not_select_the_default_cluster(flag: str) -> None:
    done = run_command("topic", "delete", "orders", "--dry-run", flag, "")
    assert (done.code, flag in done.err) == (2, True)


@pytest.mark.parametrize("section", KINDS)
def test_a_section_without_a_value_is_refused_when_resources_are_deleted(tmp_path: Path, section: str) -> None:
    path = tmp_path / "state.yaml"
    path.write_text(f"owner: ops\nscope: {{topics: ['p*']}}\n{section}:\n")
    assert not load_state([str(path)]).items
    for verb in ("plan", "apply"):
        done = run_command("state", verb, str(path), "--delete", "-b", "127.0.0.1:1")
        assert (done.code, f"`{section}: []`" in done.err) == (2, True)


@pytest.mark.parametrize(("principal", "meant"), [("User:", "User:NAME"), (":ann", "User:ann"), ("ann", "User:ann")])
def test_the_hint_completes_a_principal(principal: str, meant: str) -> None:
    with pytest.raises(UsageError) as refused:
        check_principal(principal)
    assert refused.value.hint.endswith(f" {meant}")


@pytest.mark.parametrize(
    "read",
    [
        lambda source: refer_secrets({"ssl.key.password": source}, input),
        lambda source: from_flags([f"admin={source}"], input),
        lambda source: read_settings(None, [f"ssl.key.password={source}"], input, print, lambda value: ()),
        lambda source: TYPES["secret"].read("storepass", source),
    ],
    ids=["broker setting", "first user", "worker setting", "playbook parameter"],
)
def test_a_source_that_yields_an_empty_secret_is_refused(read, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("BLANK", "")
    (tmp_path / "blank").touch(mode=0o600)
    for source in ("env:BLANK", f"file:{tmp_path}/blank"):
        with pytest.raises(UsageError, match=source):
            read(source)
