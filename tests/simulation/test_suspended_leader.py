"""A leader that is suspended soon after another node's restart, or in a cluster that has been late."""

from __future__ import annotations

import pytest
from support.fakes.scripted_cluster import ScriptedCluster, start_with_topic

pytestmark = pytest.mark.slow


class Cluster(ScriptedCluster):
    has_default_timeouts = True

    def fencing_time_s(self, node_id):
        """Suspend the node until its broker is fenced, and return the simulated time that took."""
        began_s = self.time()
        self.machines[node_id].suspend()
        yield lambda: self.invariants.newest.brokers[node_id].fenced
        assert [broker.broker_id for broker in self.invariants.newest.brokers.values() if broker.fenced] == [node_id]
        self.machines[node_id].go_on()
        return self.time() - began_s


@pytest.mark.parametrize("suspended_role", ["controller", "broker"])
@pytest.mark.parametrize("restarted_role", ["controller", "broker"])
@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_restart_does_not_delay_the_fencing_of_another_node(end, restarted_role, suspended_role):
    cluster = Cluster()

    def having(role, among):
        return next(node for node in among if (node == cluster.controller_id()) == (role == "controller"))

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield 12.0
        restarted = having(restarted_role, (1, 2, 3))
        cluster.keep_down(restarted)
        cluster.machines[restarted].end(end)
        yield 2.0
        cluster.allow_start(restarted)
        yield lambda: cluster.all_unfenced() and len(cluster.partition.isr) == 3
        suspended = having(suspended_role, {1, 2, 3} - {restarted})
        assert (yield from cluster.fencing_time_s(suspended)) < 7.5

    cluster.run_script(script())


def test_a_controller_in_a_busy_cluster_gets_one_session_and_time_to_find_its_successor():
    cluster = Cluster()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        for node in cluster.nodes:
            node.broker.controller_tasks.punctuality.note_busy(node.broker.clock())
        assert 10.0 < (yield from cluster.fencing_time_s(cluster.controller_id())) < 11.5

    cluster.run_script(script())
