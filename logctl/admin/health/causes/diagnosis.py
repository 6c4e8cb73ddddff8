"""From the evidence to the causes. Root causes are worked out first, and take the findings that they explain."""

from __future__ import annotations

from logctl.admin.health.causes import findings
from logctl.admin.health.causes.balance import balance_causes
from logctl.admin.health.causes.brokers import broker_causes, down_brokers, quorum_causes, stall_causes
from logctl.admin.health.causes.closed_topics import closed_topic_causes
from logctl.admin.health.causes.disks import disk_causes
from logctl.admin.health.causes.elections import election_causes
from logctl.admin.health.causes.emergency_limits import emergency_limit_causes
from logctl.admin.health.causes.evidence import Evidence, Unexplained, finding_text, severity_of
from logctl.admin.health.causes.groups import group_causes
from logctl.admin.health.causes.model import KINDS, LEVELS, Cause
from logctl.admin.health.causes.mutes import with_mutes
from logctl.admin.health.causes.producer_quota import quota_causes, without_quota_removal
from logctl.admin.health.causes.services import service_causes
from logctl.admin.health.causes.silent_topics import silent_topic_causes
from logctl.admin.health.causes.transactions import transaction_causes
from logctl.admin.health.causes.unchecked import with_unchecked
from logctl.admin.nodes.refused_advice import names_refused, usable_hint


def causes_of(evidence: Evidence) -> list[Cause]:
    """The causes of the verdict first, then forecasts and groups; the worst first in each part. Every serious finding
    is an effect of a cause, or a cause of the kind 'other'. Pure."""
    unexplained, down = Unexplained(evidence.findings), down_brokers(evidence.view)
    causes = [
        *service_causes(unexplained),
        *findings.permission_causes(unexplained),
        *broker_causes(evidence, down, unexplained),
        *stall_causes(evidence, unexplained),
        *quorum_causes(evidence, unexplained),
        *election_causes(evidence, unexplained),
        *disk_causes(evidence, unexplained),
        *transaction_causes(evidence, unexplained),
        *with_unchecked(group_causes(evidence), evidence),
        *silent_topic_causes(evidence),
        *findings.compaction_causes(evidence, unexplained),
        *findings.certificate_causes(evidence, unexplained),
        *closed_topic_causes(evidence, unexplained),
        *evidence.unfinished_work,
        *findings.throttle_causes(evidence, unexplained),
        *findings.single_replica_causes(evidence, unexplained),
        *findings.spare_replica_causes(evidence, unexplained),
        *quota_causes(evidence),
        *emergency_limit_causes(evidence),
        *balance_causes(evidence, down, unexplained),
        *findings.other_causes(evidence, unexplained),
        *findings.unread_causes(evidence, down),
    ]
    if any(cause["kind"] == "disk-filling" for cause in causes):
        causes = without_quota_removal(causes)
    if refused := evidence.view.refused_commands:
        for cause in causes:
            cause["hint"] = usable_hint(cause["hint"], refused)
            cause["remedies"] = [fix for fix in cause["remedies"] if not names_refused(fix["command"], refused)]
    return sorted(with_mutes(causes, evidence.mutes), key=lambda cause: _rank(evidence, cause))


def _rank(evidence: Evidence, cause: Cause) -> tuple[int, int, int, int]:
    """The level that the cause contributes to the verdict, its severity if it contributes none, its kind and its
    extent. Groups come in the order of their records."""
    level = "info" if cause["kind"].startswith(("group-", "change-", "topic-silent")) else cause["severity"]
    if cause["kind"] == "change-abandoned" and any(found.check == "forgotten-throttles" for found in evidence.findings):
        level = cause["severity"]  # before the throttle's cause: ending the change also removes its throttle
    if cause["kind"] == "change-abandoned" and cause["severity"] == "critical":
        level = "critical"  # a closed topic
    if cause["kind"] == "disk-filling":
        level = severity_of(finding for finding in evidence.findings if finding_text(finding) in cause["effects"])
    severity = cause["severity"] if level == "info" else level
    extent = 0 if cause["kind"].startswith("group-") else cause["extent"]
    return LEVELS.index(level), LEVELS.index(severity), KINDS.index(cause["kind"]), -extent
