"""Tests of the data that `v0.4.0/write_data.py` lists, which the archives of later releases also have."""

import json

import pytest
from confluent_kafka import AcknowledgeType, ShareConsumer
from released import streams_member
from released.archives import opened, unpack, unstarted
from released.clients import ask_registry, values
from released.since_v0_3 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from released.since_v0_3 import REGISTRY_PORT, SOURCE, carry_out, committed_offset, rows, stored, undo
from support.clients.http_status import status_of
from support.waiting import settles, wait_until

from logctl.engine.log.checkpoints import parse_offsets

STANDBY, ELIGIBLE = "127.0.0.1:9607", "127.0.0.1:9611"
WITH_LOGIN = (("registry", "9616/subjects"), *(("metrics", f"{port}/metrics") for port in (9615, 9618, 9619)))


def setting(cluster, *entity_and_name):
    return cluster("config", "get", *entity_and_name).strip()


# -- share and streams groups ------------------------------------------------------------------------------------------


def take_jobs(address, group, failing=None):
    """Returns the offset and delivery count of each job up to the last one. All but `failing` are accepted."""
    settings = {"bootstrap.servers": address, "group.id": group, "share.acknowledgement.mode": "explicit"}
    counts = {}
    with ShareConsumer(settings) as consumer:

        def has_last():
            for job in consumer.poll(0.2):
                counts.setdefault(job.offset(), job.delivery_count())
                consumer.acknowledge(
                    job, AcknowledgeType.RELEASE if job.offset() == failing else AcknowledgeType.ACCEPT
                )
            consumer.commit_sync()
            return 6 in counts

        consumer.subscribe(["jobs"])
        wait_until(has_last, lambda: f"job 6, after {counts}")
    return counts


def test_a_share_group_gets_only_its_unfinished_jobs_and_counts_on(source):
    assert take_jobs(SOURCE, "workers") == {1: 3, 3: 2, 6: 1}


def test_stored_deliveries_count_towards_the_limit_for_a_dead_letter(source):
    take_jobs(SOURCE, "retriers", failing=1)
    settles(lambda: values(SOURCE, "dlq.jobs"), ["job 4", "job 1"], 60)


def test_a_streams_member_goes_on_with_its_epoch_tasks_and_offset(source):
    epoch = stored(source, "streams.json")
    assert committed_offset(SOURCE, "counter", "words") == 1
    assert streams_member.commit(SOURCE, epoch, 2) == 0
    response = streams_member.heartbeat(SOURCE, epoch, [0, 1])
    assert (response.error_code, response.member_epoch) == (0, epoch)
    assert not response.status
    assert response.active_tasks is None, "the assignment is sent only if it has changed"


# -- plans and the journal ---------------------------------------------------------------------------------------------


def test_a_change_of_a_group_setting_is_undone(source):
    limit = ("--group", "patient", "share.delivery.count.limit")
    assert setting(source, *limit) == "9"
    undo(source, "config set")
    settles(lambda: setting(source, *limit), "5")


def test_a_reset_of_offsets_is_undone(source):
    assert committed_offset(SOURCE, "editors", "drafts") == 3
    undo(source, "group reset")
    assert committed_offset(SOURCE, "editors", "drafts") == 2


def test_a_plan_file_with_consequences_trims_a_topic(source):
    assert "records-deleted" in [one["kind"] for one in stored(source, "plans/topic-trim.json")["consequences"]]
    carry_out(source, "topic-trim", "topic", "trim")
    assert values(SOURCE, "drafts") == ["three"]


# -- schemas -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("subject", ["order", "bill", "person"])
def test_a_schema_is_found_by_its_guid(source, subject):
    version = stored(source, "registry.json")[f"/subjects/{subject}/versions/latest"]["body"]
    assert ask_registry(REGISTRY_PORT, f"/schemas/guids/{version['guid']}")["body"]["schema"] == version["schema"]


def test_a_record_with_a_guid_in_its_header_is_decoded(source):
    assert json.loads(source("record", "consume", "addresses", "--decode")) == {"city": "Oslo"}


# -- SQL ---------------------------------------------------------------------------------------------------------------


def produce(cluster, topic, key, **row):
    cluster("record", "produce", topic, "-K", "=", stdin=f"{key}={json.dumps(row)}\n".encode())


def last_row(topic):
    return json.loads(values(SOURCE, topic)[-1])


