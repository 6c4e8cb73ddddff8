"""An empty fetch counts as a gap only when the broker that answered it has the offset on its disk."""

from types import SimpleNamespace

import pytest

from logctl.client.consuming import remote_waits
from logctl.client.consuming.remote_waits import RemoteWaits

PARTITION = ("orders", 0)


@pytest.mark.parametrize(("leader", "local"), [(1, [PARTITION]), (2, [])])
def test_the_local_start_of_a_new_leader_does_not_count(monkeypatch, leader, local):
    monkeypatch.setattr(remote_waits, "list_offsets", lambda *arguments: {PARTITION: 5})
    cluster = SimpleNamespace(brokers={}, by_leader=lambda partitions: {leader: list(partitions)})
    assert RemoteWaits(cluster, 30, print).local_among(1, {PARTITION: 7}) == local
