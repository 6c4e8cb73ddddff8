"""The table of needs: what the sender of each request must be allowed to do.

Theory of operation
-------------------
Every API has one row: what its sender must be allowed to do, written as `OPERATION:RESOURCE` with `+` for "all of
these" and `|` for "any of these", and the words beside it for what a row cannot say. Dispatch refuses an API that has
no row, so a new API cannot be served by forgetting it here. A row that names TOPIC, GROUP, TRANSACTIONAL_ID,
DELEGATION_TOKEN or USER is checked once for each thing that the request names, by the handler, because one request may
be allowed for some of them and refused for others; a row that names only CLUSTER, or nothing, is settled before the
handler is called.

`acl_index.py` decides; `engine/broker/authorization.py` asks it for each request.

The rows follow what Apache Kafka's handlers check, which in three places is not what its documentation says
(ElectLeaders, DescribeCluster, ConsumerGroupDescribe).
"""

from __future__ import annotations

from functools import cache
from typing import Final, NamedTuple

from logctl.wire.access_control import CLUSTER_NAME as CLUSTER_NAME
from logctl.wire.access_control import AclOperation as AclOperation
from logctl.wire.access_control import AclResource as AclResource

Right = tuple[AclOperation, AclResource]


class Need(NamedTuple):
    """One row: `any_of` holds alternatives, each a tuple of rights that are all needed. No alternatives: nothing is."""

    any_of: tuple[tuple[Right, ...], ...]
    remark: str = ""

    @property
    def whole_request(self) -> bool:
        """True when the row can be settled without looking at what the request names."""
        return all(resource is AclResource.CLUSTER for rights in self.any_of for _, resource in rights)


