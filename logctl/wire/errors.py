"""Kafka's error codes as of Apache Kafka 4.4: number, name, whether trying again may help, and what it means.

Each line defines one: a constant (`errors.NOT_LEADER_OR_FOLLOWER`) and the row that `describe` returns.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class ErrorInfo(NamedTuple):
    """`retriable`: the same request may succeed later, possibly after the client has refreshed its metadata."""

    code: int
    name: str
    retriable: bool
    meaning: str


class WireError(Exception):
    """A request, or one partition of it, is answered with `code`. `message` may be empty: the code's meaning then."""

    def __init__(self, code: int, message: str = "") -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message or describe(code).meaning

    def __str__(self) -> str:
        return f"{describe(self.code).name}: {self.message}"


ERRORS: Final[dict[int, ErrorInfo]] = {}


def describe(code: int) -> ErrorInfo:
    """What `code` means; codes newer than this table are described as unknown, not refused."""
    info = ERRORS.get(code)
    return info or ErrorInfo(
        code, f"UNKNOWN_ERROR_{code}", False, f"Error code {code} is not known to this version of logctl"
    )


def _final(code: int, name: str, meaning: str) -> int:
    ERRORS[code] = ErrorInfo(code, name, False, meaning)
    return code


def _retry(code: int, name: str, meaning: str) -> int:
    ERRORS[code] = ErrorInfo(code, name, True, meaning)
    return code


