"""Models of other vendors' clusters: proxies that change the answers of logctl nodes as the vendors' sources say.

    PYTHONPATH=tests python -m support.vendors.models [NAME ...]    # prints how to connect, and runs until Ctrl-C

Only Tansu's model was compared with the vendor's program, and none has TLS or a login. Each docstring names the
sources, and what the model assumes without a source. `owner/name#1` is a GitHub thread.
"""

from __future__ import annotations

import re
import signal
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from copy import deepcopy
from pathlib import Path

from support.clusters.real_cluster import running_nodes
from support.vendors.proxy import RewritingProxy

from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.messages.list_partition_reassignments import OngoingPartitionReassignment, OngoingTopicReassignment

TOPIC, BROKER = 2, 4
OF_TOPIC, DEFAULT, STRING = 1, 5, 2
"""Two sources and a type of settings."""
OFFSETS_TOPIC, OFFSETS_PARTITIONS = "__consumer_offsets", 16
BASIC_APIS = """
    ApiVersions Produce:7 Fetch:11 ListOffsets:4 Metadata:8 OffsetCommit:8 OffsetFetch:7 FindCoordinator:3 JoinGroup
    Heartbeat LeaveGroup SyncGroup DescribeGroups:5 ListGroups:4 DeleteGroups CreateTopics:5 DeleteTopics:4
    CreatePartitions InitProducerId:3 DescribeConfigs AlterConfigs
"""
ACL_APIS = " DescribeAcls CreateAcls DeleteAcls "
ADMIN_APIS = """
    IncrementalAlterConfigs DeleteRecords OffsetDelete DescribeLogDirs:2 AlterPartitionReassignments:0 DescribeProducers
    ListPartitionReassignments DescribeClientQuotas AlterClientQuotas DescribeTransactions ListTransactions:0
"""


class VendorModel(RewritingProxy):
    """The rules for settings and internal topics that the models share."""

    hides_internal_topics = True
    broker_read_error = errors.NONE
    broker_change_error = errors.INVALID_CONFIG
    broker_settings = ("num.partitions", "default.replication.factor", "log.retention.ms", "auto.create.topics.enable")

    later_policies = ("delete", "compact", "compact,delete")
    """The values of cleanup.policy that a topic can get after the model has created it without compaction."""

    def __init__(self, broker_ports) -> None:
        self._is_compacted: dict[str, bool] = {}
        super().__init__(broker_ports)

    def ignores(self, setting: str) -> bool:
        return False

    def lists(self, setting: str) -> bool:
        return not self.ignores(setting)

    def refuses(self, setting: str, is_new_topic: bool) -> bool:
        return False

    def on_metadata(self, request, forward):
        response = forward()
        for topic in [topic for topic in response.topics if topic.is_internal and self.hides_internal_topics]:
            topic.error_code, topic.partitions = errors.UNKNOWN_TOPIC_OR_PARTITION, []
            if request.topics is None:
                response.topics.remove(topic)
        return response

    def on_describe_configs(self, request, forward):
        response = forward()
        for result in response.results:
            if result.resource_type == TOPIC:
                result.configs = [config for config in result.configs if self.lists(config.name)]
            elif result.resource_type == BROKER and not self.broker_read_error:
                result.configs = [config for config in result.configs if config.name in self.broker_settings]
            else:
                result.error_code, result.configs = self.broker_read_error or errors.INVALID_REQUEST, []
        return response

    def on_create_topics(self, request, forward):
        return self._change_topics(request, request.topics, forward, "topics")

    def on_alter_configs(self, request, forward):
        if any(resource.resource_type != TOPIC for resource in request.resources):
            return _refuse_each(request, forward, "responses", self.broker_change_error)
        return self._change_topics(request, request.resources, forward, "responses")

    def on_incremental_alter_configs(self, request, forward):
        return self.on_alter_configs(request, forward)

    def _change_topics(self, request, topics, forward, results: str):
        for topic in topics:
            topic.configs = [config for config in topic.configs if not self.ignores(config.name)]
            if any(self.refuses(config.name, results == "topics") for config in topic.configs):
                return _refuse_each(request, forward, results, errors.INVALID_CONFIG)
            policy = {config.name: config.value for config in topic.configs}.get("cleanup.policy") or "delete"
            if results == "topics":
                self._is_compacted |= {} if request.validate_only else {topic.name: "compact" in policy}
            elif not self._is_compacted.get(topic.resource_name, True) and policy not in self.later_policies:
                return _refuse_each(request, forward, results, errors.POLICY_VIOLATION)
        return forward()


def _refuse_each(request, forward, results: str, code: int):
    request.validate_only = True
    response = forward()
    for result in getattr(response, results):
        result.error_code = code
    return response


def _partitions(metadata) -> list:
    return [partition for topic in metadata.topics for partition in topic.partitions]


