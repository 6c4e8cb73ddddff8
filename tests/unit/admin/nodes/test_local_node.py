"""The data folder of a command must hold the connected cluster, and not a copy of that cluster."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.nodes import listening, local_node
from logctl.common.errors import UsageError
from logctl.local import folder_copies, known_folders


@pytest.mark.parametrize(
    ("cluster_id", "copy", "ports_of_copies", "is_refused"),
    [
        ("c", None, {2}, False),
        ("c", None, {1}, True),
        ("c", SimpleNamespace(original="/live"), set(), True),
        (None, SimpleNamespace(original="/live"), set(), False),
    ],
)
def test_a_copy_holds_no_node_of_the_connected_cluster(
    tmp_path, monkeypatch, cluster_id, copy, ports_of_copies, is_refused
):
    (tmp_path / "node-1").mkdir()
    (tmp_path / "node-1/meta.properties").write_text("cluster.id=c\nnode.id=1\n")
    fix_results(monkeypatch, local_node, _cluster_id=cluster_id)
    fix_results(monkeypatch, folder_copies, as_copy=copy, ports_of_copies=ports_of_copies)
    fix_results(monkeypatch, known_folders, ports_of=[1])
    session = offline_session(client=SimpleNamespace(bootstrap=[]))
    with pytest.raises(UsageError) if is_refused else nullcontext():
        assert list(local_node.local_nodes_of(session, str(tmp_path), [1])) == [1]


@pytest.mark.parametrize(("hosts", "is_found"), [(["down", "up"], True), (["down"], False), ([], False)])
def test_one_listening_address_shows_a_running_cluster(monkeypatch, hosts, is_found):
    monkeypatch.setattr(listening, "is_listening", lambda route, host, port: host == "up")
    cluster = offline_session(**{"client.bootstrap": [(host, 1) for host in hosts]}).cluster
    assert listening.has_listening_server(cluster) == is_found
