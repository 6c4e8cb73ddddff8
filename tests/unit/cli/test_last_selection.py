"""The id 'last' means the newest change of the selected cluster."""

from types import SimpleNamespace

import pytest
from support.shared.cli_context import home, keep

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.target import ClusterTarget
from logctl.cli.shell.journal_selection import records_to_search
from logctl.common.errors import Unreachable, UsageError

__all__ = ["home"]

TEST = SimpleNamespace(cluster_id="t", context="test", bootstrap="127.0.0.1:1", is_foreign=False)
PROD = SimpleNamespace(cluster_id="p", context=None, bootstrap="127.0.0.1:2", is_foreign=False)
CONTEXTS = Context("test", TEST.bootstrap), Context("prod", cluster_id="p"), Context("new", cluster_id="n")


@pytest.mark.parametrize(
    ("target", "meant"),
    [
        (ClusterTarget(), TEST),
        (ClusterTarget(context="prod"), PROD),
        (ClusterTarget(PROD.bootstrap), PROD),
        (ClusterTarget(properties=[f"bootstrap.servers={PROD.bootstrap}"]), PROD),
    ],
)
def test_last_is_of_the_cluster_that_any_command_would_use(target, meant):
    keep(*CONTEXTS, current="test")
    assert records_to_search([TEST, PROD], "last", target) == (meant,)


def test_last_is_of_the_local_cluster_without_a_context(monkeypatch):
    monkeypatch.setattr("logctl.local.local_nodes.default_address", lambda: ("127.0.0.1", 1))
    assert records_to_search([TEST, PROD], "last", ClusterTarget()) == (TEST,)


def test_last_never_falls_back_to_another_cluster():
    keep(*CONTEXTS, current="new")
    with pytest.raises(UsageError):
        records_to_search([TEST, PROD], "last", ClusterTarget())
    with pytest.raises(Unreachable):
        records_to_search([PROD], "last", ClusterTarget(TEST.bootstrap))


def test_without_a_selection_the_journal_must_have_one_cluster():
    assert records_to_search([PROD], "last", ClusterTarget()) == (PROD,)
    with pytest.raises(UsageError):
        records_to_search([TEST, PROD], "last", ClusterTarget())
