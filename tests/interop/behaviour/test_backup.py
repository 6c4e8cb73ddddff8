"""A backup and its restore, as librdkafka sees them."""

from __future__ import annotations

from support.clients.backups import commit, read_topic, write_transactions
from support.clusters.engine_matrix import OURS3, only


@only("apache", OURS3)
def test_a_restore_has_the_committed_records_and_each_group_its_next_record(logctl, cluster, fresh, tmp_path):
    name, copy, group, address = fresh("saved"), fresh("restored"), fresh("readers"), cluster.bootstrap
    store = "--store", str(tmp_path)
    logctl("topic", "create", name, "--partitions", "2", "--config", "retention.ms=-1")
    write_transactions(address, name)
    logctl("backup", "create", *store, "--topic", name)
    logctl("record", "produce", name, "-p", "0", stdin="last\n")
    commit(address, group, name, 9)
    logctl("backup", "create", *store, "--topic", name)
    logctl("backup", "prune", *store, "--older-than", "1ms", "-y")
    assert [point["records"] for point in logctl("backup", "list", *store, "-o", "json").json["points"]] == [7]
    assert logctl("backup", "verify", *store, "--max-age", "1h", "-o", "json").json["faults"] == []
    logctl("backup", "restore", *store, "--topic", name, "--as", copy)
    records = read_topic(address, name)
    assert read_topic(address, copy) == records
    assert read_topic(address, copy, group) == {0: records[0][4:]}
    assert "aborted" not in logctl("record", "consume", name, "--isolation", "read_committed").err
    logctl("topic", "delete", name, copy, "-y")