UNKNOWN_SERVER_ERROR = _final(-1, "UNKNOWN_SERVER_ERROR", "The server had an unexpected error; its log has the details")
NONE = _final(0, "NONE", "No error")
OFFSET_OUT_OF_RANGE = _final(1, "OFFSET_OUT_OF_RANGE", "The offset is outside the partition's range of offsets")
CORRUPT_MESSAGE = _retry(2, "CORRUPT_MESSAGE", "The record batch does not match its checksum, or is malformed")
UNKNOWN_TOPIC_OR_PARTITION = _retry(
    3, "UNKNOWN_TOPIC_OR_PARTITION", "The topic or partition does not exist, or this node does not host it"
)
INVALID_FETCH_SIZE = _final(4, "INVALID_FETCH_SIZE", "The fetch size is negative or otherwise invalid")
LEADER_NOT_AVAILABLE = _retry(
    5, "LEADER_NOT_AVAILABLE", "The partition has no leader at the moment; an election is due or under way"
)
NOT_LEADER_OR_FOLLOWER = _retry(
    6,
    "NOT_LEADER_OR_FOLLOWER",
    "The broker is not the leader (or not a replica) of the partition; the client's metadata is stale",
)
REQUEST_TIMED_OUT = _retry(7, "REQUEST_TIMED_OUT", "The request did not complete within its timeout")
BROKER_NOT_AVAILABLE = _final(8, "BROKER_NOT_AVAILABLE", "The requested broker is not available")
REPLICA_NOT_AVAILABLE = _retry(9, "REPLICA_NOT_AVAILABLE", "The requested replica is not available on this node")
MESSAGE_TOO_LARGE = _final(
    10, "MESSAGE_TOO_LARGE", "A record batch is larger than the topic allows (max.message.bytes)"
)
STALE_CONTROLLER_EPOCH = _final(
    11, "STALE_CONTROLLER_EPOCH", "The request was sent by a controller that has since been replaced"
)
OFFSET_METADATA_TOO_LARGE = _final(
    12, "OFFSET_METADATA_TOO_LARGE", "The metadata of the committed offset exceeds offset.metadata.max.bytes"
)
NETWORK_EXCEPTION = _retry(13, "NETWORK_EXCEPTION", "The connection closed before a response arrived")
COORDINATOR_LOAD_IN_PROGRESS = _retry(
    14, "COORDINATOR_LOAD_IN_PROGRESS", "The coordinator is still loading its groups or transactions"
)
COORDINATOR_NOT_AVAILABLE = _retry(
    15, "COORDINATOR_NOT_AVAILABLE", "No coordinator is available yet for this group or transaction"
)
NOT_COORDINATOR = _retry(16, "NOT_COORDINATOR", "The broker is not the coordinator of this group or transaction")
INVALID_TOPIC_EXCEPTION = _final(
    17, "INVALID_TOPIC_EXCEPTION", "The topic's name is not allowed, or the operation is not allowed on this topic"
)
RECORD_LIST_TOO_LARGE = _final(
    18, "RECORD_LIST_TOO_LARGE", "The record batch would not fit into one segment of the log (segment.bytes)"
)
NOT_ENOUGH_REPLICAS = _retry(
    19, "NOT_ENOUGH_REPLICAS", "Fewer replicas are in sync than min.insync.replicas demands; nothing was written"
)
NOT_ENOUGH_REPLICAS_AFTER_APPEND = _retry(
    20,
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
    "The records were written, but fewer replicas than min.insync.replicas have them",
)
INVALID_REQUIRED_ACKS = _final(21, "INVALID_REQUIRED_ACKS", "acks must be -1 (all), 0 or 1")
ILLEGAL_GENERATION = _final(22, "ILLEGAL_GENERATION", "The generation id is not the group's current generation")
INCONSISTENT_GROUP_PROTOCOL = _final(
    23,
    "INCONSISTENT_GROUP_PROTOCOL",
    "The member's protocol type or assignors are incompatible with the rest of the group",
)
INVALID_GROUP_ID = _final(24, "INVALID_GROUP_ID", "The group id is empty or not allowed")
UNKNOWN_MEMBER_ID = _final(25, "UNKNOWN_MEMBER_ID", "The member id in the request is not a member of the group")
INVALID_SESSION_TIMEOUT = _final(
    26, "INVALID_SESSION_TIMEOUT", "The session timeout is outside the range that the group coordinator allows"
)
REBALANCE_IN_PROGRESS = _final(27, "REBALANCE_IN_PROGRESS", "The group is rebalancing; the member must join again")
INVALID_COMMIT_OFFSET_SIZE = _final(
    28, "INVALID_COMMIT_OFFSET_SIZE", "The offset commit is too large for one record batch"
)
TOPIC_AUTHORIZATION_FAILED = _final(
    29, "TOPIC_AUTHORIZATION_FAILED", "The principal is not authorized for this operation on the topic"
)
GROUP_AUTHORIZATION_FAILED = _final(
    30, "GROUP_AUTHORIZATION_FAILED", "The principal is not authorized for this operation on the group"
)
CLUSTER_AUTHORIZATION_FAILED = _final(
    31, "CLUSTER_AUTHORIZATION_FAILED", "The principal is not authorized for this operation on the cluster"
)
INVALID_TIMESTAMP = _final(
    32, "INVALID_TIMESTAMP", "A record's timestamp is further from the broker's clock than the topic allows"
)
UNSUPPORTED_SASL_MECHANISM = _final(
    33, "UNSUPPORTED_SASL_MECHANISM", "The broker does not offer the requested SASL mechanism"
)
ILLEGAL_SASL_STATE = _final(34, "ILLEGAL_SASL_STATE", "The request is not valid at this step of SASL authentication")
UNSUPPORTED_VERSION = _final(35, "UNSUPPORTED_VERSION", "The broker does not support this version of the request")
TOPIC_ALREADY_EXISTS = _final(36, "TOPIC_ALREADY_EXISTS", "A topic with this name already exists")
INVALID_PARTITIONS = _final(37, "INVALID_PARTITIONS", "The number of partitions is invalid")
INVALID_REPLICATION_FACTOR = _final(
    38, "INVALID_REPLICATION_FACTOR", "The replication factor is not positive or exceeds the number of brokers"
)
INVALID_REPLICA_ASSIGNMENT = _final(39, "INVALID_REPLICA_ASSIGNMENT", "The replica assignment is invalid")
INVALID_CONFIG = _final(40, "INVALID_CONFIG", "A setting in the request is unknown, or its value is not allowed")
NOT_CONTROLLER = _retry(41, "NOT_CONTROLLER", "The node is not the active controller")
INVALID_REQUEST = _final(42, "INVALID_REQUEST", "The Kafka request has a missing, invalid or contradictory field")
UNSUPPORTED_FOR_MESSAGE_FORMAT = _final(
    43, "UNSUPPORTED_FOR_MESSAGE_FORMAT", "The partition's message format does not support the request"
)
POLICY_VIOLATION = _final(44, "POLICY_VIOLATION", "The request violates a policy of the cluster")
OUT_OF_ORDER_SEQUENCE_NUMBER = _final(
    45, "OUT_OF_ORDER_SEQUENCE_NUMBER", "The batch's sequence number does not follow the producer's previous batch"
)
DUPLICATE_SEQUENCE_NUMBER = _final(
    46, "DUPLICATE_SEQUENCE_NUMBER", "The record batch duplicates an earlier batch whose offset is no longer known"
)
INVALID_PRODUCER_EPOCH = _final(
    47, "INVALID_PRODUCER_EPOCH", "The producer's epoch is older than the partition's latest epoch for that producer"
)
INVALID_TXN_STATE = _final(48, "INVALID_TXN_STATE", "The transaction's state does not allow this operation")
INVALID_PRODUCER_ID_MAPPING = _final(
    49, "INVALID_PRODUCER_ID_MAPPING", "The transactional id is not bound to this producer id"
)
INVALID_TRANSACTION_TIMEOUT = _final(
    50, "INVALID_TRANSACTION_TIMEOUT", "The transaction timeout exceeds transaction.max.timeout.ms"
)
CONCURRENT_TRANSACTIONS = _retry(
    51, "CONCURRENT_TRANSACTIONS", "Another operation on the same transaction has not finished"
)
TRANSACTION_COORDINATOR_FENCED = _final(
    52,
    "TRANSACTION_COORDINATOR_FENCED",
    "The request was sent by a transaction coordinator that has since been replaced",
)
TRANSACTIONAL_ID_AUTHORIZATION_FAILED = _final(
    53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "The principal may not use this transactional id"
)
SECURITY_DISABLED = _final(54, "SECURITY_DISABLED", "Security features are not configured on this cluster")
OPERATION_NOT_ATTEMPTED = _final(
    55, "OPERATION_NOT_ATTEMPTED", "The operation was not tried, because another part of the request failed"
)
KAFKA_STORAGE_ERROR = _retry(
    56,
    "KAFKA_STORAGE_ERROR",
    "The partition's log directory is offline, or refuses writes",
)
LOG_DIR_NOT_FOUND = _final(57, "LOG_DIR_NOT_FOUND", "The broker has no such log directory")
SASL_AUTHENTICATION_FAILED = _final(58, "SASL_AUTHENTICATION_FAILED", "The SASL credentials were not accepted")
UNKNOWN_PRODUCER_ID = _final(
    59,
    "UNKNOWN_PRODUCER_ID",
    "The partition has no state for this producer id; the producer's records have probably expired",
)
REASSIGNMENT_IN_PROGRESS = _final(60, "REASSIGNMENT_IN_PROGRESS", "The partition is being reassigned already")
DELEGATION_TOKEN_AUTH_DISABLED = _final(61, "DELEGATION_TOKEN_AUTH_DISABLED", "Delegation tokens are not enabled")
DELEGATION_TOKEN_NOT_FOUND = _final(62, "DELEGATION_TOKEN_NOT_FOUND", "The delegation token does not exist")
DELEGATION_TOKEN_OWNER_MISMATCH = _final(
    63, "DELEGATION_TOKEN_OWNER_MISMATCH", "The delegation token belongs to another owner"
)
DELEGATION_TOKEN_REQUEST_NOT_ALLOWED = _final(
    64,
    "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED",
    "Delegation token requests need a login with SASL or a client certificate, not with a token",
)
DELEGATION_TOKEN_AUTHORIZATION_FAILED = _final(
    65,
    "DELEGATION_TOKEN_AUTHORIZATION_FAILED",
    "The principal is not authorized for this operation on the delegation token",
)
DELEGATION_TOKEN_EXPIRED = _final(66, "DELEGATION_TOKEN_EXPIRED", "The delegation token has expired")
INVALID_PRINCIPAL_TYPE = _final(67, "INVALID_PRINCIPAL_TYPE", "The principal type is not supported")
NON_EMPTY_GROUP = _final(68, "NON_EMPTY_GROUP", "The group still has members")
GROUP_ID_NOT_FOUND = _final(69, "GROUP_ID_NOT_FOUND", "The group does not exist")
FETCH_SESSION_ID_NOT_FOUND = _retry(70, "FETCH_SESSION_ID_NOT_FOUND", "The fetch session id is unknown to the broker")
INVALID_FETCH_SESSION_EPOCH = _retry(
    71, "INVALID_FETCH_SESSION_EPOCH", "The request's epoch does not match the fetch session"
)
LISTENER_NOT_FOUND = _retry(
    72, "LISTENER_NOT_FOUND", "The leader has no listener with the name of the listener that received the request"
)
TOPIC_DELETION_DISABLED = _final(73, "TOPIC_DELETION_DISABLED", "Topic deletion is disabled (delete.topic.enable)")
FENCED_LEADER_EPOCH = _retry(74, "FENCED_LEADER_EPOCH", "The leader epoch in the request is older than the broker's")
UNKNOWN_LEADER_EPOCH = _retry(75, "UNKNOWN_LEADER_EPOCH", "The leader epoch in the request is newer than the broker's")
UNSUPPORTED_COMPRESSION_TYPE = _final(
    76,
    "UNSUPPORTED_COMPRESSION_TYPE",
    "The client cannot read the compression of this topic; zstd needs a newer request version",
)
STALE_BROKER_EPOCH = _final(
    77,
    "STALE_BROKER_EPOCH",
    "The broker epoch in the request is stale: the broker has registered again",
)
OFFSET_NOT_AVAILABLE = _retry(
    78, "OFFSET_NOT_AVAILABLE", "The leader was only just elected and does not have the requested offset yet"
)
MEMBER_ID_REQUIRED = _final(79, "MEMBER_ID_REQUIRED", "The group member must join again with its assigned member id")
PREFERRED_LEADER_NOT_AVAILABLE = _retry(80, "PREFERRED_LEADER_NOT_AVAILABLE", "The preferred leader is not available")
GROUP_MAX_SIZE_REACHED = _final(81, "GROUP_MAX_SIZE_REACHED", "The group has reached its maximum number of members")
FENCED_INSTANCE_ID = _final(
    82, "FENCED_INSTANCE_ID", "Another member with the same group.instance.id has replaced this member"
)
ELIGIBLE_LEADERS_NOT_AVAILABLE = _retry(
    83, "ELIGIBLE_LEADERS_NOT_AVAILABLE", "No replica that is eligible to be leader is available"
)
ELECTION_NOT_NEEDED = _retry(84, "ELECTION_NOT_NEEDED", "The partition needs no leader election")
NO_REASSIGNMENT_IN_PROGRESS = _final(85, "NO_REASSIGNMENT_IN_PROGRESS", "No reassignment of the partition is under way")
GROUP_SUBSCRIBED_TO_TOPIC = _final(86, "GROUP_SUBSCRIBED_TO_TOPIC", "A member of the group is subscribed to the topic")
INVALID_RECORD = _final(
    87,
    "INVALID_RECORD",
    "The record is not valid for the topic (for example, it has no key and the topic is compacted)",
)
UNSTABLE_OFFSET_COMMIT = _retry(88, "UNSTABLE_OFFSET_COMMIT", "An open transaction has pending offset commits")
THROTTLING_QUOTA_EXCEEDED = _retry(
    89, "THROTTLING_QUOTA_EXCEEDED", "The client has exceeded a quota; try again after the throttle time"
)
PRODUCER_FENCED = _final(
    90, "PRODUCER_FENCED", "Another producer with the same transactional id has replaced this producer"
)
RESOURCE_NOT_FOUND = _final(91, "RESOURCE_NOT_FOUND", "The resource named in the request does not exist")
DUPLICATE_RESOURCE = _final(92, "DUPLICATE_RESOURCE", "The request names the same resource twice")
UNACCEPTABLE_CREDENTIAL = _final(93, "UNACCEPTABLE_CREDENTIAL", "The new SCRAM credential is not acceptable")
INCONSISTENT_VOTER_SET = _final(
    94, "INCONSISTENT_VOTER_SET", "The request's sender and receiver have different lists of quorum voters"
)
INVALID_UPDATE_VERSION = _final(
    95, "INVALID_UPDATE_VERSION", "The cluster feature cannot be set to the requested feature level"
)
FEATURE_UPDATE_FAILED = _final(96, "FEATURE_UPDATE_FAILED", "The cluster's feature levels could not be changed")
PRINCIPAL_DESERIALIZATION_FAILURE = _final(
    97, "PRINCIPAL_DESERIALIZATION_FAILURE", "The client's principal in a forwarded request could not be read"
)
SNAPSHOT_NOT_FOUND = _final(98, "SNAPSHOT_NOT_FOUND", "The requested metadata snapshot does not exist")
POSITION_OUT_OF_RANGE = _final(99, "POSITION_OUT_OF_RANGE", "The requested position is outside the metadata snapshot")
UNKNOWN_TOPIC_ID = _retry(100, "UNKNOWN_TOPIC_ID", "This node hosts no topic with the requested topic id")
DUPLICATE_BROKER_REGISTRATION = _final(
    101, "DUPLICATE_BROKER_REGISTRATION", "A live broker with the same broker id is already registered"
)
BROKER_ID_NOT_REGISTERED = _final(102, "BROKER_ID_NOT_REGISTERED", "No broker with the requested id is registered")
INCONSISTENT_TOPIC_ID = _retry(
    103, "INCONSISTENT_TOPIC_ID", "The topic id in the request does not match the topic id of the log"
)
INCONSISTENT_CLUSTER_ID = _final(104, "INCONSISTENT_CLUSTER_ID", "The cluster id in the request is not this cluster's")
TRANSACTIONAL_ID_NOT_FOUND = _final(105, "TRANSACTIONAL_ID_NOT_FOUND", "The transactional id does not exist")
FETCH_SESSION_TOPIC_ID_ERROR = _retry(
    106, "FETCH_SESSION_TOPIC_ID_ERROR", "The topic ids changed in the course of the fetch session"
)
INELIGIBLE_REPLICA = _final(
    107, "INELIGIBLE_REPLICA", "The replica may not join the in-sync set (for example it is fenced or shutting down)"
)
NEW_LEADER_ELECTED = _final(108, "NEW_LEADER_ELECTED", "The ISR change led to the election of a new partition leader")
OFFSET_MOVED_TO_TIERED_STORAGE = _final(
    109, "OFFSET_MOVED_TO_TIERED_STORAGE", "The requested offset has moved to tiered storage"
)
FENCED_MEMBER_EPOCH = _final(
    110, "FENCED_MEMBER_EPOCH", "The group coordinator has fenced the member's epoch; the member must join again"
)
UNRELEASED_INSTANCE_ID = _final(111, "UNRELEASED_INSTANCE_ID", "Another member still uses this group.instance.id")
UNSUPPORTED_ASSIGNOR = _final(
    112, "UNSUPPORTED_ASSIGNOR", "The group coordinator does not support the requested assignor"
)
STALE_MEMBER_EPOCH = _final(
    113, "STALE_MEMBER_EPOCH", "The member's epoch is older than the coordinator's; retry with the newer epoch"
)
MISMATCHED_ENDPOINT_TYPE = _final(
    114, "MISMATCHED_ENDPOINT_TYPE", "The request was sent to the wrong endpoint type (broker or controller)"
)
UNSUPPORTED_ENDPOINT_TYPE = _final(115, "UNSUPPORTED_ENDPOINT_TYPE", "The requested endpoint type is not supported")
UNKNOWN_CONTROLLER_ID = _final(116, "UNKNOWN_CONTROLLER_ID", "No controller with the requested id is known")
UNKNOWN_SUBSCRIPTION_ID = _final(
    117, "UNKNOWN_SUBSCRIPTION_ID", "The telemetry subscription is not known or has changed"
)
TELEMETRY_TOO_LARGE = _final(118, "TELEMETRY_TOO_LARGE", "The client's telemetry data exceeds the broker's size limit")
INVALID_REGISTRATION = _final(
    119, "INVALID_REGISTRATION", "The broker's registration is not acceptable to the controller"
)
TRANSACTION_ABORTABLE = _final(120, "TRANSACTION_ABORTABLE", "The transaction cannot go on and must be aborted")
INVALID_RECORD_STATE = _final(
    121, "INVALID_RECORD_STATE", "The record's state in the share group does not allow the acknowledgement"
)
SHARE_SESSION_NOT_FOUND = _retry(122, "SHARE_SESSION_NOT_FOUND", "The share session does not exist")
INVALID_SHARE_SESSION_EPOCH = _retry(
    123, "INVALID_SHARE_SESSION_EPOCH", "The request's epoch does not match the share session"
)
FENCED_STATE_EPOCH = _final(124, "FENCED_STATE_EPOCH", "The share coordinator has fenced the request's state epoch")
INVALID_VOTER_KEY = _final(
    125, "INVALID_VOTER_KEY", "The voter's node id or directory id does not match the receiving replica"
)
DUPLICATE_VOTER = _final(126, "DUPLICATE_VOTER", "The node is already a voter of the quorum")
VOTER_NOT_FOUND = _final(127, "VOTER_NOT_FOUND", "The node is not a voter of the quorum")
INVALID_REGULAR_EXPRESSION = _final(128, "INVALID_REGULAR_EXPRESSION", "The request's regular expression is invalid")
REBOOTSTRAP_REQUIRED = _final(
    129,
    "REBOOTSTRAP_REQUIRED",
    "The client's metadata is stale; the client must reconnect to its bootstrap servers",
)
STREAMS_INVALID_TOPOLOGY = _final(130, "STREAMS_INVALID_TOPOLOGY", "The streams topology is not valid")
STREAMS_INVALID_TOPOLOGY_EPOCH = _final(
    131, "STREAMS_INVALID_TOPOLOGY_EPOCH", "The epoch of the streams topology is not valid"
)
STREAMS_TOPOLOGY_FENCED = _final(
    132, "STREAMS_TOPOLOGY_FENCED", "The epoch of the streams topology is older than the group's"
)
SHARE_SESSION_LIMIT_REACHED = _retry(
    133, "SHARE_SESSION_LIMIT_REACHED", "The broker has reached its maximum number of share sessions"
)
GROUP_DELETION_FAILED = _final(134, "GROUP_DELETION_FAILED", "The group could not be deleted")
STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED = _final(
    135,
    "STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED",
    "The broker could not store the description of the streams topology",
)
CONTROLLER_ID_NOT_REGISTERED = _final(136, "CONTROLLER_ID_NOT_REGISTERED", "The controller is not registered")
