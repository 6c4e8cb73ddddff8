"""The dashboard on a cluster without an authorizer."""

from __future__ import annotations

from support.clusters.node import running_node
from support.dashboard import dashboard


def test_a_cluster_without_acls_says_so(tmp_path):
    with running_node(tmp_path) as node, dashboard(node.address, "acls", size=(80, 24)) as dash:
        dash.wait_for("the brokers run without authorizer.class.name")
