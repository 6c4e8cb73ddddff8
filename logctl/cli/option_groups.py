"""The headings under which the help lists options."""

from __future__ import annotations

from typing import Final, NamedTuple


class OptionGroup(NamedTuple):
    """`names`: the long options without their dashes. `is_rare`: `--help` gives only the names of these options."""

    heading: str
    names: str
    is_rare: bool = False


COMMON_GROUPS: Final = (
    OptionGroup("Change", "dry-run yes verbose exit-code plan confirm allow override-rules", True),
    OptionGroup("Output", "output columns sort filter no-headers watch schema", True),
    OptionGroup(
        "Connection", "bootstrap-server context command-config command-property registry connect timeout trace", True
    ),
)

_SERVICE: Final = OptionGroup("Service", "name detach systemd-unit log-format")
_METRICS: Final = OptionGroup("Metrics", "metrics-port metrics-host metrics-password-file", True)
_APACHE: Final = OptionGroup("Apache Kafka", "kafka-version kafka-home heap", True)
_POSITION: Final = "to-earliest to-latest to-offset shift-by to-datetime by-duration from-file"
_SCHEMA_FILES: Final = "schema-file key-schema-file proto-path avro-json"
_MOVES: Final = (
    OptionGroup("Goal", "to-brokers balance drain replace replication-factor repair-racks leaders"),
    OptionGroup("Tuning", "rates-over tolerance pin exclude per-broker batch", True),
)
_ACLS: Final = (
    OptionGroup("Resources", "topic group cluster transactional-id delegation-token user-principal pattern"),
)
_ROUTE: Final = (OptionGroup("Route", "ssh proxy proxy-password map-address"),)

OWN_GROUPS: Final[dict[str, tuple[OptionGroup, ...]]] = {
    "up": (
        OptionGroup("Security", "secure service-logins insecure"),
        _APACHE,
        OptionGroup("More", "unset log-format until-eof tier change-tier as-copy metrics-port confirm", True),
    ),
    "reassign plan": _MOVES,
    "reassign execute": _MOVES,
    "acl list": _ACLS,
    "acl grant": _ACLS,
    "acl revoke": _ACLS,
    "group reset": (OptionGroup("New offsets", f"{_POSITION} to-current"),),
    "stream reset": (OptionGroup("New offsets", _POSITION),),
    "record produce": (
        OptionGroup("Input", "value key-separator json csv raw encode dry-run"),
        OptionGroup(
            "More input",
            "tombstones encoding as-new null-value key-format value-format timestamp",
            True,
        ),
        OptionGroup("Tables", "key-column json-column header-row column-names decimal-separator", True),
        OptionGroup(
            "Producer", "partitioner find-keys compression acks idempotent transactional-id transaction-timeout", True
        ),
        OptionGroup(
            "Schemas",
            "subject schema-version schema-id message encode-key key-subject key-schema-version key-schema-id "
            f"key-message {_SCHEMA_FILES} schema-id-in",
            True,
        ),
    ),
    "record copy": (
        OptionGroup("Range", "partition from to max-messages group"),
        OptionGroup(
            "Filters",
            "offsets key search grep key-regex header tombstones invert skip-unreadable skip-copied skip-superseded",
            True,
        ),
        OptionGroup("Formats", "decode decode-key key-format value-format schema-file key-schema-file", True),
        OptionGroup("Headers", "origin-headers keep-bookkeeping drop-header set-header", True),
        OptionGroup("More", "from-bootstrap partitioner skip-record allow-repeats", True),
    ),
    "record consume": (
        OptionGroup("Filters", "key search"),
        OptionGroup("Printing", "output print decode count"),
        OptionGroup("More ranges", "offsets include idle isolation", True),
        OptionGroup("More filters", "grep key-regex header tombstones invert skip-unreadable", True),
        OptionGroup("Formats", f"format key-format value-format null-value decode-key {_SCHEMA_FILES}", True),
        OptionGroup("Share groups", "share-group release reject reject-undecodable", True),
    ),
    "mirror run": (
        OptionGroup("What is copied", "topic exclude group acls schemas"),
        OptionGroup("More", "exclude-group source-alias target-alias replication-factor no-mirror-maker-topics", True),
        OptionGroup("Schemas", "exclude-subject source-registry target-registry", True),
        OptionGroup("Intervals", "session-timeout topic-interval group-interval status-interval", True),
        _SERVICE._replace(is_rare=True),
        OptionGroup("Metrics", "metrics-port metrics-host metrics-password-file insecure", True),
    ),
    "backup restore": (
        OptionGroup("What is restored", "topic exclude until point end-offset"),
        OptionGroup("More", "store-config no-groups no-schemas acls quotas skip-damaged", True),
    ),
    "node format": (OptionGroup("Quorum", "standalone initial-controllers no-initial-controllers"),),
    "context add": _ROUTE,
    "context set": _ROUTE,
    "metrics run": (
        OptionGroup("Selection", "topic-filter topic-exclude group-filter group-exclude skip"),
        _SERVICE,
        OptionGroup("Tuning", "time-lag-fetches exclude-unsubscribed read-timeout", True),
    ),
    "registry run": (
        _SERVICE,
        OptionGroup("Instances", "group unrelated-group session-timeout advertised-url", True),
        OptionGroup("HTTPS", "https-cert https-key https-password https-ca https-client-auth", True),
        _METRICS,
    ),
    "connect run": (_SERVICE, _APACHE, _METRICS),
    "flink run": (_SERVICE, _METRICS),
    "sql run": (_SERVICE, _METRICS),
}
"""A command with many options -> their groups. The options that no group names come first."""