def test_sessions_go_on_from_their_changelog_and_aggregates_from_their_state(source):
    """The new visit lies between ann's two sessions, and merges them."""
    produce(source, "visits", "ann", visitor="ann", page="cart", seen=60_000)
    settles(lambda: last_row("HABITS"), {"PAGES": 2, "NEWEST": [110_000, 60_000], "COUNTS": {"home": 2, "cart": 2}}, 60)
    sessions = "SELECT windowstart, windowend, ARRAY_JOIN(ARRAY_SORT(pages), '+') AS pages FROM trails"
    sessions += " WHERE visitor = 'ann'"
    settles(lambda: rows(source, sessions), ["10000,110000,cart+cart+home+home"], 60)


def test_a_join_restores_both_tables_from_its_changelog(source):
    produce(source, "cities", "oslo", mayor="olga")
    produce(source, "people", "bob", city="rome")
    settles(lambda: rows(source, "SELECT name, mayor FROM mayors ORDER BY 1"), ["ann,olga", "bob,remo"], 60)


def test_the_statements_of_the_release_change_nothing(source):
    script = ";".join(query["statement"] for query in source.json("query", "describe")["queries"])
    assert not source.json("query", "apply", script)["changed"]


# -- log directories ---------------------------------------------------------------------------------------------------


def test_the_checksums_of_checkpoints_are_accepted_and_checked(release, tmp_path):
    unpack(release, tmp_path)
    for kind, offset in (("log-start", 10), ("recovery-point", 42), ("replication", 42)):
        content = (tmp_path / "source" / "node-1" / f"{kind}-offset-checkpoint").read_bytes()
        assert parse_offsets(content)["orders", 0] == offset
        with pytest.raises(ValueError, match="checksum"):
            parse_offsets(content.replace(b"orders 0 ", b"orders 0 1"))


def test_an_eligible_replica_leads_while_the_last_leader_stays_down(release, tmp_path):
    with unstarted(release, tmp_path, "eligible", ELIGIBLE) as cluster:

        def leader_and_eligible():
            [partition] = cluster.json("topic", "describe", "ledger")["topics"][0]["partitions"]
            return partition["leader"], partition["elr"]

        cluster.local("node", "start", "1", "2", "--detach")
        settles(leader_and_eligible, (2, [3]), 60)


# -- mirror ------------------------------------------------------------------------------------------------------------


def test_a_mirror_fails_over_by_its_stored_account_groups_and_decisions(release, tmp_path):
    with opened(release, tmp_path, "standby", STANDBY) as cluster:
        assert not cluster.changed_answers()
        failover = ("mirror", "failover", "--source-lost", "-y")
        refused = cluster.run(*failover)
        assert refused.code != 0
        assert "topic:_schemas" in refused.err
        cluster(*failover, "--leave", "topic:_schemas")
        assert setting(cluster, "--topic", "notes", "max.message.bytes") == "5000"
        assert setting(cluster, "--topic", "notes", "cleanup.policy") == "delete"
        assert setting(cluster, "--topic", "notes", "retention.ms") == "-1"
        assert setting(cluster, "--group", "workers", "share.delivery.count.limit") == "7"
        assert min(take_jobs(STANDBY, "workers")) == 1


# -- service logins ----------------------------------------------------------------------------------------------------


def test_services_require_their_stored_logins_and_a_query_keeps_its_rights(release, tmp_path):
    with opened(release, tmp_path, "logins", None) as cluster:
        acls = cluster.before["acl"]["acls"]
        [added] = (acl for acl in acls if acl["resource_name"] == "__mirror.")  # a query must see a failback
        assert (added["principal"], added["operation"]) == ("User:logctl-sql", "read")
        if added not in cluster.released()["acl"]["document"]["acls"]:  # releases before 0.8.0
            acls.remove(added)
        users = cluster.before["user"]["users"]  # the registry has got a user of its own
        users.remove(next(user for user in users if user["name"] == "logctl-registry"))
        acls[:] = (acl for acl in acls if acl["principal"] != "User:logctl-registry")
        assert not cluster.changed_answers()
        logins = stored(cluster, "logins.json")
        for kind, place in WITH_LOGIN:
            assert [status_of(f"http://127.0.0.1:{place}", login) for login in (None, logins[kind])] == [401, 200]
        cluster("record", "produce", "clicks", stdin=b'{"page": "home"}\n')
        settles(lambda: rows(cluster, "SELECT page, total FROM views"), ["home,2"], 60)
