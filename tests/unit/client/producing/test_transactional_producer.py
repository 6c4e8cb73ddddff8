"""The transactional producer under faults that real brokers do not commit on request."""

from __future__ import annotations

from collections import defaultdict
from contextlib import ExitStack
from functools import partial

import pytest
from support.command_runner import run_command
from support.fakes.scripted import ScriptedCluster
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import GroupMetadata
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transaction_errors import CommitUnknown, ProducerFenced, TransactionAbortable
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.messages import add_partitions_to_txn, api_versions, produce, txn_offset_commit
from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnResponse
from logctl.wire.messages.end_txn import EndTxnResponse
from logctl.wire.messages.find_coordinator import Coordinator, FindCoordinatorResponse
from logctl.wire.messages.init_producer_id import InitProducerIdResponse
from logctl.wire.records import NewRecord, read_header

LOST = object()
APIS = ("InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "Produce", "EndTxn")


class Coordinated:
    """Accepts every request, after the error codes or lost connections in `faults`. `log`: API, version and broker."""

    def __init__(self, cluster, level):
        self.cluster, self.level = cluster, level
        self.coordinator, self.epoch = 1, -1
        self.faults = defaultdict(list)
        self.log, self.batches, self.ends = [], [], []
        cluster.answer("FindCoordinator", self._find)
        for node, broker in cluster.brokers.items():
            broker.answer("ApiVersions", lambda request, version, broker=broker: self._versions(broker))
            for api in APIS:
                broker.answer(api, partial(self._answer, api, node))

    def _versions(self, broker):
        features = [api_versions.FinalizedFeatureKey("transaction.version", self.level, self.level)]
        return api_versions.ApiVersionsResponse(api_keys=broker._offered(), finalized_features=features)

    def _find(self, request, version):
        port = self.cluster.brokers[self.coordinator].port
        found = [Coordinator(key, self.coordinator, "127.0.0.1", port) for key in request.coordinator_keys]
        return FindCoordinatorResponse(coordinators=found)

    def _answer(self, api, node, request, version):
        self.log.append((api, version, node))
        code = self.faults[api].pop(0) if self.faults[api] else errors.NONE
        if api != "Produce" and node != self.coordinator:
            code = errors.NOT_COORDINATOR
        return None if code is LOST else getattr(self, api)(request, version, code)

    def InitProducerId(self, request, version, code):  # noqa: N802
        self.epoch += not code
        return InitProducerIdResponse(error_code=code, producer_id=7, producer_epoch=self.epoch)

    def AddPartitionsToTxn(self, request, version, code):  # noqa: N802
        result = add_partitions_to_txn.AddPartitionsToTxnPartitionResult(0, code)
        topics = [add_partitions_to_txn.AddPartitionsToTxnTopicResult("t", [result])]
        return add_partitions_to_txn.AddPartitionsToTxnResponse(results_by_topic_v3_and_below=topics)

    def AddOffsetsToTxn(self, request, version, code):  # noqa: N802
        return AddOffsetsToTxnResponse(error_code=code)

    def TxnOffsetCommit(self, request, version, code):  # noqa: N802
        self.offset_commit = request
        partitions = [txn_offset_commit.TxnOffsetCommitResponsePartition(0, code)]
        topic = txn_offset_commit.TxnOffsetCommitResponseTopic(name="t", partitions=partitions)
        return txn_offset_commit.TxnOffsetCommitResponse(topics=[topic])

    def Produce(self, request, version, code):  # noqa: N802
        [topic] = request.topic_data
        headers = [read_header(data.records) for data in topic.partition_data]
        assert request.transactional_id == "pay"
        self.batches += [(header.producer_epoch, header.base_sequence) for header in headers if not code]
        results = [produce.PartitionProduceResponse(index=data.index, error_code=code) for data in topic.partition_data]
        return produce.ProduceResponse([produce.TopicProduceResponse(topic.name, topic.topic_id, results)])

    def EndTxn(self, request, version, code):  # noqa: N802
        if not code:
            self.ends.append("commit" if request.committed else "abort")
            self.epoch += version >= 5
        return EndTxnResponse(error_code=code, producer_id=7, producer_epoch=self.epoch)


@pytest.fixture(params=[1, 2], ids=["v1", "v2"])
def cluster(request):
    with ScriptedCluster(1, 2, topics={"t": [2], "u": [2]}) as scripted:
        yield Coordinated(scripted, request.param)


@pytest.fixture
def start(cluster):
    with ExitStack() as stack:

        def call(timeout_s=10.0, **options):
            client = stack.enter_context(Client(parse_addresses(cluster.cluster.bootstrap)))
            settings = ProduceOptions(timeout_s=timeout_s, **options)
            producer = TransactionalProducer(Cluster(client), "pay", settings, lambda: 0)
            producer.init(Deadline(10))
            return producer

        yield call


def write(producer, *topics):
    producer.begin()
    for topic in topics or "t":
        producer.topic(topic, Deadline(10)).add(NewRecord(None, b"x"), 1)


def test_the_finalized_level_selects_the_requests(cluster, start):
    producer = start()
    write(producer)
    producer.flush()
    producer.send_offsets(GroupMetadata("g", "member", 3, "instance"), {("t", 0): 5})
    producer.commit()
    write(producer)
    producer.commit()
    sent = [f"{api} {version}" for api, version, _ in cluster.log[1:]]
    if cluster.level == 2:
        assert sent == ["Produce 13", "TxnOffsetCommit 5", "EndTxn 5", "Produce 13", "EndTxn 5"]
    else:
        records = ["AddPartitionsToTxn 3", "Produce 11"]
        assert sent == [*records, "AddOffsetsToTxn 4", "TxnOffsetCommit 4", "EndTxn 4", *records, "EndTxn 4"]
    assert cluster.batches == [(0, 0), (1, 0) if cluster.level == 2 else (0, 1)]
    commit = cluster.offset_commit
    member = commit.member_id, commit.generation_id_or_member_epoch, commit.group_instance_id
    assert member == ("member", 3, "instance")


def test_an_empty_transaction_sends_nothing(cluster, start):
    producer = start()
    producer.begin()
    producer.commit()
    assert [api for api, _, _ in cluster.log] == ["InitProducerId"]


@pytest.mark.parametrize("fault", [LOST, errors.CONCURRENT_TRANSACTIONS, errors.COORDINATOR_LOAD_IN_PROGRESS])
def test_every_request_is_repeated_and_follows_the_coordinator(cluster, start, fault):
    cluster.faults.update({api: [fault] for api in APIS})
    producer = start()
    write(producer, "t", "u")
    producer.send_offsets(GroupMetadata("g"), {("t", 0): 5})
    cluster.coordinator = 2
    producer.commit()
    assert (cluster.ends, cluster.batches, cluster.log[-1][2]) == (["commit"], [(0, 0), (0, 0)], 2)


def test_a_late_copy_of_a_commit_cannot_end_the_next_transaction(cluster, start):
    """KAFKA-17754: the lost EndTxn has epoch 0."""
    producer = start()
    cluster.faults["EndTxn"] = [LOST]
    for _ in range(2):
        write(producer)
        producer.commit()
    assert cluster.batches == [(0, 0), (1, 0)]


@pytest.mark.parametrize(
    "code", [errors.MESSAGE_TOO_LARGE, errors.OUT_OF_ORDER_SEQUENCE_NUMBER, errors.TRANSACTION_ABORTABLE]
)
def test_a_refused_record_forbids_the_commit_and_the_next_transaction_is_clean(cluster, start, code):
    producer = start()
    cluster.faults["Produce"] = [errors.NONE, code]
    write(producer, "t", "u")
    for _ in range(2):
        with pytest.raises(TransactionAbortable, match=errors.describe(code).name):
            producer.commit()
    producer.abort()
    write(producer, "u")
    producer.commit()
    assert (cluster.ends, cluster.batches) == (["abort", "commit"], [(0, 0), (1, 0)])


def test_offsets_of_a_consumer_that_lost_its_partitions_forbid_the_commit(cluster, start):
    producer = start()
    cluster.faults["TxnOffsetCommit"] = [errors.ILLEGAL_GENERATION]
    write(producer)
    with pytest.raises(TransactionAbortable, match="offsets of group g: ILLEGAL_GENERATION"):
        producer.send_offsets(GroupMetadata("g", "member", 3), {("t", 0): 5})
    with pytest.raises(TransactionAbortable):
        producer.commit()
    producer.abort()
    assert (cluster.ends, cluster.batches) == (["abort"], [])


def test_a_fenced_producer_sends_nothing_more(cluster, start):
    producer = start()
    cluster.faults["EndTxn"] = [errors.PRODUCER_FENCED]
    write(producer)
    for step in (producer.commit, producer.abort, producer.begin):
        with pytest.raises(ProducerFenced):
            step()
    assert [api for api, _, _ in cluster.log].count("EndTxn") == 1


@pytest.mark.parametrize("first", [LOST, errors.COORDINATOR_NOT_AVAILABLE, errors.NOT_COORDINATOR])
def test_a_refusal_after_an_unanswered_commit_is_an_unknown_outcome(cluster, start, first):
    producer = start()
    cluster.faults["EndTxn"] = [first, errors.PRODUCER_FENCED]
    write(producer)
    with pytest.raises(CommitUnknown):
        producer.commit()


def test_a_commit_of_unknown_outcome_can_be_repeated_but_not_aborted(cluster, start):
    producer = start(timeout_s=1.0)
    cluster.faults["EndTxn"] = [LOST] * 100
    write(producer)
    with pytest.raises(CommitUnknown):
        producer.commit()
    with pytest.raises(AssertionError, match="unknown outcome"):
        producer.abort()
    cluster.faults.clear()
    producer.commit()
    assert cluster.ends == ["commit"]


@pytest.mark.parametrize("cluster", [2], indirect=True)
def test_a_queued_batch_does_not_expire_while_the_caller_does_other_work(cluster, start):
    producer = start(timeout_s=1.5, batch_bytes=1)
    cluster.faults["Produce"] = [errors.CONCURRENT_TRANSACTIONS]
    write(producer)
    other_work = Deadline(1.5)
    wait_until(lambda: other_work.expired, "the timeout of a batch to pass")
    producer.commit()
    assert (cluster.ends, cluster.batches) == (["commit"], [(0, 0)])


def test_a_cluster_without_epoch_bumps_is_refused(cluster, start):
    cluster.cluster.brokers[1].versions["InitProducerId"] = (0, 2)
    with pytest.raises(NotOffered, match=r"added in Apache Kafka 2\.5"):
        start()


def produce_command(cluster, *flags):
    words = ["record", "produce", "t", "--transactional-id", "pay", "-b", cluster.cluster.bootstrap, *flags]
    return run_command(*words, stdin=b"a\n")


def test_the_command_reports_an_unknown_outcome_and_how_to_check_it(cluster):
    cluster.faults["EndTxn"] = [LOST, errors.PRODUCER_FENCED]
    done = produce_command(cluster)
    assert (done.code, cluster.ends) == (6, [])
    assert "its outcome is unknown" in done.err
    assert "`logctl txn describe pay -b " in done.err
    assert "committed in" not in done.err


def test_the_command_reports_an_abort_that_was_not_confirmed(cluster):
    cluster.faults.update(Produce=[errors.TOPIC_AUTHORIZATION_FAILED], EndTxn=[errors.UNKNOWN_SERVER_ERROR])
    done = produce_command(cluster)
    assert done.code == 8
    assert "the transaction's abort was not confirmed" in done.err
    assert "`logctl txn terminate pay -b " in done.err


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (("--acks", "1"), "cannot be combined with --acks 1"),
        (("--no-idempotent",), "cannot be combined with --no-idempotent"),
        (("--transaction-timeout", "60000"), "needs a unit"),
        (("--transaction-timeout", "9w"), "between 1 ms and 24 days"),
        (("--transactional-id", ""), "1 to 32,767 bytes"),
        (("--partition", "5"), "there is no partition 5"),
    ],
)
def test_wrong_options_are_refused_before_a_producer_is_fenced(cluster, flags, message):
    done = produce_command(cluster, *flags)
    assert (done.code, cluster.log) == (2, [])
    assert message in done.err
