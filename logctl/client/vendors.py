"""The table of facts about other vendors' clusters that no request reveals, each with its source.

Only `description.py` reads the table. A source such as `owner/name#1` is a GitHub thread. Only Tansu's facts
were tried on the vendor's program.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Final, NamedTuple


class Support(Enum):
    OFFERED = "offered"
    REFUSED = "refused"
    IGNORED = "ignored"
    """The cluster accepts the request, which has no effect."""
    UNKNOWN = "unknown"


class Trait(Enum):
    """A behaviour that only some clusters have. The value names the behaviour in a sentence."""

    VALIDATION = "the flag validate_only"
    TOPIC_CONFIG_VALIDATION = "the flag validate_only for topic settings"
    GROUP_HASH = "Apache Kafka's placement of groups in __consumer_offsets"
    ACLS = "ACLs"
    ACLS_ALONE = "access control by ACLs alone"
    PRINCIPAL_NAMES = "listing ACLs under the principals that they were created for"
    LOG_DIRS = "reading log directories and the sizes of partitions"
    BROKER_SETTINGS = "reading the settings of brokers"
    SETTING_SOURCES = "reporting the defaults of a topic apart from its own settings"
    """A cluster that refuses this lists only a topic's own settings, and calls them defaults."""
    QUORUM = "reading the metadata quorum"
    REASSIGNMENT = "reassignments"
    THROTTLES = "replication throttles"
    POLICY_CHANGE = "changing the cleanup.policy of an existing topic"
    QUOTAS = "quotas"
    USER_QUOTAS = "quotas for users"
    UNLIMITED_FIRST_BATCH = "delivering a batch that is larger than a consumer's quota"
    FIXED_COORDINATOR_TOPICS = "protecting the partition counts of the coordinators' topics"
    MOVES_BESIDE_CORDONS = "moving a partition that keeps a replica on a cordoned broker"
    SHARE_START_AT_ZERO = "starting share groups at offset 0 of added partitions"
    FITTED_INTERNAL_FACTORS = "lowering the default replication factor of internal topics to the cluster's size"


class Vendor(NamedTuple):
    """A kind of cluster, recognised by a regular expression for its cluster id or for a broker's host name.

    `facts` has the support and the source for each trait, or for the name of a topic setting. `editable`: a regular
    expression for the topic settings that the cluster accepts at all. `broken` has the defect and the source for each
    API that the cluster lists, but that must not be used.
    """

    name: str
    facts: Mapping[Trait | str, tuple[Support, str]]
    cluster_id: str = ""
    host: str = ""
    editable: str = ".*"
    broken: Mapping[str, tuple[str, str]] = {}


_REDPANDA: Final = "redpanda-data/redpanda of December 2024, src/v/kafka/server"
_MSK: Final = "awsdocs/amazon-msk-developer-guide of 2023"
_TANSU: Final = "the crate tansu-storage 0.6.0"
_NO_SOURCE: Final = (Support.UNKNOWN, "no source confirms that the service lets its users call this API")

VENDORS: Final = (
    Vendor(
        "Redpanda",
        {
            Trait.VALIDATION: (Support.IGNORED, f"{_REDPANDA}/handlers/incremental_alter_configs.cc"),
            Trait.TOPIC_CONFIG_VALIDATION: (Support.OFFERED, f"{_REDPANDA}/handlers/incremental_alter_configs.cc"),
            Trait.THROTTLES: (Support.REFUSED, f"{_REDPANDA}/handlers/incremental_alter_configs.cc"),
            Trait.GROUP_HASH: (Support.REFUSED, f"{_REDPANDA}/coordinator_ntp_mapper.h"),
            Trait.USER_QUOTAS: (Support.REFUSED, f"{_REDPANDA}/handlers/client_quotas.cc"),
            "min.insync.replicas": (Support.IGNORED, f"{_REDPANDA}/handlers/topics/types.h"),
        },
        cluster_id=r"redpanda\..*",
    ),
    Vendor(
        "Confluent Cloud",
        {
            Trait.PRINCIPAL_NAMES: (Support.REFUSED, "confluentinc/terraform-provider-confluent#242"),
            Trait.LOG_DIRS: (Support.REFUSED, "kafbat/kafka-ui#1809"),
            Trait.REASSIGNMENT: _NO_SOURCE,
            Trait.QUOTAS: _NO_SOURCE,
            "min.cleanable.dirty.ratio": (Support.IGNORED, "michelin/ns4kafka#377"),
        },
        cluster_id=r"lkc-[a-z0-9]+",
    ),
    Vendor(
        "MSK Serverless",
        {
            Trait.ACLS: (Support.IGNORED, f"{_MSK}, serverless.md and iam-access-control.md"),
            Trait.THROTTLES: (Support.REFUSED, f"{_MSK}, serverless-config.md"),
            Trait.REASSIGNMENT: _NO_SOURCE,
            Trait.QUOTAS: _NO_SOURCE,
            Trait.POLICY_CHANGE: (Support.REFUSED, f"{_MSK}, serverless-config.md, which also gives `editable`"),
        },
        host=r".*\.kafka-serverless\..*",
        editable=r"cleanup\.policy|compression\.type|max\.message\.bytes|message\.timestamp\..*|retention\..*",
    ),
    Vendor(
        "Tansu",
        {
            Trait.SETTING_SOURCES: (Support.REFUSED, f"{_TANSU}, describe_config in dynostore.rs and lite.rs"),
            Trait.BROKER_SETTINGS: (Support.REFUSED, f"{_TANSU}, describe_config in dynostore.rs and lite.rs"),
            Trait.ACLS: (Support.IGNORED, f"{_TANSU}, service/create_acls.rs"),
        },
        cluster_id=r"tansu.*",
        broken={
            "DeleteRecords": ("the request crashes its storage", f"{_TANSU}, dynostore.rs and lite.rs"),
            "DeleteTopics": (
                "with SQLite, deleting one topic deletes all topics",
                f"{_TANSU}, sql/topic_delete_by.sql",
            ),
            "DescribeUserScramCredentials": (
                "its response is malformed",
                f"{_TANSU}, service/describe_user_scram_credentials.rs",
            ),
        },
    ),
    Vendor(
        "kfake",
        {Trait.REASSIGNMENT: (Support.IGNORED, "twmb/franz-go, pkg/kfake/45_alter_partition_assignments.go")},
        cluster_id="kfake",
    ),
)
