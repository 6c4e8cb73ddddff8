"""Variables that are no broker settings: those of the JVM, of Kubernetes, and of other images of Kafka."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.engine.config.catalogue import broker_settings
from logctl.local.container.variables import PREFIX, setting_name

_BITNAMI_PREFIX: Final = "KAFKA_CFG_"
_PROTECTION_NAME: Final = re.compile(r"_(AUTHORIZER|SASL|SSL)_")
_PROTOCOL_NAME: Final = re.compile(r"LISTENER|PROTOCOL")
_PROTECTED_PROTOCOL: Final = re.compile(r"SASL|SSL", re.IGNORECASE)
_SERVICE_LINK: Final = re.compile(
    r"(KAFKA(?:_\w+?)??)_(?:SERVICE_HOST|SERVICE_PORT\w*|PORT|PORT_\d+_(?:TCP|UDP|SCTP)\w*)"
)


class ForeignKind(NamedTuple):
    """`names`: a regular expression. `changes_cluster`: the default node is not what such variables ask for."""

    names: str
    reason: str
    remedy: str
    changes_cluster: bool = False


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
        r"KAFKA_CFG_\w+|KAFKA_(ENABLE_KRAFT|KRAFT_CLUSTER_ID|CERTIFICATE_PASSWORD|TLS_\w+|CLIENT_LISTENER_NAME"
        r"|(CLIENT|INTER_BROKER|CONTROLLER)_(USER|PASSWORD)S?)",
        "the variables of Bitnami's image are not read",
        f"use the variables of apache/kafka: {PREFIX}NAME for {_BITNAMI_PREFIX}NAME, and CLUSTER_ID",
        changes_cluster=True,
    ),
    ForeignKind(
        r"(KAFKA_)?CONFLUENT_\w+|KAFKA_REST_\w+",
        "this node lacks the features of Confluent's image",
        "remove the variables",
    ),
    ForeignKind(
        r"KAFKA_ZOOKEEPER_\w+",
        "this node uses KRaft, not ZooKeeper",
        "set KAFKA_PROCESS_ROLES, KAFKA_NODE_ID and KAFKA_CONTROLLER_QUORUM_VOTERS instead",
        changes_cluster=True,
    ),
    ForeignKind(
        "KAFKA_CLUSTER_ID", "the cluster's id is not a broker setting", "set CLUSTER_ID before the first start"
    ),
)


class ForeignVariables:
    """Divides the variables into `settings` and the rest."""

    def __init__(self, variables: Mapping[str, str]) -> None:
        self._links = sorted(name for name in variables if _is_service_link(name, variables))
        remaining = sorted(name for name in variables.keys() - self._links if not _is_setting(name))
        by_kind = {kind: [name for name in remaining if re.fullmatch(kind.names, name)] for kind in _KINDS}
        self._by_kind = {kind: names for kind, names in by_kind.items() if names}
        self._protections = [name for name in remaining if _is_bitnami_protection(name, variables[name])]
        foreign = set(self._links).union(*by_kind.values())
        self.settings = {
            name: text for name, text in variables.items() if name.startswith(PREFIX) and name not in foreign
        }

    def refuse_protections(self) -> None:
        """Raise UsageError if Bitnami's variables ask for an authorizer, SASL or TLS."""
        if self._protections:
            raise UsageError(
                f"{', '.join(self._protections)}: the variables of Bitnami's image are not read, and this node does "
                "not start without the protection that they ask for",
                f"rename each {_BITNAMI_PREFIX}NAME to {PREFIX}NAME",
            )

    def refuse_default_node(self) -> None:
        """Raise UsageError if the variables describe a cluster in another image's terms."""
        for kind, names in self._by_kind.items():
            if kind.changes_cluster:
                raise UsageError(f"{_listed(names)}: {kind.reason}, and KAFKA_PROCESS_ROLES is not set", kind.remedy)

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


def _is_bitnami_protection(variable: str, text: str) -> bool:
    if not variable.startswith(_BITNAMI_PREFIX) or not text.strip():
        return False
    names_protocol = _PROTOCOL_NAME.search(variable) and _PROTECTED_PROTOCOL.search(text)
    return bool(names_protocol or _PROTECTION_NAME.search(variable))


def _is_service_link(variable: str, variables: Mapping[str, str]) -> bool:
    link = _SERVICE_LINK.fullmatch(variable)
    if link is None:
        return False
    return f"{link[1]}_SERVICE_HOST" in variables or "://" in variables.get(f"{link[1]}_PORT", "")


def _listed(names: Collection[str]) -> str:
    first, *others = names
    return f"{first} and {len(others)} more" if others else first
