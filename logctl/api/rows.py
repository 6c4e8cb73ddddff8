"""The types of rows, for annotations. Generated from the catalogue by `.ci/generate`."""

from logctl.admin.acls.listing import ExplainedAccess
from logctl.admin.acls.listing import ListedAcl
from logctl.admin.catalogue.record import PartitionOffsets
from logctl.admin.changes.consequence import ListedConsequence
from logctl.admin.compaction.listing import ListedCompaction
from logctl.admin.configs.listing import DifferenceItem
from logctl.admin.configs.listing import SettingItem
from logctl.admin.groups.listing import DescribedGroup
from logctl.admin.groups.listing import ListedGroup
from logctl.admin.groups.listing import MemberOfGroup
from logctl.admin.groups.peek_listing import PeekedPartition
from logctl.admin.health.causes.listing import Health
from logctl.admin.journal.listing import ListedPlan
from logctl.admin.journal.listing import ShownPlan
from logctl.admin.lag.listing import LaggingGroup
from logctl.admin.moves.move_listing import ListedProgress
from logctl.admin.moves.move_listing import ListedReassignmentRun
from logctl.admin.moves.move_listing import ListedThrottle
from logctl.admin.moves.plan_listing import ListedReassignmentPlan
from logctl.admin.nodes.cluster_listing import ApiItem
from logctl.admin.nodes.cluster_listing import CapabilityItem
from logctl.admin.nodes.cluster_listing import ClusterInfo
from logctl.admin.nodes.cluster_listing import FeatureItem
from logctl.admin.nodes.cluster_listing import QuorumItem
from logctl.admin.nodes.listing import DescribedNode
from logctl.admin.nodes.listing import ListedNode
from logctl.admin.past_changes.listing import ListedChange
from logctl.admin.playbooks.listings import ListedPlaybook
from logctl.admin.playbooks.listings import PlaybookRunItem
from logctl.admin.quotas.client_listing import ListedClient
from logctl.admin.quotas.listing import DescribedQuota
from logctl.admin.quotas.listing import ExplainedLimit
from logctl.admin.quotas.listing import ListedQuota
from logctl.admin.remote.drift_listing import MachineDifference
from logctl.admin.review.findings import ReviewFinding
from logctl.admin.state.diff_listing import ClusterComparison
from logctl.admin.streams.listing import DescribedApplication
from logctl.admin.streams.listing import ListedApplication
from logctl.admin.tier.listing import ListedTier
from logctl.admin.tier.restore_listing import TopicInStore
from logctl.admin.tier.verify_listing import VerifiedTier
from logctl.admin.timeline.listing import GroupPoint
from logctl.admin.timeline.listing import TopicPoint
from logctl.admin.topics.listing import DescribedTopic
from logctl.admin.topics.listing import ListedTopic
from logctl.admin.topics.listing import SizedTopic
from logctl.admin.topics.logdir_listing import HeldReplica
from logctl.admin.topics.logdir_listing import ListedLogDir
from logctl.admin.topics.partition_listing import ListedPartition
from logctl.admin.topics.stats_listing import TopicStats
from logctl.admin.transactions.listing import ActiveProducer
from logctl.admin.transactions.listing import DescribedTransaction
from logctl.admin.transactions.listing import HangingTransaction
from logctl.admin.transactions.listing import ListedTransaction
from logctl.admin.users.listing import ListedUser
from logctl.admin.users.token_listing import ListedToken
from logctl.services.backup.admin.listing import BackupFault
from logctl.services.backup.admin.listing import ListedPoint
from logctl.services.connect.admin.listing import ConnectCluster
from logctl.services.connect.admin.listing import ConnectorOffset
from logctl.services.connect.admin.listing import DescribedConnector
from logctl.services.connect.admin.listing import ListedConnector
from logctl.services.connect.admin.listing import ListedLogger
from logctl.services.connect.admin.listing import ListedPlugin
from logctl.services.connect.admin.listing import PluginSetting
from logctl.services.mirror.admin.account_listing import ListedAccountItem
from logctl.services.mirror.admin.listing import ListedMirror
from logctl.services.mirror.admin.listing import ListedMirrorGroup
from logctl.services.mirror.admin.listing import ListedMirrorTopic
from logctl.services.mirror.admin.listing import TranslatedOffset
from logctl.services.mirror.admin.verify.listing import VerifiedCopy
from logctl.services.registry.admin.listing import ListedDiffLine
from logctl.services.registry.admin.listing import ListedExport
from logctl.services.registry.admin.listing import ListedIncompatibility
from logctl.services.registry.admin.listing import ListedRegistrySettings
from logctl.services.registry.admin.listing import ListedSchema
from logctl.services.registry.admin.listing import ListedSubject
from logctl.services.sql.admin.queries.listing import DescribedQuery
from logctl.services.sql.admin.queries.listing import ListedQuery

__all__ = [
    "ActiveProducer",
    "ApiItem",
    "BackupFault",
    "CapabilityItem",
    "ClusterComparison",
    "ClusterInfo",
    "ConnectCluster",
    "ConnectorOffset",
    "DescribedApplication",
    "DescribedConnector",
    "DescribedGroup",
    "DescribedNode",
    "DescribedQuery",
    "DescribedQuota",
    "DescribedTopic",
    "DescribedTransaction",
    "DifferenceItem",
    "ExplainedAccess",
    "ExplainedLimit",
    "FeatureItem",
    "GroupPoint",
    "HangingTransaction",
    "Health",
    "HeldReplica",
    "LaggingGroup",
    "ListedAccountItem",
    "ListedAcl",
    "ListedApplication",
    "ListedChange",
    "ListedClient",
    "ListedCompaction",
    "ListedConnector",
    "ListedConsequence",
    "ListedDiffLine",
    "ListedExport",
    "ListedGroup",
    "ListedIncompatibility",
    "ListedLogDir",
    "ListedLogger",
    "ListedMirror",
    "ListedMirrorGroup",
    "ListedMirrorTopic",
    "ListedNode",
    "ListedPartition",
    "ListedPlan",
    "ListedPlaybook",
    "ListedPlugin",
    "ListedPoint",
    "ListedProgress",
    "ListedQuery",
    "ListedQuota",
    "ListedReassignmentPlan",
    "ListedReassignmentRun",
    "ListedRegistrySettings",
    "ListedSchema",
    "ListedSubject",
    "ListedThrottle",
    "ListedTier",
    "ListedToken",
    "ListedTopic",
    "ListedTransaction",
    "ListedUser",
    "MachineDifference",
    "MemberOfGroup",
    "PartitionOffsets",
    "PeekedPartition",
    "PlaybookRunItem",
    "PluginSetting",
    "QuorumItem",
    "ReviewFinding",
    "SettingItem",
    "ShownPlan",
    "SizedTopic",
    "TopicInStore",
    "TopicPoint",
    "TopicStats",
    "TranslatedOffset",
    "VerifiedCopy",
    "VerifiedTier",
]
