"""Reads the whole state of a cluster with kafka-python's messages, and without any code of logctl.

A state maps each fact to its value, and lacks what is not set. Kinds and names are spelt as in plans:

    {Fact("topic", "orders", "configs.retention.ms"): "86400000", Fact("partition", "orders:0", "replicas"): [1, 2]}
"""

import socket
from contextlib import suppress
from functools import lru_cache
from itertools import count
from time import time_ns
from typing import NamedTuple

from kafka import errors
from kafka.admin import ACLOperation, ACLPermissionType, ACLResourcePatternType, ConfigResourceType, ResourceType
from kafka.net.sasl.scram import ScramClient
from kafka.protocol import admin, consumer, metadata, sasl
from support.waiting import wait_until

_OWN_SOURCE = {"topic": 1, "broker": 2, "all": 3, "group": 8}
"""The source that DescribeConfigs reports for a value that is set on the resource itself."""
_MECHANISMS = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
_BARRIER_GROUP, _BARRIER_SETTING = "barrier", "share.record.lock.duration.ms"
_ANY = 1


class Fact(NamedTuple):
    kind: str
    name: str
    field: str


class _Unsettled(Exception):
    """Replicas are moving, or a new leader or coordinator is not ready yet."""


class StateReader:
    """`bootstrap` lists all brokers in the order of their ids, from 1."""

    def __init__(self, bootstrap):
        addresses = enumerate(bootstrap.split(","), 1)
        self._brokers = {broker: socket.create_connection(address.split(":"), 60) for broker, address in addresses}
        self._barriers = count(time_ns())
        self._known_offset, self._known_facts = None, []

    def close(self):
        for connection in self._brokers.values():
            connection.close()

    def log_in(self, user, password):
        for broker in self._brokers:
            scram = ScramClient(user, password, "SCRAM-SHA-512")
            self._ask(sasl.SaslHandshakeRequest(mechanism="SCRAM-SHA-512"), 1, broker)
            challenge = self._ask(sasl.SaslAuthenticateRequest(auth_bytes=scram.first_message()), 1, broker)
            scram.process_server_first_message(challenge.auth_bytes)
            self._ask(sasl.SaslAuthenticateRequest(auth_bytes=scram.final_message()), 1, broker)

    def read(self):
        """Return the state once no replica moves, and every broker has applied all changes so far."""
        state = {}

        def is_read():
            with suppress(_Unsettled):
                if self._ask(admin.ListPartitionReassignmentsRequest(timeout_ms=30_000, topics=None), 0).topics:
                    raise _Unsettled
                state.update([*self._metadata(), *self._topics(), *self._offsets()])
                return True

        wait_until(is_read, "a cluster without moves and elections", max_pause_s=0.02)
        return state

    def await_brokers(self):
        """Change a setting and wait until each broker shows the value: brokers apply changes in order."""
        value = str(20_000 + next(self._barriers) % 10_000)
        change = ConfigResourceType.GROUP, _BARRIER_GROUP, [(_BARRIER_SETTING, 0, value)]
        _checked(self._ask(admin.IncrementalAlterConfigsRequest(resources=[change]), 1).responses[0])
        request = admin.DescribeConfigsRequest(resources=[(*change[:2], [_BARRIER_SETTING])])
        wait_until(
            lambda: all(self._ask(request, 4, broker).results[0].configs[0].value == value for broker in self._brokers),
            "every broker to apply the metadata log",
            max_pause_s=0.02,
        )

    def _ask(self, request, version, broker=1):
        request.API_VERSION = version
        request.with_header()
        self._brokers[broker].sendall(request.encode(header=True, framed=True))
        with self._brokers[broker].makefile("rb") as stream:
            frame = stream.read(int.from_bytes(stream.read(4), "big"))
        return _checked(_decoded(request.header.get_response_class(), frame))

    def _metadata(self):
        """Return settings, ACLs, quotas and users. They are read again only if the metadata log has grown."""
        [log] = self._ask(admin.DescribeQuorumRequest(topics=[("__cluster_metadata", [(0,)])]), 0).topics
        offset = _checked(log.partitions[0]).high_watermark
        if offset != self._known_offset:
            self.await_brokers()  # appends one record
            self._known_offset, self._known_facts = offset + 1, [*self._configs(), *self._access()]
        return self._known_facts

    def _topics(self):
        for topic in map(_checked, self._ask(metadata.MetadataRequest(topics=None), 12).topics):
            yield Fact("topic", topic.name, "id"), topic.topic_id
            yield Fact("topic", topic.name, "partitions"), len(topic.partitions)
            for partition in map(_checked, topic.partitions):
                if len(partition.isr_nodes) < len(partition.replica_nodes):
                    raise _Unsettled
                name = f"{topic.name}:{partition.partition_index}"
                yield Fact("partition", name, "replicas"), partition.replica_nodes
                yield Fact("partition", name, "leader"), partition.leader_id
                if not topic.is_internal and not topic.name.startswith("_logctl_"):
                    yield Fact("partition", name, "start"), self._log_offset(topic.name, partition, -2)
                    yield Fact("partition", name, "end"), self._log_offset(topic.name, partition, -1)

    def _log_offset(self, topic, partition, timestamp):
        topics = [(topic, [(partition.partition_index, partition.leader_epoch, timestamp)])]
        response = self._ask(consumer.ListOffsetsRequest(replica_id=-1, topics=topics), 5, partition.leader_id)
        return _checked(response.topics[0].partitions[0]).offset

    def _configs(self):
        yield from self._own_configs("all", "brokers", (ConfigResourceType.BROKER, ""))
        for broker in self._brokers:
            yield from self._own_configs("broker", str(broker), (ConfigResourceType.BROKER, str(broker)), broker)
        for kind in ConfigResourceType.TOPIC, ConfigResourceType.GROUP:
            for resource in self._ask(admin.ListConfigResourcesRequest(resource_types=[kind]), 1).config_resources:
                if (name := resource.resource_name) != _BARRIER_GROUP:
                    yield from self._own_configs(kind.name.lower(), name, (kind, name))

    def _own_configs(self, kind, name, resource, broker=1):
        [result] = self._ask(admin.DescribeConfigsRequest(resources=[(*resource, None)]), 4, broker).results
        for config in _checked(result).configs:
            if config.config_source == _OWN_SOURCE[kind]:
                yield Fact(kind, name, f"configs.{config.name}"), config.value

    def _offsets(self):
        for broker in self._brokers:
            for group in self._ask(admin.ListGroupsRequest(), 3, broker).groups:
                request = consumer.OffsetFetchRequest(group_id=group.group_id, topics=None)
                for topic in self._ask(request, 7, broker).topics:
                    for partition in map(_checked, topic.partitions):
                        field = f"offsets.{topic.name}-{partition.partition_index}"
                        yield Fact("group", group.group_id, field), partition.committed_offset

    def _access(self):
        every_acl = admin.DescribeAclsRequest(_ANY, None, _ANY, None, None, _ANY, _ANY)
        for resource in self._ask(every_acl, 3).resources:
            for acl in resource.acls:
                yield Fact("acl", _acl_name(resource, acl), "permission"), _word(ACLPermissionType(acl.permission_type))
        for entry in self._ask(admin.DescribeClientQuotasRequest(components=[], strict=False), 1).entries:
            parts = sorted(f"{part.entity_type}={part.entity_name or '<default>'}" for part in entry.entity)
            for limit in entry.values:
                yield Fact("quota", " ".join(reversed(parts)), f"limits.{limit.key}"), limit.value
        for user in self._ask(admin.DescribeUserScramCredentialsRequest(users=None), 0).results:
            for credential in user.credential_infos:
                yield Fact("user", user.user, f"mechanisms.{_MECHANISMS[credential.mechanism]}"), credential.iterations


@lru_cache(256)
def _decoded(response_class, frame):
    """Most answers are the same as in the last reading, and decoding them would take half of a run's time."""
    return response_class.decode(frame, header=True)


def _checked(answer):
    if code := getattr(answer, "error_code", 0):
        error = errors.for_code(code)
        raise _Unsettled if issubclass(error, errors.RetriableError) else error(answer)
    return answer


def _acl_name(resource, acl):
    prefix = "prefix " if resource.pattern_type == ACLResourcePatternType.PREFIXED else ""
    host = "" if acl.host == "*" else f" from {acl.host}"
    return (
        f"{_word(ACLPermissionType(acl.permission_type))} {acl.principal} {_word(ACLOperation(acl.operation))} "
        f"on {_word(ResourceType(resource.resource_type))} {prefix}{resource.resource_name}{host}"
    )


def _word(member):
    return member.name.lower().replace("_", "-")
