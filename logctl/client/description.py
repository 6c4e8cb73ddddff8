"""The description of a cluster: whether it offers, refuses or ignores a behaviour, or whether that is unknown.

Theory of operation
-------------------
Commands ask for a `Trait`, and never for a vendor. The first of these rules that applies gives the fact:

1. A trait whose API the broker does not list is refused.
2. The table in `vendors.py` has the facts that no request reveals.
3. A trait whose API is listed is offered. Apache Kafka and logctl offer all other traits too.
4. Everything else is unknown.

The API versions and the cluster id arrive with a connection's first response, so a description after any other request
costs no round trip.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final, NamedTuple

from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.vendors import VENDORS, Vendor
from logctl.client.vendors import Support as Support
from logctl.client.vendors import Trait as Trait

_OF_LOGCTL: Final = "DescribeCompaction"
"""Only logctl's brokers list this API, so it also stands for their other traits."""
_APIS: Final = {
    Trait.ACLS: "CreateAcls",
    Trait.LOG_DIRS: "DescribeLogDirs",
    Trait.BROKER_SETTINGS: "DescribeConfigs",
    Trait.QUORUM: "DescribeQuorum",
    Trait.REASSIGNMENT: "AlterPartitionReassignments",
    Trait.QUOTAS: "AlterClientQuotas",
    Trait.USER_QUOTAS: "AlterClientQuotas",
    Trait.UNLIMITED_FIRST_BATCH: _OF_LOGCTL,
    Trait.FIXED_COORDINATOR_TOPICS: _OF_LOGCTL,
    Trait.MOVES_BESIDE_CORDONS: _OF_LOGCTL,
    Trait.SHARE_START_AT_ZERO: _OF_LOGCTL,
    Trait.FITTED_INTERNAL_FACTORS: _OF_LOGCTL,
}
_SENTENCES: Final = {
    Support.OFFERED: "{} offers {}",
    Support.REFUSED: "{} does not allow {}",
    Support.IGNORED: "{} ignores {}",
    Support.UNKNOWN: "it is unknown whether {} allows {}",
}
VENDOR_HINT: Final = "use the vendor's own console or tools for this"


class ClusterFact(NamedTuple):
    """A cluster's support for one trait or setting, and a sentence that says so."""

    support: Support
    sentence: str

    @property
    def is_offered(self) -> bool:
        return self.support is Support.OFFERED

    @property
    def obstacle(self) -> str:
        """The sentence if the behaviour is refused or ignored, and otherwise ''."""
        return self.sentence if self.support in (Support.REFUSED, Support.IGNORED) else ""


class ClusterDescription(NamedTuple):
    """The facts about one cluster. `vendor` is None for a cluster that is not in the table."""

    cluster: Cluster
    vendor: Vendor | None

    @property
    def is_standard(self) -> bool:
        """Whether the brokers are Apache Kafka or logctl, which are recognised by the APIs of their controllers."""
        return self.vendor is None and (self.cluster.offers("DescribeQuorum") or self.cluster.uses_zookeeper)

    def fact(self, trait: Trait) -> ClusterFact:
        """Return the cluster's support for a trait."""
        api = _APIS.get(trait)
        if api and not self.cluster.offers(api):
            return ClusterFact(Support.REFUSED, f"this cluster does not offer {api}")
        if trait is Trait.ACLS_ALONE and self.cluster.client.uses_iam:
            return ClusterFact(Support.IGNORED, "ACLs do not apply to clients that log in with IAM")
        return self._from_table(trait, trait.value, Support.OFFERED if api or self.is_standard else Support.UNKNOWN)

    def topic_setting(self, name: str, listed: Collection[str] | None = None) -> ClusterFact:
        """Return the support for a topic setting. `listed`: the settings that the cluster lists for a topic."""
        if self.vendor and not re.fullmatch(self.vendor.editable, name):
            return self._from_table(name, name, Support.REFUSED)
        if self.is_standard or name in (listed or ()):
            return self._from_table(name, name, Support.OFFERED)
        is_unknown = listed is None or self.fact(Trait.SETTING_SOURCES).obstacle
        return self._from_table(name, name, Support.UNKNOWN if is_unknown else Support.IGNORED)

    def _from_table(self, key: Trait | str, subject: str, default: Support) -> ClusterFact:
        support = self.vendor.facts[key][0] if self.vendor and key in self.vendor.facts else default
        return ClusterFact(support, self.sentence(support, subject))

    def sentence(self, support: Support, subject: str) -> str:
        """Return a sentence such as 'this cluster (Redpanda) ignores min.insync.replicas'."""
        name = f"this cluster ({self.vendor.name})" if self.vendor else "this cluster"
        return _SENTENCES[support].format(name, subject)


def has_trait(cluster: Cluster, trait: Trait) -> bool:
    """Return whether the cluster has a trait that its list of APIs alone reveals."""
    is_kafka_4_4 = trait is Trait.SHARE_START_AT_ZERO and cluster.offers("UnregisterController")
    return is_kafka_4_4 or cluster.offers(_APIS[trait])


def refuse_broken_api(cluster: Cluster, api: str, deadline: Deadline) -> None:
    """Raise NotOffered if the table of vendors has a defect of this API on this cluster."""
    cluster.entrance(deadline)
    if cluster.offers("DescribeQuorum") or not any(api in vendor.broken for vendor in VENDORS):
        return
    vendor = description_of(cluster, deadline).vendor
    if vendor and api in vendor.broken:
        defect, _ = vendor.broken[api]
        raise NotOffered(f"this cluster ({vendor.name}) does not offer a working {api}: {defect}", VENDOR_HINT)


def description_of(cluster: Cluster, deadline: Deadline) -> ClusterDescription:
    """Return the cluster's description. Metadata is requested only if no response has had the cluster id yet."""
    entrance = cluster.entrance(deadline)
    cluster_id = cluster.client.expected_cluster.cluster_id
    cluster_id = cluster_id or (cluster.metadata or cluster.refresh(deadline)).cluster_id or ""
    hosts = [entrance.host, *(broker.address.host for broker in cluster.brokers.values())]
    for vendor in VENDORS:
        pattern, names = (vendor.host, hosts) if vendor.host else (vendor.cluster_id, [cluster_id])
        if any(re.fullmatch(pattern, name) for name in names):
            return ClusterDescription(cluster, vendor)
    return ClusterDescription(cluster, None)
