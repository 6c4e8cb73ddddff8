"""A log that a disk fault keeps from opening at the start of its broker."""

from __future__ import annotations

from support.fakes.scripted_cluster import TOPIC, Script, ScriptedCluster, reassign, start_with_topic


def test_a_change_of_the_partition_does_not_make_an_unopened_log_count_as_lost() -> None:
    cluster = ScriptedCluster({"min.insync.replicas": "1", "log.dirs": "/data/a,/data/b"})
    machine = cluster.machines[3]

    def write_and_end(value: int, how: str) -> Script:
        yield lambda: machine.serves and cluster.leads(3)
        written = cluster.produce(3, value)
        yield lambda: written
        cluster.keep_down(3)
        machine.end(how)
        yield lambda: machine.node is None and cluster.partition.leader == -1

    def script() -> Script:
        yield from start_with_topic(cluster, [3])
        yield from write_and_end(1, "stop")  # writes the checkpoints
        cluster.allow_start(3)
        yield from write_and_end(2, "kill")
        cluster.allow_start(3)
        machine.faulty = True
        for _ in range(2):  # the check for an intact log, and the recovery
            machine.disk.fail("read", path_part=f"{TOPIC}-0/{0:020}.log")
        yield lambda: machine.node.broker.replicas.is_started
        assert cluster.replica(3) is None
        machine.disk.heal()
        yield from reassign(cluster, [1, 3])
        yield lambda: len(cluster.partition.isr) == 2
        assert cluster.replica(1).log.end_offset == 2

    cluster.run_script(script())
