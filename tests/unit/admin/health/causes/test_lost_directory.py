"""The remedies for a local node that has lost its log directory."""

import pytest

from logctl.admin.health.causes.brokers import _start_remedies
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.common.node_description import LocalNode


@pytest.mark.parametrize(("pid", "first"), [(None, []), (77, ["logctl node stop 3"])])
def test_a_node_that_still_runs_is_stopped_before_its_start(pid, first):
    emptied = {3: LocalNode(3, "id", "data/node-3", "emptied", pid)}
    remedies = _start_remedies(Evidence(ClusterView("id", 1, {}), [], 0, emptied=emptied), 3, {3})
    assert [remedy["command"] for remedy in remedies] == [*first, "logctl node start 3 --detach"]
