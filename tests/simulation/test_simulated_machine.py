"""The end of a simulated process."""

from __future__ import annotations

from support.fakes.scripted_cluster import Script, ScriptedCluster, start_with_topic

BEYOND_A_STOP_S = 11.0
"""An orderly stop waits 10 s for its flushes."""


def test_an_orderly_stop_does_not_continue_after_a_power_failure() -> None:
    cluster = ScriptedCluster({"min.insync.replicas": "1"})
    machine = cluster.machines[3]

    def script() -> Script:
        yield from start_with_topic(cluster, [3])
        server = machine.node.server
        flusher = server._rounds.flusher
        flusher.is_stalled = True
        cluster.produce(3, 1)
        yield lambda: flusher.busy
        machine.end("stop")
        yield lambda: server.stopping
        old_disk = machine.disk
        machine.end("power")
        old_disk.end_after(0, power=True)
        yield BEYOND_A_STOP_S
        assert not old_disk.has_ended

    cluster.run_script(script())


def test_a_stopping_server_accepts_no_connection() -> None:
    cluster = ScriptedCluster({"min.insync.replicas": "1"})
    machine = cluster.machines[3]

    def script() -> Script:
        yield from start_with_topic(cluster, [3])
        server = machine.node.server
        server._rounds.flusher.is_stalled = True
        cluster.produce(3, 1)
        yield lambda: server._rounds.flusher.busy
        machine.end("stop")
        yield lambda: server.stopping
        cables = cluster.faults.cables[1, 3], cluster.faults.cables[3, 1]
        in_backlog = machine.node.connect(lambda data: None, lambda: None, cables)
        assert not any(connection.reading for connection in server.connections.values())
        assert not machine.listens
        yield lambda: not in_backlog.open
        machine.end("kill")

    cluster.run_script(script())
