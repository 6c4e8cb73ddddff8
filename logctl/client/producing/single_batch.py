"""Appends one batch with one request, for a caller that decides by itself whether to repeat the request."""

from __future__ import annotations

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal_in
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData


def append_batch(cluster: Cluster, place: TopicPartition, batch: bytes, deadline: Deadline) -> None:
    """Send a batch with acks=all to the leader in the cluster's last metadata. Raises LogctlError. The broker gives up
    a little before the deadline, so that the connection is free for the next request."""
    topic, number = place
    data = TopicProduceData(
        name=topic, topic_id=cluster.topic_ids[topic], partition_data=[PartitionProduceData(number, batch)]
    )
    request = ProduceRequest(acks=-1, timeout_ms=int(deadline.left_s * 900), topic_data=[data])
    response = cluster.client.ask(cluster.address(cluster.leaders[place].node_id), request, deadline)
    if error := refusal_in(response.responses[0].partition_responses[0], f"topic {topic}", name=topic):
        raise error
