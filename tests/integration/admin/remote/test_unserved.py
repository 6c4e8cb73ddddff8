"""An older build is not installed under the members of groups that it does not serve."""

import pytest
from support.clients.live_groups import share_member
from support.clusters.node import running_node

from logctl.admin.remote.executable import build_from
from logctl.admin.remote.unserved import unserved_uses
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Declined

VERSIONS = "site-packages/logctl/engine/controller/versions.py"
OLDER = build_from("12ab", {VERSIONS: 'SUPPORTED_FEATURES = {}\nCARRIED_FEATURES = {"share.version": (0, 2)}'})
NEWER = build_from("34cd", {VERSIONS: 'SUPPORTED_FEATURES = {"share.version": (0, 2)}'})


def test_only_a_share_group_with_members_refuses_an_older_build(tmp_path):
    settings = {"offsets.topic.num.partitions": "1"}
    with running_node(tmp_path, settings) as node, Client(parse_addresses(node.address), "test") as client:

        def warnings(build, blocking=False):
            return unserved_uses(Cluster(client), build, blocking, Deadline(60))

        with share_member(node.address, "workers", "jobs"):
            with pytest.raises(Declined, match="workers"):
                warnings(OLDER)
            assert "workers" in warnings(OLDER, blocking=True)[0]
            assert warnings(NEWER) == []
        assert warnings(OLDER) == []
