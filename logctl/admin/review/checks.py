"""The checks of a review. Each is a pure function of the facts, and judges whatever part of them could be read."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

from logctl.admin.health.causes.model import LEVELS
from logctl.admin.nodes.refused_advice import names_refused, usable_hint
from logctl.admin.review import access, brokers, records, replication, site_rules
from logctl.admin.review.facts import IDLE_DAYS, ReviewFacts
from logctl.admin.review.findings import ReviewFinding, unchecked
from logctl.client.names import or_near
from logctl.common.errors import UsageError


class ReviewCheck(NamedTuple):
    """`needs`: the parts of the facts whose gaps the check reports; `uses`: parts that only improve its findings.
    `finds` and `spares` are for the manual: the fault, and the harmless cases that are left out or only noted."""

    make: Callable[[ReviewFacts], Iterator[ReviewFinding]]
    needs: str
    uses: str
    finds: str
    spares: str

    @property
    def parts(self) -> list[str]:
        return f"{self.needs} {self.uses}".split()


CHECKS: Final = {
    "broad-acls": ReviewCheck(
        access.broad_acls, "acls", "",
        "ACLs for `User:*` or anonymous clients, and `all` on `*`",
        "Rights to describe, super users and administrators are left out.",
    ),
    "cluster-rights": ReviewCheck(
        access.cluster_rights, "acls", "",
        "Alter or ClusterAction on the cluster",
        "Principals without rights on particular topics are a note.",
    ),
    "open-access": ReviewCheck(
        access.open_access, "authorizer", "acls broker_settings",
        "no authorizer, or access to resources without ACLs",
        "A local cluster without an authorizer is a note.",
    ),
    "insecure-listeners": ReviewCheck(
        access.insecure_listeners, "broker_settings", "acls",
        "listeners without a login or TLS",
        "Loopback addresses are left out.",
    ),
    "expiring-certificates": ReviewCheck(
        brokers.expiring_certificates, "certificates", "",
        "certificates of brokers that expire within 30 days",
        "More than 7 days are a note.",
    ),
    "expiring-records": ReviewCheck(
        records.expiring_records, "groups", "",
        "unread records or offsets that will soon be deleted",
        "The offsets of retired groups are a note.",
    ),
    "differing-settings": ReviewCheck(
        brokers.differing_settings, "broker_settings", "",
        "settings that should be equal on all brokers",
        "While a broker is down, a difference is a note.",
    ),
    "unclean-elections": ReviewCheck(
        replication.unclean_elections, "topics topic_settings", "broker_settings",
        "`unclean.leader.election.enable=true`",
        "Topics that set it and keep at most a day are a note.",
    ),
    "internal-topics": ReviewCheck(
        replication.internal_topics, "topics", "factors",
        "internal topics with fewer than three replicas",
        "A smaller cluster needs one replica on each broker.",
    ),
    "single-replicas": ReviewCheck(
        replication.single_replicas, "topics", "factors",
        "topics with one replica",
        "One broker is left out, and empty topics are a note.",
    ),
    "no-spare-replica": ReviewCheck(
        replication.no_spare_replica, "topics topic_settings", "broker_settings",
        "no more replicas than `min.insync.replicas`",
        "Topics with one replica are left to `single-replicas`.",
    ),
    "low-min-isr": ReviewCheck(
        replication.low_min_isr, "topics topic_settings", "broker_settings",
        "`min.insync.replicas=1` with three replicas or more",
        "",
    ),
    "site-rules": ReviewCheck(
        site_rules.site_rules, "rules", "topics topic_settings",
        "topics that break a condition of the site's rules",
        "Internal topics are left out.",
    ),
    "rack-spread": ReviewCheck(
        replication.rack_spread, "topics", "",
        "replicas in fewer racks than possible",
        "Moving partitions are left out.",
    ),
    "racks": ReviewCheck(
        brokers.racks, "quorum", "",
        "brokers without a rack, and half of the voters in one of three or more racks",
        "A cluster without any rack is a note, and left out if it is local.",
    ),
    "quorum-voters": ReviewCheck(
        brokers.quorum_voters, "quorum", "",
        "too few voters, or an even number",
        "A local cluster is a note.",
    ),
    "small-quotas": ReviewCheck(
        access.small_quotas, "quotas batches", "",
        "consumer quotas under which Apache Kafka never delivers a large batch",
        f"Up to {access.BLOCKING_RATE:,} bytes/s, or without such a batch, the quota is a note.",
    ),
    "unlimited-growth": ReviewCheck(
        records.unlimited_growth, "topics topic_settings", "writes broker_settings",
        "topics without a retention limit that were written in the last week",
        "A topic that asks for that is a note up to a tenth of a volume. Local retention counts as a limit.",
    ),
    "topic-defaults": ReviewCheck(
        brokers.topic_defaults, "broker_settings", "acls",
        "automatic topics, and one replica by default",
        "A local cluster is a note, and so are automatic topics with an authorizer.",
    ),
    "unmatchable-names": ReviewCheck(
        access.unmatchable_names, "acls quotas", "broker_settings",
        "ACLs and quotas whose names match no client or resource",
        "Custom types of principals are a note.",
    ),
    "forgotten-throttles": ReviewCheck(
        brokers.forgotten_throttles, "topics moves throttles", "",
        "replication throttles without a reassignment",
        "A throttle without effect is a note.",
    ),
    "stale-acls": ReviewCheck(
        access.stale_acls, "acls absent_topics users", "broker_settings",
        "grants for topics or SCRAM users that do not exist",
        "Always a note. Subjects of certificates are left out, and all users if other mechanisms are enabled.",
    ),
    "uneven-brokers": ReviewCheck(
        brokers.uneven_brokers, "topics log_dirs", "",
        "brokers with unequal shares of data or leaders",
        "Always a note. The shares follow the sizes of the disks.",
    ),
    "many-replicas": ReviewCheck(
        brokers.many_replicas, "topics", "",
        f"more than {brokers.MOST_REPLICAS:,} replicas on a broker",
        "Always a note, because the machine's size is unknown.",
    ),
    "skewed-partitions": ReviewCheck(
        records.skewed_partitions, "topics log_dirs", "",
        f"a partition of {records.SKEWED_BYTES >> 20} MiB or more, and over {records.SKEW} times the others' median",
        "Always a note. Topics whose first partitions are the large ones are left out.",
    ),
    "idle-topics": ReviewCheck(
        records.idle_topics, "topics writes use", "",
        f"topics without a write or a reader for {IDLE_DAYS} days",
        "Always a note. Topics of services and topics that were never written are left out.",
    ),
}  # fmt: skip
"""In the order in which findings of equal severity are listed. Brokers must agree before replicas can be added."""


def known(names: Iterable[str]) -> list[str]:
    """Return the named checks, or all. Raises UsageError for an unknown name."""
    chosen = list(dict.fromkeys(names)) or list(CHECKS)
    for name in chosen:
        if name not in CHECKS:
            sentence = or_near(f"the review has no check {name!r}", [name], CHECKS)
            raise UsageError(sentence, f"valid checks: {', '.join(sorted(CHECKS))}")
    return chosen


def gaps_of(facts: ReviewFacts, name: str) -> list[str]:
    """Return the parts that the check needs, and that could not be read whole."""
    check = CHECKS[name]
    parts = check.parts if name == "site-rules" and facts.conditions else check.needs.split()
    return [part for part in parts if part in facts.gaps]


def judge(facts: ReviewFacts, names: Iterable[str] = ()) -> list[ReviewFinding]:
    """Return the findings of the named checks or of all, the worst first, and the notes on unchecked parts last."""
    findings = []
    for name in known(names):
        gaps = ((part, facts.gaps[part]) for part in gaps_of(facts, name))
        notes = (unchecked(part, error.message, error.hint) for part, error in gaps)
        findings += [_completed(facts, name, found) for found in (*CHECKS[name].make(facts), *notes)]
    places = {name: place for place, name in enumerate(CHECKS)}
    return sorted(
        findings, key=lambda found: (found["unchecked"], LEVELS.index(found["severity"]), places[found["kind"]])
    )


def _completed(facts: ReviewFacts, kind: str, found: ReviewFinding) -> ReviewFinding:
    """Return the finding with its kind and its mute, and without the commands that the cluster would refuse."""
    name, refused = f"{kind} {found['name']}", facts.view.refused_commands
    mute = facts.evidence.mutes.get(name)
    return {
        **found,
        "name": name,
        "kind": kind,
        "hint": usable_hint(found["hint"], refused),
        "remedies": [remedy for remedy in found["remedies"] if not names_refused(remedy["command"], refused)],
        "muted_until_ms": mute.until_ms if mute and mute.covers(found) else None,
    }
