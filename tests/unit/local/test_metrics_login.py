"""The stored login for metrics goes only to a node of the same cluster on this machine."""

import pytest
from support.fakes.fixed_results import fix_results

from logctl.common.node_description import LocalNode
from logctl.local import folder_logins, known_folders


@pytest.mark.parametrize(
    ("served", "cluster_id", "host", "port", "is_given"),
    [
        ("127.0.0.1:9", "c", "127.0.0.1", 9, True),
        ("0.0.0.0:9", "c", "127.0.0.1", 9, True),
        ("0.0.0.0:9", "c", "other.invalid", 9, False),
        ("127.0.0.1:9", "c", "127.0.0.1", 8, False),
        ("127.0.0.1:9", "other", "127.0.0.1", 9, False),
    ],
)
def test_the_login_needs_the_address_and_the_cluster(tmp_path, monkeypatch, served, cluster_id, host, port, is_given):
    node = LocalNode(1, "c", str(tmp_path / "node-1"), "running", metrics_address=served)
    fix_results(monkeypatch, known_folders, candidates=[tmp_path], nodes_of=[node])
    fix_results(monkeypatch, folder_logins, has_logins=True, stored_login="login")
    assert folder_logins.node_metrics_login(cluster_id, host, port) == ("login" if is_given else None)
