"""Reads the certificates and the versions that running nodes show to this client."""

from __future__ import annotations

from collections.abc import Collection
from hashlib import sha256

from logctl.admin.nodes.features import METADATA_VERSION, release_of, supported_by
from logctl.admin.nodes.listing import CertificateFacts, VersionFacts
from logctl.admin.nodes.rolling import quorum_of
from logctl.client.admin.builds import node_builds
from logctl.client.admin.cluster import probe_brokers
from logctl.client.capabilities import ask_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.security.distinguished_name import subject


def served_certificates(cluster: Cluster, deadline: Deadline, node_ids: Collection[int] = ()) -> list[CertificateFacts]:
    """Return the certificates of these brokers, or of all; none without TLS. Raises a silent broker's error."""
    brokers = sorted(broker for broker in cluster.refresh(deadline).brokers if broker in node_ids or not node_ids)
    for broker in brokers:
        cluster.client.disconnect(cluster.address(broker))  # a connection keeps the certificate of its handshake
    for error in probe_brokers(cluster, brokers, deadline).missing.values():
        raise error
    return [
        CertificateFacts(
            broker=broker,
            fingerprint=sha256(secured.certificate).hexdigest(),
            subject=subject(secured.certificate),
            expires_ms=secured.valid_until_ms,
        )
        for broker in brokers
        if (secured := cluster.client.secured(cluster.address(broker))) and secured.certificate
    ]


def running_versions(cluster: Cluster, deadline: Deadline) -> list[VersionFacts]:
    """Return an entry for each running broker and each voter."""
    brokers, quorum = cluster.refresh(deadline).brokers, quorum_of(cluster, deadline)
    node_ids = sorted({*brokers, *(voter.node_id for voter in (quorum.voters if quorum else ()))})
    builds, responses = node_builds(cluster, node_ids, deadline).answers, ask_each(cluster, deadline).answers

    def entry(node: int) -> VersionFacts:
        if node not in builds:
            return VersionFacts(node=node, engine=None, version=None)
        if builds[node].build is not None:
            return VersionFacts(node=node, engine="logctl", version=str(builds[node]))
        levels = supported_by(responses[node]).get(METADATA_VERSION) if node in responses else None
        release = None if levels is None else release_of(levels[1]) or str(levels[1])
        return VersionFacts(node=node, engine="apache", version=release)

    return [entry(node) for node in node_ids]
