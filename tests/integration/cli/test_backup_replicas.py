"""A copy has the replicas and the min.insync.replicas of its original, whichever brokers run at the moment."""

from contextlib import ExitStack

from confluent_kafka.admin import AdminClient, ConfigResource
from support.clusters.local_cluster import several_up
from support.command_runner import run_command
from support.waiting import wait_until


def logctl(line, code=0):
    done = run_command(*line.split(), "--timeout", "2m")
    assert done.code == code, done.err


def test_a_stopped_broker_costs_a_restore_a_mirror_and_a_query_no_replica(tmp_path_factory):
    store, folders = tmp_path_factory.mktemp("store"), [tmp_path_factory.mktemp(side) for side in ("source", "target")]
    with ExitStack() as stack:
        source, target = (stack.enter_context(several_up(folder, {}, 3)) for folder in folders)
        logctl(f"topic create saved copied --replication-factor 3 --config min.insync.replicas=2 -b {source}")
        logctl(f"backup create --store {store} -b {source}")
        logctl(f"node stop 3 --data {folders[1]} -y")
        target = target.rpartition(",")[0]
        admin = AdminClient({"bootstrap.servers": target})
        wait_until(lambda: len(admin.list_topics(timeout=60).brokers) == 2, "the stopped broker to leave")
        logctl(f"backup restore --store {store} --topic saved -y -b {target}")
        logctl(f"mirror run --once --topic copied --from {source} --to {target}")
        script = "CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='saved', VALUE_FORMAT='JSON');"
        script += "CREATE STREAM r AS SELECT * FROM s;"
        assert run_command("sql", script, "-y", "-b", target, "--timeout", "2m").code == 0
        assert len(admin.list_topics("R", 60).topics["R"].partitions[0].replicas) == 3
        for name in "saved", "copied":
            [settings] = admin.describe_configs([ConfigResource("topic", name)]).values()
            replicas = admin.list_topics(name, 60).topics[name].partitions[0].replicas
            assert (len(replicas), settings.result(60)["min.insync.replicas"].value) == (3, "2"), name
