"""The playbooks that restart nodes of this machine."""

import pytest
from confluent_kafka import admin
from support.clusters.apache import quick_environment
from support.clusters.local_cluster import several_up
from support.command_runner import run_command
from support.untidy.contents import contents_kept
from support.untidy.restarts import controller, misplaced_leaders, restarts, rolling_restart

from logctl.local import local_nodes

SLOW_START = "--timeout", "4m"
"""A JVM can need more than the default 30 s beside other tests."""


@pytest.mark.judges("rolling-restart", "failover-drill")
@pytest.mark.parametrize("playbook", ["rolling-restart", "failover-drill"])
def test_the_only_replica_of_a_partition_is_not_stopped_by_default(untidy, playbook):
    with restarts(untidy, 0):
        refusal = untidy.play(playbook, code=5).err
    assert "scratch" in refusal
    assert "--allow outage" in refusal


@pytest.mark.judges("rolling-restart")
def test_every_node_restarts_in_each_run(untidy):
    for _ in range(2):
        with rolling_restart(untidy):
            untidy.play("rolling-restart", *SLOW_START, blocking="true")


@pytest.mark.judges("rolling-restart")
@pytest.mark.clusters("logctl")
def test_a_node_outside_the_data_folder_is_named(new_untidy):
    cluster = new_untidy(secure=False, filled=False)
    elsewhere = cluster.home / "elsewhere"
    listener = "--listener", f"PLAINTEXT://{cluster.address(4)}"
    cluster.run("node", "join", "--directory", elsewhere / "node-4", *listener, "--detach")
    try:
        result = cluster.run("playbook", "plan", "rolling-restart", "-p", f"data={cluster.data}")
    finally:
        local_nodes.kill(local_nodes.describe(elsewhere / "node-4"))
    assert "leaves out node 4" in " ".join((result.out + result.err).split())


@pytest.mark.judges("failover-drill")
def test_another_node_takes_over_in_each_drill(untidy):
    with contents_kept(untidy), untidy.live_clients():
        for _ in range(2):
            before = controller(untidy)
            with restarts(untidy, 1) as restarted:
                untidy.play("failover-drill", *SLOW_START, blocking="true")
            assert restarted == [before] != [controller(untidy)]
            assert misplaced_leaders(untidy) == []


@pytest.mark.judges("failover-drill")
@pytest.mark.clusters("apache")
def test_a_drill_restarts_a_controller_that_is_no_broker(engine, tmp_path):
    flags = "--engine", engine, "--heap", "512m", "--controllers", "separate"
    with several_up(tmp_path, {}, 3, *flags, env=quick_environment()) as bootstrap:
        before = {node.pid for node in local_nodes.running_in(tmp_path)}
        try:
            result = run_command("playbook", "run", "failover-drill", "-p", f"data={tmp_path}", "-b", bootstrap, "-y")
        finally:
            nodes = local_nodes.running_in(tmp_path)
            for node in nodes:
                local_nodes.kill(node)
    assert result.code == 0, result.err
    assert [node.node_id for node in nodes if node.pid not in before] in ([101], [102], [103])


@pytest.mark.judges("secure-running-cluster")
@pytest.mark.clusters("logctl")
def test_a_cluster_that_requires_logins_is_left_alone(untidy):
    with restarts(untidy, 0):
        untidy.play("secure-running-cluster")


@pytest.mark.judges("secure-running-cluster")
@pytest.mark.clusters("logctl")
def test_clients_with_and_without_a_login_use_the_secured_addresses(new_untidy):
    cluster = new_untidy(secure=False)
    with restarts(cluster, 0):
        cluster.play("secure-running-cluster", code=5)
    with contents_kept(cluster), cluster.live_clients():
        cluster.play("secure-running-cluster", blocking="true")
        with restarts(cluster, 0):
            cluster.play("secure-running-cluster", blocking="true")
        cluster.secure = True
        cluster.add_user("shop", "read group *", "read topic orders", "write topic orders")
    assert set(admin.AdminClient(cluster.client_settings("shop")).list_topics(timeout=60).topics) == {"orders"}
    login = "--command-config", cluster.data / "tls/admin.properties"
    with cluster.live_clients():
        cluster.run("node", "secure", "require", "--blocking", *login, "-y")


@pytest.mark.judges("from-logctl-to-apache")
@pytest.mark.clusters("logctl")
def test_only_the_single_node_of_this_cluster_changes_its_engine(untidy, new_untidy):
    single = new_untidy(nodes=1, filled=False)
    no_download = f"--kafka-home,{single.home}"
    with restarts(untidy, 0), restarts(single, 0):
        for cluster in (untidy, single):
            cluster.play("from-logctl-to-apache", data=untidy.data, options=no_download, code=1)


@pytest.mark.judges("from-logctl-to-apache")
@pytest.mark.clusters("logctl")
def test_apache_kafka_takes_over_the_data_and_gives_the_data_back(new_untidy):
    cluster = new_untidy(nodes=1)
    cluster.env |= quick_environment()

    def engine_after(options, code=0):
        with contents_kept(cluster):
            cluster.play("from-logctl-to-apache", data=cluster.data, options=options, code=code)
        return local_nodes.running_in(cluster.data)[0].engine

    with contents_kept(cluster), cluster.live_clients(producer={"enable.idempotence": False}):
        assert engine_after("--heap,256m", code=1) == "logctl"  # Apache Kafka has no log.flush.policy
        assert engine_after("--heap,256m,--unset,log.flush.policy") == "apache"
        cluster.run("playbook", "rollback", "last", "-y")
        assert local_nodes.running_in(cluster.data)[0].engine == "logctl"
        assert engine_after("--heap,256m") == "apache"
        with restarts(cluster, 0):
            assert engine_after("--heap,256m") == "apache"
