"""The health check `open-transactions`: from the cluster's answers to findings, causes and remedies."""

from __future__ import annotations

from contextlib import contextmanager

import pytest
from support.fakes.cluster_views import NOW_MS, SOUND, causes, causes_of, commands
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs
from support.sessions import session_of

from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.snapshot import observe
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.checks import find, judge
from logctl.admin.health.findings import FindingSeverity, HealthFinding, verdict
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.transactions.blocking import BlockedPartition, BlockingTransaction
from logctl.admin.transactions.producers import find_hanging
from logctl.admin.transactions.transactions import AbortHanging
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.wire import errors
from logctl.wire.messages import describe_producers, describe_transactions
from logctl.wire.messages.list_transactions import ListTransactionsResponse

MINUTE_MS = 60_000
ORDERS = (BlockedPartition("orders", 1, 42, 1200),)
OPEN = BlockingTransaction(7, "pay", ORDERS, 6 * MINUTE_MS, "Ongoing", 15 * MINUTE_MS)
HANGING = BlockingTransaction(9, None, ORDERS, 20 * MINUTE_MS, is_hanging=True)


def view(*transactions):
    return SOUND._replace(transactions=transactions)


@pytest.mark.parametrize(
    ("transaction", "health", "kind", "command"),
    [
        (OPEN, "degraded", "transaction-open", "txn terminate pay"),
        (OPEN._replace(age_ms=2 * MINUTE_MS), "healthy", "transaction-open", "txn terminate pay"),
        (OPEN._replace(state="PrepareCommit"), "degraded", "transaction-open", "txn describe pay"),
        (HANGING, "critical", "transaction-hanging", "txn abort orders --partition 1 --start-offset 42"),
        (HANGING._replace(is_hanging=False), "degraded", "transaction-open", "txn producers --open orders"),
    ],
)
def test_the_remedy_depends_on_the_coordinator(transaction, health, kind, command):
    [cause] = causes(view(transaction))
    assert (verdict(judge(view(transaction))), cause["kind"], commands(cause)) == (health, kind, [command])


def test_the_cause_names_id_partition_age_and_records():
    [cause] = causes(view(OPEN))
    assert cause["title"] == "Transaction pay blocks consumers"
    assert cause["detail"] == (
        "the transaction has been open for 6 min (timeout 15 min); "
        "read_committed consumers cannot read 1,200 records in orders:1"
    )


def test_a_young_transaction_is_no_finding():
    assert judge(view(OPEN._replace(age_ms=30_000)), ["open-transactions"]) == []


def test_many_transactions_are_merged():
    found = causes(view(*(OPEN._replace(transactional_id=f"pay-{number}") for number in range(1000))))
    assert [cause["title"] for cause in found[5:]] == ["995 more transactions block consumers"]


