"""Faults that Apache Kafka's clients have had, against a real node. SECURITY.md lists them."""

import pytest
from support.clusters.node import running_node

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.errors import DeadlineExceeded
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch


def test_a_request_that_has_timed_out_sends_nothing_more(tmp_path):
    """The broker stands still while half of a batch is sent; afterwards its buffer holds other records."""
    sent, other = (build_batch([NewRecord(None, letter * 30_000_000, (), 0)]) for letter in (b"a", b"b"))
    buffer = bytearray(sent)
    request = ProduceRequest(
        None, 1, 1000, [TopicProduceData("orders", partition_data=[PartitionProduceData(0, buffer)])]
    )
    with running_node(tmp_path) as node, Client(parse_addresses(node.address)) as client:
        address = client.entrance(Deadline(30))
        client.ask(address, MetadataRequest(topics=[]), Deadline(30))  # no batch is sent before the cluster is checked
        node.pause()
        with pytest.raises(DeadlineExceeded):
            client.ask(address, request, Deadline(0.3))
        buffer[:] = other
        node.resume()
        client.ask(address, MetadataRequest(topics=[]), Deadline(30))
        assert client.bytes_sent < len(sent)
