"""Which backup store a connection has."""

import pytest

from logctl.admin.contexts.contexts import Context, update_contexts
from logctl.admin.contexts.protection import only_backup_store
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE, ClusterTarget, resolve_connection


@pytest.mark.parametrize(
    ("variable", "target", "store"),
    [
        (None, {}, "/context"),
        ("/variable", {}, "/variable"),
        ("", {}, ""),
        ("/variable", {"is_mirror_side": True}, "/context"),
        ("/variable", {"is_temporary": True}, "/context"),
    ],
)
def test_the_variable_wins_over_the_context_except_for_a_second_cluster(monkeypatch, variable, target, store):
    update_contexts(lambda known: known.with_context(Context("site", "127.0.0.1:1", backup_store="/context")))
    monkeypatch.delenv(BACKUP_STORE_VARIABLE, raising=False)
    if variable is not None:
        monkeypatch.setenv(BACKUP_STORE_VARIABLE, variable)
    target = ClusterTarget(context="site", **target)
    assert only_backup_store(target, resolve_connection(target)) == store
