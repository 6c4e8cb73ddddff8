"""Variables that are no broker settings: those of the JVM, of Kubernetes, and of other images of Kafka."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.engine.config.catalogue import broker_settings
from logctl.local.container.variables import PREFIX, setting_name

_SERVICE_LINK: Final = re.compile(
    r"(KAFKA(?:_\w+?)??)_(?:SERVICE_HOST|SERVICE_PORT\w*|PORT|PORT_\d+_(?:TCP|UDP|SCTP)\w*)"
)


class ForeignKind(NamedTuple):
    """`names`: a regular expression."""

    names: str
    reason: str
    remedy: str


_KINDS: Final = (
    ForeignKind(
        r"KAFKA_(VERSION|LOG4J_\w+|TOOLS_LOG4J_LOGLEVEL|GC_LOG_OPTS|DEBUG)",
        "this node is logctl, and has no JVM or Log4j",
        "the node's log is the container's output",
    ),
    ForeignKind(
        r"KAFKA_JMX_(PORT|HOSTNAME)|JMX_PORT",
        "this node has no JMX",
        "for metrics, set KAFKA_METRICS_LISTENER=HOST:PORT",
    ),
    ForeignKind(
        "KAFKA_CLIENT_(LISTENER_NAME|SASL_MECHANISM)|KAFKA_CFG_MAX_(REQUEST_SIZE|PARTITION_FETCH_BYTES)",
        "this image writes no producer.properties or consumer.properties",
        "mount the clients' settings",
    ),
    ForeignKind(
        r"(KAFKA_)?CONFLUENT_\w+|KAFKA_REST_\w+",
        "this node lacks the features of Confluent's image",
        "remove the variables",
    ),
    ForeignKind(
        r"KAFKA_(CFG_)?ZOOKEEPER_\w+|KAFKA_ENABLE_KRAFT",
        "this node always uses KRaft, not ZooKeeper",
        "the ZooKeeper container is not needed",
    ),
    ForeignKind(
        "KAFKA_(KRAFT_)?CLUSTER_ID", "the cluster's id is not a broker setting", "set CLUSTER_ID before the first start"
    ),
)


class ForeignVariables:
    """Divides the variables into `settings` and the rest."""

    def __init__(self, variables: Mapping[str, str]) -> None:
        self._links = sorted(name for name in variables if _is_service_link(name, variables))
        remaining = sorted(name for name in variables.keys() - self._links if not _is_setting(name))
        by_kind = {kind: [name for name in remaining if re.fullmatch(kind.names, name)] for kind in _KINDS}
        self._by_kind = {kind: names for kind, names in by_kind.items() if names}
        foreign = set(self._links).union(*by_kind.values())
        self.settings = {
            name: text for name, text in variables.items() if name.startswith(PREFIX) and name not in foreign
        }

    def remarks(self) -> Iterator[str]:
        """Yield one sentence for each kind of variables that has no effect."""
        for kind, names in self._by_kind.items():
            yield f"{', '.join(names)}: no effect, because {kind.reason}; {kind.remedy}"
        if self._links:
            yield (
                f"{_listed(self._links)}: ignored, because Kubernetes sets these variables for a Service; "
                "enableServiceLinks: false in the pod's spec removes them"
            )


def _is_setting(variable: str) -> bool:
    return variable.startswith(PREFIX) and setting_name(variable) in broker_settings()


def _is_service_link(variable: str, variables: Mapping[str, str]) -> bool:
    link = _SERVICE_LINK.fullmatch(variable)
    if link is None:
        return False
    return f"{link[1]}_SERVICE_HOST" in variables or "://" in variables.get(f"{link[1]}_PORT", "")


def _listed(names: Collection[str]) -> str:
    first, *others = names
    return f"{first} and {len(others)} more" if others else first
