"""A scripted cluster whose nodes stop together, and whose disks may go back in time."""

from support.fakes.scripted_cluster import ScriptedCluster

from logctl.engine.log.strays import list_strays
from logctl.engine.simulation.client_ledger import read_all
from logctl.engine.simulation.power_cuts import values_in


class Outage(ScriptedCluster):
    """Disks go back in time here, so the invariants end with the outage. `fatal`: the nodes that have given up."""

    def __init__(self, settings={}, eligible=1):  # noqa: B006
        settings = {"min.insync.replicas": "2", "replica.lag.time.max.ms": "700", **settings}
        super().__init__(settings, {"eligible.leader.replicas.version": eligible})
        self.has_begun, self.fatal = False, set()

    def node_ticked(self, machine):
        if not self.has_begun:
            super().node_ticked(machine)

    def node_logged(self, machine, kind):
        if kind == "fatal":
            machine.faulty = True
            self.fatal.add(machine.node_id)
            self.keep_down(machine.node_id)

    def _begin_recovery(self):
        self.loop.stop()

    def write(self, leader, *values):
        for value in values:
            answers = self.produce(leader, value)
            yield answers.copy
            assert not answers[0].error_code

    def stop(self, *node_ids, how="power"):
        self.has_begun = self.ledger.topics["orders"].lossy = True
        for node_id in node_ids:
            self.keep_down(node_id)
            self.machines[node_id].end(how)
        yield lambda: not any(self.machines[node_id].node for node_id in node_ids)
        self.faults.mend()

    def start(self, *node_ids):
        for node_id in node_ids:
            self.allow_start(node_id)

    def served(self):
        """Return the leader's values, or None without a leader."""
        leaders = [replica for replica in map(self.replica, self.node_ids) if replica is not None and replica.is_leader]
        return [value for _, value in read_all(leaders[0].log)] if leaders else None

    def strays(self, node_id):
        disk = self.machines[node_id].disk
        return [(cut, list(values_in(disk, path))) for path, cut in list_strays(disk, "/data/a")]
