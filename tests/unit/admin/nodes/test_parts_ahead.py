"""Which results of the attempt to read all parts together are kept."""

from __future__ import annotations

import pytest
from support.round_trips import counted_round_trips

from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.nodes.parts_ahead import PartsAhead
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster


@pytest.mark.parametrize(
    ("fenced", "timeouts", "read_again"), [((), 0, []), ((4,), 0, ["damage"]), ((), 1, ["fenced", "damage"])]
)
def test_a_part_is_read_again_after_a_timeout_or_for_a_fenced_broker(fenced, timeouts, read_again):
    def read_fenced(cluster, view, deadline):
        reads.append("fenced")
        cluster.client.timeouts += timeouts
        return view._replace(fenced=frozenset(fenced))

    def read_damage(cluster, view, deadline):
        reads.append("damage")
        return view

    reads, cluster, view = [], Cluster(Client([])), ClusterView("id", 1, {})
    ahead = PartsAhead({"fenced": read_fenced, "damage": read_damage})
    with counted_round_trips(), one_reading(cluster):
        ahead.read_rest(cluster, view, Deadline(30))
        for part in ("fenced", "damage"):
            view = ahead.add(part, cluster, view, Deadline(30))
    assert (view.fenced, reads) == (set(fenced), ["fenced", "damage", *read_again])
