"""What `up` does for a grown or secured cluster: the plan that replicates its topics, and its contexts."""

from __future__ import annotations

from contextlib import nullcontext
from unittest.mock import MagicMock, Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results
from support.fakes.move_snapshots import decided

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts import contexts, session
from logctl.admin.contexts.contexts import Context
from logctl.admin.nodes import local_start, secured_folder, single_replicas
from logctl.common.errors import Declined, OperationFailed, UsageError


@pytest.mark.parametrize("detach", [True, False])
def test_the_override_is_an_option_of_the_printed_command(tmp_path, monkeypatch, detach):
    monkeypatch.setattr(session, "open_session", MagicMock())
    layout, flags, reporter = Mock(members=[Mock(port=1)] * 3), Mock(yes=True, detach=detach), Mock()

    def offer(*_):
        decided(Plan("move", steps=(Step("", "", {}),), consequences=(warning("disk", "not enough disk space"),)))

    try:
        local_start._replicate(tmp_path, layout, flags, "-b x:1", reporter, offer)
        said = reporter.note.call_args.args[0]
    except Declined as error:
        said = error.hint
    assert "add --allow" not in said
    assert "--allow disk" in said.split("`")[-2]


ADDRESSES = ["127.0.0.1:1", "127.0.0.1:2"]


def add(context):
    contexts.update_contexts(lambda known: known.with_context(context))


def test_contexts_with_some_addresses_of_a_grown_cluster_get_all():
    add(Context("own", "localhost:1"))
    add(Context("other", "127.0.0.1:1,127.0.0.1:9"))
    add(Context("tunnelled", "127.0.0.1:1", ssh="bastion"))
    assert secured_folder.complete_contexts(ADDRESSES) == ["own"]
    assert contexts.load().named("own").bootstrap_servers == "127.0.0.1:1,127.0.0.1:2"


def test_the_context_of_a_folder_gets_the_login_when_its_nodes_are_secured(tmp_path):
    add(Context("own", "127.0.0.1:1", backup_store="/backups"))
    add(Context("other", "127.0.0.1:9"))
    secured_folder.save_context(tmp_path / "own", ADDRESSES)
    own = contexts.load().named("own")
    assert (own.command_config, own.backup_store) == (str(tmp_path / "own/tls/admin.properties"), "/backups")
    with pytest.raises(UsageError, match="another cluster"):
        secured_folder.save_context(tmp_path / "other", ADDRESSES)


@pytest.mark.parametrize(
    "fields",
    [
        {"properties": {"sasl.mechanism": "PLAIN"}},
        {"command_config": "/other.properties"},
        {"proxy": "socks5://proxy:1080"},
        {"address_map": {"127.0.0.1:1": "elsewhere:1"}},
    ],
)
def test_a_namesake_context_with_its_own_login_or_route_is_kept(tmp_path, fields):
    add(context := Context("own", "127.0.0.1:1", **fields))
    with pytest.raises(UsageError):
        secured_folder.save_context(tmp_path / "own", ADDRESSES)
    assert contexts.load().named("own") == context


def test_a_move_leaves_a_context_without_a_login_alone(tmp_path):
    add(context := Context("other", "127.0.0.1:9"))
    secured_folder.move_contexts(tmp_path / "new", tmp_path / "old")
    assert contexts.load().named("other") == context


@pytest.mark.parametrize(
    ("topics", "offer", "notes", "warnings"),
    [
        ([], None, 0, 0),
        (["t"], None, 1, 0),
        (["t"], Mock(return_value=True), 0, 0),
        (["t"], Mock(side_effect=Declined("no")), 2, 0),
        (["t"], Mock(side_effect=OperationFailed("broken")), 1, 1),
    ],
)
def test_topics_that_stay_unreplicated_get_a_command(tmp_path, monkeypatch, topics, offer, notes, warnings):
    connected, reporter = Mock(**{"cluster.refresh.return_value.topics": topics}), Mock()
    fix_results(monkeypatch, session, open_session=nullcontext(connected))
    fix_results(monkeypatch, single_replicas, topics_with_minimum_of_one=[])
    local_start._replicate(tmp_path, Mock(members=[Mock(port=1)] * 3), Mock(yes=False), "", reporter, offer)
    assert (reporter.note.call_count, reporter.warn.call_count) == (notes, warnings)
    assert not notes or commands_in(reporter.note.call_args.args[0])[0].startswith("reassign execute")