@contextmanager
def unlisted_transaction(*, stable=0, listing=errors.NONE, probe=errors.NOT_COORDINATOR):
    """A cluster whose partition has a transaction of 1970 that no coordinator lists."""
    state = describe_producers.ProducerState(producer_id=9, last_timestamp=1, current_txn_start_offset=0)
    topic = describe_producers.TopicResponse("t", [describe_producers.PartitionResponse(0, active_producers=[state])])
    described = [describe_transactions.TransactionState(error_code=probe)]
    with ScriptedCluster(topics={"t": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        [partition] = ScriptedLogs(scripted).partitions
        partition.end, partition.stable = 5, stable
        scripted.answer("DescribeProducers", lambda *_: describe_producers.DescribeProducersResponse(topics=[topic]))
        scripted.answer("ListTransactions", lambda *_: ListTransactionsResponse(error_code=listing))
        response = describe_transactions.DescribeTransactionsResponse(transaction_states=described)
        scripted.answer("DescribeTransactions", lambda *_: response)
        yield Cluster(client), scripted


def findings(**options):
    """Their severities, and the APIs that were asked."""
    with unlisted_transaction(**options) as (cluster, scripted):
        found = find(cluster, ["open-transactions"], Deadline(30))
        return [finding.severity.value for finding in found], {api for api, _, _ in scripted.brokers[1].asked}


def test_a_user_who_may_not_see_every_id_finds_nothing_hanging_and_needs_force_to_abort():
    abort = AbortHanging("t", 0, 0)
    with unlisted_transaction(probe=errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED) as (cluster, _):
        snapshot = observe(session_of(cluster, Deadline(30)), abort.wants())
        found = find_hanging(cluster, [("t", 0)], 10**12, 1000, Deadline(30), None)
    assert (found.hanging, [type(error) for error in found.failures.values()]) == ([], [AccessDenied])
    assert [harm.kind for harm in unallowed(abort.plan(snapshot), ())] == ["transaction-hidden"]
    forced = abort._replace(forced=True).plan(snapshot)
    assert (len(forced.consequences), unallowed(forced, ())) == (1, ())


def test_deleted_records_and_pending_offsets_are_not_counted_as_held_back():
    with unlisted_transaction(stable=2) as (cluster, _):
        [finding] = find(cluster, ["open-transactions"], Deadline(30))
    assert "read_committed consumers cannot read 3 records in t:0" in finding.sentence
    with_offsets = OPEN._replace(partitions=(*ORDERS, BlockedPartition("__consumer_offsets", 4, 1, 0)))
    [cause] = causes(view(with_offsets))
    assert cause["detail"].endswith("read_committed consumers cannot read 1,200 records in orders:1")
    assert "a group's offset commit is pending" in cause["effects"][1]


def test_a_transaction_hangs_only_if_all_coordinators_answered_a_user_who_may_see_every_id():
    assert findings()[0] == ["critical"]
    assert findings(listing=errors.UNKNOWN_SERVER_ERROR)[0] == ["warning"]
    assert findings(probe=errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)[0] == ["warning"]


def test_stable_partitions_cost_only_their_offsets():
    assert findings(stable=5) == ([], {"ApiVersions", "Metadata", "ListOffsets"})


def test_the_cause_names_the_groups_that_its_transaction_blocks():
    backlogs = [
        Backlog(group, 1, ((PartitionLag("orders", number, 42, -1, "", 0, 42, 99, None), LagVerdict("blocked", "")),))
        for group, number in (("fraud", 1), ("billing", 1), ("audit", 0))
    ]
    assert causes(view(OPEN), backlogs=backlogs)[0]["effects"][0] == "blocks 2 groups: billing, fraud"


def test_groups_that_a_hidden_transaction_blocks_are_a_warning():
    entry = PartitionLag("orders", 1, 42, -1, "", 0, 42, 99, None)
    backlogs = [Backlog("billing", 1, ((entry, LagVerdict("blocked", "")),))]
    refused = HealthFinding(
        "open-transactions", FindingSeverity.INFO, "", "not permitted", obstacle=AccessDenied("no Read")
    )

    def warnings(seen):
        found = causes_of(Evidence(seen, [*judge(seen), refused], NOW_MS, backlogs=backlogs))
        return [cause["title"] for cause in found if cause["severity"] == "warning"]

    assert warnings(SOUND) == ["A transaction blocks consumers of topic orders"]
    assert warnings(view(OPEN)) == ["Transaction pay blocks consumers"]


def lose_requests(scripted, api):
    scripted.answer(api, lambda *_: scripted.brokers[1].hang_up())


@pytest.mark.parametrize("api", ["ListOffsets", "DescribeProducers"])
def test_a_request_that_fails_before_the_deadline_leaves_the_check_unmade(api):
    with unlisted_transaction() as (cluster, scripted):
        lose_requests(scripted, api)
        [finding] = find(cluster, ["open-transactions"], Deadline(30))
    assert finding.serious
    assert finding.obstacle is not None


@pytest.mark.parametrize(
    "failures",
    [
        lambda cluster: find(cluster, ["open-transactions"], Deadline(30))[0].obstacle,
        lambda cluster: find_hanging(cluster, [("t", 0)], 10**12, 1000, Deadline(30), None).failures,
    ],
)
def test_a_transaction_whose_second_reading_is_lost_does_not_count_as_ended(failures):
    with unlisted_transaction() as (cluster, scripted):

        def list_nothing(*_):
            lose_requests(scripted, "DescribeProducers")
            return ListTransactionsResponse()

        scripted.answer("ListTransactions", list_nothing)
        assert failures(cluster)