_TOKEN_REFUSAL: Final = "this request is refused for an anonymous user or after a login with a delegation token"
_ROWS: Final[dict[int, tuple[str, str]]] = {
    0: ("WRITE:TOPIC", "a transactional producer always needs both WRITE:TOPIC and WRITE:TRANSACTIONAL_ID"),
    1: (
        "READ:TOPIC",
        "follower fetches and fetches of the metadata log need CLUSTER_ACTION:CLUSTER instead of READ:TOPIC",
    ),
    2: ("DESCRIBE:TOPIC", ""),
    3: (
        "DESCRIBE:TOPIC",
        "creating a missing topic also needs CREATE:CLUSTER or CREATE:TOPIC; unauthorized topics are not listed",
    ),
    4: ("CLUSTER_ACTION:CLUSTER", "LeaderAndIsr was removed in Kafka 4.0"),
    5: ("CLUSTER_ACTION:CLUSTER", "StopReplica was removed in Kafka 4.0"),
    6: ("CLUSTER_ACTION:CLUSTER", "UpdateMetadata was removed in Kafka 4.0"),
    7: ("CLUSTER_ACTION:CLUSTER", "ControlledShutdown was removed in Kafka 4.0"),
    8: ("READ:GROUP + READ:TOPIC", ""),
    9: ("DESCRIBE:GROUP + DESCRIBE:TOPIC", ""),
    10: (
        "DESCRIBE:GROUP | DESCRIBE:TRANSACTIONAL_ID",
        "finding a group coordinator needs the group ACL; finding a transaction coordinator, the transactional-id ACL; "
        "finding a share coordinator, CLUSTER_ACTION:CLUSTER",
    ),
    11: ("READ:GROUP", ""),
    12: ("READ:GROUP", ""),
    13: ("READ:GROUP", ""),
    14: ("READ:GROUP", ""),
    15: ("DESCRIBE:GROUP", ""),
    16: ("DESCRIBE:CLUSTER | DESCRIBE:GROUP", "groups that the user may not describe are omitted, without an error"),
    17: ("", "clients send SaslHandshake requests before authentication"),
    18: ("", "clients send ApiVersions requests before authentication"),
    19: (
        "CREATE:CLUSTER | CREATE:TOPIC",
        "the response shows a new topic's configs only to a user with the ACL DESCRIBE_CONFIGS:TOPIC",
    ),
    20: (
        "DELETE:CLUSTER | DELETE:TOPIC",
        "a deletion by topic id shows the topic's name only to a user with the ACL DESCRIBE:TOPIC",
    ),
    21: ("DELETE:TOPIC", ""),
    22: (
        "WRITE:TRANSACTIONAL_ID | IDEMPOTENT_WRITE:CLUSTER | WRITE:TOPIC",
        "a producer without a transactional id needs only permission to write to at least one topic",
    ),
    23: ("CLUSTER_ACTION:CLUSTER | DESCRIBE:TOPIC", ""),
    24: (
        "WRITE:TRANSACTIONAL_ID + WRITE:TOPIC",
        "request versions 4 and later are sent by brokers and need only CLUSTER_ACTION:CLUSTER",
    ),
    25: ("WRITE:TRANSACTIONAL_ID + READ:GROUP", ""),
    26: ("WRITE:TRANSACTIONAL_ID", ""),
    27: ("ALTER:CLUSTER | CLUSTER_ACTION:CLUSTER", ""),
    28: ("WRITE:TRANSACTIONAL_ID + READ:GROUP + READ:TOPIC", ""),
    29: ("DESCRIBE:CLUSTER", ""),
    30: ("ALTER:CLUSTER", ""),
    31: ("ALTER:CLUSTER", ""),
    32: (
        "DESCRIBE_CONFIGS:CLUSTER | DESCRIBE_CONFIGS:TOPIC | DESCRIBE_CONFIGS:GROUP",
        "the user needs the ACL on the topic or group whose configs are read, or on the cluster for other configs; "
        "secrets are never shown",
    ),
    33: (
        "ALTER_CONFIGS:CLUSTER | ALTER_CONFIGS:TOPIC | ALTER_CONFIGS:GROUP",
        "the user needs the ACL on the topic or group whose configs change, or on the cluster for other configs",
    ),
    34: ("ALTER:CLUSTER", ""),
    35: ("DESCRIBE:CLUSTER", "an unauthorized DescribeLogDirs request gets an empty response"),
    36: ("", "clients send SaslAuthenticate requests to log in"),
    37: ("ALTER:TOPIC", ""),
    38: ("CREATE_TOKENS:USER", f"creating a token for oneself needs no ACL; {_TOKEN_REFUSAL}"),
    39: ("", f"only the token's owner, requester or renewer may renew the token; {_TOKEN_REFUSAL}"),
    40: ("", f"only the token's owner, requester or renewer may expire the token; {_TOKEN_REFUSAL}"),
    41: ("DESCRIBE:DELEGATION_TOKEN | DESCRIBE_TOKENS:USER", "describing the caller's own tokens needs no ACL"),
    42: ("DELETE:GROUP", ""),
    43: ("ALTER:CLUSTER", ""),
    44: (
        "ALTER_CONFIGS:CLUSTER | ALTER_CONFIGS:TOPIC | ALTER_CONFIGS:GROUP",
        "the user needs the ACL on the topic or group whose configs change, or on the cluster for other configs",
    ),
    45: ("ALTER:CLUSTER", ""),
    46: ("DESCRIBE:CLUSTER", ""),
    47: ("DELETE:GROUP + READ:TOPIC", ""),
    48: ("DESCRIBE_CONFIGS:CLUSTER", ""),
    49: ("ALTER_CONFIGS:CLUSTER", ""),
    50: ("DESCRIBE:CLUSTER", ""),
    51: ("ALTER:CLUSTER", ""),
    52: ("CLUSTER_ACTION:CLUSTER", ""),
    53: ("CLUSTER_ACTION:CLUSTER", ""),
    54: ("CLUSTER_ACTION:CLUSTER", ""),
    55: ("DESCRIBE:CLUSTER", ""),
    56: ("CLUSTER_ACTION:CLUSTER", ""),
    57: ("ALTER:CLUSTER", ""),
    58: ("CLUSTER_ACTION:CLUSTER", ""),
    59: ("CLUSTER_ACTION:CLUSTER", ""),
    60: (
        "",
        "the response lists authorized operations only to a user with the ACL DESCRIBE:CLUSTER; "
        "on a controller listener, the whole request needs ALTER:CLUSTER",
    ),
    61: ("READ:TOPIC", ""),
    62: ("CLUSTER_ACTION:CLUSTER", ""),
    63: ("CLUSTER_ACTION:CLUSTER", ""),
    64: ("ALTER:CLUSTER", ""),
    65: ("DESCRIBE:TRANSACTIONAL_ID", "the response omits topics that the user may not describe"),
    66: ("DESCRIBE:TRANSACTIONAL_ID", "the response omits unauthorized transactional ids, without an error"),
    67: ("CLUSTER_ACTION:CLUSTER", ""),
    68: ("READ:GROUP", "besides READ:GROUP, a group member needs DESCRIBE:TOPIC for each topic that it subscribes to"),
    69: ("DESCRIBE:GROUP", "besides DESCRIBE:GROUP, the user needs DESCRIBE:TOPIC for each of the group's topics"),
    70: ("CLUSTER_ACTION:CLUSTER", ""),
    71: ("", "GetTelemetrySubscriptions needs no ACL; the rate and size of requests are limited"),
    72: ("", "PushTelemetry needs no ACL; the rate and size of requests are limited"),
    73: ("CLUSTER_ACTION:CLUSTER", ""),
    74: ("DESCRIBE_CONFIGS:CLUSTER", ""),
    75: ("DESCRIBE:TOPIC", ""),
    76: ("READ:GROUP", "besides READ:GROUP, a group member needs DESCRIBE:TOPIC for each topic that it subscribes to"),
    77: ("DESCRIBE:GROUP", "besides DESCRIBE:GROUP, the user needs DESCRIBE:TOPIC for each of the group's topics"),
    78: ("READ:GROUP + READ:TOPIC", ""),
    79: ("READ:GROUP + READ:TOPIC", ""),
    80: ("ALTER:CLUSTER", ""),
    81: ("ALTER:CLUSTER", ""),
    82: ("CLUSTER_ACTION:CLUSTER", ""),
    83: ("CLUSTER_ACTION:CLUSTER", "only brokers send InitializeShareGroupState requests"),
    84: ("CLUSTER_ACTION:CLUSTER", "only brokers send ReadShareGroupState requests"),
    85: ("CLUSTER_ACTION:CLUSTER", "only brokers send WriteShareGroupState requests"),
    86: ("CLUSTER_ACTION:CLUSTER", "only brokers send DeleteShareGroupState requests"),
    87: ("CLUSTER_ACTION:CLUSTER", "only brokers send ReadShareGroupStateSummary requests"),
    88: (
        "READ:GROUP",
        "besides READ:GROUP, a member needs DESCRIBE:TOPIC for its topology, and CREATE for missing internal topics",
    ),
    89: ("DESCRIBE:GROUP", "besides DESCRIBE:GROUP, the user needs DESCRIBE:TOPIC for each topic of the topology"),
    90: ("DESCRIBE:GROUP + DESCRIBE:TOPIC", ""),
    91: ("READ:GROUP + READ:TOPIC", ""),
    92: ("DELETE:GROUP + READ:TOPIC", ""),
    93: ("READ:GROUP", ""),
    94: ("ALTER:CLUSTER", ""),
    20000: (
        "DESCRIBE:TOPIC",
        "this request exists only in logctl; by design, its response omits unauthorized topics, without an error",
    ),
    20001: ("ALTER:TOPIC", ""),
    20002: ("DESCRIBE_CONFIGS:CLUSTER", ""),
    20003: (
        "DESCRIBE:TOPIC",
        "the response omits unauthorized topics; the remote store's URL and errors need DESCRIBE_CONFIGS:CLUSTER",
    ),
    20004: ("ALTER:TOPIC", "the text of a storage error needs DESCRIBE_CONFIGS:CLUSTER"),
    20005: ("DESCRIBE:CLUSTER", ""),
    20006: ("CLUSTER_ACTION:CLUSTER", ""),
    20007: ("CLUSTER_ACTION:CLUSTER", ""),
    20008: ("DESCRIBE:CLUSTER", ""),
    20009: ("DESCRIBE:GROUP", "the response omits the topics that the user may not describe"),
    20010: ("CLUSTER_ACTION:CLUSTER", ""),
    20011: ("DESCRIBE_CONFIGS:CLUSTER", "the response names only the topics that the user may describe"),
    20012: ("CLUSTER_ACTION:CLUSTER", ""),
    20013: ("ALTER:CLUSTER", "the response shows all topics, settings and ACLs, and no secret"),
}


