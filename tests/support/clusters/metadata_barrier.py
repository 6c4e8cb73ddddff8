"""Waits until every broker has applied the metadata that the controller has committed.

A change is acknowledged when the quorum has committed it, and each broker applies it a moment later. A client that
reads from another broker meanwhile sees the state from before the change.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack, closing
from itertools import count
from time import time_ns

from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.wire.messages import describe_quorum as quorum
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

_TOPIC, _SETTING, _TOPIC_RESOURCE = "metadata-barrier", "retention.bytes", 2


class MetadataBarrier:
    """Changes a setting of its own topic, and waits until each broker shows the value: records are applied in order."""

    def __init__(self, ports: Sequence[int]) -> None:
        self._ports = ports
        self._values = count(time_ns())
        self._passed_offset: int | None = None

    def wait(self) -> None:
        """Every broker must run."""
        with ExitStack() as stack:
            brokers = [stack.enter_context(closing(Client(port))) for port in self._ports]
            if self._passed_offset is None:
                brokers[0].ask(CreateTopicsRequest(topics=[CreatableTopic(_TOPIC, 1, len(brokers))]), 7)
            committed = _committed_offset(brokers[0])
            if committed is not None and committed == self._passed_offset:
                return
            value = str(next(self._values))
            change = AlterConfigsResource(_TOPIC_RESOURCE, _TOPIC, [AlterableConfig(_SETTING, 0, value)])
            request = IncrementalAlterConfigsRequest([change])
            wait_until(lambda: not brokers[0].ask(request, 1).responses[0].error_code, "a controller")
            for broker in brokers:
                wait_until(lambda broker=broker: _value(broker) == value, "the broker to apply the metadata log")
            self._passed_offset = (committed or 0) + 1


def _committed_offset(broker: Client) -> int | None:
    """None while the quorum has no leader."""
    log = quorum.DescribeQuorumRequestTopicData("__cluster_metadata", [quorum.DescribeQuorumRequestPartitionData(0)])
    topics = broker.ask(quorum.DescribeQuorumRequest(topics=[log]), 0).topics
    return topics[0].partitions[0].high_watermark if topics and not topics[0].partitions[0].error_code else None


def _value(broker: Client) -> str | None:
    asked = DescribeConfigsResource(_TOPIC_RESOURCE, _TOPIC, [_SETTING])
    [result] = broker.ask(DescribeConfigsRequest([asked]), 4).results
    return result.configs[0].value if result.configs else None