class Redpanda(VendorModel):
    """From redpanda-data/redpanda of December 2024, src/v/kafka/server. In place of Redpanda's hash, a group lives in
    the partition after Apache Kafka's. `absent_broker` is reported as a stopped broker is. The bucket holds 100
    times the local bytes of `tiered_topics`. `may_describe_cluster` applies to DescribeLogDirs alone."""

    cluster_id = "redpanda.5d1c7a52-model"
    apis = BASIC_APIS + ACL_APIS + ADMIN_APIS
    hides_internal_topics = False
    absent_broker = None
    tiered_topics = ()
    may_describe_cluster = True

    def ignores(self, setting):
        names = r"min\.insync|min\.cleanable|compaction\.lag|throttled|unclean|index|jitter|preallocate|flush\.messages"
        return bool(re.search(names, setting))

    def on_metadata(self, request, forward):
        response = super().on_metadata(request, forward)
        response.brokers = [broker for broker in response.brokers if broker.node_id != self.absent_broker]
        for partition in _partitions(response):
            partition.isr_nodes, partition.offline_replicas = partition.replica_nodes, []
        _renumber(response.topics, "name", "partition_index", 1)
        return response

    def on_describe_log_dirs(self, request, forward):
        response = forward()
        [local] = response.results
        if not self.may_describe_cluster:
            local.topics = []
        bucket = deepcopy(local)
        bucket.log_dir = "remote://bucket"
        bucket.topics = [topic for topic in bucket.topics if topic.name in self.tiered_topics]
        for partition in _partitions(bucket):
            partition.partition_size *= 100
        if bucket.topics or not self.may_describe_cluster:
            response.results = [local, bucket]
        return response

    def on_list_offsets(self, request, forward):
        _renumber(request.topics, "name", "partition_index", -1)
        response = forward()
        _renumber(response.topics, "name", "partition_index", 1)
        return response

    def on_fetch(self, request, forward):
        request.session_id, request.session_epoch = 0, -1
        _renumber(request.topics, "topic", "partition", -1)
        response = forward()
        _renumber(response.responses, "topic", "partition_index", 1)
        return response

    def on_incremental_alter_configs(self, request, forward):
        if all((resource.resource_type, resource.resource_name) == (BROKER, "") for resource in request.resources):
            request.validate_only = False
            return forward()
        return super().on_incremental_alter_configs(request, forward)

    def on_alter_client_quotas(self, request, forward):
        if any(part.entity_type != "client-id" for entry in request.entries for part in entry.entity):
            return _refuse_each(request, forward, "entries", errors.UNSUPPORTED_VERSION)
        return forward()


def _renumber(topics, name_field: str, number_field: str, step: int) -> None:
    for topic in topics:
        for partition in topic.partitions if getattr(topic, name_field) == OFFSETS_TOPIC else ():
            setattr(partition, number_field, (getattr(partition, number_field) + step) % OFFSETS_PARTITIONS)


class ConfluentCloud(VendorModel):
    """From confluentinc/terraform-provider-confluent#242 and #251, kafbat/kafka-ui#1809, michelin/ns4kafka#377 and
    ns4kafka's ACL executor. Assumed: quorum, reassignments and quotas are denied, internal topics are hidden, flush.ms
    and compression.type are ignored, and `later_policies`."""

    cluster_id = "lkc-model1"
    apis = BASIC_APIS + ACL_APIS + ADMIN_APIS + "DescribeCluster:0 DescribeQuorum DescribeLogDirs:4"
    broker_change_error = errors.CLUSTER_AUTHORIZATION_FAILED
    later_policies = ("delete", "compact")

    def ignores(self, setting):
        return setting in ("min.cleanable.dirty.ratio", "flush.ms", "compression.type")

    def lists(self, setting):
        return True

    def on_describe_acls(self, request, forward):
        if request.principal_filter == "UserV2:*":
            request.principal_filter = None
            return forward()
        response = forward()
        for acl in (acl for resource in response.resources for acl in resource.acls):
            acl.principal = re.sub(r"(?<=^User:)sa-([a-z0-9]+)$", lambda name: str(int(name[1], 36)), acl.principal)
        return response

    def _deny(self, request, forward):
        return API[request.api_key].response(error_code=errors.CLUSTER_AUTHORIZATION_FAILED)

    on_describe_log_dirs = on_describe_quorum = on_describe_client_quotas = _deny
    on_list_partition_reassignments = on_alter_partition_reassignments = _deny

    def on_alter_client_quotas(self, request, forward):
        return _refuse_each(request, forward, "entries", errors.CLUSTER_AUTHORIZATION_FAILED)


class MskServerless(VendorModel):
    """From awsdocs/amazon-msk-developer-guide, tchiotludo/akhq#1112 and #1113, and kafbat/kafka-ui's admin client.
    Assumed: ACL requests succeed, quotas and reassignments have no API, and internal topics are hidden."""

    cluster_id = "bXNrLXNlcnZlcmxlc3MtbQ"
    host = "model.kafka-serverless.invalid"
    apis = BASIC_APIS + ACL_APIS + "IncrementalAlterConfigs DescribeCluster:0"
    broker_read_error = errors.INVALID_REQUEST

    def refuses(self, setting, is_new_topic):
        if setting == "cleanup.policy":
            return not is_new_topic
        return not setting.startswith(("compression.type", "max.message.bytes", "message.timestamp.", "retention."))