def _right(text: str) -> Right:
    operation, _, resource = text.strip().partition(":")
    return AclOperation[operation], AclResource[resource]


def _need(row: str, remark: str) -> Need:
    alternatives = [alternative for alternative in row.split("|") if alternative.strip()]
    return Need(tuple(tuple(_right(text) for text in one.split("+")) for one in alternatives), remark)


KEYS: Final = frozenset(_ROWS)
"""The APIs that have a row. An API that is not here is refused."""


@cache
def need_of(api_key: int) -> Need:
    """What the sender of a request needs; only for `KEYS`."""
    return _need(*_ROWS[api_key])


OPERATIONS_OF: Final[dict[AclResource, tuple[AclOperation, ...]]] = {
    AclResource.TOPIC: (
        AclOperation.READ,
        AclOperation.WRITE,
        AclOperation.CREATE,
        AclOperation.DELETE,
        AclOperation.ALTER,
        AclOperation.DESCRIBE,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
    ),
    AclResource.GROUP: (
        AclOperation.READ,
        AclOperation.DELETE,
        AclOperation.DESCRIBE,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
    ),
    AclResource.CLUSTER: (
        AclOperation.CREATE,
        AclOperation.ALTER,
        AclOperation.DESCRIBE,
        AclOperation.CLUSTER_ACTION,
        AclOperation.DESCRIBE_CONFIGS,
        AclOperation.ALTER_CONFIGS,
        AclOperation.IDEMPOTENT_WRITE,
    ),
    AclResource.TRANSACTIONAL_ID: (AclOperation.WRITE, AclOperation.DESCRIBE, AclOperation.TWO_PHASE_COMMIT),
    AclResource.DELEGATION_TOKEN: (AclOperation.DESCRIBE,),
    AclResource.USER: (AclOperation.CREATE_TOKENS, AclOperation.DESCRIBE_TOKENS),
}
"""What can be asked of each type of resource."""
