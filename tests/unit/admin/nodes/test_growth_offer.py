"""What `up` does for a grown or secured cluster: the plan that replicates its topics, and its contexts."""

from __future__ import annotations

from unittest.mock import MagicMock, Mock

import pytest

from logctl.admin.contexts import contexts, session
from logctl.admin.contexts.contexts import Context
from logctl.admin.moves.gates import ClosedGate, pass_gates
from logctl.admin.nodes import local_start, secured_folder
from logctl.common.errors import Declined, UsageError


@pytest.mark.parametrize("detach", [True, False])
def test_the_override_is_an_option_of_the_printed_command(tmp_path, monkeypatch, detach):
    monkeypatch.setattr(session, "open_session", MagicMock())
    layout, flags, reporter = Mock(members=[Mock(port=1)] * 3), Mock(yes=True, detach=detach), Mock()

    def offer(*_):
        pass_gates([ClosedGate("disk", "not enough disk space")], ())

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
