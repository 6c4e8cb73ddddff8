"""The refusal to remove the temporary ACLs of an unfinished restore has the command for an administrator."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.restoring import denials
from logctl.common.errors import AccessDenied


def test_the_refusal_has_the_command_that_lifts_the_denials(monkeypatch):
    fix_results(monkeypatch, denials, has_cluster_right=False, temporary_rules_of=[SimpleNamespace(principal="User:a")])
    with pytest.raises(AccessDenied) as refused:
        denials.check_may_lift(None, "t", None)
    [command] = commands_in(refused.value.hint)
    assert command.startswith("acl revoke")
    assert "--deny-principal User:a" in command
