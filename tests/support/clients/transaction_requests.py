"""The requests of a transactional producer, one by one and with any id and epoch, to a single node.

    producer = RawProducer(ask, "payments", "orders")
    first = producer.init().identity
    assert producer.add(first, 0) == producer.produce(first, 0) == "NONE"
    assert producer.end(first, commit=True).error == "NONE"

`ask(request, version)` returns the response. Errors are returned by name. `version_2=True` selects the request versions
of transaction.version 2.
"""

from __future__ import annotations

from collections import Counter
from time import time
from typing import NamedTuple

from logctl.wire import errors
from logctl.wire.messages import txn_offset_commit as offsets
from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from logctl.wire.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from logctl.wire.messages.describe_transactions import DescribeTransactionsRequest
from logctl.wire.messages.end_txn import EndTxnRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest
from logctl.wire.records import NewRecord, build_batch, iter_batches, iter_records, read_header


class Identity(NamedTuple):
    producer_id: int = -1
    epoch: int = -1


class Outcome(NamedTuple):
    error: str
    identity: Identity


NEW = Identity()


def name_of(code):
    return errors.describe(code).name


class RawProducer:
    """Its group has the name of its transactional id."""

    def __init__(self, ask, transactional_id, topic, timestamp_ms=None):
        self.timestamp_ms = timestamp_ms or int(time() * 1000)
        self.ask = ask
        self.transactional_id = transactional_id
        self.topic = topic
        self.sequences = Counter()

    def init(self, current=NEW, timeout_ms=60_000, version=5):
        return outcome_of(self.ask(InitProducerIdRequest(self.transactional_id, timeout_ms, *current), version))

    def add(self, identity, partition, version=3):
        topics = [AddPartitionsToTxnTopic(self.topic, [partition])]
        response = self.ask(AddPartitionsToTxnRequest([], self.transactional_id, *identity, topics), version)
        return name_of(response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code)

    def produce_request(self, identity, partition, value=b"value", sequence=None):
        batch = build_batch(
            [NewRecord(b"key", value, (), self.timestamp_ms)],
            producer_id=identity.producer_id,
            producer_epoch=identity.epoch,
            base_sequence=self.sequences[identity, partition] if sequence is None else sequence,
            transactional=True,
        )
        data = TopicProduceData(self.topic, bytes(16), [PartitionProduceData(partition, batch)])
        return ProduceRequest(self.transactional_id, -1, 30_000, [data])

    def produce(self, identity, partition, value=b"value", *, version_2=False, version=11, sequence=None):
        request = self.produce_request(identity, partition, value, sequence)
        error = produce_error(self.ask(request, 12 if version_2 else version))
        self.sequences[identity, partition] += error == "NONE"
        return error

    def add_offsets(self, identity, version=4):
        request = AddOffsetsToTxnRequest(self.transactional_id, *identity, self.transactional_id)
        return name_of(self.ask(request, version).error_code)

    def commit_offset(self, identity, offset, *, version_2=False, version=4, member=(-1, "")):
        partitions = [offsets.TxnOffsetCommitRequestPartition(0, offset)]
        topics = [offsets.TxnOffsetCommitRequestTopic(self.topic, bytes(16), partitions)]
        names = self.transactional_id, self.transactional_id
        request = offsets.TxnOffsetCommitRequest(*names, *identity, *member, None, topics)
        return name_of(self.ask(request, 5 if version_2 else version).topics[0].partitions[0].error_code)

    def end_request(self, identity, commit):
        return EndTxnRequest(self.transactional_id, *identity, commit)

    def end(self, identity, *, commit, version_2=False, version=4):
        return outcome_of(self.ask(self.end_request(identity, commit), 5 if version_2 else version))

    def write_marker(self, identity, partition, *, commit, coordinator_epoch=0, transaction_version=0):
        topics = [WritableTxnMarkerTopic(self.topic, [partition])]
        marker = WritableTxnMarker(*identity, commit, topics, coordinator_epoch, transaction_version)
        return name_of(self.ask(WriteTxnMarkersRequest([marker]), 2).markers[0].topics[0].partitions[0].error_code)

    def describe(self):
        return self.ask(DescribeTransactionsRequest([self.transactional_id]), 0).transaction_states[0]

    def offset(self):
        """The group's stable offset of partition 0, or the name of the error."""
        topics = [OffsetFetchRequestTopic(self.topic, [0])]
        response = self.ask(OffsetFetchRequest(self.transactional_id, topics, require_stable=True), 7)
        if response.error_code:
            return name_of(response.error_code)
        partition = response.topics[0].partitions[0]
        return name_of(partition.error_code) if partition.error_code else partition.committed_offset

    def fetch(self, partition, offset=0, max_bytes=1 << 20):
        """The response of a read_committed fetch."""
        asked = FetchPartition(partition, -1, offset, partition_max_bytes=max_bytes)
        request = FetchRequest(max_wait_ms=0, isolation_level=1, topics=[FetchTopic(self.topic, bytes(16), [asked])])
        return self.ask(request, 12).responses[0].partitions[0]

    def committed(self, partition):
        """The values that a read_committed consumer gets from a partition of one small segment."""
        fetched = self.fetch(partition)
        starts = {(aborted.producer_id, aborted.first_offset) for aborted in fetched.aborted_transactions or ()}
        aborting, values = set(), []
        for batch in iter_batches(memoryview(bytes(fetched.records or b""))):
            header = read_header(batch)
            if (header.producer_id, header.base_offset) in starts:
                aborting.add(header.producer_id)
            if header.is_control:
                aborting.discard(header.producer_id)
            elif header.producer_id not in aborting:
                values += [bytes(record.value) for record in iter_records(batch)]
        return values


def outcome_of(response):
    return Outcome(name_of(response.error_code), Identity(response.producer_id, response.producer_epoch))


def produce_error(response):
    return name_of(response.responses[0].partition_responses[0].error_code)