class EventHubs(VendorModel):
    """From tchiotludo/akhq#1388 and kafbat/kafka-ui's admin client. Assumed: the APIs, the topic settings, and hidden
    internal topics."""

    cluster_id = "event-hubs-model"
    apis = BASIC_APIS
    broker_read_error = errors.UNKNOWN_TOPIC_OR_PARTITION

    def ignores(self, setting):
        return setting not in ("cleanup.policy", "retention.ms", "delete.retention.ms", "message.timestamp.type")

    def on_metadata(self, request, forward):
        response = super().on_metadata(request, forward)
        for partition in _partitions(response):
            partition.replica_nodes = partition.isr_nodes = []
        return response


class WarpStream(VendorModel):
    """From the manual's "Protocol and Feature Support" and "Topic Configuration Reference". Assumed: which settings are
    ignored, that those are not listed, that the leader is the only replica, hidden internal topics, and
    `later_policies`."""

    cluster_id = "warpstream-model"
    apis = BASIC_APIS + ACL_APIS + "DeleteRecords DescribeCluster:0"
    ignores = EventHubs.ignores
    later_policies = ("delete",)

    def on_metadata(self, request, forward):
        response = super().on_metadata(request, forward)
        for partition in _partitions(response):
            partition.replica_nodes = partition.isr_nodes = [partition.leader_id]
        return response


class Tansu(VendorModel):
    """From Tansu 0.6.0 with its SQLite storage, as run, and from the crate tansu-storage. The model is not in MODELS,
    whose tests need descriptions of groups. `deletions` counts DeleteRecords, which stops that storage, and
    DeleteTopics, which deletes all of its topics."""

    cluster_id = "tansu_cluster"
    apis = """
        ApiVersions:4 Produce:11 Fetch:17 ListOffsets:9 Metadata:12 OffsetCommit:9 OffsetFetch:9 FindCoordinator:6
        JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups:5 ConsumerGroupDescribe:0 ListGroups DeleteGroups
        CreateTopics DeleteTopics InitProducerId:5 DescribeConfigs IncrementalAlterConfigs DeleteRecords DescribeAcls
        CreateAcls DescribeCluster:1 ListPartitionReassignments DescribeUserScramCredentials
    """
    broker_read_error = errors.UNKNOWN_TOPIC_OR_PARTITION
    deletions = 0

    def on_describe_configs(self, request, forward):
        if any(resource.configuration_keys for resource in request.resources):
            raise ConnectionResetError
        response = super().on_describe_configs(request, forward)
        for result in response.results:
            result.configs = [config for config in result.configs if config.config_source == OF_TOPIC]
            for config in result.configs:
                config.config_source, config.config_type, config.synonyms = DEFAULT, STRING, []
        return response

    def on_describe_groups(self, request, forward):
        response = forward()
        if any(not group.error_code and group.group_state != "Dead" for group in response.groups):
            raise ConnectionResetError
        return response

    def on_list_groups(self, request, forward):
        response = forward()
        for group in response.groups:
            group.group_state = "unknown"
        return response

    def on_list_partition_reassignments(self, request, forward):
        response = forward()
        response.topics = [
            OngoingTopicReassignment(topic.name, [OngoingPartitionReassignment(0, [1], [], [])])
            for topic in request.topics or ()
        ]
        return response

    def on_delete_records(self, request, forward):
        self.deletions += 1
        raise ConnectionResetError

    on_delete_topics = on_delete_records

    def on_describe_user_scram_credentials(self, request, forward):
        raise ConnectionResetError  # Tansu sends a response that cannot be decoded


MODELS = {
    "redpanda": Redpanda,
    "confluent-cloud": ConfluentCloud,
    "msk-serverless": MskServerless,
    "event-hubs": EventHubs,
    "warpstream": WarpStream,
}


@contextmanager
def backing_cluster(folder: Path) -> Iterator[list[int]]:
    """Run the nodes behind the models, and yield their ports."""
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "offsets.topic.num.partitions": str(OFFSETS_PARTITIONS),
    }
    with running_nodes(folder, 3, settings) as nodes:
        yield [node.port for node in nodes.values()]


def main(names: list[str]) -> None:
    if not set(names) <= MODELS.keys():
        sys.exit(f"the models are: {', '.join(MODELS)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), tempfile.TemporaryDirectory() as folder, backing_cluster(Path(folder)) as ports:
        for name in names or MODELS:
            print(f"logctl context add {name} {MODELS[name](ports).context_options} --replace", flush=True)
        signal.pause()


if __name__ == "__main__":
    main(sys.argv[1:])
